"""Drawn styles: the drawing of `scene`, with lines and a final colour grade that are fitted to examples.

The network stays as it is, since the drawing depends on its line art. Images are sRGB in [0, 1], [3, h, w].
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path

import numpy as np
import torch

from scenivid.engine.settings import StylizeSettings
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.presets import built_in
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.zoo import find
from scenivid.training.data.images import read_each, scan
from scenivid.training.style.examples import estimate_ink, read_downscaled
from scenivid.training.style.filters import Array
from scenivid.training.style.palette_fit import fit_palette
from scenivid.training.style.stills import style_function
from scenivid.training.style.strokes import measure_strokes

BASE = "scene"
MAX_PHOTOS = 16
"""Photographs that are drawn; each takes about a second."""
_SIDE = 540
"""Shorter side, in pixels, at which they are drawn."""
_OUTLINED = 0.5
"""The `estimate_ink` from which the dark strokes of examples are outlines rather than texture."""
_LINE_WIDTHS = 0.8, 1.6
"""Range of `--line-width`. Thinner lines break up, and thicker ones cover small faces."""


def base_file() -> str:
    """The style file of `BASE`, which an installed style of that name doesn't replace."""
    return str(built_in()[BASE])


def draw_photos(folder: Path, count: int = MAX_PHOTOS) -> Iterator[Array]:
    """Yield the drawings of up to `count` evenly spaced photographs of a folder.

    Raises:
        DataError: none can be decoded.
    """
    entries, draw = scan(folder), style_function(base_file())
    chosen = entries[:: -(-len(entries) // count)]
    for photo in read_each(chosen, lambda entry: read_downscaled(entry, _SIDE)):
        yield draw(torch.from_numpy(photo)[None])[0].numpy()


def write_drawn_style(
    path: Path,
    card: ModelCard,
    drawings: Sequence[Array],
    examples: Sequence[Array],
    *,
    outlines: bool,
    skin: float,
    seed: int,
    targets: Sequence[Array] | None = None,
) -> None:
    """Fit a drawn style, and write it as one weights file.

    Args:
        card: the style's name, description and provenance.
        drawings: from `draw_photos`.
        examples: the images whose palette and lines the style takes.
        outlines: whether it draws lines. If the examples have none, they are those of `BASE`.
        skin, targets: as for `fit_palette`.
    """
    network, base = load_checkpoint(find(base_file()))
    grade = StylizeSettings(base_file()).look.grade
    assert grade is not None
    strokes = measure_strokes(examples) if outlines and estimate_ink(examples) >= _OUTLINED else None
    width = 1.0
    if strokes and (own := measure_strokes(drawings)):
        width = float(np.clip(strokes.width / own.width, *_LINE_WIDTHS))
    line = strokes.colour if strokes else None
    card = replace(
        card,
        params={**base.params, "look": asdict(grade.palette(Palette(**base.params["look"])))},
        inference_size=base.inference_size,
        flats=base.flats,
        ink=base.ink if outlines else 0.0,
        line_width=round(width, 2),
        draws_faces=True,
        drawing_lut=fit_palette(drawings, examples, targets=targets, line=line, skin=skin, seed=seed).lut,
        recipe=f"{card.recipe}, fitted to {len(drawings)} photographs drawn by {BASE}, seed {seed}",
        limits="It has the palette and the line weight of its examples, but not their shapes or brushwork.",
        notes=f"It finds people as anime does; see `scenivid styles info anime`. {card.notes}".strip(),
    )
    save_checkpoint(path, network, card, torch.float16)

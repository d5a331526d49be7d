"""The end of a chain: figures, final sheet, stylised clip, and the page that shows them."""

from __future__ import annotations

import json
import logging
from dataclasses import asdict
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.run import stylize
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.atomic import atomic_write
from scenivid.styles.paths import find_local
from scenivid.training.chain.measure import comparison_sheet, measure
from scenivid.training.chain.recipe import Recipe
from scenivid.training.chain.report import write_report
from scenivid.training.data.augment import Augment
from scenivid.training.data.images import decode, scan
from scenivid.training.run.log import save_png
from scenivid.training.translator.run import STYLE_FILE
from scenivid.video.compare import compare

_log = logging.getLogger(__name__)

CLIP_FRAMES = 48
"""Frames of the clip that is made where a recipe names none: two seconds."""
_CLIP_SIZE = (480, 270)
"""Width and height of that clip, in pixels."""
_PAN = 0.12
"""Distance that the view pans, as a share of the photograph's width."""
_ZOOM = 0.12
"""Share by which the view zooms in."""


def make_clip(photos: Path, folder: Path) -> Path:
    """Write the frames of a slow pan across the largest photograph into `folder`, unless they are there.

    Raises:
        DataError: no usable photograph.
    """
    if len(list(folder.glob("*.png"))) == CLIP_FRAMES:
        return folder
    entries = [decode(entry) for entry in scan(photos)[:40]]
    photo = np.asarray(max(entries, key=lambda image: min(image.size[0] / 16, image.size[1] / 9)))
    folder.mkdir(parents=True, exist_ok=True)
    height, width = photo.shape[:2]
    fitting = min(width / _CLIP_SIZE[0], height / _CLIP_SIZE[1])
    reduced = cv2.GaussianBlur(photo, (0, 0), 0.4 * fitting) if fitting > 1.5 else photo
    for number in range(CLIP_FRAMES):
        along = number / (CLIP_FRAMES - 1) - 0.5
        scale = fitting * (1 - _PAN) * (1 - _ZOOM * (along + 0.5))
        left = width / 2 + along * _PAN * width * 0.8 - scale * _CLIP_SIZE[0] / 2
        top = height / 2 - scale * _CLIP_SIZE[1] / 2
        matrix = np.array([[scale, 0, left], [0, scale, top]])
        view = cv2.warpAffine(
            reduced,
            matrix,
            _CLIP_SIZE,
            flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP,
            borderMode=cv2.BORDER_REFLECT,
        )
        encoded = cv2.imencode(".png", np.ascontiguousarray(view[..., ::-1]))[1]
        (folder / f"{number:04d}.png").write_bytes(encoded.tobytes())
    return folder


_MIN_SHEET_SIDE = 128
"""Least side, in pixels, of the pictures on the sheet, so that networks for tiny crops show something
too."""


_MAX_CROP_ZOOM = 1.25
"""Largest zoom of crops whose side the recipe names: photographs of 360 px fill 288."""
_PLAIN = "without StylePatchNCE"
"""What the page calls the translator that was trained for comparison."""


def finish(recipe: Recipe, out: Path, style: Path, seconds: dict[str, float]) -> None:
    """Measure, stylise and write the page; repeating it gives the same result.

    Args:
        style: the fast network's file.
        seconds: spent on each stage.
    """
    own = {"translator": out / "translator" / STYLE_FILE}
    if recipe.compare:
        own[_PLAIN] = out / "plain" / STYLE_FILE
    own["lite"] = style
    beside = {name: path for name in recipe.beside if (path := find_local(name)) is not None}
    photos, augment = recipe.heldout or recipe.photos, recipe.translator.augment
    if recipe.side is not None:
        augment = Augment(recipe.side, 1.0, _MAX_CROP_ZOOM)
    figures = measure(photos, recipe.anime, own | beside, augment, recipe.crops)
    with atomic_write(out / "figures.json") as part:
        held = {"crops": recipe.crops, "side": augment.size, "sets": [asdict(row) for row in figures]}
        part.write_text(json.dumps(held, indent=2) + "\n", encoding="utf-8")
    side = max(_MIN_SHEET_SIDE, min(augment.size, 256) // 16 * 16)
    save_png(comparison_sheet(photos, own.values(), recipe.side or side), out / "sheet.png")
    source = recipe.clip or make_clip(recipe.photos, out / "clip")
    settings = StylizeSettings(style=str(style), overwrite=True)
    report = stylize(source, out / "styled.mp4", settings)
    compare(source, out / "styled.mp4", out / "compare.mp4", overwrite=True)
    _log.info("stylized %d frames of %s", report.frames, source)
    page = write_report(recipe, out, figures, seconds, rows=("photographs", *own))
    _log.info("the chain's report: %s", page)

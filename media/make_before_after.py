"""Make the README's animation: python -m media.make_before_after FILM [FILM] docs/pictures

It shows shots of Tears of Steel (Blender Foundation, CC-BY-3.0) beside the result of `scenivid stylize FILM`.
The first FILM is an excerpt that begins with a soldier between ropes. The second one shows a soldier on a
balcony from 2.1 s on.
"""

from __future__ import annotations

import sys
import tempfile
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np
from PIL import Image

from media.make_effect_images import save_animation
from scenivid import frames, stylize

SHOTS_S = (Fraction(9, 24), Fraction(24, 24)), (Fraction(70, 24), Fraction(24, 24))
"""The start and the duration of what is shown of each FILM."""
CROP = np.s_[:, 110:750]
"""The rows and columns that are shown of a frame of 800×332 pixels."""
GAP = 8
FRAME_STEP = 2
FRAME_MS = 83
HOLD_MS = 900
"""How long the first and the last frame are shown."""


def read_shot(video: Path, start: Fraction, duration: Fraction) -> list[np.ndarray]:
    return [frame.pixels[CROP] for frame in frames(video, style="none", start=start, duration=duration)]


def main(films: list[Path], folder: Path) -> None:
    """Write before-after.webp."""
    source, result = [], []
    with tempfile.TemporaryDirectory() as scratch:
        for film, shot in zip(films, SHOTS_S, strict=False):
            stylize(film, drawn := Path(scratch, film.name), duration=sum(shot) + 1)
            source += read_shot(film, *shot)
            result += read_shot(drawn, *shot)
    gap = np.full((len(source[0]), GAP, 3), 255, np.uint8)
    pairs = islice(zip(source, result, strict=True), 0, None, FRAME_STEP)
    animation = [Image.fromarray(np.hstack([before, gap, after])) for before, after in pairs]
    times = [HOLD_MS, *[FRAME_MS] * (len(animation) - 2), HOLD_MS]
    save_animation(animation, times, folder / "before-after.webp")


if __name__ == "__main__":
    main(list(map(Path, sys.argv[1:-1])), Path(sys.argv[-1]))

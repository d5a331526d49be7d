"""Make the README's animation: python -m media.make_before_after FILM docs/pictures

It shows three shots of Tears of Steel (Blender Foundation, CC-BY-3.0) beside the default style. FILM is an
excerpt in which the first of them, a soldier between ropes, begins after `START_S`.
"""

from __future__ import annotations

import sys
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np
from PIL import Image

from media.make_effect_images import save_animation
from scenivid import frames
from scenivid.options import DEFAULT_STYLE

START_S = Fraction(10, 24)
DURATION_S = Fraction(46, 24)
CROP = np.s_[:, 150:790]
"""The rows and columns that are shown of a frame of 800×332 pixels."""
GAP = 8
FRAME_STEP = 2
FRAME_MS = 83
HOLD_MS = 900
"""How long the first and the last frame are shown."""


def main(film: Path, folder: Path) -> None:
    """Write before-after.webp."""
    source, result = (
        [frame.pixels[CROP] for frame in frames(film, style=style, start=START_S, duration=DURATION_S)]
        for style in ("none", DEFAULT_STYLE)
    )
    gap = np.full((len(source[0]), GAP, 3), 255, np.uint8)
    pairs = islice(zip(source, result, strict=True), 0, None, FRAME_STEP)
    animation = [Image.fromarray(np.hstack([before, gap, after])) for before, after in pairs]
    times = [HOLD_MS, *[FRAME_MS] * (len(animation) - 2), HOLD_MS]
    save_animation(animation, times, folder / "before-after.webp")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))

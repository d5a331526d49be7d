"""Make the README's animation: python -m media.make_before_after docs/pictures

A wipe reveals the default style on each shot of examples/demo.mp4.
"""

from __future__ import annotations

import math
import sys
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw

from media.make_demo_clip import ASTRONAUT, DEMO, DOG, LAKE, SHOT_FRAMES, read_frames
from media.make_effect_images import save_animation
from scenivid.options import DEFAULT_STYLE


@dataclass(frozen=True)
class Panel:
    """Where the animation shows a shot, in pixels."""

    shot: int
    crop: tuple[int, int, int, int]
    position: tuple[int, int]
    size: tuple[int, int]


CANVAS = 1006, 438
PANELS = (
    Panel(LAKE, crop=(40, 0, 928, 540), position=(0, 0), size=(720, 438)),
    Panel(ASTRONAUT, crop=(125, 10, 720, 470), position=(728, 0), size=(278, 215)),
    Panel(DOG, crop=(120, 10, 740, 490), position=(728, 223), size=(278, 215)),
)
FRAME_STEP = 2
FRAME_MS = 83
RESULT_HOLD_MS = 1600
SOURCE_HOLD_MS = 700
WIPE_FRAMES = 18
"""The rest of each shot shows the whole result in motion."""
MAX_BYTES = 1_300_000


def wipe(panel: Panel, pair: tuple[np.ndarray, np.ndarray], progress: float) -> Image.Image:
    """A panel that shows the pair's source at a `progress` of 0, and its result from 1 on."""
    before, after = (
        Image.fromarray(one).resize(panel.size, Image.Resampling.LANCZOS, panel.crop) for one in pair
    )
    width, height = panel.size
    x = round(width * (1 + math.cos(math.pi * min(1, progress))) / 2)
    after.paste(before.crop((0, 0, x, height)))
    if 0 < x < width:
        ImageDraw.Draw(after).line([(x, 0), (x, height)], "white", 2)
    return after


def main(folder: Path) -> None:
    """Write before-after.webp, a loop at the best quality that fits `MAX_BYTES`."""
    pairs = list(zip(read_frames(DEMO, "none"), read_frames(DEMO, DEFAULT_STYLE), strict=True))
    animation = []
    for index in range(0, SHOT_FRAMES, FRAME_STEP):
        canvas = Image.new("RGB", CANVAS, "white")
        for panel in PANELS:
            pair = pairs[panel.shot * SHOT_FRAMES + index]
            canvas.paste(wipe(panel, pair, index / WIPE_FRAMES), panel.position)
        animation.append(canvas)
    animation.reverse()  # viewers without animation show the first frame
    moving = [FRAME_MS] * (len(animation) - 2)
    times = [RESULT_HOLD_MS, *moving, SOURCE_HOLD_MS, *moving]
    loop = animation + animation[-2:0:-1]
    output = folder / "before-after.webp"
    for quality in range(85, 0, -5):
        save_animation(loop, times, output, quality)
        if output.stat().st_size <= MAX_BYTES:
            return


if __name__ == "__main__":
    main(Path(sys.argv[1]))

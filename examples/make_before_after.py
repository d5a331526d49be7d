"""Make the README's animation: python examples/make_before_after.py docs/pictures

A wipe reveals `--style anime` on each shot of examples/demo.mp4.
"""

from __future__ import annotations

import math
import sys
from pathlib import Path

import numpy as np
from make_demo_clip import DEMO, SHOT_FRAMES, read_frames
from PIL import Image, ImageDraw, ImageOps

SIDE, GAP, SHOTS = 330, 8, 3
"""Side and spacing of the square tiles in pixels, and their number."""
MAX_BYTES = 1_500_000


def wipe(source: np.ndarray, result: np.ndarray, progress: float) -> Image.Image:
    """A tile that shows the source at a `progress` of 0, and the result from 1 on."""
    before, after = (
        ImageOps.fit(Image.fromarray(one), (SIDE, SIDE), centering=(0.45, 0)) for one in (source, result)
    )
    x = round(SIDE * (1 + math.cos(math.pi * min(1, progress))) / 2)
    after.paste(before.crop((0, 0, x, SIDE)))
    if 0 < x < SIDE:
        ImageDraw.Draw(after).line([(x, 0), (x, SIDE)], "white", 2)
    return after


def main(folder: Path) -> None:
    """Write before-after.webp, a loop at the best quality that fits `MAX_BYTES`."""
    pairs = list(zip(read_frames(DEMO, "none"), read_frames(DEMO, "anime"), strict=True))
    animation = []
    for index in range(0, SHOT_FRAMES, 2):
        animation.append(row := Image.new("RGB", (SHOTS * (SIDE + GAP) - GAP, SIDE), "white"))
        for shot, pair in enumerate(pairs[index::SHOT_FRAMES]):
            row.paste(wipe(*pair, 1.25 * index / SHOT_FRAMES), (shot * (SIDE + GAP), 0))
    animation.reverse()  # viewers without animation show the first frame
    times = [1600, *[83] * (len(animation) - 2), 700, *[83] * (len(animation) - 2)]
    first, *rest = animation + animation[-2:0:-1]
    output = folder / "before-after.webp"
    for quality in range(80, 0, -10):
        first.save(output, save_all=True, append_images=rest, duration=times, loop=0, quality=quality)
        if output.stat().st_size <= MAX_BYTES:
            return


if __name__ == "__main__":
    main(Path(sys.argv[1]))

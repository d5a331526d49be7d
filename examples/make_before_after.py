"""Make the README's animation: python examples/make_before_after.py PORTRAIT examples/clip.mp4 docs/pictures

A wipe reveals `--style anime` on a square portrait, which a virtual camera films, and on a clip.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageDraw

from scenivid import StylizeSettings, frames

COUNT, HEIGHT, GAP = 36, 320, 8
"""The frames that are stylized, of which every second is shown, and the height and spacing in pixels."""
MAX_BYTES = 1_500_000


def filmed(portrait: Path) -> Iterator[np.ndarray]:
    """A slow push-in with a little roll, as RGB frames of 640×640."""
    image = np.asarray(Image.open(portrait).convert("RGB").resize((640, 640), Image.Resampling.LANCZOS))
    for share in np.linspace(0, 1, COUNT):
        matrix = cv2.getRotationMatrix2D((320, 220), 2 * share, 1 + 0.1 * share)
        yield cv2.warpAffine(image, matrix, (640, 640), flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)


def wiped(source: list[np.ndarray]) -> Iterator[Image.Image]:
    """Every second frame, with a wipe that moves from the source to the result."""
    height, width = source[0].shape[:2]
    size = HEIGHT * width // height, HEIGHT
    results = [frame.pixels for frame in frames(source, StylizeSettings(style="anime"))]
    for index in range(0, COUNT, 2):
        before, after = (
            Image.fromarray(one[index]).resize(size, Image.Resampling.LANCZOS) for one in (source, results)
        )
        x = round(size[0] * (1 + math.cos(math.pi * min(1, 1.25 * index / COUNT))) / 2)
        after.paste(before.crop((0, 0, x, HEIGHT)))
        if 0 < x < size[0]:
            ImageDraw.Draw(after).line([(x, 0), (x, HEIGHT)], "white", 2)
        yield after


def main(portrait: Path, clip: Path, folder: Path) -> None:
    """Write before-after.webp, a loop at the best quality that fits `MAX_BYTES`."""
    scene = [frame.pixels for frame in islice(frames(clip, StylizeSettings(style="none")), COUNT)]
    animation = []
    for left, right in zip(wiped(list(filmed(portrait))), wiped(scene), strict=True):
        animation.append(both := Image.new("RGB", (left.width + GAP + right.width, HEIGHT), "white"))
        both.paste(left)
        both.paste(right, (left.width + GAP, 0))
    times = [700, *[83] * (len(animation) - 2), 1600, *[83] * (len(animation) - 2)]
    first, *rest = animation + animation[-2:0:-1]
    output = folder / "before-after.webp"
    for quality in range(80, 0, -10):
        first.save(output, save_all=True, append_images=rest, duration=times, loop=0, quality=quality)
        if output.stat().st_size <= MAX_BYTES:
            return


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))

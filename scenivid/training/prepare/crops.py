"""Crops and downscaled copies of frames and photographs, which are uint8 RGB, [H, W, 3]."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image as Pil

from scenivid.imaging.letterbox import INNER, BarDetector, Bars, rgb_luma_sampler

Image = NDArray[np.uint8]
ANALYSIS_SIDE = 288
"""Shorter side, in pixels, at which images are analysed: about the size of the stored crops."""
_MIN_OFFSET = 0.1
"""Minimum distance of two squares, as a fraction of their side; closer ones would be near-duplicates."""


@dataclass(frozen=True)
class CropBox:
    """A rectangle in an image, in pixels."""

    left: int
    top: int
    width: int
    height: int

    def crop(self, image: Image) -> Image:
        return image[self.top : self.top + self.height, self.left : self.left + self.width]


def find_content_box(
    image: Image, shot: BarDetector | None = None, previous: CropBox | None = None
) -> CropBox:
    """Find the part of a frame between its bars, or the whole frame if there are none.

    Args:
        shot: the state after the frame's whole shot, so that a briefly dark edge isn't mistaken for a bar.
        previous: the result for the previous shot. It is kept while the image is too dark to show an edge.
    """
    height, width = image.shape[:2]
    if shot is None or not shot.settled:
        box = previous or CropBox(0, 0, width, height)
        margins = box.top, height - box.top - box.height, box.left, width - box.left - box.width
        before = BarDetector(last_seen=Bars(*(max(0, margin - INNER) for margin in margins)))
        shot = before.after(rgb_luma_sampler(image.transpose(2, 0, 1)), cut=True)
    rows, columns = shot.bars.content((height, width))
    return CropBox(columns.start, rows.start, columns.stop - columns.start, rows.stop - rows.start)


def analysis_copy(image: Image, aspect: float = 1.0) -> Image:
    """Downscale to square pixels and a shorter side of at most `ANALYSIS_SIDE`.

    Args:
        aspect: the pixel aspect ratio of `image`, width divided by height.
    """
    height, width = image.shape[0], image.shape[1] * aspect
    scale = min(1.0, ANALYSIS_SIDE / min(height, width))
    size = (max(1, round(width * scale)), max(1, round(height * scale)))
    if size == (image.shape[1], image.shape[0]):
        return image
    return resize_area(image, size)


def resize_area(image: Image, size: tuple[int, int]) -> Image:
    """Resize to (width, height) by area averaging."""
    return np.asarray(cv2.resize(image, size, interpolation=cv2.INTER_AREA), np.uint8)


def thumbnail(image: Image, longer_side: int) -> Image:
    """Downscale to at most `longer_side`, keeping the aspect ratio."""
    scale = min(1.0, longer_side / max(image.shape[:2]))
    height, width = (max(1, round(side * scale)) for side in image.shape[:2])
    return resize_area(image, (width, height))


def luma(image: Image) -> Image:
    """Convert RGB to grey, [H, W]."""
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), np.uint8)


def crop_squares(image: Image, box: CropBox, count: int, size: int, aspect: float = 1.0) -> list[Image]:
    """Cut evenly spaced squares along the longer side of `box`. The paper takes left, middle and right.

    Args:
        count: maximum number of squares; 0 returns all of `box` as one image.
        size: side of a result (the shorter one, if `count` is 0), in pixels; nothing is enlarged.
        aspect: as for `analysis_copy`.
    """
    width, height = box.width * aspect, float(box.height)
    side = min(width, height)
    scale = min(1.0, size / side)
    source = Pil.fromarray(image)
    if count == 0:
        shape = (max(1, round(width * scale)), max(1, round(height * scale)))
        bounds = [(0.0, 0.0, width, height)]
    else:
        shape = (max(1, round(side * scale)),) * 2
        slack = max(width, height) - side
        number = min(count, 1 + int(slack / side / _MIN_OFFSET))
        starts = [slack / 2] if number == 1 else [slack * i / (number - 1) for i in range(number)]
        wide = width >= height
        bounds = [(x, 0.0, x + side, side) if wide else (0.0, x, side, x + side) for x in starts]
    crops = []
    for left, top, right, bottom in bounds:
        region = (
            box.left + left / aspect,
            box.top + top,
            min(box.left + right / aspect, box.left + box.width),
            min(box.top + bottom, box.top + box.height),
        )
        crops.append(np.asarray(source.resize(shape, Pil.Resampling.LANCZOS, box=region)))
    return crops

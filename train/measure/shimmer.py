"""Shimmer: how much a stylized image changes when the camera moves by fractions of a pixel.

The views are downscaled from an image of twice the size, so that they have no aliasing that a camera wouldn't
give. Each is stylized alone, shifted back onto the previous one, and compared. The result is the squared
change divided by the source's own, so 1.0 is as stable as the source.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import pairwise

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from scenivid.pixels import to_float, to_pixels

STEP = 1.37, 0.51
"""Pixels, to the right and down, from one view to the next."""
VIEW = 540, 960
"""Height and width of a view."""
PAN = 16
"""Views in which the camera travels further than a cell of a network's coarsest grid."""
_BANDS = 8
_BORDER = 24
"""Pixels at the border that don't count: a model has less context there."""

Image = NDArray[np.float32]
"""RGB, [H, W, 3] in [0, 1]."""
Weights = NDArray[np.float64]
Kernel = Callable[[Weights], Weights]
"""Gives the weights of pixels at the given distances."""


def shift_image(image: Image, right: float, down: float, kernel: Kernel) -> Image:
    """Shift an image by fractions of a pixel: out[y, x] = image[y + down, x + right]."""
    taps = _taps(right, kernel), _taps(down, kernel)
    return np.asarray(cv2.sepFilter2D(image, -1, *taps, borderType=cv2.BORDER_REFLECT), np.float32)


def lanczos(distance: Weights) -> Weights:
    """The Lanczos-4 kernel, which is nearly exact for band-limited images."""
    return np.where(abs(distance) < 4, np.sinc(distance) * np.sinc(distance / 4), 0)


def linear(distance: Weights) -> Weights:
    """The linear kernel, which E_warp uses."""
    return np.clip(1 - abs(distance), 0, None)


def _taps(shift: float, kernel: Kernel) -> Weights:
    reach = 4 + int(np.ceil(abs(shift)))
    weights = kernel(np.arange(-reach, reach + 1) - shift)
    return weights / weights.sum()


def views(large: Image, count: int) -> list[Tensor]:
    """Render the frames, [1, 3, H, W], of a camera that moves by `STEP` over an image twice as large."""
    size = large.shape[1] // 2, large.shape[0] // 2
    frames = []
    for number in range(count):
        shifted = shift_image(large, *(2 * number * step for step in STEP), lanczos)
        small = cv2.resize(shifted, size, interpolation=cv2.INTER_AREA)
        image = torch.from_numpy(small).permute(2, 0, 1)[None]
        frames.append(to_float(to_pixels(image)))
    return frames


def change(frames: list[Tensor]) -> float:
    """Mean squared change between each view and the next, shifted back, in [0, 1]²."""
    inner, pairs = slice(_BORDER, -_BORDER), pairwise(map(as_image, frames))
    differences = [shift_image(after, *(-step for step in STEP), linear) - before for before, after in pairs]
    return float(np.mean([np.square(difference[inner, inner]).mean() for difference in differences]))


def pulse(frames: list[Tensor]) -> float:
    """Return the standard deviation over time at fixed scene points, in 8-bit levels, in the worst rows.

    It reveals slow oscillation, and aliasing at one tile size only, which `change` misses.
    """
    back = [
        shift_image(as_image(frame).mean(2), *(-number * step for step in STEP), lanczos)
        for number, frame in enumerate(frames)
    ]
    left, top = (_BORDER + int(len(frames) * step) for step in STEP)
    deviation = np.std(back, 0)[top:-_BORDER, left:-_BORDER]
    return 255 * max(float(band.mean()) for band in np.array_split(deviation, _BANDS))


def as_image(frame: Tensor) -> Image:
    """[1, 3, H, W] as [H, W, 3]."""
    return np.ascontiguousarray(frame[0].permute(1, 2, 0).numpy())


def roof() -> Image:
    """A tiled roof for `views`: tiles of 6 px (above) to 19 px (below) in a view."""
    frac_x, frac_y, tone = _tile_layout(6, 19, 1.0)
    bulge = 1 - 0.45 * np.square(2 * frac_x - 1)
    gap = np.where((frac_y > 0.86) | (abs(2 * frac_x - 1) > 0.9), 0.45, 1.0)
    light = (0.55 + 0.3 * frac_y) * bulge * gap * (0.8 + 0.4 * tone)
    return _lens_blur(light[..., None] * np.array((0.86, 0.50, 0.36)))


def bricks() -> Image:
    """A wall of bricks, 12 to 30 px long and a third as high in a view."""
    frac_x, frac_y, tone = _tile_layout(12, 30, 1 / 3)
    mortar = (frac_y < 0.16) | (frac_x < 0.055)
    wall = (0.6 + 0.35 * tone)[..., None] * np.array((0.72, 0.36, 0.27))
    return _lens_blur(np.where(mortar[..., None], (0.74, 0.71, 0.66), wall))


def foliage() -> Image:
    """Leaves over leaves of all sizes, as on the 'dead leaves' charts that cameras are tested with."""
    rng = np.random.default_rng(0)
    height, width = (2 * side for side in VIEW)
    image = np.full((height, width, 3), (0.07, 0.12, 0.05), np.float32)
    for _ in range(60_000):
        radius = 4 / np.sqrt(rng.uniform(0.01, 1))  # 4 to 40 px; those of each size cover the same area
        centre = rng.integers(0, (width, height)).tolist()
        colour = np.array((0.42, 0.56, 0.2)) * rng.uniform(0.25, 1.4) + rng.uniform(-0.05, 0.05, 3)
        axes = max(1, round(radius)), max(1, round(radius * rng.uniform(0.3, 0.6)))
        cv2.ellipse(image, centre, axes, rng.uniform(0, 180), 0, 360, colour.clip(0, 1).tolist(), -1)
    return _lens_blur(image)


TEXTURES = {"roof": roof, "bricks": bricks, "foliage": foliage}


def _tile_layout(min_length: float, max_length: float, height: float) -> tuple[Image, Image, Image]:
    """Lay out rows of equal tiles on a plane that comes nearer from the top to the bottom.

    Args:
        min_length, max_length: length of a tile in a view, in pixels, at the top and at the bottom.
        height: of a tile, divided by its length.

    Returns:
        Each pixel's x and y within its tile, and the tile's tone, all in [0, 1].
    """
    rows, columns = (2 * side for side in VIEW)
    y, x = np.mgrid[:rows, :columns].astype(np.float64)
    length = 2 * (min_length + (max_length - min_length) * y / rows)
    down = np.log(length / (2 * min_length)) * rows / (2 * (max_length - min_length)) / height
    across = (x - columns / 2) / length + 0.5 * (np.floor(down) % 2) + 1000
    tones = np.random.default_rng(0).random((997, 991))
    tone = tones[np.floor(down).astype(int) % 997, np.floor(across).astype(int) % 991]
    return across % 1, down % 1, tone


def _lens_blur(image: NDArray[np.floating]) -> Image:
    return np.asarray(cv2.GaussianBlur(image.clip(0, 1).astype(np.float32), (0, 0), 0.8), np.float32)

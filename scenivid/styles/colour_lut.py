"""Bakes a colour grade into a 3D LUT and applies it, so that every grade costs the same per frame."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor

Array = NDArray[np.float32]
NODES = 33
"""Number of nodes on each axis of a LUT; enough for 8-bit images."""
_SLICES = 4 * (NODES - 1) + 1
"""Number of blue slices in `lut_to_image`: enough that the nearest slice needs no interpolation."""


def bake_lut(grade: Callable[[Array], Array]) -> Array:
    """Evaluate a function of sRGB images, [3, h, w], at every node. The result is [blue, green, red, 3]."""
    nodes = np.linspace(0, 1, NODES, dtype=np.float32)
    blue, green, red = np.meshgrid(nodes, nodes, nodes, indexing="ij")
    rgb = np.stack([red, green, blue]).reshape(3, NODES, NODES * NODES)
    return np.ascontiguousarray(grade(rgb).reshape(3, NODES, NODES, NODES).transpose(1, 2, 3, 0))


def trilinear(cube: Any, rgb: Array) -> Array:
    """Map an image, [3, h, w], through a LUT of any size, [blue, green, red, 3], with trilinear
    interpolation."""
    position = rgb.clip(0, 1) * (len(cube) - 1)
    below = np.minimum(position.astype(int), len(cube) - 2)
    fraction = position - below
    result = np.zeros((*rgb.shape[1:], 3))
    for corner in np.ndindex(2, 2, 2):
        step = np.reshape(corner, (3, 1, 1))
        red, green, blue = below + step
        result += np.where(step, fraction, 1 - fraction).prod(0)[..., None] * cube[blue, green, red]
    return np.asarray(result.transpose(2, 0, 1), np.float32)


def lut_to_image(lut: Array) -> Array:
    """Lay out a `bake_lut` result as an image for `cv2.remap`: [green, blue slices side by side, 4].

    The fourth channel is padding: OpenCV samples four channels in half the time of three.
    """
    flat = lut.reshape(NODES, -1)
    positions = np.linspace(0, NODES - 1, _SLICES)
    below = np.minimum(positions.astype(int), NODES - 2)
    fraction = (positions - below).astype(np.float32)[:, None]
    large = (1 - fraction) * flat[below] + fraction * flat[below + 1]
    slices = large.reshape(_SLICES, NODES, NODES, 3).transpose(1, 0, 2, 3)
    return np.pad(slices.reshape(NODES, _SLICES * NODES, 3), ((0, 0), (0, 0), (0, 1))).astype(np.float32, "C")


def apply_to_planes(lut: Array, planes: Array) -> None:
    """Apply a `lut_to_image` LUT in place.

    Args:
        planes: RGB in [0, 1] and a spare plane, [4, H, W]; complete rows of a contiguous array.
    """
    red, green, blue = planes[:3]
    slices = cv2.addWeighted(blue, _SLICES - 1, blue, 0, 0, dtype=cv2.CV_8U)
    x = cv2.addWeighted(slices, NODES, red, NODES - 1, 0, dtype=cv2.CV_32F)
    green *= NODES - 1
    sample(lut, x, green, planes)


def sample(image: Array, x: Array, y: Array, out: Array) -> None:
    """Sample `image`, [h, w, 4], bilinearly at (x, y) into `out`, [4, H, W]. The border is replicated."""
    pixels = cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    cv2.transpose(pixels.reshape(-1, 4), out.reshape(4, -1))  # in half the time of `split`


def lut_to_tensor(lut: Array) -> Tensor:
    """Lay out a LUT as [1, 3, green, blue · red], since every inference engine supports 2D sampling."""
    return torch.from_numpy(lut).permute(3, 1, 0, 2).reshape(1, 3, NODES, NODES**2)


def apply_to_tensor(lut: Tensor, rgb: Tensor) -> Tensor:
    """Apply a `lut_to_tensor` LUT to RGB in [0, 1], [N, 3, H, W]."""
    red, green, blue = ((NODES - 1) * rgb).unbind(1)
    below = blue.floor().clamp(max=NODES - 2)
    rows = 2 / (NODES - 1) * green - 1
    first, second = (
        torch.nn.functional.grid_sample(
            lut.float().expand(rgb.shape[0], -1, -1, -1),
            torch.stack([2 / (NODES**2 - 1) * (red + NODES * slice_) - 1, rows], -1),
            align_corners=True,
        )
        for slice_ in (below, below + 1)
    )
    result: Tensor = torch.lerp(first, second, (blue - below)[:, None])
    return result

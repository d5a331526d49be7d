"""A look's light and colours as a 3D look-up table, which costs the same for every look."""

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
"""Values of red, of green and of blue in a table: enough for 8 bits."""
_SLICES = 4 * (NODES - 1) + 1
"""Values of blue for which `lut_to_image` has a slice: so many that the nearest will do."""


def bake_lut(look: Callable[[Array], Array]) -> Array:
    """What a function of sRGB pictures, [3, h, w], makes of every colour: [blue, green, red, 3]."""
    nodes = np.linspace(0, 1, NODES, dtype=np.float32)
    blue, green, red = np.meshgrid(nodes, nodes, nodes, indexing="ij")
    rgb = np.stack([red, green, blue]).reshape(3, NODES, NODES * NODES)
    return np.ascontiguousarray(look(rgb).reshape(3, NODES, NODES, NODES).transpose(1, 2, 3, 0))


def trilinear(cube: Any, rgb: Array) -> Array:
    """Look up an image, [3, h, w], in a cube, [blue, green, red, 3]."""
    place = rgb.clip(0, 1) * (len(cube) - 1)
    below = np.minimum(place.astype(int), len(cube) - 2)
    above = place - below
    result = np.zeros((*rgb.shape[1:], 3))
    for corner in np.ndindex(2, 2, 2):
        step = np.reshape(corner, (3, 1, 1))
        red, green, blue = below + step
        result += np.where(step, above, 1 - above).prod(0)[..., None] * cube[blue, green, red]
    return np.asarray(result.transpose(2, 0, 1), np.float32)


def lut_to_image(table: Array) -> Array:
    """[green, slices of blue side by side, 4], of a table as `bake_lut` gives it.

    The fourth channel is empty: OpenCV samples four in half the time of three.
    """
    flat = table.reshape(NODES, -1)
    places = np.linspace(0, NODES - 1, _SLICES)
    below = np.minimum(places.astype(int), NODES - 2)
    share = (places - below).astype(np.float32)[:, None]
    large = (1 - share) * flat[below] + share * flat[below + 1]
    slices = large.reshape(_SLICES, NODES, NODES, 3).transpose(1, 0, 2, 3)
    return np.pad(slices.reshape(NODES, _SLICES * NODES, 3), ((0, 0), (0, 0), (0, 1))).astype(np.float32, "C")


def apply_to_planes(table: Array, flat: Array) -> None:
    """Look every colour up in a `lut_to_image`, in place.

    Args:
        flat: RGB in [0, 1] and a spare plane, [4, H, W]; whole rows of a contiguous array.
    """
    red, green, blue = flat[:3]
    slices = cv2.addWeighted(blue, _SLICES - 1, blue, 0, 0, dtype=cv2.CV_8U)
    across = cv2.addWeighted(slices, NODES, red, NODES - 1, 0, dtype=cv2.CV_32F)
    green *= NODES - 1
    sample(table, across, green, flat)


def sample(image: Array, x: Array, y: Array, out: Array) -> None:
    """Fill planes, [4, H, W], with an image, [h, w, 4], at these places; the border is repeated."""
    pixels = cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    cv2.transpose(pixels.reshape(-1, 4), out.reshape(4, -1))  # in half the time of `split`


def lut_to_tensor(table: Array) -> Tensor:
    """Blue slices side by side, [1, 3, green, blue · red]: every engine can look up in a plane."""
    return torch.from_numpy(table).permute(3, 1, 0, 2).reshape(1, 3, NODES, NODES**2)


def apply_to_tensor(table: Tensor, flat: Tensor) -> Tensor:
    """What a `lut_to_tensor` makes of each colour of [N, 3, H, W] in [0, 1]."""
    red, green, blue = ((NODES - 1) * flat).unbind(1)
    below = blue.floor().clamp(max=NODES - 2)
    rows = 2 / (NODES - 1) * green - 1
    first, second = (
        torch.nn.functional.grid_sample(
            table.float().expand(flat.shape[0], -1, -1, -1),
            torch.stack([2 / (NODES**2 - 1) * (red + NODES * slice_) - 1, rows], -1),
            align_corners=True,
        )
        for slice_ in (below, below + 1)
    )
    result: Tensor = torch.lerp(first, second, (blue - below)[:, None])
    return result

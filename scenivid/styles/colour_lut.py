"""Bakes a colour grade into a 3D LUT and applies it, so that every grade costs the same per frame."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import is_dataclass
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import helper, kernel, lerp4
from scenivid.imaging.rows import sample_position
from scenivid.imaging.trees import leaves
from scenivid.machine.compiled_cache import entry_name, file_checksum, model_cache
from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor

Array = NDArray[np.float32]
NODES = 33
"""Number of nodes on each axis of a LUT; enough for 8-bit images."""
_CACHED_LUTS = 16
"""Enough for all style tiles of the web UI; each takes 0.4 MB."""


def bake_lut(grade: Callable[[Array], Array]) -> Array:
    """Evaluate a function of sRGB images, [3, h, w], at every node. The result is [blue, green, red, 3]."""
    nodes = np.linspace(0, 1, NODES, dtype=np.float32)
    blue, green, red = np.meshgrid(nodes, nodes, nodes, indexing="ij")
    rgb = np.stack([red, green, blue]).reshape(3, NODES, NODES * NODES)
    return np.ascontiguousarray(grade(rgb).reshape(3, NODES, NODES, NODES).transpose(1, 2, 3, 0))


@lru_cache(_CACHED_LUTS)
def bake_lut_cached(grade: Callable[[Array], Array]) -> Array:
    """`bake_lut` for an immutable grade. The result is shared, and must not be modified."""
    if not is_dataclass(type(grade)):  # nothing identifies it in another process
        return bake_lut(grade)
    name = entry_name("lut", _describe_code(), grade, leaves(grade))  # `repr` leaves out the large fields
    if (content := model_cache().read(name)) is None:
        content = bake_lut(grade).astype(np.float32).tobytes()
        model_cache().write(name, content)
    return np.frombuffer(content, np.float32).reshape(NODES, NODES, NODES, 3).copy()


@cache
def _describe_code() -> object:
    """Identify all code that a grade may run."""
    styles = Path(__file__).parent
    files = sorted([*styles.rglob("*.py"), *styles.with_name("imaging").glob("*.py")])
    return np.__version__, [file_checksum(file) for file in (Path(__file__), *files)]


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


def pack_lut(lut: Array) -> Array:
    """Lay out a `bake_lut` result for `look_up`: flat, and padded to four channels."""
    return np.pad(lut, ((0, 0), (0, 0), (0, 0), (0, 1))).astype(np.float32).ravel()


@kernel
def apply_to_planes(lut: Array, planes: Array) -> None:
    """Apply a `pack_lut` LUT in place to the first three of float32 planes, [C, H, W], clamped to [0, 1]."""
    corners, shares = np.empty(planes.shape[2], np.int32), np.empty((3, planes.shape[2]), np.float32)
    for y in range(planes.shape[1]):
        look_up(lut, planes[0, y], planes[1, y], planes[2, y], corners, shares)


@helper
def look_up(
    lut: Array, red: Array, green: Array, blue: Array, corners: NDArray[np.int32], shares: Array
) -> None:
    """Map a row through a `pack_lut` LUT in place, trilinearly. The last two are scratch, [w] and [3, w]."""
    for x in range(len(red)):
        r, shares[0, x] = sample_position(red[x] * np.float32(NODES - 1), NODES)
        g, shares[1, x] = sample_position(green[x] * np.float32(NODES - 1), NODES)
        b, shares[2, x] = sample_position(blue[x] * np.float32(NODES - 1), NODES)
        corners[x] = 4 * ((b * NODES + g) * NODES + r)
    for x in range(len(red)):
        steps = (4, shares[0, x]), (4 * NODES, shares[1, x]), (4 * NODES * NODES, shares[2, x])
        red[x], green[x], blue[x], _ = lerp4(lut, corners[x], steps)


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

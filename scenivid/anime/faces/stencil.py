"""Clips shapes to a plane of the head grid without enlarging the whole plane."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.geometry import Array, compose
from scenivid.imaging.jit.kernels import clamp, helper, kernel, lerp
from scenivid.imaging.planes import Plane


@dataclass(frozen=True, eq=False)
class Stencil:
    """A coverage that stays on its coarse grid, and is interpolated only under the masks that it multiplies.

    For strokes and small shapes, that is far cheaper than a `Mask` of the whole face.
    """

    plane: Plane
    """Values are limited to 0..1 after interpolation. Its outermost pixels are 0."""
    matrix: Array
    """Affine map from the frame to the plane."""
    window: tuple[slice, slice]
    """The rows and columns of the frame outside which it is 0."""

    def multiply(self, values: Plane, left: int, top: int) -> Plane:
        """The product with a rectangle of values that begins at this pixel of the frame."""
        product = values.copy()
        to_plane = compose(self.matrix, np.array([[1, 0, left], [0, 1, top]]))
        _multiply_by_samples(product, self.plane, to_plane.astype(np.float32))
        return product


@kernel
def _multiply_by_samples(values: Plane, plane: Plane, matrix: Plane) -> None:
    """Multiply each pixel p by `plane` at `matrix` · p, which is interpolated and then limited to 0..1."""
    height, width = plane.shape
    if _is_opaque(plane, matrix, values.shape[1], len(values)):
        return
    for y in range(len(values)):
        row = values[y]
        first_u = matrix[0, 1] * np.float32(y) + matrix[0, 2]
        first_v = matrix[1, 1] * np.float32(y) + matrix[1, 2]
        for x in range(len(row)):
            if row[x] == 0.0:
                continue
            u = first_u + matrix[0, 0] * np.float32(x)
            v = first_v + matrix[1, 0] * np.float32(x)
            left = int(np.floor(u))
            top = int(np.floor(v))
            if 0 <= left < width - 1 and 0 <= top < height - 1:
                across = u - np.float32(left)
                above = lerp(plane[top, left], plane[top, left + 1], across)
                below = lerp(plane[top + 1, left], plane[top + 1, left + 1], across)
                row[x] *= clamp(lerp(above, below, v - np.float32(top)), 0.0, 1.0)
            else:
                row[x] = 0.0


@helper
def _is_opaque(plane: Plane, matrix: Plane, width: int, height: int) -> bool:
    """Whether a plane is at least 1 under all of a rectangle, as it usually is under an eye."""
    left, right = _find_span(matrix[0], width, height)
    top, bottom = _find_span(matrix[1], width, height)
    if left < 0 or top < 0 or right > plane.shape[1] or bottom > len(plane):
        return False
    for y in range(top, bottom):
        for x in range(left, right):
            if plane[y, x] < 1.0:
                return False
    return True


@helper
def _find_span(row: Plane, width: int, height: int) -> tuple[int, int]:
    """The range of pixels that a rectangle samples along the axis of one row of an affine map."""
    across = row[0] * np.float32(width)
    down = row[1] * np.float32(height)
    first = row[2] + min(across, 0.0) + min(down, 0.0)
    return int(np.floor(first)), int(np.floor(first + abs(across) + abs(down))) + 2

"""Images that lie on a rectangle of the scene, and the triangle meshes that deform them."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.pixels import Bitmap

Points = NDArray[Any]
"""Positions (x, y) in float32, [..., 2]."""
Triangles = NDArray[np.int32]
"""Indices of vertices, [n, 3]."""
Size = tuple[int, int]
"""Height and width in pixels."""
_OUTSIDE = -1e4
"""The position that a pixel gets if no triangle covers it."""
_EDGE_SLACK = 1e-4
"""Barycentric coordinate by which triangles overlap, so that rounding leaves no gap between them."""
_NODE_SPACING = 16
"""Approximate distance between the nodes of a frame's grid, in pixels."""


@dataclass(frozen=True, eq=False)
class Texture:
    """An image of any resolution that covers a rectangle."""

    image: NDArray[Any]
    box: Points
    """The rectangle's top left and bottom right corner, [2, 2]."""

    @classmethod
    def of_frame(cls, image: NDArray[Any], size: Size) -> Texture:
        """An image that covers a whole frame of the planning size."""
        return cls(image, np.array([(0, 0), size[::-1]], np.float32))

    @property
    def size(self) -> Size:
        return self.image.shape[0], self.image.shape[1]

    def locate(self, points: Points) -> Points:
        """Convert positions to the column and row of the image at which OpenCV samples them."""
        scale = to_xy(self.size) / (self.box[1] - self.box[0])
        return np.asarray((points - self.box[0]) * scale - np.float32(0.5))

    def to_pixels(self, points: Points) -> Points:
        """Convert positions to those of the image, whose first pixel also has its centre at (0.5, 0.5)."""
        return self.locate(points) + np.float32(0.5)


@dataclass(frozen=True, eq=False)
class MeshCel:
    """A painted figure with its mesh."""

    paint: Texture
    """RGB. The colours continue beyond the figure, so that resampling leaves no dark fringe."""
    alpha: Bitmap
    """Of the same size."""
    rest: Points
    """The vertices in the keyframe, [n, 2]."""
    triangles: Triangles
    with_rim: Bitmap | None = None
    """The alpha with which it and the plate add up to the keyframe. Elsewhere, that rim would be a halo."""

    def map_to(self, vertices: Points, target: Texture) -> Points:
        """For each pixel of `target`, the pixel of the cel that moves there with `vertices`, [h, w, 2]."""
        return rasterize(
            target.to_pixels(vertices), self.paint.locate(self.rest), self.triangles, target.size, self.alpha
        )


def to_xy(shape: tuple[int, ...]) -> Points:
    """Return the width and the height of an image of this shape."""
    return np.array(shape[1::-1], np.float32)


def rasterize(
    vertices: Points, values: Points, triangles: Triangles, size: Size, alpha: Bitmap | None = None
) -> Points:
    """Interpolate the values of a mesh's vertices at the pixels that it covers, [h, w, 2].

    Args:
        alpha: an image in which `values` are pixels. Where triangles overlap, the most opaque one is kept.
    """
    result = np.full((*size, 2), _OUTSIDE, np.float32)
    opacity = np.zeros((1, 1), np.uint8) if alpha is None else np.ascontiguousarray(alpha)
    vertices, values = (np.ascontiguousarray(one, np.float32).reshape(-1, 2) for one in (vertices, values))
    _rasterize(
        vertices, values, np.ascontiguousarray(triangles, np.int32), opacity, np.zeros(size, np.uint8), result
    )
    return result


def sample(image: NDArray[Any], pixels: Points, interpolation: int = cv2.INTER_LINEAR) -> Any:
    """Sample an image at columns and rows, [h, w, 2]; beyond its border, that is repeated."""
    return cv.remap(image, pixels, None, interpolation, borderMode=cv2.BORDER_REPLICATE)


def sample_inside(image: NDArray[Any], pixels: Points, interpolation: int = cv2.INTER_LINEAR) -> Any:
    """Like `sample`, with 0 beyond the border, which is faster there."""
    return cv.remap(image, pixels, None, interpolation, borderMode=cv2.BORDER_CONSTANT, borderValue=0)


def mix(under: Bitmap, over: Bitmap, share: Plane) -> Bitmap:
    """Blend two 8-bit images; `share`, [h, w], is the weight of the second."""
    return np.asarray(cv.blendLinear(under, over, 1 - share, share), np.uint8)


@lru_cache(4)
def grid_nodes(size: Size) -> Points:
    """The nodes of a regular grid from corner to corner of a frame, [rows, columns, 2]. Don't modify them."""
    axes = (np.linspace(0, side, max(2, round(side / _NODE_SPACING)) + 1) for side in size[::-1])
    return np.dstack(np.meshgrid(*axes)).astype(np.float32)


def triangulate(cells: NDArray[np.bool_]) -> Triangles:
    """Split the marked cells of a grid into triangles. Its nodes are numbered row by row."""
    rows, columns = np.nonzero(cells)
    stride = cells.shape[1] + 1
    corners = np.array([(0, 1, stride), (1, stride + 1, stride)])
    return np.asarray((rows * stride + columns)[:, None, None] + corners, np.int32).reshape(-1, 3)


def view_through(grid: Points, texture: Texture, size: Size) -> Points:
    """For each pixel of a frame of any size, the pixel of `texture` that it shows, [h, w, 2].

    Args:
        grid: the position in the texture's plane of each of the frame's `grid_nodes`.
    """
    result = np.empty((*size, 2), np.float32)
    _interpolate_grid(np.ascontiguousarray(texture.locate(grid), np.float32), result.reshape(size[0], -1))
    return result


@kernel
def _interpolate_grid(grid: Points, result: Plane) -> None:
    """Enlarge a grid bilinearly, with its outer nodes on the image's edges. `result` is [h, 2 w]."""
    rows, columns = grid.shape[:2]
    height, length = result.shape
    lines = np.empty((rows, length), np.float32)
    for index in range(length):
        across = (index // 2 + 0.5) * (columns - 1) / (length // 2)
        left = int(across)
        for row in range(rows):
            start = grid[row, left, index % 2]
            lines[row, index] = start + (across - left) * (grid[row, left + 1, index % 2] - start)
    for y in range(height):
        down = (y + 0.5) * (rows - 1) / height
        above = lines[int(down)]
        below = lines[int(down) + 1]
        share = np.float32(down - int(down))
        for index in range(length):
            result[y, index] = above[index] + share * (below[index] - above[index])


@kernel
def _rasterize(
    vertices: Points, values: Points, triangles: Triangles, alpha: Bitmap, drawn: Bitmap, result: Points
) -> None:
    height, width = drawn.shape
    last_row = alpha.shape[0] - 1
    last_column = alpha.shape[1] - 1
    for number in range(len(triangles)):
        a = triangles[number, 0]
        b = triangles[number, 1]
        c = triangles[number, 2]
        ax = vertices[a, 0]
        ay = vertices[a, 1]
        bx = vertices[b, 0] - ax
        by = vertices[b, 1] - ay
        cx = vertices[c, 0] - ax
        cy = vertices[c, 1] - ay
        area = bx * cy - by * cx
        if not area > 1e-6:  # a triangle that is folded over would show a mirrored copy
            continue
        left = max(int(ax + min(min(bx, cx), 0.0)) - 1, 0)
        top = max(int(ay + min(min(by, cy), 0.0)) - 1, 0)
        right = min(int(ax + max(max(bx, cx), 0.0)) + 1, width)
        bottom = min(int(ay + max(max(by, cy), 0.0)) + 1, height)
        inverse = 1.0 / area
        for y in range(top, bottom):
            dy = np.float32(y) + 0.5 - ay
            for x in range(left, right):
                dx = np.float32(x) + 0.5 - ax
                to_b = (dx * cy - dy * cx) * inverse
                to_c = (dy * bx - dx * by) * inverse
                if to_b < -_EDGE_SLACK or to_c < -_EDGE_SLACK or to_b + to_c > 1.0 + _EDGE_SLACK:
                    continue
                u = values[a, 0] + to_b * (values[b, 0] - values[a, 0]) + to_c * (values[c, 0] - values[a, 0])
                v = values[a, 1] + to_b * (values[b, 1] - values[a, 1]) + to_c * (values[c, 1] - values[a, 1])
                opacity = alpha[min(max(int(v + 0.5), 0), last_row), min(max(int(u + 0.5), 0), last_column)]
                if opacity >= drawn[y, x]:
                    drawn[y, x] = opacity
                    result[y, x, 0] = u
                    result[y, x, 1] = v

"""Rectangles of an image whose pixels know their head coordinates, and operations on their paint."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, View, bounds, compose, invert, map_points, warp_affine
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.faces.pose import GRID

_EDGE_PX = 1.4  # the width of an anti-aliased edge
_SPREADS_PX = (16, 8, 4, 2)  # the blurs by which paint is spread into a hole, from coarse to fine
_COARSER_WEIGHT = 0.05  # of the previous blur's result, which remains where a finer one reaches no paint


@dataclass(frozen=True, eq=False)
class Patch:
    """A rectangle of an image."""

    window: tuple[slice, slice]
    """Its rows and columns."""
    view: View
    """Its pixels in head coordinates."""

    @classmethod
    def around(cls, points: Array, margin: float, matrix: Array, shape: tuple[int, ...]) -> Patch | None:
        """The pixels around points, if the image has any. `matrix` maps head coordinates to the image."""
        margin_px = int(margin * np.linalg.norm(matrix[:, :2], axis=1).max()) + 2
        if (box := bounds(map_points(matrix, points), (shape[0], shape[1]), margin_px)) is None:
            return None
        left, top, right, bottom = box
        to_head = compose(invert(matrix), np.array([[1.0, 0, left], [0, 1, top]]))
        return cls((slice(top, bottom), slice(left, right)), View(to_head, (bottom - top, right - left)))

    @cached_property
    def x(self) -> Array:
        return self._coordinate(0)

    @cached_property
    def y(self) -> Array:
        return self._coordinate(1)

    @cached_property
    def from_head(self) -> Array:
        """The affine map from head coordinates to its pixels."""
        return invert(self.view.matrix)

    def cover(self, depth: Array) -> Array:
        """The anti-aliased coverage of the area in which a signed distance is positive."""
        return np.asarray((0.5 + depth / (_EDGE_PX * self.view.scale)).clip(0, 1), np.float32)

    def height_of(self, path: Array) -> Array:
        """For each pixel, the y at its x of a path that runs from left to right."""
        return np.asarray(np.interp(self.x, np.maximum.accumulate(path[:, 0]), path[:, 1]), np.float32)

    def from_grid(self, image: Array) -> Array:
        """Resample an image on `GRID`, by planes: with two channels, OpenCV rounds the positions."""
        matrix = compose(invert(GRID.view.matrix), self.view.matrix)
        return np.asarray(cv.merge([warp_affine(plane, matrix, self.view.size) for plane in cv.split(image)]))

    def shift(self, image: Array, right: Array | float, down: Array | float) -> Array:
        """Move an image of this patch by distances in head coordinates."""
        origins = cv.transform(np.dstack([self.x - right, self.y - down]).astype(np.float32), self.from_head)
        return np.asarray(cv.remap(image, origins, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE))

    def _coordinate(self, axis: int) -> Array:
        rows, columns = (np.arange(side, dtype=np.float32) for side in self.view.size)
        across, down, origin = self.view.matrix[axis].tolist()
        return np.asarray(across * columns + (down * rows + origin)[:, None])


def blend(under: Array, over: Array, share: Array) -> Array:
    """Interpolate between two images of one type, by a plane in 0..1."""
    share = share.astype(np.float32, copy=False)
    return np.asarray(cv.blendLinear(under, over, 1 - share, share))


def spread_paint(paint: Array, known: Array) -> Array:
    """Extend float32 paint smoothly from where the weights `known` are positive (normalized convolution)."""
    weight = known.astype(np.float32) + np.float32(1e-9)
    weighted = paint * weight[..., None]
    result = weighted.sum((0, 1)) / weight.sum()
    for sigma in _SPREADS_PX:
        total = gaussian_blur(weight, sigma)[..., None] + _COARSER_WEIGHT
        result = (gaussian_blur(weighted, sigma) + _COARSER_WEIGHT * result) / total
    return np.asarray(result, np.float32)


def signed_distance(mask: Array) -> Array:
    """The distance from the border of a boolean mask in pixels, positive inside."""
    inside, outside = (cv.distanceTransform(one.view(np.uint8), cv2.DIST_L2, 5) for one in (mask, ~mask))
    return np.asarray(np.where(mask, inside - 0.5, 0.5 - outside).clip(-mask.size, mask.size))

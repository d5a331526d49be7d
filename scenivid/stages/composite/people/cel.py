"""A transparent sheet on which shapes and tapered strokes are drawn, anti-aliased, in head coordinates."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import ArrayLike

from scenivid.stages.composite.people.geometry import Array, bounds, mapped
from scenivid.stages.plane_tools import cv

_LARGE = 60_000
"""Shapes get 16 samples a pixel, or 4 from this many pixels on. OpenCV's own anti-aliasing widens lines."""
_SHIFT = 4
"""Fractional bits of the coordinates given to OpenCV."""


@dataclass(frozen=True, eq=False)
class Mask:
    """Coverage of a part of a cel; it is 0 outside that part."""

    left: int
    top: int
    values: Array
    """float32 in 0..1, [h, w]; may be empty."""

    def __mul__(self, other: Mask) -> Mask:
        left, top = max(self.left, other.left), max(self.top, other.top)
        right = max(min(one.left + one.values.shape[1] for one in (self, other)), left)
        bottom = max(min(one.top + one.values.shape[0] for one in (self, other)), top)
        mine, theirs = (
            one.values[top - one.top : bottom - one.top, left - one.left : right - one.left]
            for one in (self, other)
        )
        return Mask(left, top, mine * theirs)


@dataclass(frozen=True, eq=False)
class Cel:
    """Colour and opacity, modified in place."""

    matrix: Array
    """Affine map from head coordinates to the cel's pixels."""
    rgb: Array
    """float32, not premultiplied, [h, w, 3]."""
    alpha: Array
    """float32, [h, w]."""

    @property
    def pixel(self) -> float:
        """The side of a pixel in head units."""
        return float(1 / np.hypot(*self.matrix[0, :2]))

    def shape(self, *outlines: ArrayLike) -> Mask:
        """The coverage of the union of polygons."""
        polygons = [mapped(self.matrix, outline) for outline in outlines]
        box = bounds(np.concatenate(polygons), (self.alpha.shape[0], self.alpha.shape[1]))
        if box is None:
            return Mask(0, 0, np.zeros((0, 0), np.float32))
        left, top, right, bottom = box
        halvings = 2 if (right - left) * (bottom - top) < _LARGE else 1
        fine = np.zeros(((bottom - top) << halvings, (right - left) << halvings), np.uint8)
        corner = np.array([left, top]) - 0.5 + 0.5 / (1 << halvings)
        for polygon in polygons:
            cv.fillPoly(
                fine,
                [((polygon - corner) * (1 << halvings + _SHIFT)).astype(np.int32)],
                255,
                cv2.LINE_8,
                _SHIFT,
            )
        for _ in range(halvings):  # halving twice is much faster than quartering
            fine = cv.resize(fine, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
        return Mask(left, top, fine * np.float32(1 / 255))

    def paint(self, mask: Mask, colour: ArrayLike, opacity: float = 1.0, within: Mask | None = None) -> None:
        """Lay a colour over what is there; with `within`, only there, and without changing the opacity."""
        mask = mask if within is None else mask * within
        if not mask.values.size or opacity < 0.01:
            return
        height, width = mask.values.shape
        region = slice(mask.top, mask.top + height), slice(mask.left, mask.left + width)
        cover, rgb, alpha = mask.values * np.float32(opacity), self.rgb[region], self.alpha[region]
        flat = np.empty_like(rgb)
        flat[0] = colour
        flat[1:] = flat[0]
        if within is not None:  # it lies on what is opaque already
            cv.blendLinear(rgb, flat, 1 - cover, cover, rgb)
            return
        below = alpha * (1 - cover)
        cv.blendLinear(rgb, flat, below + 1e-3, cover, rgb)
        np.add(below, cover, out=alpha)

    def fill(
        self, outline: ArrayLike, colour: ArrayLike, opacity: float = 1.0, within: Mask | None = None
    ) -> None:
        """Paint a polygon."""
        if opacity >= 0.01:
            self.paint(self.shape(outline), colour, opacity, within)


def stroke(path: Array, widths: Sequence[float], scale: float = 1.0) -> Array:
    """The outline of a brush stroke along `path`, [n, 2], whose width passes through `widths` · `scale`."""
    tangents = np.empty_like(path)
    tangents[1:-1], tangents[0], tangents[-1] = path[2:] - path[:-2], path[1] - path[0], path[-1] - path[-2]
    lengths = np.hypot(tangents[:, 0], tangents[:, 1]) + 1e-9
    travelled = lengths.cumsum() - lengths[0]
    width = np.interp(travelled / travelled[-1] * (len(widths) - 1), range(len(widths)), widths) * scale
    side = tangents[:, ::-1] * [1, -1] * (width / 2 / lengths)[:, None]
    return between(path + side, path - side)


def between(one: Array, other: Array) -> Array:
    """The outline of the area between two paths that run in the same direction."""
    return np.concatenate([one, other[::-1]])

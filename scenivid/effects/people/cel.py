"""Drawing on a frame with flat paint: anti-aliased shapes, tapered strokes and thresholded fields."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import ArrayLike

from scenivid.effects.canvas import Box, Canvas
from scenivid.effects.people.geometry import (
    Array,
    Patch,
    View,
    bounds,
    compose,
    invert,
    map_points,
    translation,
    warp_affine,
)
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import halve

_LARGE = 60_000
"""Shapes get 16 samples a pixel, or 4 from this many pixels on. OpenCV's own anti-aliasing widens lines."""
_RAMP = 1.7
"""Pixels over which an edge fades. With less, slowly moving lines crawl."""
_SOFTEN = np.array([0.14, 0.72, 0.14], np.float32)
"""Widens the edge of a supersampled shape to about `_RAMP`."""
_SHIFT = 4
"""Fractional bits of the coordinates given to OpenCV."""


@dataclass(frozen=True, eq=False)
class Mask(Patch):
    """A coverage in 0..1, or a signed distance, on a part of the frame made of whole chroma pixels."""

    def __mul__(self, other: Mask) -> Mask:
        left, top, mine, theirs = self._common(other)
        return Mask(left, top, mine * theirs)

    def inside(self, margin: float = 0.0) -> Mask:
        """The coverage of a shape whose signed distance this is, widened by `margin` pixels."""
        return replace(self, values=_saturate(self.values * (1 / _RAMP) + (0.5 + margin / _RAMP)))

    def border(self, width: float) -> Mask:
        """The coverage of a line along the edge of a shape whose signed distance this is."""
        cover = np.abs(self.values) * (-1 / _RAMP) + (0.5 + width / 2 / _RAMP)
        return replace(self, values=_saturate(cover) * min(width / _RAMP, 1) ** 0.5)

    def add(self, other: Mask, opacity: float = 1.0) -> None:
        """Unite another mask with this one, in place and within this one's part."""
        _, _, mine, theirs = self._common(other)
        np.maximum(mine, theirs * np.float32(opacity), out=mine)

    def erase(self, other: Mask, opacity: float = 1.0) -> None:
        """Take another mask away from this one, in place."""
        _, _, mine, theirs = self._common(other)
        mine -= mine * (theirs if opacity == 1 else theirs * np.float32(opacity))

    def _common(self, other: Mask) -> tuple[int, int, Array, Array]:
        left, top = max(self.left, other.left), max(self.top, other.top)
        right = max(min(one.left + one.values.shape[1] for one in (self, other)), left)
        bottom = max(min(one.top + one.values.shape[0] for one in (self, other)), top)
        mine, theirs = (
            one.values[top - one.top : bottom - one.top, left - one.left : right - one.left]
            for one in (self, other)
        )
        return left, top, mine, theirs


@dataclass(frozen=True, eq=False)
class Cel:
    """A frame that is drawn on in place, seen through a system of coordinates."""

    canvas: Canvas
    matrix: Array
    """Affine map from the coordinates of shapes, or the pixels of fields, to the canvas."""
    saturation: float = 1.0
    """Factor of every paint's chroma; 0 for a monochrome style."""
    opacity: float = 1.0

    def through(self, matrix: Array) -> Cel:
        """The same with other coordinates, which `matrix` maps to the present ones."""
        return replace(self, matrix=compose(self.matrix, matrix))

    @property
    def pixel(self) -> float:
        """The side of a pixel in the present coordinates."""
        return float(
            abs(self.matrix[0, 0] * self.matrix[1, 1] - self.matrix[0, 1] * self.matrix[1, 0]) ** -0.5
        )

    def read(self, view: View) -> Array:
        """The frame as RGB on a grid that is given in the present coordinates."""
        return View(compose(self.matrix, view.matrix), view.size).read(self.canvas)

    def shape(self, *outlines: ArrayLike) -> Mask:
        """The coverage of the union of polygons."""
        polygons = [map_points(self.matrix, outline) for outline in outlines]
        if (box := self._box(np.concatenate(polygons))) is None:
            return Mask()
        left, top, right, bottom = box
        area = (right - left) * (bottom - top)
        halvings = 1 + (area < _LARGE) + (area < _LARGE / 16)
        fine = np.zeros(((bottom - top) << halvings, (right - left) << halvings), np.uint8)
        corner = np.array([left, top]) - 0.5 + 0.5 / (1 << halvings)
        for polygon in polygons:
            points = ((polygon - corner) * (1 << halvings + _SHIFT)).astype(np.int32)
            cv.fillPoly(fine, [points], 255, cv2.LINE_8, _SHIFT)
        for _ in range(halvings):  # halving twice is much faster than quartering
            fine = cv.resize(fine, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
        return Mask(left, top, cv.sepFilter2D(fine, cv2.CV_32F, _SOFTEN / 255, _SOFTEN))

    def image(self, patch: Patch, gain: float = 1.0, like: Mask | None = None) -> Mask:
        """A patch at the frame's resolution, times `gain`; with `like`, only on that mask's part."""
        height, width = patch.values.shape
        matrix = compose(self.matrix, translation(patch.left, patch.top))
        box = self._box(map_points(matrix, [(-0.5, -0.5), (width - 0.5, height - 0.5)])) if height else None
        if box is None:
            return Mask()
        left, top, right, bottom = box
        if like is not None:
            left, top = max(left, like.left), max(top, like.top)
            right, bottom = (
                min(right, like.left + like.values.shape[1]),
                min(bottom, like.top + len(like.values)),
            )
        if left >= right or top >= bottom:
            return Mask()
        to_patch = compose(invert(matrix), translation(left, top))
        return Mask(
            left, top, warp_affine(patch.values * np.float32(gain), to_patch, (bottom - top, right - left))
        )

    def paint(self, mask: Mask, colour: ArrayLike, opacity: float = 1.0, within: Mask | None = None) -> None:
        """Lay a colour over the frame: RGB, or an RGB image [h, w, 3] in the present coordinates."""
        mask, rgb = mask if within is None else mask * within, np.asarray(colour, np.float32)
        to_planes = self.canvas.from_rgb * np.array([[1], [self.saturation], [self.saturation]], np.float32)
        paints = to_planes @ rgb if rgb.ndim == 1 else cv.split(cv.transform(rgb, to_planes))
        for (region, cover, step), paint in zip(self._regions(mask, opacity), paints, strict=False):
            if rgb.ndim > 1:
                pixels = translation(mask.left + (step - 1) / 2, mask.top + (step - 1) / 2) * (step, step, 1)
                paint = warp_affine(paint, compose(invert(self.matrix), pixels), region.shape)
            cv.accumulateProduct(paint - region, cover, region)

    def multiply(self, mask: Mask, colour: ArrayLike, opacity: float = 1.0) -> None:
        """Darken whatever paint is there, about as a filter of this RGB colour would."""
        gain, *tint = self.canvas.from_rgb @ np.asarray(colour, np.float32)
        if not (regions := self._regions(mask, opacity)):
            return
        (luma, cover, _), *chroma = regions
        lit = luma if self.canvas.step == 1 else halve(luma)
        for (region, share, _), shift in zip(chroma, tint, strict=True):
            change = cv.addWeighted(region, float(gain**0.6 - 1), lit, float(shift * self.saturation), 0)
            cv.accumulateProduct(change, share, region)
        cv.accumulateProduct(luma * (gain - 1), cover, luma)

    def fill(
        self, outline: ArrayLike, colour: ArrayLike, opacity: float = 1.0, within: Mask | None = None
    ) -> None:
        """Paint a polygon."""
        if opacity >= 0.01:
            self.paint(self.shape(outline), colour, opacity, within)

    def _regions(self, mask: Mask, opacity: float) -> list[tuple[Array, Array, int]]:
        """The part of each plane under a mask, with its coverage and its pixels' size."""
        opacity *= self.opacity
        if not mask.values.size or opacity < 0.01:
            return []
        cover, step = mask.values if opacity == 1 else mask.values * np.float32(opacity), self.canvas.step
        coarse = cover if step == 1 else halve(cover)
        planes = (self.canvas.luma, cover, 1), *((plane, coarse, step) for plane in self.canvas.chroma)
        return [
            (plane[mask.top // size :, mask.left // size :][: len(share), : share.shape[1]], share, size)
            for plane, share, size in planes
        ]

    def _box(self, points: Array) -> Box | None:
        box = bounds(points, self.canvas.size, 1)
        return box and self.canvas.aligned(box)


def _saturate(values: Array) -> Array:
    """Clamp to 0..1 in place; twice as fast as NumPy's clip."""
    if values.size:
        cv.threshold(cv.threshold(values, 1, 1, cv2.THRESH_TRUNC, values)[1], 0, 0, cv2.THRESH_TOZERO, values)
    return values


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

"""Drawing on a frame with flat paint: anti-aliased shapes, tapered strokes and thresholded fields."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property

import cv2
import numpy as np
from numpy.typing import ArrayLike

from scenivid.anime.faces.stencil import Stencil
from scenivid.imaging.canvas import Box, Canvas
from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.filters import gradient_magnitude
from scenivid.imaging.geometry import Array, View, compose, invert, map_points, warp_affine
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import halve, resize
from scenivid.imaging.windows import find_window

_LARGE = 24_000
"""Shapes get 16 samples a pixel, or 4 from this many pixels on. OpenCV's own anti-aliasing widens lines."""
_SMALL = 1_500  # below this many pixels, they get 64
_RAMP = 1.7
"""Pixels over which an edge fades. With less, slowly moving lines crawl."""
_SOFTEN = np.array([0.14, 0.72, 0.14], np.float32)
"""Widens the edge of a supersampled shape to about `_RAMP`."""
_SHIFT = 4
"""Fractional bits of the coordinates given to OpenCV."""
_FAR = 6  # the largest distance from an edge that matters, in pixels
_INVISIBLE = 0.01  # paint of a lower opacity is skipped
_NEGLIGIBLE = 1e-4  # a coverage that changes a pixel by a tenth of a 10-bit level at most
_TRIM_MARGIN = 2  # the pixels that a trimmed mask keeps around its coverage, for interpolation
_CHROMA_POWER = 0.6  # a shadow loses less chroma than luma
_PEN = 0.019  # the width of an ordinary line, in head units
_PEN_PX = 0.6  # added to it, so that smaller faces are bolder
_THINNEST_PX = 1.7  # its least width; a thinner line never reaches its colour within `_RAMP`


@dataclass(frozen=True, eq=False)
class Mask:
    """A coverage in 0..1 on a rectangle of the frame that is made of whole chroma pixels."""

    left: int = 0
    top: int = 0
    values: Array = field(default_factory=lambda: np.zeros((0, 0), np.float32))

    @property
    def window(self) -> tuple[slice, slice]:
        """The rectangle's rows and columns."""
        height, width = self.values.shape
        return slice(self.top, self.top + height), slice(self.left, self.left + width)

    def __mul__(self, other: Mask | Stencil) -> Mask:
        if isinstance(other, Stencil):
            return Mask(self.left, self.top, other.multiply(self.values, self.left, self.top))
        return Mask(max(self.left, other.left), max(self.top, other.top), np.multiply(*self._overlap(other)))

    def add(self, other: Mask, opacity: float = 1.0) -> None:
        """Unite another mask with this one, in place and within this one's part."""
        mine, theirs = self._overlap(other)
        np.maximum(mine, opacity * theirs, out=mine)

    def erase(self, other: Mask, opacity: float = 1.0) -> None:
        """Take another mask away from this one, in place."""
        mine, theirs = self._overlap(other)
        mine *= 1 - opacity * theirs

    def beneath(self, part: Mask) -> Mask:
        """The coverage that, with a later paint on `part` of it, adds up to this one without a halo."""
        if not part.values.size:
            return self
        rest = replace(self, values=self.values.copy())
        mine, theirs = rest._overlap(part)
        mine[:] = (mine - theirs) / (1.0001 - theirs)
        return rest

    def trim(self) -> Mask:
        """The same coverage without its empty margins."""
        covered = self.values > _NEGLIGIBLE
        if not covered.any():
            return Mask()
        # Even offsets keep the chroma pixels whole.
        rows, columns = (
            slice(span.start - span.start % 2, span.stop + span.stop % 2)
            for span in find_window(covered, _TRIM_MARGIN)
        )
        return Mask(self.left + columns.start, self.top + rows.start, self.values[rows, columns])

    def scale(self, factor: int) -> Mask:
        """The same coverage on a frame that is `factor` times as large."""
        if factor == 1 or not self.values.size:
            return self
        values = resize(self.values, tuple(factor * side for side in self.values.shape))
        return Mask(factor * self.left, factor * self.top, values)

    def _overlap(self, other: Mask) -> tuple[Array, Array]:
        left = max(self.left, other.left)
        top = max(self.top, other.top)
        mine, theirs = (one.values[top - one.top :, left - one.left :] for one in (self, other))
        height, width = map(min, mine.shape, theirs.shape)
        return mine[:height, :width], theirs[:height, :width]


@dataclass(frozen=True, eq=False)
class Cel:
    """A frame that is drawn on in place, seen through a system of coordinates."""

    canvas: Canvas
    matrix: Array
    """Affine map from the coordinates of shapes, or the pixels of fields, to the canvas."""
    saturation: float = 1.0
    """Factor of every paint's chroma; 0 for a monochrome style."""
    clip: Mask | Stencil | None = None
    """Paint goes only there."""
    prominence: float = 0.0
    """1 for a face that is worth more time, such as the frame's largest, and 0 for one in a crowd."""
    line_width: float = 1.0
    """Factor of the lines that continue the style's outlines."""
    boldness: float = 1.0
    """Factor of all lines."""
    reduction: int = 1
    """Pixels of the canvas for each pixel of a mask, along a side. Above 1, the cel can't be drawn on."""

    def clipped(self, mask: Mask) -> Cel:
        """The same, with paint confined to a mask as well."""
        return replace(self, clip=mask if self.clip is None else mask * self.clip)

    def behind(self, stencil: Stencil) -> Cel:
        """The same, with paint confined to a stencil. The cel must have no clip yet."""
        assert self.clip is None
        return replace(self, clip=stencil)

    def within(self, points: Array, margin: float) -> Cel:
        """The same, confined to a rectangle around points, which saves computing masks elsewhere."""
        corners = points[:, None] + margin * np.array([(-1, -1), (-1, 1), (1, -1), (1, 1)])
        left, top, right, bottom = self._box(map_points(self.matrix, corners.reshape(-1, 2))) or (0, 0, 0, 0)
        return self.clipped(Mask(left, top, np.ones((bottom - top, right - left), np.float32)))

    def through(self, matrix: Array) -> Cel:
        """The same with other coordinates, which `matrix` maps to the present ones."""
        return replace(self, matrix=compose(self.matrix, matrix))

    @contextmanager
    def group(self, opacity: float) -> Iterator[None]:
        """Give all that is drawn within the block one opacity, so that its layers don't show through."""
        if opacity >= 1:
            yield
            return
        assert self.clip is not None
        with self._restore(self.clip.window, 1 - opacity, 1 - opacity):
            yield

    @contextmanager
    def protect(self, mask: Mask) -> Iterator[None]:
        """Put all that is drawn within the block behind what a mask covers now."""
        halved = mask.values if self.canvas.step == 1 or not mask.values.size else halve(mask.values)
        with self._restore(mask.window, mask.values, halved):
            yield

    def halve(self) -> Cel:
        """A cel of half the size, on which masks are computed. The frame must have 4:2:0 chroma."""
        to_half = np.array([[0.5, 0, -0.25], [0, 0.5, -0.25]])
        return Cel(self.canvas, compose(to_half, self.matrix), reduction=2)

    @cached_property
    def pixel(self) -> float:
        """The side of a pixel in the present coordinates."""
        return 1 / View(self.matrix, self.canvas.size).scale

    @property
    def pen(self) -> float:
        """The width of an ordinary line, if the present coordinates are a head's."""
        return self.boldness * max(_PEN + _PEN_PX * self.pixel, _THINNEST_PX * self.pixel)

    def read(self, view: View) -> Array:
        """The frame as RGB on a grid that is given in the present coordinates."""
        return view.then(self.matrix).read(self.canvas)

    def read_luma(self, mask: Mask) -> Array:
        """The frame's luma at the pixels of a mask that isn't empty."""
        rows, columns = (slice(self.reduction * one.start, self.reduction * one.stop) for one in mask.window)
        return resize(self.canvas.luma[rows, columns], mask.values.shape)

    def shape(self, *outlines: ArrayLike) -> Mask:
        """The coverage of the union of polygons."""
        polygons = [map_points(self.matrix, outline) for outline in outlines]
        if (box := self._box(np.concatenate(polygons))) is None:
            return Mask()
        left, top, right, bottom = box
        area = (right - left) * (bottom - top)
        halvings = 1 + (area < _LARGE) + (area < _SMALL)
        fine = np.zeros(((bottom - top) << halvings, (right - left) << halvings), np.uint8)
        corner = np.array([left, top]) - 0.5 + 0.5 / (1 << halvings)
        for polygon in polygons:
            points = ((polygon - corner) * (1 << halvings + _SHIFT)).astype(np.int32)
            cv.fillPoly(fine, [points], 255, cv2.LINE_8, _SHIFT)
        for _ in range(halvings):  # halving twice is much faster than quartering
            fine = cv.resize(fine, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
        return Mask(left, top, cv.sepFilter2D(fine, cv2.CV_32F, _SOFTEN / 255, _SOFTEN))

    def image(self, plane: Array) -> Mask:
        """The positive part of a float32 plane whose pixels are the present coordinates, on the frame."""
        box = self._box_of(plane > 0)
        return Mask() if box is None else Mask(*box[:2], self._resample(plane, box))

    def region(self, distance: Array) -> Mask:
        """The coverage of the area inside an `edge_distance`, with a crisp edge at any size."""
        mask = self.image(self._to_coverage(distance))
        np.clip(mask.values, 0, 1, out=mask.values)
        return mask

    def contour(self, distance: Array, widths: Array) -> Mask:
        """The coverage of a line along the zero of a signed distance, with a width for each of its pixels."""
        if (box := self._box_of((widths > 0) & (abs(distance) < _FAR / 2))) is None:
            return Mask()
        distance, widths = (self._resample(plane, box) for plane in (distance, widths))
        outer, inner = (self._to_coverage(distance + side * widths).clip(0, 1) for side in (0.5, -0.5))
        return Mask(*box[:2], outer - inner)

    def image_stencil(self, plane: Array) -> Stencil:
        """`image` as a stencil."""
        left, top, right, bottom = self._box_of(plane > 0) or (0, 0, 0, 0)
        padded = cv.copyMakeBorder(plane, 1, 1, 1, 1, cv2.BORDER_CONSTANT, value=0)
        to_padded = invert(self.matrix)
        to_padded[:, 2] += 1
        return Stencil(padded, to_padded, (slice(top, bottom), slice(left, right)))

    def region_stencil(self, distance: Array) -> Stencil:
        """`region` as a stencil."""
        return self.image_stencil(self._to_coverage(distance))

    def paint(self, mask: Mask, colour: ArrayLike, opacity: float = 1.0) -> None:
        """Lay an RGB colour over the frame."""
        luma, blue, red = self.canvas.from_rgb.dot(colour).tolist()
        matrix = np.zeros((3, 3), np.float32)
        matrix[:, 2] = luma, blue * self.saturation, red * self.saturation
        self._tint(mask, opacity, matrix)

    def multiply(self, mask: Mask, colour: ArrayLike, opacity: float = 1.0) -> None:
        """Darken whatever paint is there, about as a filter of this RGB colour would."""
        gain, *tint = self.canvas.from_rgb @ np.asarray(colour, np.float32)
        chroma = [(gain**_CHROMA_POWER, shift * self.saturation, 0) for shift in tint]
        self._tint(mask, opacity, np.array([(gain, 0, 0), *chroma]))

    def fill(self, outline: ArrayLike, colour: ArrayLike, opacity: float = 1.0) -> None:
        """Paint a polygon."""
        if opacity >= _INVISIBLE:
            self.paint(self.shape(outline), colour, opacity)

    def line(self, path: Array, widths: Sequence[float], colour: ArrayLike, opacity: float = 1.0) -> None:
        """Paint a `stroke` whose widths are in pens."""
        if opacity >= _INVISIBLE:
            self.fill(stroke(path, widths, self.pen), colour, opacity)

    def warp(self, shifts: Array) -> None:
        """Fetch each pixel from where a field points, [2, h, w], whose pixels are the present coordinates."""
        if (box := self._box_of(abs(shifts).sum(0) > 0)) is None:
            return
        left, top, right, bottom = box
        in_pixels = np.tensordot(self.matrix[:, :2].astype(np.float32), shifts, 1)
        flow = np.array([self._resample(plane, box) for plane in in_pixels])
        for planes, step in (self.canvas.luma[None], 1), (self.canvas.chroma, self.canvas.step):
            offsets = flow if step == 1 else np.array([halve(plane) / step for plane in flow])
            regions = planes[:, top // step : bottom // step, left // step : right // step]
            regions[:] = sample_planes(list(regions), offsets, regions.shape[1:])

    @contextmanager
    def _restore(self, window: tuple[slice, slice], *shares: Array | float) -> Iterator[None]:
        """After the block, a share of the luma and one of the chroma return to what they were before it."""
        rows, columns = (slice(one.start // self.canvas.step, one.stop // self.canvas.step) for one in window)
        regions = self.canvas.luma[window], self.canvas.chroma[:, rows, columns]
        originals = [region.copy() for region in regions]
        yield
        for region, original, share in zip(regions, originals, shares, strict=True):
            region += share * (original - region)

    def _to_coverage(self, distance: Array) -> Array:
        return 0.5 + distance / (_RAMP * self.pixel)

    def _resample(self, plane: Array, box: Box) -> Array:
        left, top, right, bottom = box
        to_plane = compose(invert(self.matrix), np.array([[1, 0, left], [0, 1, top]]))
        return warp_affine(plane, to_plane, (bottom - top, right - left), cv2.BORDER_CONSTANT)

    def _box_of(self, marked: Array) -> Box | None:
        x, y, width, height = cv.boundingRect(marked.view(np.uint8))
        corners = [(column, row) for column in (x - 1, x + width) for row in (y - 1, y + height)]
        return self._box(map_points(self.matrix, corners)) if width else None

    def _tint(self, mask: Mask, opacity: float, matrix: Array) -> None:
        mask = mask if self.clip is None else mask * self.clip
        if mask.values.size and opacity >= _INVISIBLE:
            self.canvas.tint(int(mask.left), int(mask.top), mask.values, opacity, matrix)

    def _box(self, points: Array) -> Box | None:
        x, y, width, height = cv.boundingRect(points.astype(np.float32))
        frame = (slice(0, side // self.reduction) for side in self.canvas.size)
        rows, columns = self.clip.window if self.clip else frame
        left = max(x - 1, columns.start)
        top = max(y - 1, rows.start)
        right = min(x + width + 2, columns.stop)
        bottom = min(y + height + 2, rows.stop)
        if left >= right or top >= bottom:
            return None
        box = left, top, right, bottom
        return box if self.reduction > 1 else self.canvas.aligned(box)


def edge_distance(plane: Array) -> Array:
    """The signed distance from where a smooth plane crosses one half, in its pixels."""
    return np.asarray(((plane - 0.5) / (gradient_magnitude(plane) + 1e-4)).clip(-_FAR, _FAR))


def stroke(path: Array, widths: Sequence[float], scale: float = 1.0) -> Array:
    """The outline of a brush stroke along `path`, [n, 2], whose width passes through `widths` · `scale`."""
    tangents = np.empty_like(path)
    tangents[1:-1] = path[2:] - path[:-2]
    tangents[0] = path[1] - path[0]
    tangents[-1] = path[-1] - path[-2]
    lengths = np.hypot(tangents[:, 0], tangents[:, 1]) + 1e-9
    travelled = lengths.cumsum() - lengths[0]
    width = np.interp(travelled * ((len(widths) - 1) / travelled[-1]), np.arange(len(widths)), widths)
    side = tangents[:, ::-1] * (scale / 2, -scale / 2) * (width / lengths)[:, None]
    return between(path + side, path - side)


def between(one: Array, other: Array) -> Array:
    """The outline of the area between two paths that run in the same direction."""
    return np.concatenate([one, other[::-1]])

"""A face in the source, sampled in head coordinates."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property, reduce

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import LUMA, OPPONENTS
from scenivid.imaging.filters import blur_within, gaussian_blur, square_kernel, to_uint8
from scenivid.imaging.geometry import Array, View, compose, invert, map_points, sample_at, warp_affine
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import find_window
from scenivid.perception.faces.face import LIPS, Face
from scenivid.perception.people_parser import (
    EYE,
    FACE,
    FACIAL_HAIR,
    GLASSES,
    MOUTH,
    SHUT_EYE,
    Parser,
)

FINE = 0.8
"""Standard deviation of a blur that removes noise and aliasing, in pixels of a head grid."""
_FINE_REACH_PX = 3
"""More than the radius of that blur."""

# Lengths are in head units.
_GRID_BOX = (-2.0, -1.9, 2.0, 2.9)  # holds the face, the ears and the neck
_PARSER_BOX = (-2.8, -2.4, 2.8, 3.2)  # also holds the hair and the collar
_LOWER_LENS = np.array([(-0.2, 0.2), (0, 0.25), (0.2, 0.2)])  # probes below the middle of an eye
_ON_EYE = np.mgrid[-0.16:0.16:5j, -0.12:0.12:5j].reshape(2, -1).T  # and around it
_EYE_MARGIN = 0.075  # how far the lashes reach beyond the lids' landmarks
LIP_MARGIN = 0.05  # the same for the lips
_PROBES = np.mgrid[-0.8:0.8:13j, -0.7:0.8:13j].reshape(2, -1).T  # around the centre of a face
_SKIN_RANK = 0.62  # the quantile of brightness that is lit skin: above features and shadows, below highlights
_RANK_SPREAD = 0.25  # the quantiles on either side that are averaged with it
_VALLEY_SIGMA = 0.02  # a blur that removes noise
_VALLEY_RADIUS = 0.07  # of the widest valley, such as a line of lashes
_VALLEY_RADIUS_PX = 2.3  # at least this, because a small face's whole eye is one valley
_CERTAIN = (0.5, 0.9)  # a ramp of the parser's probability
_FAINTEST_BEARD = 0.05  # the same below which it has found no trace of one
_FAINTEST_MOUTH = 0.15
_OWN_MOUTH = np.array([(0, 0.7), (1.4, 0.8)])  # an ellipse: its offset from the middle of the face, and radii
_MOST_OVERLAID = 0.7  # the share of a face from which a camera window has been taken for an overlay
_SKIN_SIGMA = 0.2  # a blur that removes the features

_WELL_EXPOSED = 0.4  # the mean level to which a darker face is raised for the models
_LARGEST_GAIN = 3.0  # more would only amplify noise

# A caption is made to be read: its strokes, or the gaps between them, are bright and stand out.
# The structuring elements are in pixels of the fine grid.
_LETTER_LUMA = 173  # in 8-bit levels
_LETTER_CONTRAST = 56
_NEUTRAL = 64  # the yellowness of grey, which leaves room for blue
_STEM = np.ones((1, 7), np.uint8)  # wider than an upright stroke; the gloss on a crease runs across
_LETTER_GAP = np.ones((3, 15), np.uint8)
_SHORTEST_WORD = np.ones((2, 23), np.uint8)
_WORD_GAP = np.ones((1, 67), np.uint8)  # wider than a mouth
_STRAW = -0.8  # a redness of `Head.relative` that not even teeth have

_FLOOR = 0.06  # added before a logarithm; low, so that contrasts are nearly the same for every skin tone
_BLACK = 0.01  # added before a division
_SHIFT = 4  # fractional bits of the coordinates given to OpenCV


@dataclass(frozen=True)
class HeadGrid:
    """The pixels on which a head is measured. They move with it."""

    unit: int
    """Pixels per unit of head coordinates."""
    parser_side: int
    """The parser's input size for a head on this grid, in pixels."""

    @cached_property
    def view(self) -> View:
        """The grid in head coordinates."""
        left, top, right, bottom = _GRID_BOX
        height, width = (4 * round(side * self.unit / 4) for side in (bottom - top, right - left))
        return View(np.array([[1 / self.unit, 0, left], [0, 1 / self.unit, top]]), (height, width))

    @cached_property
    def points(self) -> Array:
        """The head coordinates of each pixel, [h, w, 2]."""
        return map_points(self.view.matrix, np.indices(self.view.size)[::-1].transpose(1, 2, 0)).astype(
            np.float32
        )

    def to_pixels(self, points: Array) -> Array:
        """Convert points from head coordinates."""
        return np.asarray((points - self.view.matrix[:, 2]) * self.unit)

    def at(self, image: Array, points: Array) -> Array:
        """An image on this grid at points in head coordinates."""
        return sample_at(image, self.to_pixels(points))

    def distances(self, centre: Array, radii: Array | tuple[float, float]) -> Array:
        """Each pixel's distance from the centre of an ellipse, in its radii."""
        x = (self.points[:1, :, 0] - float(centre[0])) / float(radii[0])
        y = (self.points[:, :1, 1] - float(centre[1])) / float(radii[1])
        return np.asarray(np.sqrt(x * x + y * y))

    def measure_blob(self, plane: Array, usual: Array) -> tuple[Array, Array]:
        """The centre of a plane, which is `usual` if that is empty, and its standard deviations."""
        total = plane.sum() + 1e-2
        axes = (
            (plane.sum(0), self.points[0, :, 0] - usual[0]),
            (plane.sum(1), self.points[:, 0, 1] - usual[1]),
        )
        mean, squares = (
            np.array([(weights * axis**power).sum() for weights, axis in axes]) / total for power in (1, 2)
        )
        return usual + mean, np.sqrt((squares - mean**2).clip(0))

    def zone(self, *outlines: Array, margin: float = 0.0) -> Array:
        """The convex hulls of sets of points in head coordinates, widened by `margin`, as a plane."""
        plane = np.zeros(self.view.size, np.uint8)
        for outline in outlines:
            hull = cv.convexHull((self.to_pixels(outline) * (1 << _SHIFT)).astype(np.int32))
            cv.fillConvexPoly(plane, hull, 255, cv2.LINE_AA, _SHIFT)
            if width := round(2 * abs(margin) * self.unit):
                cv.polylines(plane, [hull], True, 255 if margin > 0 else 0, width, cv2.LINE_8, _SHIFT)
        zone = np.zeros(self.view.size, np.float32)
        window = find_window(plane, _FINE_REACH_PX)
        zone[window] = gaussian_blur(plane[window] / np.float32(255), FINE)
        return zone


FINE_GRID = HeadGrid(unit=44, parser_side=192)
COARSE_GRID = HeadGrid(unit=20, parser_side=96)
"""For small faces, of which a frame may hold many."""


@dataclass(frozen=True, eq=False)
class Head:
    """A face in one frame, with what the parser saw around it."""

    face: Face
    frame: Canvas
    """The source, with square pixels."""
    parts: Array
    """The result of `parse_head`."""
    grid: HeadGrid
    overlays: Array | None = None
    """`Matte.overlays`."""

    def with_frame(self, frame: Canvas) -> Head:
        """The same head with another copy of its frame. It keeps the planes that have been computed."""
        head = replace(self)
        vars(head).update(vars(self), frame=frame)
        return head

    def to_head(self, points: Array) -> Array:
        """Points of the frame in head coordinates."""
        return map_points(invert(self.face.matrix), points)

    def read(self, view: View, border: int = cv2.BORDER_REPLICATE) -> Array:
        """The frame on a grid that is given in head coordinates, RGB."""
        return view.then(self.face.matrix).read(self.frame, border)

    def find_overlays(self, view: View) -> Array:
        """True on captions and logos, on a grid of the frame. A matte that has most of the face is wrong."""
        if self.overlays is not None:
            to_matte = invert(View.over((0, 0, *self.frame.size[::-1]), self.overlays.shape).matrix)
            probes = map_points(compose(to_matte, self.face.matrix), self.probes)
            if sample_at(self.overlays, probes).mean() < _MOST_OVERLAID:
                return np.asarray(warp_affine(self.overlays, compose(to_matte, view.matrix), view.size) > 0.5)
        return np.zeros(view.size, bool)

    @cached_property
    def view(self) -> View:
        """The grid on the frame."""
        return self.grid.view.then(self.face.matrix)

    @cached_property
    def source(self) -> Array:
        """The frame on the grid, RGB."""
        return self.view.read(self.frame)

    def at(self, image: Array, points: Array) -> Array:
        """An image of the grid at points in head coordinates."""
        return self.grid.at(image, points)

    def divide_by_skin(self, rgb: Array) -> Array:
        """Colours as factors of the skin's, never 0."""
        row = np.tile(self.skin + _BLACK, (*rgb.shape[-2:-1], 1))  # NumPy broadcasts one colour slowly
        return np.asarray((rgb + _BLACK) / row)

    def to_relative(self, rgb: Array) -> Array:
        """One colour in the units of `relative`."""
        return np.asarray(OPPONENTS @ np.log((rgb + _FLOOR) / (self.skin + _FLOOR)), np.float32)

    @property
    def white(self) -> Array:
        """In the units of `relative`."""
        return self.to_relative(np.ones(3))

    def colours(self, points: Array) -> Array:
        """The source at points in head coordinates, divided by the skin's colour."""
        return self.divide_by_skin(self.at(self.source, points))

    def probability(self, part: int, points: Array) -> Array:
        """The parser's probability of a class at points in head coordinates."""
        return sample_at(self.parts[part], map_points(self._to_parts, points))

    def plane(self, *parts: int) -> Array:
        """The parser's probability of any of these classes, on the head grid."""
        total = reduce(np.add, (self.parts[part] for part in parts))
        return warp_affine(total, compose(self._to_parts, self.grid.view.matrix), self.grid.view.size)

    @cached_property
    def visible(self) -> Array:
        """The probability that nothing covers the face, on the grid. Glasses and a beard belong to it."""
        return np.asarray(self.plane(FACE, GLASSES, FACIAL_HAIR) * (1 - self.thin_objects))

    @cached_property
    def beard(self) -> Array:
        """Where the hair is, if there is a beard: the parser's probability, scaled to its peak."""
        return _scale_to_peak(self.plane(FACIAL_HAIR), _FAINTEST_BEARD)

    @cached_property
    def mouth(self) -> Array:
        """The same for the mouth, of which a profile shows little."""
        is_own = self.grid.distances(self.probes.mean(0) + _OWN_MOUTH[0], _OWN_MOUTH[1]) < 1
        return _scale_to_peak(self.plane(MOUTH) * is_own, _FAINTEST_MOUTH)

    @cached_property
    def core(self) -> Array:
        """`visible` without its uncertain border."""
        return ramp(self.visible, *_CERTAIN)

    @cached_property
    def thin_objects(self) -> Array:
        """1 on a caption and on a coloured straw, which are too thin for the parser."""
        if self.grid != FINE_GRID:
            return np.zeros(self.grid.view.size, np.float32)
        red, green, blue = cv.split(to_uint8(self.source))
        luma = to_uint8(cv.transform(self.source, OPPONENTS[:1]))
        found = self._find_captions(luma, cv.addWeighted(green, 1, blue, -1, _NEUTRAL))
        found |= (self.relative[..., 1] < _STRAW) & (red < luma) & (self.lip_zone > 0)
        return np.asarray(cv.dilate(found, square_kernel(1)), np.float32)

    def _find_captions(self, luma: Array, yellow: Array) -> Array:
        """1 on lines of white or yellow text. All planes are uint8."""
        letters, stems = (
            np.maximum(*(cv.morphologyEx(one, cv2.MORPH_TOPHAT, shape) for one in (luma, yellow)))
            > _LETTER_CONTRAST
            for shape in (square_kernel(3), _STEM)
        )
        letters &= (luma > _LETTER_LUMA) & (cv.dilate(stems.view(np.uint8), square_kernel(4)) > 0)
        if not _join_words(letters).any():
            return np.zeros_like(luma)
        # Eyes, teeth and rims are as bright, so a line of text is followed across them from both sides.
        letters &= (
            sum(self.eye_zones) + self.lip_zone + cv.dilate(self.plane(GLASSES), square_kernel(5)) < 0.5
        )
        return np.asarray(
            cv.dilate(cv.morphologyEx(_join_words(letters), cv2.MORPH_CLOSE, _WORD_GAP), square_kernel(3))
        )

    @cached_property
    def probes(self) -> Array:
        """Points that are spread over the face even if its landmarks are wrong, in head coordinates."""
        return np.asarray(self.to_head(self.face.centre) + _PROBES)

    @cached_property
    def lenses(self) -> float:
        """The parser's probability of glasses below both eyes, where a frown doesn't raise it."""
        eyes = self.face.lids[:, :16].mean(1, keepdims=True)
        return float(self.probability(GLASSES, eyes + _LOWER_LENS).mean())

    @cached_property
    def parsed_eyes(self) -> Array:
        """The parser's probability of an eye at each of the mesh's, [2]."""
        return np.asarray(self.probability(EYE, self._eye_probes).max(1))

    @cached_property
    def parsed_shut(self) -> float:
        """Its probability that those are closed."""
        return self.rate_shut(slice(None))

    def rate_shut(self, sides: int | slice) -> float:
        """The same for one eye, or for both."""
        shut, eye = (self.probability(part, self._eye_probes[sides]).sum() for part in (SHUT_EYE, EYE))
        return float(shut / (eye + 1e-6))

    def depth_of_eye(self, centre: Array) -> float:
        """The deepest of `valleys` in an eye at this point."""
        return float(self.at(self.valleys, centre + _ON_EYE).max())

    @cached_property
    def skin(self) -> Array:
        """The colour of lit skin, without shadows and highlights."""
        colours = self.at(self.source, self.probes)
        order = np.argsort(colours @ LUMA, kind="stable")
        weights = self.probability(FACE, self.probes)[order] + 1e-3
        weights *= np.maximum(_RANK_SPREAD - abs(weights.cumsum() / weights.sum() - _SKIN_RANK), 1e-6)
        return np.asarray(weights @ colours[order] / weights.sum(), np.float32)

    @cached_property
    def relative(self) -> Array:
        """Log brightness, redness and yellowness minus the skin's, whatever the exposure and the lamp."""
        matrix = np.column_stack([OPPONENTS, -OPPONENTS @ np.log(self.skin + _FLOOR)])
        return np.asarray(cv.transform(np.log(self.source + _FLOOR), matrix))

    @cached_property
    def brightness(self) -> Array:
        """The first channel of `relative`."""
        return np.ascontiguousarray(self.relative[..., 0])

    @cached_property
    def valleys(self) -> Array:
        """The depth of the face's dark lines, such as lashes, nostrils and lips, in log brightness."""
        smooth = gaussian_blur(self.brightness, _VALLEY_SIGMA * self.grid.unit)
        # Skin between two highlights, or between a highlight and a bright background, is no valley.
        skin = blur_within(smooth, self.core, _SKIN_SIGMA * self.grid.unit)
        radius = max(_VALLEY_RADIUS, _VALLEY_RADIUS_PX / self.face.unit)
        banks = cv.morphologyEx(smooth, cv2.MORPH_CLOSE, square_kernel(radius * self.grid.unit))
        return np.asarray((np.minimum(banks, skin) - smooth).clip(0))

    @cached_property
    def eye_zones(self) -> list[Array]:
        """1 on each filmed eye with its lashes."""
        return [self.grid.zone(lids[:16], margin=_EYE_MARGIN) for lids in self.face.lids]

    @cached_property
    def lip_zone(self) -> Array:
        """1 on the filmed lips and between them."""
        return self.grid.zone(self.face.mesh[LIPS], margin=LIP_MARGIN)

    @cached_property
    def _eye_probes(self) -> Array:
        return np.asarray(self.face.lids[:, :16].mean(1, keepdims=True) + _ON_EYE)

    @cached_property
    def _to_parts(self) -> Array:
        return invert(parser_view(self.parts.shape[1]).matrix)


def parser_view(side: int) -> View:
    """The parser's crop in head coordinates, with this many pixels along each side."""
    return View.over(np.add(_PARSER_BOX, 0.5), (side, side))


def map_to_crop(face: Face, crop: View, frame_size: tuple[int, int], size: tuple[int, int]) -> Array:
    """The affine map from a mask of the face's whole frame, of this `size`, to a crop in head coordinates."""
    to_frame = View.over((0, 0, *frame_size[::-1]), size).matrix
    return compose(invert(compose(face.matrix, crop.matrix)), to_frame)


def parse_head(parser: Parser, source: Canvas, face: Face, grid: HeadGrid) -> Array:
    """The probabilities of the parser's classes in a crop that moves with the head, [classes, h, w]."""
    return parser(brighten(parser_view(grid.parser_side).then(face.matrix).read(source)))


def measure_difference(relative: Array, units: Array) -> Array:
    """The length of each difference of `Head.relative`, given one unit for each channel."""
    return np.asarray(np.sqrt(cv.transform(relative * relative, units[None] ** -2)))


def brighten(crop: Array) -> Array:
    """Raise the exposure of a square crop whose middle is dark: the models lose dark skin in dim light."""
    middle = slice(len(crop) // 3, -len(crop) // 3, 4)
    gain = min(_WELL_EXPOSED / float(crop[middle, middle].mean() + 1e-3), _LARGEST_GAIN)
    return np.asarray((crop * gain).clip(0, 1)) if gain > 1 else crop


def regrid(plane: Array, old: View, new: View, slip: Array | None) -> Array:
    """A plane of the previous frame on this frame's grid. `slip` is that of the `FaceTrack`."""
    if slip is None and old.size == new.size:
        return plane
    to_old_head = new.matrix if slip is None else compose(slip, new.matrix)
    return warp_affine(plane, compose(invert(old.matrix), to_old_head), new.size)


def _scale_to_peak(plane: Array, least: float) -> Array:
    return np.asarray(plane / max(float(plane.max()), least))


def _join_words(letters: Array) -> Array:
    """1 where a boolean plane has enough marks in a row to be a word, uint8."""
    words = cv.morphologyEx(letters.view(np.uint8), cv2.MORPH_CLOSE, _LETTER_GAP)
    return np.asarray(cv.morphologyEx(words, cv2.MORPH_OPEN, _SHORTEST_WORD))

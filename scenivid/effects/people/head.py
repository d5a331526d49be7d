"""A face in the source, sampled in head coordinates."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.face import CHEEKS, GRID, GRID_SIZE, LIPS, TO_GRID, UNIT, Face
from scenivid.effects.people.geometry import Array, View, compose, invert, map_points, sample_at, warp_affine
from scenivid.effects.people.parsing import Parser
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, square
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import GLASSES

GLASSES_FROM, GLASSES_UNTIL = 0.3, 0.1
"""`Head.glasses` of someone who wears them. It is low, because rims that are missed are painted over."""
_CROP = View.square(np.array([0, 0.4]), 5.6, 192)
"""What the parser sees, in head coordinates: the upright head with its hair and its collar."""
_TO_PARTS = invert(View.over(_CROP.extent, (96, 96)).matrix)
_OPPONENTS = np.array([LUMA, [1, -1, 0], [0, 1, -1]], np.float32)
_LENS = np.array([(-0.22, 0.05), (0, -0.07), (0.22, 0.05), (0, 0.17)])
_EYE_MARGIN, _LIP_MARGIN = 0.075, 0.05
"""How far these zones reach beyond their landmarks, in head units."""
_LETTER_LUMA, _LETTER_CONTRAST = 0.68, 0.22
"""A caption is made to be read: its strokes, or the gaps between them, are bright and stand out."""
_FLOOR, _BLACK = 0.06, 0.01
"""Added before a logarithm and a division; low, so that contrasts are nearly the same for every skin tone."""
_SKIN_POINTS = [*CHEEKS[0], *CHEEKS[1], 195, 5, 51, 281, 3, 248]
"""The cheeks and the nose, where there is skin whatever the hair and the beard."""
_MORE_SKIN = [187, 411, 207, 427, 206, 426, 147, 376, 203, 423, 216, 436, 9, 168]
"""The lower cheeks, which catch no highlight, and the glabella."""
_SIDE_LIGHT, _SKIN_RANK, _RANK_SPREAD = (1.25, 2.2), (0.46, 0.76), 0.25  # ratios of the cheeks; quantiles
FINE = 0.8  # standard deviation of a blur that removes noise and aliasing, in pixels of the head grid
_AROUND = np.array([(0, 0), (0.04, 0.02), (-0.04, 0.02), (0, -0.04)])


@dataclass(frozen=True, eq=False)
class Head:
    """A face, and the frame sampled on its head grid."""

    face: Face
    source: Array
    """The source on the head grid, RGB."""
    parts: Array
    """The result of `parse_head`."""

    def at(self, image: Array, points: Array) -> Array:
        """An image of the head grid at points in head coordinates."""
        return sample_at(image, map_points(TO_GRID, points))

    def divide_by_skin(self, rgb: Array) -> Array:
        """Colours as factors of the skin's, never 0."""
        return np.asarray((rgb + _BLACK) / (self.skin + _BLACK))

    def colours(self, points: Array) -> Array:
        """The source at points in head coordinates, divided by the skin's colour."""
        return self.divide_by_skin(self.at(self.source, points))

    def probability(self, part: int, points: Array) -> Array:
        """The parser's probability of a class at points in head coordinates."""
        return sample_at(self.parts[part], map_points(_TO_PARTS, points))

    def plane(self, part: int) -> Array:
        """The parser's probability of a class on the head grid."""
        return warp_affine(self.parts[part], compose(_TO_PARTS, GRID), GRID_SIZE)

    @cached_property
    def glasses(self) -> float:
        """The parser's probability of glasses around the eyes."""
        eyes = self.face.lids[:, :16].mean(1, keepdims=True)
        return float(self.probability(GLASSES, eyes + _LENS).mean(1).max())

    @cached_property
    def skin(self) -> Array:
        """The colour of lit skin, without shadows and highlights."""
        places = self.face.mesh[_SKIN_POINTS + _MORE_SKIN]
        colours = self.at(self.source, (places[:, None] + _AROUND).reshape(-1, 2))
        order = np.argsort(colours @ LUMA, kind="stable")
        # Under a hard side light, the lit side has the skin's colour; otherwise the middle tones have.
        sides = np.median(self.at(self.source, self.face.mesh[CHEEKS]) @ LUMA, axis=1) + _BLACK
        rank = np.interp(sides.max() / sides.min(), _SIDE_LIGHT, _SKIN_RANK)
        weights = np.maximum(_RANK_SPREAD - abs(np.linspace(0, 1, len(order)) - rank), 0)
        return np.asarray(weights @ colours[order] / weights.sum(), np.float32)

    @cached_property
    def relative(self) -> Array:
        """Log brightness, redness and yellowness minus the skin's, whatever the exposure and the lamp."""
        return np.asarray(cv.transform(np.log((self.source + _FLOOR) / (self.skin + _FLOOR)), _OPPONENTS))

    @cached_property
    def brightness(self) -> Array:
        """The first channel of `relative`."""
        return np.ascontiguousarray(self.relative[..., 0])

    @cached_property
    def eye_zone(self) -> Array:
        """1 on the filmed eyes with their lashes."""
        return zone(*self.face.lids[:, :16], margin=_EYE_MARGIN)

    @cached_property
    def lip_zone(self) -> Array:
        """1 on the filmed lips and between them."""
        return zone(self.face.mesh[LIPS], margin=_LIP_MARGIN)

    @cached_property
    def lettering(self) -> Array:
        """1 on and between the letters of a caption, which the parser doesn't know."""
        luma = cv.transform(self.source, _OPPONENTS[:1])
        yellow = self.source[..., 1] - self.source[..., 2]
        strokes = np.maximum(*(cv.morphologyEx(one, cv2.MORPH_TOPHAT, square(3)) for one in (luma, yellow)))
        found = (luma > _LETTER_LUMA) & (strokes > _LETTER_CONTRAST)
        # Eyes, teeth and rims are as bright, so a line of text is followed across them from both sides.
        found &= self.eye_zone + self.lip_zone + self.plane(GLASSES) < 0.5
        words = cv.morphologyEx(found.view(np.uint8), cv2.MORPH_CLOSE, np.ones((3, UNIT // 3 | 1), np.uint8))
        words = cv.morphologyEx(words, cv2.MORPH_OPEN, np.ones((2, UNIT // 2 | 1), np.uint8))
        lines = cv.morphologyEx(words, cv2.MORPH_CLOSE, np.ones((1, 3 * UNIT // 2 | 1), np.uint8))
        return np.asarray(cv.dilate(lines, square(3)), np.float32)


def parse_head(parser: Parser, source: Canvas, face: Face) -> Array:
    """The probabilities of the parser's classes in a crop that moves with the head, [7, h, w]."""
    return parser(View(compose(face.matrix, _CROP.matrix), _CROP.size).read(source))


def zone(*outlines: Array, margin: float = 0.0) -> Array:
    """The convex hulls of sets of points in head coordinates, widened by `margin`, on the head grid."""
    plane, shift = np.zeros(GRID_SIZE, np.uint8), 4
    for outline in outlines:
        hull = cv.convexHull((map_points(TO_GRID, outline) * (1 << shift)).astype(np.int32))
        cv.fillConvexPoly(plane, hull, 255, cv2.LINE_AA, shift)
        if width := round(2 * abs(margin) * UNIT):
            cv.polylines(plane, [hull], True, 255 * (margin > 0), width, cv2.LINE_AA, shift)
    return fast_blur(plane / np.float32(255), FINE)

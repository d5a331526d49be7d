"""Glasses: found in the plane in front of the eyes, fitted as two mirrored lenses, and redrawn whole."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from itertools import product

import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.people.face import BROW_BOTTOMS, BROW_TOPS, EYE_CORNERS, Face
from scenivid.stages.composite.people.geometry import (
    Array,
    View,
    blurred,
    chained,
    inverted,
    mapped,
    ramp,
    sampled,
)
from scenivid.stages.plane_tools import cv

_UNIT = 48
"""Pixels of the rectified image per head unit."""
_SIZE = (80, 128)
_GRID = np.array([[1 / _UNIT, 0, -63.5 / _UNIT], [0, 1 / _UNIT, -36 / _UNIT]])
"""Affine map from the rectified image to the plane of the lenses."""
_POINTS = 40
_DIRECTIONS = 8
_LEAST_EVIDENCE = 0.0055
"""Between the faintest wire rims and the deepest wrinkles of the portraits that eval/faces.py uses."""
_XS, _YS = np.arange(20, 34), np.arange(-3, 9)
"""Centres of a lens that are tried, in pixels from the middle between the eyes."""


@dataclass(frozen=True, eq=False)
class Glasses:
    """The best fit of a pair of glasses, whether or not the person wears one."""

    rims: Array
    """Outline of each lens in the plane of the lenses, [2, 40, 2]; from the temple, downwards first."""
    bridge: float
    """Height of the bridge in that plane."""
    thickness: float
    """Of the rim, in head units."""
    colour: Array
    """Of the rim in the source, RGB."""
    evidence: float
    """How clearly rims and a bridge were seen; 1 is the threshold."""

    @property
    def worn(self) -> bool:
        """Whether the person wears glasses."""
        return self.evidence > 1


def lens_plane(face: Face) -> Array:
    """Affine map from the plane in which lenses sit to the frame; its unit is the head's."""
    right, down, back = face.axes * face.unit
    origin = face.points[np.ravel(EYE_CORNERS)].mean(0) - 0.27 * back
    return np.column_stack([right[:2], down[:2], origin[:2]])


def rectified(source: Canvas, face: Face) -> Array:
    """The region of the eyes as seen from the front, RGB."""
    return View(chained(lens_plane(face), _GRID), _SIZE).read(source)


def fit_glasses(image: Array, face: Face) -> Glasses:
    """Search `rectified` for the pair of mirrored outlines that lie best on thin lines."""
    fine, coarse = _ridges(np.log(image + 0.06))
    ridges = np.maximum(fine * 1.5, coarse)
    usable = _usable(face)
    capped = np.sqrt(np.minimum(ridges, 0.35)) * usable
    outlines, places = _candidates()
    offsets = (_YS[:, None] * _SIZE[1] + _XS).ravel()
    sides = np.array(
        [side.ravel()[places[..., None] + offsets].mean(1) for side in (_mirrored(capped), capped)]
    )
    sides = sides.reshape(2, len(outlines), len(_YS), len(_XS))
    # Perspective and crooked glasses shift one lens against the other.
    slack = np.ones((3, 3 + 2 * int(abs(face.yaw) * 8)), np.uint8)
    totals = sides[0] + np.array([cv.dilate(scores, slack) for scores in sides[1]])
    inner, bottom = outlines[..., 0].min(1) * _UNIT, outlines[..., 1].max(1) * _UNIT
    totals *= (inner[:, None, None] + _XS > 2.5) & (bottom[:, None, None] + _YS[:, None] > 0.31 * _UNIT)
    shape, y, x = np.unravel_index(totals.argmax(), totals.shape)
    near = (abs(np.arange(len(_YS)) - y)[:, None] <= 1) & (
        abs(np.arange(len(_XS)) - x) <= slack.shape[1] // 2
    )
    y2, x2 = np.unravel_index((sides[1, shape] * near).argmax(), near.shape)
    centres = np.array([[_XS[x], _YS[y]], [_XS[x2], _YS[y2]]]) / _UNIT
    rims = (outlines[shape] + centres[:, None]) * np.array([[[-1, 1]], [[1, 1]]])

    on_rims = places[shape] + np.array([[_YS[y] * _SIZE[1] + _XS[x]], [_YS[y2] * _SIZE[1] + _XS[x2]]])
    sharp, broad = (_along(one, on_rims) for one in (fine, coarse))
    rows = np.sort(fine[_DIRECTIONS // 2, 22:42, 60:68], axis=1)[:, 2:6].mean(1)
    bridge = float(mapped(_GRID, [0, 22 + rows.argmax()])[1])
    # A thick rim is a much stronger ridge at the coarse scale than at the fine one.
    bold = ramp(np.median(broad) / (np.median(sharp) + 1e-3), 1.3, 2.6) * ramp(np.median(broad), 0.15, 0.45)
    # Bags under the eyes pass for small lenses, but they come without a bridge.
    size = 0.45 + 0.55 * ramp(rims[..., 1].max(), 0.33, 0.39)
    evidence = float(np.percentile(sharp[:, 2:19], 40) * np.sqrt(rows.max()) * size / _LEAST_EVIDENCE)
    on_image = sampled(image, mapped(inverted(_GRID), rims))
    colour = np.median(on_image[broad + sharp >= np.median(broad + sharp)], axis=0)
    return Glasses(rims, bridge, 0.022 + 0.06 * bold, colour, evidence)


def _along(ridges: Array, places: Array) -> Array:
    """The strongest ridge within a pixel or two of each point of the two rims, [2, 40]."""
    near = np.array([cv.dilate(one, np.ones((3, 3), np.uint8)) for one in ridges])
    return np.array([_mirrored(near).ravel()[places[0]], near.ravel()[places[1]]])


def _mirrored(ridges: Array) -> Array:
    return ridges[-np.arange(_DIRECTIONS) % _DIRECTIONS, :, ::-1]


def _ridges(log: Array) -> Array:
    """Contrast of lines that differ from both their sides, thin and thick, by their normal: [2, 8, h, w]."""
    found = np.zeros((2, _DIRECTIONS, *_SIZE), np.float32)
    smooth = blurred(log, 0.5)
    grid = np.indices(_SIZE, np.float32)[::-1].transpose(1, 2, 0)
    for index in range(_DIRECTIONS):
        angle = index * np.pi / _DIRECTIONS
        normal = np.array([np.cos(angle), np.sin(angle)], np.float32)
        tangent = 1.5 * normal[::-1] * np.array([-1, 1], np.float32)
        along = (smooth + sampled(smooth, grid + tangent) + sampled(smooth, grid - tangent)) / 3
        for reach, out in zip((1.5, 4.0), found[:, index], strict=True):
            one, other = (sampled(along, grid + sign * reach * normal) - along for sign in (1, -1))
            dark, light = np.minimum(one, other), -np.maximum(one, other)
            for channel in cv.split(np.maximum(dark, 0.7 * light)):
                np.maximum(out, channel, out=out)
    return found


def _usable(face: Face) -> Array:
    """How far a line counts as a rim: eyelids and brows are lines too."""
    to_image = inverted(chained(lens_plane(face), _GRID))
    usable = np.ones(_SIZE, np.float32)
    for eye, top, bottom in zip(face.eyes, BROW_TOPS, BROW_BOTTOMS, strict=True):
        cv.fillPoly(usable, [mapped(to_image, face.points[top + bottom[::-1], :2]).astype(np.int32)], 0.55)
        hull = cv.convexHull(np.rint(mapped(to_image, eye)).astype(np.int32))
        cv.fillPoly(usable, [hull], 0.2)
        cv.polylines(usable, [hull], True, 0.2, 7)
    return usable


@cache
def _candidates() -> tuple[Array, Array]:
    """Superellipses from round to square, [n, 40, 2], and their points as indices into `_ridges`."""
    angles = np.arange(_POINTS) * 2 * np.pi / _POINTS
    circle = np.column_stack([np.cos(angles), np.sin(angles)])
    outlines = []
    for width, aspect, (power, taper) in product(
        np.arange(0.34, 0.52, 0.028), (0.56, 0.64, 0.72, 0.8, 0.88, 0.96), ((2, 0), (2.4, 0.1), (3.2, 0.1))
    ):
        x, y = (circle / (abs(circle) ** power).sum(1, keepdims=True) ** (1 / power)).T
        outlines.append(np.column_stack([x * (1 - taper * y) + 0.4 * taper * y, y * aspect]) * width)
    shapes = np.array(outlines)
    tangents = np.roll(shapes, -1, 1) - np.roll(shapes, 1, 1)
    directions = np.rint(np.arctan2(-tangents[..., 0], tangents[..., 1]) / np.pi * _DIRECTIONS) % _DIRECTIONS
    pixels = np.rint(mapped(inverted(_GRID), shapes))
    return shapes, ((directions * _SIZE[0] + pixels[..., 1]) * _SIZE[1] + pixels[..., 0]).astype(np.int32)

"""Finds the extent of a painted eye, and its iris. The mesh model underestimates large eyes."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import product

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import (
    Array,
    View,
    compose,
    invert,
    lerp,
    map_points,
    sample_at,
    warp_affine,
)
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.faces.patch import signed_distance

_SIDE = 1.2  # of the square in which an eye is analysed
_PIXELS = 120
_PIXEL = _SIDE / _PIXELS
_ANGLES = np.linspace(0, 2 * np.pi, 72, endpoint=False)
_RAYS = np.column_stack([np.cos(_ANGLES), 0.8 * np.sin(_ANGLES)])
_RADII = np.arange(4, 50)  # pixels along a ray; the widest eye reaches the bridge of the nose

# The outline. Colours are compared in Lab.
_USUAL_SKIN = 60.0  # the lightness to which darker skin is raised, so that contrasts count alike
_DARKEST_SKIN = 20.0  # raising anything darker would amplify the paint's texture
_UNLIKE_SKIN = (5.0, 24.0)  # a ramp of the distance from the skin's colour
_SHADE_WEIGHT = 0.6  # of a lower lightness, which may be a shadow
_STRONG_EDGE = 30.0  # a step in that distance that counts in full
_ENCLOSED_SKIN = 0.22  # cost of each pixel of skin inside the outline, which keeps brows and rims out
_ENCLOSED_PAINT = 0.005  # the same for any pixel, so that the nearer of two edges wins
_LARGEST_HOLE_PX = 250  # a larger enclosed area of the skin's colour is skin, as behind glasses
_BEND = 0.035  # cost of a squared step in radius between two rays
_BROW_GAP = 0.05  # the least distance from the middle of the brow
_FRINGE_PX = 7  # how far the tips of lashes may reach beyond the smooth outline
_CLEARANCE_PX = 3  # from the eye to a mark that is not its own
_PLAIN = 3.0  # the interquartile range of lightness below which an area has one colour
_WIDEST_DOT = 0.55  # a wider area of one colour is a patch or a dark lens

# The inside.
_LASH_SHARE = 0.16  # the upper line's thickness, as a share of the eye's height
_IRIS_RADII = np.linspace(0.16, 0.42, 16)  # shares of the eye's width
_IRIS_ASPECTS = (1.0, 1.1, 1.2)  # its height divided by its width
_WHITE_FROM = np.array([0.3, 0.6])  # a ramp from the pallor of the iris, 0, to that of the whites, 1
_WHITE_VOTE = 1.5  # against an ellipse, for a white pixel in it; a dark one counts 1 in its favour
_HIDDEN_VOTE = 0.1  # the same for a pixel under the lids
_MISSED_IRIS = 0.03
"""With more dark paint beside the ellipse, as a share of it, moving it would tear the iris."""
_WHITE_CONTRAST = 48.0
"""The pallor (lightness minus chroma) by which whites must exceed the iris for it to move on its own."""


@dataclass(frozen=True, eq=False)
class EyeShape:
    """The parts of a painted eye. Planes lie on `view`, and are signed distances, positive inside."""

    view: View
    """In head coordinates."""
    top: Array
    """The outer edge of the upper lashes from left to right, [n, 2]."""
    bottom: Array
    """The lower edge, at the same x."""
    lash: float
    """The thickness of the upper line."""
    extent: Array
    """All that a closed lid hides."""
    brow: Array
    """Marks above it, which the lid spares."""
    opening: Array
    iris: Array
    """The whole ellipse, with what the lids hide."""
    whites: Array | None
    """None if the painting doesn't set them off from the iris."""


def find_eye(rgb: Array, matrix: Array, ring: Array, brow: Array, skin: Array) -> EyeShape | None:
    """Return the shape of an eye; None if it is painted over with one colour.

    Args:
        rgb: the painting, uint8.
        matrix: the affine map from head coordinates to its pixels.
        ring, brow: the landmarks of the lids and of the brow, in head coordinates.
        skin: the painted skin's RGB, 0..255.
    """
    view = View.square(ring.mean(0), _SIDE, _PIXELS)
    to_view = invert(view.matrix)
    lab = _to_lab(gaussian_blur(warp_affine(rgb, compose(matrix, view.matrix), view.size), 0.7))
    skin_lab = _to_lab(skin[None, None])[0, 0]
    gain = _USUAL_SKIN / float(np.clip(skin_lab[0], _DARKEST_SKIN, _USUAL_SKIN))
    lab *= gain
    lightness = np.ascontiguousarray(lab[..., 0])
    pallor = lightness - np.hypot(lab[..., 1], lab[..., 2])
    difference = lab - gain * skin_lab
    difference[..., 0] *= np.where(difference[..., 0] < 0, _SHADE_WEIGHT, 1)
    unlike = np.linalg.norm(difference, axis=2)
    ceiling = map_points(to_view, brow.mean(0))[1] + _BROW_GAP / _PIXEL
    body = _fill_hull(_trace_outline(_fill_holes(unlike), _fill_hull(map_points(to_view, ring)), ceiling))
    columns = np.flatnonzero(body.any(0))
    if np.ptp(np.percentile(lightness[body], (25, 75))) < _PLAIN and len(columns) * _PIXEL > _WIDEST_DOT:
        return None

    top = body.argmax(0)[columns] - 0.5
    bottom = _PIXELS - 0.5 - body[::-1].argmax(0)[columns]
    lash_px = _LASH_SHARE * (bottom - top).max()
    depth = signed_distance(body)
    inner = (depth > lash_px / 3) & np.roll(body, round(lash_px), axis=0)
    if not inner.any():
        return None
    iris = _fit_iris(pallor, inner, ramp(depth, lash_px / 2, 2 * lash_px))
    whites = _find_whites(pallor, (depth > 1) & (iris < -1), inner & (iris > 0), unlike)
    if whites is not None:
        missed = (depth > lash_px) & (iris < -2) & (signed_distance(whites) < -2)
        missed[: round(np.mean(top + bottom) / 2)] = False  # the upper half has lashes and their shadow
        whites = whites if missed.sum() < _MISSED_IRIS * (iris > 0).sum() else None
    opening = inner if whites is None else _fill_hull(np.argwhere(whites | inner & (iris > 0))[:, ::-1])
    edges = (np.column_stack([columns, gaussian_blur(edge[None], 1.5)[0]]) for edge in (top, bottom))
    upper, lower = (map_points(view.matrix, edge) for edge in edges)
    extent = _add_fringe(depth, unlike)
    marks = (unlike > _UNLIKE_SKIN[1]) & (signed_distance(extent) < -_CLEARANCE_PX)
    marks[max(round(ceiling) + _CLEARANCE_PX, 0) :] = False
    return EyeShape(
        view=view,
        top=upper,
        bottom=lower,
        lash=float(lash_px * _PIXEL),
        extent=_to_distance(extent),
        brow=_to_distance(marks),
        opening=_to_distance(opening),
        iris=iris * _PIXEL,
        whites=None if whites is None else _to_distance(whites),
    )


def _fill_holes(unlike: Array) -> Array:
    """Count small enclosed areas in the lower half as paint: a brown iris may have the skin's colour."""
    _, labels, stats, centres = cv.connectedComponentsWithStats(
        (unlike < np.mean(_UNLIKE_SKIN)).view(np.uint8), connectivity=4
    )
    is_hole = (stats[:, cv2.CC_STAT_AREA] < _LARGEST_HOLE_PX) & (centres[:, 1] > _PIXELS / 2)
    holes = cv.dilate(is_hole[labels].view(np.uint8), square_kernel(1))
    return np.asarray(np.maximum(unlike, holes * np.float32(_UNLIKE_SKIN[1])))


def _trace_outline(unlike: Array, least: Array, ceiling: float) -> Array:
    """The closed path around `least` along which paint gives way to skin, by dynamic programming on rays."""
    points = (_PIXELS - 1) / 2 + _RAYS[:, None] * _RADII[:, None]
    inside, here, outside = (sample_at(unlike, points + step * _RAYS[:, None]) for step in (-2, 0, 2))
    is_free = sample_at(least.astype(np.float32), points + 2 * _RAYS[:, None]) < 0.5
    edge = ((inside - outside) / _STRONG_EDGE).clip(0, 1) * (1 - ramp(outside, *_UNLIKE_SKIN) / 2)
    edge += (ramp(inside, *_UNLIKE_SKIN) - ramp(outside, *_UNLIKE_SKIN)).clip(0, 1) / 2
    enclosed = _ENCLOSED_SKIN * (1 - ramp(here, *_UNLIKE_SKIN)) ** 2 + _ENCLOSED_PAINT
    costs = (enclosed * is_free).cumsum(1) - edge + ~is_free + (points[..., 1] < ceiling)
    bends = _BEND * (_RADII[:, None] - _RADII) ** 2
    totals = np.tile(costs, (3, 1))  # the middle one of three laps is closed
    for ray in range(1, len(totals)):
        totals[ray] += (totals[ray - 1] + bends).min(1)
    path = totals.argmin(1)
    for ray in range(len(totals) - 2, -1, -1):
        path[ray] = (totals[ray] + bends[path[ray + 1]]).argmin()
    return np.asarray(points[np.arange(len(_RAYS)), path[len(_RAYS) : -len(_RAYS)]])


def _add_fringe(depth: Array, unlike: Array) -> Array:
    """The eye with the marks that end near it, such as lashes. Hair, brows and rims lead farther away."""
    marks = (unlike > np.mean(_UNLIKE_SKIN)) & (depth < -1)
    labels = cv.connectedComponents(marks.view(np.uint8))[1]
    return np.asarray((depth > -1) | marks & ~np.isin(labels, labels[depth < -_FRINGE_PX]))


def _fit_iris(pallor: Array, inner: Array, central: Array) -> Array:
    """The signed distance, in pixels, from the ellipse that holds the most dark and the least white paint.

    Args:
        central: the weight of dark paint, which near the outline may be a line.
    """
    left, top, width, height = cv.boundingRect(inner.view(np.uint8))
    dark, light = np.percentile(pallor[inner], (25, 95))
    votes = (1 - (1 + _WHITE_VOTE) * ramp(pallor, *lerp(dark, light + 1, _WHITE_FROM))) * inner
    labels = cv.connectedComponents((votes <= -_WHITE_VOTE).view(np.uint8))[1]
    highlights = ~np.isin(labels, labels[central < 0.5])  # unlike the whites, they don't reach the outline
    votes[cv.dilate(highlights.view(np.uint8), square_kernel(1)) > 0] = 1
    sums = (np.minimum(votes, central) - _HIDDEN_VOTE * ~inner).cumsum(1).astype(np.float32)
    across = left + width * np.linspace(0.25, 0.75, 25)
    down = top + height * np.linspace(0.3, 0.55, 5)
    candidates = np.array(list(product(across, down, width * _IRIS_RADII, _IRIS_ASPECTS)))
    x, y, radius, aspect = candidates.T[..., None]
    levels = np.linspace(-0.95, 0.95, 20)
    chords = radius * np.sqrt(1 - levels**2)
    starts, ends = (
        sample_at(sums, np.dstack([x - 0.5 + side * chords, y + aspect * radius * levels]))
        for side in (-1, 1)
    )
    best = ((ends - starts) * aspect * radius).sum(1).argmax()
    rows, columns = np.indices(inner.shape)
    return np.asarray(radius[best] - np.hypot(columns - x[best], (rows - y[best]) / aspect[best]), np.float32)


def _find_whites(pallor: Array, beside: Array, iris: Array, unlike: Array) -> Array | None:
    """The light pixels among those `beside` the iris."""
    beside = beside & (unlike > 2 * _UNLIKE_SKIN[0])
    if not (beside.any() and iris.any()):
        return None
    light = np.percentile(pallor[beside], 90)
    dark = np.median(pallor[iris])
    return beside & (pallor > (light + dark) / 2) if light - dark > _WHITE_CONTRAST else None


def _fill_hull(points: Array) -> Array:
    mask = np.zeros((_PIXELS, _PIXELS), np.uint8)
    cv.fillConvexPoly(mask, cv.convexHull(np.rint(points).astype(np.int32)), 1)
    return mask > 0


def _to_distance(mask: Array) -> Array:
    return gaussian_blur(signed_distance(mask) * _PIXEL, 1.0)


def _to_lab(rgb: Array) -> Array:
    return np.asarray(cv2.cvtColor(rgb.astype(np.float32) / 255, cv2.COLOR_RGB2Lab))

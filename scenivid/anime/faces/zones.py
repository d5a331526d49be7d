"""Where the filmed features lie on the head grid, which of them are replaced, and how the others are traced.

Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import reduce

import numpy as np

from scenivid.anime.faces.attire import Attire
from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import Array, ellipse, lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.eye_places import EyePlaces
from scenivid.perception.faces.face import BROWS, CROWN
from scenivid.perception.faces.head import FINE, Head
from scenivid.perception.faces.visibility import Visibility, erasure_of
from scenivid.perception.labels.label_map import Label, LabelMap

BORDER = 0.08
"""From the silhouette inwards, the style's lines always stay."""
_BORDER_PX = 2.5  # at least this far, because those lines are no thinner on a small face

# A margin is how far a zone reaches beyond its points.
_SOCKETS = [[193, 55, 52, 46, 35, 228, 231, 245], [417, 285, 282, 276, 265, 448, 451, 465]]
_BETWEEN_BROWS = [107, 336, 285, 168, 55]
_NOSE = [168, 245, 47, 142, 203, 98, 2, 327, 423, 371, 277, 465, 4]
_FRAMES = [[8, 105, 162, 234, 50, 36, 197], [8, 334, 389, 454, 280, 266, 197]]  # where glasses usually lie
_MOUTH_OFFSET = (0, 0.6)  # from the middle of a face, if the parser sees no mouth
_NOSE_AND_LIPS = np.array([(-0.3, -0.58), (0.3, -0.58), (0.42, 0.1), (0, 0.25), (-0.42, 0.1)])  # from there
_FOREHEAD = (0, -0.3)  # how far it reaches above the mesh
_OWN_FACE = (1.2, 1.6)  # the radii of an ellipse beyond which the parser's face may be a neighbour's
_OWN_EDGE = (1.0, 0.9)  # in those radii
_FROM_EYE = (-0.55, 0.45)  # to its centre, in a profile that faces right
_BROW_MARGIN = 0.07
_NOSE_MARGIN = 0.03
_PARSED_MARGIN = 0.09  # around an eye or a brow that the parser has placed
_PARSED_EYE_HEIGHT = 0.08  # half of it

# The shares of labels.
_POSSIBLE = (0.08, 0.3)
_SURE = (0.5, 0.85)
_LIKELY = (0.25, 0.55)

_TRACE_DEPTHS = (0.26, 0.5)  # of `Head.valleys` that are traced in full, on a small face and on a large one
_TRACE_UNITS = (30, 100)  # the `Face.unit` of those; blur makes the features of a small one shallow
_TRACE_FROM = 0.25  # the share of that depth at which a line appears
_FEATURE_REACH = 0.15  # an eye or a rim is traced relative to its deepest point within this distance
_FEATURE_DEPTH = (0.4, 0.75)  # in shares of that point's
_FAINTEST = 0.07  # the least depth that counts for it
_TRACE_SIGMA = 0.02  # a blur that joins the pieces of a feature, and thins out pores and stubble
_SOLID = (0.25, 0.65)  # of the darkness after it; what is fainter would be a smudge
_BROW_OPACITY = (0.45, 0.8)  # on a small face, where the parser makes it too wide, and on a large one
_MOUTH_LINE = 0.015  # half of its width
_MOUTH_SIGMA = 0.06  # a blur along it


@dataclass(frozen=True, eq=False)
class Zones:
    """Planes on the head grid, 0..1."""

    inside: Array
    """Within the face's outline, and clear of the style's line along it."""
    features: Array
    """On the filmed eyes, brows, nose and lips, as far as their places are known."""
    replaced: Array
    """The same, as far as the drawn ones replace them, and on glasses that are redrawn."""
    eyes: Array
    """The part of that which lies on the eyes, and between the brows."""
    rims: Array
    """Around filmed glasses that stay."""


def find_zones(
    head: Head, labels: LabelMap, places: EyePlaces, visibility: Visibility, attire: Attire
) -> Zones:
    """The zones of a head whose parts are drawn as far as `visibility` says."""
    grid = head.grid
    mesh = head.face.mesh
    form = erasure_of(visibility.form)
    inside = _find_inside(head, labels, places, form)
    frames = eyes = nowhere = np.zeros_like(inside)
    if attire.filmed_glasses or attire.spared_rims:
        frames = ramp(cv.dilate(labels[Label.GLASSES], square_kernel(BORDER * grid.unit)), *_POSSIBLE)
        # The parser misses parts of a wire frame.
        frames = np.maximum(frames, visibility.mesh.level * grid.zone(*mesh[_FRAMES]))
    zones = [(nowhere, 0.0)]
    if visibility.drawn.level and form < 1:
        zones.append(((1 - form) * grid.zone(locate_mouth(head, labels) + _NOSE_AND_LIPS), 0.0))
    if visibility.form.level:
        zones.append((grid.zone(mesh[_NOSE], margin=_NOSE_MARGIN), erasure_of(visibility.nose)))
        zones.append((head.lip_zone, erasure_of(visibility.mouth)))
        # Under a fringe, the style's line would stay there, and join the drawn brows.
        eyes = grid.zone(mesh[_BETWEEN_BROWS], margin=_NOSE_MARGIN) * min(
            form, *map(erasure_of, visibility.eyes)
        )
    for side, opacity in enumerate(map(erasure_of, visibility.eyes)):
        if visibility.mesh.on:
            eye = head.eye_zones[side]
            socket = grid.zone(mesh[BROWS[side]], mesh[_SOCKETS[side]], margin=_BROW_MARGIN)
        else:
            lids = ellipse(places.centres[side], places.widths[side] / 2, _PARSED_EYE_HEIGHT)
            eye = grid.zone(lids, margin=_PARSED_MARGIN)
            socket = grid.zone(np.vstack([lids, places.brows[side]]), margin=_PARSED_MARGIN)
        eyes = np.maximum(eyes, eye * opacity)
        zones.append((socket, opacity))
    features = reduce(np.maximum, [zone for zone, _ in zones])
    replaced = reduce(np.maximum, [zone * opacity for zone, opacity in zones])
    framed = max(form, attire.glasses * max(map(erasure_of, visibility.eyes)))
    redrawn = framed * attire.filmed_glasses * frames
    spared = (1 - framed) * attire.spared_rims * frames
    return Zones(inside, np.maximum(features, redrawn), np.maximum(replaced, redrawn), eyes, spared)


def trace_features(head: Head, labels: LabelMap, glasses: float, detail: float) -> Array:
    """The darkness of the filmed features, 0..1. Those that the parser sees show however faint they are.

    Args:
        detail: how far the other lines are traced too.
    """
    depth = float(np.interp(head.face.unit, _TRACE_UNITS, _TRACE_DEPTHS))
    lines = detail * ramp(head.valleys, _TRACE_FROM * depth, depth)
    valleys = head.valleys * ramp(labels[Label.EYE] + glasses * labels[Label.GLASSES], *_POSSIBLE)
    deepest = gaussian_blur(cv.dilate(valleys, square_kernel(_FEATURE_REACH * head.grid.unit)), FINE)
    shapes = ramp(valleys / np.maximum(deepest, _FAINTEST), *_FEATURE_DEPTH)
    solid = ramp(gaussian_blur(np.maximum(lines, shapes), _TRACE_SIGMA * head.grid.unit), *_SOLID)
    brows = ramp(labels[Label.BROW], *lerp(_SURE, _LIKELY, detail).tolist()) * float(
        lerp(*_BROW_OPACITY, detail)
    )
    return np.asarray(reduce(np.maximum, [solid, _trace_mouth(head, labels[Label.MOUTH]), brows]))


def find_visible(head: Head, labels: LabelMap) -> Array:
    """1 where nothing covers the face."""
    return np.asarray(labels.whole_face * (1 - head.thin_objects))


def locate_mouth(head: Head, labels: LabelMap) -> Array:
    """The middle of the parser's mouth, or else its usual place."""
    return head.grid.measure_blob(labels[Label.MOUTH] ** 2, head.probes.mean(0) + _MOUTH_OFFSET)[0]


def border_of(head: Head) -> float:
    """`BORDER` for a face of this size."""
    return max(BORDER, _BORDER_PX / head.face.unit)


def _trace_mouth(head: Head, mouth: Array) -> Array:
    """One stroke along the darkest part of the parser's mouth."""
    grid = head.grid
    weights = (mouth**2 * (head.valleys + _FAINTEST)) ** 2 + 1e-12
    y = grid.points[:, :1, 1]
    total, moment = (
        gaussian_blur(one.sum(0, keepdims=True), _MOUTH_SIGMA * grid.unit) for one in (weights, weights * y)
    )
    pixel = 1 / min(grid.unit, head.face.unit)
    return np.asarray(ramp(abs(y - moment / total), _MOUTH_LINE + pixel, _MOUTH_LINE) * ramp(mouth, *_LIKELY))


def _find_inside(head: Head, labels: LabelMap, places: EyePlaces, form: float) -> Array:
    """The mesh's outline as far as the form is drawn, and otherwise the parser's."""
    outline = np.vstack([head.face.outline, head.face.mesh[CROWN[3:-3]] + _FOREHEAD])
    inside = head.grid.zone(outline, margin=-border_of(head))
    if form == 1:
        return inside
    parsed = ramp(
        cv.erode(find_visible(head, labels), square_kernel(border_of(head) * head.grid.unit / 2)), *_SURE
    )
    middle = places.centres[int(places.yaw < 0)] + np.multiply(_FROM_EYE, (places.yaw, 1))
    return lerp(parsed * ramp(head.grid.distances(middle, _OWN_FACE), *_OWN_EDGE), inside, form)

"""The line of the jaw: where it was filmed, and where anime's proportions put it.

The jaw is redrawn only in front of the neck. What the face gives up there is painted as the chin's shadow, so
nothing is warped. Against anything else, the style's contour stays. Lengths are in head units.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.face import Face
from scenivid.effects.people.geometry import Array, follow, follow_share, mix, profile
from scenivid.effects.people.head import FINE, Head
from scenivid.effects.people.traits import FaceTraits
from scenivid.effects.people.visibility import Visibility
from scenivid.imaging.filters import fast_blur, gradient, ramp, ramps
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import FACE, SKIN

_TAPER = (0, 0.04, 0.11, 0.13, 0.08, 0.025, 0.08, 0.13, 0.11, 0.04, 0)
"""How far the line moves inwards, ear to ear."""
_MILDER = 0.6  # the share of that which an old or a square face is spared
_FRONTAL = (0.5, 0.2)  # a ramp of the yaw; a turned chin is a part of the silhouette

_REACH = 0.09  # the usual error of the mesh's jaw
_STEPS = np.linspace(-1, 1, 15)[:, None]  # where the edge is looked for, in that reach
_FAINT_EDGE = 0.9  # a gradient that doesn't move the line, in log brightness per head unit
_BEYOND = 0.14  # how far outside the jaw the neck is looked for
_NECK = (0.4, 0.8)  # a ramp of the parser's probability of skin there
_NECK_SIGMA = 9.0  # points of `Face.jaw` over which the taper sets in
_ROOM = (0.2, 0.8)  # a ramp of the neck's share of those points
_SMOOTHING = 3.0  # a blur along the line that removes kinks, in points
_SLACK = 0.015  # a change of the offsets that is only noise
_NECK_SLACK = 0.1  # the same for `Jaw.neck`
_SLOW = 0.2  # the weight of a new frame


@dataclass(frozen=True, eq=False)
class Jaw:
    """What the source shows at each point of `Face.jaw`."""

    offsets: Array
    """To the filmed edge, where the style may have a line too, [n, 2]."""
    neck: Array
    """1 where the neck lies behind the jaw, and 0 where the jaw is the silhouette, [n, 1]."""


def measure_jaw(head: Head, before: Jaw | None) -> Jaw:
    """The strongest edge near the mesh's jaw. A polynomial fit keeps the line smooth."""
    jaw = head.face.jaw
    inwards = _inward_normals(jaw)
    slopes = gradient(fast_blur(head.brightness, FINE)) * head.grid.unit
    edges = head.at(slopes, jaw + _REACH * _STEPS[..., None] * inwards) + _FAINT_EDGE
    weights = edges**4 * (1 - _STEPS**2)
    along = np.linspace(-1, 1, len(jaw))
    fit = np.polyfit(along, (_STEPS * weights).sum(0) / weights.sum(0), 4, w=edges.max(0))
    offsets = _REACH * inwards * np.polyval(fit, along).clip(-1, 1)[:, None]
    outside = jaw + offsets - _BEYOND * inwards
    neck = ramps(head.probability(SKIN, outside) + head.probability(FACE, outside), *_NECK)[:, None]
    neck = fast_blur(neck, _SMOOTHING)
    if before is None:
        return Jaw(offsets, neck)
    share = _SLOW * follow_share(abs(offsets - before.offsets).max(), _SLACK)
    return Jaw(
        mix(before.offsets, offsets, share), mix(before.neck, follow(before.neck, neck, _NECK_SLACK), _SLOW)
    )


def jaw_opacity(visibility: Visibility, beard: float) -> float:
    """How far the drawn jaw replaces the style's. A mesh whose mouth is covered only guesses the jaw."""
    return min(visibility.form.level, visibility.mouth.level) * (1 - beard)


def taper_jaw(face: Face, jaw: Jaw, traits: FaceTraits, strength: float) -> Array:
    """The line that is drawn, [n, 2]. `strength` goes from the filmed jaw, 0, to anime's, 1."""
    amount = strength * (1 - _MILDER * max(traits.age, traits.square_jaw)) * ramp(abs(face.yaw), *_FRONTAL)
    room = ramps(fast_blur(np.minimum(jaw.neck, jaw.neck[::-1]), _NECK_SIGMA), *_ROOM)  # alike on both sides
    depths = fast_blur(amount * room * profile(_TAPER, len(room)), _SMOOTHING)
    return _make_convex(face.jaw + jaw.offsets + depths * _inward_normals(face.jaw))


def _make_convex(jaw: Array) -> Array:
    """Bridge the line's dents, which would look like jowls."""
    steps = np.arange(len(jaw))
    hull = np.union1d(cv.convexHull(jaw.astype(np.float32), returnPoints=False), steps[[0, -1]])
    return np.column_stack([np.interp(steps, hull, axis[hull]) for axis in jaw.T])


def _inward_normals(jaw: Array) -> Array:
    normals = np.gradient(jaw, axis=0)[:, ::-1] * (1, -1)
    return np.asarray(normals / (np.linalg.norm(normals, axis=1, keepdims=True) + 1e-6))

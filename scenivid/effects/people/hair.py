"""The highlight of the hair: a row of strokes along the skull's meridians, where the filmed hair shines."""

from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, stroke
from scenivid.effects.people.face import GRID, Face
from scenivid.effects.people.geometry import Array
from scenivid.effects.people.head import Head
from scenivid.imaging.filters import blur_within, fast_blur, ramps
from scenivid.perception.people_parser import HAIR

_CENTRE, _RADII, _DEPTH = (0, -0.4), (1.5, 1.75), 0.5  # of the hair around a skull, in head units
_LONGITUDES, _LATITUDES = np.linspace(-1.15, 1.15, 23), np.linspace(0.15, 1.0, 20)[:, None]
_LENGTHS = np.resize([0.12, 0.07, 0.15, 0.09, 0.0, 0.13, 0.08], len(_LONGITUDES))  # in radians, to each side
_WIDTH, _WIDTHS, _GAIN, _GLOSS = 0.16, (0, 0.6, 1, 0.6, 0), (1.15, 1.15, 1.15), 0.15

_SURE, _SIGMAS = (0.85, 0.97), (1.2, 5.0)  # the parser's ramp; a highlight and its surround, in samples
_SHINE = 0.008, 0.06  # the log contrast between those for no stroke and for a whole one


def measure_sheen(head: Head) -> Array:
    """The latitude of the highlight on each meridian, and its strength in 0..1, [2, n]."""
    points = _on_skull(head.face, _LATITUDES)
    hair = ramps(fast_blur(head.probability(HAIR, points), _SIGMAS[0]), *_SURE)
    hair[2:] *= hair[:-2]  # skin shows through the ends of a fringe
    near, far = (blur_within(head.at(head.brightness, points), hair, sigma) for sigma in _SIGMAS)
    shine = fast_blur((near - far).clip(0) * hair, _SIGMAS[0])
    weights = fast_blur(shine**2, 2 * _SIGMAS[0]) ** 2 + 1e-12
    return np.array([(weights * _LATITUDES).sum(0) / weights.sum(0), ramps(shine.max(0), *_SHINE)])


def draw_sheen(cel: Cel, face: Face, sheen: Array, hair: Array, white: Array) -> None:
    """Lighten the hair on a cel in head coordinates. `hair` is its matte on the head grid."""
    latitudes, strengths = sheen
    paths = _on_skull(face, latitudes + np.linspace(-1, 1, len(_WIDTHS))[:, None] * _LENGTHS * strengths)
    if shown := np.flatnonzero(_LENGTHS * strengths > cel.pixel).tolist():
        cel = cel.clipped(cel.shape(*(stroke(paths[:, i], _WIDTHS, _WIDTH * strengths[i]) for i in shown)))
        cel.multiply(mask := cel.through(GRID).image(hair), _GAIN)
        cel.paint(mask, white, _GLOSS)


def _on_skull(face: Face, latitudes: Array) -> Array:
    x, y = np.broadcast_arrays(np.cos(latitudes) * np.sin(_LONGITUDES), -np.sin(latitudes))
    return np.asarray(np.dstack([x, y]) * _RADII + _CENTRE - (_DEPTH * face.yaw, 0))

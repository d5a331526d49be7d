"""The highlight of the hair: a row of strokes along the skull's meridians, where the filmed hair shines."""

from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, stroke
from scenivid.effects.people.face import Face
from scenivid.effects.people.geometry import Array
from scenivid.effects.people.head import FINE_GRID, Head
from scenivid.imaging.filters import blur_within, fast_blur, ramps
from scenivid.perception.people_parser import HAIR

# The hair around a skull, in head units and radians.
_CENTRE = (0, -0.4)
_RADII = (1.5, 1.75)
_DEPTH = 0.5  # of the centre behind the eyes
_LONGITUDES = np.linspace(-1.15, 1.15, 23)
_LATITUDES = np.linspace(0.15, 1.0, 20)[:, None]

# The strokes.
_LENGTHS = np.resize([0.12, 0.07, 0.15, 0.09, 0.0, 0.13, 0.08], len(_LONGITUDES))  # in radians, to each side
_WIDTH = 0.16  # in head units
_WIDTHS = (0, 0.6, 1, 0.6, 0)  # shares of that along a stroke
_GAIN = (1.15, 1.15, 1.15)  # of the hair's RGB
_GLOSS = 0.15  # the opacity of the white on top

_SURE = (0.85, 0.97)  # a ramp of the parser's probability of hair
_SIGMAS = (1.2, 5.0)  # the sizes of a highlight and of its surround, in samples
_SHINE = (0.008, 0.06)  # the log contrast between those for no stroke and for a whole one


def measure_sheen(head: Head) -> Array:
    """The latitude of the highlight on each meridian, and its strength in 0..1, [2, n]."""
    if head.grid != FINE_GRID:  # the strokes would be thinner than a pixel
        return np.zeros((2, len(_LONGITUDES)))
    points = _on_skull(head.face, _LATITUDES)
    hair = ramps(fast_blur(head.probability(HAIR, points), _SIGMAS[0]), *_SURE)
    hair[2:] *= hair[:-2]  # skin shows through the ends of a fringe
    near, far = (blur_within(head.at(head.brightness, points), hair, sigma) for sigma in _SIGMAS)
    shine = fast_blur((near - far).clip(0) * hair, _SIGMAS[0])
    weights = fast_blur(shine**2, 2 * _SIGMAS[0]) ** 2 + 1e-12
    return np.array([(weights * _LATITUDES).sum(0) / weights.sum(0), ramps(shine.max(0), *_SHINE)])


def draw_sheen(cel: Cel, face: Face, sheen: Array, hair: Mask, white: Array) -> None:
    """Lighten the hair on a cel in head coordinates."""
    latitudes, strengths = sheen
    paths = _on_skull(face, latitudes + np.linspace(-1, 1, len(_WIDTHS))[:, None] * _LENGTHS * strengths)
    if shown := np.flatnonzero(_LENGTHS * strengths > cel.pixel).tolist():
        cel = cel.clipped(cel.shape(*(stroke(paths[:, i], _WIDTHS, _WIDTH * strengths[i]) for i in shown)))
        cel.multiply(hair, _GAIN)
        cel.paint(hair, white, _GLOSS)


def _on_skull(face: Face, latitudes: Array) -> Array:
    x, y = np.broadcast_arrays(np.cos(latitudes) * np.sin(_LONGITUDES), -np.sin(latitudes))
    return np.asarray(np.dstack([x, y]) * _RADII + _CENTRE - (_DEPTH * face.yaw, 0))

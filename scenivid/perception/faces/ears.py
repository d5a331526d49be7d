"""Where the ears are. The mesh ends before them, so each is an ellipse fitted to the parser's skin there.

Lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.geometry import Array, follow, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import OUTWARDS, Face
from scenivid.perception.faces.head import Head
from scenivid.perception.people_parser import SKIN

_ROOTS = [234, 454]  # the mesh points in front of the ears
_PROBES = np.moveaxis(np.mgrid[-0.2:0.8:21j, -0.75:0.6:19j], 0, -1)  # outwards and downwards from those
_SKIN = (0.1, 0.4)  # the parser's probability
_WIDE_ENOUGH = (0.07, 0.09)  # half of the width; a narrower ear has no room for a line
_TALL_ENOUGH = (0.2, 0.27)  # half of the height; less is a lobe under hair
_ISOLATED = (0.2, 0.05)  # the share of skin above and beyond an ear; a hand or an arm has more
_OFF_NECK = (0.35, 0.2)  # the same below it; the neck would pull the ellipse over the lobe
_SKIN_HUE = (0.7, 0.55)  # the difference of its mean redness and yellowness from the face's
_RESOLVED = (24, 32)  # `Face.unit`
_APPEARS = (0.1, 0.5)  # the confidence at which the drawn lines appear
_ERASES = (0.4, 0.8)  # and at which the style's go, later, so that an ear is never blank
_SLACK = 0.015  # a change that is only noise
_RATE = 0.3  # the weight of a new measurement


@dataclass(frozen=True, eq=False)
class Ear:
    """One ear of a face."""

    side: int
    """Its index in a pair."""
    shape: Array
    """Affine map from the unit circle to its outline, outwards and downwards from its root."""
    confidence: float
    """0..1."""

    @property
    def opacity(self) -> float:
        """Of the drawn lines."""
        return ramp(self.confidence, *_APPEARS)

    @property
    def erasure(self) -> float:
        """How much of the style's drawing under them is painted over."""
        return ramp(self.confidence, *_ERASES)

    def matrix(self, face: Face) -> Array:
        """Affine map from the unit circle, whose x leads away from the face, to head coordinates."""
        matrix = self.shape * [[OUTWARDS[self.side]], [1]]
        matrix[:, 2] += face.mesh[_ROOTS[self.side]]
        return np.asarray(matrix)


def update_ears(before: tuple[Ear, ...], head: Head) -> tuple[Ear, ...]:
    """Both ears after one more frame. There are none until the face is large enough."""
    if not before and head.face.unit <= _RESOLVED[0]:
        return before
    seen = _measure(head, 0), _measure(head, 1)
    return tuple(map(_filter, before, seen)) if before else seen


def _filter(before: Ear, seen: Ear) -> Ear:
    confidence = float(lerp(before.confidence, seen.confidence, _RATE))
    share = _RATE * seen.confidence / (confidence + 1e-6)
    return Ear(seen.side, lerp(before.shape, follow(before.shape, seen.shape, _SLACK), share), confidence)


def _measure(head: Head, side: int) -> Ear:
    points = head.face.mesh[_ROOTS[side]] + _PROBES * (OUTWARDS[side], 1)
    skin = ramp(head.probability(SKIN, points), *_SKIN)
    weights = skin.ravel() / (skin.sum() + 1e-6)
    centre = weights @ _PROBES.reshape(-1, 2)
    x, y = (_PROBES.reshape(-1, 2) - centre).T
    # The radius of an ellipse is twice its standard deviation.
    height = 2 * np.sqrt(weights @ y**2) + 1e-3
    lean = 4 * (weights @ (x * y)) / height
    width = 2 * np.sqrt(weights @ (x - lean / height * y) ** 2) + 1e-3
    beyond = max(skin[-1].mean(), skin[:, 0].mean())
    confidence = min(ramp(width, *_WIDE_ENOUGH), ramp(height, *_TALL_ENOUGH), ramp(beyond, *_ISOLATED))
    confidence *= ramp(skin[:, -1].mean(), *_OFF_NECK)
    hue = np.linalg.norm(weights @ head.at(head.relative, points).reshape(-1, 3)[:, 1:])
    confidence *= ramp(float(hue), *_SKIN_HUE) * ramp(head.face.unit, *_RESOLVED)
    return Ear(side, np.column_stack([(width, 0), (lean, height), centre]), confidence)

"""How far a neck has slid under its jaw. Lengths are in head units.

A jaw line and a shadow that followed every syllable and nod would flap on the neck. As in anime, they stay
with the neck, and catch up with the jaw slowly.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.geometry import Array, map_points
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.head import Head

_CHIN = 152  # a mesh point
_BELOW_CHIN = (0, 0.6)
_FARTHEST = 0.4
_KEPT = 0.92  # the share of the slide that outlasts the time of a `Fader`


@dataclass(frozen=True, eq=False)
class Neck:
    """The neck in one frame."""

    point: Array
    """The point `_BELOW_CHIN`, in pixels of the frame."""
    slide: float = 0.0
    """Downwards."""


def update_neck(before: Neck | None, head: Head, motion: PlaneMotion | None, step: float) -> Neck:
    """`step` is how far a `Fader` moves in this frame."""
    face = head.face
    point = map_points(face.matrix, face.mesh[_CHIN] + _BELOW_CHIN)
    if before is None or motion is None:
        return Neck(point)
    earlier = point + motion.sample(point[None], head.frame.size)[0]
    slide = before.slide + (before.point - earlier) @ face.matrix[:, 1] / face.unit**2
    return Neck(point, float(np.clip(_KEPT**step * slide, -_FARTHEST, _FARTHEST)))

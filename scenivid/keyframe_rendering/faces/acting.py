"""Gives the face of a cel the expression of another frame, and leaves its pose to the cel's mesh."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.faces.mouth import INNER_LIPS
from scenivid.keyframe_rendering.faces.pose import Pose
from scenivid.perception.faces.face import LIPS

_TURN = (0.7, 0.45)
"""A ramp of the angle between the two heads, in radians. Beyond it, their landmarks aren't comparable."""
_MOUTH = np.unique([*LIPS, *INNER_LIPS.ravel()])
_UPPER_LIP = [0, 37, 267]
"""Mesh points that the jaw doesn't move. They keep their place, so the mouth doesn't wander over the face."""


def transfer_pose(key: Pose, now: Pose, level: float) -> Pose | None:
    """Return a keyframe's pose with the lids, gaze and lips of another one; None if those aren't known.

    Args:
        level: how far the other pose's landmarks can be trusted, 0 to 1.
    """
    share = min(level, 1.0) * ramp(np.arccos(np.clip(key.direction @ now.direction, -1, 1)), *_TURN)
    if not share:
        return None
    before, after = _frontal_mesh(key), _frontal_mesh(now)
    motion = share * (after - before - (after - before)[_UPPER_LIP].mean(0))
    points = key.points.copy()
    points[_MOUTH] += (before + motion - key.face.frontal)[_MOUTH] @ key.face.axes[:2] * key.face.unit
    blended = {
        name: getattr(key, name) + share * (getattr(now, name) - getattr(key, name))
        for name in ("openness", "gaze", "teeth", "smile", "frown")
    }
    return replace(key, points=points, parted=now.parted or (key.parted and share < 1), **blended)


def _frontal_mesh(pose: Pose) -> Array:
    """The mesh as seen from the front, with lips that meet unless they are parted."""
    mesh = pose.face.frontal.copy()
    if not pose.parted:
        mesh[INNER_LIPS] = mesh[INNER_LIPS].mean(0)
    return mesh

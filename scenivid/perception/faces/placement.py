"""Which landmark models run on a face, and how their results are combined."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import View, lerp
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.landmarks import (
    is_centred,
    locate,
    mesh_view,
    settle,
    with_eyes,
    with_mesh_eyes,
)
from scenivid.perception.people import MESH_SIDE, PeopleModels

FOUND = 3.0
"""The mesh model's logit at which its landmarks are first accepted."""
LOST = 0.0
"""The logit below which they slip off the face."""
_SURE = 5.0  # the logit from which either model needs no second opinion
_PRECISE_PRESENCE = (0.0, _SURE)  # a ramp of Face Landmarker's logit to the weight of its landmarks
_PRECISE_YAW = (0.88, 0.72)  # the same for the yaw: in profile, its eyelids flutter


@dataclass(frozen=True, eq=False)
class FacePlacement:
    """The unfiltered landmarks of a face."""

    face: Face
    presence: float
    """The logit of there being a face."""
    is_precise: bool = False
    """Whether the precise models alone gave them."""


def place(models: PeopleModels, source: Canvas, view: View, precision: float = 0.0) -> FacePlacement:
    """Find the face with the rough mesh, and refine it. `precision` is the weight of the precise models."""
    points, presence = settle(models, source, view)
    rough = with_mesh_eyes(points)
    precision *= ramp(abs(rough.yaw), *_PRECISE_YAW)
    if not precision:
        return FacePlacement(rough, presence)
    view = mesh_view(rough) if presence > FOUND else view
    points, precise_presence = locate(models, source, view, precise=True)
    precise = with_eyes(models, source, points)
    if presence < LOST:
        return FacePlacement(precise, precise_presence)
    precision *= ramp(precise_presence, *_PRECISE_PRESENCE)
    return FacePlacement(_blend(rough, precise, precision), max(presence, precise_presence), precision == 1)


def reconsider(models: PeopleModels, source: Canvas, view: View, placed: FacePlacement) -> FacePlacement:
    """Replace a doubtful result of `place` by Face Landmarker's, if that is installed and sure."""
    if placed.presence >= _SURE or models.mesh_side == MESH_SIDE:
        return placed
    points, presence = locate(models, source, view, precise=True)
    return FacePlacement(with_eyes(models, source, points), presence) if presence >= _SURE else placed


def place_directly(models: PeopleModels, source: Canvas, view: View) -> FacePlacement | None:
    """Skip the rough mesh. Returns None if `place` would give it any weight, or choose another view."""
    points, presence = locate(models, source, view, precise=True)
    if presence < _SURE:
        return None
    face = with_eyes(models, source, points)
    is_reliable = abs(face.yaw) < min(_PRECISE_YAW) and is_centred(face, view)
    return FacePlacement(face, presence, is_precise=True) if is_reliable else None


def _blend(one: Face, other: Face, share: float) -> Face:
    return Face(lerp(one.points, other.points, share), lerp(one.eyes, other.eyes, share))

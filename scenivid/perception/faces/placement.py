"""Which landmark models run on a face, and how their results are combined."""

from __future__ import annotations

from dataclasses import dataclass, field

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, lerp
from scenivid.imaging.ramps import ramp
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


@dataclass(frozen=True, eq=False)
class FacePlacer:
    """Places faces in one frame. The precise mesh runs only once for each view."""

    models: PeopleModels
    source: Canvas
    _meshes: dict[bytes, tuple[Array, float]] = field(default_factory=dict)

    def place(self, view: View, precision: float = 0.0) -> FacePlacement:
        """Find the face with the rough mesh, and refine it. `precision` is the precise models' weight."""
        points, presence = settle(self.models, self.source, view)
        rough = with_mesh_eyes(points)
        precision *= ramp(abs(rough.yaw), *_PRECISE_YAW)
        if not precision:
            return FacePlacement(rough, presence)
        points, precise_presence = self._locate_precisely(mesh_view(rough) if presence > FOUND else view)
        precise = with_eyes(self.models, self.source, points)
        if presence < LOST:
            return FacePlacement(precise, precise_presence)
        precision *= ramp(precise_presence, *_PRECISE_PRESENCE)
        face = _blend(rough, precise, precision)
        return FacePlacement(face, max(presence, precise_presence), precision == 1)

    def reconsider(self, view: View, placed: FacePlacement) -> FacePlacement:
        """Replace a doubtful result of `place` by Face Landmarker's, if that is installed and sure."""
        if placed.presence >= _SURE or self.models.mesh_side == MESH_SIDE:
            return placed
        points, presence = self._locate_precisely(view)
        if presence < _SURE:
            return placed
        return FacePlacement(with_eyes(self.models, self.source, points), presence)

    def place_directly(self, view: View) -> FacePlacement | None:
        """Skip the rough mesh. Returns None if `place` would give it any weight, or choose another view."""
        points, presence = self._locate_precisely(view)
        if presence < _SURE:
            return None
        face = with_eyes(self.models, self.source, points)
        is_reliable = abs(face.yaw) < min(_PRECISE_YAW) and is_centred(face, view)
        return FacePlacement(face, presence, is_precise=True) if is_reliable else None

    def _locate_precisely(self, view: View) -> tuple[Array, float]:
        if (key := view.matrix.tobytes()) not in self._meshes:
            self._meshes[key] = locate(self.models, self.source, view, precise=True)
        return self._meshes[key]


def _blend(one: Face, other: Face, share: float) -> Face:
    return Face(lerp(one.points, other.points, share), lerp(one.eyes, other.eyes, share))

"""Restores the source in the finished frames, for `keep` and `only`.

Masks come after the inbetweens, as captions do, so that filmed pixels are never warped.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, cast

import numpy as np

from scenivid.effects.masks.only import refine_mask
from scenivid.effects.masks.spill import remove_spill
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Plane, cv
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.composite.stage import read_alpha
from scenivid.stages.frame import Frame, Part
from scenivid.stages.gaps import GapStage
from scenivid.stages.objects.things import UNDER_OUTLINE, Thing, contains_face, unite
from scenivid.stages.overlays.copying import read_like
from scenivid.stages.overlays.faces import map_protection
from scenivid.stages.overlays.stage import find_own_faces, join_frames
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.pipeline import Stage


@dataclass(frozen=True)
class _Faces:
    """The faces of a frame that must not be uncovered."""

    drawn: tuple[HeadPlace, ...]
    stylized: tuple[HeadPlace, ...]
    """Those that were selected for `only`."""


@dataclass(eq=False)
class MaskObjects(Stage):
    """Restore the source on the things of `keep`, and around those of `only`."""

    backend: Backend[Any]
    things: Sequence[Thing]
    cuts_out: bool
    """As in `Composite`."""
    workers: int = 1
    name = "object masks"
    provides = "object masks"
    needs = ("result",)
    uses = ("persons", "corrected", "composited", "gaps")

    def __call__(self, part: Part) -> Part:
        return self.mask(part, None)

    def mask(self, part: Part, neighbours: Sequence[Frame] | None) -> Part:
        """`neighbours` are the drawings whose faces an inbetween has."""
        if part.result is None:
            return part
        self.backend.wait(part)
        frames = []
        for index in range(len(part.cuts)):
            sources = [(part, index)] if neighbours is None else [(one, 0) for one in neighbours]
            source, result = (one.part(index, index + 1) for one in (part.source, part.result))
            frames.append(self._mask_frame(source, result, self._find_faces(sources)))
        return replace(part, result=join_frames(part.result, frames))

    def _find_faces(self, frames: Sequence[tuple[Part, int]]) -> _Faces:
        roles = {role for thing in self.things if thing.action == "only" for role in thing.roles}
        persons = (one for part, index in frames if part.casts for one in part.casts[index].people.persons)
        drawn = tuple(face for part, index in frames for face in find_own_faces(part, index))
        return _Faces(drawn, tuple(person.place for person in persons if person.role in roles))

    def _mask_frame(self, source: Clip | StoredClip, result: Clip | StoredClip, faces: _Faces) -> Any:
        kept, inside = (
            unite([thing.matte(source.pts[0]) for thing in self.things if thing.action == action])
            for action in ("keep", "only")
        )
        has_only = any(thing.action == "only" for thing in self.things)
        if kept is None and not has_only:
            return result
        canvas, filmed = Canvas.of(result), read_like(source, result)
        if kept is not None:
            canvas.mix(filmed, _guard(cv.erode(kept, UNDER_OUTLINE), faces.drawn))
        if has_only:
            outside = np.ones_like(canvas.luma) if inside is None else 1 - refine_mask(inside, filmed)
            if self.cuts_out:
                canvas = replace(canvas, alpha=read_alpha(result))
                remove_spill(canvas, outside)
            else:
                outside = _guard(outside, [one for one in faces.stylized if not contains_face(inside, one)])
            canvas.mix(filmed, outside)
        return canvas.as_clip(result)


class MaskInbetweens(GapStage):
    """`MaskObjects` for a run with people and inbetweens. These wait for the faces of the next drawing."""

    provides = MaskObjects.provides
    needs = MaskObjects.needs
    uses = MaskObjects.uses

    def __init__(self, masks: MaskObjects) -> None:
        super().__init__(masks.name, masks.workers)
        self._masks = masks

    def _is_in_gap(self, frame: Frame) -> bool:
        return not frame.casts

    def _finish_key_frame(self, frame: Frame) -> Frame:
        return cast(Frame, self._masks(frame))

    def _as_neighbour(self, frame: Frame) -> Frame:
        return replace(frame, result=None)

    def _fill(self, frames: list[Frame], previous: Frame | None, following: Frame | None) -> list[Any]:
        drawings = [one for one in (previous, following) if one]
        return [self._masks.mask(frame, drawings) for frame in frames]


def _guard(filmed: Plane, faces: Sequence[HeadPlace]) -> Plane:
    """Remove from the share of filmed pixels what the guard of the overlays wouldn't let pass."""
    opacity = to_uint8(filmed)
    for face in faces:
        # A matte that only surrounds a head, as that of a wall does, is no camera window.
        solid = opacity * np.uint8(contains_face(filmed, face))
        if (protected := map_protection([face], Overlays(opacity, opacity, opacity, solid))) is not None:
            filmed = filmed * (1 - protected)
    return filmed

"""The stage that follows people. It runs on the host for single frames and for CUDA batches."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import Any

import numpy as np

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.drawing.likeness import Heads
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.faces.cast import Cast
from scenivid.anime.faces.coverage import map_heads
from scenivid.anime.paints.painting import PaintMixer, PaintState, SourceFrame
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import split
from scenivid.imaging.planes import Plane
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception.matte import Matte
from scenivid.perception.people_tracker import PeopleTracker
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage

Chooser = Callable[[Fraction, HeadPlace], CharacterChoices | None]
"""Returns the user's choices for a head in the frame with this timestamp, as in `Cast`."""


@dataclass(frozen=True, eq=False)
class PersonsState:
    """The people of a shot after a frame, and their paints."""

    cast: Cast = field(default_factory=Cast)
    paints: PaintState = field(default_factory=PaintState)

    def for_preview(self) -> PersonsState:
        """What holds at any frame size."""
        return PersonsState(Cast(self.cast.people.without_faces()), PaintState(self.paints.persons))


@dataclass(eq=False)
class FollowPersons(Stage):
    """Give each frame its `Cast`. After `EstimateMatte`, it also gets `Heads` and, with a mixer, `Paints`."""

    backend: Backend[Any]
    tracker: PeopleTracker
    mixer: PaintMixer | None = None
    choose: Chooser | None = None
    pixel_aspect: float = 1.0
    first: PersonsState | None = None
    """In a preview, what a whole run has at the first frame."""
    name: str = "persons"

    def state(self) -> PersonsState | None:
        state: PersonsState | None = self._state
        return state

    def __call__(self, part: Part) -> Part:
        sources: Sequence[Clip | StoredClip]
        motions: Sequence[PlaneMotion | None]
        if not isinstance(part, Frame):
            sources = [part.source.part(index, index + 1) for index in range(len(part.cuts))]
            motions = part.download_motion()
        elif part.skipped and part.step_motion is None:  # it is made from finished frames
            return part
        else:
            sources, motions = [part.source], [part.tracking_motion]
        mattes = part.mattes or [None] * len(sources)
        states, mattes, head_maps = zip(
            *map(self._step, sources, mattes, part.cuts, motions, part.handovers), strict=True
        )
        part = replace(part, casts=tuple(state.cast for state in states), mattes=tuple(filter(None, mattes)))
        if part.skipped or not part.mattes:
            return with_state(part, self)
        heads = Heads(*split(self.backend.upload(head_maps)))
        part = replace(part, heads=heads)
        if maps := [state.paints.map for state in states if state.paints.map]:
            planes = [state.paints.map.planes if state.paints.map else 0 * maps[0].planes for state in states]
            underexposure = [state.paints.underexposure for state in states]
            paints = Paints.of(*map(self.backend.upload, (planes, underexposure)))
            part = replace(part, paints=replace(paints, doubtful=heads.doubtful))
        return with_state(part, self)

    def _step(
        self,
        source: Clip | StoredClip,
        matte: Matte | None,
        cut: bool,
        motion: PlaneMotion | None,
        handover: Handover,
    ) -> tuple[PersonsState, Matte | None, Plane | None]:
        before = self.state()
        if before is None or cut:
            before = self.first if before is None and self.first else PersonsState()
            motion = None
        pts = source.pts[0]
        if before.cast.people.is_idle(matte):
            self._state = state = PersonsState(Cast(before.cast.people.advance_clock(float(pts))))
            return state, matte, np.zeros((2, *matte.size), np.float32) if matte else None
        canvas = Canvas.of(source).with_square_pixels(self.pixel_aspect)
        people = self.tracker.track(before.cast.people, canvas, float(pts), motion, matte, handover)
        earlier = before.cast.choices
        choices = {
            one.number: earlier[one.number]
            if one.unseen_s and one.number in earlier
            else self._ask(pts, one.place)
            for one in people.persons
        }
        cast = Cast(people, choices, self.mixer is not None)
        kept = shown = PaintState()
        if self.mixer and matte and people.persons:
            frame = SourceFrame.of(source, canvas, matte, people)
            kept, shown = self.mixer.step(before.paints, cast, frame, motion, handover)
            matte = shown.correct_matte(frame, people)
        self._state = PersonsState(replace(cast, people=people.without_heads()), kept)
        return PersonsState(cast, shown), matte, map_heads(people, canvas.size, matte.size) if matte else None

    def _ask(self, pts: Fraction, place: HeadPlace) -> CharacterChoices | None:
        return self.choose(pts, place) if self.choose else CharacterChoices()

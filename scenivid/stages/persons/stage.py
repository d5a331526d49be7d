"""The stage that follows people. It runs on the host for single frames and for CUDA batches."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import Any

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.drawing.likeness import Heads
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.faces.cast import NO_ROLE, Cast, Kept, Role
from scenivid.anime.faces.coverage import map_heads
from scenivid.anime.faces.looks import Looks, follow_looks
from scenivid.anime.paints.painting import PaintMixer, PaintState, SourceFrame
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import split
from scenivid.imaging.planes import Plane
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.labels.labeller import Labeller
from scenivid.perception.matte import Matte
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.perception.person import NamedHead, Person
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, Part, with_decided, with_state
from scenivid.stages.persons.state import PersonsState
from scenivid.stages.pipeline import Stage, Step

Chooser = Callable[[Fraction, Person, Sequence[Person]], CharacterChoices | Kept]
"""Returns the user's choices for one of the persons in the frame with this timestamp."""
_Tracked = tuple[Cast, Canvas | None, PlaneMotion | None]
"""The people of a frame, the frame unless nobody is there, and its motion within the shot."""


@dataclass(eq=False)
class FollowPersons(Stage):
    """Give each frame its `Cast`. After `EstimateMatte`, it also gets `Heads` and, with a mixer, `Paints`."""

    backend: Backend[Any]
    tracker: PeopleTracker
    mixer: PaintMixer | None = None
    choose: Chooser | None = None
    name_heads: Callable[[Fraction], Sequence[NamedHead]] | None = None
    """Returns the heads whose roles the user has set, in the frame with this timestamp."""
    pixel_aspect: float = 1.0
    first: PersonsState | None = None
    """In a preview, what a whole run has at the first frame."""
    workers: int = 1
    roles: Sequence[Role] = ()
    """For each person of the tracker's roster."""
    looks: Mapping[int, Mapping[str, Looks]] = field(default_factory=dict)
    """As in `Survey`."""
    labeller: Labeller = field(default_factory=Labeller)
    find_things: Callable[[Fraction], Plane | None] | None = None
    """Returns the matte of all things of `--object`, in the frame with this timestamp."""
    _cast: Cast | None = None
    """Tracking runs ahead of the paints, which save both in `_state`."""
    name = "persons"
    provides = "persons"
    needs = ("analysis",)
    uses = ("matte", "overlays")

    def state(self) -> PersonsState | None:
        state: PersonsState | None = self._state
        return state

    def restore(self, state: PersonsState | None) -> None:
        self._state = state
        self._cast = state.cast if state else None

    def steps(self) -> list[Step]:
        return [Step(self._track_part, ordered=True), Step(self._paint_part, ordered=True)]

    def _track_part(self, part: Part) -> tuple[Part, Iterable[_Tracked] | None]:
        if not isinstance(part, Frame):  # lazily, so that only one canvas exists at a time
            return part, (self._track(part, *numbered) for numbered in enumerate(part.download_motion()))
        if part.skipped and part.step_motion is None:  # it is made from finished frames
            return part, None
        return part, [self._track(part, 0, part.tracking_motion)]

    def _paint_part(self, followed: tuple[Part, Iterable[_Tracked] | None]) -> Part:
        part, tracked = followed
        if tracked is None:
            return part
        states, mattes, head_maps = zip(*(self._paint(part, *one) for one in enumerate(tracked)), strict=True)
        part = replace(part, casts=tuple(state.cast for state in states), mattes=tuple(filter(None, mattes)))
        surveyed = sum(role is not NO_ROLE for role in self.roles)
        part = with_decided(part, persons=self._state.for_preview(surveyed))
        if part.skipped or not part.mattes:
            return with_state(part, self)
        heads = Heads(*split(self.backend.upload(head_maps)))
        if not any(None in state.cast.choices.values() for state in states):
            heads = replace(heads, kept=None)
        part = replace(part, heads=heads)
        if maps := [state.paints.map for state in states if state.paints.map]:
            planes = [state.paints.map.planes if state.paints.map else 0 * maps[0].planes for state in states]
            underexposure = [state.paints.underexposure for state in states]
            paints = Paints.of(*map(self.backend.upload, (planes, underexposure)))
            filmed = heads.doubtful if heads.kept is None else (heads.doubtful + heads.kept).clip(0, 1)
            part = replace(part, paints=replace(paints, doubtful=filmed, certain=heads.skin))
        return with_state(part, self)

    def _track(self, part: Part, index: int, motion: PlaneMotion | None) -> _Tracked:
        before = self._cast
        if before is None or part.cuts[index]:
            before = self.first.cast if before is None and self.first else Cast()
            motion = None
        pts = part.source.pts[index]
        matte = part.mattes[index] if part.mattes else None
        has_inset = _has_inset(part, index)
        named = self.name_heads(pts) if self.name_heads else ()
        if before.people.is_idle(matte) and not (has_inset or named):
            self._cast = Cast(before.people.advance_clock(float(pts)))
            return self._cast, None, None
        canvas = Canvas.of(part.source.part(index, index + 1)).with_square_pixels(self.pixel_aspect)
        handover, overlays = part.handovers[index], matte.overlays if matte else None
        people = self.tracker.track(
            before.people, canvas, float(pts), motion, matte, handover, overlays, None, has_inset, named
        )
        recast = _find_recast(before.people, people)
        answers = {one.number: self._ask(pts, one, people.persons, before, recast) for one in people.persons}
        choices = {number: None if isinstance(one, Kept) else one for number, one in answers.items()}
        kept = {number: one.choices for number, one in answers.items() if isinstance(one, Kept)}
        roles = {one.number: self.roles[one.role] for one in people.persons if one.role is not None}
        cast = follow_looks(before, Cast(people, choices, self.mixer is not None, roles), self.looks, canvas)
        cast = replace(cast, restyled=(*cast.restyled, *recast), kept_choices=kept)
        self._cast = replace(cast, people=people.without_heads())
        return cast, canvas, motion

    def _paint(self, part: Part, index: int, tracked: _Tracked) -> tuple[PersonsState, Matte | None, Any]:
        cast, canvas, motion = tracked
        people = cast.people
        matte = part.mattes[index] if part.mattes else None
        if canvas is None:
            self._state = state = PersonsState(cast)
            return state, matte, map_heads(cast, matte.size, matte) if matte else None
        before = self.state()
        if before is None or part.cuts[index]:
            before = self.first if before is None and self.first else PersonsState()
        kept = shown = PaintState()
        handover = part.handovers[index]
        things = self.find_things(part.source.pts[index]) if self.find_things else None
        labels, labelled = self.labeller.label(before.cast.labels, people, canvas, matte, motion, things)
        cast = replace(cast, labels=labels)
        if self.mixer and labelled and people.persons:
            matte = labelled
            frame = SourceFrame.of(part.source.part(index, index + 1), canvas, matte)
            kept, shown = self.mixer.step(before.paints, cast, frame, motion, handover)
            shown = shown.erase_false_skin(matte)
        self._state = PersonsState(replace(cast, people=people.without_heads()), kept)
        return PersonsState(cast, shown), matte, map_heads(cast, canvas.size, matte) if matte else None

    def _ask(
        self,
        pts: Fraction,
        person: Person,
        everybody: Sequence[Person],
        before: Cast,
        recast: Sequence[int],
    ) -> CharacterChoices | Kept:
        if person.unseen_s and person.number in before.choices and person.number not in recast:
            return before.choices[person.number] or Kept(before.paint_choices(person.number))
        return self.choose(pts, person, everybody) if self.choose else CharacterChoices()


def _find_recast(before: People, now: People) -> list[int]:
    """The numbers of the persons whom a name has just given another role."""
    former = {one.number: one.role for one in before.persons}
    named = (one for one in now.persons if one.number in now.named)
    return [one.number for one in named if former.get(one.number, one.role) != one.role]


def _has_inset(part: Part, index: int) -> bool:
    """Whether a picture has appeared in a frame: in a bar, on another plain area, or as an overlay."""
    overlays = part.overlays[index] if part.overlays else None
    is_on_plain_area = bool(part.mattes) and part.mattes[index].has_inset
    return part.handovers[index].opens_bar or is_on_plain_area or bool(overlays and overlays.has_new_face)

"""Follows the people of a shot. Paints, exposure, drawn faces and painted faces all read its result."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.geometry import Array
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import USUAL_INTERVAL_S, Handover
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.detection import FaceDetection, is_worth_searching, search_frame
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.fader import HANDOVER_S
from scenivid.perception.faces.head import COARSE_GRID, FINE_GRID, Head, parse_head
from scenivid.perception.faces.headwear import find_headwear
from scenivid.perception.faces.identity import Identity, Likeness, Verdict, is_abrupt
from scenivid.perception.faces.neighbours import exclude_neighbours
from scenivid.perception.faces.observation import Observation, bridge_blur, carry_observation, observe
from scenivid.perception.faces.roster import RosterEntry, match_person
from scenivid.perception.faces.toys import is_toy
from scenivid.perception.faces.tracking import MOST_FACES, SMALLEST_UNIT, FaceTrack, FaceTracker
from scenivid.perception.faces.traits import is_clear_view
from scenivid.perception.hands.tracking import is_hand
from scenivid.perception.matte import Matte
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser
from scenivid.perception.person import HeadPlace, NamedHead, Person, assign_heads, name_persons

_LARGEST_STEP = 0.5
"""Of a `Fader` within a shot, however low the frame rate."""
_IN_DOUBT = 0.5
"""The `Accessories.doubt` from which a face is matched to the roster again."""
_STEADY = 0.08
"""The `FaceTrack.change` below which a face is sharp enough to prove that it is nobody known."""
_NO_FRAME = Canvas(np.empty((0, 0), np.float32), np.empty((2, 0, 0), np.float32), RGB_MATRIX)
"""Replaces the frame of a head that waits to be drawn, since a canvas takes up to 100 MB."""


@dataclass(frozen=True, eq=False)
class People:
    """The people of a shot after a frame. The default is the state before its first."""

    persons: tuple[Person, ...] = ()
    faces: Mapping[int, Observation] = field(default_factory=dict)
    """By the number of their track, largest first. Some may turn out to be no person's."""
    frames: int = 0
    """The number of frames so far."""
    time_s: float = 0.0
    elapsed_s: float = USUAL_INTERVAL_S
    """Since the previous frame."""
    has_small_faces: bool = False
    """Whether faces were detected that are too small to track."""
    heads: Mapping[int, Head] = field(default_factory=dict)
    """What was sampled of each face in this frame; read it with `head`."""
    named: tuple[int, ...] = ()
    """The numbers of the persons whose roles the user has set."""

    @property
    def step(self) -> float:
        """How far a `Fader` moves in this frame."""
        return min(self.elapsed_s / HANDOVER_S, _LARGEST_STEP) if self.frames > 1 else 1.0

    @property
    def with_faces(self) -> list[tuple[Person, Observation]]:
        """The persons whose faces are tracked, largest first."""
        owners = {person.track: person for person in self.persons}
        return [(owners[number], seen) for number, seen in self.faces.items() if number in owners]

    def head(self, track: int, source: Canvas) -> Head:
        """The head with this track's number, given the frame in which it was tracked."""
        return self.heads[track].with_frame(source)

    def without_heads(self) -> People:
        """What the tracker needs for the next frame."""
        return replace(self, heads={})

    def is_idle(self, matte: Matte | None) -> bool:
        """Whether there is nobody to follow into the next frame, and it needn't be searched."""
        return not (self.persons or self.faces or is_worth_searching(matte, self.frames))

    def is_return(self, track: FaceTrack) -> bool:
        """Whether the next frame's track ends a cutaway that had no cuts, such as a few black frames."""
        return track.number in self.faces and track.has_reappeared(self.faces[track.number].track)

    def advance_clock(self, time_s: float) -> People:
        """Count a frame with this presentation time."""
        elapsed_s = time_s - self.time_s if self.frames and time_s > self.time_s else USUAL_INTERVAL_S
        return replace(self, frames=self.frames + 1, time_s=time_s, elapsed_s=elapsed_s)


@dataclass(frozen=True, eq=False)
class PeopleTracker:
    """Runs the detectors, the landmark models and the parser. It has no state."""

    models: PeopleModels
    parser: Parser
    roster: Sequence[RosterEntry] = ()
    """The people of the whole video, if it has been surveyed."""
    most_faces: int = MOST_FACES
    examines_hats: bool = False
    """Whether a new head gets closer views, as a photograph needs. In a video, later frames serve."""

    def track(
        self,
        before: People,
        source: Canvas,
        time_s: float,
        motion: PlaneMotion | None,
        matte: Matte | None,
        handover: Handover,
        overlays: Array | None = None,
        detections: list[FaceDetection] | None = None,
        has_inset: bool = False,
        named: Sequence[NamedHead] = (),
    ) -> People:
        """The people after one more frame, which has square pixels.

        `motion` leads to the previous frame, and `overlays` is as in `Matte`. `detections` is the result of
        `search_frame`, if the caller already has it. `has_inset` says that a picture has just appeared
        in the frame, which is then searched and drawn at once, as after a cut. The `named` heads aren't
        matched to the roster.
        """
        now = before.advance_clock(time_s)
        if detections is None:
            frames = 0 if has_inset else before.frames
            is_due = is_worth_searching(matte, frames)
            detections = search_frame(self.models, source, frames) if is_due else []
        tracks = [_continue_track(one, handover) for one in before.faces.values()]
        tracker = FaceTracker(self.models, source, motion, now.step, self.most_faces)
        tracks = tracker.follow(tracks, detections)
        meshes = [one.face for one in tracks if one.has_mesh]
        faces, heads = {}, {}
        sudden = {track.number for track in tracks if has_inset and track.number not in before.faces}
        for track in tracks:
            step = 1.0 if track.number in sudden else now.step
            seen, head = self._observe(before, now, track, meshes, source, overlays, handover, step)
            if not self._is_false_face(before, seen, head, matte):
                faces[track.number], heads[track.number] = seen, head
        places = {
            number: HeadPlace.of(one.track.face, source.size) if one.is_seen else None
            for number, one in faces.items()
        }
        persons = assign_heads(before.persons, places, motion, matte, handover, now.elapsed_s)
        persons = [replace(one, is_successor=True) if one.track in sudden else one for one in persons]
        for index, person in enumerate(persons):
            if person.track is None or person.unseen_s or faces[person.track].blurred_s:
                continue
            old = faces[person.track]
            # What was learned without the face is wrong, and fading it in would show the filmed one.
            is_back = before.is_return(old.track)
            if handover.flash and not is_back:
                continue
            checked = self._check(before, person, old, heads[person.track], now.time_s, handover)
            if checked and not is_back:
                persons[index] = checked
            elif fresh := tracker.restart(
                old.track, max(*before.faces, *faces, 0) + 1, old.track is tracks[0]
            ):
                meshes = [fresh.face if face is old.track.face else face for face in meshes]
                seen, heads[fresh.number] = self._observe(
                    before, now, fresh, meshes, source, overlays, handover, 1.0
                )
                faces = {
                    one.track.number: one for one in (seen if one is old else one for one in faces.values())
                }
                del heads[person.track]
                number = max(one.number for one in (*before.persons, *persons)) + 1
                successor = self._begin_successor(number, seen, heads[fresh.number], now.time_s)
                if checked:
                    successor = replace(successor, role=checked.role, accessories=checked.accessories)
                persons[index] = successor
        number = max((one.number + 1 for one in (*before.persons, *persons)), default=0)
        persons, roles = name_persons(persons, named, number, now.elapsed_s)
        persons = [
            self._cast(one, roles[one.number], time_s) if one.number in roles else one for one in persons
        ]
        persons = self._examine(persons, faces, heads, now, roles)
        return replace(
            now,
            persons=tuple(persons),
            faces=faces,
            named=tuple(roles),
            has_small_faces=any(one.unit < SMALLEST_UNIT for one in detections),
            heads={number: head.with_frame(_NO_FRAME) for number, head in heads.items()},
        )

    def _observe(
        self,
        before: People,
        now: People,
        track: FaceTrack,
        meshes: Sequence[Face],
        source: Canvas,
        overlays: Array | None,
        handover: Handover,
        step: float,
    ) -> tuple[Observation, Head]:
        earlier = before.faces.get(track.number)
        if earlier and not handover.content and (bridged := bridge_blur(earlier, track, now.elapsed_s)):
            return bridged, Head(track.face, source, bridged.parts, track.grid, overlays)
        parts = self._parse(before, track, meshes, source) if track.needs_parsing else None
        seen = carry_observation(earlier, track, parts)
        head = Head(track.face, source, seen.parts, track.grid, overlays)
        if self.examines_hats and track.number not in before.faces:
            seen = replace(seen, headwear=find_headwear(self.parser, head))
        for person in before.persons:
            if person.track == track.number and person.identity:
                handover = handover.with_content_since(person.identity.changing_s(now.time_s))
        replaced = handover.content_share(now.elapsed_s)
        return observe(self.models, seen, head, replaced, now.elapsed_s, step), head

    def _is_false_face(self, before: People, seen: Observation, head: Head, matte: Matte | None) -> bool:
        """Whether a toy or a hand is about to become a person. A person who is covered keeps their track."""
        track = seen.track
        is_new = seen.is_seen and all(one.track != track.number for one in before.persons)
        if is_new and is_toy(head, matte):
            return True
        # The models of hands take a small, blurred head for a fist.
        is_doubtful = is_new and track.precise.on and not track.has_mesh
        return is_doubtful and self.models.has_hands and is_hand(self.models, head)

    def _check(
        self, before: People, person: Person, seen: Observation, head: Head, time_s: float, handover: Handover
    ) -> Person | None:
        """The person to whom a face was given by its place; None if it is somebody else's.

        A doubtful face keeps its track, so that nothing pops, and what is known gives way as in a dissolve.
        """
        identity = person.identity
        has_resumed = not any(one.track == person.track and not one.unseen_s for one in before.persons)
        if identity and not (has_resumed or identity.is_due(seen.track, time_s)):
            return person
        view = Likeness.read(self.models, head, seen.visibility.mesh.on, time_s)
        if identity is None or handover.content:
            return replace(person, identity=Identity.of(view))
        is_sudden = has_resumed or is_abrupt(seen.track)
        match identity.judge(self.models, view, is_sudden):
            case Verdict.OTHER:
                return None
            case Verdict.DOUBTFUL if is_sudden and self._resembles_another(person, view):
                return None
            case Verdict.SAME:
                return replace(person, identity=identity.confirm(view, is_sudden))
            case Verdict.UNKNOWN:
                return replace(person, identity=identity.postpone(view))
            case _:
                return replace(person, identity=replace(Identity.of(view), changed_s=time_s))

    def _resembles_another(self, person: Person, view: Likeness) -> bool:
        return match_person(self.roster, view.appearance, current=person.role).person not in (
            None,
            person.role,
        )

    def _begin_successor(self, number: int, seen: Observation, head: Head, time_s: float) -> Person:
        place = HeadPlace.of(head.face, head.frame.size)
        view = Likeness.read(self.models, head, seen.visibility.mesh.on, time_s)
        return Person(number, place, seen.track.number, identity=Identity.of(view), is_successor=True)

    def _parse(self, before: People, track: FaceTrack, meshes: Sequence[Face], source: Canvas) -> Array:
        """A small head is enlarged if it may have a beard, whose shape the parser would miss otherwise."""
        may_have_beard = track.number not in before.faces or any(
            one.track == track.number and one.accessories.beard.on for one in before.persons
        )
        parts = parse_head(self.parser, source, track.face, FINE_GRID if may_have_beard else track.grid)
        return exclude_neighbours(Head(track.face, source, parts, COARSE_GRID), track.has_mesh, meshes)

    def _examine(
        self,
        persons: list[Person],
        faces: Mapping[int, Observation],
        heads: Mapping[int, Head],
        now: People,
        named: Collection[int],
    ) -> list[Person]:
        """Decide who everybody is, and what they wear. The best match of the frame chooses first."""
        persons = [one if one.track is None else _question(one, faces[one.track]) for one in persons]
        tracked = {index: one.track for index, one in enumerate(persons) if one.track is not None}
        fresh = {index for index, track in tracked.items() if _has_new_view(persons[index], faces[track])}
        views = {
            index: Appearance.read(self.models, heads[track], faces[track].visibility.mesh.on)
            for index, track in tracked.items()
            if self.roster
            and index in fresh
            and persons[index].number not in named
            and self._needs_matching(persons[index], faces[track], now.time_s)
        }
        order = list(views)
        if len(order) > 1:
            order.sort(key=lambda index: match_person(self.roster, views[index]).distance)
        for index in order:
            taken = {one.role for one in persons if one is not persons[index] and not one.unseen_s}
            track = tracked[index]
            person = self._match(persons[index], faces[track], heads[track], views[index], taken, now.time_s)
            if views[index].embedding is not None:
                person = replace(person, recognition=person.recognition.add_attempt(now.time_s))
            persons[index] = person
        for index, track in tracked.items():
            known = persons[index].accessories
            if index in fresh:
                known = known.add_view(heads[track], faces[track].track.has_mesh, now.time_s)
            step = 1.0 if persons[index].is_successor else now.step
            known = known.decide(step, afresh=faces[track].replaced > 0)
            persons[index] = replace(persons[index], accessories=known)
        return persons

    def _cast(self, person: Person, role: int | None, time_s: float) -> Person:
        known = None if role is None else self.roster[role].accessories
        return replace(person, role=role, accessories=person.accessories.adopt(known, time_s))

    def _needs_matching(self, person: Person, seen: Observation, time_s: float) -> bool:
        """A face is matched until it has a role, and embedded until the model has recognized it."""
        if self.models.has_embedding and seen.visibility.mesh.on:
            return bool(person.doubt) or person.recognition.is_due(time_s)
        is_doubted = person.doubt or seen.replaced or person.accessories.doubt.max() > _IN_DOUBT
        return bool(person.role is None or is_doubted)

    def _match(
        self,
        person: Person,
        seen: Observation,
        head: Head,
        view: Appearance,
        taken: Collection[int | None],
        time_s: float,
    ) -> Person:
        """A person keeps their role unless the view proves that the track has passed to somebody else."""
        match = match_person(self.roster, view, taken, person.role)
        is_open = person.role is None or bool(person.doubt)
        if person.role is not None and person.role in taken:
            is_open |= not self.roster[person.role].is_shown_twice
        # A covered or blurred face may resemble nobody, or the wrong person, and is still the same.
        is_clear = seen.visibility.mesh.on and is_clear_view(head)
        if view.embedding is not None:
            is_stranger = match.person is None and bool(seen.replaced) and seen.track.change < _STEADY
            is_proven = match.is_recognized or (is_clear and is_stranger)
        else:
            is_proven = is_clear and not self.models.has_embedding
        role = match.person if is_open or is_proven else person.role
        if role is not None and role == person.role:
            person = replace(person, accessories=person.accessories.recognize())
        recognition = replace(person.recognition, is_certain=match.is_recognized)
        return replace(self._cast(person, role, time_s), recognition=recognition)


def _continue_track(seen: Observation, handover: Handover) -> FaceTrack:
    """The track from which the next frame starts.

    A drawn profile doesn't follow a mesh that isn't trusted. That may have fitted its mouth to the ear, and
    would then turn and enlarge the head.
    """
    track = seen.track
    if seen.visibility.drawn.on and not (seen.visibility.mesh.on or seen.visibility.form.on):
        track = replace(track, presence=-np.inf)
    may_have_vanished = seen.visibility.drawn.on and (track.unseen or seen.feature_opacity < 1)
    is_changing = handover.content or seen.replaced or may_have_vanished
    return track.expire() if is_changing else track


def _question(person: Person, seen: Observation) -> Person:
    """Doubt what is known about somebody whose face may have become another's."""
    known = person.accessories.forget(person.doubt).question(seen.replaced)
    is_interrupted = person.doubt or seen.replaced or not seen.visibility.mesh.on
    recognition = person.recognition.restart() if is_interrupted else person.recognition
    return replace(person, accessories=known, recognition=recognition)


def _has_new_view(person: Person, seen: Observation) -> bool:
    return seen.is_seen and (seen.track.needs_parsing or not person.accessories.views.any())

"""Finds one person among the tracks of each frame. Tracks end or swap when one face hides another."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from scenivid.imaging.canvas import Canvas
from scenivid.perception.faces.head import COARSE_GRID, Head, parse_head
from scenivid.perception.faces.identity import Identity, Likeness, Verdict, is_abrupt
from scenivid.perception.faces.neighbours import exclude_neighbours
from scenivid.perception.faces.tracking import FaceTrack, is_same_size
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser


@dataclass(frozen=True, eq=False)
class TrackedFrame:
    """The tracks of one frame, and what is needed to view their heads."""

    models: PeopleModels
    parser: Parser
    source: Canvas
    tracks: list[FaceTrack]
    time_s: float

    def view(self, track: FaceTrack) -> Likeness:
        parts = parse_head(self.parser, self.source, track.face, track.grid)
        head = Head(track.face, self.source, parts, COARSE_GRID)
        meshes = [one.face for one in self.tracks if one.has_mesh]
        head = replace(head, parts=exclude_neighbours(head, track.has_mesh, meshes))
        return Likeness.read(self.models, head, track.has_mesh, self.time_s)


@dataclass(eq=False)
class ChosenFace:
    """A face counts as the person's only while `Identity` confirms it."""

    track: FaceTrack
    """The latest in which the person was seen."""
    identity: Identity
    verdict: Verdict | None = Verdict.SAME
    """On the latest frame; None if it shows no face but those of companions."""
    _companions: dict[int, Likeness] = field(default_factory=dict)
    """The people who were seen beside the person, by the number that their track had then."""

    def find(self, frame: TrackedFrame) -> FaceTrack | None:
        """The person's track in the next frame; None if they are hidden, or if that is in doubt."""
        is_resuming = self.verdict is not Verdict.SAME
        self.verdict = None
        for track in sorted(frame.tracks, key=lambda one: one.number != self.track.number):
            is_own = track.number == self.track.number
            if track.is_dormant or not (is_own or self._may_have_become(track)):
                continue
            verdict = self._check(frame, track, is_resuming or not is_own)
            if verdict is Verdict.SAME:
                self.track, self.verdict = track, verdict
                self.identity = replace(self.identity, checked_s=None)
                self._note_companions(frame)
                return track
            if not track.unseen:
                self.verdict = self.verdict or verdict
        return None

    def _may_have_become(self, track: FaceTrack) -> bool:
        return not track.unseen and is_same_size(track.face.unit, self.track.face.unit)

    def _check(self, frame: TrackedFrame, track: FaceTrack, is_resuming: bool) -> Verdict | None:
        """None for a companion's face."""
        if not (is_resuming or track.unseen or self.identity.is_due(track, frame.time_s)):
            return Verdict.SAME
        view = frame.view(track)
        is_sudden = is_resuming or is_abrupt(track)
        if is_sudden and view.distance([*self._companions.values()]) < view.distance(self.identity.views):
            return None
        verdict = self.identity.judge(frame.models, view, is_sudden)
        if verdict is not Verdict.SAME:
            self.identity = self.identity.postpone(view)
        elif not track.unseen:
            self.identity = self.identity.confirm(view, is_sudden)
        return verdict

    def _note_companions(self, frame: TrackedFrame) -> None:
        others = [one for one in frame.tracks if one is not self.track]
        self._companions = {
            one.number: self._companions.get(one.number) or frame.view(one)
            for one in others
            if one.number in self._companions or (one.has_mesh and self._may_have_become(one))
        }

"""Decides whether a track still shows its own person: by the embedding, or by colours without one.

The tracker of a run and the path of a chosen face both ask here. They differ only in what a doubt means.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from scenivid.imaging.geometry import Array
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.embedding import crop_face, embed_crop
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.roster import CLEAR_FACE, correct_distance
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.traits import is_clear_view
from scenivid.perception.people import PeopleModels

# Limits of `Appearance.distance_in_any_light`. Within half a second, a person stays below 0.4 in any view.
_ALIKE = 0.25
"""Strangers are farther apart, so the embedding isn't needed."""
_CLEAR_LIMITS = (0.36, 0.45)
"""From which two clear views are in doubt, and from which they show two people. 95 % of strangers do."""
_UNCLEAR_LIMITS = (0.45, 0.6)
"""The same if either face is turned, covered or cut off."""
_WHOLE = 1.8
"""Head units between a face and the frame's side within which its hair is cut off."""
_BARE = 0.8
"""The share of the mesh that must show, for a face to prove that it is somebody else's."""

_ABRUPT = 0.16
"""The `FaceTrack.change` from which a face is checked at once."""
_INTERVAL_S = 0.25
"""Time between two checks of any other face."""
_SPACING_S = 0.5
"""Time between two clear views that are remembered."""
_MEMORY_S = 2.5
"""Time for which they are. It outlasts a slow dissolve."""
_HANDOVER_S = 1.0
"""Time for which a face may go on changing after that was noticed."""


class Verdict(Enum):
    """Whom a view shows."""

    SAME = auto()
    OTHER = auto()
    DOUBTFUL = auto()
    """A clear view that may be either."""
    UNKNOWN = auto()
    """A turned or covered face that differs from the person's, but proves nothing."""
    DISSOLVED = auto()
    """Another person, who has appeared gradually."""


@dataclass(frozen=True, eq=False)
class Likeness:
    """One view of a head. It is embedded only for a comparison, so a stored state holds no embedding."""

    appearance: Appearance
    crop: Array | None
    """The result of `crop_face`; None without landmarks or without the model."""
    is_clear: bool
    time_s: float
    is_bare: bool = True
    """Whether it has landmarks that nothing covers. A mask, a cup or a hand brings other colours."""

    @classmethod
    def read(cls, models: PeopleModels, head: Head, has_mesh: bool, time_s: float) -> Likeness:
        crop = crop_face(head.face, head.frame) if has_mesh and models.has_embedding else None
        to_side = min(head.face.centre[0], head.frame.size[1] - head.face.centre[0]) / head.face.unit
        is_bare = has_mesh and head.at(head.visible, head.face.mesh).mean() > _BARE
        is_clear = is_bare and to_side > _WHOLE and is_clear_view(head)
        return cls(Appearance.read_colours(head, has_mesh), crop, bool(is_clear), time_s, bool(is_bare))

    def distance(self, others: Sequence[Likeness]) -> float:
        """To the nearest of them, by colours."""
        distances = (self.appearance.distance_in_any_light(one.appearance) for one in others)
        return min(distances, default=math.inf)


@dataclass(frozen=True, eq=False)
class Identity:
    """The recent views of one person. Time may run in either direction."""

    latest: Likeness
    clear: tuple[Likeness, ...] = ()
    """Oldest first."""
    smooth_s: float = math.inf
    """The time since which the face has changed only gradually, as it would in a dissolve."""
    checked_s: float | None = None
    """The time of the last check, if that didn't confirm the person."""
    changed_s: float = math.inf
    """The time at which the face was noticed to be turning into another."""

    @classmethod
    def of(cls, view: Likeness) -> Identity:
        return cls(view, (view,) if view.is_clear else ())

    @property
    def views(self) -> tuple[Likeness, ...]:
        return *self.clear, self.latest

    def is_due(self, track: FaceTrack, time_s: float) -> bool:
        """Whether to check a face that was seen in the previous frame too. One that resumes always is."""
        if track.is_unchanged:
            return False
        if is_abrupt(track):
            return True
        if self.checked_s is None:
            return track.needs_parsing and abs(time_s - self.latest.time_s) >= _INTERVAL_S
        return abs(time_s - self.checked_s) >= min(abs(self.checked_s - self.latest.time_s) / 4, _SPACING_S)

    def judge(self, models: PeopleModels, view: Likeness, is_sudden: bool) -> Verdict:
        """Compare a view with the person. `is_sudden` says that the face has resumed or changed at once."""
        is_questioned = self.checked_s is not None
        verdict = _compare(models, view, self.views, is_questioned)
        if is_questioned or self._is_jolt(view, is_sudden):
            return verdict
        return Verdict.DISSOLVED if verdict is Verdict.OTHER or self._has_drifted(models, view) else verdict

    def confirm(self, view: Likeness, is_sudden: bool) -> Identity:
        """Add a view of the same person."""
        clear = (*self._recall(view.time_s), view) if self._is_worth_remembering(view) else self.clear
        smooth_s = view.time_s if self._is_jolt(view, is_sudden) else self.smooth_s
        return Identity(view, clear, smooth_s, changed_s=self.changed_s)

    def postpone(self, view: Likeness) -> Identity:
        """Learn nothing from a view, and check again soon."""
        return replace(self, checked_s=view.time_s)

    def changing_s(self, time_s: float) -> float:
        """The time since `changed_s` for as long as the face may still be changing, and otherwise 0."""
        elapsed_s = abs(time_s - self.changed_s)
        return elapsed_s if elapsed_s < _HANDOVER_S else 0.0

    def _is_jolt(self, view: Likeness, is_sudden: bool) -> bool:
        return is_sudden and view.distance([self.latest]) >= _ALIKE

    def _has_drifted(self, models: PeopleModels, view: Likeness) -> bool:
        """Whether small changes have added up to another person. Similar colours are embedded less often."""
        oldest = self._recall(view.time_s, abs(view.time_s - self.smooth_s))[:1]
        if not oldest or not (self._is_worth_remembering(view) or view.distance(oldest) > _CLEAR_LIMITS[0]):
            return False
        return _compare(models, view, oldest) is Verdict.OTHER

    def _is_worth_remembering(self, view: Likeness) -> bool:
        return view.is_clear and all(abs(view.time_s - one.time_s) >= _SPACING_S for one in self.clear)

    def _recall(self, time_s: float, within_s: float = math.inf) -> list[Likeness]:
        return [one for one in self.clear if abs(time_s - one.time_s) <= min(within_s, _MEMORY_S)]


def is_abrupt(track: FaceTrack) -> bool:
    """Whether a face has changed too much since the previous frame to be trusted by its place."""
    return track.change > _ABRUPT


def are_strangers(first: Appearance, second: Appearance) -> bool:
    """Whether two views of the survey show different people."""
    distance = first.distance_in_any_light(second)
    return correct_distance(distance, first.embedding, second.embedding, CLEAR_FACE) >= _CLEAR_LIMITS[0]


def _compare(
    models: PeopleModels, view: Likeness, known: Sequence[Likeness], is_strict: bool = False
) -> Verdict:
    """With `is_strict`, an unclear view must match as closely as a clear one."""
    distance = view.distance(known)
    if distance < _ALIKE:
        return Verdict.SAME
    clear = [one for one in known if one.is_clear]
    is_clear = view.is_clear and bool(clear)
    crops = [one.crop for one in clear or known if one.crop is not None]
    if models.has_embedding and view.crop is not None and crops:
        distance = _recognize(models, distance, view.crop, crops, is_clear)
    doubtful = (_CLEAR_LIMITS if is_clear or is_strict else _UNCLEAR_LIMITS)[0]
    other = (_CLEAR_LIMITS if is_clear else _UNCLEAR_LIMITS)[1]
    if distance < doubtful:
        return Verdict.SAME
    if distance >= other and view.is_bare:
        return Verdict.OTHER
    return Verdict.DOUBTFUL if view.is_clear else Verdict.UNKNOWN


def _recognize(
    models: PeopleModels, colours: float, crop: Array, known: list[Array], is_clear: bool
) -> float:
    """Correct a distance by the latest known face and, since a hand may have spoiled that, by the oldest."""
    embedding = embed_crop(models, crop)
    least_length = CLEAR_FACE if is_clear else math.inf
    latest = correct_distance(colours, embedding, embed_crop(models, known[-1]), least_length)
    if latest < _ALIKE or len(known) == 1:
        return latest
    return min(latest, correct_distance(colours, embedding, embed_crop(models, known[0]), least_length))

"""Whether a track still shows the same person, judged by the colours at its landmarks.

This is no face recognition: it compares faces that are at most seconds apart.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, invert, map_points, sample_at
from scenivid.imaging.planes import cv
from scenivid.motion.handover import approach_share
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.snapshot import snapshot_view
from scenivid.perception.faces.tracking import FaceTrack, is_same_size

OTHER_PERSON = 0.13
"""`pattern_change` that expressions and small turns stay below. Two portraits typically have 0.28."""
_BLACK = 0.04
"""Added to a level before its logarithm is taken, because noise doesn't shrink with it."""
_BLUR_PX = 1.0
"""In pixels of a snapshot, so that the landmarks' jitter doesn't count."""
_MEMORY_S = 4.0
"""Time constant with which a remembered appearance follows the face. It outlasts a slow dissolve."""
_STILL_CHANGING = 0.035
"""`pattern_change` that shows, once another person has been noticed, that the dissolve goes on."""
_QUIET_S = 0.4
"""Time without such a change after which it has ended."""
_LONGEST_CHANGE_S = 2.0
_NEAR = 2.8
"""Head units within which one face may cover another, or be found again."""
_FOUND_AGAIN = 0.2
"""`colour_change` up to which a face that appears anywhere is the one that was hidden."""


def read_appearance(face: Face, source: Canvas) -> Array:
    """The logarithm of RGB at each point of the mesh, [468, 3]. `source` has square pixels."""
    view = snapshot_view(face)
    rgb = cv.GaussianBlur(view.read(source), (0, 0), _BLUR_PX)
    return np.asarray(
        np.log(sample_at(rgb, map_points(invert(view.matrix), face.points[:, :2])).clip(0) + _BLACK)
    )


def colour_change(first: Array, second: Array) -> float:
    """The typical difference between two appearances."""
    return float(np.median(abs(first - second).mean(1)))


def pattern_change(first: Array, second: Array) -> float:
    """The same apart from exposure and white balance."""
    return colour_change(first, second + np.median(first - second, 0))


@dataclass(frozen=True, eq=False)
class Identity:
    """Notices that a track has passed to another person, as in a dissolve before the same background."""

    appearance: Array
    changing_s: float | None = None
    """Time since another person was noticed; None while it is the same one."""
    quiet_s: float = 0.0
    """Time since `appearance` was updated."""

    def after(self, seen: Array | None, elapsed_s: float) -> Identity:
        """The state after one more frame. `seen` is None if that has no clear, new view of the face."""
        quiet_s = self.quiet_s + elapsed_s
        change = 0.0 if seen is None else pattern_change(seen, self.appearance)
        if self.changing_s is not None:
            changing_s = self.changing_s + elapsed_s
            if seen is not None and change > _STILL_CHANGING:
                return Identity(seen, changing_s if changing_s < _LONGEST_CHANGE_S else None)
            return Identity(self.appearance, changing_s if quiet_s < _QUIET_S else None, quiet_s)
        if seen is None:
            return replace(self, quiet_s=quiet_s)
        if change > OTHER_PERSON:
            return Identity(seen, elapsed_s)
        return Identity(_remember(self.appearance, seen, quiet_s))


@dataclass(eq=False)
class ChosenFace:
    """Finds one person among the tracks of each frame. Tracks end or swap when one face hides another."""

    track: FaceTrack
    """The latest in which the person was seen."""
    appearance: Array
    is_replaced: bool = False
    """Whether the face has changed abruptly and not changed back: it is covered, or is another's."""
    _previous: Array | None = None
    """Its appearance in the previous frame, or before that change; None if it had no landmarks."""
    _others: dict[int, Array] = field(default_factory=dict)
    """The appearances of other people, by the number that their track had when they were apart."""

    def find(
        self, tracks: list[FaceTrack], source: Canvas, elapsed_s: float
    ) -> tuple[FaceTrack | None, list[FaceTrack]]:
        """Return the person's track, or None while they are hidden, and those of known other people."""
        seen = {track: read_appearance(track.face, source) for track in tracks if not track.unseen}
        changes = {track: colour_change(look, self.appearance) for track, look in seen.items()}
        others = [track for track, look in seen.items() if self._is_other(track, look, changes[track])]
        candidates = [one for one in seen if one not in others and self._may_be(one, changes[one])]
        found = min(candidates, key=lambda one: (one.number != self.track.number, changes[one]), default=None)
        is_clear = found is not None and not any(_is_near(one, found) for one in tracks if one is not found)
        self._compare_with_previous(seen[found] if found and found.has_mesh and is_clear else None)
        if found is not None:
            self.track = found
            apart = {one.number: look for one, look in seen.items() if not _is_near(one, found)}
            present = {one.number for one in tracks} - {found.number}
            if len(apart) == len(seen) - 1 and not self.is_replaced:  # no other face can cover it
                self._others = {number: look for number, look in self._others.items() if number in present}
                if found.has_mesh:
                    self.appearance = _remember(self.appearance, seen[found], elapsed_s)
            self._others |= apart
        return found, others

    def has_changed(self, source: Canvas) -> bool:
        """Whether `track`, found in this frame, seems to show another person by now."""
        return pattern_change(read_appearance(self.track.face, source), self.appearance) > OTHER_PERSON

    def _compare_with_previous(self, look: Array | None) -> None:
        """`look` is None unless the face has landmarks, and no other head is near enough to cover it."""
        if look is not None and self._previous is not None:
            self.is_replaced = pattern_change(self._previous, look) > OTHER_PERSON
        if not self.is_replaced:
            self._previous = look

    def _is_other(self, track: FaceTrack, look: Array, change: float) -> bool:
        if track.number == self.track.number and not (track.has_mesh and change > OTHER_PERSON):
            return False
        return any(colour_change(look, other) < change for other in self._others.values())

    def _may_be(self, track: FaceTrack, change: float) -> bool:
        if track.number == self.track.number:
            return True
        is_plausible = change < _FOUND_AGAIN or _is_near(track, self.track)
        return is_plausible and is_same_size(track.face.unit, self.track.face.unit)


def _remember(appearance: Array, seen: Array, elapsed_s: float) -> Array:
    return np.asarray(appearance + approach_share(elapsed_s, _MEMORY_S) * (seen - appearance))


def _is_near(track: FaceTrack, other: FaceTrack) -> bool:
    return bool(np.linalg.norm(track.face.centre - other.face.centre) < _NEAR * other.face.unit)

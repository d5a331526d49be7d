"""The inputs of a run that change only some of its shots, so that `--update` copies the others.

`digest_look` leaves their settings out (`LOCAL_SETTINGS`), and each shot's digest gets those that reach it.
A new kind needs an entry there, and a method here that `digest` calls.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.engine.analysis.cuts import SourceCuts
from scenivid.engine.people.face_point import FacePoint, list_points, parse_naming, split_namings
from scenivid.engine.resume.fingerprint import digest_json
from scenivid.engine.settings import StylizeSettings
from scenivid.video.frame_clock import FrameClock

if TYPE_CHECKING:
    from scenivid.engine.objects.chosen import ObjectTracks
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer


@dataclass(frozen=True)
class LocalInputs:
    """It reads nothing of the source unless a shot's settings have such inputs."""

    clock: FrameClock
    cuts: SourceCuts
    """With the edits of `--shots`."""
    origin_s: Fraction
    """The presentation time of the source's first frame."""
    open_objects: Callable[[], ObjectTracks]
    """Returns the same tracks at each call."""
    _renderers: dict[Path, KeyframeRenderer] = field(default_factory=dict)

    def digest(self, look: str, settings: StylizeSettings, frames: range, has_persons: bool) -> str:
        """Identify all that a shot's frames depend on. Without local inputs, that is its `look`.

        Args:
            settings: those of the shot, with their times in seconds.
            frames: the source's frames that the run has of the shot. Those of the last have no end.
            has_persons: `ShotLook.draws_faces`.
        """
        inputs = {
            "named_faces": self._list_namings(settings, frames),
            "carried": self._identify_paint(settings, frames),
            "object": settings.object and self.open_objects().describe(settings, frames, has_persons),
        }
        inputs = {name: values for name, values in inputs.items() if values}
        return digest_json([look, inputs]) if inputs else look

    def _identify_paint(self, settings: StylizeSettings, frames: range) -> list[str]:
        if (index := settings.carried) is None:
            return []
        from scenivid.keyframe_rendering.renderer import KeyframeRenderer  # slow to import

        if index not in self._renderers:
            self._renderers[index] = KeyframeRenderer(index)
        starts = self.clock.starts
        ends = frames[0], min(frames[-1], starts.count - 1)
        return self._renderers[index].identify(*(float(self.origin_s + starts.seconds(one)) for one in ends))

    def _list_namings(self, settings: StylizeSettings, frames: range) -> list[str]:
        """Those in the shot itself, and in the shots of the points that say who its people are."""
        choices, values = split_namings(settings.character)
        if not values:
            return []

        def find_frame(point: str) -> int:
            return self.clock.starts.frame_at(FacePoint.parse(point, settings.start).time_s)

        namings = {value: naming for value in values if (naming := parse_naming(value))}
        pending = [frames[0], *map(find_frame, list_points(None, choices))]
        reached = set()
        while pending:
            frame = pending.pop()
            for value, naming in namings.items():
                if value not in reached and self._is_one_shot(frame, find_frame(naming.point)):
                    reached.add(value)
                    pending += [find_frame(naming.same)] if naming.same else []
        return [value for value in values if value in reached]

    def _is_one_shot(self, frame: int, other: int) -> bool:
        last = self.clock.starts.count - 1  # the run refuses a later point
        return not self.cuts.separate(min(frame, other, last), min(max(frame, other), last))

"""The journal in a work folder, which records the settings and the finished segments of a run."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any

from scenivid.effects.outcomes import Stored
from scenivid.engine.plan import COLOUR_MEMORY
from scenivid.engine.resume.fingerprint import DRAWING_VERSION, Fingerprint, describe_change, known_orders
from scenivid.engine.resume.migration import migrate_journal, migrate_states
from scenivid.engine.resume.model_files import describe_model_changes
from scenivid.engine.resume.states import load_states, save_states
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import RESTART_ADVICE, ChangedRunError, ConfigError, DamagedRunError
from scenivid.machine import atomic
from scenivid.stages.shots import Cut, SegmentLengths, States
from scenivid.video.writing.video_track.segments import Segment, WorkDirectory, read_index

JOURNAL_FILE = "journal.json"
RESULT_FILE = "result"
_SEGMENT_S = 5
"""Approximate duration of a segment. Longer ones lose more work in an interruption, and shorter ones compress
worse: compared with 10 s, files are 1 to 3 % larger at 5 s, and 4 to 17 % larger at 2 s."""
_MIN_SEGMENT_FRAMES = 48
_MAX_SEGMENT_FRAMES = 600
_PINNED_SETTINGS = ("device", "flow", "engine", "precision", "tile")
_VERSION = 5
"""Version of the journal format."""


@dataclass(frozen=True)
class Boundary:
    """A position between two frames from which a run can be resumed. Its fields are keys in journal.json."""

    frames: int
    """Number of frames before the boundary."""
    last: str
    """Source timestamp of the last of these frames, in seconds, written as a fraction."""
    mark: int
    """Checksum of that frame as decoded, which verifies that seeking finds the same frame."""
    seeks: bool
    """Whether the reader can seek to the boundary, rather than decode from the beginning."""
    ticks: Mapping[str, Any]
    """The writer's timestamp state; see `WorkDirectory.ticks`."""
    notes: tuple[str, ...] = ()
    """Messages for the user about the frames before the boundary."""
    outcomes: Stored | None = None
    """What the effects did in those frames; None in the journals of releases that didn't record it."""


@dataclass(frozen=True)
class ShotStart:
    """Where a shot begins in the source and in the output."""

    cut: Cut
    boundary: Boundary | None
    """None for the first shot."""

    @cached_property
    def as_json(self) -> dict[str, Any]:
        """It is cached, since the journal is written again after each segment."""
        return asdict(self)

    @classmethod
    def from_json(cls, values: Mapping[str, Any]) -> ShotStart:
        return cls(Cut.from_json(values["cut"]), values["boundary"] and Boundary(**values["boundary"]))


@dataclass(frozen=True)
class FirstChoices:
    """What a pass may do: everything for a new output, and else only what the output began with."""

    stylized_size: bool = True
    """Whether the output takes the size of another program's frames."""
    converted_planes: bool = True
    """Whether a source in another pixel format is converted to YUV, rather than to RGB."""
    colour_memory: bool = True
    own_flicker: bool = True
    known_orders: tuple[str, ...] = ()


@dataclass
class Journal:
    """The progress of one run, as saved in its work folder. A segment that was added survives a crash."""

    folder: Path
    fingerprint: Fingerprint
    segments: list[Segment] = field(default_factory=list)
    resolved: dict[str, Any] = field(default_factory=dict)
    """The values that the 'auto' settings were resolved to when the output was started. The key "models" has
    the result of `identify_models`, or None if that is unknown."""
    boundary: Boundary | None = None
    """Where the next segment begins; None for the beginning of the source."""
    finalize: bool = True
    """Whether this run joins the segments into the output, rather than only writing segments."""
    frames_folder: Path | None = None
    """See `WorkDirectory`."""
    started: bool = False
    """Whether the folder is worth keeping after an interruption even if it has no segments."""
    job_folder: Path | None = None
    """For a worker's part, the work folder of the whole output."""
    shots: list[ShotStart] | None = field(default_factory=list)
    """The shots so far, for `--update`; None unless each is known to begin a segment."""
    resume: bool = False
    """Whether the run began with `--resume`."""
    overwrite: bool = False
    """Whether it began with `--overwrite`."""
    seconds: float = 0.0
    """Wall-clock time that the finished segments took to render."""
    _segment_start: float = field(default_factory=time.monotonic, compare=False, repr=False)

    @property
    def frames(self) -> int:
        """Number of finished frames."""
        return 0 if self.boundary is None else self.boundary.frames

    def for_writer(self) -> WorkDirectory:
        """Return what the video writer needs in order to continue after the finished segments."""
        ticks = None if self.boundary is None else self.boundary.ticks
        segments, result = tuple(self.segments), self.folder / RESULT_FILE
        return WorkDirectory(
            self.folder, segments, self.frames, ticks, self.frames_folder, self.finalize, result
        )

    def pin(self, settings: StylizeSettings) -> StylizeSettings:
        """Replace each 'auto' in the settings by the value that it had when the output was started."""
        automatic = [name for name in _PINNED_SETTINGS if getattr(settings, name) == "auto"]
        # A custom stylizer has the engine and precision 'own', which isn't a valid setting.
        pinned = {name: self.resolved[name] for name in automatic if self.resolved.get(name, "own") != "own"}
        if "interpolate" in self.resolved and settings.interpolate == 1:  # a draft chose to interpolate
            pinned["interpolate"] = "auto"
        if self.resolved and settings.tone_map == "auto":
            pinned["tone_map"] = self.resolved.get("tone_map", "standard")
        return replace(settings, **pinned) if pinned else settings

    @property
    def first_choices(self) -> FirstChoices:
        if not (resolved := self.resolved):
            return FirstChoices()
        return FirstChoices(
            stylized_size="output_size" in resolved,
            converted_planes="converted_to" in resolved,
            colour_memory=COLOUR_MEMORY in resolved,
            own_flicker="engine" not in resolved,  # with an engine, the source was read as two videos
            known_orders=known_orders(resolved.get("order")),
        )

    def record_resolved(self, resolved: Mapping[str, Any]) -> None:
        """Record the resolved settings; in a resumed run, raise `ConfigError` if they have changed."""
        before = dict(self.resolved or resolved)
        now = dict(resolved)
        models_before = before.pop("models", {})
        models_now = now.pop("models", {})
        changes = [
            describe_change(name, before.get(name), now.get(name))
            for name in sorted(before.keys() | now.keys())
            if name != "batch"  # it follows the free memory, and changes a pixel by at most one level
            if before.get(name) != now.get(name)
        ]
        if models_before is not None:
            changes += describe_model_changes(models_before, models_now)
        if changes:
            raise _cannot_resume(*changes)
        self.resolved = dict(resolved)
        self._segment_start = time.monotonic()  # downloading and loading the models isn't rendering

    def load_states(self, key: bytes) -> States:
        """Load the state of the stages at the boundary; raise `CheckpointError` if its file is damaged."""
        if self.boundary is None:
            return ()
        return migrate_states(load_states(self._states_file(self.frames), key))

    def add(self, segment: Segment, boundary: Boundary, states: States, key: bytes) -> None:
        """Record a finished segment, the boundary at which it ends, and the state of the stages there.

        Raises:
            OutputError: the folder can't be written, for example because the disk is full.
        """
        with atomic.output_errors(self.folder):
            previous = self.frames
            self.save_boundary(boundary, states, key)
            self.segments.append(segment)
            now = time.monotonic()
            self.seconds += now - self._segment_start
            self._segment_start = now
            self.write()
            if previous:  # only the latest states are ever needed
                atomic.remove(self._states_file(previous))

    def add_shot(self, start: ShotStart) -> None:
        """Record a shot, unless the pass that was stopped at its start has done so."""
        if self.shots is not None and not (self.shots and self.shots[-1].cut == start.cut):
            self.shots.append(start)

    def save_boundary(self, boundary: Boundary, states: States, key: bytes) -> None:
        """Set the boundary at which the next segment begins, and save the state of the stages there."""
        self.boundary = boundary
        path = self._states_file(boundary.frames)
        save_states(states, path, key)
        atomic.sync(path)

    def write(self) -> None:
        values = {
            "version": _VERSION,
            "made": vars(self.fingerprint),
            "settled": self.resolved,
            "pieces": [vars(segment) for segment in self.segments],
            "at": None if self.boundary is None else asdict(self.boundary),
            "shots": None if self.shots is None else [start.as_json for start in self.shots],
            "resume": self.resume,
            "overwrite": self.overwrite,
            "seconds": round(self.seconds, 3),
        }
        atomic.write_json(self.folder / JOURNAL_FILE, values)

    def _states_file(self, frames: int) -> Path:
        return self.folder / f"{frames:08d}.states"


def segment_lengths(rate_hz: Fraction) -> SegmentLengths:
    """Return the limits of a segment's length. They depend only on the source, so all runs split it alike."""
    longest = max(_MIN_SEGMENT_FRAMES, min(_MAX_SEGMENT_FRAMES, round(_SEGMENT_S * rate_hz)))
    return SegmentLengths(longest, min_frames=1)  # `--update` can copy only whole segments


def load_journal(folder: Path) -> Journal | None:
    """Load the journal in `folder`, with the fingerprint that it has recorded; None if there is none.

    Raises:
        ConfigError: a newer release has written it.
        OutputError: it is damaged.
    """
    try:
        values = json.loads(atomic.retry_while_held((folder / JOURNAL_FILE).read_bytes))
        if values["version"] > _VERSION or values["made"].get("drawing", 0) > DRAWING_VERSION:
            raise ConfigError(
                f"{folder} holds a stopped run of a newer scenivid: update scenivid, or choose another output"
            )
        values = migrate_journal(values)
        segments = [Segment(**segment) for segment in values["pieces"]]
        boundary = Boundary(**values["at"]) if values["at"] else None
        shots = values.get("shots") and [ShotStart.from_json(start) for start in values["shots"]]
        journal = Journal(folder, values["made"], segments, values["settled"], boundary, shots=shots)
        seconds = float(values["seconds"])
        return replace(journal, resume=values["resume"], overwrite=values["overwrite"], seconds=seconds)
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError, AttributeError) as exc:
        raise DamagedRunError(f"{folder} is damaged: {RESTART_ADVICE} ({exc})") from exc


def read_journal(folder: Path, fingerprint: Fingerprint) -> Journal | None:
    """Load the journal in `folder` for a run that continues it; None if there is none.

    Raises:
        ConfigError: it was written for another source or other settings, or by a newer release.
        OutputError: it is damaged.
    """
    if (journal := load_journal(folder)) is None:
        return None
    if changes := list_changes(journal, fingerprint):
        raise _cannot_resume(*changes)
    for segment in journal.segments:
        if segment.sha256:  # report damage now, not after the rest has been stylized
            read_index(folder, segment)
    return replace(journal, fingerprint=fingerprint)


def list_changes(journal: Journal, fingerprint: Fingerprint) -> list[str]:
    """Describe each change of the source or the settings that prevents a stopped run from continuing."""
    applied_at_end = ["audio"]
    if all(segment.sha256 for segment in journal.segments):  # unlike image files, they hold no metadata
        applied_at_end.append("strip_location")
    return journal.fingerprint.differences(fingerprint, ignored=applied_at_end)


def _cannot_resume(*reasons: str) -> ConfigError:
    return ChangedRunError(f"this can't be resumed: {'; '.join(reasons)}; restore that, or {RESTART_ADVICE}")

"""The work folder of an output: its finished segments, and the journal that records them for `--resume`.

    .out.mp4.work/journal.json       the source, the settings with 'auto' resolved, and the finished segments
                  000000.data …      the encoded segments; or frames/, for an image sequence
                  00000250.states    the state of the stages after that many frames (see `states`)

The folder is next to the output. It is removed when the output is complete, or when a run without `resume` is
interrupted. A run that is killed always leaves it behind.
"""

from __future__ import annotations

import contextlib
import json
import logging
import shutil
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

from scenivid.effects.outcomes import Stored
from scenivid.engine.resume import upgrade
from scenivid.engine.resume.fingerprint import Fingerprint, describe_change
from scenivid.engine.resume.model_files import describe_model_changes
from scenivid.engine.resume.states import load_states, save_states
from scenivid.engine.run_settings import RunSettings
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic, locks
from scenivid.stages.shots import SegmentLengths, States
from scenivid.styles.interface import Stylizer
from scenivid.video.writing.video_track.segments import Segment, WorkDirectory, read_index

SCAN_FOLDER = "look"
"""Subfolder of the work folder that a worker pool uses while it scans the video for cuts."""
_SEGMENT_S = 5
"""Approximate duration of a segment. Longer ones lose more work in an interruption, and shorter ones compress
worse: compared with 10 s, files are 1 to 3 % larger at 5 s, and 4 to 17 % larger at 2 s."""
_MIN_SEGMENT_FRAMES = 48
_MAX_SEGMENT_FRAMES = 600
_PINNED_SETTINGS = ("device", "flow", "engine", "precision", "tile")
_JOURNAL_FILE = "journal.json"
_VERSION = 3
"""Version of the journal format; a run that began with another version can't be resumed."""
_log = logging.getLogger(__name__)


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

    @property
    def frames(self) -> int:
        """Number of finished frames."""
        return 0 if self.boundary is None else self.boundary.frames

    def for_writer(self) -> WorkDirectory:
        """Return what the video writer needs in order to continue after the finished segments."""
        ticks = None if self.boundary is None else self.boundary.ticks
        segments = tuple(self.segments)
        return WorkDirectory(self.folder, segments, self.frames, ticks, self.frames_folder, self.finalize)

    def pin(self, settings: StylizeSettings) -> StylizeSettings:
        """Replace each 'auto' in the settings by the value that it had when the output was started."""
        automatic = [name for name in _PINNED_SETTINGS if getattr(settings, name) == "auto"]
        # A custom stylizer has the engine and precision 'own', which isn't a valid setting.
        pinned = {name: self.resolved[name] for name in automatic if self.resolved.get(name, "own") != "own"}
        if "key_frames" in self.resolved and settings.interpolate == 1:  # a draft chose to interpolate
            pinned["interpolate"] = "auto"
        if self.resolved and settings.tone_map == "auto":
            pinned["tone_map"] = self.resolved.get("tone_map", "standard")
        if settings.inference_size == "auto" and settings.layers == "on" and settings.effects.sky:
            pinned["inference_size"] = upgrade.kept_inference_size(self.resolved)
        return replace(settings, **pinned)

    def keep_order(self, settings: RunSettings) -> RunSettings:
        """Return settings that read image sequences in the order in which the output was started."""
        reading = replace(settings.reading, known_orders=upgrade.kept_orders(self.resolved))
        return replace(settings, reading=reading)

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

    def load_states(self) -> States:
        """Load the state of the stages at the boundary; raise `CheckpointError` if its file is damaged."""
        states: States = () if self.boundary is None else load_states(self._states_file(self.frames))
        return upgrade.upgrade_states(states)

    def add(self, segment: Segment, boundary: Boundary, states: States) -> None:
        """Record a finished segment, the boundary at which it ends, and the state of the stages there.

        Raises:
            OutputError: the folder can't be written, for example because the disk is full.
        """
        with atomic.output_errors(self.folder):
            previous = self.frames
            self.save_boundary(boundary, states)
            self.segments.append(segment)
            self.write()
            if previous:  # only the latest states are ever needed
                self._states_file(previous).unlink(missing_ok=True)

    def save_boundary(self, boundary: Boundary, states: States) -> None:
        """Set the boundary at which the next segment begins, and save the state of the stages there."""
        self.boundary = boundary
        path = self._states_file(boundary.frames)
        save_states(states, path)
        atomic.sync(path)

    def write(self) -> None:
        values = {
            "version": _VERSION,
            "made": vars(self.fingerprint),
            "settled": self.resolved,
            "pieces": [asdict(segment) for segment in self.segments],
            "at": None if self.boundary is None else asdict(self.boundary),
        }
        atomic.write_json(self.folder / _JOURNAL_FILE, values)

    def _states_file(self, frames: int) -> Path:
        return self.folder / f"{frames:08d}.states"


def segment_lengths(rate_hz: Fraction) -> SegmentLengths:
    """Return the limits of a segment's length. They depend only on the source, so all runs split it alike."""
    longest = max(_MIN_SEGMENT_FRAMES, min(_MAX_SEGMENT_FRAMES, round(_SEGMENT_S * rate_hz)))
    return SegmentLengths(longest, max(_MIN_SEGMENT_FRAMES, longest // 4))


@contextlib.contextmanager
def open_journal(
    target: Path, fingerprint: Fingerprint, resume: bool, stylizer: Stylizer | None = None
) -> Iterator[Journal]:
    """Open the work folder of an output, locked against other runs, and remove it at the end.

    Args:
        target: the output path, as `atomic.check_output` returns it.
        resume: continue what an earlier run has left, and keep the folder if this run is interrupted.
        stylizer: the caller's own model, if it replaces the style.

    Raises:
        ConfigError: with `resume`, the earlier run had another source or other settings; its work is kept.
        OutputError: another run has locked the folder, or it can't be written.
    """
    folder = work_folder(target)
    with contextlib.ExitStack() as stack:
        with atomic.output_errors(target):
            if not stack.enter_context(locks.hold(folder.with_suffix(".lock"))):
                raise OutputError(f"another run is writing {target}: wait for it, or choose another name")
            continues = resume and not _is_outdated(target, fingerprint, stylizer)
            journal = read_journal(folder, fingerprint) if continues else None
            if journal is None:
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir()
                journal = Journal(folder, fingerprint)
            for temporary in folder.glob(".*.part"):
                temporary.unlink()
            if not resume:
                atomic.remove_at_exit(folder)
        try:
            yield journal
        except BaseException:
            if not (resume and (journal.segments or journal.started)):
                atomic.discard(folder)
            raise
        atomic.discard(folder)


def work_folder(target: Path) -> Path:
    return atomic.hidden_sibling(target, "work")


def has_unfinished_parts(output: Path) -> bool:
    """Whether a worker pool has started this output and not finished it."""
    target = output.resolve() if output.is_symlink() else output
    return (work_folder(target) / SCAN_FOLDER).is_dir()


def count_finished_frames(target: Path) -> int:
    """Count the frames of `target` that an interrupted run has finished, summed over all its workers."""
    journals = (_read_values(path.parent) for path in work_folder(target).rglob(_JOURNAL_FILE))
    return sum(segment["frames"] for journal in journals for segment in journal["pieces"])


def interrupted_fingerprint(target: Path) -> Fingerprint | None:
    """Return the recorded source and settings of an interrupted run for `target`; None if there is none."""
    try:
        return Fingerprint(**_read_values(work_folder(target))["made"])
    except (OSError, ValueError, TypeError, KeyError):
        return None  # `read_journal` reports any damage


def read_journal(folder: Path, fingerprint: Fingerprint) -> Journal | None:
    """Read the progress that an earlier run has saved in the work folder `folder`; None if there is none.

    Raises:
        ConfigError: it was written for another source or other settings.
        OutputError: it is damaged.
    """
    try:
        values = _read_values(folder)
        if (version := values["version"]) != _VERSION:
            raise _cannot_resume(f"the output was started by another version of scenivid ({version})")
        previous = upgrade.upgrade_fingerprint(Fingerprint(**values["made"]), fingerprint)
        segments = [Segment(**segment) for segment in values["pieces"]]
        resolved = dict(values["settled"])
        boundary = Boundary(**values["at"]) if values["at"] else None
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as exc:
        raise OutputError(f"{folder} is damaged: begin again without --resume ({exc})") from exc
    applied_at_end = ["audio"]
    if all(segment.sha256 for segment in segments):  # encoded segments hold no metadata, unlike image files
        applied_at_end.append("strip_location")
    if changes := previous.differences(fingerprint, ignored=applied_at_end):
        raise _cannot_resume(*changes)
    for segment in segments:
        if segment.sha256:  # report damage now, not after the rest has been stylized
            read_index(folder, segment)
    return Journal(folder, fingerprint, segments, resolved, boundary)


def _is_outdated(target: Path, current: Fingerprint, stylizer: Stylizer | None) -> bool:
    """Whether the finished segments must be rendered again; if so, a warning says why."""
    previous = interrupted_fingerprint(target)
    if previous is None or not (feature := upgrade.find_outdated_feature(previous, current, stylizer)):
        return False
    _log.warning(
        "%s was started by an earlier release, which %s differently: "
        "rendering again from the start, so that it has one consistent look",
        target.name,
        feature,
    )
    return True


def _read_values(folder: Path) -> Any:
    values = json.loads((folder / _JOURNAL_FILE).read_text(encoding="utf-8"))
    return upgrade.upgrade_journal(values) if values["version"] == _VERSION else values


def _cannot_resume(*reasons: str) -> ConfigError:
    return ConfigError(
        f"this can't be resumed: {'; '.join(reasons)}; restore that, or begin again without --resume (the "
        "unfinished output is then deleted)"
    )

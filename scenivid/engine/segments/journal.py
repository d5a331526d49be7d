"""The work folder of an output: the pieces that a run has finished, and the journal for resuming it.

    .out.mp4.work/journal.json       what is made from what and how, what 'auto' became, the finished pieces
                  000000.data …      encoded picture (`writing.picture.pieces`); or frames/, for a folder
                  00000250.states    what the stages remember after so many frames (`states`)

It lies beside the output and is removed when the output is complete, or when a run is stopped without
`resume`. A run that is killed always leaves it.
"""

from __future__ import annotations

import contextlib
import json
import logging
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

from scenivid.effects.outcomes import Stored
from scenivid.engine.fingerprint import Fingerprint
from scenivid.engine.segments.keyframed import cannot_continue
from scenivid.engine.segments.states import load_states, save_states
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic, locks
from scenivid.stages.shots import SegmentLengths, States
from scenivid.video.open import probe
from scenivid.video.writing.video_track.segments import Segment, WorkDirectory, read_index, sync

_SECONDS = 5
"""Seconds of film in a piece, about: longer ones lose more when a run is stopped, shorter ones compress
worse (1 to 3 % than those of 10 s; of 2 s, 4 to 17 %)."""
_FEWEST, _MOST = 48, 600
"""Least and most frames of a piece, whatever the frame rate."""
_PINNED = ("device", "flow", "engine", "precision", "tile")
SCAN_FOLDER = "look"
"""Folder in the work folder where a pool scans the video for cuts."""
_JOURNAL = "journal.json"
_VERSION = 3
"""Version of the journal; a run that another version began can't be resumed."""
_DRAWING = 2
"""Version of the code that draws effects. Journals without one are of version 1."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Boundary:
    """A place between two frames from which a run can be resumed."""

    frames: int
    """How many frames come before it."""
    last: str
    """When the last of them begins in the source: seconds, as a fraction."""
    mark: int
    """Checksum of that frame as decoded; see `shots.frame_checksum`."""
    seeks: bool
    """Whether a reader may begin there."""
    ticks: Mapping[str, Any]
    """See `WorkDirectory.ticks`."""
    notes: tuple[str, ...] = ()
    """Remarks that the user was given on the frames before it."""
    outcomes: Stored | None = None
    """What the effects did in those frames; None in the journals of releases that didn't record it."""


@dataclass
class Journal:
    """One run's work folder. A piece that was added survives a crash."""

    folder: Path
    made: Fingerprint
    pieces: list[Segment] = field(default_factory=list)
    settled: dict[str, Any] = field(default_factory=dict)
    """The values that 'auto' was given when the output was begun."""
    at: Boundary | None = None
    """Where the next piece begins; None for the beginning of the source."""
    whole: bool = True
    """Whether the pieces are joined to the output here; if not, only pieces are made."""
    frames_folder: Path | None = None
    """See `WorkDirectory`."""
    begun: bool = False
    """Whether there is something worth keeping besides the pieces."""

    @property
    def frames(self) -> int:
        """How many frames are done."""
        return 0 if self.at is None else self.at.frames

    @property
    def place(self) -> WorkDirectory:
        """The folder as the writer wants it."""
        ticks = None if self.at is None else self.at.ticks
        return WorkDirectory(
            self.folder, tuple(self.pieces), self.frames, ticks, self.frames_folder, self.whole
        )

    def pin(self, settings: StylizeSettings) -> StylizeSettings:
        """The settings, with every 'auto' replaced by its value when the output was begun."""
        known = {name: self.settled[name] for name in _PINNED if name in self.settled}
        for name in ("engine", "precision"):
            if known.get(name) == "own":  # of a stylizer of the caller's, say: none that could be asked for
                del known[name]
        return replace(settings, **{name: value for name, value in known.items() if _is_auto(settings, name)})

    def record_resolved(self, settled: Mapping[str, Any]) -> None:
        """Record the values that 'auto' was given, or check them against those of the run being resumed.

        Raises:
            ConfigError: they differ; the message says in what.
        """
        if not self.settled:
            self.settled = dict(settled)
            return
        names = sorted(self.settled.keys() | settled.keys())
        changed = [
            f"{name} was {self.settled.get(name)}, is now {settled.get(name)}"
            for name in names
            if self.settled.get(name) != settled.get(name)
        ]
        if changed:
            raise _other(changed)

    def states(self) -> States:
        """The state of the stages from which the run continues.

        Raises:
            CheckpointError: the file is damaged.
        """
        states: States = () if self.at is None else load_states(self._states(self.frames))
        return states

    def add(self, piece: Segment, at: Boundary, states: States) -> None:
        """Add a finished piece, the boundary at which it ends, and the state of the stages there.

        Raises:
            OutputError: the disk is full, or the like.
        """
        with atomic.output_errors(self.folder):
            before = self.frames
            self.keep(at, states)
            self.pieces.append(piece)
            self.write()
            if before:  # only the last are ever needed
                self._states(before).unlink(missing_ok=True)

    def keep(self, at: Boundary, states: States) -> None:
        """Let the next piece begin there."""
        self.at = at
        path = self._states(at.frames)
        save_states(states, path)
        atomic.sync(path)

    def _states(self, frames: int) -> Path:
        return self.folder / f"{frames:08d}.states"

    def write(self) -> None:
        """Write the journal."""
        values = {
            "version": _VERSION,
            "drawing": _DRAWING,
            "made": vars(self.made),
            "settled": self.settled,
            "pieces": [asdict(piece) for piece in self.pieces],
            "at": None if self.at is None else asdict(self.at),
        }
        part = self.folder / f"{_JOURNAL}.part"
        with part.open("w", encoding="utf-8") as file:
            json.dump(values, file)
            sync(file)
        part.replace(self.folder / _JOURNAL)


def _is_auto(settings: StylizeSettings, name: str) -> bool:
    return getattr(settings, name, None) == "auto"


def segment_lengths(rate_hz: Fraction) -> SegmentLengths:
    """Length of the pieces. It depends on the source alone, so that every run cuts alike."""
    most = max(_FEWEST, min(_MOST, round(_SECONDS * rate_hz)))
    return SegmentLengths(most, max(_FEWEST, most // 4))


@contextlib.contextmanager
def open_journal(target: Path, made: Fingerprint, resume: bool) -> Iterator[Journal]:
    """The work folder of `target`, locked against other runs and removed at the end.

    Args:
        target: where the result goes, as `atomic.check_output` says.
        made: what the result is made from, and how.
        resume: continue what an earlier run left there, and keep it if this run is stopped.

    Raises:
        ConfigError: with `resume`, the earlier run had another source or other settings; nothing is lost.
        OutputError: another run holds the folder, or the system refuses.
    """
    folder = work_folder(target)
    with contextlib.ExitStack() as stack:
        with atomic.output_errors(target):
            if not stack.enter_context(locks.hold(folder.with_suffix(".lock"))):
                raise OutputError(f"another run is writing {target}: wait for it, or choose another name")
            outdated = _outdated(target, made) if resume else None
            if outdated:
                _log.warning(
                    "%s was started by an earlier release, which %s differently: "
                    "rendering again from the start, so that it has one consistent look",
                    target.name,
                    outdated,
                )
            work = read_journal(folder, made) if resume and not outdated else None
            if work is None:
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir()
                work = Journal(folder, made)
            for part in folder.glob(".*.part"):
                part.unlink()
            if not resume:
                atomic.remove_at_exit(folder)
        keep = False
        try:
            yield work
        except BaseException:
            keep = resume and (bool(work.pieces) or work.begun)
            raise
        finally:
            if not keep:
                atomic.discard(folder)


def _outdated(target: Path, made: Fingerprint) -> str | None:
    """What the release that began an interrupted run did in a way that this one can't continue."""
    if (before := interrupted_fingerprint(target)) is None:
        return None
    if cannot_continue(before, made):
        return "propagated keyframes"
    journal = json.loads((work_folder(target) / _JOURNAL).read_text(encoding="utf-8"))
    if journal.get("drawing") == _DRAWING:
        return None
    used = {
        name
        for name in ("faces", "only", "sky", "textures")
        if before.settings.get(name) and made.settings.get(name)
    }
    if used & {"faces", "only"}:
        return "found and drew people"
    return "drew on non-square pixels" if used and probe(made.source).sample_aspect != 1 else None


def work_folder(target: Path) -> Path:
    """Where the work on `target` lies."""
    return atomic.hidden_sibling(target, "work")


def has_unfinished_parts(output: Path) -> bool:
    """Whether a pool has begun this output and not finished it."""
    target = output.resolve() if output.is_symlink() else output
    return (work_folder(target) / SCAN_FOLDER).is_dir()


def count_finished_frames(target: Path) -> int:
    """How many frames of `target` an interrupted run has left finished, by one process or by many."""
    journals = (json.loads(path.read_text(encoding="utf-8")) for path in work_folder(target).rglob(_JOURNAL))
    return sum(piece["frames"] for journal in journals for piece in journal["pieces"])


def interrupted_fingerprint(target: Path) -> Fingerprint | None:
    """Fingerprint of the interrupted run that left work for `target`; None if there is none."""
    try:
        return Fingerprint(**json.loads((work_folder(target) / _JOURNAL).read_text(encoding="utf-8"))["made"])
    except (OSError, ValueError, TypeError, KeyError):
        return None  # `read_journal` says what is wrong with it


def read_journal(folder: Path, made: Fingerprint) -> Journal | None:
    """The work saved in `folder`, or None if there is none.

    Raises:
        ConfigError: it has another source or other settings.
        OutputError: it is damaged.
    """
    try:
        values = json.loads((folder / _JOURNAL).read_text(encoding="utf-8"))
        if values["version"] != _VERSION:
            raise _other([f"the output was started by another version of scenivid ({values['version']})"])
        before = Fingerprint(**values["made"])
        pieces = [Segment(**piece) for piece in values["pieces"]]
        settled = dict(values["settled"])
        if settled.get("engine") == "onnx":  # which runs no lite networks any more
            settled["engine"] = "openvino"
        at = Boundary(**values["at"]) if values["at"] else None
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as exc:
        raise OutputError(f"{folder} is damaged: begin again without --resume ({exc})") from exc
    if all(piece.sha256 for piece in pieces):  # encoded segments hold no metadata, unlike image files
        now = made.settings.get("strip_location", False)
        before = replace(before, settings={**before.settings, "strip_location": now})
    changed = before.differences(made)
    if changed:
        raise _other(changed)
    for piece in pieces:
        if piece.sha256:  # better told now than when the rest is painted
            read_index(folder, piece)
    return Journal(folder, made, pieces, settled, at)


def _other(changed: Sequence[str]) -> ConfigError:
    return ConfigError(
        f"this can't be resumed: {'; '.join(changed)}; restore that, or begin again without --resume (the "
        "unfinished output is then deleted)"
    )

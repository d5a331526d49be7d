"""The tasks for one film: find where it can be divided, make a part, join the parts."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from scenivid.cluster.tasks import WorkerContext
from scenivid.effects.outcomes import Outcomes
from scenivid.engine.fingerprint import Fingerprint
from scenivid.engine.run import resolved
from scenivid.engine.segments.journal import SCAN_FOLDER, Boundary, Journal, read_journal
from scenivid.engine.session import Session
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.video.writing.video_track.segments import sync

_PLAN = "plan.json"
_FRAMES = "frames"


@dataclass(frozen=True)
class Film:
    """One output to be made in parts, all kept in its work folder."""

    source: Path
    output: Path
    settings: StylizeSettings
    folder: Path
    """The work folder; in it, one folder for each part but the first, named by its first frame."""
    made: Fingerprint

    def place(self, first: int) -> str:
        """Folder of the part that begins with frame `first`, below the work folder."""
        return f"{first:08d}" if first else ""


@dataclass(frozen=True)
class Plan:
    """Where a film is divided."""

    firsts: tuple[int, ...]
    """First frame of each part; the first is 0."""
    end: Boundary
    notes: tuple[str, ...]
    """Notes on the source."""
    lost: int
    """Frames lost to damage."""


@dataclass(frozen=True)
class Begun:
    """Message: the output is open, and every 'auto' has its value."""

    settled: dict[str, Any]
    divisible: bool
    """Whether it can be made in parts at all."""
    why: str = ""
    """Why it can't."""
    expected: int | None = None
    """Frames."""


@dataclass(frozen=True)
class Found:
    """Message: the next part begins with this frame."""

    first: int


@dataclass(frozen=True)
class Ended:
    """Message: the whole film has been looked at."""

    frames: int


@dataclass(frozen=True)
class Part:
    """A part that is made."""

    frames: int
    notes: tuple[str, ...]
    lost: int
    seconds: dict[str, float]
    """Seconds by stage."""
    settings: dict[str, Any]
    """The settings as they were resolved."""


class _InOneGo(Exception):
    """Leaves a session whose output can't be made in parts: left as usual, its writer would finish it."""


def scan(context: WorkerContext, film: Film, done: int) -> Plan | None:
    """Find where the film can be divided, and write it down; None where it can't be made in parts.

    Args:
        done: frames at the beginning that an earlier run has made; they aren't divided.
    """
    scratch = film.folder / SCAN_FOLDER
    with atomic.output_errors(film.folder):
        scratch.mkdir(exist_ok=True)
    begun = read_journal(film.folder, film.made)  # what 'auto' became holds for a look that is taken up, too
    settled = {} if begun is None else begun.settled
    work = Journal(scratch, film.made, settled=settled, whole=False, frames_folder=film.folder / _FRAMES)
    firsts = [0]
    plan: Plan | None = None
    with (
        suppress(_InOneGo),
        Session(film.source, film.output, film.settings, work, cache=context.loaded) as session,
    ):
        divisible = session.writer.restartable
        why = "" if divisible else f"{film.output.suffix} can't be encoded in segments with this encoder"
        context.tell(Begun(work.settled, divisible, why, session.expected))
        if not divisible:
            raise _InOneGo
        shots = session.look()
        while True:
            try:
                shot = next(shots)
            except StopIteration as stop:
                end: Boundary = stop.value
                break
            if shot.at.frames <= done or not shot.at.seeks:
                continue
            first = shot.at.frames
            folder = film.folder / film.place(first)
            with atomic.output_errors(folder):
                if read_journal(folder, film.made) is None:
                    folder.mkdir(exist_ok=True)
                    part = Journal(folder, film.made, settled=work.settled)
                    part.keep(replace(shot.at, notes=()), shot.states)
                    part.write()
            firsts.append(first)
            context.tell(Found(first))
        plan = Plan(tuple(firsts), end, end.notes, session.lost)
    if plan is None:
        return None
    write_plan(film, plan)
    context.tell(Ended(plan.end.frames))
    return plan


def make(context: WorkerContext, film: Film, first: int, stop: int | None, finish: bool) -> Part:
    """Make the frames from `first` up to `stop`, as far as they aren't there yet.

    Args:
        stop: None for all that there are.
        finish: these frames are the whole film, so finish the output too.
    """
    work = read_journal(film.folder / film.place(first), film.made)
    if work is None:
        raise OutputError(
            f"the work folder {film.folder} has disappeared: is it on a disk that all workers share?"
        )
    work.whole, work.frames_folder = finish, film.folder / _FRAMES
    before = work.frames
    with Session(film.source, film.output, film.settings, work, cache=context.loaded) as session:
        context.tell(before - first)
        done = session.make(
            None if stop is None else stop - before, lambda done, _: context.tell(done - first)
        )
    return _part(session, done)


def join(context: WorkerContext, film: Film, plan: Plan) -> Part:
    """Join all parts to the output."""
    pieces = []
    settled: dict[str, Any] = {}
    outcomes = Outcomes()
    for first in plan.firsts:
        part = read_journal(film.folder / film.place(first), film.made)
        assert part is not None, "every part is made"
        pieces += [replace(piece, place=film.place(first)) for piece in part.pieces]
        settled = part.settled
        outcomes.merge(part.at.outcomes if part.at else None)
    work = Journal(film.folder, film.made, pieces, settled, frames_folder=film.folder / _FRAMES)
    with atomic.output_errors(film.folder):
        work.keep(replace(plan.end, outcomes=outcomes.stored()), ())
    with Session(film.source, film.output, film.settings, work, cache=context.loaded) as session:
        session.make(0)
    return _part(session, plan.end.frames)


def read_plan(film: Film) -> Plan | None:
    """The saved plan, if the film was looked at to its end.

    Raises:
        OutputError: it is damaged.
    """
    try:
        values = json.loads((film.folder / _PLAN).read_text(encoding="utf-8"))
        end = Boundary(**{**values["end"], "notes": tuple(values["end"]["notes"])})
        return Plan(tuple(values["firsts"]), end, tuple(values["notes"]), values["lost"])
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as exc:
        raise OutputError(f"{film.folder} is damaged: begin again without --resume ({exc})") from exc


def write_plan(film: Film, plan: Plan) -> None:
    """Save the plan."""
    part = film.folder / f"{_PLAN}.part"
    with atomic.output_errors(film.folder):
        with part.open("w", encoding="utf-8") as file:
            json.dump(asdict(plan), file)
            sync(file)
        part.replace(film.folder / _PLAN)


def done_in(film: Film, first: int) -> int:
    """The frame up to which the part that begins with `first` is made."""
    work = read_journal(film.folder / film.place(first), film.made)
    return first if work is None else max(first, work.frames)


def _part(session: Session, frames: int) -> Part:
    return Part(frames, tuple(session.notes), session.lost, session.watch.seconds(), resolved(session))

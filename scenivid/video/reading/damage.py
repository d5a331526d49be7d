"""Damage that shows in a file before any frame is decoded."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from math import floor
from pathlib import Path

from scenivid.errors import InputError
from scenivid.video.info import VideoInfo
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.reading.timestamps.presentation import find_gaps
from scenivid.video.reading.timestamps.timeline import Timeline, format_seconds

_HOLDING = ("mov,", "gif", "apng", "webp", "jpegxl", "matroska,", "nut", "flv")
"""Containers in which a frame may be held for longer: a gap in their times proves nothing alone."""

_NEARLY = Fraction(1, 5)
"""Share of a frame by which its end may be off, since times are rounded."""


def report_damage(
    info: VideoInfo,
    timeline: Timeline,
    window: range,
    start: Fraction | None,
    duration: Fraction | None,
    how: ReadSettings,
    findings: ReadDiagnostics,
) -> None:
    """Report to `findings` what is damaged or missing in the part that will be read.

    Raises:
        InputError: the data end early or a packet can't be decoded, and `how` doesn't pass over it; or any
            damage where `how` is strict.
    """
    end = timeline.seconds(len(timeline))
    to_the_end = duration is None or (start or 0) + duration > end
    texts = []
    if timeline.incomplete and to_the_end:
        texts.append(_cut_short(info, timeline, end, how))
    failed = [index for index in timeline.failures if index >= window.start]
    if not to_the_end:
        failed = [index for index in failed if index < window.stop]
    if failed:
        texts.append(_failing(info, timeline, failed, how))
    if not window:
        return
    first, last = timeline.pts[window.start], timeline.pts[window.stop - 1]
    marked = sum(first <= time <= last for time in timeline.marked)
    kind = info.container.partition(",")[0]
    if marked:
        texts.append(f"data are missing in {marked} packet{'s' if marked > 1 else ''}")
    if timeline.wild:
        texts.append(f"{timeline.wild} timestamps are invalid and were regenerated")
    if not timeline.structure.whole:
        texts.append(f"the structure of the {kind} file is broken")
    elif not timeline.structure.closed and not timeline.incomplete and to_the_end:
        texts.append(f"the {kind} file is truncated")
    lost = max(len(failed), (timeline.structure.listed or 0) - len(timeline) if to_the_end else 0)
    if timeline.announced and to_the_end:
        lost = max(lost, timeline.announced - len(timeline))
        if not timeline.incomplete and timeline.announced > len(timeline) + len(failed):
            texts.append(f"{len(timeline)} of the {timeline.announced} frames announced are there")
    if texts or not info.container.startswith(_HOLDING):
        lost = max(
            lost, _missing(timeline, window, texts) + (_tail(info, timeline) if texts and to_the_end else 0)
        )
    for text in texts:
        findings.damage(text, lost)
        lost = 0


def _missing(timeline: Timeline, window: range, texts: list[str]) -> int:
    """Frames that have room in gaps of the times, which are added to `texts`."""
    found = find_gaps(timeline.pts[window.start : window.stop], timeline.time_base)
    lost = sum(gap.frames for gap in found)
    if lost:
        at = format_seconds(timeline.seconds(window.start + found[0].index - 1))
        places = "a gap" if len(found) == 1 else f"{len(found)} gaps"
        frames = "1 frame" if lost == 1 else f"{lost} frames"
        texts.append(f"{places} in the timestamps, the first after {at} s: {frames} missing")
    return lost


def _tail(info: VideoInfo, timeline: Timeline) -> int:
    """Frames between the last one and the end that the header announces."""
    if timeline.announced_end is None:
        return 0
    missing = (timeline.announced_end - timeline.seconds(len(timeline))) * info.rate_hz
    return max(0, floor(missing + _NEARLY))  # the sound may end a little later than the picture


def _cut_short(info: VideoInfo, timeline: Timeline, end: Fraction, how: ReadSettings) -> str:
    announced = f" of the {timeline.announced} frames announced" if timeline.announced else " frames"
    text = f"the data end after {len(timeline)}{announced}"
    if how.on_error == "stop":
        raise InputError(
            f"{info.path}: incomplete: {text};"
            f" add --duration {format_seconds(end)} (or --on-error skip) to use what there is"
        )
    return text


def _failing(info: VideoInfo, timeline: Timeline, failed: list[int], how: ReadSettings) -> str:
    at = format_seconds(timeline.seconds(min(failed[0], len(timeline))))
    packets = "a packet" if len(failed) == 1 else f"{len(failed)} packets"
    text = f"{packets} can't be decoded, the first at {at} s"
    if how.on_error == "stop":
        before = f"add --duration {at}, or " if failed[0] else ""
        raise InputError(
            f"{info.path}: damaged: {text}; {before}pass over what is damaged with --on-error skip"
        )
    return text


try:
    import fcntl
except ImportError:  # Windows
    fcntl = None  # type: ignore[assignment]

_PATIENCE = 5.0
"""Seconds within which a running recorder must have written again: most write every second or two."""


@dataclass(frozen=True)
class FileState:
    """What changes when a file does."""

    size: int
    changed_ns: int
    number: int
    """Inode of the file: differs if another file has taken its name."""

    @classmethod
    def of(cls, path: Path) -> FileState | None:
        """The state of the file at `path`; None if it is gone."""
        try:
            about = path.stat()
        except OSError:
            return None
        return cls(about.st_size, about.st_mtime_ns, about.st_ino)


def report_changes(
    path: Path,
    before: FileState | None,
    frames: int | None,
    count: Callable[[], int],
    findings: ReadDiagnostics,
) -> None:
    """Report to `findings` if a file has changed since it was opened.

    Args:
        path: the file.
        before: its state then.
        frames: how many it held then; None where it wasn't read to its end: what came since is no loss.
        count: counts the frames that it holds now.

    Raises:
        InputError: it has changed, and losses are errors.
    """
    now = FileState.of(path)
    if now == before and frames is not None and _is_written(path):  # in larger pieces than were waited for
        end = time.monotonic() + _PATIENCE
        while now == before and time.monotonic() < end:
            time.sleep(0.05)
            now = FileState.of(path)
    if now is None or before is None or now == before:
        return
    if now.number != before.number or now.size <= before.size:
        done = "replaced" if now.number != before.number else "changed"
        findings.loss(
            f"the file was {done} while it was being read, so the result may mix both versions: run again"
        )
    elif frames is not None:
        try:
            more = count() - frames
        except InputError:  # it is being written
            more = 1
        if more > 0:
            held = "1 more frame is" if more == 1 else f"{more} more frames are"
            findings.loss(f"the file grew while it was being read: {held} in it now; run again", more)


def _is_written(path: Path) -> bool:
    """Whether a program has the file open for writing, where the system can tell.

    Linux refuses a lease for reading then (fcntl(2), F_SETLEASE).
    """
    if not hasattr(fcntl, "F_SETLEASE"):
        return False
    try:
        file = os.open(path, os.O_RDONLY)
    except OSError:
        return False
    try:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # ignored; the usual one would end this program
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except BlockingIOError:
        return True
    except OSError:  # somebody else's file, or a disk without leases
        return False
    finally:
        os.close(file)
    return False

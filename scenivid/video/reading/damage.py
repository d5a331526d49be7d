"""Reporting damage that is known before decoding, and changes to a file while it is read."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from math import floor
from pathlib import Path

from scenivid.errors import InputError, count_noun
from scenivid.video.info import VideoInfo
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.reading.timestamps.presentation import find_gaps
from scenivid.video.reading.timestamps.timeline import Timeline, advise_duration, format_seconds

try:
    import fcntl
except ImportError:  # Windows
    fcntl = None  # type: ignore[assignment]

_VARIABLE_DURATION = ("mov,", "gif", "apng", "webp", "jpegxl", "matroska,", "nut", "flv")
"""Containers that can hold a frame for longer, so that a timestamp gap alone doesn't prove a loss."""

_ROUNDING_FRAMES = Fraction(1, 5)
"""The fraction of a frame by which rounding may shift the end time."""


def report_damage(
    info: VideoInfo,
    timeline: Timeline,
    window: range,
    start: Fraction | None,
    duration: Fraction | None,
    settings: ReadSettings,
    diagnostics: ReadDiagnostics,
) -> None:
    """Report damaged or missing data that affects the frames whose indices are in `window`.

    Raises:
        InputError: the file is truncated or a packet can't be decoded, and `on_error` is 'stop'; or there is
            any damage in strict mode.
    """
    end = timeline.seconds(len(timeline))
    to_the_end = duration is None or (start or 0) + duration > end
    messages = []
    failed = [index for index in timeline.failures if index >= window.start]
    if not to_the_end:
        failed = [index for index in failed if index < window.stop]
    advice = advise_duration(timeline.seconds(min([*failed, len(timeline)])), start)
    if timeline.incomplete and to_the_end:
        messages.append(_truncation_message(info, timeline, advice, settings))
    if failed:
        messages.append(_failure_message(info, timeline, failed, advice, settings))
    if not window:
        return
    first, last = timeline.pts[window.start], timeline.pts[window.stop - 1]
    corrupt = sum(first <= time <= last for time in timeline.corrupt)
    kind = info.container.partition(",")[0]
    if corrupt:
        messages.append(f"data are missing in {count_noun(corrupt, 'packet')}")
    if timeline.invalid_timestamps:
        messages.append(f"{timeline.invalid_timestamps} timestamps are invalid and were regenerated")
    if not timeline.integrity.intact:
        messages.append(f"the structure of the {kind} file is broken")
    elif not timeline.integrity.closed and not timeline.incomplete and to_the_end:
        messages.append(f"the {kind} file is truncated")
    lost = max(len(failed), (timeline.integrity.indexed_frames or 0) - len(timeline) if to_the_end else 0)
    if timeline.announced and to_the_end:
        lost = max(lost, timeline.announced - len(timeline))
        if not timeline.incomplete and timeline.announced > len(timeline) + len(failed):
            messages.append(f"{len(timeline)} of the {timeline.announced} frames announced are there")
    if messages or not info.container.startswith(_VARIABLE_DURATION):
        in_gaps = _count_gap_frames(timeline, window, messages)
        lost = max(lost, in_gaps + (_count_missing_tail(info, timeline) if messages and to_the_end else 0))
    for message in messages:
        diagnostics.damage(message, lost)
        lost = 0


def _count_gap_frames(timeline: Timeline, window: range, messages: list[str]) -> int:
    """Count the frames that fit into timestamp gaps, and describe the gaps in `messages`."""
    gaps = find_gaps(timeline.pts[window.start : window.stop], timeline.time_base)
    lost = sum(gap.frames for gap in gaps)
    if lost:
        at = format_seconds(timeline.seconds(window.start + gaps[0].index - 1))
        gap_count = "a gap" if len(gaps) == 1 else f"{len(gaps)} gaps"
        frames = count_noun(lost, "frame")
        messages.append(f"{gap_count} in the timestamps, the first after {at} s: {frames} missing")
    return lost


def _count_missing_tail(info: VideoInfo, timeline: Timeline) -> int:
    """Count the frames that are missing between the last one and the end time in the file's header."""
    if timeline.announced_end is None:
        return 0
    missing = (timeline.announced_end - timeline.seconds(len(timeline))) * info.rate_hz
    return max(0, floor(missing + _ROUNDING_FRAMES))  # the audio may end a little after the video


def _truncation_message(info: VideoInfo, timeline: Timeline, advice: str, settings: ReadSettings) -> str:
    announced = f" of the {timeline.announced} frames announced" if timeline.announced else " frames"
    message = f"the data end after {len(timeline)}{announced}"
    if settings.on_error == "stop":
        options = f"{advice} (or --on-error skip)" if advice else "start earlier, with --on-error skip,"
        raise InputError(f"{info.path}: incomplete: {message}; {options} to use what there is")
    return message


def _failure_message(
    info: VideoInfo, timeline: Timeline, failed: list[int], advice: str, settings: ReadSettings
) -> str:
    at = format_seconds(timeline.seconds(min(failed[0], len(timeline))))
    packets = "a packet" if len(failed) == 1 else f"{len(failed)} packets"
    message = f"{packets} can't be decoded, the first at {at} s"
    if settings.on_error == "stop":
        before = f"{advice}, or " if advice else ""
        raise InputError(
            f"{info.path}: damaged: {message}; {before}pass over what is damaged with --on-error skip"
        )
    return message


_WRITE_TIMEOUT_S = 5.0
"""Seconds within which a running recorder must have written again: most write every second or two."""


@dataclass(frozen=True)
class FileState:
    """The file attributes that reveal a modification."""

    size: int
    mtime_ns: int
    inode: int
    """Differs if another file has taken the name."""

    @classmethod
    def of(cls, path: Path) -> FileState | None:
        """The state of the file at `path`; None if it is gone."""
        try:
            stat = path.stat()
        except OSError:
            return None
        return cls(stat.st_size, stat.st_mtime_ns, stat.st_ino)


def report_changes(
    path: Path,
    before: FileState | None,
    frames: int | None,
    count_frames: Callable[[], int],
    diagnostics: ReadDiagnostics,
) -> None:
    """Report a file that has changed since it was opened, such as a running recording or download.

    Args:
        before: its state when it was opened.
        frames: its frame count at that time; None if it wasn't read to the end, so that growth is no loss.
        count_frames: counts the frames that it has now.

    Raises:
        InputError: it has changed, in strict mode.
    """
    now = FileState.of(path)
    if now == before and frames is not None and _is_open_for_writing(path):  # wait for its next write
        end = time.monotonic() + _WRITE_TIMEOUT_S
        while now == before and time.monotonic() < end:
            time.sleep(0.05)
            now = FileState.of(path)
    if now is None or before is None or now == before:
        return
    if now.inode != before.inode or now.size <= before.size:
        verb = "replaced" if now.inode != before.inode else "changed"
        diagnostics.loss(
            f"the file was {verb} while it was being read, so the result may mix both versions: run again"
        )
    elif frames is not None:
        try:
            added = count_frames() - frames
        except InputError:  # it is being written
            added = 1
        if added > 0:
            amount = "1 more frame is" if added == 1 else f"{added} more frames are"
            diagnostics.loss(f"the file grew while it was being read: {amount} in it now; run again", added)


def _is_open_for_writing(path: Path) -> bool:
    """Whether another program has the file open for writing; False where that can't be detected.

    Linux refuses a read lease on such a file (fcntl(2), F_SETLEASE).
    """
    if not hasattr(fcntl, "F_SETLEASE"):
        return False
    try:
        file = os.open(path, os.O_RDONLY)
    except OSError:
        return False
    try:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # ignored; the default SIGIO would be fatal
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except BlockingIOError:
        return True
    except OSError:  # somebody else's file, or a disk without leases
        return False
    finally:
        os.close(file)
    return False

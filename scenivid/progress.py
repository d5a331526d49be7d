"""Tracks the progress of a run, for progress bars, log lines and front ends.

meter = Meter(show, unit="frames", files=3)
update = meter.begin("clip.mp4", file=2)   # a callback for `stylize`: (done, expected or None)
update(8, 240)                             # calls show(ProgressState(...))
meter.end()
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import asdict, dataclass, replace
from typing import Any

from scenivid.errors import count_noun

_WINDOW_S = 15.0
"""Window over which the rate is averaged: long enough to be stable, short enough to follow a change."""
_WARM_UP_INTERVALS = 3
"""No rate is reported before this many times the longest update interval; it is then within a third."""
_MIN_WARM_UP_S = 1.0
"""Minimum time before a rate is reported, because the first units may arrive in a burst."""


@dataclass(frozen=True)
class ProgressState:
    """Progress of the current file and of the whole run."""

    name: str
    """What is being processed: a file, a training program."""
    unit: str
    """What is counted: "frames", "steps", …"""
    done: int
    total: int | None
    """Number of units expected; None if unknown."""
    rate: float | None
    """Recent rate in units per second; None at the beginning."""
    eta_seconds: float | None
    """Seconds left for the current file."""
    seconds: float
    """Seconds since the current file began."""
    file: int = 1
    """Number of the current file, from 1."""
    files: int = 1
    whole_eta_seconds: float | None = None
    """Seconds left for all files, if the remaining ones take as long as the finished ones."""
    finished: bool = False
    fraction: float | None = None
    """For a run of several steps, its finished part, 0 to 1. The times then cover all steps."""

    def as_json(self) -> dict[str, Any]:
        """The fields as a dict, with floats rounded to three decimals."""
        items = asdict(self).items()
        return {name: round(value, 3) if isinstance(value, float) else value for name, value in items}

    def line(self) -> str:
        """Format a log line: `[2/3] clip.mp4: 120 of 240 frames, 8.0 frames/s, 0:15 left, 1:02 in total`."""
        prefix = f"[{self.file}/{self.files}] " if self.files > 1 else ""
        total = f" of {self.total}" if self.total is not None else ""
        singular = (self.done if self.total is None else self.total) == 1 and self.unit != "s"
        unit = self.unit.removesuffix("s") if singular else self.unit
        parts = [f"{prefix}{self.name}: {self.done}{total} {unit}"]
        if self.rate is not None and self.unit != "s" and self.total != 1:  # s/s is meaningless
            parts.append(f"{self.rate:.{1 if self.rate >= 1 else 3}f} {self.unit}/s")
        if self.finished:
            parts.append(f"done in {_format_clock(self.seconds)}")
        elif self.eta_seconds is not None:
            parts.append(f"{_format_clock(self.eta_seconds)} left")
            if self.files > 1 and self.whole_eta_seconds is not None:
                parts.append(f"{_format_clock(self.whole_eta_seconds)} in total")
        return ", ".join(parts)


ProgressDisplay = Callable[[ProgressState], None]
step_display: ContextVar[ProgressDisplay] = ContextVar("step_display", default=lambda _: None)
"""Shows a long step that precedes a run's first frame. None of its states is `finished`."""


@contextmanager
def show_steps(show: ProgressDisplay) -> Iterator[ProgressDisplay]:
    """Set `step_display` for the runs that this thread starts in the block."""
    token = step_display.set(show)
    try:
        yield show
    finally:
        step_display.reset(token)


def throttle(show: ProgressDisplay, every_s: float) -> ProgressDisplay:
    """Return a display that passes on the first state, one every `every_s` seconds, and each file's last."""
    due = time.monotonic()

    def show_if_due(state: ProgressState) -> None:
        nonlocal due
        if state.finished or time.monotonic() >= due:
            due = time.monotonic() + every_s
            show(state)

    return show_if_due


class RateEstimator:
    """Estimates the recent rate of progress over a sliding window.

    Time before the first unit, such as loading a style, doesn't count. There is no estimate during a warm-up,
    because parallel inference finishes several frames together, and then none for a while.
    """

    def __init__(self, initial: int = 0) -> None:
        """`initial` is the number of units that were already done at the start."""
        self._initial, self._longest_interval = initial, 0.0
        self._times: deque[tuple[float, int]] = deque()

    def update(self, now: float, done: int) -> float | None:
        """Record that `done` units are finished at time `now`. Return units per second, if known."""
        if done <= self._initial:
            return None
        times = self._times
        if times:
            self._longest_interval = max(self._longest_interval, now - times[-1][0])
        times.append((now, done))
        while len(times) > 2 and times[1][0] <= now - _WINDOW_S:
            times.popleft()
        oldest_time, oldest_done = times[0]
        warm_up = max(_MIN_WARM_UP_S, min(_WARM_UP_INTERVALS * self._longest_interval, _WINDOW_S))
        elapsed = now - oldest_time
        return (done - oldest_done) / elapsed if elapsed >= warm_up and done > oldest_done else None


class Meter:
    """Turns progress callbacks into a `ProgressState` and displays it, for files processed in sequence."""

    def __init__(
        self,
        show: ProgressDisplay,
        unit: str = "frames",
        files: int = 1,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.show, self._unit, self._files, self._clock = show, unit, files, clock
        self._last: ProgressState | None = None
        self._initial = 0
        self._finished_files: int | None = None
        """Number of finished files apart from the first, whose time includes loading; None until it ends."""
        self._finished_seconds = 0.0

    def begin(self, name: str, file: int = 1, done: int = 0) -> Callable[[int, int | None], None]:
        """Start a file, and return its callback, which takes (done, expected or None).

        Args:
            done: units already finished by the run that this one resumes.
        """
        self.end()
        self._initial = done
        start, estimator, first = self._clock(), RateEstimator(done), self._finished_files is None
        loading: float | None = None if first else 0.0  # seconds before the run's first unit

        def update(done: int, expected: int | None) -> None:
            nonlocal loading
            expected = _raise_total(expected, done)
            now = self._clock()
            rate, seconds = estimator.update(now, done), now - start
            loading = seconds if loading is None else loading
            eta = overall_eta = None
            if expected is not None and (rate or done >= expected):
                eta = max(0, expected - done) / (rate or 1)
                count = self._finished_files
                mean = self._finished_seconds / count if count else seconds - loading + eta
                overall_eta = eta + mean * (self._files - file) if mean > 0 else None
            state = ProgressState(
                name, self._unit, done, expected, rate, eta, seconds, file, self._files, overall_eta
            )
            self._last = state
            self.show(state)

        return update

    def end(self) -> None:
        """Finish the current file, if there is one."""
        last, self._last = self._last, None
        if last is None:
            return
        if self._finished_files is None:
            self._finished_files = 0
        else:
            self._finished_files += 1
            self._finished_seconds += last.seconds
        rate = (last.done - self._initial) / last.seconds if last.seconds > 0 else None
        overall_eta = 0.0 if last.file == last.files else last.whole_eta_seconds
        self.show(replace(last, rate=rate, eta_seconds=0.0, whole_eta_seconds=overall_eta, finished=True))

    def drop(self) -> None:
        """Forget the current file after a failure: it doesn't count, and nothing is displayed."""
        self._last = None


class ParallelMeter:
    """A `Meter` of frames for files processed in parallel; may be called from any thread."""

    def __init__(self, show: ProgressDisplay, files: int) -> None:
        self._show, self._files = show, files
        self._lock = threading.Lock()
        self._start = time.monotonic()
        self._estimator = RateEstimator()
        self._active: dict[str, tuple[int, int | None, float]] = {}
        """Units done, units expected and start time of each file in progress."""
        self._finished_files = self._finished_units = 0

    def begin(self, name: str) -> Callable[[int, int | None], None]:
        """Start a file, and return its callback, which takes (done, expected or None)."""
        with self._lock:
            self._active[name] = (0, None, time.monotonic())

        def update(done: int, expected: int | None) -> None:
            with self._lock:
                if name in self._active:
                    self._active[name] = (done, _raise_total(expected, done), self._active[name][2])
                    self._show(self._state())

        return update

    def end(self, name: str, failed: bool = False) -> None:
        """Finish a file, or drop it if it failed; one that was never begun is ignored."""
        with self._lock:
            done, _, start = self._active.pop(name, (0, None, None))
            self._finished_files += 1
            self._finished_units += done
            if start is None or failed:
                return
            seconds = time.monotonic() - start
            rate = done / seconds if seconds > 0 else None
            number, files = self._finished_files, self._files
            self._show(
                ProgressState(name, "frames", done, done, rate, 0.0, seconds, number, files, finished=True)
            )

    def _state(self) -> ProgressState:
        now = time.monotonic()
        done = sum(done for done, _, _ in self._active.values())
        totals = [expected for _, expected, _ in self._active.values()]
        total = None if None in totals else sum(expected for expected in totals if expected is not None)
        rate = self._estimator.update(now, done + self._finished_units)
        eta = overall_eta = None
        if rate and total is not None:
            eta = max(0, total - done) / rate
            started = len(self._active) + self._finished_files
            overall_eta = eta + (self._files - started) * (total + self._finished_units) / started / rate
        names = list(self._active)
        name = names[0] if len(names) == 1 else f"{names[0]} and {len(names) - 1} more"
        number = min(self._files, self._finished_files + 1)
        return ProgressState(
            name, "frames", done, total, rate, eta, now - self._start, number, self._files, overall_eta
        )


def describe_duration(seconds: float) -> str:
    """Round a duration and put it in words: "40 seconds", "4 minutes", "2.5 hours"."""
    if seconds < 95:
        count = round(seconds, -1) if seconds >= 15 else max(1, round(seconds))
        return count_noun(round(count), "second")
    if seconds < 95 * 60:
        return f"{seconds / 60:.0f} minutes"
    return f"{round(seconds / 1800) / 2:g} hours"


def _raise_total(expected: int | None, done: int) -> int | None:
    """A total may be an estimate, but it is never shown below what is done."""
    return None if expected is None else max(expected, done)


def _format_clock(seconds: float) -> str:
    total = round(seconds)
    hours, minutes = total // 3600, total // 60 % 60
    return f"{hours}:{minutes:02d}:{total % 60:02d}" if hours else f"{minutes}:{total % 60:02d}"

"""Progress of a run: one model for progress bars, log lines and front ends.

meter = Meter(show, unit="frames", files=3)
tell = meter.begin("clip.mp4", file=2)     # as `stylize` wants it: (done, expected or None)
tell(8, 240)                               # calls show(State(...))
meter.end()
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Any

from scenivid.errors import count_noun

_WINDOW_S = 15.0
"""Seconds over which the rate is measured: long enough to be steady, short enough to notice a change."""
_WARM_UP_INTERVALS = 3
"""The rate is known after so many times the longest wait for a unit: it is then right within a third."""
_MIN_WARM_UP_S = 1.0
"""And after so many seconds: the first units may come all at once."""


@dataclass(frozen=True)
class ProgressState:
    """Progress of the current file and of the whole run."""

    name: str
    """What is being processed: a file, a training program."""
    unit: str
    """What is counted: "frames", "steps", …"""
    done: int
    total: int | None
    """Units expected; None where nobody knows."""
    rate: float | None
    """Units a second, lately; None at the beginning."""
    eta_seconds: float | None
    """Seconds left for the current file."""
    seconds: float
    """Seconds since the current file began."""
    file: int = 1
    """Number of the current file, from 1."""
    files: int = 1
    whole_eta_seconds: float | None = None
    """Seconds left for all files, if the coming ones take as long as the finished ones."""
    finished: bool = False

    def as_json(self) -> dict[str, Any]:
        """Plain values, rounded for people's eyes."""
        return {
            name: round(value, 3) if isinstance(value, float) else value
            for name, value in asdict(self).items()
        }

    def line(self) -> str:
        """For a log: `[2/3] clip.mp4: 120 of 240 frames, 8.0 frames/s, 0:15 left, 1:02 in all`."""
        place = f"[{self.file}/{self.files}] " if self.files > 1 else ""
        total = f" of {self.total}" if self.total is not None else ""
        one = (self.done if self.total is None else self.total) == 1 and self.unit != "s"
        parts = [
            f"{place}{self.name}: {self.done}{total} {self.unit.removesuffix('s') if one else self.unit}"
        ]
        if self.rate is not None and self.unit != "s" and self.total != 1:  # seconds take a second each
            parts.append(f"{self.rate:.{1 if self.rate >= 1 else 3}f} {self.unit}/s")
        if self.finished:
            parts.append(f"done in {_format_clock(self.seconds)}")
        elif self.eta_seconds is not None:
            parts.append(f"{_format_clock(self.eta_seconds)} left")
            if self.files > 1 and self.whole_eta_seconds is not None:
                parts.append(f"{_format_clock(self.whole_eta_seconds)} in total")
        return ", ".join(parts)


ProgressDisplay = Callable[[ProgressState], None]


class RateEstimator:
    """How quickly units are done, lately.

    What came before the first of them, such as loading a style, doesn't count. Nothing is guessed from too
    little: painters that work side by side finish several frames together, and then none for a while.
    """

    def __init__(self, before: int = 0) -> None:
        """`before`: units that were done before."""
        self._before, self._longest = before, 0.0
        self._times: deque[tuple[float, int]] = deque()

    def update(self, now: float, done: int) -> float | None:
        """Units a second, once so many are `done`; None while that can't be known."""
        if done <= self._before:
            return None
        times = self._times
        if times:
            self._longest = max(self._longest, now - times[-1][0])
        times.append((now, done))
        while len(times) > 2 and times[1][0] <= now - _WINDOW_S:
            times.popleft()
        (before, had), enough = (
            times[0],
            max(_MIN_WARM_UP_S, min(_WARM_UP_INTERVALS * self._longest, _WINDOW_S)),
        )
        return (done - had) / (now - before) if now - before >= enough and done > had else None


class Meter:
    """Turns each (done, expected) into a `ProgressState` and shows it."""

    def __init__(
        self,
        show: ProgressDisplay,
        unit: str = "frames",
        files: int = 1,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._show, self._unit, self._files, self._clock = show, unit, files, clock
        self._last: ProgressState | None = None
        self._before = 0
        self._over: int | None = None
        self._took = 0.0
        """Finished files after the first, which None stands for, and the seconds that they took."""

    def begin(self, name: str, file: int = 1, done: int = 0) -> Callable[[int, int | None], None]:
        """Start counting a file; what is returned takes (done, expected or None).

        Args:
            done: what was done before, by a run that this one resumes.
        """
        self.end()
        self._before = done
        began, pace, first = self._clock(), RateEstimator(done), self._over is None
        loading: float | None = None if first else 0.0  # what comes before the run's first unit

        def tell(done: int, expected: int | None) -> None:
            nonlocal loading
            now = self._clock()
            rate, seconds = pace.update(now, done), now - began
            loading = seconds if loading is None else loading
            eta = whole = None
            if expected is not None and (rate or done >= expected):
                eta = max(0, expected - done) / (rate or 1)
                mean = self._took / self._over if self._over else seconds - loading + eta
                whole = eta + mean * (self._files - file) if mean > 0 else None
            state = ProgressState(
                name, self._unit, done, expected, rate, eta, seconds, file, self._files, whole
            )
            self._last = state
            self._show(state)

        return tell

    def end(self) -> None:
        """Finish the current file, if there is one."""
        last, self._last = self._last, None
        if last is None:
            return
        if self._over is None:
            self._over = 0
        else:
            self._over += 1
            self._took += last.seconds
        rate = (last.done - self._before) / last.seconds if last.seconds > 0 else None
        whole = 0.0 if last.file == last.files else last.whole_eta_seconds
        self._show(replace(last, rate=rate, eta_seconds=0.0, whole_eta_seconds=whole, finished=True))

    def drop(self) -> None:
        """Drop the current file, since it failed: it doesn't count, and nothing is shown."""
        self._last = None


class ParallelMeter:
    """A `Meter` for files processed in parallel; may be called from any thread."""

    def __init__(
        self,
        show: ProgressDisplay,
        unit: str = "frames",
        files: int = 1,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._show, self._unit, self._files, self._clock = show, unit, files, clock
        self._lock = threading.Lock()
        self._began = clock()
        self._pace = RateEstimator()
        self._at: dict[str, tuple[int, int | None, float]] = {}
        """Done, expected and beginning of each file at hand."""
        self._over = self._made = 0
        """Finished files, and their frames."""

    def begin(self, name: str) -> Callable[[int, int | None], None]:
        """Start counting a file; what is returned takes (done, expected or None)."""
        with self._lock:
            self._at[name] = (0, None, self._clock())

        def tell(done: int, expected: int | None) -> None:
            with self._lock:
                if name in self._at:
                    self._at[name] = (done, expected, self._at[name][2])
                    self._show(self._state())

        return tell

    def end(self, name: str, failed: bool = False) -> None:
        """Finish a file, or drop it if it failed; one that was never begun is ignored."""
        with self._lock:
            done, _, began = self._at.pop(name, (0, None, None))
            self._over += 1
            self._made += done
            if began is None or failed:
                return
            seconds = self._clock() - began
            rate = done / seconds if seconds > 0 else None
            number, files = self._over, self._files
            self._show(
                ProgressState(name, self._unit, done, done, rate, 0.0, seconds, number, files, finished=True)
            )

    def _state(self) -> ProgressState:
        now = self._clock()
        done, known = sum(done for done, _, _ in self._at.values()), [of for _, of, _ in self._at.values()]
        total = None if None in known else sum(of for of in known if of is not None)
        rate = self._pace.update(now, done + self._made)
        eta = whole = None
        if rate and total is not None:
            eta = max(0, total - done) / rate
            begun = len(self._at) + self._over
            whole = eta + (self._files - begun) * (total + self._made) / begun / rate
        names = list(self._at)
        name = names[0] if len(names) == 1 else f"{names[0]} and {len(names) - 1} more"
        number = min(self._files, self._over + 1)
        return ProgressState(
            name, self._unit, done, total, rate, eta, now - self._began, number, self._files, whole
        )


def describe_duration(seconds: float) -> str:
    """A span as people say it: "40 seconds", "4 minutes", "2.5 hours"."""
    if seconds < 95:
        count = round(seconds, -1) if seconds >= 15 else max(1, round(seconds))
        return count_noun(round(count), "second")
    if seconds < 95 * 60:
        return f"{seconds / 60:.0f} minutes"
    return f"{round(seconds / 1800) / 2:g} hours"


def _format_clock(seconds: float) -> str:
    whole = round(seconds)
    hours, minutes = whole // 3600, whole // 60 % 60
    return f"{hours}:{minutes:02d}:{whole % 60:02d}" if hours else f"{minutes}:{whole % 60:02d}"

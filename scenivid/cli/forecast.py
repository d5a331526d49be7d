"""Prints an estimate of a long run's duration once, after its first frames."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from pathlib import Path

from scenivid.cli import terminal
from scenivid.cli.progress import ProgressCallback
from scenivid.errors import ScenividError
from scenivid.progress import RateEstimator, describe_duration
from scenivid.video.open import probe
from scenivid.video.reading.settings import ReadSettings

_MIN_S, _MIN_FRAMES = 5.0, 4
"""Seconds and frames after the first progress report that make the rate reliable enough for a forecast."""
_LONG_S = 180.0
"""A forecast is printed only if at least this many seconds remain."""


def with_forecast(
    progress: ProgressCallback,
    source: Path,
    reading: ReadSettings,
    clock: Callable[[], float] = time.monotonic,
    advice: str | None = None,
) -> ProgressCallback:
    """Wrap `progress` so that it also prints the forecast for a long run, followed by `advice`."""
    first: tuple[float, int] | None = None
    estimator = RateEstimator()
    pending = sys.stderr.isatty() and terminal.is_human_readable()

    def update(done: int, expected: int | None) -> None:
        nonlocal first, pending
        progress(done, expected)
        if not pending or expected is None:
            return
        now = clock()
        rate = estimator.update(now, done)
        first = first or (now, done)
        if rate is None or now - first[0] < _MIN_S or done - first[1] < _MIN_FRAMES:
            return
        pending = False
        frame_s = 1 / rate
        if frame_s * (expected - done) >= _LONG_S:
            terminal.say(_forecast_text(source, reading, frame_s, expected - done), "forecast")
            if advice is not None:
                terminal.say(advice, "forecast")

    return update


def _forecast_text(source: Path, reading: ReadSettings, frame_s: float, remaining: int) -> str:
    text = f"{source.name} will be done in about {describe_duration(frame_s * remaining)}"
    try:
        info = probe(source, reading)
    except ScenividError:  # a pipe
        return text
    minute = describe_duration(frame_s * 60 * float(info.rate_hz))
    return f"a minute of {min(info.width, info.height)}p footage takes about {minute} on this machine: {text}"

"""Tells once how long a run will take, after its first frames, and only if that is long."""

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

_LEAST_S, _LEAST = 5.0, 4
"""Seconds and frames, counted from the first ones, after which the rate is reliable enough for a
forecast."""
_LONG_S = 180.0
"""Seconds left from which a forecast is worth a line."""


def with_forecast(
    tell: ProgressCallback,
    source: Path,
    how: ReadSettings,
    clock: Callable[[], float] = time.monotonic,
    advice: str | None = None,
) -> ProgressCallback:
    """`tell`, extended so that it also prints once how long a long run will take, and `advice` for it."""
    began: tuple[float, int] | None = None
    pace = RateEstimator()
    waiting = sys.stderr.isatty() and terminal.is_human_readable()

    def update(done: int, expected: int | None) -> None:
        nonlocal began, waiting
        tell(done, expected)
        if not waiting or expected is None:
            return
        now = clock()
        rate = pace.update(now, done)
        began = began or (now, done)
        if rate is None or now - began[0] < _LEAST_S or done - began[1] < _LEAST:
            return
        waiting = False
        each = 1 / rate
        if each * (expected - done) >= _LONG_S:
            terminal.say(_forecast_text(source, how, each, expected - done), "forecast")
            if advice is not None:
                terminal.say(advice, "forecast")

    return update


def _forecast_text(source: Path, how: ReadSettings, each_s: float, left: int) -> str:
    rest = f"{source.name} will be done in about {describe_duration(each_s * left)}"
    try:
        info = probe(source, how)
    except ScenividError:  # a pipe
        return rest
    minute = describe_duration(each_s * 60 * float(info.rate_hz))
    return f"a minute of {min(info.width, info.height)}p footage takes about {minute} on this machine: {rest}"

"""Combines the steps of a run with painted keyframes into one progress bar, with one estimate.

A step that hasn't begun is expected to take as long for each frame as it did in earlier runs on this machine.
"""

from __future__ import annotations

import json
import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from scenivid.errors import OutputError
from scenivid.machine.atomic import write_file
from scenivid.machine.paths import private_dir
from scenivid.progress import Meter, ProgressDisplay, ProgressState, show_steps

CELS, FLOW, FACES = "animating the figures", "following the painting", "following the painting's faces"
"""The titles of the steps."""
_RENDER_CELS, _RENDER_FLOW = "rendering cels", "rendering flow"
_FIRST_COSTS = {CELS: 0.12, FLOW: 0.08, FACES: 0.03, _RENDER_CELS: 0.05, _RENDER_FLOW: 0.15}
"""Rough seconds for each frame, until a run has measured them."""
_SETUP_FRAMES = 20
"""Loading a step's models and keyframes costs about as much as this many frames."""
_MIN_MEASURED_S = 1.0
"""A shorter step was cached, or mostly overhead."""
_TICK_S = 1.0


class KeyframeMeter:
    """Pass it to `keyframe_settings` as `shown`; if it `renders`, the step after that is the render.

    In the states that it shows, `fraction` and the times are those of the whole run.
    """

    def __init__(
        self, show: ProgressDisplay, renders: bool, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._show, self._renders, self._clock = show, renders, clock
        self._lock = threading.RLock()
        self._costs = _load_costs()
        self._pending: dict[str, int] | None = None
        """The frames of each unfinished step, in order; None until the method is chosen."""
        self._state: ProgressState | None = None
        self._step_started: float | None = None
        """None between two announced steps."""
        self._started = self._shown_at = clock()
        self._fraction = self._spent_s = self._expected_s = 0.0
        """The last two are sums over the finished steps."""

    def expect(self, cel_frames: int, flow_frames: int, has_faces: bool) -> None:
        """Announce the steps that follow."""
        frames = cel_frames + flow_frames
        render = _RENDER_CELS if cel_frames > flow_frames else _RENDER_FLOW
        steps = {
            CELS: cel_frames,
            FLOW: flow_frames,
            FACES: frames * has_faces,
            render: frames * self._renders,
        }
        with self._lock:
            self._pending = {name: count + _SETUP_FRAMES for name, count in steps.items() if count}
            self._state = None

    @contextmanager
    def __call__(self, title: str, unit: str = "frames") -> Iterator[Callable[[int, int | None], None]]:
        """Run a step, whose callback takes the units done and their total."""
        with self._lock:
            started = self._clock()
            self._step_started, self._state = started, None
            announced = next(iter(self._pending.values())) - _SETUP_FRAMES if self._pending else None
        update = Meter(self.refresh, unit, clock=self._clock).begin(title)
        if announced:  # the bar moves while the step loads, before it reports its own total
            update(0, announced)
        yield lambda done, total: update(done, announced if total is None else total)
        self._end_step(started)

    def _end_step(self, started: float) -> None:
        """Keep the step's mean rate for the last event, and its cost for later estimates."""
        with self._lock:
            seconds = self._clock() - started
            if self._state is not None and seconds > 0:
                self._state = replace(self._state, rate=self._state.done / seconds)
            if self._pending:
                name = next(iter(self._pending))
                self._learn(name, self._pending.pop(name), seconds)
                self._step_started = None

    def refresh(self, state: ProgressState | None = None) -> None:
        """Show a new state of the current step, or else that time has passed."""
        with self._lock:
            self._state = state = state or self._state
            if state is None or self._step_started is None:
                return
            now, left_s, fraction = self._clock(), None, self._fraction
            if self._pending:
                left_s = self._estimate(state, now - self._step_started, self._pending)
                passed_s = now - self._shown_at
                # The rest of the bar stands for the rest of the time, so it never moves backwards.
                fraction += (1 - fraction) * passed_s / (passed_s + max(left_s, _TICK_S))
                self._fraction, self._shown_at = fraction, now
            elif self._pending is not None:  # all was cached, so the render is the only step
                left_s, fraction = state.eta_seconds, _share_done(state)
            state = replace(state, fraction=fraction, seconds=now - self._started)
            self._show(replace(state, eta_seconds=left_s, whole_eta_seconds=left_s))

    def end(self) -> None:
        """Show that the run has finished."""
        if self._state is not None:
            state = replace(self._state, fraction=1.0, seconds=self._clock() - self._started, finished=True)
            self._show(replace(state, eta_seconds=0.0, whole_eta_seconds=0.0))

    def _estimate(self, state: ProgressState, spent_s: float, pending: Mapping[str, int]) -> float:
        """The seconds that this step and the later ones still need."""
        own_s, *later_s = (self._costs[name] * frames for name, frames in pending.items())
        share = _share_done(state)
        if state.eta_seconds is not None and state.name != CELS:
            left_s = state.eta_seconds
        else:  # the units of cel planning differ in cost, so their rate counts only with the share squared
            whole_s = (1 - share**2) * own_s * self._measure_pace(own_s, own_s) + share * spent_s
            left_s = max(whole_s - spent_s, (1 - share) * spent_s)
        return left_s + sum(later_s) * self._measure_pace(spent_s + left_s, own_s)

    def _measure_pace(self, spent_s: float, expected_s: float) -> float:
        """How much slower than expected the run is, given one more step. Quick steps may be cached ones."""
        return max(1.0, (self._spent_s + spent_s) / (self._expected_s + expected_s))

    def _learn(self, name: str, frames: int, seconds: float) -> None:
        if seconds < _MIN_MEASURED_S:
            return
        self._spent_s += seconds
        self._expected_s += self._costs[name] * frames
        self._costs[name] = (self._costs[name] + seconds / frames) / 2
        with suppress(OSError, OutputError):
            write_file(_costs_file(), json.dumps(self._costs))


@contextmanager
def open_keyframe_meter(show: ProgressDisplay, renders: bool) -> Iterator[KeyframeMeter]:
    """Open a meter that also refreshes every second, because planning reports nothing for long periods."""
    meter, closed = KeyframeMeter(show, renders), threading.Event()

    def tick() -> None:
        while not closed.wait(_TICK_S):
            meter.refresh()

    with ThreadPoolExecutor(1, "scenivid-progress") as pool, show_steps(meter.refresh):
        ticking = pool.submit(tick)
        try:
            yield meter
        finally:
            closed.set()
    ticking.result()
    meter.end()


def _share_done(state: ProgressState) -> float:
    return min(1.0, state.done / state.total) if state.total else 0.0


def _costs_file() -> Path:
    return private_dir("painted") / "step-costs.json"


def _load_costs() -> dict[str, float]:
    with suppress(OSError, ValueError, TypeError, KeyError):
        stored = json.loads(_costs_file().read_bytes())
        return _FIRST_COSTS | {name: stored[name] for name in _FIRST_COSTS if 0 < stored[name] < math.inf}
    return dict(_FIRST_COSTS)

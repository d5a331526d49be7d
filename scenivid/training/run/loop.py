"""The training loop of all programs: resuming, checkpoints, logs, sample grids, time limit and graceful stop.

A `Program` owns its networks and optimisers and implements one step; the loop does the rest:

    outcome = train(program, recipe, Path("runs/toy"), recipe.run, minutes=5)

Calling `train` again with the same folder resumes from the last checkpoint. On the CPU, the result is
bit-identical to that of an uninterrupted run, provided that `step(index)` draws its data as a function of
(seed, index), as `BatchStream` and `random_state.generator` do. The global RNG states (torch, CUDA, NumPy,
Python) are saved as well, so modules may use them for dropout or noise.
"""

from __future__ import annotations

import logging
import math
import signal
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from pathlib import Path
from types import FrameType
from typing import Any

import torch
from torch import Tensor

from scenivid.errors import Cancelled, DivergedError
from scenivid.machine.signals import KEYBOARD_SIGNALS
from scenivid.training.recipe import RunSettings
from scenivid.training.run.checkpoint import CHECKPOINT, CheckpointRotation, resume
from scenivid.training.run.distributed import World
from scenivid.training.run.image_record import record_images
from scenivid.training.run.log import RunLog
from scenivid.training.run.program import Program
from scenivid.training.run.random_state import rng_state, seed_all, set_rng_state
from scenivid.training.run.saved_recipe import to_toml
from scenivid.training.run.watchdog import CollapseCriterion, Watchdog

_log = logging.getLogger(__name__)


@contextmanager
def capture_stop_signals() -> Iterator[list[int]]:
    """Record Ctrl-C, Ctrl-Break and SIGTERM in the yielded list. A repeat goes to the previous handler."""
    signals: list[int] = []
    if threading.current_thread() is not threading.main_thread():
        yield signals
        return
    previous_handlers = {number: signal.getsignal(number) for number in (*KEYBOARD_SIGNALS, signal.SIGTERM)}

    def record(number: int, _: FrameType | None) -> None:
        signals.append(number)
        signal.signal(number, previous_handlers[signal.Signals(number)] or signal.SIG_DFL)

    for number in previous_handlers:
        signal.signal(number, record)
    try:
        yield signals
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler or signal.SIG_DFL)


@dataclass(frozen=True)
class Progress:
    """The progress of a run, passed to the caller's callback after every step."""

    step: int
    steps: int
    losses: Mapping[str, float]
    """Means of the last logged interval; empty before the first."""
    rate: float
    """Steps per second since this process began."""
    eta_seconds: float


@dataclass(frozen=True)
class Outcome:
    """The step at which `train` stopped, and whether that was the last one rather than the time limit."""

    step: int
    finished: bool


def train(
    program: Program,
    recipe: Any,
    out: Path,
    run: RunSettings,
    *,
    minutes: float | None = None,
    progress: Callable[[Progress], None] | None = None,
    world: World | None = None,
    criteria: Sequence[CollapseCriterion] = (),
    export: Callable[[int], None] | None = None,
) -> Outcome:
    """Run `program` for `run.steps` steps or `minutes`, resuming from the checkpoint in `out`, if any.

    Writes recipe.toml, images.json, checkpoint.pt, log.jsonl, tensorboard/ and samples/ into `out`.

    Args:
        criteria: criteria for a collapsed run. No checkpoint is written while one of them is met.
        export: called on rank 0 with the last step whenever the run stops, unless it has collapsed.

    Raises:
        ConfigError: `out` holds a run with a different recipe, or a finished one with other images.
        DivergedError: a loss is not finite, or the run has collapsed. The last confirmed checkpoint is kept.
        CheckpointError: the checkpoint is damaged or belongs to another program.
        Cancelled: Ctrl-C or SIGTERM, after saving. A second Ctrl-C doesn't wait for the step to end.
    """
    world = world or World()
    start_time = time.monotonic()
    seed_all(run.seed + 7919 * world.rank)
    out.mkdir(parents=True, exist_ok=True)
    if world.device.type == "cuda":  # benchmarking pays off because crops have a fixed size
        torch.backends.cudnn.benchmark = True
    checkpoints = CheckpointRotation(out / CHECKPOINT, monitored=bool(criteria) and world.rank == 0)
    first_step = resume(program, recipe, out, world)
    is_main = world.rank == 0
    if is_main:
        record_images(recipe, out, first_step, run.steps)
        (out / "recipe.toml").write_text(to_toml(recipe), encoding="utf-8")
    means: dict[str, float] = {}
    sums: dict[str, Tensor | float] = {}
    counts: Counter[str] = Counter()
    last_save, watchdog, healthy = start_time, Watchdog(criteria), True
    with (
        capture_stop_signals() as signals,
        RunLog(out, first_step, run.tensorboard) if is_main else nullcontext() as log,
    ):
        for index in range(first_step, run.steps):
            for name, value in program.step(index).items():
                value = value.detach().float() if isinstance(value, Tensor) else value
                sums[name] = sums[name] + value if name in sums else value
                counts[name] += 1
            step = index + 1
            now = time.monotonic()
            is_last = step == run.steps
            out_of_time = minutes is not None and now - start_time >= 60 * minutes
            stop = is_last or (step % world.poll_interval == 0 and world.any(out_of_time or bool(signals)))
            save = stop or now - last_save >= 60 * run.checkpoint_minutes
            if save or step % run.log_every == 0:
                try:
                    means, sums, counts = _means(sums, counts, step), {}, Counter()
                    if log is not None:
                        log.scalars(step, means | {"rate": (step - first_step) / (now - start_time)})
                    healthy = watchdog.healthy(step, means, is_last)
                except DivergedError:
                    if is_main:
                        checkpoints.roll_back()
                    raise
                if healthy:
                    checkpoints.healthy_intervals += 1
            if is_main and save and healthy and (stop or checkpoints.confirmed):
                checkpoints.save(program, recipe, step)
                last_save = time.monotonic()
            if log is not None and run.sample_every and (stop or step % run.sample_every == 0):
                _save_samples(program, log, step)  # after the checkpoint, in case they don't fit in memory
            if is_main and is_last:
                checkpoints.previous.unlink(missing_ok=True)
            if progress is not None:
                rate = (step - first_step) / (time.monotonic() - start_time)
                eta = (run.steps - step) / rate
                if minutes is not None:
                    eta = min(eta, max(60 * minutes - (time.monotonic() - start_time), 0.0))
                progress(Progress(step, run.steps, means, rate, eta))
            if stop and is_main and healthy and export is not None:
                export(step)
            if stop and not is_last:
                if signals:
                    raise Cancelled(
                        f"stopped at step {step} of {run.steps}; run the same command to resume",
                        status=128 + signals[0],
                    )
                return Outcome(step, finished=False)
    if first_step >= run.steps and is_main and export is not None:
        export(first_step)
    return Outcome(max(first_step, run.steps), finished=True)


def _means(sums: Mapping[str, Tensor | float], counts: Mapping[str, int], step: int) -> dict[str, float]:
    means = {name: float(total) / counts[name] for name, total in sums.items()}
    non_finite = [name for name, value in means.items() if not math.isfinite(value)]
    if non_finite:
        raise DivergedError(
            f"{', '.join(non_finite)} became NaN or infinite before step {step}; lower the learning rate or "
            "the loss weight (the last checkpoint is still good)"
        )
    losses = ", ".join(f"{name} {value:.4g}" for name, value in means.items())
    # The terminal has a progress bar, and shows this line only with --verbose. A log file always gets it.
    _log.info("step %d: %s", step, losses, extra={"hidden": not _log.isEnabledFor(logging.DEBUG)})
    return means


def _save_samples(program: Program, log: RunLog, step: int) -> None:
    state = rng_state()
    sheet = program.samples()
    set_rng_state(state)
    if sheet is not None:
        log.samples(step, sheet)

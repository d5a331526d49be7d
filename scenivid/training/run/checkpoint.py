"""Saves, reads, rotates and resumes from the checkpoints of a training run."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import torch

from scenivid.errors import CheckpointError, ConfigError, is_out_of_memory
from scenivid.machine.atomic import atomic_write
from scenivid.training.run.acceleration import SCALER, load_optimizer
from scenivid.training.run.distributed import World
from scenivid.training.run.program import Program, Stateful
from scenivid.training.run.random_state import rng_state, seed_all, set_rng_state
from scenivid.training.run.saved_recipe import differences, reductions, to_dict
from scenivid.weights.torch_file import read_torch

_log = logging.getLogger(__name__)
CHECKPOINT = "checkpoint.pt"
VERSION = 1
"""Version of the checkpoint format. A checkpoint without a version has version 1."""


def save_checkpoint(program: Program, recipe: Any, step: int, path: Path) -> None:
    """Atomically write everything that is needed to resume from `step`."""
    checkpoint = {
        "version": VERSION,
        "step": step,
        "recipe": to_dict(recipe),
        "state": {name: part.state_dict() for name, part in program.state().items()},
        "rng": rng_state(),
    }
    with atomic_write(path) as target:
        torch.save(checkpoint, target)


def read_checkpoint(path: Path, data: bytes | None = None) -> dict[str, Any]:
    """Read a checkpoint.pt: "step", "recipe" (a plain dict), "state" (state dicts by name) and "rng".

    Args:
        data: the file's bytes, if another process has read them.

    Raises:
        CheckpointError: the file is damaged, or is not a scenivid checkpoint.
    """
    try:
        checkpoint = read_torch(path, data=data)
    except CheckpointError as exc:
        raise CheckpointError(f"{exc}; delete it to start again") from exc
    if not isinstance(checkpoint, dict) or not {"step", "recipe", "state", "rng"} <= checkpoint.keys():
        raise CheckpointError(f"{path} is not a checkpoint of a scenivid training run")
    if checkpoint.get("version", 1) > VERSION:
        raise CheckpointError(f"{path} was written by a newer scenivid: update scenivid")
    return checkpoint


def resume(program: Program, recipe: Any, out: Path, world: World) -> int:
    """Load the checkpoint in `out`, if there is one, and return the next step.

    Rank 0 broadcasts the file, since other machines may not see its folder.

    Raises:
        ConfigError: the checkpoint has a different recipe; the message lists the differences.
        CheckpointError: it is damaged, or belongs to another program.
    """
    path = out / CHECKPOINT
    if world.size == 1:
        checkpoint = read_checkpoint(path) if path.exists() else None
    else:
        data = world.broadcast(path.read_bytes() if world.rank == 0 and path.exists() else None)
        checkpoint = None if data is None else read_checkpoint(path, data)
    if checkpoint is None:
        return 0
    changed = differences(recipe, checkpoint["recipe"])
    if changed:
        raise ConfigError(
            f"{out} contains a run with a different recipe ({'; '.join(changed)}); choose another --out"
        )
    _load_components(program.state(), checkpoint["state"], path)
    if world.rank == 0:
        set_rng_state(checkpoint["rng"])
    else:
        seed_all(checkpoint["step"] + 7919 * world.rank)
    _log.info("resuming from step %d of %s", checkpoint["step"], path)
    if world.rank == 0 and (reduced := reductions(recipe, checkpoint["recipe"])):
        _log.info("continuing with %s", ", ".join(f"{key}={value}" for key, value in reduced.items()))
        # From here on, the run's other files no longer fit the earlier batch size.
        save_checkpoint(program, recipe, checkpoint["step"], path)
    return int(checkpoint["step"])


def _load_components(components: Mapping[str, Stateful], states: Mapping[str, Any], path: Path) -> None:
    """Load each component's state. The loss scaler is optional, since only some devices need one."""
    if (components.keys() ^ states.keys()) - {SCALER}:
        raise CheckpointError(
            f"{path} holds {sorted(states)}, but this program needs {sorted(components)}; "
            "choose another --out"
        )
    for name, component in components.items():
        try:
            if isinstance(component, torch.optim.Optimizer):
                load_optimizer(component, states[name])
            elif name in states:
                component.load_state_dict(states[name])
        except (RuntimeError, ValueError, KeyError) as exc:
            if is_out_of_memory(exc):
                raise
            raise CheckpointError(
                f"{path}: the saved {name} doesn't fit this recipe ({exc}); choose another --out"
            ) from exc


_CONFIRM_INTERVALS = 2
"""Healthy logged intervals after which a checkpoint is confirmed. A step's metrics are computed before it
updates the weights, so one interval is not enough."""


class CheckpointRotation:
    """Keeps the newest checkpoint and, if the run is `monitored` for a collapse, the last confirmed one.

    A collapse can take several logged intervals to show. A checkpoint is therefore confirmed only after
    `_CONFIRM_INTERVALS` healthy intervals, and its predecessor is kept until then.
    """

    def __init__(self, path: Path, monitored: bool) -> None:
        self.path, self.monitored = path, monitored
        self.previous = path.with_name(f".{path.stem}-before{path.suffix}")
        if self.previous.exists() and not path.exists():  # the process was killed between two renames
            self.previous.replace(path)
        self.healthy_intervals = _CONFIRM_INTERVALS  # the checkpoint that a run resumes from is trusted

    @property
    def confirmed(self) -> bool:
        """Whether the newest checkpoint is known to be good, so that another may succeed it."""
        return not self.monitored or self.healthy_intervals >= _CONFIRM_INTERVALS

    def save(self, program: Program, recipe: Any, step: int) -> None:
        """Write a new checkpoint, and keep its predecessor if that is confirmed."""
        if self.monitored and self.confirmed and self.path.exists():
            self.path.replace(self.previous)
        save_checkpoint(program, recipe, step, self.path)
        self.healthy_intervals = 0

    def roll_back(self) -> None:
        """Replace an unconfirmed checkpoint with the last confirmed one."""
        if not self.confirmed and self.previous.exists():
            self.previous.replace(self.path)

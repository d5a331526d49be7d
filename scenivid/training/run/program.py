"""The interface between the loop and a training program; learning rate schedules and weight averaging."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any, Protocol

import torch
from torch import Tensor, nn


def set_learning_rate(optimizer: torch.optim.Optimizer, rate: float) -> None:
    """Set the rate of all parameter groups. Schedules are functions of the step, so they have no state."""
    for group in optimizer.param_groups:
        group["lr"] = rate


def constant_then_linear(step: int, steps: int, constant: float = 0.5) -> float:
    """Learning rate factor: 1 for the first `constant` fraction of the steps, then a linear decay to 0."""
    begin = constant * steps
    return 1.0 if step < begin else max(0.0, (steps - step) / max(steps - begin, 1e-9))


def warmup_then_cosine(step: int, steps: int, warmup: int = 0, floor: float = 0.0) -> float:
    """Learning rate factor: a linear rise to 1 over `warmup` steps, then a cosine decay to `floor`."""
    if step < warmup:
        return (step + 1) / warmup
    fraction = min(1.0, (step - warmup) / max(steps - warmup, 1))
    return floor + (1 - floor) * 0.5 * (1 + math.cos(math.pi * fraction))


@torch.no_grad()
def update_ema(ema: nn.Module, net: nn.Module, decay: float) -> None:
    """ema ← decay·ema + (1 − decay)·net for parameters; buffers are copied."""
    averaged: list[Tensor] = list(ema.parameters())
    current: list[Tensor] = list(net.parameters())
    if averaged:
        torch._foreach_lerp_(averaged, current, 1 - decay)
    for ema_buffer, buffer in zip(ema.buffers(), net.buffers(), strict=True):
        ema_buffer.copy_(buffer)


class Stateful(Protocol):
    """Anything with a state dict of tensors and plain Python values, such as a module or an optimiser."""

    def state_dict(self) -> Any: ...

    def load_state_dict(self, state_dict: Any, /) -> Any: ...


class Program(Protocol):
    """The interface that `loop.train` requires of a training program."""

    def state(self) -> Mapping[str, Stateful]:
        """Return everything that a checkpoint must hold, under the same names at every call."""

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """Run optimiser step `index`, counted from 0 across resumes, and return detached scalars to log.

        A name may be present at some steps only, as with lazy regularisation or a periodic metric. The log
        holds the mean over the steps that reported it.
        """

    def samples(self) -> Tensor | None:
        """Return a grid of sample images, [3, H, W] float in [0, 1] (see `log.grid`), or None."""

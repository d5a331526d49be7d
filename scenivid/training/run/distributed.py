"""Data-parallel training: through Accelerate, or for a GAN with explicitly averaged gradients.

DistributedDataParallel hooks into one backward pass of one forward; R1 and the path length differentiate
twice and run parts of a network on their own. So each process draws its own batch, and gradients are averaged
between `backward` and the optimiser's step. Start with `accelerate launch -m scenivid train stylegan …`.
"""

from __future__ import annotations

import atexit
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor, nn

from scenivid.errors import ConfigError
from scenivid.machine.devices import resolve_device, why_unusable
from scenivid.machine.lazy import optional_import

_EXIT_DELAY_S = 0.5
"""Seconds that gloo's threads get to release the last collective's tensors on a busy machine."""


@dataclass(frozen=True)
class World:
    """This process's device and rank among the training processes. The default is a single CPU process."""

    device: torch.device = torch.device("cpu")
    rank: int = 0
    """Index of this process. Only rank 0 writes files."""
    size: int = 1
    local_rank: int = 0
    """Index among the processes of this machine."""
    local_size: int = 1

    def mean(self, value: Tensor) -> Tensor:
        """The mean of a detached tensor over all processes."""
        if self.size == 1:
            return value
        total = value.detach().clone().contiguous()
        torch.distributed.all_reduce(total)
        return total / self.size

    def average_gradients(self, weights: Sequence[nn.Parameter]) -> None:
        """Replace each gradient by its mean over all processes, in one all-reduce."""
        gradients = [weight.grad for weight in weights if weight.grad is not None]
        if self.size == 1 or not gradients:
            return
        flat = self.mean(torch.cat([gradient.flatten() for gradient in gradients]))
        parts = torch.split(flat, [gradient.numel() for gradient in gradients])
        for gradient, part in zip(gradients, parts, strict=True):
            gradient.copy_(part.view_as(gradient))

    @property
    def poll_interval(self) -> int:
        """Steps between two calls of `any`, each of which costs a round trip."""
        return 1 if self.size == 1 else 10

    def any(self, flag: bool) -> bool:
        """Whether `flag` is true in any process. All processes must call this at the same steps."""
        return bool(self.mean(torch.tensor(float(flag), device=self.device)) > 0)

    def mean_metrics(self, values: Mapping[str, Tensor | float]) -> dict[str, Tensor | float]:
        """The means of logged values over all processes, in one all-reduce."""
        if self.size == 1:
            return dict(values)
        numbers = [
            torch.as_tensor(value, dtype=torch.float32, device=self.device) for value in values.values()
        ]
        return dict(zip(values, self.mean(torch.stack(numbers)), strict=True))

    def broadcast(self, data: bytes | None) -> bytes | None:
        """Send rank 0's `data`, such as a file that only its machine has, to all processes."""
        if self.size == 1:
            return data
        length = torch.tensor([-1 if data is None else len(data)], device=self.device)
        torch.distributed.broadcast(length, 0)
        count = int(length)
        if count < 0:
            return None
        if self.rank == 0 and data is not None:
            buffer = torch.frombuffer(bytearray(data), dtype=torch.uint8).to(self.device)
        else:
            buffer = torch.empty(count, dtype=torch.uint8, device=self.device)
        torch.distributed.broadcast(buffer, 0)
        return buffer.cpu().numpy().tobytes()

    def wait(self) -> None:
        """Wait at a barrier, after which each process can read what the others have written."""
        if self.size > 1:
            torch.distributed.barrier()


def open_world() -> World:
    """Describe this process, and join the process group if `accelerate launch` started several.

    Raises:
        DependencyError: started as several processes without accelerate.
    """
    if int(os.environ.get("WORLD_SIZE", "1")) == 1:
        return World(resolve_device("auto"))
    with optional_import("training", "train"):
        from accelerate import PartialState
    state = PartialState(cpu=not torch.cuda.is_available())
    _delay_exit()
    local = int(os.environ.get("LOCAL_WORLD_SIZE", state.num_processes))
    return World(
        torch.device(state.device), state.process_index, state.num_processes, state.local_process_index, local
    )


def open_accelerator(device: str) -> Any:
    """Create an Accelerator, for a program that uses DistributedDataParallel.

    Args:
        device: "cpu" forces the CPU, as does a GPU that is too old for this build of PyTorch.

    Raises:
        DependencyError: accelerate isn't installed.
        ConfigError: This process already trains with other settings.
    """
    with optional_import("training", "train"):
        from accelerate import Accelerator
        from accelerate.utils import DistributedDataParallelKwargs
    try:
        accelerator = Accelerator(
            cpu=device == "cpu" or (torch.cuda.is_available() and why_unusable(0) is not None),
            mixed_precision="no",  # `MixedPrecision` casts: Accelerate would copy every output to float32
            # The only buffers are the blur's constants, and a network runs twice before one backward pass.
            kwargs_handlers=[DistributedDataParallelKwargs(broadcast_buffers=False)],
        )
    except ValueError as exc:  # accelerate keeps one state per process
        raise ConfigError(
            f"this process can't change its training device or settings; start a new process ({exc})"
        ) from exc
    if accelerator.num_processes > 1:
        _delay_exit()
    return accelerator


def _delay_exit() -> None:
    """Give gloo's threads time to finish before the interpreter exits.

    They hold the tensors of the last collective slightly longer than it lasts. Freeing one takes the GIL, and
    a thread that requests the GIL during shutdown aborts the process. Destroying the process group wouldn't
    help, since DistributedDataParallel keeps it and its threads alive.
    """
    atexit.register(time.sleep, _EXIT_DELAY_S)

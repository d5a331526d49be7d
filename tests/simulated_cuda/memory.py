"""The device's memory, and what is known about the storage of each tensor."""

from __future__ import annotations

import threading
from dataclasses import dataclass, field
from typing import Any

import torch
from torch import Tensor

from simulated_cuda.streams import Stream

_BLOCK = 512
"""PyTorch's allocator rounds each size up to a multiple of this, in bytes."""


@dataclass(eq=False, slots=True)
class Buffer:
    """A tensor's storage. It lives as long as the storage does."""

    memory: Memory | None = None
    """None on the host."""
    size: int = 0
    pinned: bool = False
    write: tuple[Stream, int] | None = None
    """The last write. On the host, it is a copy that hasn't arrived yet."""
    users: set[Stream] = field(default_factory=set)
    """The stream that allocated it, and those that are recorded for it."""
    unrecorded_read: tuple[Stream, int] | None = None
    """The last read by any other stream."""

    def __del__(self) -> None:
        if self.memory is not None:
            self.memory.free(self)


class Memory:
    """Counts the live bytes of all streams. Lowering `capacity` stands for another program's allocation."""

    def __init__(self, capacity: int, host: Stream) -> None:
        self.capacity = capacity
        self.live = 0
        self.peak = 0
        self.freed_in_use = False
        """Whether a buffer could have been reused while a stream was still reading it."""
        self._host = host
        self._lock = threading.RLock()

    def allocate(self, buffer: Buffer, nbytes: int, stream: Stream) -> None:
        """Move a tensor's storage to the device."""
        size = -(-nbytes // _BLOCK) * _BLOCK
        with self._lock:
            if self.live + size > self.capacity:
                raise torch.OutOfMemoryError(f"CUDA out of memory. Tried to allocate {size / 2**20:.2f} MiB.")
            self.live += size
            self.peak = max(self.peak, self.live)
        buffer.memory, buffer.size, buffer.users = self, size, {stream}

    def free(self, buffer: Buffer) -> None:
        with self._lock:
            self.live -= buffer.size
        if buffer.unrecorded_read and not self._host.has_seen(buffer.unrecorded_read):
            self.freed_in_use = True

    def reset_peak(self) -> None:
        self.peak = self.live


def buffer_of(tensor: Tensor) -> Buffer:
    attributes = tensor.untyped_storage().__dict__
    return attributes.get("simulated") or attributes.setdefault("simulated", Buffer())


def is_on_device(tensor: Tensor) -> bool:
    return buffer_of(tensor).memory is not None


def tensors_in(values: Any) -> list[Tensor]:
    """The tensors in nested lists and tuples."""
    found = []
    for value in values:
        if isinstance(value, Tensor):
            found.append(value)
        elif isinstance(value, (list, tuple)):
            found += tensors_in(value)
    return found

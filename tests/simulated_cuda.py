"""A simulated CUDA device. This is not a GPU: all arithmetic runs on the CPU, at once and in order.

It checks the bookkeeping that a real device needs: that no operation mixes devices, that no stream and no
host code reads a buffer before waiting for the event that follows its last write, that a buffer used by a
second stream is recorded for it, and that asynchronous copies use pinned memory. It says nothing about CUDA
kernels, memory use or speed. Half precision has the CPU's rounding.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from itertools import count
from typing import Any

import numpy as np
import pytest
import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode
from torch.utils._pytree import tree_leaves

_INDICES = count(32)
"""Each simulation has its own device index, so that it shares no cached constants with another device."""
_HOST_READS = {"cpu", "item", "tolist", "__bool__", "__float__", "__int__"}
_IN_PLACE = {"__iadd__", "__isub__", "__imul__", "__itruediv__"}


class DeviceError(AssertionError):
    """Something that would fail, block or race on a real device."""


@dataclass(eq=False)
class Stream:
    clock: dict[Stream, int] = field(default_factory=dict)
    """For each stream, how many of its operations are known to be complete before this one continues."""

    def wait_event(self, event: Event) -> None:
        self.merge(event.clock)

    def merge(self, clock: dict[Stream, int]) -> None:
        for stream, tick in list(clock.items()):
            self.clock[stream] = max(tick, self.clock.get(stream, 0))

    def tick(self) -> tuple[Stream, int]:
        self.clock[self] = self.clock.get(self, 0) + 1
        return self, self.clock[self]

    def has_seen(self, write: tuple[Stream, int]) -> bool:
        return self.clock.get(write[0], 0) >= write[1]


@dataclass(eq=False)
class Event:
    simulation: SimulatedCuda
    clock: dict[Stream, int] = field(default_factory=dict)

    def record(self, stream: Stream) -> None:
        self.clock = dict(stream.clock)

    def synchronize(self) -> None:
        self.simulation.synchronize(self.clock)


@dataclass(eq=False)
class _Buffer:
    """What is known about a tensor's storage."""

    on_device: bool = False
    pinned: bool = False
    write: tuple[Stream, int] | None = None
    """The last write. On the host, it is a copy that hasn't arrived yet."""
    users: set[Stream] = field(default_factory=set)


class _PinnedArray(np.ndarray):
    """A NumPy view of a download. It is all zeros until the copy arrives, and NumPy's functions refuse it."""

    buffer: _Buffer | None = None

    def __array_function__(self, func: Any, types: Any, args: Any, kwargs: Any) -> Any:
        if any(getattr(array, "buffer", None) and array.buffer.write for array in tree_leaves(args)):
            raise DeviceError("the host reads a download before its event")
        return super().__array_function__(func, types, args, kwargs)


class SimulatedCuda(TorchFunctionMode):
    """While it is active, tensors on `device` are CPU tensors that claim to be there."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__()
        self.device = torch.device("cuda", next(_INDICES))
        self.streams: list[Stream] = []
        self.async_uploads = self.async_downloads = 0
        self.waits = 0
        """How often the host has waited for the device."""
        self._default, self._host = Stream(), Stream()
        self._local, self._lock = threading.local(), threading.RLock()
        self._downloads: list[tuple[Tensor, Tensor]] = []
        monkeypatch.setattr(torch.cuda, "Stream", self._new_stream)
        monkeypatch.setattr(torch.cuda, "Event", lambda blocking: Event(self))
        monkeypatch.setattr(torch.cuda, "stream", self.use)
        monkeypatch.setattr(torch.cuda, "current_stream", lambda device: self._local.stream)
        monkeypatch.setattr(Tensor, "record_stream", lambda tensor, stream: _buffer(tensor).users.add(stream))

    @contextmanager
    def use(self, stream: Stream | None = None) -> Iterator[None]:
        """Activate the simulation in this thread, with that stream as the current one."""
        outer = getattr(self._local, "stream", None)
        self._local.stream = stream or self._default
        try:
            with self if outer is None else nullcontext():
                yield
        finally:
            self._local.stream = outer

    def synchronize(self, clock: dict[Stream, int]) -> None:
        """Let the host wait until the streams have reached `clock`; the downloads before it arrive."""
        with self._lock, torch._C.DisableTorchFunction(), torch.inference_mode():
            self.waits += 1
            self._host.merge(clock)
            for target, values in self._downloads:
                if (write := _buffer(target).write) and self._host.has_seen(write):
                    target.copy_(values)
                    _buffer(target).write = None

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        name, kwargs = getattr(func, "__name__", ""), dict(kwargs or {})
        if name == "__get__":
            fake = {"device": self.device, "is_cuda": True, "is_cpu": False}
            attribute = getattr(func.__self__, "__name__", "")
            return fake[attribute] if attribute in fake and _buffer(args[0]).on_device else func(*args)
        if special := getattr(self, f"_op_{name}", None):
            return special(*args, **kwargs)
        inputs = [value for value in tree_leaves((args, kwargs)) if isinstance(value, Tensor)]
        on_device = any(_buffer(tensor).on_device for tensor in inputs)
        if name in _HOST_READS and on_device:
            self._read(inputs, blocking=True)
            self.synchronize(self._local.stream.clock)
            return args[0].clone() if name == "cpu" else func(*args, **kwargs)
        if kwargs.get("device") is not None and name != "_parse_to":
            on_device, kwargs["device"] = torch.device(kwargs["device"]).type == "cuda", "cpu"
        pinned = kwargs.pop("pin_memory", False)
        result = func(*args, **kwargs)
        known = [_buffer(tensor) for tensor in inputs]
        outputs = [
            out for out in tree_leaves(result) if isinstance(out, Tensor) and _buffer(out) not in known
        ]
        if name == "__setitem__" or (name.endswith("_") and not name.endswith("__")) or name in _IN_PLACE:
            outputs = inputs[:1]
        if outputs:  # views and queries of shapes touch no data
            if on_device and any(tensor.dim() and not _buffer(tensor).on_device for tensor in inputs):
                raise DeviceError(f"{name} mixes tensors on the host and on the device")
            self._read(inputs)
        for output in outputs:
            _buffer(output).pinned |= pinned
            if on_device:
                self._write(output)
        return result

    def _op_pin_memory(self, tensor: Tensor) -> Tensor:
        _buffer(copy := tensor.clone()).pinned = True
        return copy

    def _op_numpy(self, tensor: Tensor) -> np.ndarray:
        if _buffer(tensor).on_device:
            raise DeviceError("a tensor on the device has no NumPy view")
        if not _buffer(tensor).pinned:
            return tensor.numpy()
        array = tensor.numpy().view(_PinnedArray)
        array.buffer = _buffer(tensor)
        return array

    def _op_to(self, tensor: Tensor, *args: Any, **kwargs: Any) -> Tensor:
        device, dtype, non_blocking, _ = torch._C._nn._parse_to(*args, **kwargs)
        source = _buffer(tensor)
        to_device = source.on_device if device is None else device.type == "cuda"
        if to_device == source.on_device and dtype in (None, tensor.dtype):
            return tensor
        self._read([tensor])
        copy = tensor.to(dtype or tensor.dtype, copy=True)
        if to_device:
            self._write(copy)
        if to_device != source.on_device:
            if non_blocking and not source.pinned:
                raise DeviceError("an asynchronous copy needs pinned memory")
            self.async_uploads += non_blocking
            if not non_blocking:
                self.synchronize(self._local.stream.clock)
        return copy

    def _op_copy_(self, target: Tensor, source: Tensor, non_blocking: bool = False) -> Tensor:
        self._read([source])
        if _buffer(target).on_device:
            self._write(target)
        elif _buffer(source).on_device and non_blocking:
            if not _buffer(target).pinned:
                raise DeviceError("an asynchronous copy needs pinned memory")
            with self._lock:
                self._downloads.append((target.zero_(), source.clone()))
                _buffer(target).write = self._local.stream.tick()
            self.async_downloads += 1
            return target
        return target.copy_(source)

    def _new_stream(self, device: torch.device) -> Stream:
        assert device == self.device
        self.streams.append(Stream())
        return self.streams[-1]

    def _read(self, tensors: list[Tensor], blocking: bool = False) -> None:
        """Check a read. A `blocking` one needs no record_stream: it ends before the buffer can be freed."""
        stream = self._local.stream
        for buffer in map(_buffer, tensors):
            if buffer.write is None:
                continue
            if not buffer.on_device:
                raise DeviceError("the host reads a download before its event")
            if not (stream.has_seen(buffer.write) or self._host.has_seen(buffer.write)):
                raise DeviceError("a stream reads a buffer before its event")
            is_recorded = stream in buffer.users or self._default in buffer.users  # weights are never freed
            if not (is_recorded or blocking):
                raise DeviceError("a stream uses a buffer without record_stream")

    def _write(self, tensor: Tensor) -> None:
        buffer = _buffer(tensor)
        buffer.on_device, buffer.write = True, self._local.stream.tick()
        buffer.users.add(self._local.stream)


def _buffer(tensor: Tensor) -> _Buffer:
    buffer: _Buffer = vars(tensor.untyped_storage()).setdefault("simulated", _Buffer())
    return buffer

"""The device. A function mode makes tensors claim to be on it, and a dispatch mode checks each operation."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager, nullcontext
from types import SimpleNamespace

import numpy as np
import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

from simulated_cuda.kernels import run_with_data, run_with_shapes
from simulated_cuda.limits import AMPERE, HALF, check_limits
from simulated_cuda.memory import Buffer, Memory, buffer_of, is_on_device, tensors_in
from simulated_cuda.streams import DeviceError, Event, Stream

_NAME = "Simulated GPU"
_FROM_DATA = {"tensor", "as_tensor", "asarray", "new_tensor"}
"""Functions that fill a tensor on the host, and then copy it."""
_SCALARS = {"item", "is_nonzero", "_local_scalar_dense", "equal", "allclose"}
"""Operations whose result the host waits for."""
_INDEXING = {"index", "index_put", "index_put_", "_index_put_impl_"}
"""Operations whose indices may be on the host."""


class _PinnedArray(np.ndarray):
    """A NumPy view of a download. It is all zeros until the copy arrives, and NumPy's functions refuse it."""

    buffer: Buffer | None = None

    def __array_function__(self, func, types, args, kwargs):
        if any(getattr(array, "buffer", None) and array.buffer.write for array in tree_leaves(args)):
            raise DeviceError("the host reads a download before its event")
        return super().__array_function__(func, types, args, kwargs)


class _Thread(threading.local):
    stream: Stream | None = None
    """None while the simulation isn't active in this thread."""
    placement: tuple[bool | None, bool] = None, False
    """Whether the current call's `device` argument names the device, None if it has none; and whether the
    call has an argument on the device, so that its temporaries are there too."""


class _Dispatch(TorchDispatchMode):
    def __init__(self, run):
        super().__init__()
        self._run = run

    @classmethod
    def _should_skip_dynamo(cls):
        return False  # nothing is compiled, and importing Dynamo takes seconds

    # The inherited methods also set flags that all threads share.
    def __enter__(self):
        torch._C._push_on_torch_dispatch_stack(self)

    def __exit__(self, *_):
        torch._C._pop_torch_dispatch_stack(None)

    def __torch_dispatch__(self, func, types, args=(), kwargs=None):
        with torch._C.DisableTorchFunction():
            return self._run(func, args, kwargs or {})


class SimulatedCuda(TorchFunctionMode):
    """Within `use`, `--device auto` finds this device. Its tensors are CPU tensors that claim to be there."""

    def __init__(self, monkeypatch, capacity=12 * 2**30, capability=AMPERE, shapes_only=False):
        """`capacity` is in bytes. With `shapes_only`, the host reads 1 for a scalar, and 0 for the rest."""
        super().__init__()
        self.device = torch.device("cuda", int(shapes_only))  # so that no empty constant is cached for data
        self.capability = capability
        self._attributes = {"device": self.device, "is_cuda": True, "is_cpu": False}
        """What a tensor on the device claims."""
        self.streams: list[Stream] = []
        self.async_uploads = self.async_downloads = 0
        self.waits = 0
        """How often the host has waited for the device."""
        self._default, self._host = Stream(), Stream()
        self.memory = Memory(capacity, self._host)
        self._shapes_only = shapes_only
        self._local, self._lock = _Thread(), threading.RLock()
        self._downloads: list[tuple[Tensor, Tensor]] = []
        self._patch_queries(monkeypatch)
        self._patch_autocast(monkeypatch)
        self._patch_threads(monkeypatch)

    @contextmanager
    def use(self, stream=None):
        """Activate the simulation in this thread and those that it starts, on that stream."""
        outer = self._local.stream
        self._local.stream = stream or self._default
        try:
            with ExitStack() as modes:
                if outer is None:
                    modes.enter_context(self)
                    modes.enter_context(_Dispatch(self._dispatch))
                yield
        finally:
            self._local.stream = outer
        if self.memory.freed_in_use and threading.current_thread() is threading.main_thread():
            raise DeviceError("a buffer was freed while a stream used it without record_stream")

    def synchronize(self, clock):
        """Let the host wait until the streams have reached `clock`; the downloads before it arrive."""
        with self._lock, _unobserved(), torch.inference_mode():
            self.waits += 1
            self._host.merge(clock)
            pending, self._downloads = self._downloads, []
            for target, values in pending:
                if (write := buffer_of(target).write) and not self._host.has_seen(write):
                    self._downloads.append((target, values))
                else:
                    target.copy_(values)
                    buffer_of(target).write = None

    def __torch_function__(self, func, types, args=(), kwargs=None):
        name = getattr(func, "__name__", "")
        if name == "__get__":
            fake, attribute = self._attributes, getattr(func.__self__, "__name__", "")
            return fake[attribute] if attribute in fake and is_on_device(args[0]) else func(*args)
        kwargs = dict(kwargs) if kwargs else {}
        if special := _SPECIAL.get(name):
            return special(self, *args, **kwargs)
        requested = None
        if kwargs.get("device") is not None:
            requested = torch.device(kwargs["device"]).type == "cuda"
            kwargs["device"] = "cpu" if requested else kwargs["device"]
        implied = any(map(is_on_device, tensors_in((*args, *kwargs.values()))))
        pinned = kwargs.pop("pin_memory", False)
        if name in _FROM_DATA and (requested or implied):
            return self._op_to(func(*args, **kwargs), "cpu" if requested is False else self.device)
        result = self._call_placed(requested, implied, func, args, kwargs)
        if pinned:
            buffer_of(result).pinned = True
        return result

    def _op_pin_memory(self, tensor, device=None):
        if is_on_device(tensor):
            raise DeviceError("only tensors on the host can be pinned")
        buffer_of(copy := tensor.clone()).pinned = True
        return copy

    def _op_numpy(self, tensor, force=False):
        if force:
            tensor = self._op_cpu(tensor.detach())
        if is_on_device(tensor):
            raise DeviceError("a tensor on the device has no NumPy view")
        if not buffer_of(tensor).pinned:
            return tensor.numpy()
        array = tensor.numpy().view(_PinnedArray)
        array.buffer = buffer_of(tensor)
        return array

    def _op___array__(self, tensor, dtype=None):
        return np.asarray(self._op_numpy(tensor), dtype)

    def _op___deepcopy__(self, tensor, memo):
        return tensor.detach().clone().requires_grad_(tensor.requires_grad)

    def _op_tolist(self, tensor):
        return self._op_cpu(tensor).tolist()

    def _op_cpu(self, tensor):
        return self._op_to(tensor, "cpu")

    def _op_type_as(self, tensor, other):
        return self._op_to(tensor, other)

    def _op__parse_to(self, *args, **kwargs):
        device, *rest = torch._C._nn._parse_to(*args, **kwargs)
        if args and isinstance(args[0], Tensor) and is_on_device(args[0]):
            device = self.device
        return device, *rest

    def _op_to(self, tensor, *args, copy=False, **kwargs):
        device, dtype, non_blocking, layout = self._op__parse_to(*args, **kwargs)
        to_device = is_on_device(tensor) if device is None else device.type == "cuda"
        options = {"dtype": dtype or tensor.dtype, "memory_format": layout or torch.preserve_format}
        if to_device == is_on_device(tensor):
            return tensor.to(device=None if to_device else device, copy=copy, **options)
        target = self._call_placed(to_device, False, torch.empty_like, (tensor,), options)
        return target.copy_(tensor, non_blocking)

    def _call_placed(self, requested, implied, func, args, kwargs):
        local = self._local
        outer, local.placement = local.placement, (requested, implied)
        try:
            return func(*args, **kwargs)
        finally:
            local.placement = outer

    def _dispatch(self, func, args, kwargs):
        """This runs thousands of times for a frame, so it looks each buffer up only once."""
        name, (requested, implied) = func._opname, self._local.placement
        inputs = tensors_in((*args, *kwargs.values()))
        buffers = list(map(buffer_of, inputs))
        places = {buffer.memory is not None for buffer in buffers}
        on_device = requested
        if on_device is None:
            on_device = True in places if inputs else implied
        if name == "copy_" and len(places) > 1:
            return self._transfer(*args, **kwargs)
        if name in _SCALARS and on_device:
            self._read(buffers)
            self.synchronize(self._local.stream.clock)
            return True if self._shapes_only else func(*args, **kwargs)
        run = run_with_shapes if self._shapes_only else run_with_data
        result = run(func, args, kwargs) if on_device else func(*args, **kwargs)
        created = [tensor for tensor in tensors_in([result]) if buffer_of(tensor) not in buffers]
        changed = tensors_in([kwargs.get("out", args[0])]) if func._schema.is_mutable else []
        if not (created or changed) or name == "set_":  # views and queries of shapes touch no data
            return result
        self._read(buffers)
        if on_device:
            if requested is None and False in places:
                operands = tensors_in((args[0], *args[2:])) if name in _INDEXING else inputs
                if not all(map(is_on_device, (*changed, *(tensor for tensor in operands if tensor.dim())))):
                    raise DeviceError(f"{name} mixes tensors on the host and on the device")
            check_limits(name, args, inputs, created, self.capability)
            for tensor in created + changed:
                self._write(tensor)
        return result

    def _transfer(self, target, source, non_blocking=False):
        is_upload, stream = is_on_device(target), self._local.stream
        if non_blocking and not buffer_of(source if is_upload else target).pinned:
            raise DeviceError("an asynchronous copy needs pinned memory")
        self._read([buffer_of(source)])
        if is_upload:
            self.async_uploads += non_blocking
            self._write(target if self._shapes_only else target.copy_(source))
        elif not (self._shapes_only and target.dtype in HALF):  # features, which the host only stores
            self.async_downloads += non_blocking
            values = source.new_zeros(()) if self._shapes_only else source.clone()
            with self._lock:
                self._downloads.append((target.zero_(), values))
                buffer_of(target).write = stream.tick()
        if not non_blocking:
            self.synchronize(stream.clock)
        return target

    def _read(self, buffers):
        stream = self._local.stream
        for buffer in buffers:
            if buffer.memory is None and buffer.write is not None:
                raise DeviceError("the host reads a download before its event")
            if buffer.memory is not self.memory:  # on the host, or a cached constant of an earlier test
                continue
            if not (stream.has_seen(buffer.write) or self._host.has_seen(buffer.write)):
                raise DeviceError("a stream reads a buffer before its event")
            # Only the stream that allocated a buffer reuses it, and the default one is idle during a run.
            if stream not in buffer.users and self._default not in buffer.users:
                buffer.unrecorded_read = stream.tick()

    def _write(self, tensor):
        stream = self._local.stream
        if (buffer := buffer_of(tensor)).memory is None:
            self.memory.allocate(buffer, tensor.untyped_storage().nbytes(), stream)
        buffer.write = stream.tick()

    def _new_stream(self, device):
        assert device in (self.device, torch.device("cuda"))
        self.streams.append(Stream())
        return self.streams[-1]

    def _synchronize_all(self, device=None):
        for stream in (self._default, *self.streams):
            self.synchronize(stream.clock)

    def _patch_queries(self, monkeypatch):
        memory = self.memory

        def is_active():
            return self._local.stream is not None

        def properties(device=None):
            major, minor = self.capability
            return SimpleNamespace(name=_NAME, total_memory=memory.capacity, major=major, minor=minor)

        functions = {
            "Stream": self._new_stream,
            "Event": lambda blocking: Event(self.synchronize),
            "stream": self.use,
            "current_stream": lambda device=None: self._local.stream,
            "synchronize": self._synchronize_all,
            "is_available": is_active,
            "device_count": lambda: self.device.index + 1 if is_active() else 0,
            "current_device": lambda: self.device.index,
            "get_device_properties": properties,
            "is_bf16_supported": lambda including_emulation=True: (
                including_emulation or self.capability >= AMPERE
            ),
            "mem_get_info": lambda device=None: (max(memory.capacity - memory.live, 0), memory.capacity),
            "memory_allocated": lambda device=None: memory.live,
            "memory_reserved": lambda device=None: memory.live,
            "max_memory_allocated": lambda device=None: memory.peak,
            "max_memory_reserved": lambda device=None: memory.peak,
            "reset_peak_memory_stats": lambda device=None: memory.reset_peak(),
        }
        for name, function in functions.items():
            monkeypatch.setattr(torch.cuda, name, function)
        monkeypatch.setattr(
            Tensor, "record_stream", lambda tensor, stream: buffer_of(tensor).users.add(stream)
        )
        monkeypatch.setattr("scenivid.machine.devices._may_have_cuda", is_active)

    def _patch_autocast(self, monkeypatch):
        """The CPU's autocast stands in for CUDA's. It lowers the same products, but keeps less in fp32."""
        initialize = torch.autocast.__init__

        def initialize_on_cpu(autocast, device_type, dtype=None, *args, **kwargs):
            if device_type == "cuda":
                device_type, dtype = "cpu", dtype or torch.float16
            initialize(autocast, device_type, dtype, *args, **kwargs)

        monkeypatch.setattr(torch.autocast, "__init__", initialize_on_cpu)

    def _patch_threads(self, monkeypatch):
        start = threading.Thread.start

        def start_in_simulation(thread):
            run, context = thread.run, nullcontext() if self._local.stream is None else self.use()

            def run_in_context():
                del thread.run  # a reference cycle would keep the thread's tensors alive
                with context:
                    run()

            thread.run = run_in_context
            start(thread)

        monkeypatch.setattr(threading.Thread, "start", start_in_simulation)


_SPECIAL = {name[4:]: method for name, method in vars(SimulatedCuda).items() if name.startswith("_op_")}
"""The methods that replace functions of torch, by the function's name."""


@contextmanager
def _unobserved():
    with torch._C.DisableTorchFunction(), torch._C._DisableTorchDispatch():
        yield

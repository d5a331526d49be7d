"""What training needs of the simulated device: generators, autocast, optimisers, loaders and Accelerate."""

from __future__ import annotations

import os
from types import SimpleNamespace

import torch
from accelerate.state import AcceleratorState, PartialState
from torch import Tensor
from torch.autograd.function import BackwardCFunction
from torch.optim import Optimizer
from torch.utils._pytree import tree_map_only
from torch.utils.data import DataLoader

from simulated_cuda.device import SimulatedCuda
from simulated_cuda.limits import HALF
from simulated_cuda.memory import is_on_device, tensors_in
from simulated_cuda.streams import DeviceError

# CUDA's autocast, from ATen/autocast_mode.h, by the names of the Python functions that reach each operation.
_TO_HALF = {
    "addmm", "baddbmm", "bmm", "conv2d", "conv_transpose2d", "einsum", "linear", "matmul", "mm", "mv",
    "scaled_dot_product_attention",
}  # fmt: skip
_TO_FLOAT32 = {
    "binary_cross_entropy_with_logits", "cdist", "cosine_similarity", "cross_entropy", "cumsum", "exp",
    "group_norm", "interpolate", "l1_loss", "layer_norm", "log", "log_softmax", "logsumexp", "mse_loss",
    "norm", "normalize", "pow", "prod", "rdiv", "reciprocal", "rsqrt", "softmax", "softplus", "square", "sum",
}  # fmt: skip
_TO_WIDEST = {"addcdiv", "addcmul", "atan2", "cross", "dot", "grid_sample", "tensordot", "vdot"}
_UNSAFE_TO_AUTOCAST = {"backward", "binary_cross_entropy", "grad"}


class _Generator(torch.Generator):
    """A generator of the CPU that claims to be on the device that it was created for."""

    device = None

    def __new__(cls, device="cpu"):
        return super().__new__(cls)

    def __init__(self, device="cpu"):
        self.device = torch.device(device)


class TrainingCuda(SimulatedCuda):
    """Also fails on a generator of the wrong device, on a fused optimiser with tensors of several layouts,
    on a backward pass under autocast, and on any use of the device in a forked process."""

    def __init__(self, monkeypatch, **options):
        super().__init__(monkeypatch, **options)
        self._process = os.getpid()
        differentiate = BackwardCFunction.apply

        def differentiate_on_device(*args):
            with self:  # torch suspends a function mode during the call of `backward`
                return differentiate(*args)

        monkeypatch.setattr(BackwardCFunction, "apply", differentiate_on_device)
        monkeypatch.setattr(torch, "Generator", _Generator)
        monkeypatch.setattr(torch.cuda, "get_rng_state_all", lambda: [torch.get_rng_state()])
        monkeypatch.setattr(torch.cuda, "set_rng_state_all", lambda states: torch.set_rng_state(*states))
        monkeypatch.setattr(torch.cuda, "is_current_stream_capturing", lambda: False)
        monkeypatch.setattr(
            torch.accelerator, "current_accelerator", lambda check_available=False: self.device
        )
        monkeypatch.setattr(torch.accelerator, "current_stream", lambda: SimpleNamespace(is_capturing=bool))
        monkeypatch.setattr(Optimizer, "_group_tensors_by_device_and_dtype", staticmethod(_group_by_device))
        monkeypatch.setattr(torch.backends.cudnn, "benchmark", False)
        monkeypatch.setattr("scenivid.training.data.datasets.DataLoader", _load_and_pin)
        for state in (AcceleratorState, PartialState):  # Accelerate chooses its device once per process
            monkeypatch.setattr(state, "_shared_state", {})

    def __torch_function__(self, func, types, args=(), kwargs=None):
        name, kwargs = getattr(func, "__name__", "").strip("_"), kwargs or {}
        if kwargs.get("generator") is not None:
            _check_generator(name, args, kwargs)
        if name.startswith("fused_adam"):
            _check_fused(*args)
        if name == "get" or not torch.is_autocast_enabled("cpu") or not (tensors := tensors_in(args)):
            return super().__torch_function__(func, types, args, kwargs)
        if dtype := _autocast_dtype(name, tensors):
            args = tree_map_only(
                Tensor, lambda x: x.to(dtype) if x.dtype in (*HALF, torch.float32) else x, args
            )
        torch.set_autocast_enabled("cpu", False)
        try:
            return super().__torch_function__(func, types, args, kwargs)
        finally:
            torch.set_autocast_enabled("cpu", True)

    def _write(self, tensor):
        if os.getpid() != self._process:
            raise DeviceError("Cannot re-initialize CUDA in forked subprocess")
        super()._write(tensor)


def _autocast_dtype(name, tensors):
    if name in _UNSAFE_TO_AUTOCAST:
        raise DeviceError(f"{name} is unsafe to autocast")
    if name in _TO_FLOAT32 or (name in _TO_WIDEST and any(x.dtype is torch.float32 for x in tensors)):
        return torch.float32
    return torch.get_autocast_dtype("cpu") if name in _TO_HALF else None


def _check_generator(name, args, kwargs):
    implied = "cuda" if any(map(is_on_device, tensors_in(args))) else "cpu"
    expected, found = torch.device(kwargs.get("device") or implied).type, kwargs["generator"].device.type
    if expected != found:
        raise DeviceError(f"{name}: expected a {expected!r} device type for generator but found {found!r}")


def _check_fused(weights, gradients, means, squares, maxima, steps):
    for *tensors, step in zip(weights, gradients, means, squares, steps, strict=True):
        if len({tensor.squeeze().stride() for tensor in tensors}) > 1:
            raise DeviceError("a fused optimiser needs weights, gradients and moments of one layout")
        if is_on_device(step) != is_on_device(tensors[0]):
            raise DeviceError("a fused optimiser needs its step count on the device")


def _group_by_device(tensors, with_indices=False):
    """torch groups them in C++, which sees their real device."""
    groups = torch._C._group_tensors_by_device_and_dtype(tensors, with_indices)
    return {(tensors[0][0].device, dtype): group for (_, dtype), group in groups.items()}


def _load_and_pin(dataset, pin_memory, **options):
    """torch's loader would ask the real driver whether it can pin."""
    batches = iter(DataLoader(dataset, **options))
    return (tree_map_only(Tensor, Tensor.pin_memory, batch) if pin_memory else batch for batch in batches)

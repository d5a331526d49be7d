"""Selects the device and the dtype, and reports free memory."""

from __future__ import annotations

import ctypes
import re
import runpy
from collections.abc import Callable
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.lazy import torch
from scenivid.machine.nvidia import TURING, nvidia_gpus


def is_cpu(name: str) -> bool:
    """Whether a `--device` value selects the CPU. It never imports torch."""
    return name in ("cpu", "cpu:0") or (
        name == "auto" and (find_spec("torch") is None or not _may_have_cuda())
    )


def resolve_device(name: str) -> torch.device:
    """Resolve 'auto', 'cpu', 'cuda', 'cuda:N', 'mps', 'xpu' or 'xpu:N' to an available device.

    'auto' is CUDA or the CPU. Apple's and Intel's GPUs have not been measured, so they must be requested.

    Raises:
        ConfigError: the device is unknown or unavailable.
    """
    if name == "auto":
        return torch.device("cuda" if torch.cuda.is_available() and not why_unusable(0) else "cpu")
    if not re.fullmatch(rf"({'|'.join(_DEVICE_COUNTS)})(:(0|[1-9][0-9]?))?", name):  # before importing torch
        raise ConfigError(f"unknown device {name!r}: use {_DEVICE_NAMES}")
    device = torch.device(name)
    count = _DEVICE_COUNTS[device.type]()
    if (device.index or 0) >= count:
        kind = device.type.upper()
        gpus = nvidia_gpus() if device.type == "cuda" and not count else None
        if gpus is not None and (reason := gpus.why_unusable(torch.version.cuda)):
            raise ConfigError(f"{gpus.names[0]} was found, but {reason}")
        raise ConfigError(f"device {name!r} is not available: torch sees {count} {kind} devices")
    if device.type == "cuda" and (reason := why_unusable(device.index or 0)):
        raise ConfigError(f"{torch.cuda.get_device_name(device)} was found, but {reason}")
    return device


def why_unusable(index: int) -> str | None:
    """Why torch can't use the CUDA device that it lists at `index`, and how to fix that; None if it can."""
    if torch.version.cuda is None or torch.cuda.get_device_capability(index) >= TURING:
        return None
    gpus = nvidia_gpus()
    return gpus.why_unusable(torch.version.cuda) if gpus else None


def describe_unusable_gpu() -> str | None:
    """Name an NVIDIA GPU that this installation can't use, with the fix. It never imports torch."""
    if (gpus := nvidia_gpus()) is None:
        return None
    reason = None
    if find_spec("torch") is None:
        reason = gpus.why_unusable_without_torch()
    elif build := _read_torch_build():
        reason = gpus.why_unusable(build.get("cuda"))
    return reason and f"{gpus.names[0]} is not used, because {reason}"


def _read_torch_build() -> dict[str, Any]:
    """The attributes of `torch.version`, without the slow import of its package; empty if unknown."""
    spec = find_spec("torch")
    if spec is None or spec.origin is None:
        return {}
    try:
        return runpy.run_path(str(Path(spec.origin).with_name("version.py")))
    except (OSError, ImportError):
        return {}


_DEVICE_NAMES = "auto, cpu, cuda, cuda:N, mps, xpu or xpu:N"
_DEVICE_COUNTS: dict[str, Callable[[], int]] = {
    "cpu": lambda: 1,
    "cuda": lambda: torch.cuda.device_count(),
    "mps": lambda: int(torch.backends.mps.is_available()),
    "xpu": lambda: torch.xpu.device_count(),
}


def choose_dtype(precision: str, device: torch.device) -> torch.dtype:
    """The dtype of weights and features for "auto", "fp32", "bf16" or "fp16".

    "auto" is bf16 where the device supports it natively, fp16 on older GPUs, else fp32.

    Raises:
        ConfigError: Unknown precision, or fp16 on a CPU.
    """
    dtypes = {"fp32": torch.float32, "bf16": torch.bfloat16, "fp16": torch.float16}
    if precision == "auto":
        if has_native_bf16(device):
            return torch.bfloat16
        return torch.float16 if device.type == "cuda" else torch.float32
    if precision == "int8":
        raise ConfigError(
            "int8 works only for the built-in styles on a CPU with OpenVINO; use --precision auto"
        )
    if precision not in dtypes:
        raise ConfigError(f"unknown precision {precision!r}; expected auto, {', '.join(dtypes)}")
    if device.type == "cpu":
        check_cpu_precision(precision)
    return dtypes[precision]


def check_cpu_precision(precision: str) -> None:
    """Raise a ConfigError for a precision that only GPUs have."""
    if precision == "fp16":
        raise ConfigError("fp16 is not supported on CPUs; use --precision bf16 or fp32")


def has_native_bf16(device: torch.device) -> bool:
    """Whether the device computes in bfloat16 natively. Emulation runs at a tenth of float32's speed."""
    if device.type == "cuda":
        return torch.cuda.get_device_capability(device) >= (8, 0) or torch.version.hip is not None
    return device.type == "xpu" or (device.type == "cpu" and _cpu_has_bf16())


def free_memory(device: torch.device) -> int:
    """Free memory on the device, in bytes; for the CPU, `available_memory`."""
    if device.type == "cuda":
        cached = torch.cuda.memory_reserved(device) - torch.cuda.memory_allocated(device)
        return int(torch.cuda.mem_get_info(device)[0]) + cached  # as left by an earlier job of this process
    if device.type == "xpu":
        return int(torch.xpu.mem_get_info(device)[0])
    return available_memory()


def available_memory() -> int:
    """Available system memory, in bytes."""
    try:
        lines = Path("/proc/meminfo").read_text().splitlines()
        return next(int(line.split()[1]) * 1024 for line in lines if line.startswith("MemAvailable"))
    except (OSError, StopIteration):  # not Linux
        import psutil

        return int(psutil.virtual_memory().available)


def _cpu_has_bf16() -> bool:
    """Whether the CPU has avx512_bf16 or AMX. torch's checks are private, so a missing one counts as no."""
    if not torch.backends.mkldnn.is_available():  # type: ignore[no-untyped-call]
        return False
    checks = ("_is_amx_tile_supported", "_is_avx512_bf16_supported")
    return any(bool(getattr(torch.cpu, check, bool)()) for check in checks)


@cache
def _may_have_cuda() -> bool:
    """Whether torch may find a usable CUDA or ROCm device, so that it is worth importing."""
    if not _has_gpu_driver():
        return False
    build = _read_torch_build()
    if not build or build.get("hip"):
        return True
    if build.get("cuda") is None:
        return False
    gpus = nvidia_gpus()
    # Among several GPUs, the first may be usable although the oldest isn't.
    return gpus is None or len(gpus.names) > 1 or gpus.why_unusable(build["cuda"]) is None


def _has_gpu_driver() -> bool:
    """Whether an NVIDIA or ROCm driver is installed."""
    for name in ("libcuda.so.1", "nvcuda.dll", "libamdhip64.so"):
        try:
            ctypes.CDLL(name)
        except OSError:
            continue
        return True
    return False

"""NVIDIA's graphics cards as the driver reports them: a CPU-only torch sees none."""

from __future__ import annotations

import ctypes
import sys
from dataclasses import dataclass
from functools import cache

_DRIVERS = ("libcuda.so.1", "nvcuda.dll")
_MAJOR, _MINOR = 75, 76
"""CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_*"""
TURING = (7, 5)
"""Compute capability of the oldest cards that CUDA 13 supports."""
_BLACKWELL = (10, 0)
"""Compute capability of the first cards that torch's builds for CUDA 12 don't support."""
_TORCH_INDEX = "https://download.pytorch.org/whl/"
_TORCH_FOR_CUDA_12 = '"torch<2.15"'
"""From 2.15 on there are no builds for CUDA 12: https://github.com/pytorch/pytorch/issues/190385"""


@dataclass(frozen=True)
class NvidiaGpus:
    """The cards of one machine."""

    names: tuple[str, ...]
    capability: tuple[int, int]
    """Compute capability of the oldest card."""
    cuda: tuple[int, int]
    """The newest CUDA that the driver runs."""

    @property
    def advice(self) -> str:
        """How to install a torch that uses these cards: on Windows, PyPI's has no CUDA."""
        if self.build == "cpu":
            return f"its driver is too old for torch (CUDA {self.cuda[0]}.{self.cuda[1]}): update it first"
        torch = _TORCH_FOR_CUDA_12 if self.build == "cu126" else "torch"
        return f"pip install --force-reinstall {torch} torchvision --index-url {_TORCH_INDEX}{self.build}"

    def why_unusable(self, built: str | None) -> str | None:
        """Why torch can't use these cards, and what to do; None if its build isn't the reason.

        Args:
            built: the CUDA that torch was built for, `torch.version.cuda`; None: for CPUs only.
        """
        if built is None:
            return f"this torch build supports only CPUs: {self.advice}"
        major, here = int(built.partition(".")[0]), ".".join(map(str, self.cuda))
        if major > self.cuda[0]:
            return f"this torch needs a driver for CUDA {built}, but this machine has {here}: {self.advice}"
        if major >= 13 and self.capability < TURING:
            oldest, own = (".".join(map(str, found)) for found in (TURING, self.capability))
            return f"this torch needs compute capability {oldest}, but this machine has {own}: {self.advice}"
        return None

    @property
    def build(self) -> str:
        """The build of torch that suits these cards."""
        if self.cuda >= (13, 0) and self.capability >= TURING:
            return "cu130"
        return "cu126" if self.cuda >= (12, 0) and self.capability < _BLACKWELL else "cpu"


def torch_install_command(extra: str = "torch") -> str:
    """Command that installs torch. PyPI's build lacks CUDA on Windows, and brings gigabytes of it on
    Linux."""
    command = f'pip install "scenivid[{extra}]"'
    if sys.platform == "darwin":
        return command
    cards = nvidia_gpus()
    build = cards.build if cards else "cpu"
    if build == "cu126":
        command += f" {_TORCH_FOR_CUDA_12}"
    return f"{command} --extra-index-url {_TORCH_INDEX}{build}"


def onnxruntime_requirement(built: str | None) -> str:
    """The ONNX Runtime that can load the CUDA libraries of a torch built for that CUDA."""
    return '"onnxruntime-gpu<1.27"' if built and built.startswith("12.") else '"onnxruntime-gpu>=1.27"'


@cache
def nvidia_gpus() -> NvidiaGpus | None:
    """The cards that the driver reports; None without a driver or a card."""
    for library in _DRIVERS:
        try:
            driver = ctypes.CDLL(library)
        except OSError:
            continue
        return _query(driver)
    return None


def _query(driver: ctypes.CDLL) -> NvidiaGpus | None:
    def number(function: str, *rest: int) -> int:
        found = ctypes.c_int()
        if getattr(driver, function)(ctypes.byref(found), *rest):
            raise OSError(f"{function} failed")
        return found.value

    try:
        if driver.cuInit(0):
            return None
        cuda, count = number("cuDriverGetVersion"), number("cuDeviceGetCount")
        names, capabilities = [], []
        for index in range(count):
            device, name = number("cuDeviceGet", index), ctypes.create_string_buffer(100)
            driver.cuDeviceGetName(name, len(name), device)
            names.append(name.value.decode(errors="replace"))
            capabilities.append(
                (
                    number("cuDeviceGetAttribute", _MAJOR, device),
                    number("cuDeviceGetAttribute", _MINOR, device),
                )
            )
    except (OSError, AttributeError):  # a driver that isn't as it should be
        return None
    return NvidiaGpus(tuple(names), min(capabilities), (cuda // 1000, cuda % 1000 // 10)) if names else None

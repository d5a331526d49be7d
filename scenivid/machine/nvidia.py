"""Detects NVIDIA GPUs through the driver, since a CPU-only torch sees none, and recommends a torch build."""

from __future__ import annotations

import ctypes
import sys
from dataclasses import dataclass
from functools import cache

from scenivid.machine.pip import install_command, pip_command

_DRIVERS = ("libcuda.so.1", "nvcuda.dll")

# The CUDA driver API's attribute IDs for the major and minor compute capability.
_MAJOR = 75
_MINOR = 76

TURING = (7, 5)
"""Compute capability of the oldest GPUs that CUDA 13 supports."""
_BLACKWELL = (10, 0)
"""Compute capability of the first GPUs that torch's builds for CUDA 12 don't support."""
_TORCH_INDEX = "https://download.pytorch.org/whl/"
_TORCH_FOR_CUDA_12 = '"torch<2.15"'
"""From 2.15 on there are no builds for CUDA 12: https://github.com/pytorch/pytorch/issues/190385"""


@dataclass(frozen=True)
class NvidiaGpus:
    """The NVIDIA GPUs of this machine."""

    names: tuple[str, ...]
    capability: tuple[int, int]
    """Compute capability of the oldest GPU."""
    cuda: tuple[int, int]
    """The newest CUDA version that the driver supports."""

    @property
    def advice(self) -> str:
        """How to install a torch build that uses these GPUs. On Windows, PyPI's build has no CUDA."""
        if self.build == "cpu":
            return f"its driver is too old for torch (CUDA {self.cuda[0]}.{self.cuda[1]}): update it first"
        # `--force-reinstall` would also upgrade NumPy beyond Numba's limit, and `--no-deps` would omit CUDA.
        return f"{pip_command('uninstall torch torchvision')}, then {_install_cuda_build(self.build)}"

    def why_unusable_without_torch(self) -> str:
        """Why an installation that has no torch can't use these GPUs, with the fix."""
        if self.build == "cpu":
            return self.advice
        if getattr(sys, "frozen", False):
            return "the portable build has no GPU support: install scenivid with pip, as its README describes"
        return f"torch is not installed: {torch_install_command()}"

    def why_unusable(self, torch_cuda: str | None) -> str | None:
        """Why torch can't use these GPUs, given `torch.version.cuda`, with the fix; None if it can."""
        if torch_cuda is None:
            return f"this torch build supports only CPUs: {self.advice}"
        major = int(torch_cuda.partition(".")[0])
        if major > self.cuda[0]:
            required, actual = f"a driver for CUDA {torch_cuda}", self.cuda
        elif major >= 13 and self.capability < TURING:
            required, actual = f"compute capability {TURING[0]}.{TURING[1]}", self.capability
        else:
            return None
        return f"this torch needs {required}, but this machine has {actual[0]}.{actual[1]}: {self.advice}"

    @property
    def build(self) -> str:
        """The tag of the torch build that suits these GPUs, such as "cu130"."""
        if self.cuda >= (13, 0) and self.capability >= TURING:
            return "cu130"
        return "cu126" if self.cuda >= (12, 0) and self.capability < _BLACKWELL else "cpu"


def torch_install_command(extra: str = "torch") -> str:
    """The commands that install torch. PyPI's build lacks CUDA on Windows, and adds gigabytes on Linux."""
    if sys.platform == "darwin":
        return install_command(extra)
    gpus = nvidia_gpus()
    build = gpus.build if gpus else "cpu"
    if build == "cpu":
        return install_command(extra, f"--extra-index-url {_TORCH_INDEX}{build}")
    # pip takes the highest version of all indexes, and PyPI's may be newer than that of a CUDA index.
    return f"{_install_cuda_build(build)}, then {install_command(extra)}"


def onnxruntime_requirement(torch_cuda: str | None) -> str:
    """The pip requirement for the ONNX Runtime that works with the CUDA version of a torch build."""
    bound = "<" if torch_cuda and torch_cuda.startswith("12.") else ">="
    return f'"onnxruntime-gpu{bound}1.27"'


@cache
def nvidia_gpus() -> NvidiaGpus | None:
    """The GPUs that the driver reports; None without a driver or a GPU."""
    for library in _DRIVERS:
        try:
            driver = ctypes.CDLL(library)
        except OSError:
            continue
        return _query(driver)
    return None


def _install_cuda_build(build: str) -> str:
    """The command that installs torch and torchvision from the index of a CUDA build."""
    torch = _TORCH_FOR_CUDA_12 if build == "cu126" else "torch"
    return pip_command(f"install {torch} torchvision --index-url {_TORCH_INDEX}{build}")


def _query(driver: ctypes.CDLL) -> NvidiaGpus | None:
    def query_int(function: str, *rest: int) -> int:
        result = ctypes.c_int()
        if getattr(driver, function)(ctypes.byref(result), *rest):
            raise OSError(f"{function} failed")
        return result.value

    try:
        if driver.cuInit(0):
            return None
        cuda, count = query_int("cuDriverGetVersion"), query_int("cuDeviceGetCount")
        names, capabilities = [], []
        for index in range(count):
            device, name = query_int("cuDeviceGet", index), ctypes.create_string_buffer(100)
            driver.cuDeviceGetName(name, len(name), device)
            names.append(name.value.decode(errors="replace"))
            major, minor = (query_int("cuDeviceGetAttribute", key, device) for key in (_MAJOR, _MINOR))
            capabilities.append((major, minor))
    except (OSError, AttributeError):  # the driver is broken or incomplete
        return None
    return NvidiaGpus(tuple(names), min(capabilities), (cuda // 1000, cuda % 1000 // 10)) if names else None

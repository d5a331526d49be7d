"""GPU detection with a fake NVIDIA driver, and the recommended torch build."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import Any

import pytest
import torch

from scenivid.cli.doctor.installation import run_checks
from scenivid.errors import ConfigError
from scenivid.machine import devices, nvidia
from scenivid.machine.devices import resolve_device
from scenivid.machine.nvidia import NvidiaGpus, nvidia_gpus, torch_install_command


class Driver:
    """Answers as nvcuda.dll does, by pointers."""

    def __init__(self, cuda: int, *found: tuple[str, tuple[int, int]]) -> None:
        self.cuda, self.found = cuda, found

    def cuInit(self, flags: int) -> int:
        return 0 if self.found else 100

    def cuDriverGetVersion(self, number: Any) -> int:
        number._obj.value = self.cuda
        return 0

    def cuDeviceGetCount(self, number: Any) -> int:
        number._obj.value = len(self.found)
        return 0

    def cuDeviceGet(self, number: Any, index: int) -> int:
        number._obj.value = index
        return 0

    def cuDeviceGetName(self, name: Any, length: int, device: int) -> int:
        name.value = self.found[device][0].encode()
        return 0

    def cuDeviceGetAttribute(self, number: Any, which: int, device: int) -> int:
        number._obj.value = self.found[device][1][which - 75]
        return 0


def pretend(monkeypatch: pytest.MonkeyPatch, driver: Driver | None) -> NvidiaGpus | None:
    """What is found where this is the driver."""

    def load(name: str) -> Driver:
        if driver is None or name != "nvcuda.dll":
            raise OSError(name)
        return driver

    # Patching ctypes itself would break the first import of Numba.
    monkeypatch.setattr(nvidia, "ctypes", SimpleNamespace(**vars(nvidia.ctypes) | {"CDLL": load}))
    monkeypatch.setattr(devices, "nvidia_gpus", nvidia_gpus.__wrapped__)
    monkeypatch.setattr(nvidia, "nvidia_gpus", nvidia_gpus.__wrapped__)
    return nvidia_gpus.__wrapped__()


@pytest.mark.parametrize(
    ("cuda", "capability", "says"),
    [
        (13020, (8, 9), " torch torchvision --index-url https://download.pytorch.org/whl/cu130"),
        (12040, (8, 9), ' "torch<2.15" torchvision --index-url https://download.pytorch.org/whl/cu126'),
        (13000, (6, 1), ' "torch<2.15" torchvision --index-url https://download.pytorch.org/whl/cu126'),
        (13000, (12, 0), " torch torchvision --index-url https://download.pytorch.org/whl/cu130"),
        (12080, (12, 0), "update it first"),  # torch's build for CUDA 12.6 knows no Blackwell
        (11080, (8, 6), "update it first"),
    ],
)
def test_the_command_installs_a_torch_for_the_driver_and_the_gpu(
    monkeypatch: pytest.MonkeyPatch, cuda: int, capability: tuple[int, int], says: str
) -> None:
    found = pretend(monkeypatch, Driver(cuda, ("GeForce", capability)))
    assert found is not None and found.names == ("GeForce",) and says in found.advice


def test_the_command_replaces_only_the_packages_of_pytorch(monkeypatch: pytest.MonkeyPatch) -> None:
    found = pretend(monkeypatch, Driver(13000, ("GeForce", (8, 9))))
    assert found is not None
    assert [command.rpartition("pip ")[2] for command in found.advice.split(", then ")] == [
        "uninstall torch torchvision",
        "install torch torchvision --index-url https://download.pytorch.org/whl/cu130",
    ]


@pytest.mark.parametrize(("cuda", "pinned"), [(12040, True), (13000, False)])
def test_without_torch_the_extra_installs_a_build_for_the_driver(
    monkeypatch: pytest.MonkeyPatch, cuda: int, pinned: bool
) -> None:
    pretend(monkeypatch, Driver(cuda, ("GeForce", (8, 9))))
    monkeypatch.setattr(nvidia.sys, "platform", "linux")
    first, second = torch_install_command().split(", then ")
    assert ('"torch<2.15"' in first) == pinned
    assert " --index-url https://download.pytorch.org/whl/cu" in first and "extra-index" not in first
    assert '"scenivid[torch]"' in second and "index" not in second


@pytest.mark.parametrize(("built", "device"), [("13.2", "cpu"), ("12.6", "cuda")])
def test_a_gpu_too_old_for_cuda_13_needs_torch_for_cuda_12(
    monkeypatch: pytest.MonkeyPatch, built: str, device: str
) -> None:
    pretend(monkeypatch, Driver(13000, ("GTX 1080", (6, 1))))
    monkeypatch.setattr(torch.version, "cuda", built)
    for name, value in {"is_available": True, "device_count": 1, "get_device_capability": (6, 1)}.items():
        monkeypatch.setattr(torch.cuda, name, lambda *_, value=value: value)
    monkeypatch.setattr(torch.cuda, "get_device_name", lambda _: "GTX 1080")
    monkeypatch.setattr("scenivid.cli.doctor.installation._packages", lambda thorough: iter(()))
    found = {finding.subject: finding for finding in run_checks()}["CUDA"]
    assert resolve_device("auto").type == device and found.ok == (device == "cuda")
    if device == "cpu":
        says = (
            'GTX 1080.*needs compute capability 7.5, but this machine has 6.1: .*pip install .*"torch<2.15"'
        )
        assert re.search(says, found.text)
        with pytest.raises(ConfigError, match=says):
            resolve_device("cuda")


def test_no_gpu_is_found_without_a_driver_or_a_device(monkeypatch: pytest.MonkeyPatch) -> None:
    assert pretend(monkeypatch, None) is None
    assert pretend(monkeypatch, Driver(13000)) is None


@pytest.mark.parametrize(
    ("built", "cuda", "says", "build"),
    [(None, 13000, "supports only CPUs", "cu130"), ("13.0", 12040, "needs a driver for CUDA 13.0", "cu126")],
)
def test_a_gpu_that_torch_cant_use_is_named_with_the_command(
    monkeypatch: pytest.MonkeyPatch, built: str | None, cuda: int, says: str, build: str
) -> None:
    pretend(monkeypatch, Driver(cuda, ("GeForce RTX 4070", (8, 9)), ("GeForce RTX 2080", (7, 5))))
    monkeypatch.setattr(torch.version, "cuda", built)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 0)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    with pytest.raises(ConfigError, match=f"RTX 4070 was found, .*{says}.*pip install .*/{build}"):
        resolve_device("cuda")
    monkeypatch.setattr("scenivid.cli.doctor.installation._packages", lambda thorough: iter(()))
    found = {finding.subject: finding for finding in run_checks()}["CUDA"]
    assert not found.ok and "RTX 4070, GeForce RTX 2080: not used" in found.text and build in found.text


def test_the_build_that_is_read_from_disk_is_that_of_the_imported_torch() -> None:
    build = devices._read_torch_build()
    assert (build["cuda"], build["hip"]) == (torch.version.cuda, torch.version.hip)

"""Selection of devices and of ONNX Runtime providers, and the errors for unavailable ones."""

from __future__ import annotations

import logging
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import torch

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.devices import choose_dtype, resolve_device
from scenivid.styles.onnx import loading, session
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.onnx.session import describe_provider, provider_options, providers_for

ALL = [
    "TensorrtExecutionProvider", "CUDAExecutionProvider", "CoreMLExecutionProvider", "DmlExecutionProvider",
    "OpenVINOExecutionProvider", "CPUExecutionProvider",
]  # fmt: skip


def test_apples_and_intels_gpus_are_accepted_where_torch_has_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(torch.backends.mps, "is_available", lambda: True)
    monkeypatch.setattr(torch.xpu, "is_available", lambda: True)
    monkeypatch.setattr(torch.xpu, "device_count", lambda: 2)
    assert resolve_device("mps") == torch.device("mps")
    assert resolve_device("xpu:1") == torch.device("xpu:1")
    assert choose_dtype("auto", torch.device("mps")) is torch.float32
    assert choose_dtype("auto", torch.device("xpu")) is torch.bfloat16
    with pytest.raises(ConfigError, match="torch sees 2 XPU devices"):
        resolve_device("xpu:2")


@pytest.mark.parametrize(
    ("name", "says"),
    [("mps", "0 MPS devices"), ("xpu", "0 XPU devices"), ("cuda:99", "CUDA devices"),
     ("meta", "unknown device"), ("gpu", "unknown device")],
)  # fmt: skip
def test_an_unavailable_device_gives_a_one_line_error(
    name: str, says: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(torch.backends.mps, "is_available", lambda: False)
    monkeypatch.setattr(torch.xpu, "is_available", lambda: False)
    with pytest.raises(ConfigError, match=says):
        resolve_device(name)


@pytest.mark.parametrize(
    ("device", "expected"),
    [
        ("cuda", ["CUDAExecutionProvider", "CPUExecutionProvider"]),
        ("mps", ["CoreMLExecutionProvider", "CPUExecutionProvider"]),
        ("xpu", ["OpenVINOExecutionProvider", "CPUExecutionProvider"]),
        ("cpu", ["DmlExecutionProvider", "OpenVINOExecutionProvider", "CPUExecutionProvider"]),
    ],
)
def test_providers_are_chosen_by_device_and_by_what_is_installed(device: str, expected: list[str]) -> None:
    assert providers_for(torch.device(device), ALL) == expected
    assert providers_for(torch.device(device), ["CPUExecutionProvider"]) == ["CPUExecutionProvider"]


def test_tensorrt_is_used_only_on_request_and_caches_its_engines(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    assert providers_for(torch.device("cuda"), ALL, tensorrt=True) == [*ALL[:2], ALL[-1]]
    chosen = provider_options(ALL[0], torch.device("cuda:1"))
    assert chosen["device_id"] == "1" and chosen["trt_engine_cache_enable"] == "True"
    assert Path(chosen["trt_engine_cache_path"]).is_dir()


def test_a_network_that_tensorrt_compiles_for_too_long_runs_on_cuda(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def opens(path: Path, device: torch.device, options: OnnxOptions, *_: None) -> bool:
        if options.tensorrt:
            raise CheckpointError(f"{path} took more than 600 s to open")
        return True

    monkeypatch.setattr(loading, "_open", opens)
    compiled = OnnxOptions(tensorrt=True)
    assert loading.open_onnx(Path("a.onnx"), torch.device("cuda"), compiled)
    assert "took more than 600 s to open: trying without TensorRT" in caplog.text
    with pytest.raises(ConfigError, match="needs an NVIDIA GPU"):
        loading.open_onnx(Path("a.onnx"), torch.device("cpu"), compiled)
    assert repr(compiled) == repr(OnnxOptions())  # records of what is done compare it


class Session:
    """Of a runtime in which nothing but the CPU's provider can start."""

    def __init__(
        self,
        path: str,
        options: Any,
        providers: list[str],
        provider_options: list[dict[str, str]],
        enable_fallback: int,
    ) -> None:
        assert not enable_fallback  # it would be told on the standard output
        assert len(provider_options) == len(providers)
        self.asked = providers
        if providers[0] == "OpenVINOExecutionProvider":
            raise RuntimeError("no such operator")

    def get_providers(self) -> list[str]:
        return ["CPUExecutionProvider"]


def test_failing_providers_are_skipped_and_named(
    caplog: pytest.LogCaptureFixture,
) -> None:
    expected = ["CUDAExecutionProvider", "OpenVINOExecutionProvider", "CPUExecutionProvider"]
    with caplog.at_level(logging.WARNING, "scenivid"):
        created = session._with_providers(
            SimpleNamespace(InferenceSession=Session),
            Path("net.onnx"),
            None,
            expected,
            torch.device("cuda:1"),
        )
    assert created.asked == ["CPUExecutionProvider"]
    assert "CUDAExecutionProvider can't run net.onnx (its libraries are missing" in caplog.text
    assert "OpenVINOExecutionProvider can't run net.onnx (no such operator)" in caplog.text


@pytest.mark.parametrize(
    ("name", "device", "expected"),
    [
        ("CUDAExecutionProvider", "cuda:1", {"device_id": "1"}),
        ("CUDAExecutionProvider", "cuda", {}),
        ("OpenVINOExecutionProvider", "xpu", {"device_type": "GPU"}),
        ("OpenVINOExecutionProvider", "cpu", {}),
        ("CPUExecutionProvider", "cuda:1", {}),
    ],
)
def test_a_network_runs_on_the_requested_gpu(name: str, device: str, expected: dict[str, str]) -> None:
    assert provider_options(name, torch.device(device)) == expected


def test_the_active_provider_is_reported_with_advice_for_the_missing_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cpu, cuda = "CPUExecutionProvider", "CUDAExecutionProvider"
    assert describe_provider("a.onnx", torch.device("cpu"), [cpu]) == f"a.onnx: {cpu} of ONNX Runtime"
    assert describe_provider("a.onnx", torch.device("cuda"), [cuda, cpu]) == f"a.onnx: {cuda} of ONNX Runtime"
    for built, package in (("13.2", '"onnxruntime-gpu>=1.27"'), ("12.6", '"onnxruntime-gpu<1.27"')):
        monkeypatch.setattr(torch.version, "cuda", built)
        assert describe_provider("a.onnx", torch.device("cuda"), [cpu]).endswith(f"pip install {package}")

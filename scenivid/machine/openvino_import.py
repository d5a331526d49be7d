"""Imports OpenVINO without its model converter, which would double the import time."""

from __future__ import annotations

import contextlib
import importlib
import sys
import threading
from collections.abc import Iterator
from functools import cache
from typing import Any

from scenivid.machine.cores import Threads

_CONVERTER = "openvino.tools.ovc"
"""`import openvino` imports this module if it is available, and works without it."""
_LAZY_ATTRIBUTES = ("convert_model", "tools")
"""The attributes of `openvino` that the converter provides."""
_TELEMETRY = "openvino_telemetry"
"""The converter's usage reporting. Before version 2026, no environment variable turns it off."""


def import_openvino() -> Any:
    """Import `openvino`. The converter is imported on first use, so other code in the process can use it.

    Raises:
        ImportError: OpenVINO isn't installed, or fails to load.
    """
    if "openvino" in sys.modules or _CONVERTER in sys.modules:
        return importlib.import_module("openvino")
    with _hide_module(_CONVERTER):
        module: Any = importlib.import_module("openvino")
    if not hasattr(module, "convert_model"):
        module.__getattr__ = _lazy_attribute
    return module


@cache
def core() -> Any:
    """The single `openvino.Core` of this process, which is never freed. Raises like `import_openvino`.

    A Core installs a signal stack in the thread that first compiles with it, and restores the previous stack
    when it is freed. If two are freed in the order of their creation, the second restores a stack that no
    longer exists, and the next signal crashes the process.
    """
    return import_openvino().Core()


class Inference(threading.local):
    """Calls a compiled model of fixed shapes from any thread, with one request for each thread."""

    def __init__(self, compiled: Any) -> None:
        self._compiled = compiled
        self._request: Any = None

    def __call__(self, *inputs: Any) -> list[Any]:
        """Take and return arrays without the batch axis. This thread's next call overwrites the results."""
        self._request = self._request or self._compiled.create_infer_request()
        for tensor, array in zip(self._request.input_tensors, inputs, strict=True):
            tensor.data[0] = array
        self._request.infer(share_outputs=True)
        return [tensor.data[0] for tensor in self._request.output_tensors]


@contextlib.contextmanager
def _hide_module(name: str) -> Iterator[None]:
    """Make importing the module `name` fail inside the block, unless it is already imported."""
    modules: Any = sys.modules
    if name in modules:
        yield
        return
    modules[name] = None  # makes the import raise ModuleNotFoundError
    try:
        yield
    finally:
        del modules[name]


def has_bf16() -> bool:
    """Whether the processor computes in bf16 natively. Lunar Lake lists that capability, but emulates it."""
    return bool(core().get_property("CPU", "INFERENCE_PRECISION_HINT") == import_openvino().Type.bf16)


def cpu_settings(bf16: bool, threads: Threads) -> dict[str, Any]:
    """The configuration for compiling a model with OpenVINO's CPU plugin."""
    return {
        "INFERENCE_PRECISION_HINT": "bf16" if bf16 else "f32",
        "INFERENCE_NUM_THREADS": threads.workers * threads.each,
        "NUM_STREAMS": threads.workers,
        "ENABLE_CPU_PINNING": False,  # other stages need the cores as well
    }


def _lazy_attribute(name: str) -> Any:
    """The `__getattr__` of the `openvino` module; it imports the converter on demand."""
    if name in _LAZY_ATTRIBUTES:
        with _hide_module(_TELEMETRY):
            converter = importlib.import_module(_CONVERTER)  # this also sets `openvino.tools`
        module = sys.modules["openvino"]
        module.__dict__.setdefault("convert_model", converter.convert_model)
        return module.__dict__[name]
    raise AttributeError(f"module 'openvino' has no attribute {name!r}")

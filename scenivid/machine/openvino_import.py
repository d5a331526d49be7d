"""OpenVINO without its converter of other frameworks' models, which doubles the time of its import."""

from __future__ import annotations

import contextlib
import importlib
import sys
from collections.abc import Iterator
from functools import cache
from typing import Any

from scenivid.machine.cores import Threads

_CONVERTER = "openvino.tools.ovc"
"""`import openvino` brings it along where it is installed, and does without where it isn't."""
_LAZY_ATTRIBUTES = ("convert_model", "tools")
"""What others find in `openvino` through it."""
_TELEMETRY = "openvino_telemetry"
"""Tells the converter's makers that it is used; before its version of 2026 no variable forbids that."""


def import_openvino() -> Any:
    """The module `openvino`, imported without the converter unless somebody imported it before.

    For others in this process nothing is missing: it is imported as soon as they ask for it.

    Raises:
        ImportError: it isn't installed, or doesn't load.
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
    """The one `openvino.Core` of this process, which is never freed.

    Each gives the thread that first compiles with it a stack for signals, and the former one back when it is
    freed. Of two that go in the order in which they came, the second gives back one that is gone already, and
    the next signal ends the process.

    Raises:
        ImportError: OpenVINO isn't installed, or doesn't load.
    """
    return import_openvino().Core()


@contextlib.contextmanager
def _hide_module(name: str) -> Iterator[None]:
    """Within, nobody who imports the module `name` finds it, unless it was imported before."""
    modules: Any = sys.modules
    if name in modules:
        yield
        return
    modules[name] = None  # Python's way to say that there is none
    try:
        yield
    finally:
        del modules[name]


def cpu_settings(bf16: bool, threads: Threads) -> dict[str, Any]:
    """What its CPU plugin compiles a network with."""
    return {
        "INFERENCE_PRECISION_HINT": "bf16" if bf16 else "f32",
        "INFERENCE_NUM_THREADS": threads.painters * threads.each,
        "NUM_STREAMS": threads.painters,
        "ENABLE_CPU_PINNING": False,  # other stages need the cores as well
    }


def _lazy_attribute(name: str) -> Any:
    """`__getattr__` of the module: what it lacks."""
    if name in _LAZY_ATTRIBUTES:
        with _hide_module(_TELEMETRY):
            converter = importlib.import_module(_CONVERTER)  # which makes it `openvino.tools`, too
        module = sys.modules["openvino"]
        module.__dict__.setdefault("convert_model", converter.convert_model)
        return module.__dict__[name]
    raise AttributeError(f"module 'openvino' has no attribute {name!r}")

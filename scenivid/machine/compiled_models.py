"""Compiles OpenVINO models for the CPU, and caches the results on disk.

OpenVINO's own model cache finds a reshaped or generated model only after it has been read or built again.
"""

from __future__ import annotations

import io
import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

import cv2

from scenivid.machine.compiled_cache import entry_name, file_checksum, model_cache
from scenivid.machine.openvino_import import core, import_openvino

_FEATURES = range(512)
"""OpenCV's numbers for instruction sets, up to CV_HARDWARE_MAX_FEATURE."""


def compile_cached(
    build: Callable[[], Any], settings: Mapping[str, Any], files: Sequence[Path], *parameters: object
) -> Any:
    """Return an openvino.CompiledModel, from the cache if possible.

    Args:
        build: returns the openvino.Model.
        files: the weights and the source files that determine it.
        parameters: all else that does, such as the size of its input.
    """
    stored = model_cache()
    name = identify_model(files, settings, *parameters)
    if content := stored.read(name):
        with suppress(RuntimeError):
            return core().import_model(io.BytesIO(content), "CPU", settings)
    compiled = core().compile_model(build(), "CPU", settings)
    with suppress(RuntimeError), io.BytesIO() as stream:
        compiled.export_model(stream)
        stored.write(name, stream.getvalue())
    return compiled


def identify_model(files: Sequence[Path], *parameters: object) -> str:
    """Name a model on this processor; the arguments are as in `compile_cached`."""
    return entry_name(_describe_target(), [file_checksum(file) for file in files], parameters)


@cache
def _describe_target() -> object:
    """The compiler and the processor. Different machines may share a home folder."""
    return (
        import_openvino().get_version(),
        [core().get_property("CPU", name) for name in ("FULL_DEVICE_NAME", "OPTIMIZATION_CAPABILITIES")],
        [feature for feature in _FEATURES if cv2.checkHardwareSupport(feature)],
        os.environ.get("ONEDNN_MAX_CPU_ISA"),
    )

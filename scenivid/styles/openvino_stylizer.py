"""Runs models in OpenVINO by building a graph from their weights file, without PyTorch."""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, ClassVar, Self

import cv2
import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine.cores import Threads, allocate_threads
from scenivid.machine.lazy import torch
from scenivid.machine.openvino_import import Inference, core, cpu_settings, has_bf16
from scenivid.pixels import PlanarImage
from scenivid.styles.card import (
    DEFAULT_INFERENCE_SIZE,
    MIN_MODEL_STRENGTH,
    ModelCard,
    open_safetensors,
    read_card,
)
from scenivid.styles.colour_lut import Array
from scenivid.styles.families import family_of
from scenivid.styles.int8 import Range, quantize
from scenivid.styles.interface import StyleState, Stylizer

_VNNI = 23, 28
"""OpenCV's CPU_AVX_512VNNI and CPU_AVX_VNNI, which have no names in Python."""
_log = logging.getLogger(__name__)


class OpenVinoStylizer(Stylizer):
    """A network that is compiled for each frame size. A family subclasses it and sets the class variables."""

    engine, stateless = "openvino", True
    params_type: ClassVar[Callable[..., Any]]
    """Builds the parameters from a card's `params`. They have `shapes`, `with_strength`, `dial` and `line`,
    and may have `spans` for int8, and `context`."""
    graph: ClassVar[Callable[[Any, tuple[int, int]], Any]]
    """The method that builds the openvino.Model for a frame size."""
    compiled_type: ClassVar[type[CompiledNetwork]]
    faster_in_int8: ClassVar[bool] = False
    """Whether "auto" chooses int8 on processors with VNNI."""

    def __init__(self, card: ModelCard, params: Any, arrays: dict[str, Array], precision: str) -> None:
        """`arrays` is the network's state dict."""
        self.card, self.params, self.arrays, self.precision = card, params, arrays, precision
        self.paint_size, self.context = (
            card.inference_size or DEFAULT_INFERENCE_SIZE,
            getattr(params, "context", None),
        )
        if params.line:
            self.ink = DEFAULT_INK if card.ink is None else card.ink
        self._last: dict[tuple[int, ...], Stylizer] = {}

    @classmethod
    def load(cls, path: Path, card: ModelCard, precision: str, strength: float) -> Self | None:
        """Load a weights file, or return None if it needs PyTorch. Precision "auto" picks the fastest.

        The result is also None if the weights don't match the card, which the PyTorch loader reports.

        Raises:
            CheckpointError: the file is damaged.
            ConfigError: int8 is requested, but the model has no calibration ranges.
        """
        if precision not in ("auto", "fp32", "bf16", "int8") or not _openvino_available():
            return None
        try:
            params = cls.params_type(**card.params)
        except (ConfigError, TypeError, ValueError):
            return None
        arrays = read_arrays(path)
        shapes = {name: array.shape for name, array in arrays.items()}
        if shapes != params.shapes() or not all(np.isfinite(array).all() for array in arrays.values()):
            return None
        calibrated = bool(getattr(params, "spans", ()))
        if precision == "int8" and not calibrated:
            raise ConfigError(
                f"--precision int8 needs calibration ranges, which {card.name} doesn't have: use fp32"
            )
        if precision == "auto":
            faster = calibrated and cls.faster_in_int8 and _has_vnni()
            precision = "bf16" if has_bf16() else "int8" if faster else "fp32"
        model = cls(card, params, arrays, precision)
        if params.dial:
            model.strength = max(strength, MIN_MODEL_STRENGTH)
            model.apply_strength()
        return model

    def apply_strength(self) -> None:
        """Scale the effect of a newly loaded network by `strength`."""
        self.params = self.params.with_strength(self.strength)

    def compile(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Stylizer:
        """Return a stylizer with the network compiled for frames of `size`, (height, width)."""
        return self.compiled_type(self, size, self.compile_graph(self.graph(size), threads))

    def compile_graph(self, graph: Any, threads: Threads) -> Any:
        """Compile an openvino.Model in this model's precision."""
        return core().compile_model(graph, "CPU", cpu_settings(self.precision == "bf16", threads))

    def for_size(
        self,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None = None,
        device: torch.device | str = "cpu",
        engine: str = "auto",
    ) -> Stylizer:
        if engine == "torch":
            raise ConfigError(
                f"{self.card.name} was loaded for OpenVINO: for PyTorch, give load_style a device"
            )
        return self.compile(size, threads, tile)

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        if (compiled := self._last.get(rgb.shape)) is None:
            compiled = self.compile((rgb.shape[1], rgb.shape[2]), allocate_threads(False))
            self._last = {rgb.shape: compiled}
        return compiled.paint(rgb, cut, state)


class CompiledNetwork(Stylizer):
    """A model's graph, compiled for frames of one size. It is thread-safe. Subclasses implement `paint`."""

    engine, stateless = "openvino", True

    def __init__(self, model: OpenVinoStylizer, size: tuple[int, int], network: Any) -> None:
        self.card = ModelCard(model.card.name, model.card.architecture)
        self._size, self._params, self._network = size, model.params, network
        self._infer = Inference(network)


def load_without_torch(path: Path, precision: str, strength: float) -> Stylizer | None:
    """Load a weights file if its family can run it without PyTorch; otherwise return None."""
    card = read_card(path)
    load = family_of(card.architecture).without_torch
    return None if load is None else load(path, card, precision, strength)


def read_arrays(path: Path) -> dict[str, Array]:
    """Read every tensor of a weights file as float32; raises CheckpointError if it can't be read."""
    with open_safetensors(path) as file:
        return {key: np.asarray(file.get_tensor(key), np.float32) for key in file.keys()}  # noqa: SIM118


def convolve(
    x: Any, weight: Array, bias: Array, stride: int, pad: int, dilation: int = 1, span: Range | None = None
) -> Any:
    """Add a convolution to a graph; it is depthwise if `weight` is [C, 1, k, k].

    Args:
        span: the calibration range of `x`, to compute in int8.
    """
    from openvino import opset13 as op

    x, kernel = (x, op.constant(np.ascontiguousarray(weight))) if span is None else quantize(x, weight, span)
    geometry = [stride] * 2, [pad] * 2, [pad] * 2, [dilation] * 2
    if weight.shape[1] == 1:
        x = op.group_convolution(x, op.unsqueeze(kernel, op.constant(np.int64(1))), *geometry)
    else:
        x = op.convolution(x, kernel, *geometry)
    return x + op.constant(bias.reshape(1, -1, 1, 1))


def upsample(x: Any) -> Any:
    """Add bilinear upsampling by 2, with half-pixel centres, to a graph."""
    from openvino import opset13 as op

    size = np.array([2 * x.shape[2], 2 * x.shape[3]])  # on ARM, "scales" runs in slow reference code
    return op.interpolate(x, size, "linear_onnx", "sizes", axes=np.array([2, 3]))


@cache
def _openvino_available() -> bool:
    if find_spec("openvino") is None:
        return False
    try:
        core()
    except (ImportError, OSError, RuntimeError) as exc:
        _log.warning("OpenVINO can't be used, so the style runs in torch: %s", exc)
        return False
    return True


def _has_vnni() -> bool:
    """Whether the CPU has VNNI instructions, which accelerate int8.

    OpenVINO lists INT8 even without them, and OpenCV's feature line names only what it was compiled for.
    """
    return any(cv2.checkHardwareSupport(feature) for feature in _VNNI)

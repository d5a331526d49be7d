"""Runs models in OpenVINO by building a graph from their weights file, without PyTorch."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, ClassVar, Generic, Protocol, Self, TypeVar

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine.cores import Threads, allocate_threads
from scenivid.machine.lazy import torch
from scenivid.machine.openvino_import import core, cpu_settings
from scenivid.pixels import PlanarImage
from scenivid.styles.card import (
    DEFAULT_INFERENCE_SIZE,
    MIN_MODEL_STRENGTH,
    ModelCard,
    open_safetensors,
    read_card,
)
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState, Stylizer

_VNNI = 23, 28
"""OpenCV's CPU_AVX_512VNNI and CPU_AVX_VNNI, which have no names in Python."""
_log = logging.getLogger(__name__)


class Params(Protocol):
    """The parameters of a network whose strength can be changed without changing its weights."""

    def with_strength(self, strength: float) -> Self: ...
    def shapes(self) -> Mapping[str, tuple[int, ...]]: ...


P = TypeVar("P", bound=Params)


@dataclass(frozen=True)
class ArrayWeights(Generic[P]):
    """A network's parameters, and its state dict as NumPy arrays."""

    params: P
    arrays: Mapping[str, NDArray[np.float32]]

    def with_strength(self, strength: float) -> Self:
        return replace(self, params=self.params.with_strength(strength))


class OpenVinoStylizer(Stylizer):
    """A network that is compiled for each frame size. A family subclasses it and sets the class variables."""

    engine, stateless = "openvino", True
    params_type: ClassVar[Callable[..., Any]]
    """Builds a `Params` from a card's `params`. It also has `dial` and `line`, and `spans` if it supports
    int8."""
    weights_type: ClassVar[Callable[..., Any]] = ArrayWeights
    """Holds the params and the arrays, and applies a strength to them."""
    graph: ClassVar[Any]
    """Builds the openvino.Model from the weights, the frame size and whether to use int8."""
    compiled_type: ClassVar[Callable[..., Stylizer]]
    """Builds the stylizer from the card's name, the frame size, the compiled graph and the params."""
    faster_in_int8: ClassVar[bool] = False
    """Whether "auto" chooses int8 on processors with VNNI."""

    def __init__(self, card: ModelCard, weights: Any, strength: float, precision: str) -> None:
        self.card, self.weights, self.strength, self.precision = card, weights, strength, precision
        self.paint_size = card.paint or DEFAULT_INFERENCE_SIZE
        if weights.params.line:
            self.ink = DEFAULT_INK if card.ink is None else card.ink
        self._last: dict[tuple[int, ...], Stylizer] = {}

    @classmethod
    def load(cls, path: Path, card: ModelCard, precision: str, strength: float) -> Self | None:
        """Load a weights file, or return None if it needs PyTorch. Precision "auto" picks the fastest.

        Raises:
            CheckpointError: the file is damaged.
            ConfigError: int8 is requested, but the model has no calibration ranges.
        """
        if precision not in ("auto", "fp32", "bf16", "int8") or not _openvino_available():
            return None
        if (weights := cls.read(path, card)) is None:
            return None
        calibrated = bool(getattr(weights.params, "spans", ()))
        if precision == "int8" and not calibrated:
            raise ConfigError(
                f"--precision int8 needs calibration ranges, which {card.name} doesn't have: use fp32"
            )
        if precision == "auto":
            faster = calibrated and cls.faster_in_int8 and _has_vnni()
            precision = "bf16" if _has_bf16() else "int8" if faster else "fp32"
        strength = max(strength, MIN_MODEL_STRENGTH) if weights.params.dial else 1.0
        return cls(card, weights.with_strength(strength), strength, precision)

    @classmethod
    def read(cls, path: Path, card: ModelCard) -> Any:
        """Read the weights as NumPy arrays; None if they don't match the card, which the PyTorch loader
        reports."""
        try:
            params = cls.params_type(**card.params)
        except (ConfigError, TypeError, ValueError):
            return None
        arrays = read_arrays(path)
        return cls.weights_type(params, arrays) if arrays_match(params.shapes(), arrays) else None

    def compile(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Stylizer:
        """Return a stylizer with the network compiled for frames of `size`, (height, width)."""
        network = self.compile_graph(self.graph(self.weights, size, self.precision == "int8"), threads)
        return type(self).compiled_type(self.card.name, size, network, self.weights.params)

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


def load_without_torch(path: Path, precision: str, strength: float) -> Stylizer | None:
    """Load a weights file if its family can run it without PyTorch; otherwise return None."""
    card = read_card(path)
    load = family_of(card.architecture).without_torch
    return None if load is None else load(path, card, precision, strength)


def read_arrays(path: Path) -> dict[str, NDArray[np.float32]]:
    """Read every tensor of a weights file as float32; raises CheckpointError if it can't be read."""
    with open_safetensors(path) as file:
        return {key: np.asarray(file.get_tensor(key), np.float32) for key in file.keys()}  # noqa: SIM118


def arrays_match(shapes: Mapping[str, tuple[int, ...]], arrays: Mapping[str, NDArray[np.float32]]) -> bool:
    """Whether the arrays have exactly these names and shapes, and only finite values."""
    if {name: array.shape for name, array in arrays.items()} != shapes:
        return False
    return all(bool(np.isfinite(array).all()) for array in arrays.values())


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


def _has_bf16() -> bool:
    return "BF16" in core().get_property("CPU", "OPTIMIZATION_CAPABILITIES")


def _has_vnni() -> bool:
    """Whether the CPU has VNNI instructions, which accelerate int8.

    OpenVINO lists INT8 even without them, and OpenCV's feature line names only what it was compiled for.
    """
    return any(cv2.checkHardwareSupport(feature) for feature in _VNNI)

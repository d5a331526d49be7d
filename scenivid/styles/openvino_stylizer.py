"""Models that OpenVINO runs straight from their files: no torch, nothing to convert or keep."""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, ClassVar, Self

import cv2

from scenivid.errors import ConfigError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine.cores import Threads, allocate_threads
from scenivid.machine.lazy import torch
from scenivid.machine.openvino_import import core, cpu_settings
from scenivid.pixels import PlanarImage
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE, MIN_MODEL_STRENGTH, ModelCard, read_card
from scenivid.styles.families import family_of
from scenivid.styles.graph_weights import read_weights
from scenivid.styles.interface import StyleState, Stylizer

_VNNI = 23, 28
"""OpenCV's CPU_AVX_512VNNI and CPU_AVX_VNNI, which have no names in Python."""
_log = logging.getLogger(__name__)


class OpenVinoStylizer(Stylizer):
    """A network that is compiled for each frame size. A family subclasses it and sets the class variables."""

    engine, stateless = "openvino", True
    params_type: ClassVar[Callable[..., Any]]
    """Made from a card's `params`; a `graph_weights.Params` with `dial`, `line` and maybe `spans`."""
    graph: ClassVar[Any]
    """Builds the openvino.Model from the weights, the frame size and whether to use int8."""
    compiled_type: ClassVar[Callable[..., Stylizer]]
    """Made from the card's name, the frame size, the compiled graph and the params."""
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
        """A `Family.without_torch`. The precision "auto" is what the processor multiplies fastest.

        Raises:
            CheckpointError: the file is damaged.
            ConfigError: a model that can't be run in int8.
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
        """The file's `graph_weights.ArrayWeights`; None if they don't fit the card, and PyTorch says why."""
        return read_weights(cls.params_type, path, card)

    def compile(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Stylizer:
        """Compile the network; the arguments are those of `for_size`."""
        network = self.compile_graph(self.graph(self.weights, size, self.precision == "int8"), threads)
        return type(self).compiled_type(self.card.name, size, network, self.weights.params)

    def compile_graph(self, graph: Any, threads: Threads) -> Any:
        """An openvino.Model, compiled in this style's precision."""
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
        if (painter := self._last.get(rgb.shape)) is None:
            painter = self.compile((rgb.shape[1], rgb.shape[2]), allocate_threads(False))
            self._last = {rgb.shape: painter}
        return painter.paint(rgb, cut, state)


def load_without_torch(path: Path, precision: str, strength: float) -> Stylizer | None:
    """The model in a weights file, if its family can run it without torch; else None.

    Raises:
        CheckpointError, ConfigError: as `load_style`.
    """
    card = read_card(path)
    load = family_of(card.architecture).without_torch
    return None if load is None else load(path, card, precision, strength)


@cache
def _openvino_available() -> bool:
    """Whether OpenVINO is installed and loads."""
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
    """Whether the processor adds up products of 8-bit numbers in one step.

    OpenVINO lists INT8 without it, too, and the feature line of OpenCV names only what it was compiled for.
    """
    return any(cv2.checkHardwareSupport(feature) for feature in _VNNI)

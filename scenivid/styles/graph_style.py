"""Embedded styles run by OpenVINO straight from their files: no torch, nothing to convert or keep."""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import cv2

from scenivid.errors import ConfigError
from scenivid.ink import DEFAULT_INK
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings
from scenivid.styles.card import GENTLEST, PAINTED_AT, ModelCard, read_card
from scenivid.styles.graph_weights import Weights, read_weights
from scenivid.styles.legacy.abstraction.painter import AbstractionPainter, abstraction_graph
from scenivid.styles.legacy.abstraction.shape import AbstractionParams
from scenivid.styles.legacy.lite.extended_planes import extended_size
from scenivid.styles.legacy.lite.graph import LiteWeights, lite_graph, read_lite
from scenivid.styles.legacy.lite.painter import LitePainter
from scenivid.styles.legacy.lite.shape import MULTIPLE
from scenivid.styles.legacy.redraw.painter import RedrawPainter, redraw_graph
from scenivid.styles.legacy.redraw.shape import RedrawParams
from scenivid.styles.painter import Painter
from scenivid.styles.pyramid.painter import PyramidPainter, pyramid_graph
from scenivid.styles.pyramid.shape import PyramidParams
from scenivid.styles.tiling import SMALLEST, windows

_ALIKE = 51 * MULTIPLE
"""Pixels in a line from which on OpenVINO adds up bfloat16 in one and the same order. Where a convolution of
stride 2 gives 50 in a line or fewer, its kernel is another; the last such convolution gives a sixteenth."""
_FAMILIES: dict[str, tuple[Callable[..., Any], Callable[..., Any], Callable[..., Painter]]] = {
    "abstraction": (AbstractionParams, abstraction_graph, AbstractionPainter),
    "pyramid": (PyramidParams, pyramid_graph, PyramidPainter),
    "redraw": (RedrawParams, redraw_graph, RedrawPainter),
}
"""Params, graph and painter of each architecture but lite, which has tiles."""
_FASTER_IN_INT8 = "abstraction", "redraw"
"""Architectures of earlier model versions, in which nearly every convolution is quantized. For the current
pyramid networks int8 is no faster than float32, so it is used only on request."""
_VNNI = 23, 28
"""OpenCV's CPU_AVX_512VNNI and CPU_AVX_VNNI, which have no names in Python."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class GraphStyle:
    """An abstraction, lite, pyramid or redraw style, not yet made for a size."""

    card: ModelCard
    weights: Weights[Any] | LiteWeights
    strength: float
    """What it paints at; the rest is blended with the source."""
    precision: str
    """'f32', 'bf16' or 'int8'."""

    @property
    def paint_size(self) -> int:
        """Shorter side, in pixels, that it wants to paint at."""
        return self.card.paint or PAINTED_AT

    @property
    def ink(self) -> float | None:
        """Default darkness of its lines; None if it draws none."""
        if not self.weights.params.line:
            return None
        return DEFAULT_INK if self.card.ink is None else self.card.ink

    @property
    def bytes_per_pixel(self) -> float:
        """Working memory of the network for each pixel of a frame, amply."""
        return 400.0

    def painter(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Painter:
        """Compile the network.

        Args:
            size: height and width of the frames, any.
            threads: frames at once, and threads for each.
            tile: side of a tile in pixels, at least 64; None for the whole frame at once. Tiles are wider
                where the window around one would be narrower than both the frame and `_ALIKE`.

        Raises:
            ConfigError: a smaller tile.
        """
        settings = cpu_settings(self.precision == "bf16", threads)
        if not isinstance(self.weights, LiteWeights):  # a small picture needs no tiles
            _, build, painter = _FAMILIES[self.card.architecture]
            network = core().compile_model(
                build(self.weights, size, self.precision == "int8"), "CPU", settings
            )
            return painter(self.card.name, size, network, self.weights.params)
        whole, reach = extended_size(size), _round_up(self.weights.radius)
        side = max(*whole, SMALLEST) if tile is None else tile
        tiles = list(windows(*whole, side, reach, MULTIPLE, _ALIKE))
        short = self.precision == "bf16"
        graph = lite_graph(self.weights, tiles[0][1].shape, short)
        network = core().compile_model(graph, "CPU", settings)
        return LitePainter(self.card.name, size, tiles, network, self.weights.params.brush, short)


def graph_style(path: Path, precision: str, strength: float) -> GraphStyle | None:
    """The style in a weights file, if OpenVINO can run it from there; None if something else must.

    Args:
        precision: 'auto', 'fp32', 'bf16' or 'int8'. 'auto' takes what the processor multiplies fastest.
        strength: 0..1, as `load_style` has it.

    Raises:
        CheckpointError: the file is damaged or none of ours.
        ConfigError: a style that can't be run in int8.
    """
    if precision not in ("auto", "fp32", "bf16", "int8") or not _usable():
        return None
    card = read_card(path)
    family = _FAMILIES.get(card.architecture)
    weights = read_weights(family[0], path, card) if family else read_lite(path, card)
    if weights is None:
        return None
    painted_at = max(strength, GENTLEST) if weights.params.dial else 1.0
    whole_numbers = not isinstance(weights, LiteWeights) and bool(weights.params.spans)
    if precision == "int8" and not whole_numbers:
        raise ConfigError(
            f"--precision int8 needs calibration ranges, which {card.name} doesn't have: use fp32"
        )
    if precision == "auto":
        faster = whole_numbers and card.architecture in _FASTER_IN_INT8 and _has_vnni()
        precision = "bf16" if _multiplies_bf16() else "int8" if faster else "fp32"
    kind = "f32" if precision == "fp32" else precision
    return GraphStyle(card, weights.at(painted_at), painted_at, kind)


@cache
def _usable() -> bool:
    """Whether OpenVINO is installed and loads."""
    if find_spec("openvino") is None:
        return False
    try:
        core()
    except (ImportError, OSError, RuntimeError) as exc:
        _log.warning("OpenVINO can't be used, so the style runs in torch: %s", exc)
        return False
    return True


def _multiplies_bf16() -> bool:
    return "BF16" in core().get_property("CPU", "OPTIMIZATION_CAPABILITIES")


def _has_vnni() -> bool:
    """Whether the processor adds up products of 8-bit numbers in one step.

    OpenVINO lists INT8 without it, too, and the feature line of OpenCV names only what it was compiled for.
    """
    return any(cv2.checkHardwareSupport(feature) for feature in _VNNI)


def _round_up(length: int) -> int:
    return -(-length // MULTIPLE) * MULTIPLE

"""The network of model version 1 and of `scenivid train lite`, and its predecessor in the first release."""

from __future__ import annotations

from typing import Any

from scenivid.machine.cores import Threads
from scenivid.styles.families import Family
from scenivid.styles.interface import Stylizer
from scenivid.styles.legacy.lite.graph import LiteWeights, lite_graph
from scenivid.styles.legacy.lite.painter import LitePainter, extended_size
from scenivid.styles.legacy.lite.shape import MULTIPLE, LiteParams, receptive_radius
from scenivid.styles.openvino_stylizer import OpenVinoStylizer
from scenivid.styles.tiling import MIN_TILE, round_up, windows

_ALIKE = 51 * MULTIPLE
"""Pixels in a line from which on OpenVINO adds up bfloat16 in one and the same order. Where a convolution of
stride 2 gives 50 in a line or fewer, its kernel is another; the last such convolution gives a sixteenth."""


class _Graph(OpenVinoStylizer):
    params_type, weights_type = LiteParams, LiteWeights

    def compile(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Stylizer:
        """Tiles are wider where the window around one would be narrower than both the frame and `_ALIKE`."""
        whole, reach = extended_size(size), round_up(receptive_radius(self.weights.params), MULTIPLE)
        side = max(*whole, MIN_TILE) if tile is None else tile
        tiles = list(windows(*whole, side, reach, MULTIPLE, _ALIKE))
        short = self.precision == "bf16"
        network = self.compile_graph(lite_graph(self.weights, tiles[0][1].shape, short), threads)
        return LitePainter(self.card.name, tiles, network, self.weights.params, short)


def _network(params: Any) -> Any:
    from scenivid.styles.legacy.lite.network import Lite, OldLite, OldLiteParams

    if len(params.get("widths", ())) == 4:  # the first release's, which has no line field
        return OldLite(OldLiteParams(**params))
    return Lite(LiteParams(**params))


FAMILY = Family(_network, _Graph.load)

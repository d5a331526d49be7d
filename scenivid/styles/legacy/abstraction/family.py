"""The network of model version 4 (see `network`), and its form without torch, in OpenVINO and OpenCV."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np

from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.colour_lut import apply_to_planes, pack_lut
from scenivid.styles.families import Family
from scenivid.styles.legacy.abstraction.look import colour_table
from scenivid.styles.legacy.abstraction.shape import COARSE, DRAWN, FINE, AbstractionParams
from scenivid.styles.legacy.sequential import convolution
from scenivid.styles.openvino_stylizer import CompiledNetwork, OpenVinoStylizer, upsample
from scenivid.styles.tiling import round_up

_PLANES = 4
"""Red, green, blue and the line field."""


class CompiledAbstraction(CompiledNetwork):
    """Runs `abstraction_graph`."""

    def __init__(self, model: OpenVinoStylizer, size: tuple[int, int], network: Any) -> None:
        super().__init__(model, size, network)
        self._kept, self._table = model.params.kept, pack_lut(colour_table(model.params.look))

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        height, width = self._size
        rgb = pad_planes(rgb, COARSE)
        drawn, *share = self._infer(rgb)
        rows, columns = drawn.shape[:2]
        painted = np.empty((_PLANES, rows * FINE, columns * FINE), np.float32)
        # Two pixels side by side move as one number of 8 bytes.
        pairs = drawn.view(np.float64).reshape(rows, columns, _PLANES, FINE)
        painted.view(np.float64).reshape(_PLANES, rows, FINE, columns)[:] = pairs.transpose(2, 0, 3, 1)
        shares = [cv2.resize(one[0], painted.shape[:0:-1]) for one in share]
        detail = np.empty_like(painted[0])
        for plane, source in zip(painted, rgb, strict=False):
            half = cv2.resize(source, (columns, rows), interpolation=cv2.INTER_AREA)
            cv2.add(plane, cv2.resize(half, plane.shape[::-1]), dst=plane)
            for one in shares:
                cv2.subtract(source, plane, dst=detail)
                cv2.accumulateProduct(detail, one, plane)
            if self._kept:
                np.clip(plane, 0, 1, out=plane)
                cv2.addWeighted(plane, 1 - self._kept, source, self._kept, 0, dst=plane)
        np.clip(painted, 0, 1, out=painted)
        apply_to_planes(self._table, painted)
        return np.ascontiguousarray(painted[:, :height, :width]), None


def abstraction_graph(model: OpenVinoStylizer, size: tuple[int, int]) -> Any:
    """An openvino.Model: frames, [1, 3, H, W] with sides that are multiples of 4, to what is added to them
    halved and enlarged, [1, H/2, W/2, 16] in the order of `pixel_shuffle`; and, if the network says it, how
    much of the frame's own detail stays, [1, 1, H/2, W/2].
    """
    import openvino
    from openvino import opset13 as op

    params = model.params
    rows, columns = (round_up(side, COARSE) for side in size)
    frame = op.parameter([1, 3, rows, columns], np.float32, name="frame")
    count = iter(range(len(params.layers())))

    def layer(y: Any, relu: bool = False) -> Any:
        return convolution(y, model, next(count), relu)

    def separable(y: Any, times: int) -> Any:
        for _ in range(times):
            y = layer(layer(y), relu=True)
        return y

    fine = separable(layer(frame, relu=True), params.before)
    half = op.avg_pool(fine, [2, 2], [0, 0], [0, 0], [2, 2], True)
    far = upsample(layer(separable(half, params.far)))
    drawn, last = separable(fine + far, params.after), next(count)
    # Computed separately, since 17 channels together take 1.5 times as long as 16 and one.
    parts = [op.transpose(convolution(drawn, model, last, False, slice(DRAWN)), np.array([0, 2, 3, 1]))]
    if params.fine:
        parts.append(convolution(drawn, model, last, False, slice(DRAWN, None)))
    return openvino.Model(parts, [frame], "abstraction")


class _Graph(OpenVinoStylizer):
    params_type, graph, compiled_type = AbstractionParams, abstraction_graph, CompiledAbstraction
    faster_in_int8 = True


def _network(params: Any) -> Any:
    from scenivid.styles.legacy.abstraction.network import Abstraction

    return Abstraction(AbstractionParams(**params))


FAMILY = Family(_network, _Graph.load)

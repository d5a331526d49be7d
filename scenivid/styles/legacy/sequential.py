"""What the Abstraction and Redraw networks share in OpenVINO."""

from __future__ import annotations

from typing import Any, ClassVar

import numpy as np

from scenivid.machine.openvino_import import Inference
from scenivid.styles.card import ModelCard
from scenivid.styles.int8 import quantize
from scenivid.styles.interface import Stylizer
from scenivid.styles.legacy.lite.shape import SLOPE


class SequentialPainter(Stylizer):
    """A graph with one input, compiled for frames of `size`; safe to call from several threads."""

    engine, stateless = "openvino", True
    architecture: ClassVar[str]

    def __init__(self, name: str, size: tuple[int, int], network: Any, params: Any) -> None:
        self.card = ModelCard(name, self.architecture)
        self._size, self._infer, self._params = size, Inference(network), params


def convolution(y: Any, weights: Any, number: int, int8: bool, bend: bool, part: slice = slice(None)) -> Any:
    """The layer `convolutions.NUMBER` as graph nodes: `part` of its channels, with a leaky ReLU if `bend`."""
    from openvino import opset13 as op

    weight, bias = (weights.arrays[f"convolutions.{number}.{kind}"][part] for kind in ("weight", "bias"))
    kernel, side = op.constant(weight), weight.shape[2]
    if int8 and number:
        y, kernel = quantize(y, weight, weights.params.spans[number - 1])
    pad, stride = [(side - 1) // 2] * 2, [2 - side % 2] * 2
    if weight.shape[1] == 1:
        y = op.group_convolution(y, op.unsqueeze(kernel, op.constant(np.int64(1))), stride, pad, pad, [1, 1])
    else:
        y = op.convolution(y, kernel, stride, pad, pad, [1, 1])
    y = op.add(y, op.constant(bias.reshape(1, -1, 1, 1)))
    return op.prelu(y, op.constant(np.array([SLOPE], np.float32))) if bend else y

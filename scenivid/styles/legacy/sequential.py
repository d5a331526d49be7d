"""What the Abstraction and Redraw networks share: a numbered list of convolutions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from scenivid.machine.lazy import torch
from scenivid.styles.lite.shape import SLOPE
from scenivid.styles.openvino_stylizer import OpenVinoStylizer, convolve


def convolution_modules(shapes: Sequence[tuple[int, ...]]) -> torch.nn.ModuleList:
    """The convolutions whose weights have these shapes. Those with an even side have a stride of 2."""
    modules = torch.nn.ModuleList()
    for outputs, inputs, side, _ in shapes:
        groups, stride, pad = outputs if inputs == 1 else 1, 2 - side % 2, (side - 1) // 2
        modules.append(torch.nn.Conv2d(inputs * groups, outputs, side, stride, pad, groups=groups))
    return modules


def convolution(y: Any, model: OpenVinoStylizer, number: int, relu: bool, part: slice = slice(None)) -> Any:
    """The layer `convolutions.NUMBER` as graph nodes: `part` of its channels, with a leaky ReLU if `relu`.

    The first layer is never quantized.
    """
    from openvino import opset13 as op

    weight, bias = (model.arrays[f"convolutions.{number}.{kind}"][part] for kind in ("weight", "bias"))
    span = model.params.spans[number - 1] if model.precision == "int8" and number else None
    y = convolve(y, weight, bias, 2 - weight.shape[2] % 2, (weight.shape[2] - 1) // 2, span=span)
    return op.prelu(y, op.constant(np.array([SLOPE], np.float32))) if relu else y

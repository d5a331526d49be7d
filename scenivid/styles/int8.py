"""int8 inference in OpenVINO: calibration ranges and quantized convolutions."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError

CalibrationRanges = tuple[tuple[float, float], ...]
"""Calibration ranges: the least and the greatest value that each quantized convolution sees."""
_WEIGHT_LEVELS = 127
"""7 bits: with 8, processors without VNNI overflow when they add two products, and pictures would differ."""


def check_ranges(spans: Iterable[tuple[float, float]], convolutions: int, network: str) -> CalibrationRanges:
    """Spans as a card holds them; none are right, too.

    Args:
        convolutions: how many are quantized.

    Raises:
        ConfigError: there are too few or too many, or one has no width.
    """
    found = tuple((float(low), float(high)) for low, high in spans)
    if found and (len(found) != convolutions or not all(low < high for low, high in found)):
        raise ConfigError(
            f"{network}: spans takes the least and greatest value of each of {convolutions} convolutions"
        )
    return found


def quantize(y: Any, weight: NDArray[np.float32], span: tuple[float, float]) -> tuple[Any, Any]:
    """The input and the kernel of a convolution that multiplies integers.

    Args:
        span: the least and the greatest value of the input.
    """
    from openvino import opset13 as op

    largest = np.abs(weight).max((1, 2, 3), keepdims=True)
    return _fake_quantize(y, *span, 256), _fake_quantize(
        op.constant(weight), -largest, largest, _WEIGHT_LEVELS
    )


def _fake_quantize(x: Any, low: Any, high: Any, steps: int) -> Any:
    """Values rounded to steps between two limits, by which OpenVINO knows what may be integers:
    https://docs.openvino.ai/2025/documentation/openvino-ir-format/operation-sets/operation-specs/quantization/fake-quantize-1.html
    """
    from openvino import opset13 as op

    limits = [op.constant(np.asarray(limit, np.float32)) for limit in (low, high)]
    return op.fake_quantize(x, *limits, *limits, steps)

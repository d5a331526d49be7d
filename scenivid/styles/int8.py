"""int8 inference in OpenVINO: calibration ranges and quantized convolutions."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError

CalibrationRanges = tuple[tuple[float, float], ...]
"""The minimum and maximum input value of each quantized convolution."""
_WEIGHT_LEVELS = 127
"""7 bits: with 8, CPUs without VNNI overflow when they add two products, and results would differ."""


def check_ranges(ranges: Iterable[tuple[float, float]], convolutions: int, network: str) -> CalibrationRanges:
    """Validate a card's calibration ranges: either none, or one for each quantized convolution.

    Raises:
        ConfigError: their number is wrong, or a range is empty.
    """
    validated = tuple((float(low), float(high)) for low, high in ranges)
    if validated and (len(validated) != convolutions or not all(low < high for low, high in validated)):
        raise ConfigError(
            f"{network}: spans takes the least and greatest value of each of {convolutions} convolutions"
        )
    return validated


def quantize(x: Any, weight: NDArray[np.float32], input_range: tuple[float, float]) -> tuple[Any, Any]:
    """Quantize a convolution's input, whose calibration range is given, and its kernel; return both nodes."""
    from openvino import opset13 as op

    largest = np.abs(weight).max((1, 2, 3), keepdims=True)
    kernel = _fake_quantize(op.constant(weight), -largest, largest, _WEIGHT_LEVELS)
    return _fake_quantize(x, *input_range, 256), kernel


def _fake_quantize(x: Any, low: Any, high: Any, levels: int) -> Any:
    """Round to `levels` values from `low` to `high`, which lets OpenVINO compute in integers:
    https://docs.openvino.ai/2025/documentation/openvino-ir-format/operation-sets/operation-specs/quantization/fake-quantize-1.html
    """
    from openvino import opset13 as op

    limits = [op.constant(np.asarray(limit, np.float32)) for limit in (low, high)]
    return op.fake_quantize(x, *limits, *limits, levels)

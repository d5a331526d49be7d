"""The convolutions of a model card: their shapes, calibration ranges, and quantization in OpenVINO."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError

Range = tuple[float, float]
CalibrationRanges = tuple[Range, ...]
"""The minimum and maximum input value of each quantized convolution."""
_WEIGHT_LEVELS = 127
"""7 bits: with 8, CPUs without VNNI overflow when they add two products, and results would differ."""


def parameter_shapes(kernels: Iterable[tuple[object, tuple[int, ...]]]) -> dict[str, tuple[int, ...]]:
    """The shapes in a state dict, from the name and the kernel's shape of each of its `convolutions`."""
    return {
        f"convolutions.{name}.{kind}": shape if kind == "weight" else shape[:1]
        for name, shape in kernels
        for kind in ("weight", "bias")
    }


def check_ranges(ranges: Iterable[Range], convolutions: int, network: str) -> CalibrationRanges:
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


def quantize(x: Any, weight: NDArray[np.float32], input_range: Range) -> tuple[Any, Any]:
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

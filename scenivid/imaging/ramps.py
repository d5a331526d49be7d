"""Soft thresholds of numbers, arrays, tensors and the terms of a `@pointwise` formula."""

from __future__ import annotations

from typing import Any, TypeVar, cast

import numpy as np

from scenivid.imaging.jit.kernels import clamp, ease, pixelwise
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import clip

_Values = TypeVar("_Values", bound=Any)
_NUMBERS = int, float, np.number


def ramp(values: _Values, start: Any, end: Any) -> _Values:
    """0 at `start` and 1 at `end`, linear between them and constant beyond. Either may be the larger one."""
    if isinstance(values, _NUMBERS):
        return cast(_Values, min(max(float((values - start) / (end - start)), 0.0), 1.0))
    if _suits_kernel(values, start, end):
        return cast(_Values, _ramp(values, start, 1 / (end - start), 0.0))
    return cast(_Values, clip((values - start) / (end - start)))


def smoothstep(values: _Values, start: Any, end: Any) -> _Values:
    """As `ramp`, but it begins and ends smoothly."""
    if _suits_kernel(values, start, end):
        return cast(_Values, _ramp(values, start, 1 / (end - start), 1.0))
    return ease(ramp(values, start, end))


def _suits_kernel(values: Any, start: Any, end: Any) -> bool:
    is_image = isinstance(values, np.ndarray) and values.ndim > 0 and values.dtype == np.float32
    return is_image and isinstance(start, _NUMBERS) and isinstance(end, _NUMBERS)


@pixelwise
def _ramp(values: Plane, start: float, slope: float, smooth: float) -> Plane:
    out = np.empty_like(values)
    for i in range(len(out)):
        share = clamp((values[i] - start) * slope, 0.0, 1.0)
        out[i] = ease(share) if smooth else share
    return out

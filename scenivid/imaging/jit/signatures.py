"""The types of a kernel's arguments, which are much quicker to find here than through Numba."""

from __future__ import annotations

from functools import cache
from typing import Any

import numpy as np

Kind = tuple[Any, ...]
"""The type of a value: ("array", dtype, dimensions, layout, is writable) or ("number", dtype). The dtype is
NumPy's code, and the layout is "C" if the array is contiguous, or else "A"."""
Signature = str | tuple[Kind, ...]
"""The types of a function's arguments. A string has Numba's notation."""


def kind_of(value: Any) -> Kind:
    """The type of a kernel's argument, which is an array or a number. A float counts as float32."""
    if isinstance(value, np.ndarray):
        flags = value.flags
        return "array", value.dtype.str, value.ndim, "C" if flags.c_contiguous else "A", flags.writeable
    return _kind_of_number(value.__class__)


@cache
def _kind_of_number(number: type) -> Kind:
    if not issubclass(number, int | float | np.integer | np.float32 | np.bool_):
        raise TypeError(f"a kernel takes arrays and numbers, not {number.__name__}")
    plain = np.float32 if issubclass(number, float) else np.intp if number is int else number
    return "number", np.dtype(plain).str

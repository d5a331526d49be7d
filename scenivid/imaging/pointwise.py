"""Per-pixel formulas that are written once. On tensors they run as written, and on arrays as one kernel.

A formula uses +, -, *, /, `abs` and the functions of this module. It can't branch on its arguments.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import is_dataclass
from functools import wraps
from math import prod
from typing import Any, TypeVar, cast

import numpy as np

from scenivid.imaging.fields import Field, Value, resize_to
from scenivid.imaging.tensors import array_module
from scenivid.machine.expressions import LANES, Program, Term
from scenivid.machine.kernels import ease

_Formula = TypeVar("_Formula", bound=Callable[..., Any])
Tree = TypeVar("Tree")
"""A value, or nested tuples and dataclasses of values."""
Range = tuple[float, float]


def pointwise(formula: _Formula) -> _Formula:
    """Decorate a formula whose positional arguments are numbers and fields of one channel.

    Arguments and results may be grouped in tuples and dataclasses. Fields are resized to the size of the
    first one, except for those of one pixel, which are broadcast.
    """
    kernels: dict[tuple[bool, ...], tuple[Callable[..., None], Any]] = {}

    @wraps(formula)
    def call(*arguments: Any) -> Any:
        first = next(leaves(arguments))
        size = first.shape[-2:]
        arguments = map_leaves(lambda one: resize_to(one, size) if _is_image(one) else one, arguments)
        if not isinstance(first, np.ndarray) or first.size < LANES:
            return formula(*arguments)
        arrays = [np.ascontiguousarray(one, np.float32) for one in leaves(arguments)]
        assert all(array.size in (1, first.size) for array in arrays)
        kinds = tuple(array.size > 1 for array in arrays)
        if kinds not in kernels:
            program = Program()
            terms = (program.argument(*one) for one in enumerate(kinds))
            traced = formula(*map_leaves(lambda _: next(terms), arguments))
            kernels[kinds] = program.compile(list(leaves(traced)), len(kinds)), traced
        kernel, traced = kernels[kinds]
        results = map_leaves(lambda _: np.empty(first.shape, np.float32), traced)
        kernel(np.array([one.ctypes.data for one in (*arrays, *leaves(results))], np.uintp), first.size)
        return results

    return cast(_Formula, call)


def leaves(tree: object) -> Iterator[Any]:
    """The values in nested tuples and dataclasses."""
    if isinstance(tree, tuple) or _is_group(tree):
        for branch in tree if isinstance(tree, tuple) else vars(tree).values():
            yield from leaves(branch)
    else:
        yield tree


def map_leaves(function: Callable[..., Any], tree: Tree, *others: Tree) -> Tree:
    """Apply a function to the corresponding values of several trees, keeping their structure."""
    trees: tuple[Any, ...] = tree, *others
    if isinstance(tree, tuple):
        return cast(Tree, tuple(map_leaves(function, *branches) for branches in zip(*trees, strict=True)))
    if _is_group(tree):
        return type(tree)(*map_leaves(function, *(tuple(vars(one).values()) for one in trees)))
    return cast(Tree, function(*trees))


def where_less(left: Field, right: Value, then: Value, otherwise: Value) -> Field:
    """`then` where `left` is less than `right`, and `otherwise` elsewhere."""
    x: Any = left
    if isinstance(x, Term):
        return _record("select", x, right, then, otherwise)
    return cast(Field, array_module(x).where(x < right, then, otherwise))


def minimum(x: Field, limit: Value) -> Field:
    """The smaller value."""
    return where_less(x, limit, x, limit) if _is_traced(x) else x.clip(None, limit)


def maximum(x: Field, limit: Value) -> Field:
    """The larger value."""
    return where_less(x, limit, limit, x) if _is_traced(x) else x.clip(limit, None)


def clip(x: Field, low: float = 0.0, high: float = 1.0) -> Field:
    """Limit to a range."""
    return minimum(maximum(x, low), high) if _is_traced(x) else x.clip(low, high)


def sqrt(x: Field) -> Field:
    """The square root."""
    return _record("sqrt", x) if _is_traced(x) else cast(Field, array_module(x).sqrt(x))


def exp(x: Field) -> Field:
    """The exponential function. In a kernel, its relative error is 1e-5 up to ±6."""
    if not _is_traced(x):
        return cast(Field, array_module(x).exp(x))
    x = x / 16
    power = 1 + x * (1 + x * (1 / 2 + x * (1 / 6 + x * (1 / 24 + x * (1 / 120 + x / 720)))))
    return square(square(square(square(power))))


def square(x: Field) -> Field:
    """The second power."""
    return x * x


def mix(start: Value, end: Value, share: Value) -> Field:
    """Interpolate linearly: `start` at a share of 0, and `end` at 1."""
    return cast(Field, start + share * (end - start))


def rise(x: Field, between: Range) -> Field:
    """A linear ramp from 0 at the first value to 1 at the second, which may be the smaller one."""
    start, end = between
    return clip((x - start) / (end - start))


def smooth_rise(x: Field, between: Range) -> Field:
    """As `rise`, with a smoothstep."""
    return ease(rise(x, between))


def falloff(x: Field) -> Field:
    """A weight that is 1 at 0, and a half at ±1."""
    return 1 / (1 + x * x)


def _record(operation: str, term: Any, *others: Any) -> Field:
    return cast(Field, term.program.apply(operation, term, *others))


def _is_traced(value: object) -> bool:
    return isinstance(value, Term)


def _is_group(value: object) -> bool:
    return is_dataclass(value) and not _is_traced(value)


def _is_image(value: object) -> bool:
    return bool(prod(getattr(value, "shape", ())[-2:]) > 1)

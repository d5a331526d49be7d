"""Per-pixel formulas that are written once, and run as one kernel on arrays.

A formula uses +, -, *, /, `abs` and the functions of this module. It can't branch on its arguments. The
formula as it is written is the reference: it serves tensors, tiny images and the parity tests.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import reduce, wraps
from itertools import count, product
from math import prod
from typing import Any, TypeVar, cast

import numpy as np

from scenivid.imaging.fields import Field, Value, dilate, erode, join, resize_to, separable_filter
from scenivid.imaging.jit.expressions import Recording, Term
from scenivid.imaging.jit.vector_loop import VectorLoop, can_overwrite
from scenivid.imaging.jit.vectors import LANES, MIN_ENLARGEMENT, allocate
from scenivid.imaging.tensors import array_module
from scenivid.imaging.trees import leaves, with_leaves

_Formula = TypeVar("_Formula", bound=Callable[..., Any])
Range = tuple[float, float]
_THIRDS = 1 / 3, 1 / 3, 1 / 3
_DERIVATIVES = (1.0,), (-0.5, 0.0, 0.5), (1.0, -2.0, 1.0)
trace_listeners: list[Callable[[str], None]] = []
"""Each is called with the full name of a formula before a kernel of that is loaded or compiled."""


def pointwise(formula: _Formula) -> _Formula:
    """Decorate a formula whose positional arguments are numbers and fields of one channel.

    Arguments and results may be grouped in tuples and dataclasses. Fields are resized to the size of the
    first one, except for those of one pixel, which are broadcast. With `in_place=True`, the result
    may be the first argument itself, overwritten; the formula must then read no neighbours.
    """
    traces: dict[int, Trace] = {}

    @wraps(formula)
    def call(*arguments: Any, in_place: bool = False) -> Any:
        values = leaves(arguments)
        if _is_traced(values[0]):  # a formula that another one calls becomes part of that
            return formula(*arguments)
        if _runs_as_written(values[0]):
            return formula(*with_leaves(arguments, _resize_to_first(values)))
        if len(values) not in traces:
            for listener in trace_listeners:
                listener(f"{formula.__module__}.{formula.__name__}")
            traces[len(values)] = Trace(formula, arguments)
        return traces[len(values)].run(values, in_place)

    return cast(_Formula, call)


def stack(*channels: Field) -> Field:
    """Join channels into one result of a formula, which a kernel writes in place."""
    return cast(Field, list(channels)) if _is_traced(*channels) else join(*channels)


def convolve(x: Field, horizontal: Sequence[float], vertical: Sequence[float]) -> Field:
    """Filter an argument that has the first one's size, with one tap or three along each axis."""
    term: Any = x
    if not _is_traced(x):
        return separable_filter(x, horizontal, vertical)
    parts = (
        term.neighbour(right, down) * (across * along)
        for down, along in enumerate(vertical, -(len(vertical) // 2))
        for right, across in enumerate(horizontal, -(len(horizontal) // 2))
        if across and along
    )
    return cast(Field, sum(parts))


def local_mean(x: Field) -> Field:
    """The mean of each 3×3 neighbourhood; see `convolve`."""
    return convolve(x, _THIRDS, _THIRDS)


def local_range(x: Field) -> tuple[Field, Field]:
    """The smallest and the largest value of each 3×3 neighbourhood; see `convolve`."""
    term: Any = x
    if not _is_traced(x):
        return erode(x, 3), dilate(x, 3)
    neighbours = [term.neighbour(*place) for place in product((-1, 0, 1), repeat=2)]
    return reduce(minimum, neighbours), reduce(maximum, neighbours)


def derivative(x: Field, horizontal: int, vertical: int) -> Field:
    """Central differences of these orders, each 0..2; see `convolve`."""
    return convolve(x, _DERIVATIVES[horizontal], _DERIVATIVES[vertical])


def gradient(x: Field) -> tuple[Field, Field]:
    """The derivatives to the right and downwards."""
    return derivative(x, 1, 0), derivative(x, 0, 1)


def squared_gradient(x: Field) -> Field:
    """The squared magnitude of `gradient`."""
    across, down = gradient(x)
    return square(across) + square(down)


@pointwise
def squared_slope(x: Field) -> Field:
    """`squared_gradient` of one channel, as a kernel of its own."""
    return squared_gradient(x)


def where_less(left: Field, right: Value, then: Value, otherwise: Value) -> Field:
    """`then` where `left` is less than `right`, and `otherwise` elsewhere."""
    x: Any = left
    if _is_traced(x):
        return _record("select", x, right, then, otherwise)
    return cast(Field, array_module(x).where(x < right, then, otherwise))


def minimum(x: Field, limit: Value) -> Field:
    """The smaller value."""
    return _record("minimum", x, limit) if _is_traced(x) else x.clip(None, limit)


def maximum(x: Field, limit: Value) -> Field:
    """The larger value."""
    return _record("maximum", x, limit) if _is_traced(x) else x.clip(limit, None)


def clip(x: Field, low: float = 0.0, high: float = 1.0) -> Field:
    """Limit to a range."""
    return _record("clip", x, low, high) if _is_traced(x) else x.clip(low, high)


def clip_between(x: Field, start: Field, end: Field, margin: float) -> Field:
    """Limit to the range that includes `start` and everything within `margin` of `end`.

    A recursive state that is updated like this never leaves the range of its inputs by more than `margin`.
    """
    return minimum(maximum(x, minimum(start, end - margin)), maximum(start, end + margin))


def sqrt(x: Field) -> Field:
    """The square root."""
    return _record("sqrt", x) if _is_traced(x) else cast(Field, array_module(x).sqrt(x))


def exp(x: Field) -> Field:
    """The exponential function. In a kernel, its relative error is 1e-5 up to ±6."""
    return _record("exp", x) if _is_traced(x) else cast(Field, array_module(x).exp(x))


def log(x: Field) -> Field:
    """The natural logarithm of positive values."""
    return _record("log", x) if _is_traced(x) else cast(Field, array_module(x).log(x))


def square(x: Field) -> Field:
    """The second power."""
    return x * x


def lerp(start: Value, end: Value, share: Value) -> Field:
    """Interpolate linearly: `start` at a share of 0, and `end` at 1."""
    if _is_traced(start, end, share):
        return _record("lerp", start, end, share)
    return cast(Field, start + share * (end - start))


def falloff(x: Field) -> Field:
    """A weight that is 1 at 0, and a half at ±1."""
    return 1 / (1 + x * x)


class Trace:
    """A formula as a program."""

    def __init__(self, formula: Callable[..., Any], arguments: tuple[Any, ...]) -> None:
        program = Recording()
        self._tree = formula(*with_leaves(arguments, map(program.argument, count())))
        stacks = [one if isinstance(one, list) else [one] for one in leaves(self._tree)]
        self._channels = [len(terms) for terms in stacks]
        self.loop = VectorLoop(program.instructions, [term.number for terms in stacks for term in terms])

    def run(self, values: list[Any], in_place: bool) -> Any:
        size = values[0].shape[1:]
        if in_place and can_overwrite(values[0]):
            results = values[:1]
        else:
            results = [allocate((channels, *size)) for channels in self._channels]
        self.loop([_for_loop(one, size) for one in values], results)
        return with_leaves(self._tree, results)


def _runs_as_written(first: Any) -> bool:
    return not isinstance(first, np.ndarray) or first.shape[-1] <= LANES


def _for_loop(value: Any, size: tuple[int, ...]) -> Any:
    """Convert an argument, and resize it unless the loop enlarges it."""
    if not isinstance(value, np.ndarray):
        return value
    if value.size == 1:
        return value.item()
    image = np.array(value, np.float32, copy=None, order="C", ndmin=3)
    assert len(image) == 1, "a formula's fields have one channel"
    return image if MIN_ENLARGEMENT * image.shape[2] <= size[1] else resize_to(image, size)


def _resize_to_first(values: list[Any]) -> list[Any]:
    return [resize_to(one, values[0].shape[-2:]) if _is_image(one) else one for one in values]


def _record(operation: str, *operands: Any) -> Field:
    return cast(Field, next(filter(_is_traced, operands)).program.apply(operation, *operands))


def _is_traced(*values: object) -> bool:
    return Term in map(type, values)


def _is_image(value: object) -> bool:
    return bool(prod(getattr(value, "shape", ())[-2:]) > 1)

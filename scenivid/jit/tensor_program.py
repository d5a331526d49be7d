"""Runs a traced program on tensors with few operations, since launching them is what limits a GPU.

Constant factors and offsets are carried along until an operation needs them, and products and interpolations
are fused with the sums that use them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.jit.expressions import Instruction
from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor

_SCALES = (1e-8, 1e8)
"""The range of a factor that is carried along. Beyond it, the tensor could leave the range of float32."""


@dataclass(frozen=True, eq=False)
class _Linear:
    """scale · tensor · factor + offset. Without a tensor it is a constant."""

    tensor: Any = None
    factor: Any = None
    scale: float = 1.0
    offset: float = 0.0

    @property
    def is_constant(self) -> bool:
        return self.tensor is None

    def times(self, number: float) -> _Linear:
        if not number:
            return _Linear()
        return replace(self, scale=self.scale * number, offset=self.offset * number)

    def without_factor(self) -> _Linear:
        return self if self.factor is None else replace(self, tensor=self.tensor * self.factor, factor=None)

    def without_offset(self) -> _Linear:
        """The same value as scale · tensor."""
        if self.offset or not _SCALES[0] < abs(self.scale) < _SCALES[1]:
            return _Linear(self.value)
        return self.without_factor()

    @cached_property
    def value(self) -> Any:
        if self.is_constant:
            return self.offset
        tensor = self.without_factor().tensor
        if (self.scale, self.offset) == (1, 0):
            return tensor
        return torch.rsub(tensor, self.offset, alpha=-self.scale)


def run_on_tensors(
    instructions: Sequence[Instruction], results: Sequence[int], arguments: Sequence[Tensor | float]
) -> list[Tensor | float]:
    """Return the values of the instructions `results`. Tensors are [N, C, h, w], and are broadcast."""
    run = _Run(instructions, results, arguments)
    return [run.take(number).value for number in results]


class _Run:
    """Computes each value when it is first needed, and frees it after its last use."""

    def __init__(
        self, instructions: Sequence[Instruction], results: Sequence[int], arguments: Sequence[Tensor | float]
    ) -> None:
        self._instructions = instructions
        self._arguments = arguments
        self._uses = Counter([*results, *(number for one in instructions for number in one.operands)])
        self._values: dict[int, _Linear] = {}
        self._padded: dict[int, Tensor] = {}
        self._conditions: dict[tuple[int, ...], Tensor] = {}

    def take(self, number: int) -> _Linear:
        value = self._values.pop(number, None) or self._compute(self._instructions[number])
        self._uses[number] -= 1
        if self._uses[number]:
            value = self._values[number] = value.without_factor()
        return value

    def _compute(self, step: Instruction) -> _Linear:
        if step.operation == "literal":
            return _Linear(offset=step.value)
        if step.operation == "argument":
            return self._read(step)
        operands = [self.take(number) for number in step.operands]
        if step.operation in _FUSED:
            return _FUSED[step.operation](*operands)
        if step.operation == "select":
            left, right, then, otherwise = (one.value for one in operands)
            if (compared := step.operands[:2]) not in self._conditions:
                self._conditions[compared] = torch.as_tensor(left < right)
            return _Linear(torch.where(self._conditions[compared], then, otherwise))
        (operand,) = operands
        result = getattr(torch, step.operation.removeprefix("f"))(torch.as_tensor(operand.value))
        return _Linear(offset=float(result)) if operand.is_constant else _Linear(result)

    def _read(self, step: Instruction) -> _Linear:
        image = self._arguments[step.slot]
        if isinstance(image, float | int):
            return _Linear(offset=image)
        if not (step.right or step.down):
            return _Linear(image)
        if step.slot not in self._padded:
            self._padded[step.slot] = torch.nn.functional.pad(image, [1] * 4, mode="replicate")
        rows = self._padded[step.slot].narrow(2, 1 + step.down, image.shape[2])
        return _Linear(rows.narrow(3, 1 + step.right, image.shape[3]))


def _add(a: _Linear, b: _Linear) -> _Linear:
    offset = a.offset + b.offset
    if a.is_constant or b.is_constant:
        return replace(b if a.is_constant else a, offset=offset)
    # A product is fused if it comes second, and the sum gets the scale of the first.
    a, b = sorted((a, b), key=lambda one: (one.factor is not None, one.scale != 1))
    first = a.without_factor().tensor
    if b.factor is None:
        total = torch.add(first, b.tensor, alpha=b.scale / a.scale)
    else:
        total = torch.addcmul(first, b.tensor, b.factor, value=b.scale / a.scale)
    return _Linear(total, None, a.scale, offset)


def _subtract(a: _Linear, b: _Linear) -> _Linear:
    return _add(a, b.times(-1))


def _multiply(a: _Linear, b: _Linear) -> _Linear:
    if a.is_constant or b.is_constant:
        return b.times(a.offset) if a.is_constant else a.times(b.offset)
    if a is b:
        a = b = a.without_offset()
    a, b = sorted((a, b), key=lambda one: one.offset != 0)
    a = a.without_offset()
    if b.offset:
        product = torch.addcmul(a.tensor, a.tensor, b.without_factor().tensor, value=b.scale / b.offset)
        return _Linear(product, None, a.scale * b.offset)
    b = b.without_offset()
    return _Linear(a.tensor, b.tensor, a.scale * b.scale)


def _divide(a: _Linear, b: _Linear) -> _Linear:
    if b.is_constant:
        return a.times(1 / b.offset)
    b = b.without_offset()
    if a.is_constant:
        return _Linear(b.tensor.reciprocal()).times(a.offset / b.scale)
    a = a.without_offset()
    return _Linear(a.tensor / b.tensor, None, a.scale / b.scale)


def _mix(start: _Linear, end: _Linear, share: _Linear) -> _Linear:
    if start.is_constant or end.is_constant or share.is_constant:
        start = start.without_factor()
        return _add(start, _multiply(share, _subtract(end, start)))
    return _Linear(torch.lerp(start.value, end.value, share.value))


def _clip(x: _Linear, low: _Linear | None = None, high: _Linear | None = None) -> _Linear:
    limits = [None if one is None else one.value for one in (low, high)]
    if not x.is_constant:
        return _Linear(x.value.clamp(*limits))
    if low is not None and not low.is_constant:
        return _clip(low, low=x)
    if high is not None and not high.is_constant:
        return _clip(high, high=x)
    return _Linear(offset=float(np.clip(x.offset, *limits)))


_FUSED: dict[str, Callable[..., _Linear]] = {
    "fadd": _add,
    "fsub": _subtract,
    "fmul": _multiply,
    "fdiv": _divide,
    "lerp": _mix,
    "clip": _clip,
    "minimum": lambda x, limit: _clip(x, high=limit),
    "maximum": _clip,
}

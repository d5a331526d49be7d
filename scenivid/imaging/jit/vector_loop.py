"""Compiles a traced program into one loop over the pixels of float32 images.

The loop has explicit vectors, because Numba compiles such long formulas slowly, and may not vectorize a loop
over many arrays. It enlarges smaller images as it reads them, so that they never exist at the full size.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from itertools import count
from typing import Any

import numpy as np

from scenivid.imaging.jit.expressions import Instruction
from scenivid.imaging.jit.vectors import LANES, Array, Pixels, Vectors, address, plan_columns, vector_kernel

_FULL = 0
_NUMBER = -1
"""In place of the index of an argument's size: that of the results, and a number."""
_SLOW_OPERATIONS = {"fdiv": 4, "sqrt": 5, "exp": 12, "log": 13}
"""Their latencies, in multiplications."""
_LONG_CHAIN = 40
"""The latency from which a processor can't overlap consecutive iterations."""
_MAX_BREADTH = 2
"""Instructions per unit of that latency beyond which a program has enough independent work."""
_INTERLEAVED = 4
"""Vectors that an iteration computes side by side in such a program."""


class VectorLoop:
    """Runs a program on arrays. It is compiled once for each pattern of equal and unequal sizes."""

    def __init__(self, instructions: Sequence[Instruction], results: Sequence[int]) -> None:
        self._program = tuple(instructions), tuple(results)
        self._kernels: dict[tuple[int, ...], Callable[..., None]] = {}

    def __call__(self, arguments: Sequence[Array | float], results: Sequence[Array]) -> None:
        """Fill the channels of `results`. Arguments have one channel, and all arrays are contiguous."""
        shapes = {results[0].shape[1:]: _FULL}
        sizes, images, numbers = [], [], []
        for one in arguments:
            if isinstance(one, np.ndarray):
                sizes.append(shapes.setdefault(one.shape[1:], len(shapes)))
                images.append(_make_readable(one))
            else:
                sizes.append(_NUMBER)
                numbers.append(one)
        packed = np.array(numbers, np.float32)
        table = [address(packed), *map(address, images)]
        for result in results:
            start = address(result)
            table += range(start, start + result.nbytes, result.nbytes // len(result))
        (height, width), *smaller = shapes
        table += height, width
        plans = [plan_columns(width, columns) for _, columns in smaller]
        for shape, plan in zip(smaller, plans, strict=True):
            table += *shape, address(plan)
        self.load(tuple(sizes))(*table)

    def load(self, pattern: tuple[int, ...]) -> Callable[..., None]:
        """Load or compile the kernel. The pattern has the index of each argument's size."""
        if pattern not in self._kernels:
            self._kernels[pattern] = vector_kernel(_emit, *self._program, pattern)
        return self._kernels[pattern]


def can_overwrite(image: Array) -> bool:
    """Whether a loop may write the image that it reads. In other widths, a row's last vectors overlap."""
    is_plain = image.dtype == np.float32 and image.flags.c_contiguous and image.flags.writeable
    return is_plain and image.shape[-1] % (_INTERLEAVED * LANES) == 0


def _make_readable(image: Array) -> Array:
    """Pad a narrow image, so that a whole vector can be loaded from its last row."""
    return np.pad(image.ravel(), (0, LANES)) if image.shape[2] < LANES else image


def _emit(
    code: Vectors, instructions: Sequence[Instruction], results: Sequence[int], sizes: Sequence[int]
) -> None:
    """The kernel takes the addresses of the numbers, images and results, and then each size with its plan."""
    slots = count()
    packed = code.array(next(slots))
    numbers = (code.load_number(packed, index) for index in count())
    inputs = [next(numbers) if size == _NUMBER else code.array(next(slots)) for size in sizes]
    outputs = [code.array(next(slots)) for _ in results]
    height, width = code.argument(next(slots)), code.argument(next(slots))
    shapes = {
        size: (code.argument(next(slots)), code.argument(next(slots)), code.array(next(slots)))
        for size in range(_FULL + 1, max(sizes) + 1)
    }
    is_chain = _latency(instructions) > max(_LONG_CHAIN, len(instructions) / _MAX_BREADTH)
    vectors = _INTERLEAVED if is_chain else 1
    locate = cache(lambda pixels, size: pixels.locate(*shapes[size]))

    def read(step: Instruction, pixels: Pixels) -> Any:
        if step.operation == "literal":
            return code.constant(step.value)
        if sizes[step.slot] == _NUMBER:
            return inputs[step.slot]
        if sizes[step.slot] == _FULL:
            return pixels.read(inputs[step.slot], step.right, step.down)
        assert not (step.right or step.down), "a smaller image has no neighbours"
        return pixels.interpolate(inputs[step.slot], locate(pixels, sizes[step.slot]))

    with code.loop(0, height) as y, code.loop(0, width, vectors * LANES) as x:
        group = [Pixels(code, y, code.add(x, index * LANES), height, width) for index in range(vectors)]

        @cache
        def compute(number: int) -> list[Any]:
            step = instructions[number]
            if not step.operands:
                return [read(step, pixels) for pixels in group]
            return [
                code.apply(step.operation, *one) for one in zip(*map(compute, step.operands), strict=True)
            ]

        for pointer, result in zip(outputs, [*map(compute, results)], strict=True):
            for pixels, values in zip(group, result, strict=True):
                pixels.write(pointer, values)


def _latency(instructions: Sequence[Instruction]) -> int:
    """The length of the longest chain of instructions that wait for each other, in multiplications."""
    ends: list[int] = []
    for step in instructions:
        start = max((ends[operand] for operand in step.operands), default=0)
        ends.append(start + _SLOW_OPERATIONS.get(step.operation, 1))
    return max(ends)

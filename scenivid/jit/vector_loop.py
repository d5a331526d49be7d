"""Compiles a traced program into one loop over the pixels of float32 images.

The loop has explicit vectors, because Numba compiles such long formulas slowly, and may not vectorize a loop
over many arrays. It enlarges smaller images as it reads them, so that they never exist at the full size.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

import cv2
import numpy as np

from scenivid.jit.expressions import Instruction
from scenivid.jit.kernels import generated_kernel

_AVX512 = 256
"""OpenCV's CPU_AVX512_SKX, which has no name in Python."""
LANES = 16 if cv2.checkHardwareSupport(_AVX512) else 8
"""Values in a vector. A loop's images must be wider than that."""
MIN_ENLARGEMENT = 1.25
"""The least factor by which a loop enlarges, so that the samples of one vector lie within one vector."""
_Array = np.ndarray[Any, np.dtype[np.float32]]
_FULL = 0
_NUMBER = 1
"""Indices of two sizes that every loop has: that of its results, and a single pixel."""
_PREFETCH = 128
"""Pixels ahead that are fetched early, since a processor follows only a few of a loop's many arrays."""
_CACHE_LINE = 64
"""In bytes."""
_FAST_MATH = ("contract", "nsz")
_MANTISSA_BITS = 23
_SQRT_HALF_BITS = 0x3F3504F3
_EXP_SQUARINGS = 4
_EXP_LIMIT = 32.0
"""Arguments are clamped to this magnitude, since the series rises again below about −35."""


class VectorLoop:
    """Runs a program on arrays. It is compiled once for each pattern of equal and unequal sizes."""

    def __init__(self, instructions: Sequence[Instruction], results: Sequence[int]) -> None:
        self._program = instructions, results
        self._kernels: dict[tuple[int, ...], Callable[..., None]] = {}

    def __call__(self, arguments: Sequence[_Array], results: Sequence[_Array]) -> None:
        """Fill `results`. All arrays are contiguous, [1, h, w], and no result overlaps an argument."""
        shapes = {results[0].shape: _FULL, (1, 1, 1): _NUMBER}
        sizes = tuple(shapes.setdefault(one.shape, len(shapes)) for one in arguments)
        if sizes not in self._kernels:
            self._kernels[sizes] = generated_kernel(_emit, *self._program, sizes, LANES)
        arrays = [*map(_make_readable, arguments), *results]
        sides = [side for _, *size in shapes for side in size]
        self._kernels[sizes](np.array([*(one.ctypes.data for one in arrays), *sides], np.uintp), len(arrays))


def allocate(shape: tuple[int, ...]) -> _Array:
    """An empty array that begins at a cache line, so that vectors don't straddle two."""
    size = math.prod(shape)
    spare = np.empty(size + _CACHE_LINE, np.float32)
    start = -spare.ctypes.data % _CACHE_LINE // spare.itemsize
    return spare[start : start + size].reshape(shape)


def _make_readable(image: _Array) -> _Array:
    """Pad a narrow image, so that a whole vector can be loaded from its last row."""
    return np.pad(image.ravel(), (0, LANES)) if image.shape[2] < LANES and image.size > 1 else image


def _emit(
    ir: Any,
    cgutils: Any,
    builder: Any,
    table: Any,
    first_side: Any,
    instructions: Sequence[Instruction],
    results: Sequence[int],
    sizes: Sequence[int],
    _lanes: int,  # part of the name in the cache
) -> None:
    """`table` holds the addresses of the arguments and results, and then each height and width."""
    integer = first_side.type
    code = _Vectors(ir, cgutils, builder)
    pointers = [
        builder.inttoptr(builder.load(builder.gep(table, [integer(slot)])), ir.FloatType().as_pointer())
        for slot in range(len(sizes) + len(results))
    ]
    sides = builder.gep(table, [first_side])
    shapes = {
        size: [builder.load(builder.gep(sides, [integer(2 * size + axis)])) for axis in (0, 1)]
        for size in sorted({_FULL, *sizes})
    }
    height, width = shapes[_FULL]
    with (
        cgutils.for_range(builder, height) as row,
        cgutils.for_range_slice(builder, integer(0), width, integer(LANES)) as (column, _),
    ):
        pixels = _Pixels(code, row.index, column, height, width)
        samples = cache(lambda size: pixels.locate(*shapes[size]))

        @cache
        def value(number: int) -> Any:
            step = instructions[number]
            if step.operation == "literal":
                return code.constant(step.value)
            if step.operation != "argument":
                return code.apply(step.operation, *map(value, step.operands))
            if sizes[step.slot] == _FULL:
                return pixels.read(pointers[step.slot], step.right, step.down)
            if sizes[step.slot] == _NUMBER:
                return code.broadcast(builder.load(pointers[step.slot]))
            assert not (step.right or step.down), "a smaller image has no neighbours"
            return pixels.interpolate(pointers[step.slot], samples(sizes[step.slot]))

        for pointer, result in zip(pointers[len(sizes) :], [*map(value, results)], strict=True):
            pixels.write(pointer, result)


class _Vectors:
    """Emits arithmetic on vectors."""

    def __init__(self, ir: Any, cgutils: Any, builder: Any) -> None:
        self.builder = builder
        self.floats = ir.VectorType(ir.FloatType(), LANES)
        self.integers = ir.VectorType(ir.IntType(32), LANES)
        self._unary = ir.FunctionType(self.floats, [self.floats])
        self._prefetch = ir.FunctionType(ir.VoidType(), [ir.FloatType().as_pointer(), *[ir.IntType(32)] * 3])
        self._declare = cgutils.get_or_insert_function

    def constant(self, value: float) -> Any:
        return self.floats([float(value)] * LANES)

    def broadcast(self, number: Any) -> Any:
        """A float or an integer, as a vector of floats."""
        if number.type != self.floats.element:
            number = self.builder.sitofp(number, self.floats.element)
        first = self.builder.insert_element(self.floats(None), number, self.integers.element(0))
        return self.builder.shuffle_vector(first, first, self.integers(None))

    def prefetch(self, pointer: Any) -> None:
        """Ask for data in all levels of the cache. The address may be invalid."""
        function = self._declare(self.builder.module, self._prefetch, "llvm.prefetch.p0")
        self.builder.call(function, [pointer, *map(self.integers.element, (0, 3, 1))])

    def permute(self, vector: Any, lanes: Any) -> Any:
        """vector[lanes]. LLVM recognizes this pattern, which is one instruction with AVX2."""
        result = self.floats(None)
        for lane in map(self.integers.element, range(LANES)):
            chosen = self.builder.extract_element(vector, self.builder.extract_element(lanes, lane))
            result = self.builder.insert_element(result, chosen, lane)
        return result

    def apply(self, operation: str, *operands: Any) -> Any:
        """Emit an `Instruction.operation`, or floor. Operands may be Python floats."""
        values = [self.constant(one) if isinstance(one, float) else one for one in operands]
        match operation:
            case "select":
                return self.builder.select(self.builder.fcmp_ordered("<", *values[:2]), *values[2:])
            case "minimum":
                return self.apply("select", *values, *values)
            case "maximum":
                return self.apply("select", *values, *reversed(values))
            case "clip":
                return self.apply("minimum", self.apply("maximum", *values[:2]), values[2])
            case "lerp":
                return self.lerp(*values)
            case "log":
                return self._log(*values)
            case "exp":
                return self._exp(*values)
            case "fabs" | "sqrt" | "floor":
                function = self._declare(self.builder.module, self._unary, f"llvm.{operation}.v{LANES}f32")
                return self.builder.call(function, values)
        return getattr(self.builder, operation)(*values, flags=_FAST_MATH)

    def multiply_add(self, x: Any, factor: Any, offset: Any) -> Any:
        return self.apply("fadd", self.apply("fmul", x, factor), offset)

    def lerp(self, start: Any, end: Any, share: Any) -> Any:
        return self.multiply_add(self.apply("fsub", end, start), share, start)

    def _polynomial(self, x: Any, coefficients: Sequence[float]) -> Any:
        first, *rest = coefficients
        return self.multiply_add(self._polynomial(x, rest), x, first) if rest else first

    def _exp(self, x: Any) -> Any:
        """The series of a fraction of x, squared repeatedly. The relative error is 1e-5 up to ±6."""
        x = self.apply("clip", x, -_EXP_LIMIT, _EXP_LIMIT)
        power = self._polynomial(x, [0.5 ** (n * _EXP_SQUARINGS) / math.factorial(n) for n in range(7)])
        for _ in range(_EXP_SQUARINGS):
            power = self.apply("fmul", power, power)
        return power

    def _log(self, x: Any) -> Any:
        """log(m · 2ᵉ) = 2 artanh((m − 1) / (m + 1)) + e log 2, with m in √½..√2. `x` is positive."""
        builder = self.builder
        bits = builder.bitcast(x, self.integers)
        shift = self.integers([_MANTISSA_BITS] * LANES)
        exponent = builder.ashr(builder.sub(bits, self.integers([_SQRT_HALF_BITS] * LANES)), shift)
        mantissa = builder.bitcast(builder.sub(bits, builder.shl(exponent, shift)), self.floats)
        ratio = self.apply("fdiv", self.apply("fsub", mantissa, 1.0), self.apply("fadd", mantissa, 1.0))
        series = self._polynomial(self.apply("fmul", ratio, ratio), [2 / n for n in (1, 3, 5, 7)])
        whole = self.apply("fmul", builder.sitofp(exponent, self.floats), math.log(2))
        return self.multiply_add(series, ratio, whole)


@dataclass(frozen=True)
class _Samples:
    """Where a vector of pixels lies in a smaller image."""

    offsets: list[Any]
    """Of the vectors above and below it."""
    lanes: list[Any]
    """The lanes of those that lie to the left and to the right of each pixel."""
    down: Any
    right: Any
    """The weights of the latter ones."""


class _Pixels:
    """Emits the loads and stores for one vector of pixels. The last two vectors of a row overlap."""

    def __init__(self, code: _Vectors, y: Any, x: Any, height: Any, width: Any) -> None:
        self._code = code
        self._builder = code.builder
        self._height = height
        self._width = width
        self._y = y
        self._x = self._clamp(x, width, LANES)

    def write(self, pointer: Any, values: Any) -> None:
        offset = self._offset(self._y, self._x, self._width)
        self._builder.store(values, self._address(pointer, offset), align=4)

    def read(self, pointer: Any, right: int, down: int) -> Any:
        """The pixels of an image of the full size, or their neighbours."""
        builder = self._builder
        y = self._clamp(builder.add(self._y, self._y.type(down)), self._height, 1) if down else self._y
        x = self._clamp(builder.add(self._x, self._x.type(right)), self._width, LANES) if right else self._x
        values = self._load(pointer, self._offset(y, x, self._width))
        if not right:
            return values
        lanes = self._code.integers([min(max(lane + right, 0), LANES - 1) for lane in range(LANES)])
        at_border = builder.icmp_signed("==", x, self._x)
        return builder.select(at_border, builder.shuffle_vector(values, values, lanes), values)

    def locate(self, height: Any, width: Any) -> _Samples:
        """Find the pixels in an image of this size, as `cv2.resize` does."""
        code = self._code
        xs = code.apply("fadd", code.broadcast(self._x), code.floats([*map(float, range(LANES))]))
        rows, down = self._between(code.broadcast(self._y), self._height, height)
        columns, right = self._between(xs, self._width, width)
        start = self._clamp(self._first(columns[0]), width, LANES)
        offsets = [self._offset(self._first(row), start, width) for row in rows]
        lanes = [code.apply("fsub", column, code.broadcast(start)) for column in columns]
        return _Samples(offsets, [self._builder.fptosi(one, code.integers) for one in lanes], down, right)

    def interpolate(self, pointer: Any, samples: _Samples) -> Any:
        """The pixels of a smaller image, enlarged bilinearly."""
        above, below = (self._load(pointer, offset) for offset in samples.offsets)
        row = self._code.lerp(above, below, samples.down)
        left, right = (self._code.permute(row, lanes) for lanes in samples.lanes)
        return self._code.lerp(left, right, samples.right)

    def _between(self, indices: Any, length: Any, source_length: Any) -> tuple[list[Any], Any]:
        """The two samples between which each index lies, and the weight of the second."""
        code = self._code
        scale = code.apply("fdiv", code.broadcast(source_length), code.broadcast(length))
        position = code.apply(
            "maximum", code.multiply_add(code.apply("fadd", indices, 0.5), scale, -0.5), 0.0
        )
        first = code.apply("floor", position)
        last = code.apply("fsub", code.broadcast(source_length), 1.0)
        second = code.apply("minimum", code.apply("fadd", first, 1.0), last)
        return [first, second], code.apply("fsub", position, first)

    def _first(self, vector: Any) -> Any:
        return self._builder.fptosi(self._builder.extract_element(vector, self._x.type(0)), self._x.type)

    def _clamp(self, start: Any, length: Any, count: int) -> Any:
        """Move `count` consecutive indices into a length."""
        builder = self._builder
        last = builder.sub(length, start.type(count))
        start = builder.select(builder.icmp_signed("<", start, last), start, last)
        return builder.select(builder.icmp_signed("<", start, start.type(0)), start.type(0), start)

    def _offset(self, y: Any, x: Any, width: Any) -> Any:
        return self._builder.add(self._builder.mul(y, width), x)

    def _address(self, pointer: Any, offset: Any) -> Any:
        address = self._builder.gep(pointer, [offset])
        self._code.prefetch(self._builder.gep(address, [offset.type(_PREFETCH)]))
        return self._builder.bitcast(address, self._code.floats.as_pointer())

    def _load(self, pointer: Any, offset: Any) -> Any:
        return self._builder.load(self._address(pointer, offset), align=4)

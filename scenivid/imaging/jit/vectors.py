"""Writes kernels with explicit vectors, for the loops that Numba can't vectorize."""

from __future__ import annotations

import ctypes
import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.jit.kernels import generated_kernel, source_checksum

Array = np.ndarray[Any, np.dtype[np.float32]]
_AVX512 = 256
"""OpenCV's CPU_AVX512_SKX, which has no name in Python."""
LANES = 16 if cv2.checkHardwareSupport(_AVX512) else 8
"""Values in a vector. A loop's images must be wider than that."""
MIN_ENLARGEMENT = 1.25
"""The least factor by which a loop enlarges, so that the samples of one vector lie within one vector."""
_PREFETCH = 128
"""Pixels ahead that are fetched early, since a processor follows only a few of a loop's many arrays."""
_CACHED_PLANS = 64
"""Enough for all pairs of widths in a frame."""
_CACHE_LINE = 64
"""In bytes."""
_FAST_MATH = ("contract", "nsz")
_MANTISSA_BITS = 23
_SQRT_HALF_BITS = 0x3F3504F3
_EXP_SQUARINGS = 4
_EXP_LIMIT = 32.0
"""Arguments are clamped to this magnitude, since the series rises again below about −35."""


@cache
def vector_kernel(emit: Callable[..., None], *parameters: object) -> Callable[..., None]:
    """Return a kernel of integers and addresses, whose body `emit(Vectors, *parameters)` writes."""
    return generated_kernel(_emit, _Emitter(emit), *parameters)


def address(array: Array) -> int:
    """The address of a contiguous array, which the caller must keep until the kernel has run."""
    if array.flags.writeable and array.size:  # in half the time, for hundreds of calls a frame
        return ctypes.addressof(ctypes.c_char.from_buffer(array.data))
    return array.ctypes.data


def allocate(shape: tuple[int, ...]) -> Array:
    """An empty array that begins at a cache line, so that vectors don't straddle two."""
    size = math.prod(shape)
    spare = np.empty(size + _CACHE_LINE, np.float32)
    start = -address(spare) % _CACHE_LINE // spare.itemsize
    return spare[start : start + size].reshape(shape)


@lru_cache(_CACHED_PLANS)
def plan_columns(width: int, source_width: int) -> Array:
    """Find each vector of a row in a narrower row, as `cv2.resize` does, [vectors, 4, LANES].

    The four are the column from which to load, the lanes to the left and to the right of each pixel, and the
    weight of the latter. The first three hold the bits of int32.
    """
    xs = np.minimum(np.arange(0, width, LANES), width - LANES)[:, None] + np.arange(LANES)
    positions = np.maximum((xs + 0.5) * (source_width / width) - 0.5, 0)
    lefts = positions.astype(np.int32)
    starts = np.minimum(lefts[:, :1], max(source_width - LANES, 0))
    plan = allocate((len(xs), 4, LANES))
    integers = plan.view(np.int32)
    integers[:, 0] = starts
    integers[:, 1] = lefts - starts
    integers[:, 2] = np.minimum(lefts + 1, source_width - 1) - starts
    plan[:, 3] = positions - lefts
    return plan


class Vectors:
    """Emits loops, and arithmetic on vectors."""

    def __init__(self, ir: Any, cgutils: Any, builder: Any, table: Any) -> None:
        self.builder = builder
        self.floats = ir.VectorType(ir.FloatType(), LANES)
        self.integers = ir.VectorType(ir.IntType(32), LANES)
        self.index = ir.IntType(8 * np.dtype(np.uintp).itemsize)
        self.bits = ir.IntType(LANES)
        """The type with one bit for each lane."""
        self._unary = ir.FunctionType(self.floats, [self.floats])
        self._prefetch = ir.FunctionType(ir.VoidType(), [ir.FloatType().as_pointer(), *[ir.IntType(32)] * 3])
        self._cgutils = cgutils
        self._declare = cgutils.get_or_insert_function
        self._table = table

    def argument(self, slot: Any) -> Any:
        """An integer argument of the kernel."""
        return self.builder.load(self.builder.gep(self._table, [self._to_index(slot)]))

    def array(self, slot: Any) -> Any:
        """An argument that is the address of floats."""
        return self.builder.inttoptr(self.argument(slot), self.floats.element.as_pointer())

    @contextmanager
    def loop(self, start: Any, stop: Any, step: int = 1) -> Iterator[Any]:
        """Repeat the instructions of the block, as for a rising `range`."""
        limits = map(self._to_index, (start, stop, step))
        with self._cgutils.for_range_slice(self.builder, *limits) as (index, _):
            yield index

    def variable(self, value: Any) -> Any:
        """A pointer to a local variable with this value."""
        return self._cgutils.alloca_once_value(self.builder, value)

    def scratch(self, vectors: int) -> Any:
        """A pointer to the floats of a few local vectors."""
        memory = self._cgutils.alloca_once(self.builder, self.floats, vectors)
        return self.builder.bitcast(memory, self.floats.element.as_pointer())

    def add(self, index: Any, other: Any) -> Any:
        """The sum of two integers."""
        return self.builder.add(index, self._to_index(other))

    def offset(self, y: Any, x: Any, width: Any) -> Any:
        """The position of a pixel in a contiguous image."""
        return self.add(self.builder.mul(y, width), x)

    def clamp(self, start: Any, length: Any, count: int) -> Any:
        """Move `count` consecutive indices into a length."""
        builder = self.builder
        last = self.add(length, -count)
        start = builder.select(builder.icmp_signed("<", start, last), start, last)
        return builder.select(builder.icmp_signed("<", start, self.index(0)), self.index(0), start)

    def constant(self, value: float) -> Any:
        return self.floats([float(value)] * LANES)

    def broadcast(self, number: Any) -> Any:
        """A float or an integer, as a vector of floats."""
        if number.type != self.floats.element:
            number = self.builder.sitofp(number, self.floats.element)
        first = self.builder.insert_element(self.floats(None), number, self.integers.element(0))
        return self.builder.shuffle_vector(first, first, self.integers(None))

    def load(self, pointer: Any, offset: Any) -> Any:
        return self.builder.load(self._vector_at(pointer, offset), align=4)

    def load_number(self, pointer: Any, offset: Any) -> Any:
        """One float, in all lanes."""
        return self.broadcast(self.builder.load(self.builder.gep(pointer, [self._to_index(offset)])))

    def store(self, values: Any, pointer: Any, offset: Any) -> None:
        self.builder.store(values, self._vector_at(pointer, offset), align=4)

    def prefetch(self, pointer: Any, offset: Any) -> None:
        """Ask for the data that follows an offset, in all levels of the cache. It need not exist."""
        function = self._declare(self.builder.module, self._prefetch, "llvm.prefetch.p0")
        ahead = self.builder.gep(pointer, [self.add(offset, _PREFETCH)])
        self.builder.call(function, [ahead, *map(self.integers.element, (0, 3, 1))])

    def first_lane(self, bits: Any) -> Any:
        """The position of the lowest bit that is set. There must be one."""
        return self.builder.cttz(bits, self._cgutils.true_bit)

    def shuffle(self, first: Any, second: Any, lanes: Iterable[int]) -> Any:
        """Choose lanes from two vectors. Those of the second are numbered from `LANES`."""
        return self.builder.shuffle_vector(first, second, self.integers(list(lanes)))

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

    def polynomial(self, x: Any, coefficients: Sequence[float]) -> Any:
        """The coefficients begin with the constant term."""
        first, *rest = coefficients
        return self.multiply_add(self.polynomial(x, rest), x, first) if rest else first

    def _to_index(self, value: Any) -> Any:
        return self.index(value) if isinstance(value, int) else value

    def _vector_at(self, pointer: Any, offset: Any) -> Any:
        address = self.builder.gep(pointer, [self._to_index(offset)])
        return self.builder.bitcast(address, self.floats.as_pointer())

    def _exp(self, x: Any) -> Any:
        """The series of a fraction of x, squared repeatedly. The relative error is 1e-5 up to ±6."""
        x = self.apply("clip", x, -_EXP_LIMIT, _EXP_LIMIT)
        power = self.polynomial(x, [0.5 ** (n * _EXP_SQUARINGS) / math.factorial(n) for n in range(7)])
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
        series = self.polynomial(self.apply("fmul", ratio, ratio), [2 / n for n in (1, 3, 5, 7)])
        whole = self.apply("fmul", builder.sitofp(exponent, self.floats), math.log(2))
        return self.multiply_add(series, ratio, whole)


@dataclass(frozen=True)
class Samples:
    """Where a vector of pixels lies in a smaller image."""

    offsets: list[Any]
    """Of the vectors above and below it."""
    lanes: list[Any]
    """The lanes of those that lie to the left and to the right of each pixel."""
    down: Any
    right: Any
    """The weights of the latter ones."""


class Pixels:
    """Emits the loads and stores for one vector of pixels. The last two vectors of a row overlap."""

    def __init__(self, code: Vectors, y: Any, x: Any, height: Any, width: Any) -> None:
        self._code = code
        self._builder = code.builder
        self._height = height
        self._width = width
        self.y = y
        self.x = self._code.clamp(x, width, LANES)

    def write(self, pointer: Any, values: Any) -> None:
        offset = self._code.offset(self.y, self.x, self._width)
        self._code.prefetch(pointer, offset)
        self._code.store(values, pointer, offset)

    def read(self, pointer: Any, right: int, down: int) -> Any:
        """The pixels of an image of the full size, or their neighbours."""
        builder = self._builder
        y = self._code.clamp(self._code.add(self.y, down), self._height, 1) if down else self.y
        x = self._code.clamp(self._code.add(self.x, right), self._width, LANES) if right else self.x
        values = self._fetch(pointer, self._code.offset(y, x, self._width))
        if not right:
            return values
        lanes = [min(max(lane + right, 0), LANES - 1) for lane in range(LANES)]
        at_border = builder.icmp_signed("==", x, self.x)
        return builder.select(at_border, self._code.shuffle(values, values, lanes), values)

    def locate(self, height: Any, width: Any, plan: Any) -> Samples:
        """Find the pixels in a smaller image of this size. `plan` points to its `plan_columns`."""
        code, builder = self._code, self._builder
        rows, down = self._between(code.broadcast(self.y), self._height, height)
        entry = builder.mul(builder.and_(code.add(self.x, LANES - 1), code.index(-LANES)), code.index(4))
        *integers, right = (code.load(plan, code.add(entry, part * LANES)) for part in range(4))
        starts, *lanes = (builder.bitcast(one, code.integers) for one in integers)
        start = builder.sext(builder.extract_element(starts, code.index(0)), code.index)
        return Samples([code.offset(self._first(row), start, width) for row in rows], lanes, down, right)

    def interpolate(self, pointer: Any, samples: Samples) -> Any:
        """The pixels of a smaller image, enlarged bilinearly."""
        above, below = (self._fetch(pointer, offset) for offset in samples.offsets)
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
        return self._builder.fptosi(self._builder.extract_element(vector, self.x.type(0)), self.x.type)

    def _fetch(self, pointer: Any, offset: Any) -> Any:
        self._code.prefetch(pointer, offset)
        return self._code.load(pointer, offset)


@dataclass(frozen=True, repr=False)
class _Emitter:
    """A function whose `repr` identifies its code in the cache."""

    emit: Callable[..., None]

    def __repr__(self) -> str:
        return repr((self.emit.__name__, source_checksum(self.emit.__code__.co_filename), LANES))


def _emit(ir: Any, cgutils: Any, builder: Any, table: Any, emitter: _Emitter, *parameters: object) -> None:
    emitter.emit(Vectors(ir, cgutils, builder, table), *parameters)

"""Samples planes along a smooth field of offsets: out[y, x] = plane[y + v, x + u], with the border repeated.

Neighbouring pixels mostly have the same whole offset, and then read consecutive addresses. So a vector of
pixels is sampled once for each of its distinct offsets, and all planes share that work.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.jit.vectors import (
    LANES,
    MIN_ENLARGEMENT,
    Pixels,
    Vectors,
    address,
    allocate,
    plan_columns,
    vector_kernel,
)
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize_bilinear

_MAX_OFFSET = 2.0**20
"""In pixels. Larger offsets and NaN are limited to it, so that they convert to integers."""
_FIRST_ARRAY = 7
_FIRST_PLANE = 11
"""Positions among the kernel's arguments."""


def sample_planes(
    planes: Sequence[Plane], offsets: Plane, size: Sequence[int], cubic: float | None = None
) -> Plane:
    """Sample planes of one size, and return them with the height and width `size`, [c, h, w].

    Args:
        offsets: u and v in pixels of the planes, [2, any, any]. They are resized linearly.
        cubic: −a of Keys' cubic kernel; None samples linearly.
    """
    height, width = size
    is_enlarged = LANES <= offsets.shape[2] <= width / MIN_ENLARGEMENT
    if not is_enlarged and offsets.shape[1:] != (height, width):
        offsets = resize_bilinear(offsets, (height, width))
    offsets = _widen(offsets)
    planes = [_widen(plane) for plane in planes]
    ((rows, columns),) = {plane.shape for plane in planes}
    out = allocate((len(planes), height, max(width, LANES)))
    sides = *out.shape, rows, columns, *offsets.shape[1:]
    plan = plan_columns(out.shape[2], offsets.shape[2])
    vector_kernel(_emit, is_enlarged, cubic)(*sides, *map(address, (out, plan, *offsets, *planes)))
    return np.ascontiguousarray(out[..., :width])


def _widen(image: Plane) -> Plane:
    """A contiguous image, whose last column is repeated until it is as wide as a vector."""
    if image.shape[-1] < LANES:
        image = image.take(np.arange(LANES), -1, mode="clip")
    return np.ascontiguousarray(image, np.float32)


@dataclass(frozen=True)
class _Axis:
    """The offsets of a vector of pixels along one axis."""

    whole: Any
    taps: range
    """The samples around the whole offset."""
    interpolate: Callable[[Sequence[Any]], Any]
    """Combines those samples."""


def _emit(code: Vectors, is_enlarged: bool, cubic: float | None) -> None:
    builder = code.builder
    count, height, width, rows, columns, field_height, field_width = map(code.argument, range(_FIRST_ARRAY))
    out, plan, *fields = map(code.array, range(_FIRST_ARRAY, _FIRST_PLANE))
    padded = code.scratch(3)

    with code.loop(0, height) as y, code.loop(0, width, LANES) as x:
        pixels = Pixels(code, y, x, height, width)
        if is_enlarged:
            samples = pixels.locate(field_height, field_width, plan)
            offsets = [pixels.interpolate(field, samples) for field in fields]
        else:
            offsets = [pixels.read(field, 0, 0) for field in fields]
        across, down = (_split(code, one, cubic) for one in offsets)

        with _each_distinct(code, across.whole, down.whole) as (mask, right, below):
            lefts = [code.add(code.add(pixels.x, right), tap) for tap in across.taps]
            lines = [code.clamp(code.add(code.add(y, below), tap), rows, 1) for tap in down.taps]

            def sample(read: Callable[[Any, Any], Any]) -> None:
                with code.loop(0, count) as index:
                    plane = code.array(code.add(index, _FIRST_PLANE))
                    starts = [builder.gep(plane, [builder.mul(line, columns)]) for line in lines]
                    code.prefetch(starts[-1], lefts[0])
                    values = down.interpolate(
                        [across.interpolate([read(row, left) for left in lefts]) for row in starts]
                    )
                    at = code.offset(code.offset(index, y, height), pixels.x, width)
                    code.prefetch(out, at)
                    code.store(builder.select(mask, values, code.load(out, at)), out, at)

            is_inside = builder.and_(
                builder.icmp_signed(">=", lefts[0], code.index(0)),
                builder.icmp_signed("<=", code.add(lefts[-1], LANES), columns),
            )
            with builder.if_else(is_inside, likely=True) as (inside, at_border):
                with inside:
                    sample(code.load)
                with at_border:
                    sample(lambda row, left: _load_clamped(code, row, left, columns, padded))


def _split(code: Vectors, offsets: Any, cubic: float | None) -> _Axis:
    offsets = code.apply("clip", offsets, -_MAX_OFFSET, _MAX_OFFSET)
    whole = code.apply("floor", offsets)
    share = code.apply("fsub", offsets, whole)
    if cubic is None:
        return _Axis(whole, range(2), lambda samples: code.lerp(samples[0], samples[1], share))
    first, *others = _cubic_weights(code, share, cubic)

    def interpolate(samples: Sequence[Any]) -> Any:
        total = code.apply("fmul", samples[0], first)
        for sample, weight in zip(samples[1:], others, strict=True):
            total = code.multiply_add(sample, weight, total)
        return total

    return _Axis(whole, range(-1, 3), interpolate)


def _cubic_weights(code: Vectors, share: Any, cubic: float) -> list[Any]:
    """Keys' kernel, for a position between the middle two of four pixels."""
    coefficients = (
        (0.0, -cubic, 2 * cubic, -cubic),
        (1.0, 0.0, cubic - 3, 2 - cubic),
        (0.0, cubic, 3 - 2 * cubic, cubic - 2),
        (0.0, 0.0, -cubic, cubic),
    )
    return [code.polynomial(share, one) for one in coefficients]


@contextmanager
def _each_distinct(code: Vectors, xs: Any, ys: Any) -> Iterator[tuple[Any, Any, Any]]:
    """Repeat the block for each distinct pair of whole numbers. It gets the pair's lanes, and the pair."""
    builder = code.builder
    remaining = code.variable(code.bits(-1))
    body = builder.append_basic_block()
    builder.branch(body)
    builder.position_at_end(body)
    pending = builder.load(remaining)
    lane = code.first_lane(pending)
    x, y = (builder.extract_element(one, lane) for one in (xs, ys))
    mask = builder.and_(
        builder.fcmp_ordered("==", xs, code.broadcast(x)), builder.fcmp_ordered("==", ys, code.broadcast(y))
    )
    yield mask, builder.fptosi(x, code.index), builder.fptosi(y, code.index)
    pending = builder.xor(pending, builder.bitcast(mask, code.bits))
    builder.store(pending, remaining)
    end = builder.append_basic_block()
    builder.cbranch(builder.icmp_unsigned("==", pending, code.bits(0)), end, body)
    builder.position_at_end(end)


def _load_clamped(code: Vectors, row: Any, left: Any, width: Any, padded: Any) -> Any:
    """Load a vector that may reach beyond either end of a row. `padded` is scratch for three vectors."""
    start = code.clamp(left, width, LANES)
    values = code.load(row, start)
    for index, lanes in enumerate(([0] * LANES, range(LANES), [LANES - 1] * LANES)):
        code.store(code.shuffle(values, values, lanes), padded, index * LANES)
    shift = code.add(code.builder.sub(left, start), LANES)
    return code.load(padded, code.clamp(shift, code.index(3 * LANES), LANES))

"""Numba's options, and the intrinsics that it calls in place of subroutines and some helpers."""

# mypy: allow-untyped-calls
from __future__ import annotations

from functools import cache
from types import FunctionType
from typing import Any

import numba
import numpy as np
from llvmlite import ir
from numba import types
from numba.core import cgutils, sigutils
from numba.extending import intrinsic

from scenivid.imaging.jit.signatures import Kind, Signature

OPTIONS: dict[str, Any] = {
    "error_model": "numpy",  # a check for division by zero would prevent vectorization
    # Approximate reciprocals are left out: they differ between vector and scalar code.
    "fastmath": {"nnan", "nsz", "contract", "reassoc"},
    "no_cfunc_wrapper": True,
}


def inline(function: FunctionType) -> Any:
    """What Numba calls in place of a helper. Python can't call it."""
    options: dict[str, Any] = OPTIONS | {"no_cpython_wrapper": True}
    return numba.njit(function, forceinline=True, **options)


def call_by_symbol(symbol: str, signature: str, result: Any, inlined: Any) -> Any:
    """What Numba calls in place of a subroutine: its code, or `inlined` for other types of arguments."""
    parameters = parameter_types(signature)

    def generate(context: Any, builder: Any, call: Any, values: Any) -> Any:
        convention = context.call_conv
        arguments = cgutils.unpack_tuple(builder, values[0])
        if (given := call.args[0].types) != parameters:
            other = inlined.overloads[given]
            context.add_linking_libs([other.library])
            return context.call_internal(builder, other.fndesc, other.signature, arguments)
        prototype = convention.get_function_type(result, parameters)
        function = cgutils.get_or_insert_function(builder.module, prototype, symbol)
        status, value = convention.call_function(builder, function, result, parameters, arguments)
        with cgutils.if_unlikely(builder, status.is_error):
            convention.return_status_propagate(builder, status)
        return value

    def declare(context: Any, *given: Any) -> Any:
        returned = result
        if given != parameters:
            inlined.compile(given)
            returned = inlined.overloads[given].signature.return_type
        return returned(types.StarArgTuple.from_types(given)), generate

    return intrinsic(declare)


@cache
def extremum(comparison: str) -> Any:
    """What Numba calls in place of `min` ("<") or `max` (">"). Its own compile a function for each type."""

    def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        common = signature.return_type
        given = zip(cgutils.unpack_tuple(builder, values[0]), signature.args[0], strict=True)
        best, *others = (context.cast(builder, value, kind, common) for value, kind in given)
        compare = builder.fcmp_ordered
        if not isinstance(common, types.Float):
            compare = builder.icmp_signed if common.signed else builder.icmp_unsigned
        for other in others:
            best = builder.select(compare(comparison, other, best), other, best)
        return best

    def declare(context: Any, *given: Any) -> Any:
        if all(isinstance(one, types.Integer | types.Float) for one in given):
            return context.unify_types(*given)(types.StarArgTuple.from_types(given)), generate
        return None

    return intrinsic(declare)


def vector_lerp4() -> Any:
    """What Numba calls in place of `kernels.lerp4`."""
    vector = ir.VectorType(ir.FloatType(), 4)
    lane = ir.IntType(32)
    fused = ("contract",)

    def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        def interpolate(pointer: Any, axes: int) -> Any:
            if not axes:
                return builder.load(builder.bitcast(pointer, vector.as_pointer()), align=4)
            step, share = (builder.extract_value(values[2], [axes - 1, part]) for part in (0, 1))
            start = interpolate(pointer, axes - 1)
            end = interpolate(builder.gep(pointer, [step]), axes - 1)
            shares = ir.Constant(vector, None)
            for index in range(4):
                shares = builder.insert_element(shares, share, lane(index))
            return builder.fadd(
                start, builder.fmul(builder.fsub(end, start), shares, flags=fused), flags=fused
            )

        data = context.make_array(signature.args[0])(context, builder, values[0]).data
        pixel = interpolate(builder.gep(data, [values[1]]), len(signature.args[2]))
        lanes = [builder.extract_element(pixel, lane(index)) for index in range(4)]
        return context.make_tuple(builder, signature.return_type, lanes)

    def declare(context: Any, pixels: Any, start: Any, axes: Any) -> Any:
        return types.UniTuple(types.float32, 4)(pixels, start, axes), generate

    return intrinsic(declare)


def parameter_types(signature: Signature) -> Any:
    """Convert a signature to a tuple of Numba's types."""
    if isinstance(signature, str):
        return sigutils.normalize_signature(signature)[0]
    return tuple(map(_to_numba, signature))


def _to_numba(kind: Kind) -> Any:
    category, dtype, *details = kind
    number = numba.from_dtype(np.dtype(dtype))
    if category == "number":
        return number
    dimensions, layout, is_writable = details
    return types.Array(number, dimensions, layout, readonly=not is_writable)

"""Compiles kernels to object code. It imports Numba, so it is itself imported only if one isn't cached."""

# mypy: allow-untyped-calls
from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from functools import cache
from types import FunctionType
from typing import Any

import numba
import numpy as np
from llvmlite import binding, ir
from numba import types
from numba.core import cgutils, sigutils
from numba.core.compiler_lock import global_compiler_lock
from numba.extending import intrinsic
from numba.np import numpy_support

from scenivid.jit.kernel_calls import Kind, ObjectCode, Signature, c_parameters, c_type
from scenivid.jit.machine_code import compile_ir

OPTIONS: dict[str, Any] = {
    "error_model": "numpy",  # a check for division by zero would prevent vectorization
    # Approximate reciprocals are left out: they differ between vector and scalar code.
    "fastmath": {"nnan", "nsz", "contract", "reassoc"},
    "no_cfunc_wrapper": True,
}


def jit(function: FunctionType, inline: bool) -> Any:
    """Return Numba's dispatcher for a function, which Python can't call."""
    options: dict[str, Any] = OPTIONS | {"no_cpython_wrapper": True}
    return numba.njit(function, forceinline=inline, **options)


def compile_function(function: FunctionType, signature: Signature) -> ObjectCode:
    """Compile a function for these types of arguments."""
    parameters = parameter_types(signature)
    dispatcher = jit(function, inline=False)
    with global_compiler_lock:
        dispatcher.compile(parameters)
        compiled = dispatcher.overloads[parameters]
        assert not compiled.library.has_dynamic_globals, "cached code can't refer to a large global array"
        _, _, (content, bitcode) = compiled.library.serialize_using_object_code()
    module = binding.parse_bitcode(bitcode)
    declared = [one.name for one in (*module.functions, *module.global_variables) if one.is_declaration]
    code = ObjectCode(
        content,
        compiled.fndesc.llvm_func_name,
        imports=tuple(name for name in declared if not name.startswith("llvm.")),
        parameters=tuple(map(to_kind, parameters)),
        result=to_kind(compiled.signature.return_type),
    )
    _check_convention(compiled, code)
    return code


def compile_emitted(
    emit: Callable[..., None], parameters: Sequence[object], kinds: Sequence[Kind]
) -> ObjectCode:
    """Compile a `kernels.generated_kernel`. LLVM alone does that several times as fast as Numba."""
    word = ir.IntType(8 * ctypes.sizeof(ctypes.c_void_p))
    status = ir.IntType(32)
    module = ir.Module()
    function = ir.Function(module, ir.FunctionType(status, [word] * len(c_parameters(kinds))), "generated")
    builder = ir.IRBuilder(function.append_basic_block())
    *_, data, _length, _stride, number = function.args
    emit(ir, cgutils, builder, builder.inttoptr(data, word.as_pointer()), number, *parameters)
    builder.ret(status(0))
    return ObjectCode(compile_ir(str(module)), function.name, (), tuple(kinds), ("none",))


def call_by_symbol(symbol: str, signature: str, returns: Kind, inlined: Any) -> Any:
    """What Numba calls in place of a subroutine: its code, or `inlined` for other types of arguments."""
    parameters = parameter_types(signature)
    result = _to_numba(returns)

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


def to_kind(numba_type: Any) -> Kind:
    """Convert one of Numba's types."""
    if isinstance(numba_type, types.Array):
        dtype = numpy_support.as_dtype(numba_type.dtype).str
        return "array", dtype, numba_type.ndim, numba_type.layout, numba_type.mutable
    if isinstance(numba_type, types.Tuple | types.UniTuple):
        return "tuple", *map(to_kind, numba_type.types)
    return ("none",) if numba_type == types.none else ("number", numpy_support.as_dtype(numba_type).str)


def _check_convention(compiled: Any, code: ObjectCode) -> None:
    """Refuse a version of Numba that passes values in another way than `kernel_calls` does."""
    context = compiled.target_context
    signature = compiled.signature
    parameters = context.call_conv.get_function_type(signature.return_type, signature.args).args
    theirs = [context.call_conv.get_return_type(signature.return_type).pointee, *parameters]
    ours = [c_type(code.result), *c_parameters(code.parameters)]
    if list(map(context.get_abi_sizeof, theirs)) != list(map(ctypes.sizeof, ours)):
        raise NotImplementedError(f"Numba {numba.__version__} has another calling convention")


def _to_numba(kind: Kind) -> Any:
    match kind:
        case "array", dtype, dimensions, layout, is_writable:
            return types.Array(_to_numba(("number", dtype)), dimensions, layout, readonly=not is_writable)
        case "number", dtype:
            return numpy_support.from_dtype(np.dtype(dtype))
        case "tuple", *items:
            return types.BaseTuple.from_types([_to_numba(item) for item in items])
    return types.none

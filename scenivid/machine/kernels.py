"""Kernels: loops over pixels that Numba compiles to vectorized machine code at their first call.

A kernel releases the GIL, and checks no bounds. In it, float literals, constants and arguments are float32,
which doubles the width of vectors; Numba would make them float64. Kernels may call `helper` functions.

Compiled code is cached in `$NUMBA_CACHE_DIR`, next to the source or in the user's cache, whichever is the
first that is writable. A cache next to the source is also read if it is read-only.
"""

# mypy: allow-untyped-calls
from __future__ import annotations

import contextlib
import logging
import os
import threading
import zlib
from collections.abc import Callable
from functools import cache, cached_property, update_wrapper
from pathlib import Path
from pickle import UnpicklingError
from types import CodeType, FunctionType
from typing import Any, TypeVar, cast

import numpy as np

from scenivid.errors import ConfigError

_Function = TypeVar("_Function", bound=Callable[..., Any])
_Values = TypeVar("_Values", bound=Any)
_OPTIONS: dict[str, Any] = {
    "error_model": "numpy",  # a check for division by zero would prevent vectorization
    # Approximate reciprocals are left out: they differ between vector and scalar code.
    "fastmath": {"nnan", "nsz", "contract", "reassoc"},
    "no_cfunc_wrapper": True,
}
compile_listeners: list[Callable[[str], None]] = []
"""Each is called with the full name of a kernel before that is compiled into the cache."""
_COMPILING = threading.RLock()
_log = logging.getLogger(__name__)


class _Helper:
    """A function that Numba compiles. Numba itself is imported only when a kernel is called."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = cast(FunctionType, update_wrapper(self, function).__wrapped__)

    def __call__(self, *arguments: Any) -> Any:
        return self._function(*arguments)

    @cached_property
    def digest(self) -> int:
        """A checksum of the code and of all that it uses. Numba notices changes only in the same file."""
        code, parts = self._function.__code__, []
        for value in (one for one in self._globals().values() if one is not self):
            parts.append(value.digest if isinstance(value, _Helper) else getattr(value, "__name__", value))
        return zlib.crc32(repr((code.co_code, code.co_consts, code.co_names, parts)).encode(), _own_digest())

    @cached_property
    def compiled(self) -> Any:
        """What Numba calls in this function's place."""
        return self._jit(no_cpython_wrapper=True, forceinline=True)

    def _globals(self) -> dict[str, Any]:
        known = self._function.__globals__
        return {name: known[name] for name in self._function.__code__.co_names if name in known}

    def _jit(self, **options: Any) -> Any:
        import numba

        if problem := compiler_problem():
            raise ConfigError(problem)
        code = self._function.__code__
        names = {name: _for_numba(value) for name, value in self._globals().items()}
        # The portable build has relative file names, by which the cache would depend on the current folder.
        file = self._function.__globals__["__file__"]
        function = FunctionType(code.replace(co_consts=_for_numba(code.co_consts), co_filename=file), names)
        function.__module__ = names["__name__"] = self._function.__module__
        function.__qualname__ += f"_{self.digest:08x}"
        return numba.njit(function, **_OPTIONS, **options)


class _Kernel(_Helper):
    """A compiled function that Python calls."""

    def __init__(self, function: Callable[..., Any]) -> None:
        super().__init__(function)
        self._loaded: set[tuple[Any, ...]] = set()

    def __call__(self, *arguments: Any) -> Any:
        arguments = tuple(np.float32(one) if isinstance(one, float) else one for one in arguments)
        kinds = tuple(map(_kind, arguments))
        if kinds not in self._loaded:
            from numba import typeof

            self.load(tuple(map(typeof, arguments)))
            self._loaded.add(kinds)
        return self._dispatcher(*arguments)

    @cached_property
    def _dispatcher(self) -> Any:
        try:
            return self._jit(nogil=True, cache=True)
        except RuntimeError:  # no folder is writable
            return self._jit(nogil=True)

    def load(self, signature: str | tuple[Any, ...]) -> Any:
        """Load or compile the code for these argument types, in Numba's notation, and return it.

        One process at a time does so: Numba mixes up a function's files if two add to them at once.
        """
        from numba.core import sigutils

        from scenivid.machine.locks import hold

        types, _ = sigutils.normalize_signature(signature)
        with _COMPILING, contextlib.ExitStack() as stack:
            if (folder := self._dispatcher.stats.cache_path) is not None:
                with contextlib.suppress(OSError):
                    stack.enter_context(hold(Path(folder, f"kernel-{self.digest:08x}.lock"), wait=True))
            try:
                if not _load_without_compiler(self._dispatcher, types):
                    _announce(folder is not None)
                    for listener in compile_listeners if folder is not None else ():
                        listener(f"{self.__module__}.{self._function.__name__}")
                    self._dispatcher.compile(types)
            except (OSError, EOFError, UnpicklingError):  # a full disk, or a damaged cache
                with contextlib.suppress(OSError):
                    self._dispatcher.recompile()  # with nothing loaded, this only empties the cache
                self.__dict__["_dispatcher"] = self._jit(nogil=True)
                self._dispatcher.compile(types)
            return self._dispatcher.overloads[types]


class _Subroutine(_Helper):
    """A helper that has its own machine code and cache, and which kernels call by a symbol."""

    def __init__(self, function: Callable[..., Any], signature: str) -> None:
        super().__init__(function)
        self._signature, self._kernel = signature, _Kernel(function)

    @cached_property
    def digest(self) -> int:
        return zlib.crc32(self._signature.encode(), self._kernel.digest)

    @cached_property
    def compiled(self) -> Any:
        from llvmlite import binding
        from numba import types
        from numba.core import cgutils
        from numba.extending import intrinsic

        # Numba's own symbol differs between compilations, so a cached kernel couldn't refer to that.
        code, symbol = self._kernel.load(self._signature), f"scenivid_{self.digest:08x}"
        binding.add_symbol(symbol, code.library.get_pointer_to_function(code.fndesc.llvm_func_name))
        result, parameters, inlined = code.signature.return_type, code.signature.args, self._kernel.compiled

        def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
            convention, arguments = context.call_conv, cgutils.unpack_tuple(builder, values[0])
            if (kinds := signature.args[0].types) != parameters:
                other = inlined.overloads[kinds]
                context.add_linking_libs([other.library])
                return context.call_internal(builder, other.fndesc, other.signature, arguments)
            prototype = convention.get_function_type(result, parameters)
            function = cgutils.get_or_insert_function(builder.module, prototype, symbol)
            status, value = convention.call_function(builder, function, result, parameters, arguments)
            with cgutils.if_unlikely(builder, status.is_error):
                convention.return_status_propagate(builder, status)
            return value

        def declare(context: Any, *kinds: Any) -> Any:
            if kinds != parameters:
                inlined.compile(kinds)
            callee = inlined.overloads.get(kinds, code)
            return callee.signature.return_type(types.StarArgTuple.from_types(kinds)), generate

        return intrinsic(declare)


class _Generated(_Helper):
    """A helper whose body a function emits as LLVM instructions."""

    def __init__(self, emit: Callable[..., None], parameters: tuple[object, ...]) -> None:
        super().__init__(emit)
        self._parameters = parameters

    @cached_property
    def digest(self) -> int:
        return zlib.crc32(repr((_code_text(self._function.__code__), self._parameters)).encode())

    @cached_property
    def compiled(self) -> Any:
        from llvmlite import ir
        from numba import types
        from numba.core import cgutils
        from numba.extending import intrinsic

        def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
            data = context.make_array(signature.args[0])(context, builder, values[0]).data
            self._function(ir, cgutils, builder, data, values[1], *self._parameters)
            return context.get_dummy_value()

        return intrinsic(lambda context, array, number: (types.void(array, number), generate))


def _code_text(code: CodeType) -> object:
    """What a function and its nested functions do, without their addresses in memory."""
    constants = [_code_text(one) if isinstance(one, CodeType) else one for one in code.co_consts]
    return code.co_code, code.co_names, constants


def _load_without_compiler(dispatcher: Any, signature: tuple[Any, ...]) -> bool:
    """Load cached code; False if there is none.

    Numba's `compile` does that too, but first imports its whole library and SciPy, which more than doubles
    the loading time. This uses Numba's internals, and leaves the work to `compile` if they change.
    """
    try:
        from numba.core.compiler_lock import global_compiler_lock
        from numba.core.runtime.nrt import rtsys

        with global_compiler_lock:
            if signature not in dispatcher.overloads:
                rtsys.initialize(dispatcher.targetctx)
                compiled = _load_read_only(dispatcher, signature)
                compiled = compiled or dispatcher._cache._load_overload(signature, dispatcher.targetctx)
                if compiled is None:
                    return False
                dispatcher.add_overload(compiled)
    except (AttributeError, ImportError, TypeError):
        return False
    return True


def _load_read_only(dispatcher: Any, signature: tuple[Any, ...]) -> Any:
    """Load code from a read-only installation, whose cache Numba ignores; None if it has none."""
    from numba.core import caching

    if os.access(Path(dispatcher.py_func.__code__.co_filename).with_name("__pycache__"), os.W_OK):
        return None
    locator = type("Locator", (caching.InTreeCacheLocator,), {"ensure_cache_path": lambda self: None})
    storage = type("Storage", (caching.CompileResultCacheImpl,), {"_locator_classes": [locator]})
    reader = type("Reader", (caching.FunctionCache,), {"_impl_class": storage})
    try:
        return reader(dispatcher.py_func)._load_overload(signature, dispatcher.targetctx)
    except (OSError, EOFError, UnpicklingError, RuntimeError):  # a damaged cache, or no source file
        return None


@cache
def _own_digest() -> int:
    """A checksum of this file, which determines how every kernel is compiled."""
    source = Path(__file__)
    return zlib.crc32(source.read_bytes()) if source.is_file() else 0


def compiler_problem() -> str | None:
    """Why kernels can't be compiled, with the remedy; None if they can."""
    from numba.core import config

    if vars(config)["DISABLE_JIT"]:
        return "NUMBA_DISABLE_JIT is set, but scenivid needs compiled kernels: unset the variable"
    return None


def kernel(function: _Function) -> _Function:
    """Decorate a kernel. It takes positional arguments, and is compiled for each combination of types."""
    return cast(_Function, _Kernel(function))


def generated_kernel(emit: Callable[..., None], *parameters: object) -> Callable[..., None]:
    """Return a kernel of an array and an integer, whose body `emit` writes.

    Args:
        emit: takes the modules `llvmlite.ir` and `numba.core.cgutils`, a builder, a pointer to the array's
            data, the integer and `parameters`.
        parameters: values whose `repr` identifies the kernel in the cache.
    """
    names = globals() | {"_generated_body": _Generated(emit, parameters)}
    return _Kernel(FunctionType(_generated.__code__, names))


_generated_body: Callable[..., None]
"""Each generated kernel has its own."""


def _generated(array: Any, number: int) -> None:
    _generated_body(array, number)  # noqa: F821


def helper(function: _Function) -> _Function:
    """Decorate a function for use in kernels. Called from Python, it runs uncompiled."""
    return cast(_Function, _Helper(function))


def subroutine(signature: str) -> Callable[[_Function], _Function]:
    """Decorate a large helper that is called once per row. Inlining it would compile it again in each kernel.

    Args:
        signature: the usual types of its arguments, in Numba's notation. With others, it is inlined.
    """
    return lambda function: cast(Any, _Subroutine(function, signature))


def pixelwise(function: _Function) -> _Function:
    """Decorate a kernel that gets arrays of one shape, flattened and as float32, and returns another."""
    compiled = _Kernel(function)

    def call(*arguments: Any) -> Any:
        (shape,) = {one.shape for one in arguments if isinstance(one, np.ndarray)}
        flat = (
            np.require(one, np.float32, ["C", "W"]).reshape(-1) if isinstance(one, np.ndarray) else float(one)
            for one in arguments
        )
        return compiled(*flat).reshape(shape)

    return cast(_Function, update_wrapper(call, function))


@helper
def clamp(value: Any, low: Any, high: Any) -> Any:
    """Limit a number to a range."""
    return min(max(value, low), high)


@helper
def lerp(start: Any, end: Any, share: Any) -> Any:
    """Interpolate linearly: `start` at a share of 0, and `end` at 1."""
    return start + share * (end - start)


@helper
def ease(share: _Values) -> _Values:
    """The curve of every smoothstep, 3t² − 2t³, for a number, an array or a tensor in [0, 1]."""
    return share * share * (3.0 - 2.0 * share)  # type: ignore[no-any-return]


@helper
def exp(power: Any) -> Any:
    """The exponential function, which the C library can't vectorize. The relative error is 1e-5 up to ±8."""
    x = clamp(power, -32.0, 32.0) * (1 / 32)
    y = 1.0 + x * (1.0 + x * (1 / 2 + x * (1 / 6 + x * (1 / 24 + x * (1 / 120 + x * (1 / 720))))))
    for _ in range(5):
        y *= y
    return y


class _Lerp4(_Helper):
    @cached_property
    def compiled(self) -> Any:
        from llvmlite import ir
        from numba import types
        from numba.extending import intrinsic

        vector, lane, fused = ir.VectorType(ir.FloatType(), 4), ir.IntType(32), ("contract",)

        pixel_type = types.UniTuple(types.float32, 4)

        def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
            def interpolate(pointer: Any, axes: int) -> Any:
                if not axes:
                    return builder.load(builder.bitcast(pointer, vector.as_pointer()), align=4)
                step, share = (builder.extract_value(values[2], [axes - 1, part]) for part in (0, 1))
                start, end = (
                    interpolate(pointer, axes - 1),
                    interpolate(builder.gep(pointer, [step]), axes - 1),
                )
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
            return pixel_type(pixels, start, axes), generate

        return intrinsic(declare)


@_Lerp4
def lerp4(pixels: Any, start: int, axes: tuple[tuple[int, Any], ...]) -> Any:
    """Interpolate pixels of four channels in a flat, contiguous float32 array, bilinearly or trilinearly.

    The channels share a vector register. Numba vectorizes only along loops, which scattered reads prevent.

    Args:
        start: the offset of the first pixel.
        axes: for each axis, the offset from a pixel to the next, and the weight of that next one.
    """
    if not axes:
        return pixels[start : start + 4]
    step, share = axes[-1]
    return lerp(lerp4(pixels, start, axes[:-1]), lerp4(pixels, start + step, axes[:-1]), share)


def _for_numba(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(_for_numba, value))
    if isinstance(value, _Helper):
        return value.compiled
    return np.float32(value) if isinstance(value, float) else value


def _kind(value: Any) -> Any:
    """What Numba distinguishes in an argument."""
    if not isinstance(value, np.ndarray):
        return type(value)
    return value.dtype, value.ndim, value.flags.c_contiguous, value.flags.writeable


@cache
def _announce(is_cached: bool) -> None:
    outlook = (
        "later runs start at once" if is_cached else "set NUMBA_CACHE_DIR to a writable folder to keep them"
    )
    _log.info("Compiling kernels for this processor; %s", outlook, extra={"event": "begun"})

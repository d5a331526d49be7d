"""Kernels: loops over pixels that Numba compiles to vectorized machine code at their first call.

A kernel releases the GIL, and checks no bounds. In it, float literals, constants and arguments are float32,
which doubles the width of vectors; Numba would make them float64. Kernels may call `helper` functions.

Its arguments are arrays and numbers. Numba is imported at the first call, so `--help` doesn't wait for it.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Callable, Iterator
from functools import cache, cached_property, update_wrapper
from pathlib import Path
from types import CodeType, FunctionType
from typing import TYPE_CHECKING, Any, TypeVar, cast

import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.jit.signatures import Signature, kind_of
from scenivid.machine.compiled_cache import entry_name, file_checksum, kernel_cache

if TYPE_CHECKING:
    from scenivid.imaging.jit.dispatcher import CompiledFunction, GeneratedFunction

_Code = TypeVar("_Code", "CompiledFunction", "GeneratedFunction")
_Function = TypeVar("_Function", bound=Callable[..., Any])
_Values = TypeVar("_Values", bound=Any)
_COMPILER_FILES = ("kernels.py", "compiler.py", "dispatcher.py")
"""They determine how every kernel is compiled and stored."""
compile_listeners: list[Callable[[str], None]] = []
"""Each is called with the full name of a kernel before that is compiled into the cache."""
source_checksum = cache(file_checksum)
"""Identifies a module that determines kernels. A run asks about the same few for each of them."""
_LOADING = threading.RLock()
_log = logging.getLogger(__name__)


class _Helper:
    """A function that Numba compiles."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = cast(FunctionType, update_wrapper(self, function).__wrapped__)

    def __call__(self, *arguments: Any) -> Any:
        return self._function(*arguments)

    @cached_property
    def digest(self) -> str:
        """A hash of the code and of all that it uses."""
        return entry_name(_describe((self._function.__code__, *self._globals().values())))

    @cached_property
    def compiled(self) -> Any:
        """What Numba calls in this function's place."""
        from scenivid.imaging.jit.compiler import inline

        return inline(self._translate())

    def link(self) -> None:
        """Load the subroutines that this function needs."""
        for value in self._globals().values():
            if isinstance(value, _Helper):
                value.link()

    def _globals(self) -> dict[str, Any]:
        known = self._function.__globals__
        return {
            name: known[name]
            for name in self._function.__code__.co_names
            if known.get(name, self) is not self
        }

    def _translate(self) -> FunctionType:
        """The function with float32 constants, and with what Numba calls in place of its helpers."""
        from scenivid.imaging.jit.compiler import extremum

        code = self._function.__code__
        names = {"min": extremum("<"), "max": extremum(">")}
        names |= {name: _for_numba(value) for name, value in self._globals().items()}
        names["__name__"] = self._function.__module__
        return FunctionType(code.replace(co_consts=_for_numba(code.co_consts)), names)


class _Kernel(_Helper):
    """A compiled function that Python calls."""

    def __init__(self, function: Callable[..., Any]) -> None:
        super().__init__(function)
        self._loaded: dict[Signature, CompiledFunction] = {}

    def __call__(self, *arguments: Any) -> Any:
        kinds = tuple(map(kind_of, arguments))
        return (self._loaded.get(kinds) or self.load(kinds)).call(*arguments)

    def load(self, signature: Signature) -> CompiledFunction:
        """Load or compile the code for these argument types."""
        with _LOADING:
            if signature not in self._loaded:
                self.link()
                self._loaded[signature] = self._load_or_compile(signature)
            return self._loaded[signature]

    def _load_or_compile(self, signature: Signature) -> CompiledFunction:
        from scenivid.imaging.jit.dispatcher import CompiledFunction

        def build(name: str, entry: bytes | None) -> CompiledFunction:
            function = self._translate()
            function.__qualname__ += f"_{name}"  # for a unique symbol
            return CompiledFunction(function, signature, entry)

        place = self.__module__, self._function.__name__  # Numba imports the module when it loads the code
        return _load_cached((place, self.digest, signature), build, self._report)

    def _report(self, is_kept: bool) -> None:
        _announce(is_kept)
        for listener in compile_listeners if is_kept else ():
            listener(f"{self.__module__}.{self._function.__name__}")


class _Subroutine(_Helper):
    """A helper that has its own machine code, and which kernels call by a symbol."""

    def __init__(self, function: Callable[..., Any], signature: str) -> None:
        super().__init__(function)
        self._signature = signature
        self._kernel = _Kernel(function)

    @cached_property
    def digest(self) -> str:
        return entry_name(self._signature, self._kernel.digest)

    @cached_property
    def compiled(self) -> Any:
        from scenivid.imaging.jit.compiler import call_by_symbol

        callee = self._kernel.load(self._signature)
        return call_by_symbol(self._symbol, self._signature, callee.return_type, self._kernel.compiled)

    def link(self) -> None:
        from llvmlite import binding

        binding.add_symbol(self._symbol, self._kernel.load(self._signature).address)

    @property
    def _symbol(self) -> str:
        """Numba's own symbol differs between compilations, so a cached kernel couldn't refer to that."""
        return f"scenivid_{self.digest}"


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
    """Load or compile a kernel of unsigned integers, whose body `emit` writes.

    Args:
        emit: takes the modules `llvmlite.ir` and `numba.core.cgutils`, a builder, a pointer to the integers,
            and `parameters`.
        parameters: values whose `repr` identifies the kernel in the cache, together with the file of `emit`.
    """
    from scenivid.imaging.jit.dispatcher import GeneratedFunction

    def build(name: str, entry: bytes | None) -> GeneratedFunction:
        return GeneratedFunction(f"scenivid_{name}", lambda *tools: emit(*tools, *parameters), entry)

    identity = source_checksum(emit.__code__.co_filename), emit.__name__, parameters
    return _load_cached(identity, build, lambda is_kept: None)  # too quick for a message or for workers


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
        from scenivid.imaging.jit.compiler import vector_lerp4

        return vector_lerp4()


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


def _load_cached(
    identity: object, build: Callable[[str, bytes | None], _Code], report: Callable[[bool], None]
) -> _Code:
    """Load a kernel from the cache, or compile it into that.

    Args:
        build: takes the name of the entry, and its content or None.
        report: is called before compiling, with whether the result can be kept.
    """
    from scenivid.imaging.jit.dispatcher import describe_compiler

    if problem := compiler_problem():
        raise ConfigError(problem)
    name = entry_name(describe_compiler(), _own_digest(), identity)
    stored = kernel_cache()
    with _LOADING, contextlib.ExitStack() as stack:
        if (entry := stored.read(name)) is None:
            is_kept = stack.enter_context(_compiling(name))
            if (entry := stored.read(name)) is None:
                report(is_kept)
        code = build(name, entry)
        if entry is None:
            stored.write(name, code.serialize())
    return code


@contextlib.contextmanager
def _compiling(name: str) -> Iterator[bool]:
    """Wait for any other process that compiles this entry, and yield whether the cache is writable."""
    from scenivid.machine.locks import hold

    with contextlib.ExitStack() as stack:
        if (folder := kernel_cache().find_writable_folder()) is not None:
            with contextlib.suppress(OSError):
                stack.enter_context(hold(folder / f"{name}.lock", wait=True))
        yield folder is not None


def _for_numba(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(_for_numba, value))
    if isinstance(value, _Helper):
        return value.compiled
    return np.float32(value) if isinstance(value, float) else value


def _describe(value: Any) -> object:
    """What the compiler sees of code, a constant or a global, with the same `repr` in every process."""
    if isinstance(value, tuple):
        return [_describe(one) for one in value]
    if isinstance(value, CodeType):
        return value.co_argcount, value.co_code, value.co_names, _describe(value.co_consts)
    if isinstance(value, np.ndarray):
        return value.dtype, value.tolist()
    return value.digest if isinstance(value, _Helper) else getattr(value, "__name__", value)


@cache
def _own_digest() -> list[int]:
    return [file_checksum(Path(__file__).with_name(name)) for name in _COMPILER_FILES]


@cache
def _announce(is_cached: bool) -> None:
    outlook = (
        "each is compiled only once" if is_cached else "set NUMBA_CACHE_DIR to a writable folder to keep them"
    )
    _log.info("Compiling kernels for this processor; %s", outlook, extra={"event": "begun"})

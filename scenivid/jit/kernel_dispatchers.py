"""Runs kernels through Numba's own dispatchers and cache, wherever `machine_code` isn't known to work."""

# mypy: allow-untyped-calls
from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from pickle import UnpicklingError
from types import FunctionType
from typing import Any

import numba
import numpy as np
from llvmlite import ir
from numba.core import cgutils
from numba.extending import intrinsic

from scenivid.jit.kernel_calls import Signature
from scenivid.jit.kernel_compiler import OPTIONS, parameter_types, to_kind


class DispatchedFunction:
    """The counterpart of `kernel_calls.NativeFunction`.

    Args:
        name: identifies the code in the cache. Numba itself notices changes only in the function's own file.
        announce: is called before compiling, with whether the result can be cached.
    """

    def __init__(
        self, function: FunctionType, signature: Signature, name: str, announce: Callable[[bool], None]
    ) -> None:
        function.__qualname__ += f"_{name}"
        parameters = parameter_types(signature)
        uncached: Any = numba.njit(function, nogil=True, **OPTIONS)
        dispatcher = uncached
        with suppress(RuntimeError):  # no folder is writable
            dispatcher = numba.njit(function, nogil=True, cache=True, **OPTIONS)
        try:
            if not _load_without_compiler(dispatcher, parameters):
                announce(dispatcher is not uncached)
                dispatcher.compile(parameters)
        except (OSError, EOFError, UnpicklingError):  # a full disk, or a damaged cache
            with suppress(OSError):
                dispatcher.recompile()  # with nothing loaded, this only empties the cache
            dispatcher = uncached
            dispatcher.compile(parameters)
        dispatcher.disable_compile()  # or it would compile again for an array in Fortran order
        compiled = dispatcher.overloads[parameters]
        self.address = compiled.library.get_pointer_to_function(compiled.fndesc.llvm_func_name)
        self.result = to_kind(compiled.signature.return_type)
        self._dispatcher = dispatcher

    def __call__(self, *arguments: Any) -> Any:
        return self._dispatcher(*(np.float32(one) if isinstance(one, float) else one for one in arguments))


def wrap_emitter(emit: Callable[..., None], parameters: Sequence[object]) -> FunctionType:
    """Return a function that Numba compiles to a `kernels.generated_kernel`."""

    def generate(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        data = context.make_array(signature.args[0])(context, builder, values[0]).data
        emit(ir, cgutils, builder, data, values[1], *parameters)
        return context.get_dummy_value()

    body = intrinsic(lambda context, array, number: (numba.void(array, number), generate))
    return FunctionType(_generated.__code__.replace(co_filename=__file__), globals() | {"_body": body})


_body: Callable[..., None]
"""Each generated kernel has its own."""


def _generated(array: Any, number: int) -> None:
    _body(array, number)  # noqa: F821


def _load_without_compiler(dispatcher: Any, parameters: tuple[Any, ...]) -> bool:
    """Load cached code; False if there is none.

    Numba's `compile` does that too, but first imports its whole library and SciPy, which more than doubles
    the loading time. This uses Numba's internals, and leaves the work to `compile` if they change.
    """
    with suppress(AttributeError, ImportError, TypeError):
        from numba.core.compiler_lock import global_compiler_lock
        from numba.core.runtime.nrt import rtsys

        with global_compiler_lock:
            rtsys.initialize(dispatcher.targetctx)
            if compiled := dispatcher._cache._load_overload(parameters, dispatcher.targetctx):
                dispatcher.add_overload(compiled)
    return parameters in dispatcher.overloads

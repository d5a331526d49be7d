"""Compiles kernels to entries of `machine.compiled_cache`, and loads them from those.

Numba's own cache has no checksums, and damaged machine code crashes the process. It also writes into the
installation, where its files outlive an uninstall. Only its serialization is therefore used.
"""

# mypy: allow-untyped-calls
from __future__ import annotations

import ctypes
import os
import struct
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from types import FunctionType
from typing import Any

import numba
from llvmlite import binding, ir
from numba.core import cgutils, fastmathpass, serialize
from numba.core.compiler import CompileResult
from numba.core.compiler_lock import global_compiler_lock
from numba.core.cpu_options import FastMathOptions
from numba.core.registry import cpu_target
from numba.core.runtime import rtsys

from scenivid.imaging.jit.compiler import OPTIONS, parameter_types
from scenivid.imaging.jit.signatures import Signature

_RUNTIME_OPTIONS = ("NUMBA_CACHE_DIR", "NUMBA_NUM_THREADS")
"""They don't affect the code."""
_TABLE_FUNCTION = ctypes.CFUNCTYPE(None, ctypes.c_char_p)


class CompiledFunction:
    """A function's machine code for one signature. `call` releases the GIL, and converts floats to float32.

    Args:
        entry: what `serialize` returned after an earlier compilation; None to compile.
    """

    def __init__(self, function: FunctionType, signature: Signature, entry: bytes | None) -> None:
        self.call: Any = numba.njit(function, nogil=True, **OPTIONS)
        with global_compiler_lock:
            if entry is None:
                self.call.compile(parameter_types(signature))
            else:
                rtsys.initialize(self.call.targetctx)  # the allocator of arrays
                self.call.add_overload(CompileResult._rebuild(self.call.targetctx, *serialize.loads(entry)))
        self.call.disable_compile()  # or it would compile again for an array in Fortran order
        (self._result,) = self.call.overloads.values()
        self.address: int = self._result.library.get_pointer_to_function(self._result.fndesc.llvm_func_name)
        self.return_type = self._result.signature.return_type

    def serialize(self) -> bytes:
        assert not self._result.library.has_dynamic_globals, "a kernel holds an address of this process"
        return bytes(serialize.dumps(self._result._reduce()))


class GeneratedFunction:
    """The machine code of a `kernels.generated_kernel`. A call releases the GIL.

    It is a C function, since Numba's wrapper for Python takes longer to compile than most of these bodies.
    An entry is a plain object file, since loading one of Numba's libraries also parses its bitcode.
    """

    def __init__(self, symbol: str, emit: Callable[..., None], entry: bytes | None) -> None:
        with global_compiler_lock:
            self._object_code = _compile_object(_emit_module(symbol, emit)) if entry is None else entry
            engine = _object_engine()
            engine.add_object_file(binding.ObjectFileRef.from_data(self._object_code))
            engine.finalize_object()
            self._function = _TABLE_FUNCTION(engine.get_function_address(symbol))

    def __call__(self, *integers: int) -> None:
        self._function(struct.pack(f"{len(integers)}N", *integers))

    def serialize(self) -> bytes:
        return self._object_code


def describe_compiler() -> object:
    """What determines machine code besides its source: the compilers, their options and the processor."""
    options = sorted(
        name for name in os.environ if name.startswith("NUMBA_") and name not in _RUNTIME_OPTIONS
    )
    versions = sys.implementation.cache_tag, numba.__version__, binding.llvm_version_info
    return versions, _describe_host(), {name: os.environ[name] for name in options}


@cache
def _describe_host() -> tuple[str, str, str]:
    """The target triple, the processor's name and its features."""
    features = ""
    with suppress(RuntimeError):  # LLVM can't list them on every system
        features = binding.get_host_cpu_features().flatten()
    return binding.get_process_triple(), binding.get_host_cpu_name(), features


@cache
def _target_machine() -> Any:
    """The processor for which Numba compiles, which its environment variables can change."""
    codegen = cpu_target.target_context.codegen()  # it initializes LLVM, and registers the math functions
    triple, processor, features = codegen.magic_tuple()
    return binding.Target.from_triple(triple).create_target_machine(processor, features, opt=3, jit=True)


@cache
def _object_engine() -> Any:
    """Links object files into this process. It is never freed, since it owns their memory."""
    machine = _target_machine()
    return binding.create_mcjit_compiler(binding.parse_assembly(""), machine)


def _compile_object(source: ir.Module) -> bytes:
    """Optimize the function and then the module, as Numba does. The passes determine the order of sums."""
    machine = _target_machine()
    options = binding.create_pipeline_tuning_options(speed_level=3)
    options.loop_vectorization = False  # the code has explicit vectors
    with binding.parse_assembly(str(source)) as module:
        module.verify()
        passes = binding.create_pass_builder(machine, options)
        passes.getFunctionPassManager().run(module.get_function(source.name), passes)
        passes = binding.create_pass_builder(machine, options)
        passes.getModulePassManager().run(module, passes)
        return bytes(machine.emit_object(module))


def _emit_module(symbol: str, emit: Callable[..., None]) -> ir.Module:
    module = ir.Module(symbol)
    module.triple = binding.get_process_triple()
    module.data_layout = str(_target_machine().target_data)
    function = ir.Function(module, ir.FunctionType(ir.VoidType(), [cgutils.intp_t.as_pointer()]), symbol)
    function.attributes.add("nounwind")
    builder = ir.IRBuilder(function.append_basic_block())
    emit(ir, cgutils, builder, *function.args)
    builder.ret_void()
    fastmathpass.rewrite_module(module, FastMathOptions(OPTIONS["fastmath"]))
    return module

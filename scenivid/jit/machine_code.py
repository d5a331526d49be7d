"""Loads object code into this process with LLVM, and links it with Numba's C runtime.

That doesn't import Numba's Python package, which would be a large part of a short run. It relies on Numba's
internals, so it is used only where it has been tested.
"""

from __future__ import annotations

import os
import platform
import re
import sys
from collections.abc import Collection
from functools import cache
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import find_spec, module_from_spec
from pathlib import Path
from typing import Any

from llvmlite import binding

from scenivid.machine.compiled_cache import file_checksum

_OPTIMIZATION = 2
"""LLVM's level for `compile_ir`, as in -O2."""
_TESTED_NUMBA = range(62, 69)
"""Minor versions, 0.62 to 0.68. Extend it once tests/machine and tests/imaging pass with a newer one."""
_RUNTIME_OPTIONS = ("NUMBA_CACHE_DIR", "NUMBA_NUM_THREADS")
"""They don't affect the code."""
_engines: list[Any] = []
"""Each holds the code of one function, for the life of the process."""


@cache
def is_supported() -> bool:
    """Whether this is Linux on x86-64, with a tested version of Numba that is laid out as in its wheel."""
    if (sys.platform, platform.machine()) != ("linux", "x86_64") or getattr(sys, "frozen", False):
        return False
    file = _find_numba() / "_version.py"
    found = re.search(r'"version": "0\.(\d+)\.', file.read_text("utf-8")) if file.is_file() else None
    return found is not None and int(found[1]) in _TESTED_NUMBA


def describe_compiler() -> object:
    """All that determines object code, besides its source: the compilers, their options and the processor."""
    options = sorted(
        name for name in os.environ if name.startswith("NUMBA_") and name not in _RUNTIME_OPTIONS
    )
    return _describe_versions(), _describe_host(), {name: os.environ[name] for name in options}


def compile_ir(source: str) -> bytes:
    """Compile a module in LLVM's intermediate representation (IR) to object code."""
    machine = _create_target_machine()
    module = _parse(source, machine)
    module.verify()
    passes = binding.create_pass_builder(machine, binding.create_pipeline_tuning_options(_OPTIMIZATION))
    passes.getModulePassManager().run(module, passes)
    objects: list[bytes] = []
    with binding.create_mcjit_compiler(module, machine) as engine:
        engine.set_object_cache(lambda _, code: objects.append(code))
        engine.finalize_object()
    return objects[0]


def load_object(code: bytes, symbol: str, imports: Collection[str]) -> int:
    """Load object code that uses the external symbols `imports`, and return the address of `symbol`."""
    memory_runtime()
    machine = _create_target_machine()
    engine = binding.create_mcjit_compiler(_parse("", machine), machine)
    if missing := [name for name in imports if not binding.address_of_symbol(name)]:
        raise ImportError(f"{symbol} needs {', '.join(missing)}")  # LLVM would abort the process
    engine.set_object_cache(getbuffer_func=lambda _: code)
    engine.finalize_object()
    _engines.append(engine)
    return int(engine.get_function_address(symbol))


@cache
def memory_runtime() -> Any:
    """Numba's C module that allocates arrays and counts their references. This defines its symbols."""
    runtime = _import_extension("numba.core.runtime._nrt_python")
    runtime.memsys_use_cpython_allocator()  # as Numba does when it is imported later
    for prefix, module in ("NRT_", runtime), ("numba_", _import_extension("numba._helperlib")):
        for name, address in module.c_helpers.items():
            binding.add_symbol(prefix + name, address)
    return runtime


def _import_extension(name: str) -> Any:
    """Import a C module of Numba, if possible without its parent packages."""
    spec = PathFinder.find_spec(name, [str(_find_numba().joinpath(*name.split(".")[1:-1]))])
    if "numba" in sys.modules or spec is None or spec.loader is None:
        return import_module(name)
    module = sys.modules[name] = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _find_numba() -> Path:
    spec = find_spec("numba")
    if spec is None or spec.origin is None:
        raise ModuleNotFoundError("No module named 'numba'", name="numba")
    return Path(spec.origin).parent


@cache
def _describe_versions() -> object:
    return (
        sys.implementation.cache_tag,
        file_checksum(_find_numba() / "_version.py"),
        binding.llvm_version_info,
    )


@cache
def _describe_host() -> tuple[str, str, str]:
    """The target triple, the processor's name and its features."""
    try:
        features = binding.get_host_cpu_features().flatten()
    except RuntimeError:  # LLVM can't list them on every system
        features = ""
    return binding.get_process_triple(), binding.get_host_cpu_name(), features


def _create_target_machine() -> Any:
    binding.initialize_native_target()
    binding.initialize_native_asmprinter()
    triple, processor, features = _describe_host()
    target = binding.Target.from_triple(triple)
    return target.create_target_machine(processor, features, _OPTIMIZATION, "static", jit=True)


def _parse(source: str, machine: Any) -> Any:
    module = binding.parse_assembly(source)
    module.triple = binding.get_process_triple()
    module.data_layout = str(machine.target_data)
    return module

"""Compiles, loads and calls a kernel with Numba's dispatcher.

Numba's cache has no checksums, and damaged machine code crashes the process. It also writes into the
installation, where its files outlive an uninstall. Numba therefore gets a temporary folder, whose files are
one entry of `machine.compiled_cache`.
"""

# mypy: allow-untyped-calls
from __future__ import annotations

import io
import os
import shutil
import sys
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import FunctionType
from typing import Any
from zipfile import ZipFile

import numba
from llvmlite import binding

from scenivid.imaging.jit.compiler import OPTIONS, parameter_types
from scenivid.imaging.jit.signatures import Signature

_RUNTIME_OPTIONS = ("NUMBA_CACHE_DIR", "NUMBA_NUM_THREADS")
"""They don't affect the code."""


class CompiledFunction:
    """A function's machine code for one signature. `call` releases the GIL, and converts floats to float32.

    Args:
        entry: the `new_entry` of an earlier compilation; None to compile.
    """

    def __init__(self, function: FunctionType, signature: Signature, entry: bytes | None) -> None:
        parameters = parameter_types(signature)
        self.new_entry: bytes | None = None
        """What to store in the cache, if the function was compiled rather than loaded."""
        try:
            with _temporary_folder(entry) as folder:
                self.call = _create_caching_dispatcher(function, folder)
                self.call.compile(parameters)
                if self.call.stats.cache_misses:
                    self.new_entry = _pack(folder)
        except OSError:  # the temporary folder is full or read-only
            self.call = numba.njit(function, nogil=True, **OPTIONS)
            self.call.compile(parameters)
        self.call.disable_compile()  # or it would compile again for an array in Fortran order
        compiled = self.call.overloads[parameters]
        self.address: int = compiled.library.get_pointer_to_function(compiled.fndesc.llvm_func_name)
        self.return_type = compiled.signature.return_type


@dataclass(frozen=True)
class CacheLocator:
    """Tells Numba where a function is cached; see NUMBA_CACHE_LOCATOR_CLASSES in its manual.

    The name of the entry identifies the source, so the file's time and the line number are left out.
    """

    folder: Path

    @classmethod
    def from_function(cls, function: Any, _file: str) -> CacheLocator:
        return cls(function.cache_folder)

    def ensure_cache_path(self) -> None:
        self.folder.mkdir(mode=0o700, exist_ok=True)

    def get_cache_path(self) -> str:
        return str(self.folder)

    def get_source_stamp(self) -> None:
        return None

    def get_disambiguator(self) -> str:
        return "0"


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


def _create_caching_dispatcher(function: FunctionType, folder: Path) -> Any:
    vars(function)["cache_folder"] = folder
    config: Any = numba.config
    default = config.CACHE_LOCATOR_CLASSES
    config.CACHE_LOCATOR_CLASSES = f"{__name__}.{CacheLocator.__name__}"
    try:
        return numba.njit(function, nogil=True, cache=True, **OPTIONS)
    finally:
        config.CACHE_LOCATOR_CLASSES = default  # a host application may use Numba too


@contextmanager
def _temporary_folder(entry: bytes | None) -> Iterator[Path]:
    """Unpack an entry. Without one, Numba creates the folder last, so a killed worker leaves none behind."""
    folder = Path(tempfile.gettempdir(), f"scenivid-{uuid.uuid4().hex}")
    try:
        if entry is not None:
            folder.mkdir(mode=0o700)
            with ZipFile(io.BytesIO(entry)) as archive:
                archive.extractall(folder)
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _pack(folder: Path) -> bytes:
    with ZipFile(content := io.BytesIO(), "w") as archive:
        for file in folder.iterdir():
            archive.write(file, file.name)
    return content.getvalue()

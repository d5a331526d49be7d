"""Ties what is cached about a source to its content: its analysis, its cuts and its mattes."""

from __future__ import annotations

import functools
from contextlib import AbstractContextManager, nullcontext, suppress
from pathlib import Path
from typing import Any

from scenivid.engine.resume.fingerprint import DRAWING_VERSION
from scenivid.engine.resume.states import deserialize, serialize
from scenivid.machine.compiled_cache import analysis_cache, cut_cache, entry_name, matte_cache
from scenivid.machine.file_version import file_version
from scenivid.machine.result_store import ResultStore
from scenivid.perception.recall import active_store, use_store
from scenivid.video.container import is_pipe
from scenivid.video.digests import identify_input


def reuse_analysis(source: Path) -> AbstractContextManager[None]:
    """Within this block, the networks of perception see each image of a file only once, in any process."""
    if is_pipe(source):
        return nullcontext()
    return use_store(ResultStore(lambda: f"{cache_prefix(source)}{DRAWING_VERSION}.sqlite"))


def load_value(name: str) -> Any:
    """What `save_value` has stored in the open store; None if it has nothing."""
    store = active_store()
    content = store and store.read(_find_key(name))
    return deserialize(content) if content else None


def save_value(name: str, value: object) -> None:
    if store := active_store():
        store.write(_find_key(name), serialize(value))


def cache_prefix(source: Path) -> str:
    """The beginning of the names of a source's entries. Raises `OSError` if it can't be read."""
    return f"{entry_name(identify_input(source))}-"


def forget_source(source: Path) -> None:
    """Delete all of them. The source must still exist."""
    with suppress(OSError):
        prefix = cache_prefix(source)
        for cache in analysis_cache(), cut_cache(), matte_cache():
            cache.delete(prefix)


def _find_key(name: str) -> bytes:
    return entry_name(name, _identify_code()).encode()


@functools.cache
def _identify_code() -> str:
    """Unlike a network's result, a stored value depends on much of the package and on its weights."""
    package = Path(__file__).parents[2]
    files = sorted(file for file in package.rglob("*") if file.suffix in (".py", ".safetensors"))
    return entry_name([file_version(file) for file in files])

"""Ties what is cached about a source to its content: the results of the networks, its cuts and its mattes."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext, suppress
from pathlib import Path

from scenivid.engine.resume.fingerprint import DRAWING_VERSION
from scenivid.machine.compiled_cache import analysis_cache, cut_cache, entry_name, matte_cache
from scenivid.machine.result_store import ResultStore
from scenivid.perception.recall import use_store
from scenivid.video.container import is_pipe
from scenivid.video.digests import identify_input


def reuse_analysis(source: Path) -> AbstractContextManager[None]:
    """Within this block, the networks of perception see each image of a file only once, in any process."""
    if is_pipe(source):
        return nullcontext()
    return use_store(ResultStore(lambda: f"{cache_prefix(source)}{DRAWING_VERSION}.sqlite"))


def cache_prefix(source: Path) -> str:
    """The beginning of the names of a source's entries. Raises `OSError` if it can't be read."""
    return f"{entry_name(identify_input(source))}-"


def forget_source(source: Path) -> None:
    """Delete all of them. The source must still exist."""
    with suppress(OSError):
        prefix = cache_prefix(source)
        for cache in analysis_cache(), cut_cache(), matte_cache():
            cache.delete(prefix)

"""Tells `scenivid cache clear` that a render is running, in any process."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from scenivid.errors import ScenividError
from scenivid.machine import locks
from scenivid.machine.paths import cache_dir


@contextmanager
def use_cache() -> Iterator[None]:
    """Protect the tracked keyframes and the downloads, which a render reads late and can't do without."""
    with ExitStack() as stack:
        with suppress(OSError, ScenividError):  # such a cache can't be cleared either
            stack.enter_context(locks.hold(_lock_folder() / f"{uuid.uuid4().hex}.lock", wait=True))
        yield


def is_cache_in_use() -> bool:
    """Whether any process is within `use_cache`. The locks of killed ones are removed."""
    for lock in _lock_folder().glob("*.lock"):
        with suppress(OSError), locks.hold(lock) as is_free:
            if not is_free:
                return True
    return False


def _lock_folder() -> Path:
    return cache_dir() / "compiled" / "locks"

"""Keeps the results of networks for one source in an SQLite file, which several processes may share.

A result that is damaged, locked or can't be written counts as missing, which costs only time.
"""

from __future__ import annotations

import os
import sqlite3
import threading
import zlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any

from scenivid.errors import ScenividError
from scenivid.machine.compiled_cache import CompiledCache, analysis_cache

_PAGE_BYTES = 4096
_LOCK_WAIT_S = 0.2
"""Longer than another process takes to write a result, and about as long as computing the slowest."""
_DAMAGED = sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_ERROR


class ResultStore:
    """It opens its file at the first use. Calls may be concurrent, and find nothing after `close`.

    A source that would exceed the cache's limit keeps what was stored first.
    """

    def __init__(self, find_name: Callable[[], str]) -> None:
        """`find_name` returns the name of the file, or raises `OSError`."""
        self._find_name = find_name
        self._path: Path | None = None
        self._connection: sqlite3.Connection | None = None
        self._may_open = True
        self._lock = threading.Lock()

    @cached_property
    def _cache(self) -> CompiledCache:
        return analysis_cache()

    def read(self, key: bytes) -> bytes | None:
        """What was written under a key; None unless it is intact."""
        for (compressed,) in self._execute("SELECT content FROM results WHERE key = ?", [key]):
            with suppress(zlib.error, TypeError):  # zlib verifies a checksum
                content = zlib.decompress(compressed)
                if content.startswith(key):
                    return content[len(key) :]
        return None

    def write(self, key: bytes, content: bytes) -> None:
        """Store a result if that is possible."""
        self._execute("REPLACE INTO results VALUES (?, ?)", [key, zlib.compress(key + content, 1)])

    def close(self) -> None:
        """Close the file, and remove those of other sources if the cache has become too large.

        The file of a source that was replaced or deleted meanwhile is removed too.
        """
        with self._lock:
            self._may_open = False
            if self._connection is not None and not self._is_source_unchanged():
                self._discard()
            if self._connection is not None:
                self._connection.close()
                self._connection = None
                self._cache.trim()

    def _is_source_unchanged(self) -> bool:
        with suppress(OSError):
            return self._path is not None and self._path.name == self._find_name()
        return False

    def _execute(self, statement: str, values: Sequence[bytes]) -> list[Any]:
        with self._lock:
            try:
                if self._may_open:
                    self._may_open = False
                    self._open()
                return self._connection.execute(statement, values).fetchall() if self._connection else []
            except sqlite3.Error as error:
                if getattr(error, "sqlite_errorcode", None) in _DAMAGED:
                    self._discard()
            except (OSError, ScenividError):
                pass
            return []

    def _open(self) -> None:
        if (folder := self._cache.find_writable_folder()) is None:
            return
        self._path = folder / self._find_name()
        self._connection = sqlite3.connect(self._path, _LOCK_WAIT_S, check_same_thread=False)
        self._connection.isolation_level = None
        self._connection.executescript(
            "PRAGMA synchronous = OFF;"  # a crash can only damage the file, which is then replaced
            "PRAGMA journal_mode = MEMORY;"
            f"PRAGMA max_page_count = {self._cache.max_bytes // _PAGE_BYTES};"
            "CREATE TABLE IF NOT EXISTS results (key BLOB PRIMARY KEY, content BLOB);"
        )
        os.utime(self._path)

    def _discard(self) -> None:
        """Delete the file, so that the next run begins another."""
        if self._connection is not None and self._path is not None:
            self._connection.close()
            self._connection = None
            with suppress(OSError):
                self._path.unlink()

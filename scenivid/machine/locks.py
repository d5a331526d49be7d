"""File locks between processes, for downloads and for the jobs of a batch."""

from __future__ import annotations

import errno
import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

import filelock

from scenivid.machine import atomic

_NO_LOCKS = {errno.ENOLCK, errno.ENOSYS, errno.ENOTSUP, errno.EOPNOTSUPP}
"""Errors of file systems that have no locks."""
_RETRIES = 10
"""Retries for a lock file that another machine keeps deleting (NFS reports a stale handle)."""


@contextmanager
def hold(path: Path, wait: bool = False) -> Iterator[bool]:
    """Hold the lock file `path` inside `with`; it is removed afterwards, and a crash releases it too.

    Yields False at once if another process holds it and `wait` is off. On a file system without locks, every
    process gets True.

    Raises:
        OSError: the lock file can't be created.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    lock = _lock(path, wait)
    acquired = _acquire(lock)
    removes = acquired and sys.platform != "win32"  # there, `release` removes the file
    try:
        if removes:
            atomic.remove_at_exit(path)  # after Ctrl-C, a thread that is still busy never reaches `finally`
        with nullcontext() if removes else atomic.call_at_exit(lock.release):
            yield acquired
    finally:
        if removes:
            atomic.discard(path)  # before the release: filelock never locks an unlinked file
        lock.release()


def _acquire(lock: filelock.BaseFileLock, retries: int = _RETRIES) -> bool:
    try:
        lock.acquire()
    except filelock.Timeout:
        return False
    except OSError as exc:
        # NFS reports ESTALE if the previous holder, on another machine, has just removed the file.
        if exc.errno == errno.ESTALE and retries:
            return _acquire(lock, retries - 1)
        if exc.errno not in _NO_LOCKS:
            raise
    return True


def _lock(path: Path, wait: bool) -> filelock.BaseFileLock:
    if sys.platform == "win32":
        return filelock.WindowsFileLock(path, blocking=wait, thread_local=False)
    # A soft lock, which is just a file's existence, would outlive a crash on another machine.
    return filelock.UnixFileLock(path, blocking=wait, thread_local=False, fallback_to_soft=False)

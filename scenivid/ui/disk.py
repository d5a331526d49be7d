"""Measures and frees the disk space that users' files take."""

from __future__ import annotations

import re
import shutil
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from scenivid.ui import saved_styles
from scenivid.ui.storage import UPLOAD, Storage, delete_upload, folder_size
from scenivid.ui.work.queue import Queue

_CLEANUP_INTERVAL_S = 600.0


@dataclass(frozen=True)
class Usage:
    """Disk usage in bytes."""

    jobs: int
    """Results, and the finished segments of stopped jobs."""
    uploads: int
    spare: int
    """Bytes that can be freed: removed jobs, and uploads that no job uses."""
    free: int
    """Free bytes on the disk."""


def in_use(storage: Storage, queue: Queue) -> set[Path]:
    """Return the files that jobs and saved styles need, including those that can't be loaded."""
    used = queue.files()
    for user in storage.users():
        for record in (*saved_styles.upload_records(storage, user), *queue.jobs.unreadable):
            with suppress(OSError):  # it has just been deleted
                for upload_id in re.findall(rf"{UPLOAD}(\w+)", record.read_text("utf-8", "replace")):
                    used.update(storage.uploads(user).glob(f"{upload_id}/*"))
    return used


def usage(storage: Storage, queue: Queue, user: str) -> Usage:
    """Disk usage of a user's files."""
    removed = sum(folder_size(queue.jobs.folder(job)) for job in queue.removed(user))
    unused = sum(map(folder_size, storage.unused(user, in_use(storage, queue))))
    folder = storage.uploads(user)
    free = shutil.disk_usage(folder).free
    return Usage(folder_size(storage.jobs(user)), folder_size(folder), removed + unused, free)


def free_space(storage: Storage, queue: Queue, user: str, keep: list[str]) -> Usage:
    """Delete a user's removed jobs and styles for good, and the unused uploads that `keep` doesn't name."""
    queue.purge(user)
    saved_styles.purge(storage, user)
    keep_ids = {name.removeprefix(UPLOAD) for name in keep}
    for folder in storage.unused(user, in_use(storage, queue)):
        if folder.name not in keep_ids:
            delete_upload(folder)
    return usage(storage, queue, user)


class Housekeeping:
    """A thread that deletes expired jobs and uploads, at start-up and then periodically."""

    def __init__(self, storage: Storage, queue: Queue, on_deleted: Callable[[], None] = lambda: None) -> None:
        """`on_deleted` is called after each clean-up."""
        self._storage, self._queue = storage, queue
        self._on_deleted = on_deleted
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, name="scenivid-housekeeping", daemon=True)

    def start(self) -> None:
        """Delete the previews and removed styles that earlier servers left, and start the thread."""
        for user in self._storage.users():
            shutil.rmtree(self._storage.previews(user), ignore_errors=True)
            saved_styles.purge(self._storage, user)
        self._thread.start()

    def close(self) -> None:
        self._stop.set()
        self._thread.join()

    def clean_up(self) -> None:
        """Delete the jobs and uploads that have expired."""
        for source in self._queue.purge():
            if source not in self._queue.files():
                self._storage.expire_soon(source)
        self._storage.delete_expired(in_use(self._storage, self._queue))
        self._on_deleted()

    def _run(self) -> None:
        while True:
            self.clean_up()
            if self._stop.wait(_CLEANUP_INTERVAL_S):
                return

"""Disk space used by people's files, and its clean-up."""

from __future__ import annotations

import shutil
import threading
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from scenivid.ui import saved_styles
from scenivid.ui.storage import UPLOAD, Storage, folder_size
from scenivid.ui.work.queue import Queue

_CLEANUP_INTERVAL_S = 600.0
"""Seconds between two clean-ups."""


@dataclass(frozen=True)
class Usage:
    """Disk usage in bytes."""

    jobs: int
    """Results, and the work that stopped jobs resume."""
    uploads: int
    spare: int
    """Bytes that can be freed: removed jobs, and uploads that no job uses."""
    free: int
    """Free bytes on the disk."""

    def as_json(self) -> dict[str, Any]:
        """Plain values, for the API."""
        return asdict(self)


def in_use(place: Storage, queue: Queue) -> set[Path]:
    """The files that jobs and saved looks need."""
    saved = [look for user in place.users() for look in saved_styles.load_all(place, user)]
    return queue.files() | {path for look in saved for path in look.files.values()}


def usage(place: Storage, queue: Queue, user: str) -> Usage:
    """Disk usage of a user's files."""
    removed = sum(queue.jobs.size(job) for job in queue.removed(user))
    unused = sum(map(folder_size, place.unused(user, in_use(place, queue))))
    folder = place.uploads(user)
    free = shutil.disk_usage(folder).free
    return Usage(folder_size(place.jobs(user)), folder_size(folder), removed + unused, free)


def free_space(place: Storage, queue: Queue, user: str, keep: list[str]) -> Usage:
    """Remove for good what a user has removed, and uploads that neither a job uses nor `keep` names."""
    queue.purge(user)
    kept = {name.removeprefix(UPLOAD) for name in keep}
    for folder in place.unused(user, in_use(place, queue)):
        if folder.name not in kept:
            shutil.rmtree(folder, ignore_errors=True)
    return usage(place, queue, user)


class Housekeeping:
    """Removes what nobody needs, at the start and from time to time."""

    def __init__(self, place: Storage, queue: Queue) -> None:
        self._place, self._queue = place, queue
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._run, name="scenivid-housekeeping", daemon=True)

    def start(self) -> None:
        """Begin; what earlier servers have left of previews goes at once."""
        for user in self._place.users():
            shutil.rmtree(self._place.previews(user), ignore_errors=True)
        self._thread.start()

    def close(self) -> None:
        """End."""
        self._end.set()
        self._thread.join()

    def tidy(self) -> None:
        """Clean up once."""
        for source in self._queue.purge():
            if source not in self._queue.files():
                self._place.let_go(source)
        self._place.tidy(in_use(self._place, self._queue))

    def _run(self) -> None:
        while True:
            self.tidy()
            if self._end.wait(_CLEANUP_INTERVAL_S):
                return

"""The folders in which the web UI stores uploads, jobs and previews.

<home>/users/<user>/uploads/<id>/<name>     an uploaded file
                    jobs/<id>/job.json      a job's options and state; see `work.jobs`
                              <result>      its result, next to the work directory of `--resume`
                    looks/                  saved styles; see `saved_styles`
                    previews/<key>/         video previews, which may be deleted at any time
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import secrets
import shutil
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.engine.analysis.store import forget_source
from scenivid.machine.paths import is_reserved_name

_ID = re.compile(r"[0-9a-f]{16}")
UPLOAD = "upload:"
"""Prefix of the names of uploads; any other name is a path."""
_HOUR_S = 3600.0
_DAY_S = 24 * _HOUR_S
_MAX_STEM_BYTES = 120
"""Limit of a file name without its suffix; result names add to it, and file systems allow 255 bytes."""


def new_id() -> str:
    """Return a random ID that can't be guessed."""
    return secrets.token_hex(8)


def is_id(text: str) -> bool:
    """Whether `text` is an ID of 16 hexadecimal digits. Only such text may become part of a path."""
    return _ID.fullmatch(text) is not None


def clean_name(name: str) -> str:
    """Reduce a name to a safe file name: no folders, control characters or reserved names."""
    last = name.replace("\\", "/").rpartition("/")[2]
    safe = "".join(char if char.isprintable() and char not in '<>:"|?*' else "_" for char in last)
    safe = safe.strip(". ") or "unnamed"
    safe = f"_{safe}" if is_reserved_name(safe) else safe
    stem, dot, suffix = safe.rpartition(".")
    if not dot:
        return safe[:_MAX_STEM_BYTES]
    while len(os.fsencode(stem)) > _MAX_STEM_BYTES:
        stem = stem[:-1]
    return f"{stem}.{suffix[:10]}"


@dataclass(frozen=True)
class Storage:
    """The per-user folders under the web UI's folder (`--home`), which are created on first use."""

    home: Path

    def users(self) -> list[str]:
        folder = self.home / "users"
        return sorted(path.name for path in folder.iterdir() if path.is_dir()) if folder.is_dir() else []

    def uploads(self, user: str) -> Path:
        return self._folder(user, "uploads")

    def jobs(self, user: str) -> Path:
        return self._folder(user, "jobs")

    def previews(self, user: str) -> Path:
        return self._folder(user, "previews")

    def saved_styles(self, user: str) -> Path:
        return self._folder(user, "looks")

    def delete_expired(self, used: set[Path]) -> None:
        """Delete uploads that have not been accessed for a day, unless their file is in `used`."""
        for user in self.users():
            for folder in self.unused(user, used):
                with contextlib.suppress(OSError):
                    parts = [path for path in folder.iterdir() if path.name.endswith(".part")]
                    if max(path.stat().st_mtime for path in [folder, *parts]) < time.time() - _DAY_S:
                        delete_upload(folder)

    def unused(self, user: str, used: set[Path]) -> list[Path]:
        """Folders of uploads with no file among `used`."""
        folders = [folder for folder in self.uploads(user).iterdir() if folder.is_dir()]
        return [folder for folder in folders if not any(path.parent == folder for path in used)]

    def touch(self, upload: Path) -> None:
        """Extend an upload's lifetime to a day from now."""
        with contextlib.suppress(OSError):
            if upload.parent.stat().st_mtime < time.time() - _HOUR_S / 6:
                os.utime(upload.parent)

    def expire_soon(self, source: Path) -> None:
        """Shorten an upload's lifetime to at most an hour, because its jobs were deleted."""
        with contextlib.suppress(OSError):
            if source.is_relative_to(self.home / "users"):
                last_use = source.parent.stat().st_mtime
                os.utime(source.parent, (last_use, min(last_use, time.time()) - _DAY_S + _HOUR_S))

    def _folder(self, user: str, kind: str) -> Path:
        folder = self.home / "users" / user / kind
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        return folder


def delete_upload(folder: Path) -> None:
    """Delete the folder of an upload, and what is cached about its file."""
    with contextlib.suppress(OSError):
        for file in folder.iterdir():
            if not file.name.endswith(".part"):
                forget_source(file)
    shutil.rmtree(folder, ignore_errors=True)


def strip_folders(text: str, *folders: Path) -> str:
    """Remove these folders from the paths in a message, leaving only file names."""
    for folder in folders:
        text = text.replace(f"{folder}{os.sep}", "")
    return text


def read_object(path: Path) -> dict[str, Any] | None:
    """Return the JSON object on the last line of a file; None if there is none."""
    try:
        text = path.read_text(encoding="utf-8").strip()
        values = json.loads(text.splitlines()[-1]) if text else None
    except (OSError, ValueError):
        return None
    return values if isinstance(values, dict) else None


def folder_size(folder: Path) -> int:
    """Return the total size of the files under a folder, in bytes."""
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(OSError):
            total += path.stat().st_size if path.is_file() else 0
    return total

"""Where the window keeps what people bring and what is made of it.

<home>/users/<user>/uploads/<id>/<name>     a file that was brought
                    jobs/<id>/job.json      what was asked for, and how it stands (`jobs`)
                              <result>      and, beside it, what `--resume` goes on with
                    looks/                  looks that they keep (`looks`)
                    previews/<key>/         moving previews; may go at any time
"""

from __future__ import annotations

import contextlib
import os
import re
import secrets
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from scenivid.machine.paths import is_reserved_name

_ID = re.compile(r"[0-9a-f]{16}")
UPLOAD = "upload:"
"""Prefix of the names of uploads; any other name is a path."""
_HOUR_S = 3600.0
_DAY_S = 24 * _HOUR_S
_MAX_STEM_BYTES = 120
"""Bytes of a file's name without its suffix: results add to it, and file systems end at 255."""


def new_id() -> str:
    """A random name that can't be guessed."""
    return secrets.token_hex(8)


def is_id(text: str) -> bool:
    """Whether `text` may be one of ours: what isn't never becomes a part of a path."""
    return _ID.fullmatch(text) is not None


def clean_name(name: str) -> str:
    """A file name without folders, and without what a terminal or a file system would obey."""
    last = name.replace("\\", "/").rpartition("/")[2]
    kept = "".join(char if char.isprintable() and char not in '<>:"|?*' else "_" for char in last)
    kept = kept.strip(". ") or "unnamed"
    kept = f"_{kept}" if is_reserved_name(kept) else kept
    stem, dot, suffix = kept.rpartition(".")
    if not dot:
        return kept[:_MAX_STEM_BYTES]
    while len(os.fsencode(stem)) > _MAX_STEM_BYTES:
        stem = stem[:-1]
    return f"{stem}.{suffix[:10]}"


@dataclass(frozen=True)
class Storage:
    """The folders of one home."""

    home: Path

    def users(self) -> list[str]:
        """Everybody who has left something here."""
        folder = self.home / "users"
        return sorted(path.name for path in folder.iterdir() if path.is_dir()) if folder.is_dir() else []

    def uploads(self, user: str) -> Path:
        """What a user has brought."""
        return self._made(user, "uploads")

    def jobs(self, user: str) -> Path:
        """A user's jobs."""
        return self._made(user, "jobs")

    def previews(self, user: str) -> Path:
        """What may go at any time."""
        return self._made(user, "previews")

    def looks(self, user: str) -> Path:
        """Looks that a user keeps."""
        return self._made(user, "looks")

    def tidy(self, used: set[Path]) -> None:
        """Remove uploads that nobody has asked for in a day and that are not among `used` (files)."""
        for user in self.users():
            for folder in self.unused(user, used):
                with contextlib.suppress(OSError):
                    parts = [path for path in folder.iterdir() if path.name.endswith(".part")]
                    if max(path.stat().st_mtime for path in [folder, *parts]) < time.time() - _DAY_S:
                        shutil.rmtree(folder, ignore_errors=True)

    def unused(self, user: str, used: set[Path]) -> list[Path]:
        """Folders of uploads with no file among `used`."""
        folders = [folder for folder in self.uploads(user).iterdir() if folder.is_dir()]
        return [folder for folder in folders if not any(path.parent == folder for path in used)]

    def touch(self, upload: Path) -> None:
        """Keep an upload for another day, since somebody has used it."""
        with contextlib.suppress(OSError):
            if upload.parent.stat().st_mtime < time.time() - _HOUR_S / 6:
                os.utime(upload.parent)

    def let_go(self, source: Path) -> None:
        """Let an upload be removed within the hour, since its jobs are gone."""
        with contextlib.suppress(OSError):
            if source.is_relative_to(self.home / "users"):
                asked = source.parent.stat().st_mtime
                os.utime(source.parent, (asked, min(asked, time.time()) - _DAY_S + _HOUR_S))

    def _made(self, user: str, kind: str) -> Path:
        folder = self.home / "users" / user / kind
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        return folder


def strip_folders(text: str, *places: Path) -> str:
    """A message with file names in place of the server's paths."""
    for place in places:
        text = text.replace(f"{place}{os.sep}", "")
    return text


def folder_size(folder: Path) -> int:
    """Size of a folder on the disk, in bytes."""
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(OSError):
            total += path.stat().st_size if path.is_file() else 0
    return total

"""Tells a user's files from those that the system hides or keeps for itself."""

from __future__ import annotations

import os
import stat
import sys
from pathlib import Path

_SYSTEM_NAMES = frozenset(
    (
        "$recycle.bin",
        "desktop.ini",
        "ehthumbs.db",
        "icon\r",
        "lost+found",
        "system volume information",
        "thumbs.db",
    )
)
"""These lose their attributes in an archive, and on a drive that another system reads."""


def is_hidden(path: Path | os.DirEntry[str]) -> bool:
    """Whether an entry of a folder is a hidden or system file, by its name or its attributes."""
    if path.name.startswith(".") or path.name.lower() in _SYSTEM_NAMES:
        return True
    try:
        return _has_hiding_attribute(path)
    except OSError:  # its reader reports that
        return False


def _has_hiding_attribute(path: Path | os.DirEntry[str]) -> bool:
    if sys.platform == "win32":
        attributes = path.stat(follow_symlinks=False).st_file_attributes
        # On a folder, the system attribute only enables a custom icon, and Explorer still shows it.
        system = 0 if attributes & stat.FILE_ATTRIBUTE_DIRECTORY else stat.FILE_ATTRIBUTE_SYSTEM
        return bool(attributes & (stat.FILE_ATTRIBUTE_HIDDEN | system))
    if sys.platform == "darwin":
        return bool(path.stat(follow_symlinks=False).st_flags & stat.UF_HIDDEN)
    return False

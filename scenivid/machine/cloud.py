"""Placeholders that cloud storage leaves on the disk for files that aren't downloaded."""

from __future__ import annotations

import os
import re
from pathlib import Path

NOT_DOWNLOADED = "not downloaded from cloud storage; download it first"
_PLACEHOLDER = re.compile(r"\.(.+)\.icloud|([^.].*\..+)\.(?:nextcloud|owncloud|cloud)", re.DOTALL)
"""Placeholder names of iCloud Drive, Nextcloud, ownCloud and odrive. Other services download on access."""


def placeholder_target(name: str) -> str | None:
    """The name of the file that a placeholder replaces; None for any other name."""
    match = _PLACEHOLDER.fullmatch(name)
    return None if match is None else match[1] or match[2]


def undownloaded_files(folder: Path) -> list[str]:
    """Sorted names of the files that exist in `folder` only as placeholders; empty if it can't be read."""
    try:
        names = set(os.listdir(folder))  # noqa: PTH208 (names only)
    except (OSError, ValueError):
        return []
    return sorted({placeholder_target(name) or name for name in names} - names)

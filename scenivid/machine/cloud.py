"""Placeholders that cloud storage leaves on the disk for files that aren't downloaded."""

from __future__ import annotations

import os
import re
from pathlib import Path

NOT_DOWNLOADED = "not downloaded from cloud storage; download it first"
_PLACEHOLDER = re.compile(r"\.(.+)\.icloud|([^.].*\..+)\.(?:nextcloud|owncloud|cloud)", re.DOTALL)
"""iCloud Drive's, Nextcloud's, ownCloud's and odrive's. Other services download a file when it is opened."""


def placeholder_target(name: str) -> str | None:
    """The name of the file that a placeholder replaces; None for any other name."""
    found = _PLACEHOLDER.fullmatch(name)
    return None if found is None else found[1] or found[2]


def undownloaded_files(folder: Path) -> list[str]:
    """Names of the files of which a folder holds only a placeholder, sorted; none if it can't be read."""
    try:
        names = set(os.listdir(folder))  # noqa: PTH208 (names only)
    except (OSError, ValueError):
        return []
    return sorted({placeholder_target(name) or name for name in names} - names)

"""File names whose accents are stored in another form than they are typed in."""

from __future__ import annotations

import os
import unicodedata
from pathlib import Path


def expand_home(word: str) -> str:
    """`word` with the home folder for a leading `~/`, which shells don't expand in files or `--x=~/y`."""
    if word[:2] not in ("~/", "~\\") or os.path.lexists("~"):
        return word
    return os.path.expanduser("~") + os.sep + word[2:]  # noqa: PTH111 (Path.home raises without a home)


def resolve_unicode_form(path: Path) -> Path:
    """`path`, with the names of files and folders that are there as their disk has them.

    An é is one character, or, in names that macOS has written, an e and an accent: to most disks these are
    two names. What isn't there in either form stays as it is.
    """
    if str(path).isascii():
        return path
    found = Path(path.anchor)
    for part in path.relative_to(path.anchor).parts:
        forms = dict.fromkeys([part, *(unicodedata.normalize(form, part) for form in ("NFC", "NFD"))])
        found /= next((name for name in forms if os.path.lexists(found / name)), part)
    return found

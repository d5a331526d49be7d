"""Resolves the paths that users type: a leading `~`, and accents in another Unicode normal form."""

from __future__ import annotations

import os
import unicodedata
from pathlib import Path


def expand_home(path: str) -> str:
    """Expand a leading `~/`, which the shell leaves as it is in configuration files and in `--x=~/y`."""
    if path[:2] not in ("~/", "~\\") or os.path.lexists("~"):
        return path
    return os.path.expanduser("~") + os.sep + path[2:]  # noqa: PTH111 (Path.home raises without a home)


def resolve_unicode_form(path: Path) -> Path:
    """Replace each component of `path` by the Unicode normal form, NFC or NFD, in which it exists on disk.

    An é is one character, but macOS writes an e and an accent, and most file systems treat these as different
    names. A component that exists in neither form is unchanged.
    """
    if str(path).isascii():
        return path
    resolved = Path(path.anchor)
    for part in path.relative_to(path.anchor).parts:
        forms = dict.fromkeys([part, *(unicodedata.normalize(form, part) for form in ("NFC", "NFD"))])
        resolved /= next((name for name in forms if os.path.lexists(resolved / name)), part)
    return resolved

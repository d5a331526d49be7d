"""Resolves the paths that users type: a leading `~`, a trailing slash, and accents in another normal form."""

from __future__ import annotations

import os
import unicodedata
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from scenivid.errors import OutputError
from scenivid.machine import atomic


def expand_home(path: str) -> str:
    """Expand a leading `~/`, which the shell leaves as it is in configuration files and in `--x=~/y`."""
    if path[:2] not in ("~/", "~\\") or os.path.lexists("~"):
        return path
    return os.path.expanduser("~") + os.sep + path[2:]  # noqa: PTH111 (Path.home raises without a home)


def parse_path(given: Path | str) -> Path:
    """Convert a path without turning the file `./-` into `-`, which stands for a pipe."""
    path = Path(given)
    return path.absolute() if str(path) == "-" and os.fspath(given) != "-" else path


@contextmanager
def parse_output(given: Path | str) -> Iterator[Path]:
    """`parse_path` for an output, in which a trailing slash names a folder: `take_v1.2/`.

    `Path` drops that slash, so a folder whose name resembles a file's is created here. It is removed if the
    block leaves it empty.

    Raises:
        OutputError: a file has the folder's name, or the folder can't be created.
    """
    path = parse_path(given)
    names_folder = os.fspath(given).endswith(("/", os.sep))
    if names_folder and path.is_file():
        raise OutputError(f"{given} names a folder, but it is a file: choose another name")
    if creates := names_folder and bool(path.suffix) and path.parent.is_dir() and not path.exists():
        with atomic.output_errors(path):
            path.mkdir(exist_ok=True)
    try:
        yield path
    finally:
        if creates:
            with suppress(OSError):
                path.rmdir()


def file_suffix(path: Path) -> str:
    """The suffix in lower case, which selects a format; empty for a folder, whatever its name."""
    return "" if path.is_dir() else path.suffix.lower()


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

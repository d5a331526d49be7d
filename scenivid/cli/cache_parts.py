"""Measures and empties the parts of the cache. Only listed entries count, and no link is followed."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from scenivid.keyframes.sheets.history import is_history
from scenivid.machine import paths
from scenivid.machine.cache_users import is_cache_in_use
from scenivid.weights.catalogue import CATALOGUE
from scenivid.weights.wheel import WHEELS

_DOWNLOADS = "weights", "torch-weights"
_NEEDED_BY_RENDERS = "painted", *_DOWNLOADS
"""A render computes again what it loses from the other parts."""


@dataclass
class Usage:
    """One part of the cache. The fields are the keys of `--json`."""

    name: str
    about: str
    path: Path
    bytes: int = 0
    """The size that remains."""
    freed_bytes: int = 0
    errors: list[str] = field(default_factory=list)
    """What couldn't be read or deleted, and why."""


def visit_cache(clear: bool = False, downloads: bool = False) -> list[Usage]:
    """Measure every part. With `clear`, empty them, except the downloads unless `downloads` is on."""
    usages = []
    for usage, is_entry in _list_parts():
        deletes = clear and (downloads or usage.name not in _DOWNLOADS)
        is_needed = deletes and usage.name in _NEEDED_BY_RENDERS and is_cache_in_use()
        if _is_behind_link(usage.path):
            usage.errors.append(f"{usage.path} is behind a link: check or empty it yourself")
        else:
            for entry in filter(is_entry, _list_folder(usage.path, usage)):
                _visit(entry, usage, deletes and not is_needed)
        if is_needed and usage.bytes:
            usage.errors.append(f"{usage.path} is kept for a running render: repeat this when that has ended")
        usages.append(usage)
    return usages


def _list_parts() -> Iterator[tuple[Usage, Callable[[Path], bool]]]:
    """Yield each part with the test for its entries."""
    cache = paths.cache_dir().resolve()
    for name, part in paths.CACHE_PARTS.items():
        yield Usage(name, part.about, cache / part.subfolder), partial(_is_result, part.entries)

    face_models = {entry.file for entry in CATALOGUE if entry.is_face_model}
    own = face_models | {wheel.folder.name for wheel in WHEELS}
    folder = cache / paths.weights_dir().name
    yield Usage("weights", "downloaded face models", folder), partial(_is_download, own)

    # PyTorch names a file after its URL, so those may belong to other programs.
    renamed = {entry.file for entry in CATALOGUE if not entry.url.endswith(f"/{entry.file}")}
    folder = paths.torch_weights_dir().resolve()
    shared = Usage("torch-weights", f"scenivid's downloads in {folder}", folder)
    yield shared, lambda entry: entry.name in face_models | renamed


def _is_result(pattern: str, entry: Path) -> bool:
    return bool(re.fullmatch(pattern, entry.name)) and not is_history(entry)


def _is_download(names: Collection[str], entry: Path) -> bool:
    return entry.name in names or entry.suffix == ".attempt"  # such a file would delay the next download


def _visit(path: Path, usage: Usage, deletes: bool) -> None:
    """Count a file, a link or a whole folder, and optionally delete it."""
    size, earlier_errors = 0, len(usage.errors)
    try:
        if not _is_behind_link(path) and path.is_dir():
            for entry in _list_folder(path, usage):
                _visit(entry, usage, deletes)
            if deletes and len(usage.errors) == earlier_errors:
                path.rmdir()
            return
        size = path.lstat().st_size
        if deletes:
            path.unlink()
    except FileNotFoundError:  # a render has evicted it
        return
    except OSError as error:
        usage.errors.append(f"{path} can't be {'deleted' if deletes else 'read'}: {error.strerror}")
        deletes = False
    if deletes:
        usage.freed_bytes += size
    else:
        usage.bytes += size


def _list_folder(folder: Path, usage: Usage) -> list[Path]:
    try:
        return sorted(folder.iterdir())
    except (FileNotFoundError, NotADirectoryError):
        return []
    except OSError as error:
        usage.errors.append(f"{folder} can't be read: {error.strerror}")
        return []


def _is_behind_link(path: Path) -> bool:
    """Whether a path in a resolved folder is, or passes, a symbolic link or a junction."""
    return Path(os.path.realpath(path)) != path

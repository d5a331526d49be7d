"""Digests of input files and image sequences, by their bytes or by their metadata."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path

from scenivid.machine.compiled_cache import entry_name, file_sha256, model_cache
from scenivid.machine.file_version import file_version
from scenivid.machine.hidden import is_hidden
from scenivid.video.container import is_pipe
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.patterns import is_pattern, match_pattern

_BLOCK_BYTES = 2**18
_SAMPLED_BLOCKS = 1024
"""Number of evenly spread blocks that releases up to 2.1 read of a file. They cover up to 256 MiB."""
_MAX_QUICK_BYTES = 2**30
"""Size above which a quick `content_digest` skips an input, since an excerpt must start at once."""
_CACHED_BYTES = 2**25
"""Size from which a content digest is kept on disk, so that a repeated batch reads no source again."""


def identify_input(path: Path) -> str:
    """Return a key for cached results of a file or an image sequence, which changes whenever its bytes do.

    Up to 1 GiB, that is the `content_digest`, so it survives renaming and copying. A larger input isn't read,
    and has its `stamp_digest`. A repeated call reads only metadata.

    Raises:
        OSError: it can't be read.
    """
    return content_digest(path, quick=True) or f"{stat_digest(path)} {stamp_digest(path)}"


def content_digest(path: Path, quick: bool = False) -> str:
    """Hash all bytes of a file or an image sequence; empty for a pipe, and with `quick` for a large input.

    Raises:
        OSError: it can't be read.
    """
    if quick and _count_bytes(path) > _MAX_QUICK_BYTES:
        return ""
    return _digest_files(path, samples=False)


def stamp_digest(path: Path) -> str:
    """Summarize the `file_version` of a file, or of each image of a sequence."""
    return entry_name([(file.name, file_version(file)) for file in input_files(path)])


def stat_digest(path: Path) -> str:
    """Summarize the size and mtime of a file, or of each image of a sequence. All pipes give "pipe"."""
    if is_pipe(path):
        return "pipe"
    if not path.is_dir() and not is_pattern(path):
        stat = path.stat() if path.exists() else path.lstat()
        return f"{stat.st_size} {stat.st_mtime_ns}"
    digest = hashlib.sha256()
    for entry in _sequence_files(path):
        stat = entry.stat()
        digest.update(os.fsencode(f"{entry.name} {stat.st_size} {stat.st_mtime_ns}\n"))
    return digest.hexdigest()[:20]


def sample_digest(path: Path) -> str:
    """The `content_digest` of releases up to 2.1. If it is unchanged, a large file may still have changed."""
    sizes = (file.stat().st_size for file in input_files(path))
    return _digest_files(path, samples=any(size > _SAMPLED_BLOCKS * _BLOCK_BYTES for size in sizes))


def identify_by_samples(path: Path) -> str:
    """What release 2.1 has stored for a mask, for stylized frames, and for the source of keyframes."""
    size, state = _count_bytes(path), stat_digest(path)
    if path.is_file() and size > _SAMPLED_BLOCKS * _BLOCK_BYTES:
        return f"{state} {sample_digest(path)}"
    return state if size > _MAX_QUICK_BYTES else sample_digest(path) or state


def file_digest(path: Path) -> str:
    return file_sha256(path)[:20]


def input_files(path: Path) -> tuple[Path, ...]:
    """A file, or the images of a sequence; none for a pipe or a missing input."""
    if is_pipe(path) or not (path.exists() or is_pattern(path)):
        return ()
    path = path.absolute()
    return (path,) if path.is_file() else tuple(map(Path, _sequence_files(path)))


def list_images(folder: Path) -> list[os.DirEntry[str]]:
    """List the image files that are directly in a folder, except for hidden ones."""
    with os.scandir(folder) as entries:
        return [
            entry
            for entry in entries
            if not is_hidden(entry) and Path(entry.name).suffix.lower() in STILL_SUFFIXES
        ]


def _sequence_files(path: Path) -> list[os.DirEntry[str]]:
    """List the images in a folder, or those that match a file name pattern, sorted by name."""
    if not is_pattern(path):
        return sorted(list_images(path), key=lambda entry: entry.name)
    frames = {entry.name: entry for entry in list_images(path.parent)}
    return [frames[name] for name in sorted(match_pattern(path, list(frames)))]


def _count_bytes(path: Path) -> int:
    return sum(file.stat().st_size for file in input_files(path))


def _digest_files(path: Path, samples: bool) -> str:
    if not (files := input_files(path)):
        return ""
    key = entry_name("samples" if samples else "all bytes", files, stamp_digest(path))
    return _cached_digest(path.absolute(), files, key, samples)


@lru_cache(maxsize=64)
def _cached_digest(path: Path, files: tuple[Path, ...], key: str, samples: bool) -> str:
    is_large = _count_bytes(path) >= _CACHED_BYTES
    if is_large and (stored := model_cache().read(key)):
        return stored.decode()
    digest = _hash_files(path, files, samples)
    if is_large:
        model_cache().write(key, digest.encode())
    return digest


def _hash_files(path: Path, files: Iterable[Path], samples: bool) -> str:
    digest = hashlib.sha256()
    for item in files:
        size = item.stat().st_size
        digest.update(os.fsencode(f"{'' if item == path else item.name} {size}\n"))
        step = max(_BLOCK_BYTES, size // _SAMPLED_BLOCKS) if samples else _BLOCK_BYTES
        with item.open("rb") as file:
            for offset in (*range(0, size, step), max(size - _BLOCK_BYTES, 0)):
                file.seek(offset)
                digest.update(file.read(_BLOCK_BYTES))
    return digest.hexdigest()[:20]

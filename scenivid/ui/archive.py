"""Streams several files as one ZIP archive, without holding the archive in memory or on disk."""

from __future__ import annotations

import io
import zipfile
from collections.abc import Iterator, Sequence
from pathlib import Path

_CHUNK_BYTES = 2**20


class _Unseekable(io.BytesIO):
    """A buffer that `zipfile` treats as a pipe, so that it never returns to bytes that were already sent."""

    def tell(self) -> int:
        raise io.UnsupportedOperation

    def drain(self) -> bytes:
        data = self.getvalue()
        self.seek(0)
        self.truncate()
        return data


def stream_zip(files: Sequence[tuple[str, Path]]) -> Iterator[bytes]:
    """Yield an archive of (name, path) pairs. It is uncompressed, since videos are compressed already."""
    buffer = _Unseekable()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_STORED) as archive:
        for name, path in files:
            info = zipfile.ZipInfo.from_file(path, name)
            with path.open("rb") as source, archive.open(info, "w", force_zip64=True) as entry:
                while chunk := source.read(_CHUNK_BYTES):
                    entry.write(chunk)
                    yield buffer.drain()
    yield buffer.drain()


def unique_names(names: Sequence[str]) -> list[str]:
    """Number the names that repeat, ignoring case: a.mp4, a-2.mp4."""
    unique: list[str] = []
    taken: set[str] = set()
    for name in names:
        path, count = Path(name), 1
        while name.lower() in taken:
            count += 1
            name = f"{path.stem}-{count}{path.suffix}"
        taken.add(name.lower())
        unique.append(name)
    return unique

"""Several results as one ZIP, written while it is sent: nothing of it lies in memory or on the disk."""

from __future__ import annotations

import io
import zipfile
from collections.abc import Iterator, Sequence
from pathlib import Path

_CHUNK_BYTES = 2**20
"""Bytes read and sent at a time."""


class _Buffer(io.RawIOBase):
    """Takes what the archive writes, until it is fetched."""

    def __init__(self) -> None:
        self._held = bytearray()

    def writable(self) -> bool:
        return True

    def write(self, data: object) -> int:
        piece = bytes(data)  # type: ignore[call-overload]
        self._held += piece
        return len(piece)

    def taken(self) -> bytes:
        """What has come since the last time."""
        piece = bytes(self._held)
        self._held.clear()
        return piece


def stream_zip(files: Sequence[tuple[str, Path]]) -> Iterator[bytes]:
    """An archive of these names and files. Nothing is compressed: videos are already."""
    sent = _Buffer()
    with zipfile.ZipFile(sent, "w", zipfile.ZIP_STORED) as archive:
        for name, path in files:
            info = zipfile.ZipInfo.from_file(path, name)
            with path.open("rb") as source, archive.open(info, "w", force_zip64=True) as entry:
                while piece := source.read(_CHUNK_BYTES):
                    entry.write(piece)
                    yield sent.taken()
    yield sent.taken()


def unique_names(names: Sequence[str]) -> list[str]:
    """The same names, with a number where one comes again."""
    found: list[str] = []
    taken: set[str] = set()
    for name in names:
        path, count = Path(name), 1
        while name.lower() in taken:
            count += 1
            name = f"{path.stem}-{count}{path.suffix}"
        taken.add(name.lower())
        found.append(name)
    return found

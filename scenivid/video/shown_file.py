"""A file that is presented to FFmpeg with the places first that reveal its tracks, and some bytes
corrected."""

from __future__ import annotations

import io
import os
from bisect import bisect_left
from collections.abc import Sequence
from pathlib import Path

_PIECE = 2**18
"""Bytes shown from each place."""


class _PatchedFile(io.RawIOBase):
    """An open file for `av.open`."""

    def __init__(
        self, path: Path, places: Sequence[int] = (), changed: Sequence[int] = (), byte: int = 0
    ) -> None:
        """
        Args:
            path: the file.
            places: before `settle`, nothing but the file's head and what begins at these bytes is there.
            changed: bytes that read as `byte`, increasing.
            byte: what they read as.

        Raises:
            OSError: it can't be read.
        """
        self._file = path.open("rb", buffering=0)
        self._length = os.fstat(self._file.fileno()).st_size
        self._places = (0, *(place for place in places if place >= _PIECE)) if places else ()
        self._changed, self._byte = changed, byte
        self._at = 0
        self.name = str(path)

    @property
    def shown(self) -> int:
        """Number of bytes shown from all places."""
        return _PIECE * len(self._places)

    def settle(self) -> None:
        """Present the whole file from now on, in its own order."""
        self._places = ()

    def readable(self) -> bool:
        """Always True."""
        return True

    def seekable(self) -> bool:
        """Always True."""
        return True

    def read(self, size: int = -1) -> bytes:
        """The next bytes, at most `size`."""
        begin, room = self._at, size
        if self._places:
            place, inside = divmod(self._at, _PIECE)
            if place >= len(self._places):
                return b""
            begin, room = self._places[place] + inside, min(size, _PIECE - inside)
        self._file.seek(begin)
        data = self._file.read(room)
        self._at += len(data)
        first = bisect_left(self._changed, begin)
        last = bisect_left(self._changed, begin + len(data))
        if first < last:
            changed = bytearray(data)
            for at in self._changed[first:last]:
                changed[at - begin] = self._byte
            data = bytes(changed)
        return data

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to an offset; offsets from the end refer to the real file."""
        self._at = offset + (0, self._at, self._length)[whence]
        return self._at

    def tell(self) -> int:
        """The current offset."""
        return self._at

    def close(self) -> None:
        """Release the file."""
        self._file.close()
        super().close()

"""Keeps waiting frames in memory up to a limit, and the rest in a temporary file."""

from __future__ import annotations

import tempfile
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from io import SEEK_END, BufferedRandom
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.machine.atomic import output_errors
from scenivid.pixels import Clip, Pixels, StoredClip

_MEMORY_BYTES = 32 * 2**20
"""Enough for two seconds of 480p. Two seconds of 4K need 600 MB or more."""


class Spool:
    """Stores clips until they are taken. The file has no name, and its space is reused."""

    def __init__(self, folder: Path | None) -> None:
        """`folder` is where the file is created; None for the system's temporary folder."""
        self._folder = folder or Path(tempfile.gettempdir())
        self._file: BufferedRandom | None = None
        self._in_memory = 0
        self._free = defaultdict[int, list[int]](list)
        """The offsets of unused slots in the file, by their size."""

    def put(self, clip: Clip | StoredClip) -> Callable[[], Clip | StoredClip]:
        """Store a clip, and return the function that takes it out, once. Both may raise `OutputError`."""
        fields = vars(clip)
        kind: Callable[..., Clip | StoredClip] = type(clip)  # `replace` would keep the arrays alive
        arrays = {name: self._store(one) for name, one in fields.items() if isinstance(one, np.ndarray)}
        others = {name: one for name, one in fields.items() if name not in arrays}
        return lambda: kind(**others | {name: take() for name, take in arrays.items()})

    def close(self) -> None:
        if self._file is not None:
            with output_errors(self._folder):
                self._file.close()

    def _store(self, frames: Pixels) -> Callable[[], Pixels]:
        if self._in_memory + frames.nbytes <= _MEMORY_BYTES:
            self._in_memory += frames.nbytes
            return partial(self._release, frames)
        return partial(self._read, [self._write(frame) for frame in frames], frames.shape, frames.dtype)

    def _release(self, frames: Pixels) -> Pixels:
        self._in_memory -= frames.nbytes
        return frames

    def _write(self, frame: Pixels) -> int:
        with output_errors(self._folder):
            self._file = file = self._file or tempfile.TemporaryFile(dir=self._folder)  # noqa: SIM115
            free = self._free[frame.nbytes]
            offset = file.seek(free.pop()) if free else file.seek(0, SEEK_END)
            file.write(np.ascontiguousarray(frame).data)
        return offset

    def _read(self, offsets: list[int], shape: tuple[int, ...], dtype: np.dtype[Any]) -> Pixels:
        assert self._file is not None
        frames = np.empty(shape, dtype)
        with output_errors(self._folder):
            for frame, offset in zip(frames, offsets, strict=True):
                self._file.seek(offset)
                self._file.readinto(frame.data)
                self._free[frame.nbytes].append(offset)
        return frames

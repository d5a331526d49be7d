"""Caches the steps of planning a shot, so that an added keyframe or a stopped run repeats few of them."""

from __future__ import annotations

import hashlib
import io
import os
import zlib
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.keyframe_rendering.storage import FRAME_CACHE_SUFFIX

Arrays = Sequence[NDArray[Any]]
_NAME_DIGITS = 24


class StepCache:
    """Arrays in a folder, by the values that they depend on. What is missing or damaged is computed again."""

    def __init__(self, path: Path) -> None:
        """`path` is a result of `cache_path`, beside which the folder lies."""
        self._folder = path.with_suffix(FRAME_CACHE_SUFFIX)
        with suppress(OSError):
            os.utime(self._folder)  # the cache is trimmed by the time of last use

    def get(self, key: Iterable[object], compute: Callable[[], Arrays]) -> Arrays:
        """Return the cached arrays, or compute and cache them. `key` holds arrays and plain values."""
        digest = hashlib.sha256()
        for part in key:
            digest.update(part.tobytes() if isinstance(part, np.ndarray) else f"{part!r},".encode())
        file = self._folder / digest.hexdigest()[:_NAME_DIGITS]
        with suppress(OSError, zlib.error):  # the checksum also finds a file that is still being written
            data = io.BytesIO(zlib.decompress(file.read_bytes()))
            return [np.load(data) for _ in range(np.load(data))]
        arrays = compute()
        data = io.BytesIO()
        for array in np.array(len(arrays)), *arrays:
            np.save(data, array, allow_pickle=False)
        with suppress(OSError):
            self._folder.mkdir(parents=True, exist_ok=True)
            packer = zlib.compressobj(1, strategy=zlib.Z_RLE)
            file.write_bytes(packer.compress(data.getbuffer()) + packer.flush())
        return arrays

"""Rendered frames kept beside their stretch, so that a new keyframe renders only what it changes."""

from __future__ import annotations

import contextlib
import os
import shutil
import threading
import zlib
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.pixels import Bitmap

SUFFIX = ".frames"
"""Of the folder beside a stretch's file."""
_RUN_BYTES = 10**9
"""Most that one run stores: about 640 frames of 960 x 540. Compressing them would cost a tenth of
rendering."""
_FREE_BYTES = 5 * 10**9
"""Free disk space below which nothing is stored."""


class FrameCache:
    """Any thread may use it. A frame that can't be stored or read is rendered again."""

    def __init__(self) -> None:
        self._left = _RUN_BYTES

    def get(self, stretch: Path, picture: Bitmap, time: Fraction, render: Callable[[], Bitmap]) -> Bitmap:
        """The result for a source frame at a time: the stored one, or else what `render` returns."""
        name = (
            f"{time.numerator}-{time.denominator}-{picture.shape[1]}-{zlib.crc32(picture.tobytes()):08x}.npy"
        )
        file = stretch.with_suffix(SUFFIX) / name
        with contextlib.suppress(OSError, ValueError, EOFError):
            return np.asarray(np.load(file, allow_pickle=False), np.uint8)
        made = render()
        with contextlib.suppress(OSError):
            if self._left > 0 and shutil.disk_usage(stretch).free > _FREE_BYTES:
                self._left -= made.nbytes
                file.parent.mkdir(exist_ok=True)
                part = file.with_name(f".{os.getpid()}-{threading.get_ident()}.npy")
                np.save(part, made)
                part.replace(file)
        return made

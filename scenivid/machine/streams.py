"""Makes the standard output and error of Windows behave as those of other systems."""

from __future__ import annotations

import errno
import io
import os
import stat
import sys
from typing import IO, Any


def normalize_stream(stream: IO[Any]) -> None:
    """From now on, a closed pipe raises `BrokenPipeError`, and NUL is no terminal.

    Windows reports an invalid argument for the one, and calls every character device a terminal. The stream
    is changed in place, because click and rich use it too.
    """
    buffer = getattr(stream, "buffer", None)
    file = getattr(buffer, "raw", buffer)
    if sys.platform == "win32" and isinstance(file, io.FileIO):  # a console has another class
        vars(file).update(write=lambda data: _write(file, data), isatty=lambda: False)


def _write(file: io.FileIO, data: bytes) -> int:
    try:
        return io.FileIO.write(file, data)
    except OSError as exc:
        if exc.errno == errno.EINVAL and not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
            raise BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE)) from exc
        raise

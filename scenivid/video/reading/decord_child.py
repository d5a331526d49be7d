"""The subprocess that runs decord, which aborts its whole process on some damaged files.

Run as a script. Reads one JSON command a line from the standard input and answers with one line of JSON:

    {"open": url or [offset, size], "threads": n}   -> {"times": seconds of each frame}
    {"read": [first, stop]}                         -> {"shape": [T, H, W, 3]}

Bulk data passes through the exchange file, which the process inherits in place of its standard error. The
pixels that were read are at its start, and a video without a URL is at the given offset.

A failed command answers {"error": "..."}, or {"absent": "..."} if decord can't be loaded. Every answer also
has the "pid" of this process, which ends with its input.
"""

from __future__ import annotations

import contextlib
import io
import json
import mmap
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any, BinaryIO

import numpy as np

_FAULT_TOLERANCE = 1e-6
"""The fraction of undecodable frames that decord may replace by their neighbours: effectively none."""


def serve(commands: BinaryIO, exchange: BinaryIO) -> Iterator[dict[str, Any]]:
    """Yield the answer to each command until the input ends; the module docstring has the protocol."""
    try:
        import decord
    except (ImportError, OSError) as exc:
        for _ in commands:
            yield {"absent": str(exc)[:200]}
        return

    decord.logging.set_level(decord.logging.QUIET)  # its errors are raised as well
    own_errors = (decord.DECORDError, decord.DECORDLimitReachedError)
    video: Any = None
    shared = mmap.mmap(exchange.fileno(), 0)
    for command in map(json.loads, commands):
        try:
            if "open" in command:
                video = None  # frees the previous one first
                video = decord.VideoReader(
                    _locate(command["open"], exchange),
                    num_threads=command["threads"],
                    fault_tol=_FAULT_TOLERANCE,
                )
                yield {"times": video.get_frame_timestamp(range(len(video)))[:, 0].tolist()}
            else:
                yield {"shape": _copy_frames(video, range(*command["read"]), shared)}
        except (*own_errors, RuntimeError, AssertionError, ValueError, StopIteration) as exc:
            yield {"error": type(exc).__name__}


def _locate(place: str | list[int], exchange: BinaryIO) -> str | BinaryIO:
    if isinstance(place, str):
        return place
    offset, size = place
    exchange.seek(offset)
    return io.BytesIO(exchange.read(size))


def _copy_frames(video: Any, indices: range, shared: mmap.mmap) -> tuple[int, ...]:
    """Copy frames to the start of `shared`, and return their shape.

    This must be faster than decoding, or frames pile up in decord. `get_batch`, `asnumpy` and a pipe would
    each copy them again.
    """
    shared.seek(0)
    for index in indices:
        pixels = _view(video[index])
        shared.write(pixels)
    return len(indices), *pixels.shape


def _view(frame: Any) -> Any:
    """Wrap one of decord's arrays, which predate the `__dlpack__` protocol, in a NumPy array."""
    return np.from_dlpack(SimpleNamespace(__dlpack__=lambda **_: frame.to_dlpack()))


def _main() -> None:
    for name in {"SIGINT", "SIGBREAK"}.intersection(dir(signal)):  # the main process handles the keyboard
        signal.signal(getattr(signal, name), signal.SIG_IGN)
    with contextlib.suppress(ImportError, ValueError, OSError):
        import resource

        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    answers = os.fdopen(os.dup(1), "wb")
    exchange = os.fdopen(os.dup(2), "r+b", buffering=0)
    with Path(os.devnull).open("wb") as nowhere:  # keep decord's own output out of both
        os.dup2(nowhere.fileno(), 1)
        os.dup2(nowhere.fileno(), 2)
    for answer in serve(sys.stdin.buffer, exchange):
        answers.write(json.dumps({**answer, "pid": os.getpid()}).encode() + b"\n")
        answers.flush()


if __name__ == "__main__":
    _main()

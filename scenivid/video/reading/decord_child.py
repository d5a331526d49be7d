"""The subprocess that runs decord, which aborts its whole process on some damaged files.

Run as a script. Reads one JSON command a line from the standard input and answers with one line of JSON,
after which pixels follow for a read command:

    {"open": path, "restore": 0 | 1 | 2}   -> {"times": seconds of each frame}
    {"read": [first, stop]}                -> {"shape": [T, H, W, 3]}, then that many bytes
    {"rewind": true}                       -> {}

A failed command answers {"error": "..."}. The process ends with its input.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import sys
from typing import Any, BinaryIO

_FAULT_TOLERANCE = 1e-6
"""The fraction of undecodable frames that decord may replace by their neighbours: effectively none."""


def serve(commands: BinaryIO, answers: BinaryIO) -> None:
    """Run decord for each JSON command until the input ends; the module docstring has the protocol."""
    import decord
    import numpy as np

    decord.logging.set_level(decord.logging.QUIET)  # its errors are raised as well
    limit = decord._ffi.base.DECORDLimitReachedError
    failures = (decord.DECORDError, limit, RuntimeError, AssertionError, ValueError)
    video: Any = None
    restore = 0
    for line in commands:
        command = json.loads(line)
        pixels = None
        answer: dict[str, Any] = {}
        try:
            if "open" in command:
                restore = command["restore"]
                video = decord.VideoReader(command["open"], num_threads=0, fault_tol=_FAULT_TOLERANCE)
                answer["times"] = video.get_frame_timestamp(range(len(video)))[:, 0].tolist()
            elif "read" in command:
                pixels = np.ascontiguousarray(video.get_batch(range(*command["read"])).asnumpy())
                answer["shape"] = pixels.shape
            else:
                video.seek(0)  # drops the prefetched frames and stops prefetching
        except failures as exc:
            answer, pixels = {"error": type(exc).__name__}, None
        answers.write(json.dumps(answer).encode() + b"\n")
        if pixels is not None:
            _correct_rounding(pixels, restore, np)
            answers.write(pixels.data)
        answers.flush()


def _correct_rounding(pixels: Any, restore: int, np: Any) -> None:
    """Remove, in place, the bias of swscale's fast conversion from subsampled YUV to RGB.

    It floors every term of the matrix: by -0.96, -1.50, -0.97 of 255 on average in R, G, B from
    limited range, by -0.48, -0.93, -0.51 from full range. Black and white stay.

    Args:
        pixels: uint8, [T, H, W, 3].
        restore: 0 nothing, 1 green only (full range), 2 all.
    """
    if not restore:
        return
    for frame in pixels:
        floored = frame[..., 1] if restore == 1 else frame
        inside = floored - np.uint8(1)  # 0 wraps to 255
        np.less(inside, 254, out=inside.view(np.bool_))
        floored += inside


def _main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent process handles Ctrl-C
    with contextlib.suppress(ImportError, ValueError, OSError):
        import resource

        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    del sys.path[0]  # this folder, whose modules are not meant to be found by their bare names
    answers = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # keep decord's own output out of the answers
    try:
        serve(sys.stdin.buffer, answers)
    except (ImportError, OSError) as exc:
        answers.write(json.dumps({"absent": str(exc)[:200]}).encode() + b"\n")
        answers.flush()


if __name__ == "__main__":
    _main()

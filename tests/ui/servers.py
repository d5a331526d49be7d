"""Real servers, as a person starts them, and clips that browsers play."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

ROOT = Path(__file__).resolve().parents[2]
WAIT_S = 240.0
"""A machine may be busy."""


@dataclass(frozen=True)
class Server:
    """One that answers."""

    address: str
    home: Path
    process: subprocess.Popen[str]


@contextmanager
def serving(home: Path, *options: str, paths: Sequence[Path] = ()) -> Iterator[Server]:
    """`scenivid ui` at a free port, stopped in the end.

    Args:
        paths: where its children look for modules first.
    """
    words = [sys.executable, "-m", "scenivid", "ui", "--port", "0", "--home", str(home), "--device", "cpu"]
    environment = os.environ | {
        "PYTHONPATH": os.pathsep.join(map(str, [*paths, ROOT])),
        "OMP_NUM_THREADS": "1",
    }
    words += options
    with subprocess.Popen(words, stderr=subprocess.PIPE, text=True, env=environment) as process:
        try:
            assert process.stderr is not None
            message = []
            for line in process.stderr:
                message.append(line)
                if found := re.search(r"http://\S+/", line):
                    yield Server(found[0], home, process)
                    break
            else:
                raise AssertionError("".join(message))
        finally:
            process.terminate()
            try:
                process.communicate(timeout=60)
            except subprocess.TimeoutExpired:
                process.kill()


def wait_for(true: Callable[[], bool]) -> None:
    """Until a child, or a page, has done something."""
    end = time.monotonic() + WAIT_S
    while not true():
        assert time.monotonic() < end, "it never came to be"
        time.sleep(0.05)


def h264_clip(
    path: Path, frames: int, size: tuple[int, int] = (160, 96), black: int = 0, aspect: Fraction = Fraction(1)
) -> Path:
    """Moving colour, as browsers play it, after so many black frames; `aspect` is the shape of a pixel."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate=24, options={"preset": "ultrafast", "threads": "1"})
        context = stream.codec_context
        (context.width, context.height), context.pix_fmt = size, "yuv420p"
        context.sample_aspect_ratio = aspect
        y, x = np.mgrid[: size[1], : size[0]]
        for index in range(frames):
            bands = [127 + 120 * np.sin((x + k * y + 3 * index) / (9 + 4 * k)) for k in range(3)]
            pixels = np.dstack(bands).astype(np.uint8) * (index >= black)
            file.mux(stream.encode(av.VideoFrame.from_ndarray(pixels, "rgb24")))
        file.mux(stream.encode())
    return path

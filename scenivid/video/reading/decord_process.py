"""The main process's connection to `decord_child`, which runs under `decord_supervisor`."""

from __future__ import annotations

import json
import mmap
import subprocess
import sys
import tempfile
import threading
from contextlib import ExitStack, suppress
from math import prod
from pathlib import Path
from typing import Any

import numpy as np
import psutil

from scenivid.errors import DependencyError, InputError
from scenivid.machine.atomic import ffmpeg_url
from scenivid.pixels import Pixels
from scenivid.video.reading import decord_child
from scenivid.video.reading.decoding import decoder_threads

TIMEOUT_S = 120.0
"""Seconds after which decord counts as hung."""


class DecordProcess:
    """decord in a subprocess, which is suspended between calls.

    Its methods raise `DependencyError` if decord can't be loaded, and `InputError` if it reports an error,
    crashes or times out. The caller completes that message with what was being read.
    """

    def __init__(self, capacity: int) -> None:
        """`capacity` is the most bytes of pixels that one `read` may return."""
        self._capacity = capacity
        self._decord: psutil.Process | None = None
        with ExitStack() as stack:
            # Unlike named shared memory, it vanishes with its processes, and needs no space in /dev/shm.
            self._exchange = stack.enter_context(tempfile.TemporaryFile(buffering=0))
            self._exchange.truncate(capacity)
            self._shared = mmap.mmap(self._exchange.fileno(), capacity)  # closed with its last view
            self._supervisor = subprocess.Popen(
                [
                    sys.executable,
                    "-P",
                    str(Path(__file__).with_name("decord_supervisor.py")),
                    decord_child.__file__,
                ],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._exchange,  # only the standard streams are inherited alike on every system
            )
            stack.pop_all()

    def open(self, video: Path | bytes) -> list[float]:
        """Open a file, or the contents of one, and return the time of each frame in seconds."""
        place: str | list[int]
        if isinstance(video, Path):
            place = ffmpeg_url(video)
        else:
            place = [self._exchange.seek(self._capacity), len(video)]
            remaining = memoryview(video)
            while remaining:
                remaining = remaining[self._exchange.write(remaining) :]
        return list(self._ask({"open": place, "threads": decoder_threads()})["times"])

    def read(self, frames: range) -> Pixels:
        """Decode frames as uint8 RGB, [T, H, W, 3]. The next call overwrites them."""
        shape = self._ask({"read": [frames.start, frames.stop]})["shape"]
        return np.frombuffer(self._shared, np.uint8, prod(shape)).reshape(shape)

    def resident_bytes(self) -> int:
        """The memory of decord's process; 0 unless it is running."""
        with suppress(psutil.Error):
            if self._decord is not None:
                return int(self._decord.memory_info().rss)
        return 0

    def close(self) -> None:
        """End both subprocesses."""
        with self._exchange:
            self._kill_decord()
            self._supervisor.communicate()

    def _kill_decord(self) -> None:
        """The supervisor then collects its exit status, and ends too."""
        with suppress(psutil.Error):
            if self._decord is not None:
                self._decord.kill()
                return
            for process in psutil.Process(self._supervisor.pid).children(recursive=True):
                process.kill()

    def _abort(self) -> None:
        self._kill_decord()
        self._supervisor.kill()

    def _ask(self, command: dict[str, Any]) -> dict[str, Any]:
        commands, answers = self._supervisor.stdin, self._supervisor.stdout
        assert commands is not None and answers is not None
        watchdog = threading.Timer(TIMEOUT_S, self._abort)
        watchdog.start()
        try:
            commands.write(json.dumps(command).encode() + b"\n")
            commands.flush()
            answer: dict[str, Any] = json.loads(answers.readline())
            self._decord = self._decord or psutil.Process(answer["pid"])
        except (OSError, json.JSONDecodeError, psutil.Error) as exc:
            raise InputError("decord crashed on") from exc
        finally:
            watchdog.cancel()
            watchdog.join()
        if "absent" in answer:
            raise DependencyError(f"decord can't be loaded ({answer['absent']})")
        if "error" in answer:
            raise InputError("decord can't decode")
        return answer

"""Keeps the newest frame of a stream: a slow consumer misses frames, but never falls behind."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any

import numpy.typing as npt

from scenivid.live.sources import LiveFrame

_MAX_LATE_S = 0.1
"""Seconds that a frame may be late before the schedule is moved: the source then plays slower instead of
catching up in a rush."""


@dataclass(frozen=True, eq=False)
class ReceivedFrame:
    """A frame of a live stream, with the wall-clock time at which it should be shown."""

    pixels: npt.NDArray[Any]
    """RGB, uint8, [H, W, 3]."""
    at: float
    """When it was due, in seconds of `time.monotonic`."""


class LatestFrameReader:
    """Reads a stream in real time in a thread, and keeps only the newest frame. Use it in `with`."""

    def __init__(
        self, open_frames: Callable[[], Generator[LiveFrame, None, None]], *, loop: bool = False
    ) -> None:
        """`open_frames` opens the stream; with `loop`, it is called again whenever the stream ends."""
        self.dropped = 0
        """Frames that were replaced before `take` fetched them."""
        self._open_frames, self._loop = open_frames, loop
        self._changed = threading.Condition()
        self._stop = threading.Event()
        self._latest: ReceivedFrame | None = None
        self._ended = False
        self._error: BaseException | None = None
        self._thread = threading.Thread(target=self._run, name="scenivid-newest", daemon=True)

    def take(self, timeout_s: float | None = None) -> ReceivedFrame | None:
        """Wait for a new frame and return it, or None at the end of the stream.

        Raises:
            TimeoutError: no frame arrived within `timeout_s`.
            InputError: reading failed.
        """
        with self._changed:
            if not self._changed.wait_for(lambda: self._latest or self._ended, timeout_s):
                raise TimeoutError("no frame was received")
            if self._latest is None and self._error is not None:
                raise self._error
            frame, self._latest = self._latest, None
            return frame

    def __enter__(self) -> LatestFrameReader:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join(5)  # a camera that hangs must not block the exit

    def _run(self) -> None:
        try:
            again = True
            while again and not self._stop.is_set():
                self._read()
                again = self._loop
        except BaseException as error:  # `take` raises it
            self._error = error
        finally:
            with self._changed:
                self._ended = True
                self._changed.notify_all()

    def _read(self) -> None:
        stream = self._open_frames()
        try:
            start = None
            for frame in stream:
                now = time.monotonic()
                start = now if start is None else start
                due = now if frame.due is None else start + float(frame.due)
                if now - due > _MAX_LATE_S:  # decoding is too slow, so the schedule shifts
                    start, due = start + now - due, now
                if self._stop.wait(max(0.0, due - now)):
                    return
                with self._changed:
                    self.dropped += self._latest is not None
                    self._latest = ReceivedFrame(frame.pixels, due)
                    self._changed.notify_all()
        finally:
            stream.close()

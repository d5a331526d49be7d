"""The loop of a live stream: take the newest frame, stylize it, show it.

The frames get the largest size at which the stream reaches its frame rate, which is found by measuring.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.engine.stream import FrameStylizer
from scenivid.errors import InputError
from scenivid.live.async_stylizer import AsyncStylizer
from scenivid.live.controls import LiveControls
from scenivid.live.sources import LatestFrameReader, ReceivedFrame, display_name, open_stream
from scenivid.pixels import Pixels
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE

_FPS_WINDOW_S = 3.0
"""Seconds over which the frame rate is averaged."""
_TIMEOUT_S = 20.0
"""Seconds without a frame after which a stream counts as dead."""
_JPEG_QUALITY = 90
"""From 1 to 100. Artefacts are hard to see at this quality, and a local connection has the bandwidth."""
_AUTO_INTERVAL = 3
"""With `interpolate='auto'`, one inference may take the time of this many frames."""
_STABLE_FRAMES = 15
"""Frames at one size before it is reported, so that the sizes tried on the way are not."""
SIDES = (1080, 720, 540, 480, 432, 360, 320, 288, 240, 216, 180, 144, 120, 96)
"""Shorter sides, in pixels."""
INITIAL_SIDE = 216
"""Shorter side before anything was measured: small, so that the first frames appear soon."""
_BUDGET_FRACTION = 0.85
"""Fraction of a frame's time that stylizing may take; the rest is for reading and showing it."""
_MEDIAN_FRAMES = 8
"""Frames over which the median time is taken."""
_STEP_UP_S = 4.0
"""Seconds that a size must have been fast enough before a larger one is tried."""
_RETRY_S = 60.0
"""Seconds before a size that was too slow is tried again, since the machine may have been busy; doubles each
time."""


@dataclass(frozen=True)
class LiveSettings:
    """Settings of a live stream."""

    rate_hz: float = 15.0
    """Target frame rate, from which the size is chosen."""
    side: int | None = None
    """Shorter side, in pixels; None for the largest that reaches the rate."""
    loop: bool = False
    """Restart a file when it ends."""
    duration_s: float | None = None
    """Stop after this many seconds; None never stops."""


@dataclass(frozen=True)
class Status:
    """Statistics of a running stream."""

    fps: float
    """Frames shown per second, over the last few seconds."""
    delay_ms: float
    """Median delay of the last frames, from when they were due to when they were shown."""
    width: int
    height: int
    shown: int
    dropped: int
    """Frames that were skipped to keep up."""

    @property
    def size(self) -> str:
        return f"{self.width}x{self.height}"


def run_live(
    source: str,
    controls: LiveControls,
    live: LiveSettings,
    show: Callable[[bytes, Status], None],
    on_resize: Callable[[Status], None] = lambda status: None,
) -> Status:
    """Stylize a stream until it ends, dropping frames that arrive too quickly.

    Args:
        source: a camera, URL or file, as for `sources.open_stream`.
        controls: the settings, which may change meanwhile; file options are ignored. With `interpolate`, one
            inference may take the time of that many frames, and those that arrive meanwhile are warped from
            the previous output.
        show: receives each stylized frame as a JPEG.
        on_resize: called whenever the frame size has settled.

    Raises:
        InputError: the stream can't be opened, has no frames, or stalls.
        CheckpointError, ConfigError: as for `FrameStylizer`.
    """
    model, statistics = _LiveStylizer(), _Statistics()
    sizes: AdaptiveSize | None = None
    short_side = reported = 0
    with (
        LatestFrameReader(lambda: open_stream(source, controls.settings.reading), loop=live.loop) as reader,
        closing(model),
    ):
        deadline = None if live.duration_s is None else time.monotonic() + live.duration_s
        while (frame := _next_frame(reader, source)) is not None:
            if sizes is None or min(frame.pixels.shape[:2]) != short_side:
                short_side = min(frame.pixels.shape[:2])
                sizes = AdaptiveSize(live.rate_hz, short_side, live.side)
            width, height = _scaled_size(frame.pixels, sizes.side)
            if model.load(controls.settings, width, height):  # loading took time: this frame is old by now
                frame = _next_frame(reader, source) or frame
            start = time.monotonic()
            pixels = frame.pixels
            if pixels.shape[:2] != (height, width):
                pixels = cv2.resize(pixels, (width, height), interpolation=cv2.INTER_AREA)
            jpeg = _encode_jpeg(controls.split_screen(pixels, model(pixels)))
            sizes.record(max(time.monotonic() - start, model.inference_s_per_frame))
            status = statistics.add(frame, width, height, reader.dropped)
            show(jpeg, status)
            if height != reported and statistics.is_stable:
                on_resize(status)
                reported = height
            if deadline is not None and time.monotonic() >= deadline:
                break
    if statistics.last is None:
        raise InputError(f"{display_name(source)}: no frame was received")
    return statistics.last


class AdaptiveSize:
    """Raises or lowers the shorter side of the frames according to their processing time."""

    def __init__(self, rate_hz: float, largest: int, fixed: int | None = None) -> None:
        """`largest` is the source's shorter side, and `fixed` disables adaptation; both are in pixels."""
        self._budget_s = 1 / rate_hz
        self._sides = sorted({side for side in SIDES if side < largest} | {largest})
        self._fixed = fixed is not None
        self.side = min(fixed or INITIAL_SIDE, largest)
        """The current shorter side, in pixels."""
        self._times: deque[float] = deque(maxlen=_MEDIAN_FRAMES)
        self._measured = False
        self._largest = self._too_large = largest + 1
        self._headroom_s = self._since_slow_s = 0.0
        self._retry_s = _RETRY_S

    def record(self, seconds: float) -> None:
        """Record the processing time of a frame, which may change `side`."""
        self._times.append(seconds)
        min_frames = _MEDIAN_FRAMES if self._measured else _MEDIAN_FRAMES // 2
        if self._fixed or len(self._times) < min_frames:
            return
        median = sorted(self._times)[len(self._times) // 2]
        target = self._best_side(median)
        if target < self.side and median > self._budget_s:
            self._too_large, self._since_slow_s = min(self._too_large, self.side), 0.0
            self._set_side(target)
            return
        self._since_slow_s += max(seconds, self._budget_s)
        if self._since_slow_s > self._retry_s and self._too_large < self._largest:
            self._too_large, self._since_slow_s, self._retry_s = self._largest, 0.0, 2 * self._retry_s
        if target > self.side:
            self._headroom_s += max(seconds, self._budget_s)
            if not self._measured or self._headroom_s > _STEP_UP_S:
                self._set_side(target)
        else:
            self._headroom_s = 0.0
        self._measured = True

    def _best_side(self, seconds: float) -> int:
        """Return the largest shorter side that should reach the frame rate, if a frame takes `seconds`."""
        limit = self.side * (_BUDGET_FRACTION * self._budget_s / max(seconds, 1e-6)) ** 0.5  # time ∝ pixels
        sides = [side for side in self._sides if side <= limit and side < self._too_large]
        return sides[-1] if sides else self._sides[0]

    def _set_side(self, side: int) -> None:
        self.side = side
        self._times.clear()
        self._headroom_s, self._measured = 0.0, True


class _LiveStylizer:
    """Holds a stylizer for the current settings and size, and reloads it when they change."""

    def __init__(self) -> None:
        self._style: FrameStylizer | AsyncStylizer | None = None
        self._interval = 1
        self._loaded: tuple[StylizeSettings, int, int] | None = None

    def load(self, settings: StylizeSettings, width: int, height: int) -> bool:
        """Load the style for these settings and this size; return False if it is already loaded."""
        if self._loaded == (settings, width, height):
            return False
        self.close()
        interval = settings.interpolate
        self._interval = 1 if settings.style == "none" else _AUTO_INTERVAL if interval == "auto" else interval
        effective = settings
        # A frame this small was already downscaled for speed.
        if settings.inference_size == "auto" and min(width, height) <= DEFAULT_INFERENCE_SIZE:
            effective = replace(settings, inference_size="full")
        style = FrameStylizer(effective, width, height)
        self._style = style if self._interval == 1 else AsyncStylizer(style, width, height)
        self._loaded = (settings, width, height)
        self._style(np.zeros((height, width, 3), np.uint8))  # warm-up
        self._style.forget()
        return True

    def __call__(self, pixels: Pixels) -> Pixels:
        assert self._style is not None
        return self._style(pixels)

    @property
    def inference_s_per_frame(self) -> float:
        """Background inference time per shown frame, in seconds; 0 without frame interpolation."""
        return self._style.inference_s / self._interval if isinstance(self._style, AsyncStylizer) else 0.0

    def close(self) -> None:
        if self._style is not None:
            self._style.close()


class _Statistics:
    """Tracks the frame rate and latency of the shown frames."""

    def __init__(self) -> None:
        self.last: Status | None = None
        self._times: deque[float] = deque()
        self._delays: deque[float] = deque(maxlen=30)
        self._shown = 0
        self._size, self._since = (0, 0), 0

    def add(self, frame: ReceivedFrame, width: int, height: int, dropped: int) -> Status:
        """Record a frame that is about to be shown, and return the updated status."""
        now = time.monotonic()
        if self._size != (width, height):
            self._size, self._since = (width, height), self._shown
            self._times.clear()
            self._delays.clear()
        self._shown += 1
        self._times.append(now)
        while now - self._times[0] > _FPS_WINDOW_S:
            self._times.popleft()
        self._delays.append(1000 * (now - frame.at))
        span = self._times[-1] - self._times[0]
        fps = (len(self._times) - 1) / span if span > 0 else 0.0
        delay = sorted(self._delays)[len(self._delays) // 2]
        self.last = Status(round(fps, 1), round(delay, 1), width, height, self._shown, dropped)
        return self.last

    @property
    def is_stable(self) -> bool:
        """Whether enough frames were shown at the current size to report it."""
        return self._shown - self._since >= _STABLE_FRAMES


def _next_frame(reader: LatestFrameReader, source: str) -> ReceivedFrame | None:
    try:
        return reader.take(_TIMEOUT_S)
    except TimeoutError as exc:
        raise InputError(f"{display_name(source)}: no frame was received for {_TIMEOUT_S:g} s") from exc


def _scaled_size(pixels: Pixels, side: int) -> tuple[int, int]:
    """Return an even width and height with the shorter side `side`; a frame is never upscaled."""
    height, width = pixels.shape[:2]
    if side >= min(height, width):
        return width, height
    scale = side / min(height, width)
    return 2 * round(width * scale / 2), 2 * round(height * scale / 2)


def _encode_jpeg(pixels: Pixels) -> bytes:
    ok, data = cv2.imencode(".jpg", pixels[..., 2::-1], [cv2.IMWRITE_JPEG_QUALITY, _JPEG_QUALITY])
    assert ok
    jpeg: bytes = data.tobytes()
    return jpeg

"""The loop of a live stream: take the newest frame, stylise it, show it."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.engine.stream import FrameStylizer
from scenivid.errors import InputError
from scenivid.live.async_stylizer import AsyncStylizer
from scenivid.live.controls import LiveControls
from scenivid.live.reader import LatestFrameReader, ReceivedFrame
from scenivid.live.sizes import AdaptiveSize
from scenivid.live.sources import display_name, open_stream
from scenivid.pixels import Pixels
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE

if TYPE_CHECKING:
    from scenivid.styles.interface import Stylizer

_FPS_WINDOW_S = 3.0
"""Seconds over which the frame rate is averaged."""
_TIMEOUT_S = 20.0
"""Seconds without a frame after which a stream counts as dead."""
_JPEG_QUALITY = 90
"""Quality of JPEG, 1 to 100: artefacts are hard to see, and a local connection has room for it."""
_AUTO_INTERVAL = 3
"""Frames that may be drawn from the last painting while the next is made, with `key_frames='auto'`."""
_STABLE_FRAMES = 15
"""Frames at one size before it is reported, so that the search for it isn't."""


@dataclass(frozen=True)
class LiveSettings:
    """Settings of a live stream."""

    rate_hz: float = 15.0
    """Frames a second that the size is chosen for."""
    side: int | None = None
    """Shorter side, in pixels; None for the largest that reaches the rate."""
    loop: bool = False
    """Begin a file again at its end."""
    duration_s: float | None = None
    """End after so long; None for never."""


@dataclass(frozen=True)
class Status:
    """How a stream is doing, for people."""

    fps: float
    """Frames that were shown in each of the last seconds."""
    delay_ms: float
    """Median delay of the last frames, from when they were due to when they were shown."""
    width: int
    height: int
    shown: int
    dropped: int
    """Frames that were skipped to keep up."""

    @property
    def size(self) -> str:
        """Width x height."""
        return f"{self.width}x{self.height}"


class Screen(Protocol):
    """Shows the frames."""

    def show(self, jpeg: bytes, status: Status) -> None:
        """Show a picture."""


def run_live(
    source: str,
    settings: StylizeSettings,
    live: LiveSettings,
    screen: Screen,
    changed: Callable[[Status], None] = lambda status: None,
    stylizer: Stylizer | None = None,
    dials: LiveControls | None = None,
) -> Status:
    """Stylize a stream onto a screen until it ends; frames that come too quickly are passed over.

    Args:
        source: as of `sources.open_stream`.
        settings: what is about files has no meaning here; with `key_frames`, a painting may take the time of
            so many frames, and those that come meanwhile are drawn from the one before.
        live: size and rate.
        screen: shows the frames.
        changed: called whenever a size has been chosen.
        stylizer: used in place of `settings.style`.
        dials: turned meanwhile; they take the place of `settings`.

    Raises:
        InputError: the stream can't be opened, gives no frame, or is silent for long.
        CheckpointError, ConfigError: as of `FrameStylizer`.
    """
    painter, tally = _LiveStylizer(stylizer), _Statistics()
    sizes: AdaptiveSize | None = None
    short = reported = 0
    with (
        LatestFrameReader(lambda: open_stream(source, settings.reading), loop=live.loop) as newest,
        closing(painter),
    ):
        ends = None if live.duration_s is None else time.monotonic() + live.duration_s
        while (frame := _next_frame(newest, source)) is not None:
            if sizes is None or min(frame.pixels.shape[:2]) != short:
                short = min(frame.pixels.shape[:2])
                sizes = AdaptiveSize(live.rate_hz, short, live.side)
            width, height = _scaled_size(frame.pixels, sizes.side)
            look = dials.settings if dials else settings
            if painter.set(look, width, height):  # loading took time: this frame is old by now
                frame = _next_frame(newest, source) or frame
            start = time.monotonic()
            pixels = _resize(frame.pixels, width, height)
            painted = painter(pixels)
            jpeg = _encode_jpeg(dials.wiped(pixels, painted) if dials else painted)
            sizes.see(max(time.monotonic() - start, painter.share_s))
            status = tally.add(frame, width, height, newest.dropped)
            screen.show(jpeg, status)
            if height != reported and tally.settled:
                changed(status)
                reported = height
            if ends is not None and time.monotonic() >= ends:
                break
    if tally.last is None:
        raise InputError(f"{display_name(source)}: no frame was received")
    return tally.last


class _LiveStylizer:
    """One look, at one size at a time."""

    def __init__(self, stylizer: Stylizer | None) -> None:
        self._given = stylizer
        self._style: FrameStylizer | AsyncStylizer | None = None
        self._apart = 1
        self._wanted: tuple[StylizeSettings, int, int] | None = None

    def set(self, settings: StylizeSettings, width: int, height: int) -> bool:
        """Load a look for a size; False if it is loaded already."""
        if self._wanted == (settings, width, height):
            return False
        self.close()
        keys = settings.key_frames
        self._apart = 1 if settings.style == "none" else _AUTO_INTERVAL if keys == "auto" else keys
        look = settings
        if (
            settings.paint == "auto" and min(width, height) <= DEFAULT_INFERENCE_SIZE
        ):  # it is that small to be quick
            look = replace(settings, paint="full")
        style = FrameStylizer(look, width, height, stylizer=self._given)
        self._style = style if self._apart == 1 else AsyncStylizer(style, width, height)
        self._wanted = (settings, width, height)
        self._style(np.zeros((height, width, 3), np.uint8))  # what is slow only once
        self._style.forget()
        return True

    def __call__(self, pixels: Pixels) -> Pixels:
        """A frame of the size that was set, stylised."""
        assert self._style is not None
        return self._style(pixels)

    @property
    def share_s(self) -> float:
        """Seconds of painting for each frame that is shown, where some are drawn meanwhile."""
        return self._style.painting_s / self._apart if isinstance(self._style, AsyncStylizer) else 0.0

    def close(self) -> None:
        if self._style is not None:
            self._style.close()


class _Statistics:
    """Counts what was shown."""

    def __init__(self) -> None:
        self.last: Status | None = None
        self._times: deque[float] = deque()
        self._delays: deque[float] = deque(maxlen=30)
        self._shown = 0
        self._size, self._since = (0, 0), 0

    def add(self, frame: ReceivedFrame, width: int, height: int, dropped: int) -> Status:
        """One more frame is ready to be shown."""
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
    def settled(self) -> bool:
        """Whether enough was shown at the present size to tell of it."""
        return self._shown - self._since >= _STABLE_FRAMES


def _next_frame(newest: LatestFrameReader, source: str) -> ReceivedFrame | None:
    try:
        return newest.take(_TIMEOUT_S)
    except TimeoutError as exc:
        raise InputError(f"{display_name(source)}: no frame was received for {_TIMEOUT_S:g} s") from exc


def _scaled_size(pixels: Pixels, side: int) -> tuple[int, int]:
    """Width and height, even, with a shorter side of `side`; the frame's own where it is no larger."""
    height, width = pixels.shape[:2]
    if side >= min(height, width):
        return width, height
    scale = side / min(height, width)
    return 2 * round(width * scale / 2), 2 * round(height * scale / 2)


def _resize(pixels: Pixels, width: int, height: int) -> Pixels:
    if pixels.shape[:2] == (height, width):
        return pixels
    return cv2.resize(pixels, (width, height), interpolation=cv2.INTER_AREA)


def _encode_jpeg(pixels: Pixels) -> bytes:
    done, data = cv2.imencode(".jpg", pixels[..., 2::-1], [cv2.IMWRITE_JPEG_QUALITY, _JPEG_QUALITY])
    assert done
    jpeg: bytes = data.tobytes()
    return jpeg

"""Reads frames from cameras, files and network streams, with the time at which each should be shown.

Only the newest frame is kept: a slow consumer misses frames, but never falls behind.
"""

from __future__ import annotations

import re
import ssl
import threading
import time
import warnings
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass
from fractions import Fraction
from itertools import chain
from pathlib import Path
from urllib.parse import urlsplit

import av
import cv2
import numpy as np
from av.container import InputContainer
from av.video.frame import VideoFrame

from scenivid.errors import InputError
from scenivid.pixels import Clip, Pixels, convert_depth, interleave
from scenivid.video.container import (
    DEMUXERS,
    TEXT_ERRORS,
    check_size,
    decoder_limits,
    is_pipe,
    video_stream,
)
from scenivid.video.describe import describe
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.reading.clips import frames_to_clips
from scenivid.video.reading.decoding import decode
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.tonemap import as_sdr

SCHEMES = ("http", "https", "rtsp")
"""Supported URL schemes. Only the URL that the user has typed is ever opened."""
_PROTOCOLS = "http,https,httpproxy,tls,tcp,rtsp,rtp,udp"
"""Protocols that FFmpeg may use for them; never files."""
_URL = re.compile(r"([a-z][a-z0-9+.-]+)://", re.IGNORECASE)
_TIMEOUT_S = 10.0
"""Seconds without an answer after which an address counts as unreachable."""
_MAX_LATE_S = 0.1
"""Seconds that a frame may be late before the schedule is moved: the source then plays slower instead of
catching up in a rush."""


@dataclass(frozen=True, eq=False)
class LiveFrame:
    """One frame of a stream."""

    pixels: Pixels
    """RGB, uint8, [H, W, 3]."""
    due: Fraction | None
    """Presentation time in seconds after the first frame; None for live sources, whose frames are due now."""


def open_stream(source: str, reading: ReadSettings | None = None) -> Generator[LiveFrame, None, None]:
    """Open a camera ('0', '/dev/video0'), a URL, a file or `-`, and return its frames.

    Raises:
        InputError: it can't be opened, or the URL's scheme is not supported.
    """
    reading = reading or ReadSettings()
    match = _URL.match(source)
    if match is not None:
        scheme = match[1].lower()
        if scheme not in SCHEMES:
            raise InputError(f"{display_name(source)}: only {', '.join(SCHEMES)} addresses are supported")
        return _url(source, reading)
    if source.isdecimal() or Path(source).is_char_device():
        return _camera(source)
    return _file(Path(source), reading)


def display_name(source: str) -> str:
    """Return the name of a source for display, without the credentials that a URL may contain."""
    if _URL.match(source) is None:
        return source
    with suppress(ValueError):
        parts = urlsplit(source)
        if parts.username or parts.password:
            return parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
        return source
    return "the address"


@dataclass(frozen=True, eq=False)
class ReceivedFrame:
    """A frame of a live stream, with the wall-clock time at which it should be shown."""

    pixels: Pixels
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
        with closing(self._open_frames()) as stream:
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


def _camera(name: str) -> Generator[LiveFrame, None, None]:
    level = cv2.utils.logging.getLogLevel()
    cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_SILENT)  # we report the failure ourselves
    try:
        camera = cv2.VideoCapture(int(name) if name.isdecimal() else name)
    finally:
        cv2.utils.logging.setLogLevel(level)
    try:
        if not camera.isOpened():
            raise InputError(
                f"camera {name} can't be opened: check that it is connected, that access is allowed, and "
                "that no other program is using it"
            )
        camera.set(cv2.CAP_PROP_BUFFERSIZE, 1)  # buffered frames would add latency
        while True:
            ok, bgr = camera.read()
            if not ok:
                return
            yield LiveFrame(np.ascontiguousarray(bgr[..., ::-1]), None)
    finally:
        camera.release()


def _file(path: Path, reading: ReadSettings) -> Generator[LiveFrame, None, None]:
    live = is_pipe(path)
    with open_video(path, how=reading) as reader:
        yield from _live_frames(reader.sdr_clips(1), reader.info, live)


def _url(url: str, reading: ReadSettings) -> Generator[LiveFrame, None, None]:
    name, scheme = Path(display_name(url)), url.partition(":")[0].lower()
    options = {"format_whitelist": f"{DEMUXERS},rtsp,sdp,rtp", "protocol_whitelist": _PROTOCOLS}
    if scheme == "rtsp":
        options["rtsp_flags"] = "prefer_tcp"  # UDP doesn't come through most routers
    else:
        options |= _tls_options()
    try:
        with warnings.catch_warnings():
            # An address without TLS leaves its options unused, but may redirect to one with TLS.
            warnings.filterwarnings("ignore", "The demuxer did not use these options")
            container = av.open(
                url, "r", options=decoder_limits(reading.max_pixels), container_options=options,
                timeout=_TIMEOUT_S, **TEXT_ERRORS,
            )  # fmt: skip
    except (av.FFmpegError, OSError, ValueError) as exc:
        reason = getattr(exc, "strerror", None) or exc
        hint = "; a self-signed certificate must be given in SSL_CERT_FILE" if scheme == "https" else ""
        raise InputError(f"{display_name(url)}: can't be opened ({reason}){hint}") from exc
    with closing(container):
        yield from _container_frames(container, name, reading)


def _tls_options() -> dict[str, str]:
    """Return the options that make FFmpeg verify certificates, as it does by default from version 9.

    http URLs get them too, because they may redirect to https.
    """
    ca_file = ssl.get_default_verify_paths().cafile  # PyAV's wheels don't know where this system has them
    return {"tls_verify": "1"} | ({"ca_file": ca_file} if ca_file else {})


def _container_frames(container: InputContainer, name: Path, reading: ReadSettings) -> Iterator[LiveFrame]:
    stream = video_stream(container, name)
    check_size(stream, name, reading.max_pixels)
    live = container.duration is None
    frames = decode(container, stream, name, failed=lambda: None)
    first = next(frames, None)
    if first is None:
        raise InputError(f"{name}: no frame was received")
    info = describe(container, stream, first, name, reading.tone_map)
    timed = (_with_pts(frame, number) for number, frame in enumerate(chain([first], frames)))
    clips = frames_to_clips(timed, info, 1, ReadDiagnostics(name))
    yield from _live_frames((as_sdr(clip, info) for clip in clips), info, live)


def _with_pts(frame: VideoFrame, number: int) -> VideoFrame:
    if frame.pts is None:
        frame.pts = number
    return frame


def _live_frames(clips: Iterator[Clip], info: VideoInfo, live: bool) -> Iterator[LiveFrame]:
    """Yield 8-bit frames with square pixels, which the viewer and the effects assume."""
    for clip in clips:
        pixels = interleave(convert_depth(clip.array[0], np.uint8))
        if info.sample_aspect != 1:
            pixels = np.asarray(cv2.resize(pixels, info.square_size), np.uint8)
        yield LiveFrame(pixels, None if live else max(Fraction(0), clip.pts[0] - info.start))

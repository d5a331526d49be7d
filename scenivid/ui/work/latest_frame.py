"""The newest frame of a running job: its process writes it into the job's folder, and the server sends it."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from scenivid.engine.observer import frame_observer
from scenivid.imaging import colour
from scenivid.imaging.canvas import Canvas
from scenivid.pixels import Clip, StoredClip
from scenivid.ui.images import encode_jpeg, resize_clip, square_pixels
from scenivid.ui.work.views import proxy_info
from scenivid.video.info import VideoInfo
from scenivid.video.tonemap import as_sdr

IMAGE = "latest.jpg"
_TIME = "latest.txt"
_PART = "latest.part"
_INTERVAL_S = 1.0
"""Seconds between two written frames, so that they barely slow the job down."""
_SHORT_SIDE = 540
"""Shorter side of the image, in pixels."""


def latest_time(folder: Path) -> float | None:
    """Return the source time, in seconds, of a running job's newest frame; None if it has written none."""
    try:
        return float((folder / _TIME).read_text(encoding="ascii"))
    except (OSError, ValueError):
        return None


def write_frame(folder: Path, frame: Clip | StoredClip, info: VideoInfo) -> None:
    """Replace the newest frame, if the system allows it: Windows doesn't while the server reads it."""
    with contextlib.suppress(OSError):
        (folder / _PART).write_bytes(_jpeg(frame, info))
        (folder / _PART).replace(folder / IMAGE)
        (folder / _TIME).write_text(str(float(frame.pts[0] - info.start)), encoding="ascii")


@contextlib.contextmanager
def writing_frames(folder: Path) -> Iterator[None]:
    """Inside this block, the engine's newest frame is written to `folder` once a second."""
    due = 0.0

    def write(frame: Clip | StoredClip, info: VideoInfo) -> None:
        nonlocal due
        if time.monotonic() >= due:
            write_frame(folder, frame, info)
            due = time.monotonic() + _INTERVAL_S

    token = frame_observer.set(write)
    try:
        yield
    finally:
        frame_observer.reset(token)
        for name in _TIME, IMAGE, _PART:
            with contextlib.suppress(OSError):
                (folder / name).unlink()


def _jpeg(frame: Clip | StoredClip, info: VideoInfo) -> bytes:
    if not isinstance(frame, Clip):
        planes = Canvas.of(frame)
        rgb = colour.to_rgb(planes.luma, planes.chroma, planes.matrix, clamped=True)
        frame = Clip(np.multiply(rgb, 255, out=rgb).astype(np.uint8)[None], frame.pts)
    small = proxy_info(info, _SHORT_SIDE)
    frame = resize_clip(as_sdr(frame, info), small.width, small.height)
    return encode_jpeg(square_pixels(frame, info.sample_aspect), 85)

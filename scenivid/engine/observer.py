"""Lets a front end see the frames of a run while they are written."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar

from scenivid.pixels import Clip, StoredClip
from scenivid.video.info import VideoInfo

frame_observer: ContextVar[Callable[[Clip | StoredClip, VideoInfo], None] | None] = ContextVar(
    "frame_observer", default=None
)
"""A callback that gets the first frame of each batch, and the properties of the output.

It must not modify or keep the frame. Workers in other processes don't call it.
"""
serial_parts: ContextVar[int] = ContextVar("serial_parts", default=0)
"""As in `run_stages`. A front end sets it, because its user waits for the first frames."""

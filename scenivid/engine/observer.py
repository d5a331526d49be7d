"""Lets a front end see what a run uses, and its frames while they are written."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from scenivid.engine.run_setup import RunSetup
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
setup_observer: ContextVar[Callable[[RunSetup], None]] = ContextVar("setup_observer", default=lambda _: None)
"""A callback that gets the setup of each run before its first frame. With workers, any thread may call it."""


@contextmanager
def observe_setup(callback: Callable[[RunSetup], None]) -> Iterator[None]:
    """Set `setup_observer` for the runs that this thread starts in the block."""
    token = setup_observer.set(callback)
    try:
        yield
    finally:
        setup_observer.reset(token)

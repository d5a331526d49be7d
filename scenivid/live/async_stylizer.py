"""Frames of a live stream, drawn from the last painting while the next one is painted."""

from __future__ import annotations

import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np

from scenivid.engine.stream import FrameStylizer
from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import FlowMatch, Matcher, MotionFrame
from scenivid.pixels import Pixels, interleave
from scenivid.stages.analyse.cuts import CutDetector, thumbnail
from scenivid.stages.analyse.key_frames import unmatched_fraction
from scenivid.stages.frame import rgb_to_planes
from scenivid.stages.interpolate.interpolator import FrameInterpolator, Neighbour

_MAX_UNEXPLAINED = 0.12
"""Unexplained share of a frame from which it isn't drawn from the last painting, but waits for the next."""


@dataclass(frozen=True, eq=False)
class _Keyframe:
    source: MotionFrame
    planes: Planes
    pixels: Pixels
    seconds: float
    """That painting took."""


class AsyncStylizer:
    """Stylizes frames as they come, each at once. One thread at a time; `close` it."""

    def __init__(self, style: FrameStylizer, width: int, height: int) -> None:
        """
        Args:
            style: paints now and then; closed with this.
            width: of the frames, in pixels.
            height: of the frames, in pixels.
        """
        self._style = style
        self._matcher, self._drawing = Matcher(height, width), FrameInterpolator(height, width)
        self._cuts = CutDetector()
        self._thread = ThreadPoolExecutor(1, "scenivid-painter")
        self._begun: Future[_Keyframe] | None = None
        self._last: _Keyframe | None = None

    @property
    def painting_s(self) -> float:
        """Seconds that the last painting took."""
        return 0.0 if self._last is None else self._last.seconds

    def __call__(self, pixels: Pixels) -> Pixels:
        """The next frame, RGB, uint8, [H, W, 3], stylised."""
        planar = np.ascontiguousarray(np.moveaxis(pixels, 2, 0))
        now = self._matcher.frame(_planes(planar))
        cut = self._cuts.is_cut(thumbnail(planar))
        if cut or self._last is None:
            self._wait()
            self._begin(pixels, now)
            return self._take().pixels
        if self._begun is None or self._begun.done():
            last = self._take()
            self._begin(pixels, now)
        else:
            last = self._last
        match = self._matcher.match(now, last.source)
        if unmatched_fraction(match) > _MAX_UNEXPLAINED:
            last = self._take()
            match = self._matcher.match(now, last.source)
            if last.source is not now:
                self._begin(pixels, now)
        return self._drawn(now, match, last)

    def forget(self) -> None:
        """Start afresh with the next frame."""
        self._wait()
        self._style.forget()
        self._last, self._cuts = None, CutDetector()

    def close(self) -> None:
        """Let go of what is held; safe to call twice."""
        self._thread.shutdown()
        self._style.close()

    def _begin(self, pixels: Pixels, source: MotionFrame) -> None:
        self._begun = self._thread.submit(self._paint, pixels, source)

    def _take(self) -> _Keyframe:
        """The painting in progress, waited for, or the last one."""
        self._wait()
        assert self._last is not None
        return self._last

    def _wait(self) -> None:
        begun, self._begun = self._begun, None
        if begun is not None:
            self._last = begun.result()

    def _paint(self, pixels: Pixels, source: MotionFrame) -> _Keyframe:
        began = time.monotonic()
        painted = self._style(pixels)
        planes = _planes(np.moveaxis(painted, 2, 0))
        return _Keyframe(source, planes, painted, time.monotonic() - began)

    def _drawn(self, now: MotionFrame, match: FlowMatch, last: _Keyframe) -> Pixels:
        planes = self._drawing.draw(now, [Neighbour(match, last.planes, 1.0)])
        rgb = colour.to_rgb(planes.luma, planes.chroma, RGB_MATRIX, clamped=True)
        return interleave(np.rint(rgb * 255).astype(np.uint8))


def _planes(pixels: Pixels) -> Planes:
    """Of RGB, uint8, [3, H, W]."""
    return rgb_to_planes(pixels.astype(np.float32) / np.float32(255), RGB_MATRIX)

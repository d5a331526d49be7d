"""Frame interpolation for a live stream: warps the last model output while the next one is computed."""

from __future__ import annotations

import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from scenivid.engine.stream import FrameStylizer
from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import FlowMatch, Matcher, MotionFrame
from scenivid.pixels import Clip, Pixels, interleave
from scenivid.stages.analyse.cuts import CutDetector
from scenivid.stages.analyse.frame_selection import unmatched_fraction
from scenivid.stages.frame import rgb_to_planes
from scenivid.stages.interpolate.interpolator import Neighbour, interpolate_frame

_MAX_UNEXPLAINED = 0.12
"""A frame with a larger unmatched fraction is not warped from the last output, but waits for the next."""


@dataclass(frozen=True, eq=False)
class _Keyframe:
    """A frame that the model has stylized, with its source."""

    source: MotionFrame
    planes: Planes
    pixels: Pixels
    seconds: float
    """Duration of the inference."""


class AsyncStylizer:
    """Stylizes frames with low latency by running the model in a background thread.

    It takes ownership of `style`. Call it from one thread at a time, and `close` it.
    """

    def __init__(self, style: FrameStylizer, width: int, height: int) -> None:
        self._style = style
        self._matcher = Matcher(height, width)
        self._cuts = CutDetector()
        self._thread = ThreadPoolExecutor(1, "scenivid-inference")
        self._pending: Future[_Keyframe] | None = None
        self._last: _Keyframe | None = None

    @property
    def inference_s(self) -> float:
        """Seconds that the last inference took."""
        return 0.0 if self._last is None else self._last.seconds

    def __call__(self, pixels: Pixels) -> Pixels:
        """Stylize the next frame; input and output are RGB, uint8, [H, W, 3]."""
        planar = np.ascontiguousarray(np.moveaxis(pixels, 2, 0))
        current = self._matcher.frame(_planes(planar))
        (cut,) = self._cuts.cuts(Clip(planar[None], (Fraction(0),)))
        if cut or self._last is None:
            self._wait()
            self._submit(pixels, current)
            return self._newest_keyframe().pixels
        if self._pending is None or self._pending.done():
            last = self._newest_keyframe()
            self._submit(pixels, current)
        else:
            last = self._last
        match = self._matcher.match(current, last.source)
        if unmatched_fraction(match) > _MAX_UNEXPLAINED:
            last = self._newest_keyframe()
            match = self._matcher.match(current, last.source)
            if last.source is not current:
                self._submit(pixels, current)
        return self._warp(current, match, last)

    def forget(self) -> None:
        """Discard the history, so that the next frame starts a new shot."""
        self._wait()
        self._style.forget()
        self._last, self._cuts = None, CutDetector()

    def close(self) -> None:
        """Release the thread and the model; safe to call twice."""
        self._thread.shutdown()
        self._style.close()

    def _submit(self, pixels: Pixels, source: MotionFrame) -> None:
        self._pending = self._thread.submit(self._stylize, pixels, source)

    def _newest_keyframe(self) -> _Keyframe:
        """Wait for a running inference, and return the newest frame that the model has stylized."""
        self._wait()
        assert self._last is not None
        return self._last

    def _wait(self) -> None:
        pending, self._pending = self._pending, None
        if pending is not None:
            self._last = pending.result()

    def _stylize(self, pixels: Pixels, source: MotionFrame) -> _Keyframe:
        start = time.monotonic()
        stylized = self._style(pixels)
        planes = _planes(np.moveaxis(stylized, 2, 0))
        return _Keyframe(source, planes, stylized, time.monotonic() - start)

    def _warp(self, current: MotionFrame, match: FlowMatch, last: _Keyframe) -> Pixels:
        planes = interpolate_frame(current, [Neighbour(match, last.planes, 1.0)])
        rgb = colour.to_rgb(planes.luma, planes.chroma, RGB_MATRIX, clamped=True)
        return interleave(np.rint(rgb * 255).astype(np.uint8))


def _planes(pixels: Pixels) -> Planes:
    """Convert RGB, uint8, [3, H, W] to luma and chroma planes."""
    return rgb_to_planes(pixels.astype(np.float32) / np.float32(255), RGB_MATRIX)

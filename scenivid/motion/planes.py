"""Optical flow of planes on the CPU: DIS in both directions, with the checks of `motion.consistency`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_601, YCBCR_TO_RGB
from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.fields import Field, split
from scenivid.imaging.filters import to_uint8, weighted_sum
from scenivid.imaging.planes import Grey, Plane, Planes, State, cv
from scenivid.imaging.pointwise import convolve, exp, falloff, maximum, pointwise, sqrt, square
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import ERROR_SCALE, FLOW_ERROR_PX, STILL_PX, STILL_SIDE, working_size
from scenivid.motion.dis import FINE_SIDE, Dis, Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.grain import ASSUMED_CONFIDENCE
from scenivid.motion.grain_planes import assume_motion

_TO_GREY = np.array(LUMA_601, np.float32) * 255
_SAME = (1.0,)
_FORWARD = (0.0, -1.0, 1.0)
_THIRDS = (1 / 3, 1 / 3, 1 / 3)
"""Taps along one axis."""


@dataclass(frozen=True, eq=False)
class MotionFrame:
    """A source frame at the size at which optical flow is estimated."""

    rgb: Plane
    """Floats in [0, 1], [3, h, w]."""
    fine: Grey | None = None
    """The 8-bit luma at the higher resolution of `Effort.FINE`."""
    source: Planes | None = None
    """The frame at the inference size, if interpolation is to look for small changes in it."""

    @cached_property
    def grey(self) -> NDArray[np.uint8]:
        """The 8-bit luma that DIS takes, [h, w]."""
        return np.asarray(cv.convertScaleAbs(weighted_sum(list(self.rgb), _TO_GREY)), np.uint8)


@dataclass(frozen=True, eq=False)
class FlowMatch:
    """The optical flow from a frame to another frame, before the forward–backward check."""

    flow: Plane
    """Offset of each pixel to its position in the other frame, (u, v) in pixels, [2, h, w]."""
    moved: Plane
    """The other frame, warped onto this one, [3, h, w]."""
    likeness: Plane
    """How well `moved` explains this frame, 0..1, [h, w]."""
    found: Plane
    """The flow as estimated, before values at the noise level were set to 0."""
    fine: Plane | None = None
    """As `PlaneMotion.fine`."""


class Matcher:
    """Estimates optical flow between frames of one size. Calls may be concurrent."""

    def __init__(
        self, height: int, width: int, estimator: str = "dis", effort: Effort = Effort.BRISK
    ) -> None:
        """`estimator` is 'dis', or 'none' for a flow of zero."""
        self._search = Dis(effort) if estimator == "dis" else None
        self._check = Dis(effort.check)
        side = self._search.long_side if self._search else STILL_SIDE
        self._size = working_size(height, width, side)
        self._fine_size = working_size(height, width, FINE_SIDE) if effort is Effort.FINE else None
        self._still_px = STILL_PX * max(self._size) / max(height, width)

    def frame(self, source: Planes) -> MotionFrame:
        """Downscale a source frame to the size of the flow."""
        small = [resize(plane, self._size) for plane in (source.luma, *source.chroma)]
        now = np.stack([weighted_sum(small, row) for row in YCBCR_TO_RGB])
        fine = None if self._fine_size is None else to_uint8(resize(source.luma, self._fine_size))
        return MotionFrame(np.clip(now, 0, 1, out=now), fine)

    def match(self, one: MotionFrame, other: MotionFrame) -> FlowMatch:
        """Estimate the flow from `one` to `other`."""
        if self._search is None:
            flow = np.zeros((2, *self._size), np.float32)
            return FlowMatch(flow, other.rgb, _similarity(one.rgb, other.rgb), flow)
        if one.fine is None or other.fine is None:
            fine, found = None, _parts(self._search.between(one.grey, other.grey))
        else:
            fine = self._search.between(one.fine, other.fine)
            scales = np.divide(self._size, one.fine.shape, dtype=np.float32)[::-1, None, None]
            found = _parts(resize(fine, self._size)) * scales
        flow = zero_noise(found, self._still_px)
        moved = _warp(other.rgb, flow)
        return FlowMatch(flow, moved, _similarity(one.rgb, moved), found, fine)

    def motion(self, one: MotionFrame, other: MotionFrame, match: FlowMatch) -> PlaneMotion:
        """Add a confidence to the match of `one` in `other`, using the flow in the opposite direction."""
        flow, confidence, assumed = match.flow, match.likeness, None
        if self._search is not None:
            forth = _parts(self._check.between(other.grey, one.grey))
            trip = _forward_backward_check(flow, forth)
            flow, assumed = assume_motion(one.rgb, other.rgb, match.moved, flow, trip)
            confidence = confidence * trip
            if assumed is not None:
                confidence += assumed * (ASSUMED_CONFIDENCE - confidence)
        return PlaneMotion(np.moveaxis(flow, 0, 2), confidence, assumed, match.fine)


class MotionAnalyser:
    """Estimates the flow from each frame to the previous one. It is not thread-safe."""

    def __init__(
        self, height: int, width: int, estimator: str = "dis", effort: Effort = Effort.BRISK
    ) -> None:
        self._matcher = Matcher(height, width, estimator, effort)
        self._last: MotionFrame | None = None

    def step(self, source: Planes, cut: bool = False) -> PlaneMotion | None:
        """Motion from `source` to the previous one; None at the first frame and at a cut."""
        return self.defer(source, cut)()

    def defer(self, source: Planes, cut: bool = False) -> Callable[[], PlaneMotion | None]:
        """Like `step`, but the estimate is left to the returned function, which any thread may call."""
        matcher, (now, before) = self._matcher, self._advance(source, cut)
        return lambda: None if before is None else matcher.motion(now, before, matcher.match(now, before))

    def defer_match(self, source: Planes, cut: bool) -> Callable[[], FlowMatch | None]:
        """Like `defer`, without the flow in the opposite direction."""
        now, before = self._advance(source, cut)
        return lambda: None if before is None else self._matcher.match(now, before)

    def state(self) -> State:
        """The state, as named arrays; empty before the first frame."""
        arrays = {} if self._last is None else {"last": self._last.rgb, "fine": self._last.fine}
        return {name: array for name, array in arrays.items() if array is not None}

    def restore(self, state: State | None) -> None:
        """Continue from what `state` returned, or begin anew."""
        if not state:
            self._last = None
            return
        fine = np.array(state["fine"], np.uint8) if "fine" in state else None
        self._last = MotionFrame(np.array(state["last"], np.float32), fine)

    def _advance(self, source: Planes, cut: bool) -> tuple[MotionFrame, MotionFrame | None]:
        before = None if cut else self._last
        self._last = self._matcher.frame(source)
        return self._last, before


def ends_inside(flow: Plane) -> NDArray[np.bool_]:
    """Where a flow, [2, h, w], stays within the frame."""
    _, height, width = flow.shape
    across = flow[0] + np.arange(width, dtype=np.float32)
    down = flow[1] + np.arange(height, dtype=np.float32)[:, None]
    inside = cv.bitwise_and(cv.inRange(across, -0.5, width - 0.5), cv.inRange(down, -0.5, height - 0.5))
    return np.asarray(inside != 0)


def _parts(flow: Plane) -> Plane:
    """[h, w, 2] as [2, h, w]: filters take half as long on planes of their own."""
    return np.ascontiguousarray(flow.transpose(2, 0, 1))


def _warp(planes: Plane, flow: Plane) -> Plane:
    """Warp [c, h, w] along a flow, [2, h, w], repeating the border."""
    return sample_planes(list(planes), flow, planes.shape[1:])


def _forward_backward_check(back: Plane, forth: Plane) -> Plane:
    """As `motion.consistency.forward_backward_check`, [2, h, w] to [h, w]."""
    trust = _trust_round_trip(*split(back), *split(_warp(forth, back)))
    return np.asarray(trust[0] * ends_inside(back))


@pointwise
def _trust_round_trip(u: Field, v: Field, met_u: Field, met_v: Field) -> Field:
    length = square(u) + square(v)
    error = square(u + met_u) + square(v + met_v)
    tolerance = 0.01 * (length + square(met_u) + square(met_v)) + 0.5
    edge = (_gradient_square(u) + _gradient_square(v)) / (0.05 * length + 0.05)
    return exp(-error / tolerance) * falloff(edge)


def zero_noise(flow: Plane, threshold_px: float) -> Plane:
    """As `motion.consistency.zero_noise`, [2, h, w]."""
    speed = np.sqrt(np.einsum("chw,chw->hw", flow, flow))
    return np.asarray(flow * np.clip(speed * np.float32(1 / threshold_px) - 1, 0, 1))


def _similarity(image: Plane, other: Plane) -> Plane:
    """As `motion.consistency.similarity`, RGB [3, h, w] to [h, w]."""
    excess, residue = _compare(tuple(split(image)), tuple(split(image - other)))
    sample = np.asarray(residue)[0, ::5, ::5].reshape(-1)
    rank = max(1, sample.size // 3) - 1
    noise = min(float(np.partition(sample, rank)[rank]) / 0.54, 0.03)
    return np.asarray(_rate_excess(excess, noise)[0])


@pointwise
def _compare(image: tuple[Field, ...], difference: tuple[Field, ...]) -> tuple[Field, Field]:
    """The difference that no small error of the flow explains, and its finest detail, which is noise."""
    error = _mean(*map(abs, difference))
    slope = sqrt(_mean(*map(_gradient_square, image)))
    residue = _mean(*(abs(one - convolve(one, _THIRDS, _THIRDS)) for one in difference))
    return error - FLOW_ERROR_PX * slope, residue


@pointwise
def _rate_excess(excess: Field, noise: float) -> Field:
    return exp(-square(maximum(convolve(excess, _THIRDS, _THIRDS) - 1.5 * noise, 0) / ERROR_SCALE))


def _gradient_square(plane: Field) -> Field:
    """|∇|² from forward differences, which are 0 at the far border."""
    return square(convolve(plane, _FORWARD, _SAME)) + square(convolve(plane, _SAME, _FORWARD))


def _mean(red: Field, green: Field, blue: Field) -> Field:
    return (red + green + blue) / 3

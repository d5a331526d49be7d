"""Optical flow of planes on the CPU: DIS in both directions, with the checks of `motion.consistency`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_601, YCBCR_TO_RGB
from scenivid.imaging.filters import mean3, to_uint8, weighted_sum
from scenivid.imaging.planes import Grey, Plane, Planes, State, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import ERROR_SCALE, FLOW_ERROR_PX, STILL_PX, STILL_SIDE, working_size
from scenivid.motion.dis import FINE_SIDE, Dis, Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.grain import ASSUMED_CONFIDENCE
from scenivid.motion.grain_planes import assume_motion
from scenivid.motion.sampler import displace

_TO_GREY = np.array(LUMA_601, np.float32) * 255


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
        matcher, now = self._matcher, self._matcher.frame(source)
        before, self._last = None if cut else self._last, now
        return lambda: None if before is None else matcher.motion(now, before, matcher.match(now, before))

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
    moved = np.empty_like(planes)
    for plane, out in zip(planes, moved, strict=True):
        displace(plane, (flow[0], flow[1]), out=out)
    return moved


def _forward_backward_check(back: Plane, forth: Plane) -> Plane:
    """As `motion.consistency.forward_backward_check`, [2, h, w] to [h, w]."""
    met = _warp(forth, back)
    square = _sum_of_squares(back)
    error = _sum_of_squares(back + met)
    tolerance = cv.addWeighted(square, 0.01, _sum_of_squares(met), 0.01, 0.5)
    edge = cv.divide(_gradient_square(back), cv.addWeighted(square, 0.05, square, 0, 0.05))
    trust = cv.exp(cv.divide(error, tolerance, scale=-1))
    edge *= edge
    edge += 1
    cv.divide(trust, edge, dst=trust)
    trust *= ends_inside(back)
    return np.asarray(trust, np.float32)


def zero_noise(flow: Plane, threshold_px: float) -> Plane:
    """As `motion.consistency.zero_noise`, [2, h, w]."""
    speed = np.sqrt(_sum_of_squares(flow))
    return flow * np.clip(speed * np.float32(1 / threshold_px) - 1, 0, 1)


def _similarity(image: Plane, other: Plane) -> Plane:
    """As `motion.consistency.similarity`, RGB [3, h, w] to [h, w]."""
    difference = image - other
    sample = [np.abs(plane[::5, ::5] - mean3(plane)[::5, ::5]) for plane in difference]
    residue = np.mean(sample, axis=0).reshape(-1)
    rank = max(1, residue.size // 3) - 1
    noise = min(float(np.partition(residue, rank)[rank]) / 0.54, 0.03)
    np.abs(difference, out=difference)
    error = mean3(difference[0] + difference[1] + difference[2])
    slope = mean3(np.sqrt(_gradient_square(image)))
    share = FLOW_ERROR_PX / ERROR_SCALE / np.sqrt(3)
    excess = cv.addWeighted(error, 1 / ERROR_SCALE / 3, slope, -share, -1.5 * noise / ERROR_SCALE)
    np.maximum(excess, 0, out=excess)
    return np.asarray(cv.exp(cv.multiply(excess, excess, scale=-1)), np.float32)


def _gradient_square(image: Plane) -> Plane:
    """|∇|² summed over channels, [c, h, w] to [h, w]; forward differences, 0 at the far border."""
    square = np.zeros(image.shape[1:], np.float32)
    step = np.zeros_like(square)
    for plane in image:  # flattened, because NumPy is several times slower on rows with gaps
        np.subtract(plane.reshape(-1)[1:], plane.reshape(-1)[:-1], out=step.reshape(-1)[:-1])
        step[:, -1] = 0
        cv.accumulateSquare(step, square)
        np.subtract(plane[1:], plane[:-1], out=step[:-1])
        step[-1] = 0
        cv.accumulateSquare(step, square)
    return square


def _sum_of_squares(image: Plane) -> Plane:
    """Sum the squares over the channels: [c, h, w] to [h, w]."""
    square: Plane = np.einsum("chw,chw->hw", image, image)
    return square

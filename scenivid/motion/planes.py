"""Optical flow of planes on the CPU: DIS in both directions, with the checks of `motion.consistency`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_601, YCBCR_TO_RGB
from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.filters import to_uint8, weighted_sum
from scenivid.imaging.planes import Grey, Plane, Planes, State, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import STILL_PX, STILL_SIDE, check_flow, similarity, working_size, zero_noise
from scenivid.motion.dis import FINE_SIDE, Dis, Effort
from scenivid.motion.frame_motion import PlaneMotion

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
            return FlowMatch(flow, other.rgb, np.asarray(similarity(one.rgb, other.rgb)[0]), flow)
        if one.fine is None or other.fine is None:
            fine, found = None, _parts(self._search.between(one.grey, other.grey))
        else:
            fine = self._search.between(one.fine, other.fine)
            scales = np.divide(self._size, one.fine.shape, dtype=np.float32)[::-1, None, None]
            found = _parts(resize(fine, self._size)) * scales
        flow = zero_noise(found, self._still_px)
        moved = sample_planes(list(other.rgb), flow, self._size)
        return FlowMatch(flow, moved, np.asarray(similarity(one.rgb, moved)[0]), found, fine)

    def motion(self, one: MotionFrame, other: MotionFrame, match: FlowMatch) -> PlaneMotion:
        """Add a confidence to the match of `one` in `other`, using the flow in the opposite direction."""
        if self._search is None:
            return PlaneMotion(np.moveaxis(match.flow, 0, 2), match.likeness)
        forward = _parts(self._check.between(other.grey, one.grey))
        checked: Any = check_flow(one.rgb, other.rgb, match.moved, match.likeness[None], match.flow, forward)
        flow, confidence, assumed = checked
        return PlaneMotion(
            np.moveaxis(flow, 0, 2), confidence[0], None if assumed is None else assumed[0], match.fine
        )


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


def _parts(flow: Plane) -> Plane:
    """[h, w, 2] as [2, h, w]: filters take half as long on planes of their own."""
    return np.ascontiguousarray(flow.transpose(2, 0, 1))

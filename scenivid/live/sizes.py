"""Finds the largest frame size at which a live stream reaches its frame rate, by measuring."""

from __future__ import annotations

from collections import deque

SIDES = (1080, 720, 540, 480, 432, 360, 320, 288, 240, 216, 180, 144, 120, 96)
"""Shorter sides, in pixels."""
INITIAL_SIDE = 216
"""Shorter side before anything was measured: small, so that the first frames appear soon."""
_BUDGET_FRACTION = 0.85
"""Fraction of a frame's time that stylizing may take; the rest is for reading and showing it."""
_MEDIAN_FRAMES = 8
"""Frames over which the median time is taken."""
_STEP_UP_S = 4.0
"""Seconds that a size must have been fast enough before a larger one is tried."""
_RETRY_S = 60.0
"""Seconds before a size that was too slow is tried again, since the machine may have been busy; doubles each
time."""


class AdaptiveSize:
    """Raises or lowers the shorter side of the frames according to their processing time."""

    def __init__(self, rate_hz: float, largest: int, fixed: int | None = None) -> None:
        """`largest` is the source's shorter side, and `fixed` disables adaptation; both are in pixels."""
        self._budget_s = 1 / rate_hz
        self._sides = sorted({side for side in SIDES if side < largest} | {largest})
        self._fixed = fixed is not None
        self.side = min(fixed or INITIAL_SIDE, largest)
        """The current shorter side, in pixels."""
        self._times: deque[float] = deque(maxlen=_MEDIAN_FRAMES)
        self._measured = False
        self._largest = self._too_large = largest + 1
        self._headroom_s = self._since_slow_s = 0.0
        self._retry_s = _RETRY_S

    def record(self, seconds: float) -> bool:
        """Record the processing time of a frame; return True if `side` has changed."""
        self._times.append(seconds)
        min_frames = _MEDIAN_FRAMES if self._measured else _MEDIAN_FRAMES // 2
        if self._fixed or len(self._times) < min_frames:
            return False
        median = sorted(self._times)[len(self._times) // 2]
        target = self._best_side(median)
        if target < self.side and median > self._budget_s:
            self._too_large, self._since_slow_s = min(self._too_large, self.side), 0.0
            return self._set_side(target)
        self._since_slow_s += max(seconds, self._budget_s)
        if self._since_slow_s > self._retry_s and self._too_large < self._largest:
            self._too_large, self._since_slow_s, self._retry_s = self._largest, 0.0, 2 * self._retry_s
        if target > self.side:
            self._headroom_s += max(seconds, self._budget_s)
            if not self._measured or self._headroom_s > _STEP_UP_S:
                return self._set_side(target)
        else:
            self._headroom_s = 0.0
        self._measured = True
        return False

    def _best_side(self, seconds: float) -> int:
        """Return the largest shorter side that should reach the frame rate, if a frame takes `seconds`."""
        limit = self.side * (_BUDGET_FRACTION * self._budget_s / max(seconds, 1e-6)) ** 0.5  # time ∝ pixels
        sides = [side for side in self._sides if side <= limit and side < self._too_large]
        return sides[-1] if sides else self._sides[0]

    def _set_side(self, side: int) -> bool:
        changed, self.side = side != self.side, side
        self._times.clear()
        self._headroom_s, self._measured = 0.0, True
        return changed

"""Moves the painted clouds with the filmed ones. Speeds are in usual ones, positive to the right."""

from __future__ import annotations

import math
from dataclasses import dataclass

from scenivid.effects.sky.painted import SPEEDS
from scenivid.imaging.jit.kernels import lerp
from scenivid.motion.handover import approach_share

_AGREEMENT = 0.25
_NOISE = 0.5
"""Two consecutive measurements agree within this share of the speed, or within this speed. Corners in grain
or in a plain sky give arbitrary ones."""
_SMOOTHING_S = 0.5
"""Time constant with which the speed follows measurements that agree."""


@dataclass(frozen=True)
class Wind:
    """The clouds' motion in a shot so far. A sky without filmed clouds keeps its first speed."""

    speed: float = 1.0
    blown_s: float = 0.0
    """The distance, as the time that it takes at the usual speed."""
    measured: float | None = None
    """The speed in the latest frame."""
    is_known: bool = False

    def follow(self, drift: float | None, elapsed_s: float) -> Wind:
        """The state after one more frame. `drift` is as in `Tracking`."""
        measured = None if drift is None else drift / SPEEDS["low"] / elapsed_s
        speed, is_known = self.speed, self.is_known
        if (
            measured is not None
            and self.measured is not None
            and math.isclose(measured, self.measured, rel_tol=_AGREEMENT, abs_tol=_NOISE)
        ):
            speed = float(lerp(speed, measured, approach_share(elapsed_s, _SMOOTHING_S) if is_known else 1.0))
            is_known = True
        return Wind(speed, self.blown_s + speed * elapsed_s, measured, is_known)

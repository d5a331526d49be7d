"""Carries coarse masks along the optical flow, and refills them where it fails, as behind a moving arm."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Self

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import follow
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion

_MISMATCH = (0.03, 0.11)
"""Differences in RGB from the warped frame: up to the first is noise, and from the second, other content."""
MISMATCH_BLUR = 0.8
"""Standard deviation in pixels, which averages away noise and aliasing."""
_REFILL_STEP = 3
"""Pixels between the samples from which other content is refilled. Twice this is their reach."""
_BLACK = 0.004
"""Added to two frames before they are divided."""
_STEADY_LIGHT = 0.004
"""A relative change of the brightness that is only noise."""
MOST_UNSEEN = 0.12
"""Share of the frame that may enter before a `MaskTrack` is observed early."""


@dataclass(frozen=True, eq=False, kw_only=True)
class MaskTrack:
    """Masks that a network observes in some frames, and that the flow carries through the others.

    The matte and the sky extend it with their rules for when to observe, and for what to believe.
    """

    estimate: Plane
    """What the observations amount to, carried to this frame, [..., h, w]."""
    shown: Plane
    """The masks on their way to `estimate`, so that they don't pulse with the observations."""
    age: int = 0
    """Frames since the last observation."""
    unseen: Plane | None = None
    """1 for what has entered the frame since then, [h, w]; None for nothing."""

    def carry(self, estimate: Plane, shown: Plane, motion: PlaneMotion) -> Self:
        """Go on to the next frame, onto which the masks have been warped."""
        unseen = motion.add_entered(self.unseen, shown.shape[-2:])
        return replace(self, estimate=estimate, shown=shown, age=self.age + 1, unseen=unseen)

    def accept(self, estimate: Plane, at_once: Plane) -> Self:
        """Take the estimate of a new observation. It is shown without delay where `at_once` is 1."""
        return replace(self, estimate=estimate, age=0, unseen=None).approach(at_once)

    def approach(self, share: Plane | float) -> Self:
        """Move the shown masks a share of the way to the estimate."""
        return replace(self, shown=lerp(self.shown, self.estimate, share))


def find_mismatch(image: Plane, expected: Plane) -> Plane:
    """1 where a small frame shows other content than expected, [h, w]. Both are RGB, [3, h, w]."""
    errors = [abs(gaussian_blur(plane, MISMATCH_BLUR)) for plane in image - expected]
    return ramp(np.asarray(np.maximum.reduce(errors)), *_MISMATCH)


def measure_gain(expected: Plane, brightness: Plane) -> float:
    """The factor by which most of a small frame is brighter than the warped previous one. Both are [h, w]."""
    return float(follow(1.0, np.median((brightness + _BLACK) / (expected + _BLACK)), _STEADY_LIGHT))


def refill(masks: Plane, expected: Plane, image: Plane) -> Plane:
    """For each pixel of `image`, the warped masks of nearby pixels that had its colour in `expected`."""
    return joint_bilateral(masks, expected, image, _REFILL_STEP)

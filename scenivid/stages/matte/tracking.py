"""Carries the parser's observations along the optical flow, and filters them over time.

Each observation is averaged into an estimate. The matte approaches that estimate in equal steps until the
next observation, so it doesn't pulse with the parser. Where the flow fails to explain a frame, as behind a
moving arm, both are refilled from nearby pixels of the same colour, and the next observation counts more.
What enters the frame has no history: it is observed early, and takes that observation at once.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import fast_blur, ramps, smoothstep, square
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane, cv
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.matte import Matte

INTERVAL = 4
"""Frames between two observations."""
PRECISE_INTERVAL = 2
"""The same where the matte's border is visible in the result, as with `--only`."""
_FAST_FROM = 0.3
"""Mean `MatteTrack.stale` of the subjects from which the interval is halved."""
_MOST_UNSEEN = 0.12
"""Share of the frame that may enter before the parser runs early."""
_MOST_UNSEEN_SUBJECTS = 0.005
"""The same for the part of it into which the subjects at the border are extended."""
_SLIVER = 3
"""Pixels of its depth that don't count, so that a shaking camera costs no observations."""
_OBSERVATION_WEIGHT = 0.4
"""Weight of an observation where nothing is stale. Below one half, a single error flips no pixel."""
_MISMATCH = (0.03, 0.11)
"""Differences in RGB from the warped frame: up to the first is noise, and from the second, other content."""
_MISMATCH_BLUR = 0.8
"""Standard deviation in pixels, which averages away noise and aliasing."""
_REFILL_STEP = 3
"""Pixels between the samples from which other content is refilled. Twice this is their reach."""
_CONTRAST = (0.12, 0.88)
"""The probabilities that become 0 and 1 in the matte, which removes the parser's haze."""


@dataclass(frozen=True, eq=False)
class MatteTrack:
    """The state after one frame. All arrays have the height and width of the parser's output."""

    image: Plane
    """The frame as RGB, [3, h, w]."""
    estimate: Plane
    """The running mean of the observations, as from `matte_planes`, [4, h, w]."""
    shown: Plane
    """The planes on their way to `estimate`."""
    stale: Plane
    """1 where the flow has failed since the last observation, [h, w]."""
    age: int = 0
    """Frames since that observation."""
    unseen: Plane | None = None
    """1 for what has entered the frame since then, [h, w]; None for nothing."""

    @property
    def matte(self) -> Matte:
        """The result for this frame."""
        return Matte(*smoothstep(self.shown, *_CONTRAST))

    def needs_observation(self, interval: int) -> bool:
        """Whether the parser should run on this frame."""
        subjects = Matte(*self.estimate).subjects
        if self.unseen is not None:
            deep = cv.erode(self.unseen, square(_SLIVER))
            if deep.mean() > _MOST_UNSEEN or (deep * subjects).mean() > _MOST_UNSEEN_SUBJECTS:
                return True
        is_fast = (self.stale * subjects).sum() > _FAST_FROM * subjects.sum()
        return self.age >= (interval // 2 if is_fast else interval)


def start(image: Plane, observed: Plane) -> MatteTrack:
    """Begin a shot with its first observation."""
    snapped = _snap(observed, image)
    return MatteTrack(image, snapped, snapped, np.zeros_like(image[0]))


def advance(track: MatteTrack, image: Plane, motion: PlaneMotion) -> MatteTrack:
    """Move a track onto the next frame. `update` must follow."""
    sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:])
    planes, expected = sampler.cubic_pair(np.concatenate([track.estimate, track.shown]), track.image)
    expected += (image - expected).mean((1, 2), keepdims=True)  # a change of exposure is not other content
    errors = [abs(fast_blur(plane, _MISMATCH_BLUR)) for plane in image - expected]
    mismatch = ramps(np.maximum.reduce(errors), *_MISMATCH)
    if mismatch.any():
        planes += mismatch * (joint_bilateral(planes, expected, image, _REFILL_STEP) - planes)
    estimate, shown = np.split(planes.clip(0, 1), 2)
    around = fast_blur(cv.dilate(mismatch, square(1)), _MISMATCH_BLUR)
    stale = np.maximum(sampler.linear(track.stale), around)
    unseen = motion.add_entered(track.unseen, stale.shape)
    return MatteTrack(image, estimate, shown, stale, track.age + 1, unseen)


def update(track: MatteTrack, observed: Plane | None, interval: int) -> MatteTrack:
    """Add this frame's observation, if it has one, and take a step towards the estimate."""
    if observed is not None:
        unseen = np.zeros_like(track.stale) if track.unseen is None else track.unseen
        weight = _OBSERVATION_WEIGHT + (1 - _OBSERVATION_WEIGHT) * np.maximum(track.stale, unseen)
        estimate = track.estimate + weight * (_snap(observed, track.image) - track.estimate)
        shown = track.shown + unseen * (estimate - track.shown)
        # The parser often mistakes a sliver at the border, so the next observation replaces it too.
        track = MatteTrack(track.image, estimate, shown, stale=unseen)
    frames_left = interval - track.age
    return replace(track, shown=track.shown + (track.estimate - track.shown) / frames_left)


def _snap(observed: Plane, image: Plane) -> Plane:
    return joint_bilateral(observed, image, image, 1)

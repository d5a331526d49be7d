"""Averages thumbnails of the source and of the result along the flow, in either direction of time.

Both get the same weights and the same resampling. The mean of the source therefore tells how far the mean of
the result applies to a frame: it differs from the frame after an occlusion, a fade or a wrong flow.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import exp, log

import numpy as np

from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.fields import Field, erode, split
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import falloff, lerp, maximum, pointwise, square, stack
from scenivid.imaging.resampling import resize_bilinear, resize_linear
from scenivid.motion.consistency import ERROR_SCALE
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import ends_inside
from scenivid.motion.warp import CUBIC

_LONGEST_S = 20.0
"""Time constant of the memory at a consistency of 1."""
_CONSISTENCY_POWER = 6.5
"""Gives 2 s at the default consistency, and 0.2 s at 0.5."""
_TOLERANCE = 24 / 255
"""Difference between the source and its mean that halves the weight of a history in each frame."""
_CHROMA_SCALE = 1.7
"""A difference in Cb or Cr is about this much larger in RGB."""
_FULL_CONFIDENCE = 0.5
"""Confidence from which the flow is exact enough for thumbnails."""
_FRINGE = 5
"""Side of the area around an occlusion in which a thumbnail mixes the colours of both objects."""
_PURE_CONFIDENCE = 0.8
"""Lowest confidence in that area with which a pixel adds its full weight to a history."""
_MIN_PURITY = 0.05
_FLAT_VARIANCE = (0.5 / 255) ** 2
"""Variance of luma below which a frame says little about the style's gain."""
_CONTRAST_STEP = 0.1
"""Relative change of the source's contrast in one frame that halves the weight of a history. At the end of
a fade, the source hardly changes in levels, but a network that normalizes its input does."""
DARK_OFFSET = 0.04
"""Added to the luma in a ratio, so that dark pixels don't inflate it."""
_MAX_PUMPING = 0.15
"""Relative change of the source's exposure up to which it is still the same scene in the same colours."""


@dataclass(frozen=True, eq=False)
class Sample:
    """The thumbnails of one frame."""

    colours: Plane
    """Luma, Cb and Cr of the source, and then of the result, [6, h, w]."""
    gain: float
    """Slope of the result's luma against the source's, over the whole frame."""
    contrast: float
    """Standard deviation of the source's luma, above 0."""

    @classmethod
    def of(cls, source: Plane, result: Plane) -> Sample:
        """Combine two thumbnails, [3, h, w]."""
        centred = source[0] - source[0].mean()
        covariance = float((centred * result[0]).mean()) + _FLAT_VARIANCE
        variance = float((centred * centred).mean()) + _FLAT_VARIANCE
        return cls(np.concatenate([source, result]), covariance / variance, variance**0.5)

    @property
    def sensitivity(self) -> float:
        """The factor, at least 1, by which a change of the source may grow in the result."""
        return max(1.0, abs(self.gain))


@dataclass(frozen=True, eq=False)
class Link:
    """The correspondence from a frame to an adjacent one, at the size of the thumbnails."""

    flow: Plane
    """(u, v) in pixels, [2, h, w]."""
    keep: Plane
    """The share of a history's weight that survives this step, [h, w]."""
    purity: Plane
    """The weight that the frame adds to it, [h, w]. It is low beside a moving object."""

    @classmethod
    def of(cls, motion: PlaneMotion, sample: Sample, previous: Sample, decay: float) -> Link:
        """Reduce a frame's motion. `decay` is `keep` where the flow is reliable."""
        luma = sample.colours[0]
        size = luma.shape[0], luma.shape[1]
        scales = np.divide(size, motion.flow.shape[:2], dtype=np.float32)[::-1, None, None]
        flow = resize_bilinear(np.moveaxis(motion.flow, 2, 0), size) * scales
        before = sample_planes([previous.colours[0]], flow, size)[0]
        # The flow's confidence falls if the exposure pumps. The thumbnails decide on the share that is lost.
        pumping = find_pumping(luma, before) * luma
        lost = 1 - np.exp(-np.square(pumping / np.float32(ERROR_SCALE)))
        likeness = np.exp(-np.square((before - luma - pumping) / np.float32(ERROR_SCALE)))
        confidence = resize_linear(motion.confidence, size) + lost * likeness
        trust = np.minimum(confidence / np.float32(_FULL_CONFIDENCE), 1)
        purity = np.square(erode(confidence[None], _FRINGE)[0] / np.float32(_PURE_CONFIDENCE))
        return cls(flow, trust * np.float32(decay) * ends_inside(flow), purity.clip(_MIN_PURITY, 1))

    def invert(self) -> Link:
        """Approximate the opposite direction, by one fixed-point iteration."""
        found = sample_planes([*self.flow, self.keep, self.purity], -self.flow, self.keep.shape)
        flow = -found[:2]
        return Link(flow, found[2] * ends_inside(flow), found[3].copy())


@dataclass(frozen=True, eq=False)
class History:
    """The mean of a frame and of those on one side of it."""

    mean: Plane
    """As `Sample.colours`."""
    weight: Plane
    """The effective number of frames in it, above 0, [1, h, w]."""


@dataclass(frozen=True, eq=False)
class Observation:
    """What is known about a frame before any later one arrives."""

    sample: Sample
    past: History
    time_s: float
    link: Link | None
    """To the previous frame; None if the history begins here."""
    repeats: bool = False
    """Whether the frame equals the previous one, so that it adds nothing to a history."""


def memory_length_s(consistency: float) -> float:
    """The time in which the weight of a frame falls to 1/e."""
    return float(_LONGEST_S * consistency**_CONSISTENCY_POWER)


def find_pumping(luma: Plane, other: Plane) -> float:
    """The fraction by which the exposure of `other` is higher, as far as that may be pumping.

    It is a median, so neither moving objects nor a local light change it.
    """
    here, there = luma[::4, ::4], other[::4, ::4]
    change = float(np.median((there - here) / np.maximum(here, DARK_OFFSET)))
    return min(max(change, -_MAX_PUMPING), _MAX_PUMPING)


def decay_since(previous: Observation, sample: Sample, time_s: float, length_s: float) -> float:
    """The share of a history's weight that survives the step from the previous frame."""
    pumping = find_pumping(sample.colours[0], previous.sample.colours[0])
    fading = log((1 + pumping) * sample.contrast / previous.sample.contrast) / _CONTRAST_STEP
    return exp(-max(time_s - previous.time_s, 0) / length_s) / (1 + fading**4)


def extend_history(history: History | None, link: Link | None, sample: Sample) -> History:
    """Add a frame, whose `link` leads to the frame of `history`. Without either, a new history begins."""
    if history is None or link is None:
        return History(sample.colours, np.ones_like(sample.colours[:1]))
    # Linear sampling would blur the mean across the edges of objects within a second.
    *mean, weight = split(sample_planes([*history.mean, *history.weight], link.flow, link.keep.shape, CUBIC))
    strictness = (sample.sensitivity / _TOLERANCE) ** 2
    colours = tuple(split(sample.colours))
    exposure = 1 + find_pumping(sample.colours[0], np.asarray(mean[0])[0])
    fields = _accumulate(colours, link.purity[None], tuple(mean), weight * link.keep, strictness, exposure)
    return History(*map(np.asarray, fields))


@pointwise
def _accumulate(
    colours: tuple[Field, ...],
    purity: Field,
    mean: tuple[Field, ...],
    weight: Field,
    strictness: float,
    exposure: float,
) -> tuple[Field, Field]:
    luma, blue, red = (square(exposure * colours[index] - mean[index]) for index in range(3))
    mismatch = strictness * (luma + _CHROMA_SCALE**2 * (blue + red))
    weight = purity + maximum(weight, 0) * falloff(mismatch)
    rate = purity / weight
    return stack(*(lerp(old, new, rate) for old, new in zip(mean, colours, strict=True))), weight

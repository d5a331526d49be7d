"""Interpolates a skipped frame from the stylized key frames before and after it.

Each key frame's stylized image P(k) is warped by the optical flow f of the source S. The weights w depend on
how near the key frames are and how well they match the source. The residual r is taken from the source:

    P(t) = Σ w P(k)(x + f) + g · r,   r = S(t) − Σ w S(k)(x + f)

The local mean of r is always added, as a change of lighting; its detail only where the flow is unreliable.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import RGB_TO_YCBCR
from scenivid.imaging.filters import box_blur, weighted_sum
from scenivid.imaging.planes import Plane, Planes, cv, half_size
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.planes import FlowMatch, MotionFrame
from scenivid.motion.sampler import FlowSampler

_LIGHT_WINDOW = (9, 9)
"""Size, in pixels, of the window over which the residual counts as a change of lighting."""
_FLICKER = 0.012
"""Changes of light up to this come from the codec and are ignored, in [0, 1]."""
_NOISE = 0.02
"""Differences from pixel to pixel up to this are noise and are ignored, in [0, 1]."""
_GAIN = 0.9
"""g in the formula: the fraction of the residual that is added."""
_MIN_WEIGHT = np.float32(1e-3)
"""Minimum weight of a key frame, so that the weights never add up to 0."""


@dataclass(frozen=True, eq=False)
class Neighbour:
    """A key frame before or after the frame that is interpolated."""

    match: FlowMatch
    """Where the interpolated frame's pixels are in this key frame."""
    stylized: Planes
    weight: float
    """Its weight where both key frames match equally well; above 0."""


class FrameInterpolator:
    """Interpolates frames of one size. Not thread-safe."""

    def __init__(self, height: int, width: int) -> None:
        sizes = (height, width), half_size(height, width)
        self._samplers = {size: (FlowSampler(size), FlowSampler(size)) for size in sizes}

    def draw(self, frame: MotionFrame, neighbours: Sequence[Neighbour]) -> Planes:
        """Interpolate a frame from the previous key frame alone, or from those on both sides."""
        first, last = neighbours[0], neighbours[-1]
        residual, confidence, weight = frame.rgb - first.match.moved, first.match.likeness, None
        if last is not first:
            before, after = (key.weight * (key.match.likeness + _MIN_WEIGHT) for key in neighbours)
            weight = after / (before + after)
            residual += weight * (first.match.moved - last.match.moved)
            confidence = confidence + weight * (last.match.likeness - confidence)
        for samplers in self._samplers.values():
            for sampler, key in zip(samplers, neighbours, strict=False):
                sampler.point(key.match.flow)
        correction = _correction(residual, confidence)
        images = [key.stylized for key in neighbours]
        luma = self._blend([key.luma for key in images], weight, correction[0])
        np.clip(luma, 0, 1, out=luma)
        chroma = [self._blend([key.chroma[i] for key in images], weight, correction[i + 1]) for i in (0, 1)]
        lines = [key.line for key in images if key.line is not None]
        line = self._blend(lines, weight) if len(lines) == len(images) else None
        return Planes(luma, np.stack(chroma), None if line is None else np.clip(line, 0, 1, out=line))

    def _blend(self, planes: list[Plane], weight: Plane | None, correction: Plane | None = None) -> Plane:
        """Warp one plane of each key frame and blend them; `weight` is that of the second."""
        size = planes[0].shape
        warped = [
            sampler.fetch_cubic(plane, np.empty_like(plane))
            for plane, sampler in zip(planes, self._samplers[size], strict=False)
        ]
        out = warped[0]
        if weight is not None:
            resized = resize_linear(weight, size)
            out = cv.blendLinear(warped[0], warped[1], 1 - resized, resized)
        return out if correction is None else cv.add(out, resize(correction, size), dst=out)


def _correction(residual: Plane, confidence: Plane) -> Plane:
    """The part of the RGB residual that is added to luma and chroma, [3, h, w]."""
    correction, detail_gain = np.empty_like(residual), np.float32(_GAIN) * (1 - confidence)
    for coefficients, out in zip(RGB_TO_YCBCR, correction, strict=True):
        plane = weighted_sum(list(residual), coefficients)
        light = box_blur(plane, _LIGHT_WINDOW)
        detail = cv.subtract(plane, light, dst=plane)
        detail -= np.clip(detail, -_NOISE, _NOISE)
        light -= np.clip(light, -_FLICKER, _FLICKER)
        np.multiply(detail, detail_gain, out=out)
        cv.addWeighted(out, 1, light, _GAIN, 0, dst=out)
    return correction

"""Interpolates a skipped frame from the stylized key frames before and after it.

Each key frame's stylized image P(k) is warped by the optical flow f of the source S. The weights w depend on
how near the key frames are and how well they match the source. The residual r is taken from the source:

    P(t) = Σ w P(k)(x + f) + g · r,   r = S(t) − Σ w S(k)(x + f)

The local mean of r is always added, as a change of lighting; its detail only where the flow is unreliable.

All this is decided at the resolution of the flow, which is too low for small text. Where `motion.changes`
finds that a key frame shows something else, the other one is used, or else r at full resolution.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from scenivid.imaging.colour import RGB_TO_YCBCR
from scenivid.imaging.filters import blend_planes, box_blur, weighted_sum
from scenivid.imaging.placement import add, evaluate
from scenivid.imaging.planes import Plane, Planes, cv
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.entering import find_entered
from scenivid.motion.planes import FlowMatch, MotionFrame
from scenivid.motion.sampler import warp_planes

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
    source: Planes | None = None
    """As `MotionFrame.source`."""


def interpolate_frame(frame: MotionFrame, neighbours: Sequence[Neighbour]) -> Planes:
    """Interpolate a frame from the previous key frame alone, or from those on both sides."""
    first, last = neighbours[0], neighbours[-1]
    residual, confidence = frame.rgb - first.match.moved, first.match.likeness
    warped = [warp_planes(key.match.flow, key.stylized) for key in neighbours]
    out = warped[0]
    if last is not first:
        before, after = map(_weigh, neighbours)
        weight = after / (before + after)
        residual += weight * (first.match.moved - last.match.moved)
        confidence = confidence + weight * (last.match.likeness - confidence)
        out = blend_planes(out, warped[1], weight)
    luma, *chroma = map(partial(evaluate, add), (out.luma, *out.chroma), _correction(residual, confidence))
    out = Planes(luma, np.stack(chroma), out.line)
    if frame.source is not None and all(key.source is not None for key in neighbours):
        out = _show_changes(out, frame.source, neighbours, warped)
    for plane in (out.luma, *out.arrays[2:]):
        np.clip(plane, 0, 1, out=plane)
    return out


def _weigh(key: Neighbour) -> Plane:
    shows = 1 - find_entered(key.match.flow)[0]
    return np.asarray(key.weight * (shows * key.match.likeness + _MIN_WEIGHT))


def _show_changes(
    out: Planes, source: Planes, neighbours: Sequence[Neighbour], warped: Sequence[Planes]
) -> Planes:
    """Redraw `out` where the source differs sharply from a key frame; `warped` are their stylized images."""
    changes = []
    candidates = []
    for key, stylized in zip(neighbours, warped, strict=True):
        assert key.source is not None
        reference = warp_planes(key.match.flow, key.source)
        changes.append(find_plane_changes(source, reference))
        corrected = _add_residual(stylized, source, reference)
        candidates.append(blend_planes(stylized, corrected, changes[-1]))
    before, after = (neighbours[end].weight * (1 - changes[end] + _MIN_WEIGHT) for end in (0, -1))
    redrawn = blend_planes(candidates[0], candidates[-1], after / (before + after))
    return blend_planes(out, redrawn, np.maximum(changes[0], changes[-1]))


def _add_residual(stylized: Planes, source: Planes, reference: Planes) -> Planes:
    luma = stylized.luma + _GAIN * (source.luma - reference.luma)
    chroma = list(map(partial(evaluate, add), stylized.chroma, _GAIN * (source.chroma - reference.chroma)))
    return Planes(luma, np.stack(chroma), stylized.line)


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

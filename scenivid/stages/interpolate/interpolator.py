"""In-betweens: frames interpolated from the painted key frames on both sides.

Each neighbour's painting P(k) is moved along the motion of the source S. The two are mixed by how near they
are and how well they explain the source. What neither explains comes from the source itself:

    P(t) = Σ w P(k)(x + f) + g · r,   r = S(t) − Σ w S(k)(x + f)

where r counts as a change of light over an area, and in full where the motion isn't trusted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.colour import RGB_TO_YCBCR
from scenivid.imaging.filters import weighted_sum
from scenivid.imaging.planes import Plane, Planes, cv, half_size
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.planes import FlowMatch, MotionFrame
from scenivid.motion.sampler import FlowSampler

_EDGE = cv2.BORDER_REPLICATE
_LIGHT = (9, 9)
"""Size, in pixels, of the areas over which a difference counts as a change of light."""
_FLICKER = 0.012
"""Changes of light up to this come from the codec and are ignored, in [0, 1]."""
_NOISE = 0.02
"""Differences from pixel to pixel up to this are noise and are ignored, in [0, 1]."""
_GAIN = 0.9
"""Share of the source's change that is added to the painting."""
_LEAST = 1e-3
"""Least weight of a neighbour, so that the weights never add up to 0."""


@dataclass(frozen=True, eq=False)
class Neighbour:
    """A painted frame beside the one that is drawn."""

    match: FlowMatch
    """The drawn frame's pixels, found in this neighbour."""
    painted: Planes
    """The neighbour's painting; it isn't changed."""
    near: float
    """Weight where all neighbours explain the frame equally well; above 0."""


class FrameInterpolator:
    """Draws frames of one size. One thread at a time."""

    def __init__(self, height: int, width: int) -> None:
        """`height`, `width`: of the paintings, any."""
        sizes = (height, width), half_size(height, width)
        self._maps = {size: (FlowSampler(size), FlowSampler(size)) for size in sizes}

    def draw(self, frame: MotionFrame, neighbours: Sequence[Neighbour]) -> Planes:
        """Interpolate a frame from the painted one before it, or from those on both sides."""
        first, last = neighbours[0], neighbours[-1]
        left, known, share = frame.rgb - first.match.moved, first.match.likeness, None
        if last is not first:
            before, after = (one.near * (one.match.likeness + np.float32(_LEAST)) for one in neighbours)
            share = after / (before + after)
            left += share * (first.match.moved - last.match.moved)
            known = known + share * (last.match.likeness - known)
        for maps in self._maps.values():
            for place, one in zip(maps, neighbours, strict=False):
                place.point(one.match.flow)
        added = _added(left, known)
        paintings = [one.painted for one in neighbours]
        luma = self._mixed([one.luma for one in paintings], share, added[0])
        np.clip(luma, 0, 1, out=luma)
        chroma = [self._mixed([one.chroma[i] for one in paintings], share, added[i + 1]) for i in (0, 1)]
        lines = [one.line for one in paintings if one.line is not None]
        line = self._mixed(lines, share) if len(lines) == len(paintings) else None
        return Planes(luma, np.stack(chroma), None if line is None else np.clip(line, 0, 1, out=line))

    def _mixed(self, planes: list[Plane], share: Plane | None, added: Plane | None = None) -> Plane:
        """One plane, from those of the neighbours."""
        size = planes[0].shape
        moved = [
            place.fetch_cubic(plane, np.empty_like(plane))
            for plane, place in zip(planes, self._maps[size], strict=False)
        ]
        out = moved[0]
        if share is not None:
            part = resize_linear(share, size)
            out = cv.blendLinear(moved[0], moved[1], 1 - part, part)
        return out if added is None else cv.add(out, resize(added, size), dst=out)


def _added(left: Plane, known: Plane) -> Plane:
    """What the source adds to luma and chroma, [3, h, w]."""
    added, unknown = np.empty_like(left), np.float32(_GAIN) * (1 - known)
    for row, out in zip(RGB_TO_YCBCR, added, strict=True):
        plane = weighted_sum(list(left), row)
        light = cv.blur(plane, _LIGHT, borderType=_EDGE)
        rest = cv.subtract(plane, light, dst=plane)
        rest -= np.clip(rest, -_NOISE, _NOISE)
        light -= np.clip(light, -_FLICKER, _FLICKER)
        np.multiply(rest, unknown, out=out)
        cv.addWeighted(out, 1, light, _GAIN, 0, dst=out)
    return added

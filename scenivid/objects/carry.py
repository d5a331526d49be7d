"""Fits mattes to the edges of a frame, and carries them along the optical flow to the frames nearby."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize_linear
from scenivid.imaging.windows import find_window
from scenivid.motion.masks import find_mismatch, refill
from scenivid.motion.sampler import displace
from scenivid.objects.sam import Image

_FIT_STEPS = (3, 1)
"""Pixels between the samples of each pass. The first spans a cell of the model's logits."""
_REACH = 12
"""The farthest that fitting or refilling moves a border, in pixels."""
_EDGE = (0.3, 0.7)
"""The range of a fitted matte that is stretched to 0..1."""
_CERTAIN = 2.0
"""The logit at which a matte is 1. Small ones are soft, so that the image's edges decide there."""
_LEAST_TRUST = 0.05
"""The weight of a carried matte where the flow explains nothing."""


@dataclass(frozen=True, eq=False)
class Carried:
    """A sample's matte in another frame. Both planes are [h, w]."""

    matte: Plane
    trust: Plane
    """1 where the frame shows what the sample has shown."""


def warp_matte(matte: Plane, flow: Plane, source: Image, target: Image) -> Carried:
    """Carry a matte from one frame to another. `flow` has any size, and points from `target` to `source`."""
    if flow.shape[:2] != matte.shape:
        scale = np.divide(matte.shape, flow.shape[:2])[::-1]
        flow = resize_linear(cv.multiply(flow, (*scale.tolist(), 0, 0)), matte.shape)
    matte = displace(matte, flow)
    trust = np.ones_like(matte)
    if (is_covered := matte > 0).any():
        window = rows, columns = find_window(is_covered, _REACH)
        expected = _to_planes(displace(source, cv.add(flow[window], (columns.start, rows.start, 0, 0))))
        image = _to_planes(target[window])
        mismatch = find_mismatch(image, expected)
        matte[window] += mismatch * (refill(matte[window][None], expected, image)[0] - matte[window])
        trust[window] = 1 - mismatch
    return Carried(matte, trust)


def read_logits(logits: Plane, size: tuple[int, ...]) -> Plane:
    """The model's answer as a soft matte of this height and width."""
    return np.asarray(smoothstep(resize_linear(logits, size), -_CERTAIN, _CERTAIN))


def read_opacity(matte: Grey) -> Plane:
    """A stored matte in 0..1."""
    return np.asarray(np.divide(matte, 255, dtype=np.float32))


def blend(earlier: Carried, later: Carried, share: float) -> Plane:
    """Join the mattes of two samples in a frame that lies `share` of the way from one to the other."""
    weight = share * (later.trust + _LEAST_TRUST)
    weight /= weight + (1 - share) * (earlier.trust + _LEAST_TRUST)
    return np.asarray(earlier.matte + weight * (later.matte - earlier.matte))


def fit_matte(matte: Plane, image: Image) -> Grey:
    """Move a soft matte's border onto the edges of its frame, and return its opacity in 0..255."""
    fitted = np.zeros(matte.shape, np.uint8)
    if (matte > _EDGE[0]).any():
        window = find_window(matte > _EDGE[0], _REACH)
        colours, part = _to_planes(image[window]), matte[window][None]
        for step in _FIT_STEPS:
            part = joint_bilateral(part, colours, colours, step)
        fitted[window] = cv.convertScaleAbs(smoothstep(part[0], *_EDGE), alpha=255)
    return fitted


def _to_planes(image: Image) -> Plane:
    return np.asarray(np.stack(cv.split(image)) * np.float32(1 / 255))

"""Finds what two consecutive frames both show. Only that can tell how the light has changed.

A change of the light scales the layout and the detail of a scene, whereas a passing object replaces them.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import box_blur, gaussian_blur, masked_mean
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize, resize_linear

WHITE = 0.96
"""Value from which a highlight may be clipped."""
_DARKEST = 1 / 255
_REDUCTION = 2
"""Factor by which the frames are reduced, which averages out grain and errors of the flow."""
_LAYOUT_SIGMA = 3.0
"""The layout is what this blur leaves. Waves and foliage keep it, although their detail changes."""
_SAME_LAYOUT = 0.95
"""Correlation from which nothing large has entered or left."""
_DETAIL_SIGMA = 1.0
"""The detail is what this blur removes. Rolling bands are wider."""
_DETAIL_WINDOW = (7, 7)
_NOISE = (0.5 / 255) ** 2
"""The mean square of the detail that compression may add or remove."""
_DISTINCT = (1.5 / 255) ** 2
"""The mean square from which detail counts in full."""
_SPREAD_SIGMA = 2.0
_SAME_DETAIL = (0.4, 0.7)
"""Correlation over which an area comes to be the same. The flow finds some between any two images."""
_LEAST_OVERLAP = 0.1
"""The share of a frame from which its light can be measured."""


def find_overlap(now: Plane, before: Plane) -> Plane | None:
    """How surely each pixel shows the same surface in both frames, from 0 to 1; None if too few do.

    Args:
        now: RGB in [0, 1], [3, h, w].
        before: the previous frame, warped onto it.
    """
    size = now.shape[1:]
    reduced = tuple(max(side // _REDUCTION, 1) for side in size)
    frames = [np.stack([resize(plane, reduced) for plane in frame]) for frame in (now, before)]
    if _correlate_layouts(frames) > _SAME_LAYOUT:
        return np.ones(size, np.float32)
    greys = [frame.mean(0) for frame in frames]
    means = [gaussian_blur(grey, _DETAIL_SIGMA) for grey in greys]
    # The detail is compared in the darker frame's light. A black or a white area then proves nothing.
    light = np.minimum(*means) * (np.maximum(*means) < WHITE)
    first, second = (
        (grey - mean) * light / (mean + _DARKEST) for grey, mean in zip(greys, means, strict=True)
    )
    energy: Plane = np.asarray(box_blur(first * first + second * second, _DETAIL_WINDOW) / 2)
    evidence = ramp(energy, _NOISE, _DISTINCT)
    if not evidence.any():
        return np.ones(size, np.float32)
    correlation: Plane = np.asarray(box_blur(first * second, _DETAIL_WINDOW) / np.maximum(energy, _NOISE))
    # A plain area is judged by the nearest detail, such as the outline of the object that covers it.
    overlap = ramp(masked_mean(correlation, evidence, _SPREAD_SIGMA), *_SAME_DETAIL)
    return resize_linear(overlap, size) if overlap[light > 0].mean() >= _LEAST_OVERLAP else None


def _correlate_layouts(frames: list[Plane]) -> float:
    first, second = (
        np.stack([gaussian_blur(plane - plane.mean(), _LAYOUT_SIGMA) for plane in frame]) for frame in frames
    )
    return float((first * second).mean() / (first.std() * second.std() + _NOISE))

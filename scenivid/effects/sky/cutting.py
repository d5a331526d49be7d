"""Keeps overlays in front of the new sky, by cutting them from the filmed one.

Their matte is wider than their strokes, and would leave a halo of the old sky. Lengths are fractions of the
frame's long side, and differences of colour are in 8-bit levels.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.canvas import Box, Canvas
from scenivid.imaging.filters import fill_outlines, masked_means, square_kernel
from scenivid.imaging.placement import place, to_host
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize

EDGE_RADIUS = 1 / 1300
"""Half the width of a sharp edge."""
FAINTEST = 14
"""The least difference across such an edge."""
_SKY_REACH = 1 / 120
"""Radius of the sky's colour behind a shape."""
_OPAQUE = (0.3, 0.75)
"""A pixel's difference from the sky relative to the largest nearby, which keeps the antialiasing."""
_MARGIN = 1 / 60
"""The sky around an overlay that is read for its colour."""
_RINGING = (0.25, 0.4)
"""Contrast relative to the largest within that margin, over which it is no artefact of compression."""
_OUTLINE = 0.06
"""How much darker than the sky an outline is, in luma."""
_WHITE = 0.93
_LIFT = (0.01, 0.016)
"""The luma of white letters in it, and how much lighter than the sky they are, unlike an O's inside."""
_MAX_SKY_LUMA = 0.975
"""A lighter sky counts as this, since no letter could exceed it."""


@dataclass(frozen=True, eq=False)
class Cut:
    """What differs from the sky in a part of the source. The planes are [h, w]."""

    luma: Plane
    sky_luma: Plane
    opacity: Plane
    contrast: Plane
    """The largest difference from the sky nearby."""


def cut_from_sky(source: Canvas, box: Box, sky: Plane) -> Cut:
    """Compare an aligned box of the source with its sky, whose pixels have the weights `sky`."""
    side = max(source.size)
    left, top, right, bottom = (edge // source.step for edge in box)
    luma = np.ascontiguousarray(to_host(source.luma[to_window(box)]))
    chroma = to_host(source.chroma[:, top:bottom, left:right])
    planes = [luma, *(resize(plane, luma.shape) for plane in chroma)]
    behind = masked_means(planes, sky, side * _SKY_REACH)
    distance = 255 * sum(map(cv.absdiff, planes, behind))
    contrast = cv.max(cv.dilate(distance, square_kernel(side * EDGE_RADIUS), iterations=2), FAINTEST)
    return Cut(luma, behind[0], smoothstep(distance / contrast, *_OPAQUE), contrast)


def keep_overlays(alpha: Plane, source: Canvas, overlays: Grey) -> None:
    """Make `Scene.overlays` opaque in `alpha`, the matte of the upper rows of `source`."""
    side = max(source.size)
    covers = cv.resize(overlays, source.size[::-1])[: len(alpha)]
    margin = square_kernel(side * _MARGIN)
    surroundings = cv.dilate(covers, margin)
    for outline in cv.findContours(surroundings, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        left, top, width, height = cv.boundingRect(outline)
        box = source.aligned((left, top, left + width, top + height))
        window = to_window(box)
        cut = cut_from_sky(source, box, weigh_sky(alpha[window], covers[window] > 0))
        strokes = cut.opacity * smoothstep(cut.contrast / cv.dilate(cut.contrast, margin), *_RINGING)
        opacity = np.maximum(strokes, _find_white_fill(cut, strokes))
        alpha[window] *= place(1 - opacity * (covers[window] / np.float32(255)), alpha)


def weigh_sky(alpha: Plane, excluded: Grey | NDArray[np.bool_]) -> Plane:
    """The weights for `cut_from_sky`. The ground counts only where a part has no sky."""
    return np.asarray((to_host(alpha) + 1e-3) * (excluded == 0))


def to_window(box: Box) -> tuple[slice, slice]:
    """The rows and columns of a box."""
    left, top, right, bottom = box
    return slice(top, bottom), slice(left, right)


def _find_white_fill(cut: Cut, strokes: Plane) -> Plane:
    """White letters in a dark outline hardly differ from a white sky."""
    lift = cut.luma - np.minimum(cut.sky_luma, _MAX_SKY_LUMA)
    is_dark = lift < -_OUTLINE
    inside = fill_outlines((is_dark & (strokes > 0.5)).view(np.uint8)) & ~is_dark
    _, labels = cv.connectedComponents(inside, connectivity=4)
    areas = np.bincount(labels.ravel()).clip(1)
    levels, lifts = (np.bincount(labels.ravel(), plane.ravel()) / areas for plane in (cut.luma, lift))
    fills = smoothstep(lifts, *_LIFT) * (levels > _WHITE)
    return np.asarray(cv.dilate(fills.astype(np.float32)[labels] * inside, None))

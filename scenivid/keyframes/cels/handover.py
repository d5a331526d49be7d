"""Replaces one drawing by another without double lines.

Where the two agree, they dissolve. Each area in which they differ changes at once, and the areas take turns,
so that no single frame changes much and every seam runs through paint that both drawings share.
"""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from scenivid.imaging.filters import fast_blur, ramps
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.matching import displace, measure_difference
from scenivid.pixels import Bitmap
from scenivid.stages.propagate.cels.layout import SAME_COLOURS
from scenivid.stages.propagate.correspondences import Mask

_THRESHOLDS = (14, 22, 34)
"""Differences, in 8-bit levels, from which drawings disagree. The first one that splits them up is used. A
higher one would separate the old place of a hand from its new one, and show both."""
_MAX_AREA_SHARE = 0.25
"""Fraction of all disagreement that one area may hold."""
_GHOSTING = (16.0, 32.0)
"""A ramp of the difference, in 8-bit levels, over which a dissolve would show both drawings."""
_SEAM_PX = 1.5
"""Standard deviation of the blur of the seams."""
_COLOUR_SAMPLES = 4000
_COLOUR_OUTLIERS = (60.0, 25.0, 12.0, 8.0)
"""For each iteration of the colour fit, the error in 8-bit levels at which a pixel has half its weight."""
_COLOUR_DAMPING = np.array([600.0, 600.0, 600.0, 0.02])
"""Penalty on the change of each input channel's gain and of the offset, for colours that the pixels lack."""


def plan_shares(
    footage: Footage, frames: Sequence[int], drawings: Sequence[tuple[Bitmap, Bitmap]], whole: Mask | None
) -> list[Bitmap]:
    """Return the weight of the incoming drawing, 0 to 255, in each frame of a handover.

    Args:
        frames: adjacent ones, in the order of the handover.
        drawings: the outgoing and the incoming one in each frame, RGB at the planning size.
        whole: areas of the middle frame that must change at once, such as faces.
    """
    differences = [cv.blur(measure_difference(*pair).astype(np.float32), (3, 3)) for pair in drawings]
    middle = len(frames) // 2
    turns = {middle: _assign_turns(differences[middle], whole, len(frames))}
    for index in (*range(middle + 1, len(frames)), *range(middle - 1, -1, -1)):
        inner = index + (1 if index < middle else -1)
        turns[index] = displace(turns[inner], footage.flow(frames[index], frames[inner]))
    shares = []
    for index, difference in enumerate(differences):
        dissolve = (index + 1) / (len(frames) + 1)
        ghosting = ramps(cv.dilate(difference, np.ones((7, 7))), *_GHOSTING)
        share = dissolve + ghosting * ((turns[index] < index + 0.5) - dissolve)
        shares.append(cv.convertScaleAbs(fast_blur(share.astype(np.float32), _SEAM_PX), alpha=255))
    return shares


def fit_colours(image: Bitmap, target: Bitmap, mask: Mask) -> Plane:
    """Fit the affine transform, [3, 4], from an RGB image's colours to another's, ignoring outliers."""
    pixels = np.flatnonzero(mask)
    if not len(pixels):
        return SAME_COLOURS
    pixels = pixels[:: -(-len(pixels) // _COLOUR_SAMPLES)]
    ours, theirs = (fast_blur(one, 1.5).reshape(-1, 3)[pixels].astype(np.float64) for one in (image, target))
    inputs = np.column_stack([ours, np.ones(len(ours))])
    change = np.zeros((4, 3))
    for outlier in _COLOUR_OUTLIERS:
        weights = 1 / (1 + np.square(ours + inputs @ change - theirs).sum(1) / outlier**2) ** 2
        weighted = inputs.T * (weights / weights.sum())
        change = np.linalg.solve(weighted @ inputs + np.diag(_COLOUR_DAMPING), weighted @ (theirs - ours))
    return np.asarray(SAME_COLOURS + change.T, np.float32)


def _assign_turns(difference: Plane, whole: Mask | None, count: int) -> Plane:
    """The index of the frame in which each pixel changes, so that each frame has the same load."""
    for threshold in _THRESHOLDS:
        differs = grow(difference > threshold, 2)
        if whole is not None:
            differs |= whole
        _, labels = cv.distanceTransformWithLabels((~differs).view(np.uint8), cv2.DIST_L2, 3)
        loads = np.bincount(labels.ravel(), (difference > _THRESHOLDS[0]).ravel())
        if loads.max() <= _MAX_AREA_SHARE * loads.sum():
            break
    # The largest area changes in the middle frame, for which the drawings were chosen.
    totals = 1e-3 * np.abs(np.arange(count) - count // 2)
    turns = np.zeros(len(loads), np.float32)
    for label in np.argsort(-loads, kind="stable"):
        turns[label] = turn = totals.argmin()
        totals[turn] += loads[label]
    return np.asarray(turns[labels])

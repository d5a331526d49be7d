"""Replaces one drawing by another without double lines.

Where the two agree, they dissolve. Each area in which they differ changes at once, and the areas take turns,
so that no single frame changes much and every seam runs through paint that both drawings share.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import SAME_COLOURS
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import find_nearest, grow
from scenivid.keyframes.cels.matching import measure_difference
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_VISIBLE_LEVELS = 14
"""Difference, in 8-bit levels, from which drawings disagree."""
_SHAPE_LEVELS = 34
_SHAPE_PX = 2.5
"""The difference, and half the width, from which they disagree about a shape, and not only about a line."""
_LIMB_PX = 8
"""Half the distance up to which such shapes change together, so that a hand never shows in two places."""
_LINES_SIGMA = 4.0
"""Standard deviation, in pixels, of the blur that joins the old place of a line with its new one."""
_FLOOD_LEVELS = (48, 32, 22, 15, 10, 6, 3)
_FLOOD_STEPS = 6
"""The blurred differences down to which areas grow in turn, and the pixels by which they grow at each."""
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
    footage: Footage,
    frames: Sequence[int],
    drawings: Sequence[tuple[Bitmap, Bitmap]],
    whole: Mask,
    *,
    joins_shapes: bool,
) -> list[Bitmap]:
    """Return the weight of the incoming drawing, 0 to 255, in each frame of a handover.

    Args:
        frames: adjacent ones, in the order of the handover.
        drawings: the outgoing and the incoming one in each frame, RGB at the planning size.
        whole: areas of the middle frame that must change at once, such as faces.
        joins_shapes: whether nearby shapes change together too. Those of a background needn't.
    """
    differences = [cv.blur(measure_difference(*pair).astype(np.float32), (3, 3)) for pair in drawings]
    middle = len(frames) // 2
    if joins_shapes:
        whole = whole | _join_shapes(differences[middle])
    turns = {middle: _assign_turns(differences[middle], whole, len(frames))}
    for index in (*range(middle + 1, len(frames)), *range(middle - 1, -1, -1)):
        inner = index + (1 if index < middle else -1)
        turns[index] = displace(turns[inner], footage.flow(frames[index], frames[inner]))
    shares = []
    for index, difference in enumerate(differences):
        dissolve = (index + 1) / (len(frames) + 1)
        ghosting = ramp(cv.dilate(difference, np.ones((7, 7))), *_GHOSTING)
        share = dissolve + ghosting * ((turns[index] < index + 0.5) - dissolve)
        shares.append(cv.convertScaleAbs(gaussian_blur(share.astype(np.float32), _SEAM_PX), alpha=255))
    return shares


def fit_colours(image: Bitmap, target: Bitmap, mask: Mask) -> Plane:
    """Fit the affine transform, [3, 4], from an RGB image's colours to another's, ignoring outliers."""
    pixels = np.flatnonzero(mask)
    if not len(pixels):
        return SAME_COLOURS
    pixels = pixels[:: -(-len(pixels) // _COLOUR_SAMPLES)]
    ours, theirs = (
        gaussian_blur(one, 1.5).reshape(-1, 3)[pixels].astype(np.float64) for one in (image, target)
    )
    inputs = np.column_stack([ours, np.ones(len(ours))])
    change = np.zeros((4, 3))
    for outlier in _COLOUR_OUTLIERS:
        weights = 1 / (1 + np.square(ours + inputs @ change - theirs).sum(1) / outlier**2) ** 2
        weighted = inputs.T * (weights / weights.sum())
        change = np.linalg.solve(weighted @ inputs + np.diag(_COLOUR_DAMPING), weighted @ (theirs - ours))
    return np.asarray(SAME_COLOURS + change.T, np.float32)


def _join_shapes(difference: Plane) -> Mask:
    """Connect the broad differences that lie close together, such as both places of a hand."""
    return grow(grow(difference > _SHAPE_LEVELS, -_SHAPE_PX), _LIMB_PX)


def _assign_turns(difference: Plane, whole: Mask, count: int) -> Plane:
    """The index of the frame in which each pixel changes, so that each frame has the same load."""
    labels = _divide(difference, whole)
    loads = np.bincount(labels.ravel(), (difference > _VISIBLE_LEVELS).ravel())
    # The largest area changes in the middle frame, for which the drawings were chosen.
    totals = 1e-3 * np.abs(np.arange(count) - count // 2)
    turns = np.zeros(len(loads), np.float32)
    for label in np.argsort(-loads, kind="stable"):
        turns[label] = turn = totals.argmin()
        totals[turn] += loads[label]
    return np.asarray(turns[labels])


def _divide(difference: Plane, whole: Mask) -> NDArray[np.int32]:
    """Number the areas that change at once: the hills of the difference, joined within `whole`."""
    height = gaussian_blur(difference, _LINES_SIGMA)
    seeds = (height >= cv.dilate(height, square_kernel(2 * _LINES_SIGMA))) & (height > 1)
    labels = cv.connectedComponents((seeds | whole).view(np.uint8))[1].astype(np.uint16)
    # A watershed: the areas grow downhill, so their seams lie where the drawings differ least.
    for level in _FLOOD_LEVELS:
        is_above = height > level
        for _ in range(_FLOOD_STEPS):
            np.copyto(labels, cv.dilate(labels, square_kernel(1)), where=is_above & (labels == 0))
    return np.asarray(np.append(0, labels[labels > 0])[find_nearest(labels > 0) + 1], np.int32)

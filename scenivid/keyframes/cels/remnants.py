"""Finds what a cut has left of its figures in the background: hair, shoes, paws and pieces of outline.

Such paint touches a figure and ends nearby. The other keyframes lack it in that place, or its colour is rare
in the background around it, or it is the rest of a shape. Lengths are in pixels of the planning size.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.layout import recolour
from scenivid.keyframe_rendering.cels.mesh import Texture, sample, sample_inside, view_through
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.camera import find_background, fit_flow, follow_camera, sample_grid
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.handover import fit_colours
from scenivid.keyframes.cels.masks import grow, keep_touching, measure_depth
from scenivid.keyframes.cels.matching import measure_mismatch, register
from scenivid.keyframes.cels.sightings import Sighting
from scenivid.motion.dis import Effort
from scenivid.pixels import Bitmap

_REACH_PX = 26
"""Distance from the cut within which a remnant ends. What continues beyond is background."""
_SAME_LEVELS = 30
"""Difference in any channel, in 8-bit levels, up to which two pixels have one paint."""
_AROUND = (48, 4)
"""The radius of the background in which a colour is looked for, and the step between its samples."""
_RARE = 0.01
"""The share of that background below which a colour is rare."""
_IN_PLACE = (3, 1)
"""The same radius and step in another keyframe, which draws its lines a little differently."""
_CHANGED_LEVELS = 10.0
_DISPLACED_PX = 8
"""The mismatch from which two frames show different things, and how far from there those may be painted."""
_LINE_PX = 1.5
"""Half the width of a line. One that leads away from a figure is the background's."""
_MIN_INSIDE = 0.3
"""The share of a shape that must lie within the cut or along it."""
_CROSS = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))
_MAX_APART_S = 3.0
"""Longest time over which chained flow still finds the same background."""


@dataclass(frozen=True, eq=False)
class CutKeyframe:
    """A keyframe after its first cut, at the planning size."""

    number: int
    """Of its frame."""
    painting: Bitmap
    figures: Mask
    sighting: Sighting


def find_remnants(footage: Footage, keyframe: CutKeyframe, others: Iterable[CutKeyframe]) -> Mask:
    """Return the paint outside a keyframe's cut that belongs to its figures."""
    painting, figures = keyframe.painting, keyframe.figures
    distance = measure_depth(~figures)
    near = ~figures & (distance <= _REACH_PX)
    present, absent = np.zeros((2, *footage.size), np.bool_)
    for other in others:
        if abs(other.number - keyframe.number) <= footage.count_frames(_MAX_APART_S):
            found, missed = _look_in(footage, keyframe, other, near)
            present |= found
            absent |= missed
    labels = _label_shapes(painting)
    staying = present | keyframe.sighting.still
    unproven = near & ~staying & ~absent & ~grow(_spread(labels, staying) > 0.5, _LINE_PX)
    rare = _measure_shares(painting, unproven, painting, distance > _REACH_PX, *_AROUND) < _RARE
    foreign = rare | (absent & ~present)
    shapes = grow(grow(foreign | figures, -_LINE_PX), _LINE_PX + 1) & foreign
    beyond_rim = shapes & (distance > 2 * _LINE_PX)
    shapes &= ~keep_touching(beyond_rim, distance > _REACH_PX - 1)
    whole = grow(keep_touching(grow(shapes | figures, _LINE_PX), figures), -_LINE_PX)
    # An area of flat paint that the cut runs through is completed, if it ends nearby.
    held = _spread(labels, grow(whole, 2 * _LINE_PX)) - 2 * _spread(labels, present)
    rest = (held > _MIN_INSIDE) & (_spread(labels, ~grow(whole, _REACH_PX)) == 0) & ~whole
    return (whole | grow(rest, _LINE_PX)) & ~figures


def _label_shapes(painting: Bitmap) -> NDArray[np.int32]:
    """Number the areas of flat paint; their edges are 0."""
    steps = np.maximum.reduce(cv.split(cv.morphologyEx(painting, cv2.MORPH_GRADIENT, _CROSS)))
    return np.asarray(cv.connectedComponents((steps < _SAME_LEVELS).view(np.uint8), connectivity=4)[1])


def _spread(labels: NDArray[np.int32], mask: Mask) -> Plane:
    """For each pixel, the share of its shape that a mask covers."""
    shares = np.bincount(labels.ravel(), mask.ravel()) / np.bincount(labels.ravel()).clip(1)
    shares[0] = 0
    return np.asarray(shares.astype(np.float32)[labels])


def _look_in(footage: Footage, keyframe: CutKeyframe, other: CutKeyframe, wanted: Mask) -> tuple[Mask, Mask]:
    """Which of the wanted pixels another keyframe's background has too, and which have left it."""
    image, theirs = (
        footage.image(keyframe.number),
        Texture.of_frame(footage.image(other.number), footage.size),
    )
    weight = footage.confidence(keyframe.number) * find_background(footage, keyframe.number)
    grid = follow_camera(footage, keyframe.number, other.number)
    steady = sample(theirs.image, view_through(grid, theirs, footage.size))
    grid = sample_grid(grid, fit_flow(register(image, steady, Effort.ROUGH), weight)[0], footage.size)
    pixels = view_through(grid, theirs, footage.size)
    visible = sample_inside((~grow(other.figures, _IN_PLACE[0])).view(np.uint8), pixels) > 0
    painting = sample(other.painting, pixels)
    painting = recolour(painting, fit_colours(painting, keyframe.painting, visible & ~keyframe.figures))
    shares = _measure_shares(keyframe.painting, wanted & visible, painting, visible, *_IN_PLACE)
    # Without a change in the video, the two keyframes have only invented different details.
    changed = grow(measure_mismatch(image, sample(theirs.image, pixels)) > _CHANGED_LEVELS, _DISPLACED_PX)
    return shares > 0, (shares == 0) & changed


def _measure_shares(image: Bitmap, wanted: Mask, other: Bitmap, valid: Mask, radius: int, step: int) -> Plane:
    """The share of another image's valid pixels nearby that have each wanted pixel's colour; else NaN."""
    shares = np.full(wanted.shape, np.nan, np.float32)
    _count_alike(image, wanted.view(np.uint8), other, valid.view(np.uint8), radius, step, shares)
    return shares


@kernel
def _count_alike(
    image: Bitmap, wanted: Bitmap, other: Bitmap, valid: Bitmap, radius: int, step: int, shares: Plane
) -> None:
    height, width = wanted.shape
    for y in range(height):
        for x in range(width):
            if not wanted[y, x]:
                continue
            count = 0
            alike = 0
            for row in range(max(y - radius, 0), min(y + radius + 1, height), step):
                for column in range(max(x - radius, 0), min(x + radius + 1, width), step):
                    if valid[row, column]:
                        is_alike = True
                        for channel in range(3):
                            level = np.float32(other[row, column, channel])
                            is_alike &= abs(image[y, x, channel] - level) <= _SAME_LEVELS
                        count += 1
                        alike += is_alike
            if count:
                shares[y, x] = alike / count

"""Separates the figures of a keyframe from its background, along the painting's own outlines.

An image model draws silhouettes several pixels away from the filmed ones, so a graph cut on the painting
finds their border (GrabCut, Rother et al. 2004). Lengths are in pixels of the planning size.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.regions import region_mean
from scenivid.imaging.windows import find_window
from scenivid.keyframe_rendering.cels.layout import MAX_FIGURES
from scenivid.keyframe_rendering.cels.mesh import Points
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import (
    MIN_AREA_PX,
    find_nearest,
    grow,
    keep_touching,
    measure_depth,
    remove_specks,
    split_areas,
)
from scenivid.keyframes.cels.movers import mark_people
from scenivid.keyframes.cels.remnants import CutKeyframe, find_remnants
from scenivid.keyframes.cels.sightings import HAIR_LEVEL, SURE, Sighting, find_missed
from scenivid.pixels import Bitmap

_PROBABLE = 0.4
"""Evidence from which the cut begins with a pixel in the figure."""
_CUT_ITERATIONS = 1
_MIN_HOLE_PX = 50
_MIN_HEAD_PX = 50
_SEARCH_PX = 22
"""Distance from a figure within which the cut may add hair, ears or a hat."""
_LIMB_PX = 20
"""Width of the widest limb that the cut may follow to the end of that distance."""
_SLACK_PX = 3
"""Distance by which the parser's borders are usually wrong."""
_CORE_PX = 12
"""Depth from which a filmed figure is also a painted one."""
_MIN_RIDGE_PX = 2.5
"""The same along the middle of a thinner limb."""
_SHAPE_REACH_PX = 30.0
_SHAPE_EDGE = 0.12
"""The reach, and the step of colour, over which evidence spreads within a painted shape; see
`region_mean`."""
_OUTLINE_PX = 2.5
"""Distance from the cut within which dark lines are the figure's outline."""
_OUTLINE_CONTRAST = (18.0, 40.0)
"""A ramp of their contrast, in 8-bit levels."""
_RIM_PX = 4
_RIM_LEVELS = 8
"""The distance within which any paint is kept out of the plate, if it differs this much from that beyond."""


@dataclass(frozen=True, eq=False)
class Cutout:
    """The figures of a keyframe. The masks have the planning size."""

    filmed: Mask
    labels: Bitmap
    """The number of each painted figure, from 1; 0 on the background."""
    painted: Mask
    """The figures with their rims: the hole that they leave in the background."""
    heads: Plane
    mouths: Points
    """As in `Sighting`."""


def cut_figures(painting: Bitmap, sighting: Sighting) -> Mask:
    """Find the painted figures of one keyframe, at the planning size."""
    filmed, certain = sighting.filmed, sighting.certain
    if not filmed.any():
        return filmed
    sure = _find_core(certain | (sighting.moving & ~grow(certain, 2 * _SLACK_PX)))
    sure |= grow((sighting.painted > SURE) & grow(certain, _CORE_PX), -2)
    probable = _spread(painting, np.maximum(filmed, sighting.painted)) | filmed
    cut = _cut(painting, sure, probable, sighting.still)
    # By its colours alone, the cut would lose red hair before a brick wall.
    return keep_touching(cut | ((sighting.painted > _PROBABLE) & ~sighting.still), cut)


def cut_out(footage: Footage, keyframe: CutKeyframe, *neighbours: CutKeyframe) -> Cutout:
    """Complete a keyframe's cut with what its neighbours show, and divide it among the figures."""
    number, small, sighting = keyframe.number, keyframe.painting, keyframe.sighting
    filmed, certain, heads = sighting.filmed, sighting.certain, sighting.heads
    painted = keyframe.figures
    for other in neighbours:
        missed = find_missed(footage, sighting, number, other.sighting, other.number)
        filmed, painted = filmed | missed, painted | missed
    if not painted.any():
        return Cutout(painted, painted.view(np.uint8), painted, heads, sighting.mouths)
    painted = painted | find_remnants(footage, replace(keyframe, figures=painted), neighbours)
    painted = ~remove_specks(~painted, _MIN_HOLE_PX)
    figures = [
        part for area in split_areas(painted) for part in _separate(footage, number, small, area, heads)
    ]
    numbers = np.zeros(footage.size, np.uint8)
    for label, figure in enumerate(sorted(figures, key=lambda figure: -figure.sum())[:MAX_FIGURES], 1):
        numbers[figure] = label
    reach = np.where(certain, _SEARCH_PX, _SLACK_PX)
    return Cutout(
        filmed & (measure_depth(numbers == 0) <= reach),
        numbers,
        _add_rim(small, numbers > 0),
        heads,
        sighting.mouths,
    )


def trace_alpha(painting: Bitmap, mask: Mask) -> Bitmap:
    """Enlarge a figure's mask to the painting's size, and add the rest of its outline."""
    scale = len(painting) / len(mask)
    soft = cv.resize(gaussian_blur(mask.astype(np.float32), 1.0), painting.shape[1::-1])
    near = cv.resize(grow(mask, _OUTLINE_PX).astype(np.float32), painting.shape[1::-1])
    lines = cv.morphologyEx(to_grey(painting), cv2.MORPH_BLACKHAT, square_kernel(_OUTLINE_PX * scale))
    alpha = np.maximum(ramp(soft, 0.25, 0.45), near * ramp(lines.astype(np.float32), *_OUTLINE_CONTRAST))
    return np.asarray(cv.convertScaleAbs(gaussian_blur(alpha, 0.6), alpha=255))


def _add_rim(painting: Bitmap, figures: Mask) -> Mask:
    """Add the paint along a cut that is unlike the background beyond: outlines, soft edges and glow."""
    rim = grow(figures, _RIM_PX)
    if rim.all() or not rim.any():
        return rim
    beyond = painting[~rim][find_nearest(~rim)[rim]]
    differs = np.zeros_like(rim)
    differs[rim] = cv.absdiff(painting[rim], beyond).max(1) > _RIM_LEVELS
    return grow(keep_touching(figures | differs, figures), 1)


def _spread(painting: Bitmap, evidence: Plane) -> Mask:
    """Where a figure probably is, after the evidence has spread within each painted shape."""
    rgb = painting.astype(np.float32) / np.float32(255)
    spread = region_mean(evidence.astype(np.float32), rgb, _SHAPE_REACH_PX, _SHAPE_EDGE)
    return np.asarray(np.maximum(spread, (spread + evidence) / 2) > _PROBABLE)


def _cut(painting: Bitmap, sure: Mask, probable: Mask, still: Mask) -> Mask:
    """Find the border of the figures by their colours and their outlines."""
    possible = grow(probable, _SEARCH_PX) & ~still
    kinds = cv2.GC_FGD, cv2.GC_PR_FGD, cv2.GC_PR_BGD
    labels = np.select([sure, probable, possible], kinds, cv2.GC_BGD).astype(np.uint8)
    if (~probable & ~sure).sum() > MIN_AREA_PX:
        cv2.setRNGSeed(0)
        window = find_window(grow(probable | sure, 2 * _SEARCH_PX))
        labels[window] = cv.grabCut(
            painting[window], labels[window].copy(), None, None, None, _CUT_ITERATIONS, cv2.GC_INIT_WITH_MASK
        )[0]
    cut = np.isin(labels, kinds[:2])
    # Added hair ends at an outline, whereas background of a similar colour continues to the search's limit.
    limit = remove_specks(cut & ~probable & grow(~possible, 2), 2 * _LIMB_PX)
    leaks = keep_touching(cut & ~grow(probable, _SLACK_PX), limit)
    figures = keep_touching(cut & ~(grow(leaks, _SLACK_PX + 1) & ~probable), sure)
    return remove_specks(figures)


def _separate(footage: Footage, number: int, painting: Bitmap, figure: Mask, heads: Plane) -> list[Mask]:
    """Divide a figure along painted edges among the people in it, if they move apart."""
    markers = mark_people(
        footage, number, figure, split_areas(figure & (heads > HAIR_LEVEL / 2), _MIN_HEAD_PX)
    )
    if markers is None:
        return [figure]
    inside = np.where(figure[..., None], painting, 0)
    flooded = cv.watershed(inside, np.where(figure, markers, markers.max() + 1).astype(np.int32))
    people = [figure & (flooded == label) for label in np.unique(markers[markers > 0])]
    nearest = np.argmin([measure_depth(~person) for person in people], axis=0)  # of the ridges between them
    return [part for index in range(len(people)) if (part := figure & (nearest == index)).any()]


def _find_core(mask: Mask) -> Mask:
    """The inner part of a filmed figure, which a painting covers even if it has displaced the outline."""
    depth = measure_depth(mask)
    is_ridge = (depth > _MIN_RIDGE_PX) & (depth > 0.75 * cv.dilate(depth, square_kernel(_CORE_PX / 2)))
    return np.asarray((depth > _CORE_PX) | is_ridge)

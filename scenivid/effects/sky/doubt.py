"""Decides what the segmenter doubts, so that no region is sky in one frame and not in the next.

It gives about the same probability to a low cloud and to a pale wing. Lengths are fractions of the frame's
long side, and a `Range` holds the values at which a smoothstep is 0 and 1.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gradient_magnitude, masked_mean, square_kernel
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep


@dataclass(frozen=True)
class _Clouds:
    """A doubtful pixel is a cloud if the certain sky nearby has clouds, and its colour is one of theirs."""

    ground: float = 0.03
    """Probability below which a pixel is certain ground."""
    sky: float = 0.9
    """Probability above which it is certain sky."""
    levels: int = 16
    """Of each channel, in the histograms of both."""
    rare: float = 2e-4
    """Share of the frame that is added to the ground's bins, so that a few pixels prove nothing."""
    share: Range = (0.5, 0.8)
    """The sky's share of the pixels of a colour."""
    reach: float = 1 / 25
    """Radius of the sky's mean slope."""
    median_px: int = 5
    """Side of the median filter that removes twigs, wires and specks of another colour."""
    skyline: float = 1 / 80
    """Margin of the sky that is left out of the mean."""
    steepest: float = 0.012
    """The most that a pixel adds to the mean."""
    slope: Range = (0.003, 0.005)
    """That mean, in luma per pixel. Under a clear sky, what is doubtful is a ridge in haze."""
    possible: Range = (0.02, 0.12)
    """The pixel's own probability. What the segmenter rules out stays ruled out."""
    pit: float = 1 / 80
    """Radius of the dips in that probability that don't count."""


@dataclass(frozen=True)
class _Limbs:
    """Doubt that runs along a sharp, narrow shape is an object, such as a wing or a boom."""

    widest: float = 1 / 40
    """Half its width."""
    depth: Range = (0.05, 0.15)
    """How far its probability is below that on either side."""
    edge: float = 0.03
    """The slope of luma, per pixel, that its sides must have."""
    edge_reach: float = 1 / 100
    """How far away they may lie."""
    core: Range = (0.65, 0.5)
    """Its lowest probability. The segmenter doubts a streak of cloud too, but leans towards sky."""
    length: Range = (1 / 12, 1 / 8)
    """The extent from which it is kept whole. A shorter one may be the tip of a roof, and is left alone."""
    body: float = 1 / 12
    """Distance from a long one within which doubt may be its pale body, and so is no cloud."""
    probability: float = 0.2
    """What it gets. The doubt is wider than the object, and the key can still clear this much."""


_CLOUDS = _Clouds()
_LIMBS = _Limbs()


def resolve_doubt(sky: Plane, rgb: Plane) -> Plane:
    """Raise a probability of sky, [h, w], on the clouds of an image, and lower it on thin objects."""
    if sky.max() <= _CLOUDS.sky:  # both need certain sky beside them
        return sky
    luma = luma_of(rgb)
    limbs, spared = _find_limbs(sky, luma)
    raised = lerp(sky, 1, _find_clouds(sky, rgb, luma) * (1 - spared))
    return np.asarray(lerp(raised, np.minimum(sky, _LIMBS.probability), limbs), np.float32)


def _find_clouds(sky: Plane, rgb: Plane, luma: Plane) -> Plane:
    side = max(sky.shape)
    is_sky = sky > _CLOUDS.sky
    slope = np.minimum(gradient_magnitude(cv.medianBlur(luma, _CLOUDS.median_px)), _CLOUDS.steepest)
    open_sky = cv.erode(is_sky.view(np.uint8), square_kernel(side * _CLOUDS.skyline))
    cloudy = smoothstep(masked_mean(slope, open_sky.astype(np.float32), side * _CLOUDS.reach), *_CLOUDS.slope)
    without_pits = cv.morphologyEx(sky, cv2.MORPH_CLOSE, square_kernel(side * _CLOUDS.pit))
    possible: Plane = cloudy * smoothstep(without_pits, *_CLOUDS.possible)
    return possible * _match_colours(rgb, is_sky, sky < _CLOUDS.ground) if possible.any() else possible


def _match_colours(rgb: Plane, is_sky: NDArray[np.bool_], is_ground: NDArray[np.bool_]) -> Plane:
    """1 where an image has a colour that is common in its sky and rare on its ground."""
    levels = _CLOUDS.levels
    red, green, blue = cv.split(cv.convertScaleAbs(rgb.clip(0, 1), alpha=levels - 1))
    bins = (red.astype(np.intp) * levels + green) * levels + blue
    in_sky, on_ground = (np.bincount(bins[mask], minlength=levels**3) for mask in (is_sky, is_ground))
    lighter = (levels + 1) * levels + 1  # the sunlit top of a cloud may be lighter than any other
    in_sky[lighter:] = np.maximum(in_sky[lighter:], in_sky[:-lighter])
    shares = in_sky / (in_sky + on_ground + _CLOUDS.rare * bins.size)
    alike = smoothstep(shares.astype(np.float32), *_CLOUDS.share).take(bins)
    return np.asarray(cv.medianBlur(alike, _CLOUDS.median_px))


def _find_limbs(sky: Plane, luma: Plane) -> tuple[Plane, Plane]:
    """1 on long, thin objects; and 1 where there may be an object, however short, or its body."""
    side = max(sky.shape)
    around = cv.morphologyEx(sky, cv2.MORPH_CLOSE, square_kernel(side * _LIMBS.widest))
    narrow = smoothstep(around - sky, *_LIMBS.depth) * (around > _CLOUDS.sky)
    edges = gradient_magnitude(luma) > _LIMBS.edge
    narrow *= cv.dilate(edges.view(np.uint8), square_kernel(side * _LIMBS.edge_reach))
    is_narrow = narrow > 0
    count, regions, boxes, _ = cv.connectedComponentsWithStats(is_narrow.view(np.uint8))
    extents = np.hypot(boxes[:, cv2.CC_STAT_WIDTH], boxes[:, cv2.CC_STAT_HEIGHT]) / side
    lowest = np.ones(count, np.float32)
    np.minimum.at(lowest, regions[is_narrow], sky[is_narrow])
    limbs = narrow * smoothstep(lowest, *_LIMBS.core).take(regions)
    long_limbs = limbs * smoothstep(extents.astype(np.float32), *_LIMBS.length).take(regions)
    return long_limbs, np.maximum(limbs, cv.dilate(long_limbs, square_kernel(side * _LIMBS.body)))

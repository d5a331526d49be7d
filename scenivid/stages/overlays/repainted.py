"""Separates the strokes of an overlay from a thing behind them that `--object` has painted.

A pixel on the edge of a stroke is a mixture with the old colour, and would leave a fringe of it. So the
share of the stroke's ink in each pixel is measured, and that ink is laid over the paint.

Images are luma, Cb and Cr, [3, h, w]. Differences of colour are summed over these, and lengths are in pixels
of the overlays' matte.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import fill_outlines, gaussian_blur, masked_means, square_kernel
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.stages.overlays.inks import Mask

_REDUCTION = 4
_BACKGROUND_SIGMA = 1.5
_BACKGROUND_REACH = 3
"""At the size of the matte divided by this factor, the blur of a background, and how far it continues."""
_EDGE = 3
"""The distance within which the edge of a stroke is complete."""
_NOISE = (0.08, 0.18)
"""The contrast of such an edge over which it is a stroke's, and not the texture of the cloth."""
_NEIGHBOURS = 10
_FAINTER = (0.35, 0.55)
"""The same as a share of the strongest stroke within a distance. Folds and ringing are fainter."""
_UNMIXED = (0.25, 0.8)
_PURE = (0.75, 0.95)
"""The share of an edge's contrast over which a pixel becomes opaque, and over which it keeps its colour."""
_DEEP = 4
_NO_BACKGROUND = (0.3, 0.45)
"""Nothing is a mixture if all pixels within that distance differ so much, as within an emoji."""
_BLACK = (0.12, 0.06)
_BLACKER = (0.17, 0.27)
"""The luma and the contrast over which a pixel is an outline, even on dark cloth beside a light letter."""
_STROKE_SHAPED = 9
"""The area of a hole, divided by its squared depth, from which it is a letter. A disc has 3.14."""
_LEAST_DEPTH = 1.5
_OUTLINED = 0.15
"""The area of such holes, divided by that of the strokes around them, from which these are outlines."""
_WORD = np.ones((1, 15), np.uint8)
"""Joins the letters that are judged together."""
_LEGIBLE = (0.25, 0.15)
"""The difference of an ink from the paint over which it comes to need a shadow."""
_SHADOW_SIGMA = 1.5
_SHADOW = (0.02, 0.25)
"""A blur of the strokes, and a ramp of the result that makes the shadow."""
_DEPTH = 0.85
"""The share of the paint's luma that it takes away."""
_DARK = 0.3
_GLOW = 0.3
"""A paint below that luma gains this much instead. More would look like the old cloth."""


@dataclass(frozen=True, eq=False)
class OldColours:
    """What the paints of a frame cover, at the size of its overlays."""

    matte: Plane
    """Of the painted things, with their small parts, which are no background."""
    areas: Sequence[Plane]
    """The matte of each colour that is painted over."""


@dataclass(frozen=True, eq=False)
class Repainted:
    """The overlays with the drawn background in place of the filmed one."""

    image: Plane
    strokes: Plane
    """Their share of each pixel, [h, w]."""
    is_painted: Plane
    """1 near a paint, at a lower resolution. Elsewhere, these results aren't needed."""


@dataclass(frozen=True, eq=False)
class _Background:
    """An area of one colour, continued behind the overlays."""

    drawn: Plane
    offsets: Plane
    """The size of each pixel's difference from its filmed colour, in each channel."""
    distance: Plane
    """Of each pixel from where the area is seen."""


def replace_background(filmed: Plane, drawn: Plane, opacity: Plane, old: OldColours) -> Repainted | None:
    """Return None if the overlays are nowhere near a paint, or leave no background to be seen."""
    scale = max(filmed.shape[1] / len(opacity), 1)
    size = tuple(-(-side // _REDUCTION) for side in opacity.shape)
    is_covered = resize(opacity, size) > 0
    is_painted = cv.dilate(resize(old.matte, size), square_kernel(_BACKGROUND_REACH))
    if not is_painted[is_covered].any():
        return None
    areas = [(resize(one, size) > 0.5) & ~is_covered for one in (*old.areas, 1 - old.matte)]
    if not (backgrounds := [_continue_area(filmed, drawn, one) for one in areas if one.any()]):
        return None
    return Repainted(*_lay_ink(filmed, backgrounds, resize(opacity, filmed.shape[1:]) > 0, scale), is_painted)


def _lay_ink(
    filmed: Plane, backgrounds: Sequence[_Background], is_covered: Mask, scale: float
) -> tuple[Plane, Plane]:
    """The image and the strokes. Each pixel has that background nearby which it resembles most."""
    distances = np.array([one.distance for one in backgrounds])
    are_near = distances < distances.min(0) + _BACKGROUND_REACH
    choice = np.where(are_near, [one.offsets.sum(0) for one in backgrounds], np.inf).argmin(0)
    offsets = np.choose(choice, [one.offsets for one in backgrounds]) * is_covered
    behind = np.choose(choice, [one.drawn for one in backgrounds])

    strokes, is_pure = _unmix(offsets, scale)
    is_pure = np.maximum(is_pure, ramp(filmed[0], *_BLACK) * ramp(offsets.sum(0), *_BLACKER))
    is_no_background = np.ones_like(is_pure)
    for one, is_near in zip(backgrounds, are_near, strict=True):
        outlines, is_other = _unmix(one.offsets * is_covered, scale)
        is_no_background = np.minimum(is_no_background, np.maximum(is_other, ~is_near))
        fills = _find_fills((outlines > 0.5).view(np.uint8)) * is_near
        is_pure = np.maximum(is_pure, cv.dilate(fills, square_kernel(scale)))
    is_pure = np.maximum(is_pure, is_no_background)
    strokes = np.maximum(strokes, is_pure)

    ink = _continue_ink(filmed, strokes * (offsets.sum(0) ** 4 + is_pure), scale)
    behind[0] += _shade_illegible(ink, behind, strokes, scale)
    ink += is_pure * (filmed - ink)
    return behind + strokes * (ink - behind), strokes


def _continue_area(filmed: Plane, drawn: Plane, area: Mask) -> _Background:
    size, weight = filmed.shape[1:], area.astype(np.float32)

    def average(image: Plane) -> Plane:
        means = masked_means([resize(plane, area.shape) for plane in image], weight, _BACKGROUND_SIGMA)
        return np.array([resize(mean, size) for mean in means])

    distance = resize(cv.distanceTransform((~area).view(np.uint8), cv2.DIST_L2, 3), size)
    return _Background(average(drawn), np.abs(filmed - average(filmed)), distance)


def _unmix(offsets: Plane, scale: float) -> tuple[Plane, Plane]:
    """The share of a stroke in each pixel, and 1 where that has nothing of the background."""
    difference = offsets.sum(0)
    contrast = cv.dilate(difference, square_kernel(_EDGE * scale)) + 1e-6
    # Chroma counts less here, so that a white word stays beside a vivid one.
    strongest = cv.dilate(np.maximum(offsets[0], difference / 2), square_kernel(_NEIGHBOURS * scale))
    is_edge = ramp(contrast, *_NOISE) * ramp(contrast / (strongest + 1e-6), *_FAINTER)
    is_deep = ramp(cv.erode(difference, square_kernel(_DEEP * scale)), *_NO_BACKGROUND)
    share = np.maximum(difference / contrast, is_deep)
    return np.asarray(is_edge * ramp(share, *_UNMIXED)), np.asarray(is_edge * ramp(share, *_PURE))


def _find_fills(strokes: Grey) -> Grey:
    """Find outlined letters that have the colour of their background, as white ones on a white shirt do.

    They are holes in the strokes, like the counters of plain letters, but are shaped like strokes. The other
    holes of such a word count too, since a dot can't be told from a gap that two outlines enclose.
    """
    holes = fill_outlines(strokes.copy()) - strokes
    islands = fill_outlines(holes.copy()) - holes
    holes *= 1 - fill_outlines(islands)
    count, labels = cv.connectedComponents(holes, connectivity=4)
    depths = np.full(count, _LEAST_DEPTH, np.float32)
    np.maximum.at(depths, labels[holes > 0], cv.distanceTransform(holes, cv2.DIST_L2, 3)[holes > 0])
    letters = holes * (np.bincount(labels.ravel()) > _STROKE_SHAPED * np.square(depths))[labels]
    words = cv.connectedComponents(cv.dilate(strokes | holes, _WORD))[1]
    filled, outlines = (np.bincount(words.ravel(), one.ravel()) for one in (letters, strokes))
    return np.asarray(holes * (filled > _OUTLINED * outlines)[words])


def _continue_ink(filmed: Plane, weight: Plane, scale: float) -> Plane:
    """The colour of the strokes nearby."""
    weight = weight + 1e-9
    mass = gaussian_blur(weight, scale)
    return np.array([gaussian_blur(weight * plane, scale) / mass for plane in filmed])


def _shade_illegible(ink: Plane, behind: Plane, strokes: Plane, scale: float) -> Plane:
    """The change of the background's luma around strokes that have its colour, such as white on white."""
    is_near = ramp(gaussian_blur(strokes, _SHADOW_SIGMA * scale), *_SHADOW)
    shadow = is_near * ramp(np.abs(ink - behind).sum(0), *_LEGIBLE)
    return np.asarray(shadow * np.where(behind[0] > _DARK, -_DEPTH * behind[0], _GLOW))

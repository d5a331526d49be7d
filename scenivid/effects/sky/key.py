"""Analyses a reduced frame for the local colour key with which `matte` cuts out the sky at full size.

Lengths are fractions of the frame's long side. A `Range` holds the values at which a smoothstep is 0 and 1.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import pairwise

import cv2
import numpy as np

from scenivid.effects.sky.poles import find_poles
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gradient_magnitude, masked_mean, masked_means, square_kernel, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.regions import region_mean

CHROMA_WEIGHT = 1.1
"""Weight of a difference in Cb or Cr, relative to one in luma, in a colour distance."""


@dataclass(frozen=True)
class _Shapes:
    """Which flat shapes of the drawing are sky."""

    source_share: float = 0.2
    """The source helps to separate shapes, because a style may lose the skyline."""
    edge: float = 0.035
    """Step of colour, summed over RGB, that separates two shapes. It is low for ridges in haze."""
    reach: float = 1 / 10
    """Distance over which the probability is averaged within a shape."""
    possible: Range = (0.01, 0.12)
    """A pixel's own probability. A white shirt can merge with a white sky, but the segmenter rules it out."""
    certain: Range = (0.65, 0.85)
    """The shape's mean probability. A doubtful shape keeps its stylized pixels."""
    island_level: float = 0.1
    """Share of sky from which pixels connect to a region."""
    island_area: Range = (0.06, 0.12)
    """Relative to the largest region. A smaller one, such as a balloon, must have the open sky's colour."""


@dataclass(frozen=True)
class _Lines:
    """Which thin, dark structures stay in front. Their darkness is relative to their surroundings."""

    faintest: float = 0.035
    """The threshold of darkness in a clear sky, which keeps faint wires."""
    cloud_slopes: tuple[float, ...] = (0.002, 0.006, 0.008)
    """Mean slopes of the source's luma per pixel, from a clear sky to clouds of high contrast."""
    cloud_thresholds: tuple[float, ...] = (0.0, 0.15, 1.0)
    """What each of those slopes adds to the threshold, since a style outlines real clouds too."""
    negligible: float = 0.01
    """If they add no more than this anywhere, no wire is at risk."""
    wire: float = 0.14
    """Darkness in the source from which a line stays among any clouds. A cloud's edge is a step there."""
    wire_length: Range = (1 / 16, 1 / 8)
    """The extent of such a line. The gaps between clouds are shorter."""
    steepest: float = 0.012
    """The most that a pixel adds to the mean slope, so that one edge doesn't pass for clouds."""
    cloud_reach: float = 1 / 25
    """Radius of that mean."""
    skyline: float = 1 / 100
    """Margin of the sky in which clouds don't count, so that the skyline keeps its outline."""
    brushwork: float = 3
    """Multiple of the sky's median darkness that is added, because texture all over is no outline."""
    outline: Range = (0.03, 0.15)
    """Darkness above the threshold at which a line separates regions."""
    band: float = 1 / 130
    """Half the gap between two outlines that is taken for the inside of a thin object."""


@dataclass(frozen=True)
class _Uprights:
    """Thin, upright things, which keep their lines even among clouds."""

    median_px: int = 5
    """Side of the median filter that removes them, so that a mast doesn't count as a cloud."""
    lean_px: int = 3
    """Columns within which they may lean over `height_px`."""
    height_px: int = 9
    texture_gain: float = 2.5
    """Multiple of the clouds' mean fine contrast that they must exceed."""
    texture_reach: float = 1 / 30
    """Radius of that mean."""
    absent: Range = (0.04, 0.02)
    """The excess, in luma."""
    margin_px: int = 5
    """How far beside them the style may draw their outlines."""


@dataclass(frozen=True)
class _Tolerance:
    """Which colour distances from the sky are still sky."""

    colour_reach: float = 1 / 160
    """Radius over which the sky's colour is averaged. It is small, so as to follow clouds."""
    noise: float = 0.02
    """The distance that sensor noise and compression explain."""
    variation_gain: float = 2.2
    """Multiple of the sky's own mean distance that is added to the noise."""
    variation_limit: float = 0.1
    """The most that a pixel adds to that mean, so that wires hardly count."""
    variation_reach: float = 1 / 60
    opaque_share: float = 0.85
    """Share of the foreground's mean distance from which a pixel is opaque."""
    contrast_limit: float = 0.3
    """In that mean, distances up to this are weights too, which leaves out mixed pixels."""
    contrast_reach: float = 1 / 120
    narrowest: float = 0.02
    """Least distance between transparent and opaque, which keeps edges antialiased."""
    widest: float = 0.09
    """The most, away from the certain sky, where a colour must match closely."""


@dataclass(frozen=True)
class _Trimap:
    """Where colour decides: at the sky's border and in the gaps of foliage."""

    border: float = 1 / 240
    """How far the true border may lie to either side of the reduced frame's."""
    interior: float = 1 / 80
    """Distance from borders and outlines at which any colour is sky, so that real clouds go."""
    feather: float = 1 / 160
    """Radius of the interior's blur."""
    feather_contrast: Range = (0.1, 0.9)
    """Trims the tails of that blur."""
    gap_reach: float = 1 / 40
    gap_sky: Range = (0.01, 0.1)
    """Share of certain sky within `gap_reach` that a gap needs."""
    gap_probability: Range = (0.02, 0.12)
    """The segmenter can't resolve gaps, so it only must not rule them out."""
    alike_gain: float = 2.2
    """Multiple of the tolerance up to which the foreground resembles the sky."""
    alike_reach: float = 1 / 90
    distinct: Range = (0.6, 0.3)
    """Share of the foreground within `alike_reach` that does. Colour can't cut out a sky-coloured wall."""


_SHAPES = _Shapes()
_LINES = _Lines()
_UPRIGHTS = _Uprights()
_TOLERANCE = _Tolerance()
_TRIMAP = _Trimap()


@dataclass(frozen=True, eq=False)
class SkyKey:
    """What decides the share of sky, alpha, of the pixels near each place. Planes are [h, w]."""

    colour: Plane
    """The stylized sky as Y, Cb and Cr, continued behind the foreground, [3, h, w]."""
    opaque_from: Plane
    """The colour distance from which a pixel is foreground."""
    slope: Plane
    """How fast alpha rises below that distance."""
    least: Plane
    """The lower bound of alpha."""
    most: Plane
    """Its upper bound."""
    line_threshold: Plane
    """The relative darkness from which a thin structure stays in front."""


def find_key(
    filmed: Plane,
    drawn: Plane,
    lines: Plane,
    wires: Callable[[], Plane],
    sky: Plane,
    side: int,
    from_rgb: Plane,
) -> SkyKey | None:
    """Analyse the upper rows of an image whose long side is `side`; None if they show no certain sky.

    Args:
        filmed, drawn: the source and the stylized image as RGB, [h, w, 3].
        lines: the relative darkness of the latter's thin structures, [h, w].
        wires: returns the same of the source's, which only a sky with clouds needs.
        sky: the segmenter's probability, [h, w].
        from_rgb: as in `Canvas`.
    """
    luma = luma_of(filmed)
    guide = cv.addWeighted(drawn, 1 - _SHAPES.source_share, filmed, _SHAPES.source_share, 0)
    shapes = region_mean(sky, guide, side * _SHAPES.reach, _SHAPES.edge)
    shapes *= smoothstep(sky, *_SHAPES.possible) * (1 - find_poles(luma, sky, side))
    certain = smoothstep(shapes, *_SHAPES.certain)

    line_threshold = _line_threshold(luma, lines, wires, certain, side)
    outlines = smoothstep(lines - line_threshold, *_LINES.outline)
    outlined = cv.morphologyEx(outlines, cv2.MORPH_CLOSE, square_kernel(side * _LINES.band))
    free = _without_islands(certain * (1 - outlined))
    pure = cv.erode(free, square_kernel(side * _TRIMAP.border))
    if pure.max() < 0.5:
        return None

    planes = _to_planes(drawn, from_rgb)
    colour = tuple(masked_means(planes, pure * pure, side * _TOLERANCE.colour_reach))
    distance = _distance(planes, colour)
    tolerance = _tolerance(distance, pure, side)
    without_lines = _to_planes(cv.morphologyEx(drawn, cv2.MORPH_CLOSE, square_kernel(1)), from_rgb)
    border = cv.dilate(certain, square_kernel(side * _TRIMAP.border))
    opaque_from = np.clip(
        _TOLERANCE.opaque_share * _foreground_distance(_distance(without_lines, colour), free, side),
        tolerance + _TOLERANCE.narrowest,
        tolerance + _TOLERANCE.widest + border,
    )
    unknown = np.maximum(border, _gaps(shapes, certain, side))
    return SkyKey(
        colour=np.stack(colour),
        opaque_from=opaque_from,
        slope=1 / (opaque_from - tolerance),
        least=_interior(free, side),
        most=np.maximum(certain, unknown * _distinctness(distance, tolerance, certain, side)),
        line_threshold=line_threshold,
    )


def _line_threshold(
    luma: Plane, lines: Plane, wires: Callable[[], Plane], certain: Plane, side: int
) -> Plane:
    skyline = square_kernel(side * _LINES.skyline)
    open_sky = cv.erode(certain, skyline)
    slope = _cloud_slope(luma, open_sky, side)
    steps = zip(np.diff(_LINES.cloud_thresholds).tolist(), pairwise(_LINES.cloud_slopes), strict=True)
    clouds = sum(step * ramp(slope, *between) for step, between in steps)
    clouds *= cv.blur(open_sky, skyline.shape)
    if clouds.max() > _LINES.negligible:
        clouds *= 1 - _find_wires(wires(), side)
    threshold: Plane = _LINES.faintest + clouds
    threshold += _LINES.brushwork * np.median(np.append(lines[open_sky > 0.5], np.float32(0)))
    return threshold


def _find_wires(darkness: Plane, side: int) -> Plane:
    _, regions, boxes, _ = cv.connectedComponentsWithStats((darkness > _LINES.wire).view(np.uint8))
    extents = np.hypot(boxes[:, cv2.CC_STAT_WIDTH], boxes[:, cv2.CC_STAT_HEIGHT]) / side
    extents[0] = 0  # the background
    return np.asarray(
        cv.dilate(smoothstep(extents.astype(np.float32), *_LINES.wire_length).take(regions), None)
    )


def _cloud_slope(luma: Plane, open_sky: Plane, side: int) -> Plane:
    """The local mean slope of the real sky's luma; 0 around upright things."""
    smooth = cv.medianBlur(luma, _UPRIGHTS.median_px)
    reach = side * _LINES.cloud_reach
    slope = np.minimum(gradient_magnitude(smooth), _LINES.steepest)
    clouds: Plane = cv.dilate(masked_mean(slope, open_sky, reach), square_kernel(reach))

    thin = cv.dilate(np.abs(luma - smooth), np.ones((1, _UPRIGHTS.lean_px)))
    upright = cv.erode(thin, np.ones((_UPRIGHTS.height_px, 1)), borderValue=0)
    upright -= _UPRIGHTS.texture_gain * wide_blur(thin * open_sky, side * _UPRIGHTS.texture_reach)
    return np.asarray(
        clouds * smoothstep(cv.dilate(upright, square_kernel(_UPRIGHTS.margin_px)), *_UPRIGHTS.absent)
    )


def _without_islands(sky: Plane) -> Plane:
    """Remove small regions that don't reach the top."""
    mask = (sky > _SHAPES.island_level).view(np.uint8)
    _, regions, boxes, _ = cv.connectedComponentsWithStats(mask, connectivity=4)
    areas = boxes[:, cv2.CC_STAT_AREA]
    large = smoothstep(areas / areas[1:].max(initial=1), *_SHAPES.island_area)
    weights = np.maximum(large, boxes[:, cv2.CC_STAT_TOP] == 0)
    return np.asarray(sky * weights.astype(np.float32).take(regions))


def _to_planes(rgb: Plane, from_rgb: Plane) -> tuple[Plane, ...]:
    return tuple(cv.split(cv.transform(rgb, from_rgb)))


def _distance(planes: tuple[Plane, ...], others: tuple[Plane, ...]) -> Plane:
    """The colour distance between two images as Y, Cb and Cr."""
    luma, blue, red = map(cv.absdiff, planes, others)
    return np.asarray(luma + CHROMA_WEIGHT * (blue + red))


def _tolerance(distance: Plane, pure: Plane, side: int) -> Plane:
    """The colour distance up to which a pixel is all sky."""
    limited = np.minimum(distance, _TOLERANCE.variation_limit)
    variation = masked_mean(limited, pure, side * _TOLERANCE.variation_reach)
    return _TOLERANCE.noise + _TOLERANCE.variation_gain * variation


def _foreground_distance(distance: Plane, free: Plane, side: int) -> Plane:
    weight = (1 - free) * np.minimum(distance, _TOLERANCE.contrast_limit)
    return masked_mean(distance, weight, side * _TOLERANCE.contrast_reach)


def _gaps(shapes: Plane, certain: Plane, side: int) -> Plane:
    """1 where the sky may show through foliage."""
    near = smoothstep(wide_blur(certain, side * _TRIMAP.gap_reach), *_TRIMAP.gap_sky)
    return near * smoothstep(shapes, *_TRIMAP.gap_probability)


def _distinctness(distance: Plane, tolerance: Plane, certain: Plane, side: int) -> Plane:
    """1 where the nearby foreground differs from the sky in colour."""
    alike = smoothstep(distance, _TRIMAP.alike_gain * tolerance, tolerance)
    return smoothstep(masked_mean(alike, 1 - certain, side * _TRIMAP.alike_reach), *_TRIMAP.distinct)


def _interior(free: Plane, side: int) -> Plane:
    inner = cv.erode(free, square_kernel(side * _TRIMAP.interior))
    return np.asarray(
        smoothstep(cv.blur(inner, square_kernel(side * _TRIMAP.feather).shape), *_TRIMAP.feather_contrast)
    )

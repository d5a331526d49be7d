"""Reads the weather from the source's sky: the cloud cover, the shapes of clouds, and the sun's place."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.clouds import Cloud
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import blur_within, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep

Samples = NDArray[np.float64]
"""A value for each pixel of the sky, [n]."""


@dataclass(frozen=True)
class _Clouds:
    """What counts as a real cloud. Clouds are redder than clear sky at any time of day."""

    blue_weight: float = 0.45
    """Whiteness is red minus this share of blue."""
    rounds: int = 6
    """Rounds of reweighting that fit a smooth surface of whiteness under the clouds."""
    outlier: float = 0.012
    """Whiteness above that surface that halves a pixel's weight."""
    red_gain: float = 2
    """Limits the excess to this multiple of red's own. A darker blue, as in a vignette, is no cloud."""
    darkest_share: float = 0.25
    """Nor is this share of the sky, which has the least red."""
    distinct: float = 0.045
    """The least excess of a cloud, and the least step at its outline, which a glow lacks."""
    outline_radius: float = 1 / 100
    """Where that step is measured, as a fraction of the long side."""
    white_quantile: float = 0.97
    white_share: float = 0.4
    """The threshold rises to this share of the excess at `white_quantile`, so that veils join no clouds."""
    softness: float = 0.2
    """Half the width of the threshold, relative to it."""
    blur_px: float = 2.0
    """Removes noise, and extends clouds to the sky's border."""
    possible: float = 0.3
    """The probability of sky at that border."""


@dataclass(frozen=True)
class _Air:
    """How the clear sky's colour and the sun's place are read."""

    saturation_quantile: float = 0.9
    deep_blue: float = 0.7
    """The saturation there that is a blueness of 1."""
    clear_quantile: float = 0.6
    """The bluer pixels give the hue."""
    hue_range: float = 0.25
    """How far green is from midway between red and blue at a hue of ±1, as a share of their difference."""
    sun_slope: float = 0.02
    """Change of luma along the long side from which the sky shows the sun's side."""
    sun_quantile: float = 0.97
    """The brighter pixels give its place."""
    sun_offset: float = 0.2
    """Its least distance from the middle, so that clouds have a lit side."""


@dataclass(frozen=True)
class _Tracing:
    """How real clouds become painted ones. Lengths are fractions of the long side, unless stated."""

    most_clouds: int = 14
    smallest: float = 0.016
    """Side of a square with the area of the smallest cloud."""
    cumulus_radius: float = 0.012
    """A cloud that holds no disc of this radius becomes stratus."""
    stratus_width: float = 1.7
    """Relative to the real cloud, since stratus fills only the middle of its bounds."""
    stratus_height: float = 1.8
    flattest: float = 0.2
    """The least height of stratus, in widths of the real cloud."""
    most_lobes: int = 70
    smallest_lobe_px: float = 2.5
    largest_lobe: float = 0.075
    lobe_radii: Range = (0.02, 0.13)
    """Further limits of a lobe's radius, in widths of its cloud."""
    lobe_spacing: float = 0.85
    """The least distance of the next lobe, in radii, so that they overlap."""


_CLOUDS = _Clouds()
_AIR = _Air()
_TRACING = _Tracing()
_SKY_FROM = 0.8
"""Probability from which a pixel is read."""
_THIN_PX = 5
"""Side of the filters that remove the skyline's fringe, masts and twigs."""
_FEWEST_PIXELS = 50
"""A smaller sky shows no weather."""


@dataclass(frozen=True, eq=False)
class Weather:
    """What the source's sky shows."""

    cloudiness: Plane
    """1 on distinct clouds and 0 elsewhere, [h, w]."""
    cover: float
    """The fraction of the sky that they cover."""
    blueness: float
    """The saturation of the clearest part: 0 if it is white or grey, and 1 for a deep blue."""
    sun: float
    """From -1 at the left edge of the frame to 1 at the right; 0 if the sky doesn't show it."""
    hue: float = 0.0
    """The hue of the clearest part, from -1 for turquoise to 1 for violet."""


def read_weather(rgb: Plane, sky: Plane) -> Weather:
    """Analyse an image, [h, w, 3], with its probability of sky, [h, w]."""
    certain = (sky >= min(_SKY_FROM, sky.max())).view(np.uint8)
    inside = cv.erode(certain, np.ones((_THIN_PX, _THIN_PX), np.uint8)) > 0
    if inside.sum() < _FEWEST_PIXELS:
        return Weather(np.zeros_like(sky), cover=0.0, blueness=0.0, sun=0.0)
    rgb = cv.medianBlur(np.ascontiguousarray(rgb), _THIN_PX)
    colours = rgb[inside]
    y, x = (part / max(sky.shape) for part in np.nonzero(inside))
    cloudiness = _cloudiness(_excess_whiteness(colours, x, y), inside, sky)
    return Weather(
        cloudiness,
        cover=float(cloudiness[inside].mean()),
        blueness=round(_blueness(colours), 2),
        sun=round(_sun(luma_of(rgb)[inside], x, y, sky.shape[1] / max(sky.shape)), 2),
        hue=_hue(colours),
    )


def trace_clouds(cloudiness: Plane, horizon: float, seed: int) -> tuple[Cloud, ...]:
    """Clouds in the places and shapes of the largest real ones. `horizon` is a row."""
    unit = max(cloudiness.shape)
    mask = (cloudiness > 0.5).view(np.uint8)
    _, labels, boxes, _ = cv.connectedComponentsWithStats(mask)
    depths = cv.distanceTransform(np.pad(mask, 1), cv2.DIST_L2, cv2.DIST_MASK_5)[1:-1, 1:-1]
    clouds = []
    for index in 1 + np.argsort(-boxes[1:, cv2.CC_STAT_AREA], kind="stable")[: _TRACING.most_clouds]:
        left, top, width, height, area = boxes[index].tolist()
        if area < (_TRACING.smallest * unit) ** 2:
            break
        depth = (depths * (labels == index))[top : top + height, left : left + width]
        lobes = _fill_with_lobes(depth, unit) if depth.max() >= _TRACING.cumulus_radius * unit else ()
        x = (left + (width - mask.shape[1]) / 2) / unit
        y = (top + height - horizon) / unit
        if not lobes:
            height = max(_TRACING.stratus_height * height, _TRACING.flattest * width)
            width *= _TRACING.stratus_width
        kind = "cumulus" if lobes else "stratus"
        clouds.append(Cloud(kind, seed + int(index), x, y, width / unit, height / unit, lobes=lobes))
    return tuple(sorted(clouds, key=lambda cloud: -cloud.y))


def _excess_whiteness(colours: Plane, x: Samples, y: Samples) -> Samples:
    """How much whiter each pixel is than the clear sky in its place."""
    red, _, blue = colours.T
    terms = np.stack([np.ones_like(x), x, y, x * x, y * y], 1)

    def residual(values: Plane, weights: Samples) -> Samples:
        fit = np.linalg.lstsq(terms * weights[:, None], values * weights, rcond=1e-4)[0]
        return np.asarray(values - terms @ fit)

    weights = np.ones_like(x)
    for _ in range(_CLOUDS.rounds):
        excess = residual(red - _CLOUDS.blue_weight * blue, weights)
        weights = 1 / (1 + (np.maximum(excess, 0) / _CLOUDS.outlier) ** 2)
    excess = np.minimum(excess, _CLOUDS.red_gain * residual(red, weights))
    return np.asarray(excess * (red > np.quantile(red, _CLOUDS.darkest_share)))


def _cloudiness(excess: Samples, inside: NDArray[np.bool_], sky: Plane) -> Plane:
    field = np.zeros_like(sky)
    field[inside] = excess
    field = blur_within(field, inside.astype(np.float32), _CLOUDS.blur_px) * (sky > _CLOUDS.possible)
    level = max(_CLOUDS.distinct, _CLOUDS.white_share * float(np.quantile(excess, _CLOUDS.white_quantile)))
    cloudiness = smoothstep(field, (1 - _CLOUDS.softness) * level, (1 + _CLOUDS.softness) * level)
    steps = cv.morphologyEx(field, cv2.MORPH_GRADIENT, square_kernel(max(sky.shape) * _CLOUDS.outline_radius))
    outline = inside & (cloudiness > 0) & (cloudiness < 1)
    if outline.any() and np.median(steps[outline]) <= _CLOUDS.distinct:
        return np.zeros_like(sky)
    return np.asarray(cloudiness)


def _blueness(colours: Plane) -> float:
    red, _, blue = colours.T
    saturation = np.quantile((blue - red) / (blue + 0.02), _AIR.saturation_quantile)
    return float(np.clip(saturation / _AIR.deep_blue, 0, 1))


def _hue(colours: Plane) -> float:
    blueness = colours[:, 2] - colours[:, 0]
    red, green, blue = colours[blueness >= np.quantile(blueness, _AIR.clear_quantile)].mean(0)
    greenness = (green - red) / max(blue - red, 0.01)
    return float(np.clip((0.5 - greenness) / _AIR.hue_range, -1, 1))


def _sun(luma: Plane, x: Samples, y: Samples, width: float) -> float:
    _, slope, _ = np.linalg.lstsq(np.stack([np.ones_like(x), x, y], 1), luma, rcond=1e-4)[0]
    if abs(slope) < _AIR.sun_slope:
        return 0.0
    brightest = x[luma >= np.quantile(luma, _AIR.sun_quantile)].mean() / width
    return float(np.sign(slope) * max(abs(2 * brightest - 1), _AIR.sun_offset))


def _fill_with_lobes(depth: Plane, unit: int) -> tuple[tuple[float, float, float], ...]:
    """`Cloud.lobes` for a shape, largest first. `depth`, its distance transform, is overwritten."""
    height, width = depth.shape
    smallest = max(_TRACING.smallest_lobe_px, min(_TRACING.lobe_radii) * width)
    largest = min(max(_TRACING.lobe_radii) * width + 1, _TRACING.largest_lobe * unit)
    lobes: list[tuple[float, float, float]] = []
    while len(lobes) < _TRACING.most_lobes and (deepest := float(depth.max())) >= smallest:
        row, column = divmod(int(depth.argmax()), width)
        radius = min(deepest, largest)
        lobes.append(((column + 0.5) / width - 0.5, (height - row) / width, (radius + 1) / width))
        cv.circle(depth, (column, row), round(_TRACING.lobe_spacing * radius), 0, cv2.FILLED)
    return tuple(lobes)

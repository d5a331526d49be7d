"""Reads the weather from the source's sky: the cloud cover, the shapes of clouds, and the sun's place."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.sky.clouds import Cloud
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import blur_within, smoothstep, square
from scenivid.imaging.planes import Plane, cv

_MOST_CLOUDS, _MOST_LOBES = 14, 70
_DISTINCT = 0.045
"""Difference of colour between clouds and clear sky from which their shapes are traced."""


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
    inside = cv.erode((sky >= min(0.8, sky.max())).view(np.uint8), np.ones((5, 5), np.uint8)) > 0
    if inside.sum() < 50:
        return Weather(np.zeros_like(sky), 0.0, 0.0, 0.0)
    rgb = cv.medianBlur(np.ascontiguousarray(rgb), 5)  # masts and twigs are no clouds
    y, x = (part / max(sky.shape) for part in np.nonzero(inside))
    red, blue, luma = rgb[..., 0][inside], rgb[..., 2][inside], luma_of(rgb)[inside]
    # Clouds are redder than clear sky at any time of day. A smooth surface is fitted under them.
    terms, weights = np.stack([np.ones_like(x), x, y, x * x, y * y], 1), np.ones_like(x)
    whiteness = red - 0.45 * blue
    for _ in range(6):
        fit = np.linalg.lstsq(terms * weights[:, None], whiteness * weights, rcond=1e-4)[0]
        excess = whiteness - terms @ fit
        weights = 1 / (1 + (np.maximum(excess, 0) / 0.012) ** 2)
    # A darker blue, as in a vignette, is no cloud.
    fit = np.linalg.lstsq(terms * weights[:, None], red * weights, rcond=1e-4)[0]
    excess, field = np.minimum(excess, 2 * (red - terms @ fit)), np.zeros_like(sky)
    field[inside] = excess = excess * (red > np.quantile(red, 0.25))
    level = max(_DISTINCT, 0.4 * float(np.quantile(excess, 0.97)))
    field = blur_within(field, inside.astype(np.float32), 2.0) * (sky > 0.3)
    cloudiness = smoothstep(field, 0.8 * level, 1.2 * level)
    # Nor is a glow or a gradient, which has no outline.
    steps = cv.morphologyEx(field, cv2.MORPH_GRADIENT, square(max(sky.shape) / 100))
    if (outline := inside & (cloudiness > 0) & (cloudiness < 1)).any():
        cloudiness *= np.median(steps[outline]) > _DISTINCT

    saturation = np.quantile((blue - red) / (blue + 0.02), 0.9)
    slope = np.linalg.lstsq(terms[:, :3], luma, rcond=1e-4)[0][1]
    brightest = x[luma >= np.quantile(luma, 0.97)].mean() * max(sky.shape) / sky.shape[1]
    sun = 0.0 if abs(slope) < 0.02 else np.sign(slope) * max(abs(2 * brightest - 1), 0.2)
    blueness = round(float(np.clip(saturation / 0.7, 0, 1)), 2)
    clearest = rgb[inside][blue - red >= np.quantile(blue - red, 0.6)].mean(0)
    hue = np.clip((0.5 - (clearest[1] - clearest[0]) / max(clearest[2] - clearest[0], 0.01)) / 0.25, -1, 1)
    return Weather(cloudiness, float(cloudiness[inside].mean()), blueness, round(float(sun), 2), float(hue))


def trace_clouds(cloudiness: Plane, horizon: float, seed: int) -> tuple[Cloud, ...]:
    """Clouds in the places and shapes of the largest real ones. `horizon` is a row."""
    unit, mask = max(cloudiness.shape), (cloudiness > 0.5).view(np.uint8)
    _, labels, boxes, _ = cv.connectedComponentsWithStats(mask)
    depth, clouds = cv.distanceTransform(np.pad(mask, 1), cv2.DIST_L2, 5)[1:-1, 1:-1], []
    for index in 1 + np.argsort(-boxes[1:, 4], kind="stable")[:_MOST_CLOUDS]:
        left, top, width, height, area = boxes[index].tolist()
        if area < (0.016 * unit) ** 2:
            break
        free = (depth * (labels == index))[top : top + height, left : left + width]
        lobes: list[tuple[float, float, float]] = []
        x, y = (left + (width - mask.shape[1]) / 2) / unit, (top + height - horizon) / unit
        place = seed + int(index), x, y
        if free.max() < max(0.012 * unit, 0.02 * width, 2.5):
            clouds.append(Cloud("stratus", *place, 1.7 * width / unit, max(1.8 * height, 0.2 * width) / unit))
            continue
        # The shape is filled with spheres, largest first.
        while len(lobes) < _MOST_LOBES and (radius := float(free.max())) >= max(2.5, 0.02 * width):
            row, column = divmod(int(free.argmax()), width)
            radius = min(radius, 0.13 * width + 1, 0.075 * unit)
            lobes.append(((column + 0.5) / width - 0.5, (height - row) / width, (radius + 1) / width))
            cv.circle(free, (column, row), round(0.85 * radius), 0, -1)
        clouds.append(Cloud("cumulus", *place, width / unit, height / unit, lobes=tuple(lobes)))
    return tuple(sorted(clouds, key=lambda cloud: -cloud.y))

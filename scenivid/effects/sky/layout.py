"""Composition of the painted sky: which clouds go where, given the part of the sky that is visible."""

from __future__ import annotations

import math
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache

import numpy as np

from scenivid.effects.sky.clouds import Cloud
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize

Bounds = tuple[float, float, float, float]
"""Left, top, right and bottom on the sky's canvas (see `pose`)."""
_ROW = 0.3
"""Height of each row of cloud groups above the first, in canvas units."""


@dataclass(frozen=True)
class SkyLayout:
    """The composition of one shot's sky; lengths are in canvas units."""

    seed: int
    horizon: float
    """The y of the horizon in the first frame."""
    height: float
    """The height of the visible sky, within limits; clouds are sized by it."""
    width: float
    """The width of the first frame."""
    tower: float
    """The x of the main cumulus."""
    sun: float
    """-1 if the light comes from the left, 1 from the right."""


def compose(rgb: Plane, sky: Plane, time_s: Fraction) -> SkyLayout:
    """Compose a sky for the first frame that shows one.

    Args:
        rgb: the source, [h, w, 3].
        sky: probability of sky, [h, w].
        time_s: the frame's time. With a coarse hash of the image it gives the seed, so the result doesn't
            depend on where a run began.
    """
    luma, unit = luma_of(rgb), max(sky.shape)
    coarse = resize(luma, (3, 4))
    seed = zlib.crc32((coarse > coarse.mean()).tobytes() + str(round(time_s * 4)).encode())
    rows, columns = np.nonzero(sky >= min(0.5, sky.max()))
    top, low = rows.min() / unit, float(np.quantile(rows, 0.985)) / unit + 0.012
    height, width = float(np.clip(low - top, 0.15, 0.55)), sky.shape[1] / unit

    offsets = columns - columns.mean()
    slope = (offsets * luma[rows, columns]).sum() / max(float((offsets**2).sum()), 1) * sky.shape[1]
    sun = math.copysign(1, slope) if abs(slope) > 0.02 else (-1.0, 1.0)[seed % 2]

    # The main cloud goes where most of it shows, preferably near a third of the frame's width.
    band = (rows / unit > low - 0.8 * height) & (rows / unit < low - 0.2 * height)
    places = np.linspace(0.14, 0.86, 19)
    shows = np.exp(-(((columns[band, None] / sky.shape[1] - places) * width / (0.45 * height)) ** 2)).sum(
        axis=0
    )
    thirds = 1 + 0.5 * np.exp(-(((np.abs(places - 0.5) - 0.2) / 0.1) ** 2))
    tower = places[
        np.argmax((shows + 1) * thirds * np.random.default_rng(seed).uniform(0.85, 1, len(places)))
    ]
    return SkyLayout(
        seed, float(low - sky.shape[0] / unit / 2), height, width, float(tower - 0.5) * width, sun
    )


def clouds_in(layout: SkyLayout, bounds: Bounds, turn: int) -> Iterator[Cloud]:
    """The clouds that reach into an area, back to front. They repeat after `turn` canvas units."""
    left, top, right, bottom = bounds
    rows = range(max(0, math.floor((-bottom - layout.height) / _ROW)), math.ceil(max(-top, 0) / _ROW) + 2)
    found = [
        (depth, column, row, index, replace(cloud, x=cloud.x + column))
        for column in range(math.floor(left) - 1, math.ceil(right) + 2)
        for row in rows
        for index, (depth, cloud) in enumerate(_group(layout, (column + turn // 2) % turn - turn // 2, row))
    ]
    for *_, cloud in sorted(found, key=lambda entry: entry[:4]):
        x0, y0, x1, y1 = cloud.bounds
        if x0 < right and left < x1 and y0 < bottom and top < y1:
            yield cloud


@lru_cache(256)
def _group(layout: SkyLayout, column: int, row: int) -> list[tuple[int, Cloud]]:
    """The clouds of one canvas unit of width, centred on x = 0, each with its drawing order."""
    rng = np.random.default_rng([layout.seed, column % 2**32, row])
    size, clouds = layout.height, []

    def add(depth: int, kind: str, x: float, up: float, width: float, tall: float, opacity: float) -> None:
        clouds.append((depth, Cloud(kind, int(rng.integers(2**32)), x, -up, width, width * tall, opacity)))

    def spread(count: float) -> list[float]:
        """Jittered, evenly spaced positions."""
        whole = max(1, round(count))
        return [(place + rng.uniform(0.1, 0.9)) / whole - 0.5 for place in range(whole)]

    if row > 0:
        up = size + (row - 1) * _ROW
        add(0, "cirrus", rng.uniform(-0.5, 0.5), up + rng.uniform(0, 0.1), rng.uniform(0.6, 0.9), 0.3, 0.7)
        for x in spread(2):
            add(3, "stratus", x, up + rng.uniform(0, 0.2), rng.uniform(0.25, 0.5), rng.uniform(0.25, 0.36), 1)
        return clouds

    tower = layout.tower if column == 0 else rng.uniform(-0.3, 0.3)
    second = tower - math.copysign(rng.uniform(0.4, 0.55) * layout.width, tower)
    add(0, "cirrus", second * 0.7, size * rng.uniform(0.5, 0.62), max(0.65, 1.7 * size), 0.75 * size, 0.8)
    for x in spread(0.9 / size):  # a hazy bank on the horizon
        add(1, "cumulus", x, size * rng.uniform(-0.03, 0.03), size * rng.uniform(0.8, 1.3), 0.17, 0.5)
    for level, count in ((0.17, 1.3), (0.3, 0.9), (0.48, 0.5), (0.72, 0.35)):  # larger with height, as nearer
        for x in spread(count / size):
            width = size * (0.22 + 0.75 * level) * rng.uniform(0.7, 1.3)
            up = size * level * rng.uniform(0.8, 1.15)
            add(2, "stratus", x, up, width, 0.09 + 0.24 * level, min(1.0, 0.45 + level))
    tall = rng.uniform(0.44, 0.6)
    add(4, "cumulus", second, -0.03 * size, size * rng.uniform(0.85, 1.15), rng.uniform(0.3, 0.42), 0.92)
    add(5, "cumulus", tower, -0.04 * size, min(size, 0.44) * rng.uniform(0.76, 0.88) / tall, tall, 1)
    add(6, "stratus", tower + rng.uniform(-0.4, 0.4) * size, size * rng.uniform(0.1, 0.2), size, 0.1, 0.85)
    return clouds

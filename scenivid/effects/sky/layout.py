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
from scenivid.effects.sky.weather import Weather, read_weather, trace_clouds
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize

Bounds = tuple[float, float, float, float]
"""Left, top, right and bottom on the sky's canvas (see `pose`)."""
KINDS = ("clear", "fair", "towering", "mackerel", "bands", "overcast")
"""Wisps, fair-weather clouds, cumulus towers, a mackerel sky, long evening bands, and a deck of clouds."""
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
    """The sun's place, from -1 at the left edge of the first frame to 1 at the right; never 0."""
    kind: str = "towering"
    """One of `KINDS`."""
    blueness: float = 0.5
    """How deep the blue of the air is, 0..1."""
    traced: tuple[Cloud, ...] = ()
    """Clouds in the places of the source's, which replace those of `kind` in the first frame."""
    start_s: float = 0.0
    """The time at which clouds begin to drift."""

    @property
    def wind(self) -> float:
        """1 if clouds drift to the right, and -1 if to the left."""
        return 1.0 if self.seed & 8 else -1.0


def compose(rgb: Plane, sky: Plane, time_s: Fraction, hour: str = "day", variation: int = 0) -> SkyLayout:
    """Compose a sky for the first frame that shows one.

    Args:
        rgb: the source, [h, w, 3].
        sky: probability of sky, [h, w].
        time_s: the frame's time. With a coarse hash of the image it gives the seed, so the result doesn't
            depend on where a run began.
        hour: one of `HOURS`.
        variation: any number but 0 gives a random composition instead of the source's.
    """
    luma, unit = luma_of(rgb), max(sky.shape)
    coarse = resize(luma, (3, 4))
    seed = zlib.crc32((coarse > coarse.mean()).tobytes() + str(round(time_s * 4)).encode(), variation)
    rows, columns = np.nonzero(sky >= min(0.5, sky.max()))
    top, low = rows.min() / unit, float(np.quantile(rows, 0.985)) / unit + 0.012
    height, width = float(np.clip(low - top, 0.15, 0.55)), sky.shape[1] / unit

    weather, rng = read_weather(rgb, sky), np.random.default_rng(seed)
    kinds = _kinds_for(weather, hour, variation)
    kind = kinds[rng.integers(len(kinds))]
    is_traced = not variation and hour != "overcast" and 0.06 < weather.cover < 0.6
    traced = trace_clouds(weather.cloudiness, low * unit, seed) if is_traced else ()
    sun = weather.sun or float(rng.choice([-0.7, 0.7]))
    blueness = weather.blueness if weather.blueness > 0.25 else round(rng.uniform(0.3, 0.7), 2)

    # The main cloud goes where most of it shows, preferably near a third of the frame's width.
    band = (rows / unit > low - 0.8 * height) & (rows / unit < low - 0.2 * height)
    places = np.linspace(0.14, 0.86, 19)
    shows = np.exp(-(((columns[band, None] / sky.shape[1] - places) * width / (0.45 * height)) ** 2)).sum(
        axis=0
    )
    thirds = 1 + 0.5 * np.exp(-(((np.abs(places - 0.5) - 0.2) / 0.1) ** 2))
    tower = float(places[np.argmax((shows + 1) * thirds * rng.uniform(0.85, 1, len(places)))] - 0.5) * width
    horizon = float(low - sky.shape[0] / unit / 2)
    return SkyLayout(seed, horizon, height, width, tower, sun, kind, blueness, traced, float(time_s))


def _kinds_for(weather: Weather, hour: str, variation: int) -> tuple[str, ...]:
    """The compositions that suit the source. A blank white sky says nothing about its clouds."""
    if hour == "overcast":
        return ("overcast",)
    if variation or (weather.cover < 0.04 and weather.blueness < 0.25 and hour == "day"):
        return KINDS[: 4 + (hour != "day")]
    if weather.cover > 0.25:
        return ("towering", "fair", "mackerel") if hour == "day" else ("bands", "towering", "mackerel")
    if hour == "day":
        return "clear", "fair", "fair", "mackerel", "towering"
    return ("clear", "fair") if hour == "night" else ("bands", "bands", "mackerel", "fair")


def clouds_in(layout: SkyLayout, bounds: Bounds, turn: int, high: bool) -> Iterator[Cloud]:
    """The clouds that reach into an area, back to front. They repeat after `turn` canvas units.

    Args:
        high: selects the layer of high clouds instead of the lower one in front of it.
    """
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
        if (
            (cloud.kind in ("cirrus", "mackerel")) == high
            and x0 < right
            and left < x1
            and y0 < bottom
            and top < y1
        ):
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

    kind, vary = layout.kind, rng.uniform
    if row > 0:
        up = size + (row - 1) * _ROW
        add(
            0,
            "mackerel" if kind == "mackerel" else "cirrus",
            vary(-0.5, 0.5),
            up + vary(0, 0.1),
            vary(0.6, 0.9),
            0.3,
            0.7,
        )
        for x in spread(5 if kind == "overcast" else 2) if kind not in ("clear", "mackerel") else ():
            add(
                3,
                "stratus",
                x,
                up + vary(0, 0.2),
                vary(0.25, 0.5) * (1 + (kind == "overcast")),
                vary(0.25, 0.36),
                1,
            )
        return clouds

    tower = layout.tower if column == 0 else vary(-0.3, 0.3)
    second = tower - math.copysign(vary(0.4, 0.55) * layout.width, tower)
    if kind == "clear" or (kind != "mackerel" and rng.random() < 0.4):
        add(
            0,
            "cirrus",
            second * vary(-0.5, 1),
            size * vary(0.3, 0.62),
            max(0.65, 1.7 * size),
            vary(0.5, 0.9) * size,
            0.8,
        )
    if kind in ("towering", "overcast") or rng.random() < 0.5:
        for x in spread(0.9 / size):  # a hazy bank on the horizon
            add(1, "cumulus", x, size * vary(-0.03, 0.03), size * vary(0.8, 1.3), 0.17, 0.5)
    if column == 0 and layout.traced:
        return [*clouds, *((4, cloud) for cloud in layout.traced)]
    # Clouds grow with their height in the frame, as they are nearer.
    if kind == "mackerel":
        add(0, "mackerel", tower * 0.6, size * vary(0.05, 0.2), vary(1.0, 1.3), min(1.0, 1.15 * size), 0.8)
    elif kind == "fair":
        for level, count in ((0.14, 1.2), (0.3, 0.8), (0.52, 0.5), (0.78, 0.3)):
            for x in spread(count / size * vary(0.9, 1.6)):
                width = size * (0.2 + 0.85 * level) * vary(0.6, 1.35)
                add(
                    2,
                    "cumulus",
                    x,
                    size * level * vary(0.75, 1.2),
                    width,
                    vary(0.22, 0.42),
                    min(1.0, 0.7 + level),
                )
    elif kind == "bands":
        for level in (0.05, 0.11, 0.19, 0.29, 0.41, 0.56, 0.75):
            for x in spread(vary(1, 2.4)):
                width = vary(0.5, 1.0)
                add(
                    2,
                    "stratus",
                    x,
                    size * level * vary(0.8, 1.2),
                    width,
                    size * (0.06 + 0.2 * level) / width,
                    1,
                )
    elif kind == "overcast":
        for depth, level in enumerate((0.05, 0.22, 0.42, 0.66, 0.92)):
            for x in spread(1.1 / size / (1 + level)):
                width = size * (1.2 + 1.3 * level) * vary(0.85, 1.2)
                add(
                    2 + depth,
                    "cumulus" if level < 0.5 else "stratus",
                    x,
                    size * (level - 0.1 * vary()),
                    width,
                    0.2 + 0.1 * level,
                    1,
                )
    elif kind == "towering":
        for level, count in ((0.17, 1.3), (0.3, 0.9), (0.48, 0.5), (0.72, 0.35)):
            for x in spread(count / size) if rng.random() < 0.7 else ():
                width = size * (0.22 + 0.75 * level) * vary(0.7, 1.3)
                add(
                    2,
                    "stratus",
                    x,
                    size * level * vary(0.8, 1.15),
                    width,
                    0.09 + 0.24 * level,
                    min(1.0, 0.45 + level),
                )
        tall = vary(0.44, 0.7)
        add(4, "cumulus", second, -0.03 * size, size * vary(0.85, 1.15), vary(0.3, 0.42), 0.92)
        add(5, "cumulus", tower, -0.04 * size, min(size, 0.44) * vary(0.7, 0.92) / tall, tall, 1)
        add(6, "stratus", tower + vary(-0.4, 0.4) * size, size * vary(0.1, 0.2), size, 0.1, 0.85)
    return clouds

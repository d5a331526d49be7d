"""Composition of the painted sky: which clouds go where, given the part of the sky that is visible."""

from __future__ import annotations

import math
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache

import numpy as np

from scenivid.effects.sky.arrangements import ARRANGEMENTS, Sketch, haze, overhead, wisps
from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.palettes import HOURS, PALETTES
from scenivid.effects.sky.weather import Weather, read_weather, trace_clouds
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize

Bounds = tuple[float, float, float, float]
"""Left, top, right and bottom on the sky's canvas (see `pose`)."""
KINDS = tuple(ARRANGEMENTS)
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
    tint: tuple[float, float] = 0.0, 0.0
    """The arguments of `SkyPalette.tinted`."""
    rays: float | None = None
    """The height of the sun as a multiple of `height`, if it is up to cast rays."""

    @property
    def sun_x(self) -> float:
        """The x of the sun or the moon."""
        return self.sun * 0.45 * self.width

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
    if hour == "golden hour":  # Golden clouds need blue behind them.
        blueness = max(blueness, 0.8)
    hue = weather.hue if weather.blueness > 0.2 and not variation else rng.uniform(-0.8, 0.8)
    tint = round(hue, 2), round(rng.uniform(0, 1) ** 1.5, 2)

    # The main cloud goes where most of it shows, preferably near a third of the frame's width.
    band = (rows / unit > low - 0.8 * height) & (rows / unit < low - 0.2 * height)
    places = np.linspace(0.14, 0.86, 19)
    offsets = (columns[band, None] / sky.shape[1] - places) * width / (0.45 * height)
    shows = np.exp(-(offsets**2)).sum(axis=0)
    thirds = 1 + 0.5 * np.exp(-(((np.abs(places - 0.5) - 0.2) / 0.1) ** 2))
    tower = float(places[np.argmax((shows + 1) * thirds * rng.uniform(0.85, 1, len(places)))] - 0.5) * width
    palette = PALETTES[HOURS.index(hour)]
    rays = None if palette.stars else float(palette.sun_height[0])
    horizon = float(low - sky.shape[0] / unit / 2)
    return SkyLayout(
        seed, horizon, height, width, tower, sun, kind, blueness, traced, float(time_s), tint, rays
    )


def _kinds_for(weather: Weather, hour: str, variation: int) -> tuple[str, ...]:
    """The compositions that suit the source. A blank white sky says nothing about its clouds."""
    if hour == "overcast":
        return ("overcast",)
    if variation or (weather.cover < 0.04 and weather.blueness < 0.25 and hour == "day"):
        return KINDS[: 4 + (hour != "day")]
    if weather.cover > 0.25:
        return ("towering", "fair", "mackerel") if hour == "day" else ("bands", "towering", "mackerel")
    if hour == "day":
        return "clear", "clear", "fair", "fair", "towering"
    return ("clear", "fair") if hour == "night" else ("bands", "bands", "fair")


def clouds_in(layout: SkyLayout, bounds: Bounds, turn: int, high: bool) -> Iterator[Cloud]:
    """The clouds that reach into an area, back to front. They repeat after `turn` canvas units.

    Args:
        high: selects the layer of high clouds instead of the lower one in front of it.
    """
    left, top, right, bottom = bounds
    rows = range(max(1, math.floor((-bottom - layout.height) / _ROW)), math.ceil(max(-top, 0) / _ROW) + 2)
    found = [
        (row, index, column, replace(cloud, x=cloud.x + column))
        for column in range(math.floor(left) - 1, math.ceil(right) + 2)
        for row in (0, *rows)  # rays and cirrus of the first row reach far up
        for index, cloud in enumerate(_group(layout, (column + turn // 2) % turn - turn // 2, row))
    ]
    for *_, cloud in sorted(found, key=lambda entry: entry[:3]):
        x0, y0, x1, y1 = cloud.bounds
        if cloud.is_high == high and x0 < right and left < x1 and y0 < bottom and top < y1:
            yield cloud


@lru_cache(256)
def _group(layout: SkyLayout, column: int, row: int) -> list[Cloud]:
    """The clouds of one canvas unit of width, centred on x = 0, from back to front."""
    rng = np.random.default_rng([layout.seed, column % 2**32, row])
    half, focus = (0.5, rng.uniform(-0.3, 0.3)) if column else (layout.width / 2, layout.tower)
    sun = None if column or layout.rays is None else (layout.sun_x, layout.rays)
    size = min(layout.height, 0.2 * layout.height + 0.42 * layout.width)
    sky = Sketch(rng, layout.height, size, half, focus, sun)
    if row > 0:
        overhead(sky, 1 + (row - 1) * _ROW / layout.height, layout.kind)
        return sky.clouds
    arrange = ARRANGEMENTS[layout.kind][layout.seed % len(ARRANGEMENTS[layout.kind])]
    if layout.kind in ("fair", "towering", "bands") and rng.random() < 0.35:
        wisps(sky)
    if layout.kind in ("clear", "fair", "mackerel") and rng.random() < 0.4:
        haze(sky)
    if column == 0 and layout.traced:
        return [*sky.clouds, *layout.traced]
    arrange(sky)
    return sky.clouds

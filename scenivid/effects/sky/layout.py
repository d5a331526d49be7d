"""Composition of the painted sky: which clouds go where, given the part of the sky that is visible."""

from __future__ import annotations

import math
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache

import numpy as np

from scenivid.effects.sky.arrangements import ARRANGEMENTS, CloudCollector, haze, overhead, wisps
from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.palettes import HOURS, PALETTES
from scenivid.effects.sky.weather import Samples, Weather, read_weather, trace_clouds
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import Range
from scenivid.imaging.resampling import resize

Bounds = tuple[float, float, float, float]
"""Left, top, right and bottom on the sky's canvas (see `pose`)."""
KINDS = tuple(ARRANGEMENTS)
"""Wisps, fair-weather clouds, towers, a mackerel sky, evening bands, a deck of clouds, and any cumulus."""
_ROW = 0.3
"""Height of each row of cloud groups above the first, in canvas units."""
_SEED_GRID = (3, 4)
"""Rows and columns of the image's hash. It is coarse, so that the frame's size doesn't change the seed."""
_SEEDS_PER_SECOND = 4
_WIND_BIT = 8
"""The bit of the seed that gives the wind's direction."""


@dataclass(frozen=True)
class _Reading:
    """What the source's `Weather` says about the sky to paint."""

    horizon_quantile: float = 0.985
    """Of the sky's rows; a few lower pixels are errors or gaps."""
    blank_cover: float = 0.04
    """With less cover, a white sky says nothing about its clouds."""
    cloudy_cover: float = 0.25
    traced_cover: Range = (0.06, 0.6)
    """Real clouds are traced between these. Fewer make an empty sky, and more have no shapes."""
    blue_from: float = 0.25
    """Blueness below which the sky counts as white."""
    hue_from: float = 0.2
    """Blueness below which its hue is noise."""


@dataclass(frozen=True)
class _Composition:
    """The artwork's proportions, and the random choices where the source says nothing."""

    horizon_drop: float = 0.012
    """Canvas units by which the horizon lies behind the skyline."""
    height: Range = (0.15, 0.55)
    """Limits of `SkyLayout.height`, so that clouds are neither specks nor walls."""
    size_from_height: float = 0.2
    """In a narrow frame, the clouds' size is this share of the sky's height plus the next of its width."""
    size_from_width: float = 0.42
    sun_reach: float = 0.45
    """The sun's farthest x in frame widths, which keeps the moon in the frame."""
    sun: float = 0.7
    blueness: Range = (0.3, 0.7)
    golden_blueness: float = 0.8
    """The least at the golden hour, whose clouds need blue behind them."""
    hue: Range = (-0.8, 0.8)
    warmth_power: float = 1.5
    """Above 1, most skies are cool."""
    wisps_chance: float = 0.35
    haze_chance: float = 0.4


@dataclass(frozen=True)
class _Focus:
    """The main cloud goes where most of it shows, preferably near a third of the frame's width."""

    places: Range = (0.14, 0.86)
    """The outermost candidates, in frame widths."""
    candidates: int = 19
    body: Range = (0.2, 0.8)
    """The heights that should show, in heights of the sky."""
    radius: float = 0.45
    """Half the width that should, in the same unit."""
    third: float = 0.2
    """The preferred distance from the middle, in frame widths."""
    third_radius: float = 0.1
    third_bonus: float = 0.5
    chance: Range = (0.85, 1)
    """A random factor on each score, which varies the choice in an open sky."""
    elsewhere: Range = (-0.3, 0.3)
    """Its x in the canvas units beyond the first frame."""


_READING = _Reading()
_COMPOSITION = _Composition()
_FOCUS = _Focus()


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
        return self.sun * _COMPOSITION.sun_reach * self.width

    @property
    def wind(self) -> float:
        """1 if clouds drift to the right, and -1 if to the left."""
        return 1.0 if self.seed & _WIND_BIT else -1.0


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
    unit = max(sky.shape)
    coarse = resize(luma_of(rgb), _SEED_GRID)
    moment = round(time_s * _SEEDS_PER_SECOND)
    seed = zlib.crc32((coarse > coarse.mean()).tobytes() + str(moment).encode(), variation)
    rng = np.random.default_rng(seed)
    rows, columns = np.nonzero(sky >= min(0.5, sky.max()))
    low = float(np.quantile(rows, _READING.horizon_quantile)) / unit + _COMPOSITION.horizon_drop
    height = float(np.clip(low - rows.min() / unit, *_COMPOSITION.height))
    width = sky.shape[1] / unit

    weather = read_weather(rgb, sky)
    kinds = _kinds_for(weather, hour, variation)
    least, most = _READING.traced_cover
    is_traced = not variation and hour != "overcast" and least < weather.cover < most
    palette = PALETTES[HOURS.index(hour)]
    return SkyLayout(
        seed=seed,
        horizon=float(low - sky.shape[0] / unit / 2),
        height=height,
        width=width,
        kind=kinds[rng.integers(len(kinds))],
        sun=weather.sun or float(rng.choice([-_COMPOSITION.sun, _COMPOSITION.sun])),
        blueness=_choose_blueness(rng, weather, hour),
        tint=_choose_tint(rng, weather, variation),
        tower=width
        * _choose_focus(rng, columns / sky.shape[1], (low - rows / unit) / height, width / height),
        traced=trace_clouds(weather.cloudiness, low * unit, seed) if is_traced else (),
        start_s=float(time_s),
        rays=None if palette.stars else float(palette.sun_height[0]),
    )


def place_sun(layout: SkyLayout, x: float) -> SkyLayout:
    """The layout with its light coming from this x, where the footage has a sun or a moon."""
    return replace(layout, sun=x / (_COMPOSITION.sun_reach * layout.width) or layout.sun)


def restrain(layout: SkyLayout, hour: str) -> SkyLayout:
    """The layout for `auto`: it invents no sunbeams, and a fine day gets cumulus."""
    return replace(layout, rays=None, kind="summer" if hour == "day" else layout.kind)


def _choose_blueness(rng: np.random.Generator, weather: Weather, hour: str) -> float:
    is_blue = weather.blueness > _READING.blue_from
    blueness = weather.blueness if is_blue else round(rng.uniform(*_COMPOSITION.blueness), 2)
    return max(blueness, _COMPOSITION.golden_blueness) if hour == "golden hour" else blueness


def _choose_tint(rng: np.random.Generator, weather: Weather, variation: int) -> tuple[float, float]:
    keeps_hue = weather.blueness > _READING.hue_from and not variation
    hue = weather.hue if keeps_hue else rng.uniform(*_COMPOSITION.hue)
    warmth = rng.uniform(0, 1) ** _COMPOSITION.warmth_power
    return round(hue, 2), round(warmth, 2)


def _choose_focus(rng: np.random.Generator, across: Samples, up: Samples, aspect: float) -> float:
    """The main cloud's x in frame widths, given the sky's pixels in 0..1 and its width over its height."""
    bottom, top = _FOCUS.body
    places = np.linspace(*_FOCUS.places, _FOCUS.candidates)
    offsets = (across[(up > bottom) & (up < top), None] - places) * aspect / _FOCUS.radius
    shows = np.exp(-(offsets**2)).sum(axis=0)
    from_third = (np.abs(places - 0.5) - _FOCUS.third) / _FOCUS.third_radius
    scores = (shows + 1) * (1 + _FOCUS.third_bonus * np.exp(-(from_third**2)))
    return float(places[np.argmax(scores * rng.uniform(*_FOCUS.chance, len(places)))] - 0.5)


def _kinds_for(weather: Weather, hour: str, variation: int) -> tuple[str, ...]:
    """The compositions that suit the source. One that is listed twice is twice as likely."""
    if hour == "overcast":
        return ("overcast",)
    is_blank = weather.cover < _READING.blank_cover and weather.blueness < _READING.blue_from
    if variation or (is_blank and hour == "day"):
        by_day = "clear", "fair", "towering", "mackerel"
        return by_day if hour == "day" else (*by_day, "bands")
    if weather.cover > _READING.cloudy_cover:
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
    half = 0.5 if column else layout.width / 2
    focus = rng.uniform(*_FOCUS.elsewhere) if column else layout.tower
    sun = None if column or layout.rays is None else (layout.sun_x, layout.rays)
    fitting = _COMPOSITION.size_from_height * layout.height + _COMPOSITION.size_from_width * layout.width
    size = min(layout.height, fitting)
    sky = CloudCollector(rng, layout.height, size, half, focus, sun)
    if row > 0:
        overhead(sky, 1 + (row - 1) * _ROW / layout.height, layout.kind)
        return sky.clouds
    arrange = ARRANGEMENTS[layout.kind][layout.seed % len(ARRANGEMENTS[layout.kind])]
    if layout.kind in ("fair", "towering", "bands") and rng.random() < _COMPOSITION.wisps_chance:
        wisps(sky)
    if layout.kind in ("clear", "fair", "mackerel") and rng.random() < _COMPOSITION.haze_chance:
        haze(sky)
    if column == 0 and layout.traced:
        return [*sky.clouds, *layout.traced]
    arrange(sky)
    return sky.clouds

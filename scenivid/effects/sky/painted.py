"""The procedural sky. Stars and two layers of clouds are painted once, and sampled for each frame."""

from __future__ import annotations

import math
import threading
from dataclasses import dataclass, replace
from itertools import pairwise

import numpy as np

from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.layout import SkyLayout, clouds_in
from scenivid.effects.sky.mood import Mood
from scenivid.effects.sky.palettes import HOURS, SkyPalette, palette_at, sample_ramp
from scenivid.effects.sky.plates import TILE, Plate, Window, window_of
from scenivid.effects.sky.sprites import paint_cloud
from scenivid.effects.sky.stars import STAR_GAIN, paint_stars, twinkle
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.placement import evaluate, place
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range, maximum, minimum, pointwise, stack
from scenivid.imaging.resampling import resize

_LEVEL = 1 / 255
_MARGIN = 0.1
"""Canvas units painted beyond each side of the view once the camera has moved."""
_MOST_TEXELS = 2_000_000
"""Size at which a cloud is painted at most, and then enlarged. Painting takes 60 bytes for each texel."""
SPEEDS = {"high": 0.0012, "low": 0.0035}
"""How far each layer drifts in a second, in canvas units. Low clouds cross the frame in five minutes."""


@dataclass(frozen=True)
class _Air:
    """The clear sky's gradient and the sun's glow. Lengths are in heights of the visible sky."""

    haze_height: Range = (1.75, 0.5)
    """The height at which 1 / e of the ramp remains, at a blueness of 0 and of 1."""
    glow_falloff: float = 2.6
    """The glow decays exponentially at this rate."""
    glow_flatness: float = 0.6
    """Its height divided by its width."""
    glow_core: float = 0.04
    """Radius within which its peak is rounded."""


_AIR = _Air()


@dataclass(frozen=True)
class _PlateKey:
    """Everything that decides the colour of a texel."""

    layout: SkyLayout
    layer: str
    """'stars', 'high' or 'low'."""
    density: float
    turn: int
    grain: int
    """Texels to which clouds are aligned: two pixels of the first frame, so that they stay put in a zoom."""


class PaintedSky:
    """Renders the procedural sky. It caches plates, but its result depends only on its arguments."""

    def __init__(self) -> None:
        self._sprites: dict[str, dict[tuple[Cloud, float, float], tuple[Grey, Grey]]] = {}
        self._plates: dict[str, tuple[_PlateKey, Plate]] = {}
        self._painting = threading.Lock()

    def render(
        self,
        layout: SkyLayout,
        hours: Plane,
        view: SkyView,
        like: Canvas,
        drift_s: float = 0.0,
        mood: Mood | None = None,
        blown_s: float | None = None,
        moon: float = 1.0,
    ) -> Canvas:
        """The sky in the view's rows, in the format of `like`.

        Args:
            hours: as for `palette_at`.
            drift_s: for how long the clouds have drifted at their usual speed.
            mood: the filmed sky, if its colours are followed.
            blown_s: replaces `drift_s` for the clouds, though not for the stars. It is negative to the left.
            moon: the opacity of the painted moon.
        """
        blown_s = layout.wind * drift_s if blown_s is None else blown_s
        palette = palette_at(hours).tinted(*layout.tint)
        if mood is not None:
            remaining = np.linspace(1, 1e-3, len(palette.air), dtype=np.float32)
            palette = mood.recolour(palette, -np.log(remaining) * lerp(*_AIR.haze_height, layout.blueness))
        ramps = tuple(map(tuple, cv.transform(palette.cloud[None], like.from_rgb)[0].T.tolist()))
        # The air and the high clouds have no detail that needs the full resolution.
        step = 2 if view.size[0] % 2 == view.size[1] % 2 == 0 else 1
        air = cv.split(cv.transform(_air(layout, palette, view), like.from_rgb))
        tone, alpha = self._sample(layout, "high", _drift(view, "high", blown_s), like, step)
        behind = tuple(view.spread(plane, like.luma, step) for plane in air)
        luma, *chroma = evaluate(_add_clouds, alpha, tone, behind, ramps)
        if palette.stars > 0:
            stars, crescent = self._sample(layout, "stars", view, like)
            starlight = view.spread(twinkle(view, drift_s) * palette.stars * STAR_GAIN, like.luma)
            moonlight = moon * hours[HOURS.index("night")] * STAR_GAIN
            luma = evaluate(_add_stars, stars, starlight, crescent, moonlight, luma)
        tone, alpha = self._sample(layout, "low", _drift(view, "low", blown_s), like)
        luma = evaluate(_add_clouds, alpha, tone, (luma,), ramps[:1])
        tone, alpha = (
            resize(plane, tuple(side // like.step for side in view.size)) for plane in (tone, alpha)
        )
        return Canvas(luma, evaluate(_add_clouds, alpha, tone, tuple(chroma), ramps[1:]), like.matrix)

    def _sample(self, layout: SkyLayout, layer: str, view: SkyView, like: Canvas, step: int = 1) -> Plane:
        """Sample a layer at every `step`-th pixel of the view. It is painted unless its last plate serves."""
        density = view.density
        key = _PlateKey(layout, layer, density / step, view.pose.turn, 2 * max(1, round(density / view.unit)))
        window = window_of(view, key.density)
        with self._painting:
            last_key, plate = self._plates.get(layer, (None, None))
            if plate is None or last_key != key or not plate.covers(window):
                if last_key == key:
                    window = _with_margin(window, key.density)
                if layer == "stars":
                    planes = paint_stars(layout, window, key.density, key.turn)
                else:
                    planes = self._clouds(key, window)
                plate = Plate(window, key.density, place(cv.merge(planes), like.luma))
                self._plates[layer] = key, plate
        return plate.sample(view, step)

    def _clouds(self, key: _PlateKey, window: Window) -> list[Grey]:
        left, top, right, bottom = window
        planes = np.zeros((2, bottom - top, right - left), np.uint8)
        sprites = {}
        cached = self._sprites.get(key.layer, {})
        bounds = left / key.density, top / key.density, right / key.density, bottom / key.density
        for cloud in clouds_in(key.layout, bounds, key.turn, key.layer == "high"):
            x, y = (key.grain * round(side * key.density / key.grain) for side in cloud.bounds[:2])
            name = replace(cloud, x=0.0), key.density, math.copysign(1, key.layout.sun)
            tone, opacity = sprites[name] = cached.get(name) or _sprite(*name, key.grain)
            x0 = max(x, left)
            x1 = min(x + tone.shape[1], right)
            y0 = max(y, top)
            y1 = min(y + len(tone), bottom)
            if x0 < x1 and y0 < y1:
                light, alpha = (part[y0 - y : y1 - y, x0 - x : x1 - x] for part in (tone, opacity))
                region = planes[:, y0 - top : y1 - top, x0 - left : x1 - left]
                for plane, value in zip(region, (light, alpha), strict=True):
                    plane[:] = cv.add(cv.multiply(plane, ~alpha, scale=_LEVEL), value)
        self._sprites[key.layer] = sprites
        return list(planes)


@pointwise
def _add_clouds(
    alpha: Field, tone: Field, planes: tuple[Field, ...], ramps: tuple[tuple[float, ...], ...]
) -> Field:
    """Composite a premultiplied tone over each plane, in the colours of that plane's evenly spaced stops."""
    results = []
    for plane, stops in zip(planes, ramps, strict=True):
        result = plane + alpha * (stops[0] - plane)
        for index, (start, end) in enumerate(pairwise(stops)):
            result = result + (end - start) * minimum(
                maximum((len(stops) - 1) * tone - index * alpha, 0), alpha
            )
        results.append(result)
    return stack(*results)


@pointwise
def _add_stars(stars: Field, starlight: Field, moon: Field, moonlight: float, luma: Field) -> Field:
    return luma + (1 - luma) * minimum(stars * starlight + moon * moonlight, 1)


def _drift(view: SkyView, layer: str, seconds: float) -> SkyView:
    return replace(view, across=view.across - np.float32(SPEEDS[layer] * seconds))


def _with_margin(window: Window, density: float) -> Window:
    left, top, right, bottom = window
    tiles = round(_MARGIN * density / TILE)
    return left - tiles * TILE, top - tiles * TILE, right + tiles * TILE, bottom + tiles // 2 * TILE


def _sprite(cloud: Cloud, density: float, sun: float, grain: int) -> tuple[Grey, Grey]:
    """The premultiplied tone and the opacity, with sides that are multiples of `grain`."""
    left, top, right, bottom = cloud.bounds
    rows, columns = (grain * max(1, round(side * density / grain)) for side in (bottom - top, right - left))
    scale = min(1.0, math.sqrt(_MOST_TEXELS / (rows * columns)))
    tone, alpha = paint_cloud(cloud, (math.ceil(scale * rows), math.ceil(scale * columns)), sun)
    tone, alpha = (cv.resize(to_uint8(plane), (columns, rows)) for plane in (tone * alpha, alpha))
    return tone, alpha


def _air(layout: SkyLayout, palette: SkyPalette, view: SkyView) -> Plane:
    """The clear sky with the glow of the sun, as RGB on the view's grid."""
    height = layout.height * lerp(*_AIR.haze_height, layout.blueness)
    air = sample_ramp(palette.air, 1 - np.exp(np.minimum(view.down, 0) / height))
    turn = view.pose.turn
    beside = (view.across - layout.sun_x + turn / 2) % turn - turn / 2
    below = view.down + palette.sun_height * layout.height
    distance = np.hypot(_AIR.glow_flatness * beside, below) / layout.height
    glow = np.exp(-_AIR.glow_falloff * np.hypot(distance, _AIR.glow_core))
    rgb = air + glow[..., None] * palette.sun * (1 - air)
    return np.asarray(palette.air[-1] + view.detail[..., None] * (rgb - palette.air[-1]), np.float32)

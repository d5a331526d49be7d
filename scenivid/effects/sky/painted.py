"""The procedural sky. Stars and two layers of clouds are painted once, and sampled for each frame."""

from __future__ import annotations

import math
import threading
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.effects.sky.clouds import Cloud, paint_cloud
from scenivid.effects.sky.layout import SkyLayout, clouds_in
from scenivid.effects.sky.palettes import HOURS, SkyPalette, match_mood, palette_at, sample_ramp
from scenivid.effects.sky.stars import paint_stars, twinkle
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.resampling import resize
from scenivid.machine.kernels import clamp, lerp, pixelwise

Texture = NDArray[np.uint8]
Window = tuple[int, int, int, int]
"""Left, top, right and bottom on the canvas, in texels; multiples of `_TILE`."""
_TILE = 32
_LEVEL = np.float32(1 / 255)
_MARGIN = 0.1
"""Canvas units painted beyond each side of the view once the camera has moved."""
_MOST_TEXELS = 2_000_000
"""Size at which a cloud is painted at most, and then enlarged. Painting takes 60 bytes for each texel."""
_SPEEDS = {"stars": 0.0, "high": 0.0012, "low": 0.0035}
"""How far each layer drifts in a second, in canvas units. Low clouds cross the frame in five minutes."""
_LOWEST = 0.15
"""Canvas units below the horizon down to which plates are painted."""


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


@dataclass(frozen=True, eq=False)
class _Plate:
    """A painted part of the canvas. A texel's value doesn't depend on which part it is."""

    key: _PlateKey
    window: Window
    planes: list[Plane]
    """Of clouds, the tone times the opacity, and the opacity. Of stars, their brightness and the moon's."""

    def covers(self, window: Window) -> bool:
        left, top, right, bottom = self.window
        return left <= window[0] and top <= window[1] and window[2] <= right and window[3] <= bottom


class PaintedSky:
    """Renders the procedural sky. It caches plates, but its result depends only on its arguments."""

    def __init__(self) -> None:
        self._sprites: dict[str, dict[tuple[Cloud, float, float], tuple[Texture, Texture]]] = {}
        self._plates: dict[str, _Plate] = {}
        self._painting = threading.Lock()

    def render(
        self,
        layout: SkyLayout,
        hours: Plane,
        view: SkyView,
        like: Canvas,
        drift_s: float = 0.0,
        mood: Plane | None = None,
    ) -> Canvas:
        """The sky in the view's rows, in the format of `like`.

        Args:
            hours: as for `palette_at`.
            drift_s: for how long the clouds have drifted at their usual speed.
            mood: as for `match_mood`.
        """
        palette = match_mood(palette_at(hours).tinted(*layout.tint), mood)
        step = like.step
        ramp = cv.transform(palette.cloud[None], like.from_rgb)[0]
        # The air and the high clouds have no detail that needs the full resolution.
        coarse = 2 if view.size[0] % 2 == view.size[1] % 2 == 0 else 1
        air = cv.split(cv.transform(_air(layout, palette, view), like.from_rgb))
        planes = [np.ascontiguousarray(view.spread(plane, coarse)) for plane in air]
        high = self._sample(layout, "high", view, drift_s, coarse)
        luma, *chroma = (
            _over(plane, high[0], high[1], *stops) for plane, stops in zip(planes, ramp.T, strict=True)
        )
        luma = resize(luma, view.size)
        shape = (view.size[0] // step, view.size[1] // step)
        if palette.stars > 0:
            stars, moon = self._sample(layout, "stars", view, 0.0, 1)
            stars *= view.spread(twinkle(view, drift_s))
            luma += (1 - luma) * np.minimum(stars * palette.stars + moon * hours[HOURS.index("night")], 1)
        low = self._sample(layout, "low", view, drift_s, 1)
        small = [resize(plane, shape) for plane in low]
        chroma = [
            _over(resize(plane, shape), small[0], small[1], *stops)
            for plane, stops in zip(chroma, ramp.T[1:], strict=True)
        ]
        return Canvas(_over(luma, low[0], low[1], *ramp[:, 0]), np.stack(chroma), like.matrix)

    def _sample(self, layout: SkyLayout, layer: str, view: SkyView, drift_s: float, step: int) -> list[Plane]:
        """A layer's planes at every `step`-th pixel of the view."""
        view = replace(view, across=view.across - np.float32(layout.wind * _SPEEDS[layer] * drift_s))
        grain = 2 * max(1, round(view.density / view.unit))
        key = _PlateKey(layout, layer, view.density / step, view.pose.turn, grain)
        left, top, right, bottom = window = _window(view, key.density)
        with self._painting:
            plate = self._plate(key, window)
        # Coordinates are relative to the view's own window, so that rounding doesn't depend on the cache.
        x = left - plate.window[0]
        y = top - plate.window[1]
        across = view.spread(view.across * key.density - left - 0.5, step)
        down = view.spread(view.down * key.density - top - 0.5, step)
        parts = (plane[y : y + bottom - top, x : x + right - left] for plane in plate.planes)
        planes = [
            cv.remap(one, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE) for one in parts
        ]
        return planes if view.detail.min() == 1 else [one * view.spread(view.detail, step) for one in planes]

    def _plate(self, key: _PlateKey, window: Window) -> _Plate:
        """The cached plate of a layer, painted anew unless it covers the window."""
        plate = self._plates.get(key.layer)
        left, top, right, bottom = window
        if plate is None or plate.key != key or not plate.covers(window):
            more = round(_MARGIN * key.density / _TILE) * _TILE if plate and plate.key == key else 0
            wider = left - more, top - more, right + more, bottom + more // 2 // _TILE * _TILE
            if key.layer == "stars":
                planes = paint_stars(key.layout, wider, key.density, key.turn)
            else:
                planes = self._clouds(key, wider)
            plate = self._plates[key.layer] = _Plate(key, wider, planes)
        return plate

    def _clouds(self, key: _PlateKey, window: Window) -> list[Plane]:
        left, top, right, bottom = window
        planes = np.zeros((2, bottom - top, right - left), np.float32)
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
                light, alpha = (part[y0 - y : y1 - y, x0 - x : x1 - x] * _LEVEL for part in (tone, opacity))
                region = planes[:, y0 - top : y1 - top, x0 - left : x1 - left]
                for plane, value in zip(region, (light, 1), strict=True):
                    plane += (value - plane) * alpha
        self._sprites[key.layer] = sprites
        return list(planes)


@pixelwise
def _over(plane: Plane, tone: Plane, alpha: Plane, a: float, b: float, c: float, d: float, e: float) -> Plane:
    """Composite clouds, whose tone is premultiplied, in the colours of a ramp with the five stops a to e."""
    out = np.empty_like(plane)
    for i in range(len(out)):
        position = 4.0 * tone[i]
        share = alpha[i]
        colour = a * share + (b - a) * min(position, share) + (c - b) * clamp(position - share, 0.0, share)
        colour += (d - c) * clamp(position - 2.0 * share, 0.0, share)
        colour += (e - d) * max(position - 3.0 * share, 0.0)
        out[i] = plane[i] * (1.0 - share) + colour
    return out


def _window(view: SkyView, density: float) -> Window:
    """Whole tiles around the part of the canvas in which the view shows detail."""
    seen = cv.dilate(view.detail, np.ones((3, 3), np.uint8)) > 0
    if not seen.any():
        return 0, 0, _TILE, _TILE
    tiles = density / _TILE
    across = view.across[seen] * tiles
    down = np.minimum(view.down[seen], _LOWEST) * tiles
    left, top = (math.floor(part.min()) * _TILE for part in (across, down))
    right, bottom = ((math.floor(part.max()) + 1) * _TILE for part in (across, down))
    return left, top, right, bottom


def _sprite(cloud: Cloud, density: float, sun: float, grain: int) -> tuple[Texture, Texture]:
    """Tone and opacity, with sides that are multiples of `grain`."""
    left, top, right, bottom = cloud.bounds
    rows, columns = (grain * max(1, round(side * density / grain)) for side in (bottom - top, right - left))
    scale = min(1.0, math.sqrt(_MOST_TEXELS / (rows * columns)))
    planes = paint_cloud(cloud, (math.ceil(scale * rows), math.ceil(scale * columns)), sun)
    tone, alpha = (cv.resize(cv.convertScaleAbs(plane, alpha=255), (columns, rows)) for plane in planes)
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

"""The procedural sky: a plate of air, stars and clouds is painted once, and sampled for each frame."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.effects.sky.clouds import Cloud, paint_cloud
from scenivid.effects.sky.layout import SkyLayout, clouds_in
from scenivid.effects.sky.palettes import MOON_HEIGHT, SkyPalette, palette_at, sample_ramp
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.filters import smoothstep
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import halve, resize_linear

Texture = NDArray[np.uint8]
Window = tuple[int, int, int, int]
"""Left, top, right and bottom on the canvas, in texels; multiples of `_TILE`."""
_TILE = 32
_MARGIN = 0.1
"""Canvas units painted beyond each side of the view once the camera has moved."""


@dataclass(frozen=True)
class _PlateKey:
    """Everything that decides the colour of a texel."""

    layout: SkyLayout
    hours: tuple[float, ...]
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
    """Y at full size; Cb and Cr at the frame's chroma resolution."""
    zenith: Plane
    """Y, Cb and Cr of the sky overhead."""

    def covers(self, window: Window) -> bool:
        left, top, right, bottom = self.window
        return left <= window[0] and top <= window[1] and window[2] <= right and window[3] <= bottom


class PaintedSky:
    """Renders the procedural sky. It caches plates, but its result depends only on its arguments."""

    def __init__(self) -> None:
        self._sprites: dict[tuple[Cloud, float, float], tuple[Texture, Texture]] = {}
        self._plate: _Plate | None = None

    def render(self, layout: SkyLayout, hours: Plane, view: SkyView, like: Canvas) -> Canvas:
        """The sky in the view's rows, in the format of `like`; `hours` as for `palette_at`."""
        plate_key = _PlateKey(
            layout,
            tuple(hours.tolist()),
            view.density,
            view.pose.turn,
            2 * max(1, round(view.density / view.unit)),
        )
        left, top, right, bottom = window = _window(view)
        plate = self._plate
        if plate is None or plate.key != plate_key or not plate.covers(window):
            more = (
                0
                if plate is None or plate.key != plate_key
                else round(_MARGIN * plate_key.density / _TILE) * _TILE
            )
            wider = left - more, top - more, right + more, bottom + more // 2 // _TILE * _TILE
            zenith = cv.transform(palette_at(hours).air[-1:, None], like.from_rgb)[0, 0]
            plate = self._plate = _Plate(plate_key, wider, self._painted(plate_key, wider, like), zenith)

        # Coordinates are relative to the view's own window, so that rounding doesn't depend on the cache.
        x, y = left - plate.window[0], top - plate.window[1]
        planes: list[Plane] = []
        for plane, step, overhead in zip(plate.planes, (1, like.step, like.step), plate.zenith, strict=True):
            if not planes or planes[-1].shape[1] * step != view.size[1]:
                across = view.spread((view.across * plate_key.density - left) / step - 0.5, step)
                down = view.spread((view.down * plate_key.density - top) / step - 0.5, step)
            part = plane[y // step : (y + bottom - top) // step, x // step : (x + right - left) // step]
            planes.append(cv.remap(part, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE))
            if view.detail.min() < 1:
                planes[-1] += (overhead - planes[-1]) * view.spread(1 - view.detail, step)
        return Canvas(planes[0], np.stack(planes[1:]), like.matrix)

    def _painted(self, plate_key: _PlateKey, window: Window, like: Canvas) -> list[Plane]:
        left, top, right, bottom = window
        palette, density = palette_at(np.array(plate_key.hours, np.float32)), plate_key.density
        planes = [np.ascontiguousarray(plane) for plane in _air(plate_key, window, palette, like)]
        if palette.stars > 0:
            planes[0] += (
                (1 - planes[0])
                * _stars(plate_key.layout, window, density, plate_key.turn)
                * (palette.stars / 255)
            )
        colours = cv.transform(
            sample_ramp(palette.cloud, np.linspace(0, 1, 256, dtype="f4"))[None], like.from_rgb
        )
        sprites = {}
        bounds = left / density, top / density, right / density, bottom / density
        for cloud in clouds_in(plate_key.layout, bounds, plate_key.turn):
            x, y = (plate_key.grain * round(side * density / plate_key.grain) for side in cloud.bounds[:2])
            key = replace(cloud, x=0.0), density, plate_key.layout.sun
            sprites[key] = tone, opacity = self._sprites.get(key) or _sprite(*key, plate_key.grain)
            x0, y0, x1, y1 = (
                max(x, left),
                max(y, top),
                min(x + tone.shape[1], right),
                min(y + len(tone), bottom),
            )
            if x0 >= x1 or y0 >= y1:
                continue
            tone, opacity = (part[y0 - y : y1 - y, x0 - x : x1 - x] for part in (tone, opacity))
            for plane, table, step in zip(planes, cv.split(colours), (1, like.step, like.step), strict=True):
                part = plane[
                    (y0 - top) // step : (y1 - top) // step, (x0 - left) // step : (x1 - left) // step
                ]
                if tone.shape != part.shape:
                    tone, opacity = halve(tone), halve(opacity)
                part += (cv.LUT(tone, table) - part) * (opacity * np.float32(1 / 255))
        self._sprites = sprites
        return planes


def _window(view: SkyView) -> Window:
    """Whole tiles around the part of the canvas in which the view shows detail."""
    seen = cv.dilate(view.detail, np.ones((3, 3), np.uint8)) > 0
    if not seen.any():
        return 0, 0, _TILE, _TILE
    tiles = view.density / _TILE
    across, down = view.across[seen] * tiles, np.minimum(view.down[seen], 0.15) * tiles
    left, top = (math.floor(part.min()) * _TILE for part in (across, down))
    right, bottom = ((math.floor(part.max()) + 1) * _TILE for part in (across, down))
    return left, top, right, bottom


def _sprite(cloud: Cloud, density: float, sun: float, grain: int) -> tuple[Texture, Texture]:
    """Tone and opacity, with sides that are multiples of `grain`."""
    left, top, right, bottom = cloud.bounds
    rows, columns = (grain * max(1, round(side * density / grain)) for side in (bottom - top, right - left))
    tone, alpha = paint_cloud(cloud, (rows, columns), sun)
    return cv.convertScaleAbs(tone, alpha=255), cv.convertScaleAbs(alpha, alpha=255)


def _sun_x(layout: SkyLayout) -> float:
    """Canvas x of the sun or the moon."""
    return layout.sun * 0.36 * layout.width


def _air(plate_key: _PlateKey, window: Window, palette: SkyPalette, like: Canvas) -> list[Plane]:
    """The clear sky with the glow of the sun, computed on a coarse grid, as the planes of a plate."""
    cell, layout = 8, plate_key.layout
    left, top, right, bottom = (side // cell for side in window)
    x, y = (
        ((np.arange(first - 1, last + 1) + 0.5) * cell / plate_key.density).astype(np.float32)
        for first, last in ((left, right), (top, bottom))
    )
    air = sample_ramp(palette.air, 1 - np.exp(np.minimum(y, 0) / (1.05 * layout.height)))[:, None]
    beside = (x - _sun_x(layout) + plate_key.turn / 2) % plate_key.turn - plate_key.turn / 2
    distance = np.hypot(0.6 * beside, y[:, None] + palette.sun_height * layout.height) / layout.height
    rgb = air + np.exp(-2.6 * distance)[..., None] * palette.sun * (1 - air)
    sizes = (cell, cell // like.step, cell // like.step)
    return [
        resize_linear(plane, (len(y) * size, len(x) * size))[size:-size, size:-size]
        for plane, size in zip(cv.split(cv.transform(rgb, like.from_rgb)), sizes, strict=True)
    ]


def _stars(layout: SkyLayout, window: Window, density: float, turn: int) -> Texture:
    """Brightness of the stars and the moon in a window."""
    left, top, right, bottom = window
    image = np.zeros((bottom - top, right - left), np.uint8)
    for column in range(math.floor(left / density - 1), math.ceil(right / density + 1)):
        place = (column + turn // 2) % turn - turn // 2
        for row in range(max(0, math.floor(-bottom / density)), math.ceil(-top / density)):
            x, y, rank, chance = np.random.default_rng([layout.seed, place % 2**32, row]).random((4, 14000))
            y += row
            band = y - 0.7 * layout.height - 0.3 * np.sin((x + place) * math.tau * max(1, turn // 3) / turn)
            shown = chance < 0.25 + 0.75 * np.exp(-((band / 0.06) ** 2))  # the Milky Way
            radius = (0.0003 + 0.0008 * rank**40) * density
            value = 255 * (0.16 + 0.84 * rank**5) * smoothstep(y, 0, 0.5 * layout.height)
            value *= np.minimum(1, radius / 0.6)  # stars smaller than a texel are dimmer
            u, v = np.floor((x + column) * density) - left, np.floor(-y * density) - top
            shown &= (u > -8) & (u < right - left + 8) & (v > -8) & (v < bottom - top + 8)
            for across, down, size, level in np.stack([u, v, radius, value], 1)[shown].astype(int).tolist():
                cv.circle(image, (across, down), size, level, -1)
        if place == 0:
            _moon(
                image,
                (column + _sun_x(layout)) * density - left,
                -MOON_HEIGHT * layout.height * density - top,
                0.019 * density,
            )
    return np.asarray(cv.convertScaleAbs(cv.GaussianBlur(image, (0, 0), 0.5), alpha=1.3), np.uint8)


def _moon(image: Texture, x: float, y: float, radius: float) -> None:
    """Draw a crescent, with earthshine on the rest of its disc."""
    centre = np.array([x, y]) * 16
    centre = np.round(centre)
    lit = np.zeros_like(image)
    cv.circle(lit, centre.astype(int).tolist(), int(radius * 16), 255, -1, cv2.LINE_AA, 4)
    dark = centre + np.round(np.array([-0.36, -0.22]) * radius * 16)
    cv.circle(image, centre.astype(int).tolist(), int(radius * 16), 14, -1, cv2.LINE_AA, 4)
    cv.circle(lit, dark.astype(int).tolist(), int(radius * 15), 0, -1, cv2.LINE_AA, 4)
    np.maximum(image, lit, out=image)

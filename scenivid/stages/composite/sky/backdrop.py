"""Rendering of the sky that the camera sees: a procedural one, or the user's own image."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import smoothstep
from scenivid.stages.composite.sky.clouds import Cloud, paint_cloud
from scenivid.stages.composite.sky.layout import Layout, clouds_in
from scenivid.stages.composite.sky.palettes import Palette, along, hour_of
from scenivid.stages.composite.sky.pose import FLAT, Pose
from scenivid.stages.plane_tools import cv, enlarged, resized
from scenivid.stages.planes import Plane
from scenivid.video.reading.pictures.images import read_picture
from scenivid.video.reading.pictures.profiles import profile_of, to_srgb

Texture = NDArray[np.uint8]
Window = tuple[int, int, int, int]
"""Left, top, right and bottom on the canvas, in texels."""
_GRID = 16
"""Pixels between the points at which canvas coordinates are computed; the rest is interpolated."""
_TILE = 128
"""The painted part of the canvas grows and moves in steps of so many texels."""
_DENSEST = 4096
"""Texels per canvas unit at most; a deeper zoom enlarges the painting."""
_MOON = 0.72
"""Height of the moon in heights of the visible sky; the night palette has its glow there."""
_SMALLEST = 256, 128
"""Least width and height of a user's sky, in pixels."""
_ASPECTS = 0.5, 12.0
"""Range of its width divided by its height."""


@dataclass(frozen=True, eq=False)
class View:
    """Where the upper rows of a frame lie on the sky's canvas."""

    pose: Pose
    size: tuple[int, int]
    """Height and width of those rows, in pixels."""
    unit: int
    """The frame's long side, in pixels."""
    across: Plane
    """Canvas x on a coarse grid that has a margin of one cell."""
    down: Plane
    """Canvas y on the same grid."""
    detail: Plane
    """0 near the zenith, where clouds and stars fade out, else 1."""

    @classmethod
    def of(cls, pose: Pose, frame: tuple[int, int], rows: int) -> View:
        """The view of the first `rows` rows of a frame of that height and width."""
        y, x = np.mgrid[-1 : -(-rows // _GRID) + 1, -1 : -(-frame[1] // _GRID) + 1]
        centred = np.stack([(x + 0.5) * _GRID - frame[1] / 2, (y + 0.5) * _GRID - frame[0] / 2])
        places, detail = pose.on_canvas(centred.reshape(2, -1) / max(frame))
        across, down, fading = (part.reshape(x.shape).astype(np.float32) for part in (*places, detail))
        return cls(pose, (rows, frame[1]), max(frame), across, down, fading)

    def spread(self, grid: Plane, step: int = 1) -> Plane:
        """Interpolate values on the grid at every `step`-th pixel."""
        cell = _GRID // step
        dense = enlarged(grid, (grid.shape[0] * cell, grid.shape[1] * cell))
        return dense[cell : cell + self.size[0] // step, cell : cell + self.size[1] // step]


class PaintedSky:
    """The procedural sky. It caches painted clouds, but what it renders depends only on its arguments."""

    def __init__(self) -> None:
        self._sprites: dict[tuple[Cloud, float, float], tuple[Texture, Texture]] = {}
        self._clouds: tuple[object, Texture] | None = None
        self._stars: tuple[object, Texture] | None = None

    def render(self, layout: Layout, palette: Palette, view: View, like: Canvas) -> Canvas:
        """The sky in the view's rows, in the format of `like`."""
        # Resolution follows the zoom in octaves.
        density = min(view.unit * 2.0 ** math.ceil(view.pose.zoom / math.log(2) - 0.35), _DENSEST)
        window = _window(view, density)
        key = layout, window, density, view.pose.turn
        if self._clouds is None or self._clouds[0] != key:
            self._clouds = key, self._painted(*key)
        places = view.spread(view.across * density - window[0]), view.spread(view.down * density - window[1])
        tone, cover = cv.split(cv.remap(self._clouds[1], *places, cv2.INTER_LINEAR))
        detail = view.spread(view.detail) / 255 if view.detail.min() < 1 else np.float32(1 / 255)
        alpha = cover * detail

        glow = _sun_glow(layout, palette, view)
        air = along(palette.air, 1 - np.exp(np.minimum(view.down, 0) / (1.05 * layout.height)))
        air_luma, *air_chroma = cv.split(cv.transform(air + glow * (1 - air), like.from_rgb))
        cloud = cv.transform(along(palette.cloud, np.linspace(0, 1, 256, dtype="f4"))[None], like.from_rgb)[0]
        luma = view.spread(air_luma)
        if palette.stars > 0:
            if self._stars is None or self._stars[0] != key:
                self._stars = key, _stars(*key)
            luma += (
                (1 - luma) * cv.remap(self._stars[1], *places, cv2.INTER_LINEAR) * (detail * palette.stars)
            )
        planes = [luma, *(view.spread(plane, like.step) for plane in air_chroma)]
        for plane, table in zip(planes, cloud.T, strict=True):
            tone, alpha = resized(tone, plane.shape), resized(alpha, plane.shape)
            cv.accumulateProduct(cv.LUT(tone, np.ascontiguousarray(table)) - plane, alpha, plane)
        return Canvas(planes[0], np.stack(planes[1:]), like.matrix)

    def _painted(self, layout: Layout, window: Window, density: float, turn: int) -> Texture:
        """Tone and opacity of all clouds in a window, [h, w, 2]."""
        left, top, right, bottom = window
        light, cover = np.zeros((2, bottom - top, right - left), np.float32)
        sprites = {}
        for cloud in clouds_in(
            layout, (left / density, top / density, right / density, bottom / density), turn
        ):
            x0, y0 = (round(side * density) for side in cloud.bounds[:2])
            key = replace(cloud, x=0.0), density, layout.sun
            sprites[key] = tone, opacity = self._sprites.get(key) or _sprite(*key)
            rows = slice(max(y0, top) - top, max(min(y0 + len(tone), bottom) - top, 0))
            columns = slice(max(x0, left) - left, max(min(x0 + tone.shape[1], right) - left, 0))
            own = slice(max(top - y0, 0), bottom - y0), slice(max(left - x0, 0), right - x0)
            alpha = opacity[own] * np.float32(1 / 255)
            light[rows, columns] += alpha * (tone[own] - light[rows, columns])
            cover[rows, columns] += alpha * (1 - cover[rows, columns])
        self._sprites = sprites
        # Clear texels get a light tone, which interpolation mixes into the outlines of clouds.
        tones = cv.convertScaleAbs((light + np.float32(0.2)) / (cover + np.float32(1e-3)))
        return np.asarray(cv.merge([tones, cv.convertScaleAbs(cover, alpha=255)]), np.uint8)


class ImageSky:
    """The user's painting. It covers the sky of the shot's first frame, and is mirrored beyond its edges."""

    def __init__(self, path: Path) -> None:
        """Read the image.

        Raises:
            InputError: it is missing, damaged, too small, or of an unusable shape.
        """
        if not path.is_file():
            raise InputError(f"--sky takes keep, auto, day, dusk, night or an image file; {path} is no file")
        pixels = to_srgb(read_picture(path), profile_of(path))
        height, width = pixels.shape[:2]
        if width < _SMALLEST[0] or height < _SMALLEST[1]:
            raise InputError(
                f"the sky {path} has {width}x{height} pixels; use an image of at least "
                f"{_SMALLEST[0]}x{_SMALLEST[1]}"
            )
        if not _ASPECTS[0] <= width / height <= _ASPECTS[1]:
            raise InputError(
                f"the sky {path} has {width}x{height} pixels; crop it to a shape between 1:2 and 12:1"
            )
        scale = min(1.0, 2 * _DENSEST / width, _DENSEST / height)
        pixels = resized(pixels, (round(height * scale), round(width * scale)))
        image = pixels * np.float32(1 / np.iinfo(pixels.dtype).max)
        rgb = np.ascontiguousarray(image[..., :3])
        if image.shape[2] == 4:
            if image[..., 3].mean() < 0.9:
                raise InputError(f"the sky {path} is partly transparent; flatten it onto a background")
            rgb += (1 - image[..., 3:]) * (rgb.mean(axis=(0, 1)) - rgb)
        self._image: Texture = cv.convertScaleAbs(rgb, alpha=255)
        self._fitted = self._image
        self.hour = hour_of(resized(rgb, (32, 64)).reshape(-1, 3))
        """The time of day that the image shows, for the light on the ground."""

    def render(self, layout: Layout, palette: Palette, view: View, like: Canvas) -> Canvas:
        """As `PaintedSky.render`."""
        aspect = self._image.shape[1] / self._image.shape[0]
        above = layout.horizon + like.size[0] / view.unit / 2
        width = 1.1 * max(layout.width, above * aspect)  # with a margin for a hand-held camera
        texels = round(width * view.unit * 2.0 ** math.ceil(view.pose.zoom / math.log(2) - 0.35))
        size = (
            self._image.shape[:2]
            if texels >= self._image.shape[1]
            else (max(1, round(texels / aspect)), texels)
        )
        if self._fitted.shape[:2] != size:
            self._fitted = resized(self._image, size)
        repeats = 2 * max(1, round(view.pose.turn / width / 2))  # whole pairs of mirror images in a turn
        turns = np.round(view.across / view.pose.turn)
        offset = view.across - turns * view.pose.turn
        beyond = np.sign(offset) * np.maximum(np.abs(offset) - FLAT, 0) / (view.pose.turn / 2 - FLAT)
        across = (offset + beyond * (repeats * width - view.pose.turn) / 2) / width + turns * repeats + 0.5
        across -= 2 * np.floor(across.mean() / 2)
        down = np.minimum(1 + (view.down - 0.02) * aspect / width, 1 - 0.5 / size[0])
        places = view.spread(across * size[1] - 0.5), view.spread(down * size[0] - 0.5)
        rgb = cv.remap(self._fitted, *places, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT).astype("f4")
        if (overhead := smoothstep(down, -0.1, -0.5)).any():  # above the image, fade to its top colour
            top = self._image[: len(self._image) // 10].mean(axis=(0, 1), dtype=np.float32)
            rgb += view.spread(overhead)[..., None] * (top - rgb)
        luma, *chroma = cv.split(cv.transform(rgb, like.from_rgb / 255))
        half = view.size[0] // like.step, view.size[1] // like.step
        return Canvas(luma, np.stack([resized(plane, half) for plane in chroma]), like.matrix)


def _window(view: View, density: float) -> Window:
    """Whole tiles around the part of the canvas in which the view shows detail."""
    seen = cv.dilate(view.detail, np.ones((3, 3), np.uint8)) > 0
    if not seen.any():
        return 0, 0, _TILE, _TILE
    across, down = view.across[seen] * density / _TILE, np.minimum(view.down[seen], 0.1) * density / _TILE
    left, top = (math.floor(part.min()) * _TILE for part in (across, down))
    right, bottom = ((math.floor(part.max()) + 1) * _TILE for part in (across, down))
    return left, top, right, bottom


def _sprite(cloud: Cloud, density: float, sun: float) -> tuple[Texture, Texture]:
    left, top, right, bottom = cloud.bounds
    size = max(4, round((bottom - top) * density)), max(4, round((right - left) * density))
    tone, alpha = paint_cloud(cloud, size, sun)
    return cv.convertScaleAbs(tone, alpha=255), cv.convertScaleAbs(alpha, alpha=255)


def _sun_place(layout: Layout) -> float:
    """Canvas x of the sun or the moon."""
    return layout.sun * 0.36 * layout.width


def _sun_glow(layout: Layout, palette: Palette, view: View) -> Plane:
    """RGB on the view's grid."""
    turn = view.pose.turn
    across = (view.across - _sun_place(layout) + turn / 2) % turn - turn / 2
    distance = np.hypot(0.6 * across, view.down + palette.sun_height * layout.height) / layout.height
    return np.asarray((np.exp(-2.6 * distance) * view.detail)[..., None] * palette.sun, np.float32)


def _stars(layout: Layout, window: Window, density: float, turn: int) -> Texture:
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
                (column + _sun_place(layout)) * density - left,
                -_MOON * layout.height * density - top,
                0.019 * density,
            )
    return np.asarray(cv.convertScaleAbs(cv.GaussianBlur(image, (0, 0), 0.5), alpha=1.3), np.uint8)


def _moon(image: Texture, x: float, y: float, radius: float) -> None:
    """Draw a crescent, with earthshine on the rest of its disc."""
    centre = np.array([x, y]) * 16
    lit = np.zeros_like(image)
    cv.circle(lit, centre.astype(int).tolist(), int(radius * 16), 255, -1, cv2.LINE_AA, 4)
    dark = centre + np.array([-0.36, -0.22]) * radius * 16
    cv.circle(image, centre.astype(int).tolist(), int(radius * 16), 14, -1, cv2.LINE_AA, 4)
    cv.circle(lit, dark.astype(int).tolist(), int(radius * 15), 0, -1, cv2.LINE_AA, 4)
    np.maximum(image, lit, out=image)

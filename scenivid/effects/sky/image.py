"""The user's own painting as the sky."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np

from scenivid.effects.sky.daylight import hour_of
from scenivid.effects.sky.layout import SkyLayout
from scenivid.effects.sky.mood import Mood
from scenivid.effects.sky.pose import FLAT
from scenivid.effects.sky.view import DENSEST, SkyView
from scenivid.errors import InputError
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.placement import evaluate, place
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import lerp, pointwise, stack
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.imaging.tensors import array_module, sample_texture
from scenivid.pixels import Bitmap
from scenivid.video.reading.images.profiles import read_profile, to_srgb
from scenivid.video.reading.images.stills import decode_image

_MIN_WIDTH = 256
"""In pixels; a smaller image would be a blur."""
_MIN_HEIGHT = 128
_MIN_ASPECT = 0.5
"""Width divided by height. Little of a more extreme shape would show."""
_MAX_ASPECT = 12.0
_MIN_OPACITY = 0.9
"""Mean alpha. Small transparent parts are filled with the mean colour."""
_THUMBNAIL = (32, 64)
"""Height and width at which the time of day is read."""
_NEUTRAL_GROUND = 0.5
"""Brightness of a ground that says nothing about the time of day."""
_OVERSCAN = 1.1
"""The image's size relative to the first frame's sky, which leaves a margin for a hand-held camera."""
_BELOW_HORIZON = 0.02
"""Where its bottom edge lies, in canvas units, so that the ground hides it."""
_OVERHEAD = (-0.1, -0.5)
"""The y, in heights of the image, over which its mirror image above fades to the colour of its top."""
_BENEATH = (1.0, 1.1)
"""The same for its last row and the colour of its bottom. Water would mirror a repeated row as streaks."""
_EDGE = 0.1
"""Share of its rows that give each of those colours."""


class ImageSky:
    """The user's painting. It covers the sky of the shot's first frame, and is mirrored beyond its edges."""

    def __init__(self, path: Path) -> None:
        """Read the image.

        Raises:
            InputError: it is missing, damaged, too small, or of an unusable shape.
        """
        if not path.is_file():
            raise InputError(f"--sky takes keep, auto, day, dusk, night or an image file; {path} is no file")
        pixels = to_srgb(decode_image(path), read_profile(path))
        height, width = pixels.shape[:2]
        if width < _MIN_WIDTH or height < _MIN_HEIGHT:
            raise InputError(
                f"the sky {path} has {width}x{height} pixels; use an image of at least "
                f"{_MIN_WIDTH}x{_MIN_HEIGHT}"
            )
        if not _MIN_ASPECT <= width / height <= _MAX_ASPECT:
            raise InputError(
                f"the sky {path} has {width}x{height} pixels; crop it to a shape between 1:2 and 12:1"
            )
        scale = min(1.0, 2 * DENSEST / width, DENSEST / height)
        pixels = cv.resize(pixels, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
        image = pixels * np.float32(1 / np.iinfo(pixels.dtype).max)
        rgb = np.ascontiguousarray(image[..., :3])
        if image.shape[2] == 4:
            if image[..., 3].mean() < _MIN_OPACITY:
                raise InputError(f"the sky {path} is partly transparent; flatten it onto a background")
            rgb += (1 - image[..., 3:]) * (rgb.mean(axis=(0, 1)) - rgb)
        self._image: Bitmap = cv.convertScaleAbs(rgb, alpha=255)
        self._fitted: Plane | None = None
        self.hour = hour_of(resize(rgb, _THUMBNAIL).reshape(-1, 3), _NEUTRAL_GROUND)
        """The time of day that the image shows, for the light on the ground."""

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
        """The image in the view's rows, in the format of `like`. It neither drifts nor changes colour."""
        aspect = self._image.shape[1] / self._image.shape[0]
        above = layout.horizon + like.size[0] / view.unit / 2
        width = _OVERSCAN * max(layout.width, above * aspect)
        texels = min(round(width * view.density), self._image.shape[1])
        size = max(1, round(texels / aspect)), texels
        if (fitted := self._fitted) is None or fitted.shape[:2] != size:
            fitted = self._fitted = place(
                cv.resize(self._image, size[::-1], interpolation=cv2.INTER_AREA), like.luma
            )
        down = 1 + (view.down - _BELOW_HORIZON) * aspect / width
        rows = np.minimum(down * size[0] - 0.5, size[0] - 1)
        x, y = (view.spread(grid, like.luma) for grid in (_wrap(view, width) * size[1] - 0.5, rows))
        if like.is_on_host:
            rgb = cv.split(
                cv.remap(fitted, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT).astype(np.float32)
            )
        else:
            rgb = sample_texture(fitted, x, y, "reflection")
        edge_rows = int(len(self._image) * _EDGE)
        fades = tuple(
            (view.spread(smoothstep(down, *fade), like.luma), cv.mean(edge)[:3])
            for fade, edge in ((_OVERHEAD, self._image[:edge_rows]), (_BENEATH, self._image[-edge_rows:]))
        )
        luma, *chroma = evaluate(_convert, *rgb, fades, tuple(map(tuple, like.from_rgb / 255)))
        half = view.size[0] // like.step, view.size[1] // like.step
        return Canvas(luma, array_module(luma).stack([resize(plane, half) for plane in chroma]), like.matrix)


@pointwise
def _convert(
    red: Field,
    green: Field,
    blue: Field,
    fades: tuple[tuple[Field, tuple[float, ...]], ...],
    matrix: tuple[tuple[float, ...], ...],
) -> Field:
    """Fade the channels by each share to its colour, and multiply them by a matrix."""
    rgb = [red, green, blue]
    for share, colour in fades:
        rgb = [lerp(plane, level, share) for plane, level in zip(rgb, colour, strict=True)]
    return stack(*(row[0] * rgb[0] + row[1] * rgb[1] + row[2] * rgb[2] for row in matrix))


def _wrap(view: SkyView, width: float) -> Plane:
    """The x on the view's grid in widths of the image, stretched so that a full turn has no seam."""
    repeats = 2 * max(1, round(view.pose.turn / width / 2))  # whole pairs of mirror images in a turn
    turns = np.round(view.across / view.pose.turn)
    offset = view.across - turns * view.pose.turn
    beyond = np.sign(offset) * np.maximum(np.abs(offset) - FLAT, 0) / (view.pose.turn / 2 - FLAT)
    across = (offset + beyond * (repeats * width - view.pose.turn) / 2) / width + turns * repeats + 0.5
    across -= 2 * np.floor(across.mean() / 2)
    return np.asarray(across)

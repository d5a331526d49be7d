"""Draws a pet's nose, and inks the line of its mouth. Coordinates are as for the eyes, around the nose."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.pets.patches import GRID, INK, colour_luma, cover, mean_colour, with_luma
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, View, ellipse, lerp, map_points
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp, smoothstep

MOUTH_GRID = View.square(np.array([0, 1.5]), 5.6, 84)
"""On which the mouth is read from the source."""

_RIM = 0.12
_NOSE_LUMA = ((0.0, 0.2, 0.4, 0.7), (0.13, 0.19, 0.5, 0.72))
"""Filmed and drawn. A black nose stays lighter than its nostrils."""
_SATURATION = 1.3
_BLACK_NOSE = (0.2, 0.17, 0.2)
"""Stands in for a nose that is too dark to show its hue."""
_SHINE = 0.4
"""The share of white in the highlight."""
_MOUTH_INK = 0.85

_NOSE_QUANTILES = (0.4, 0.8)
"""Of the luma. Below them are the nostrils, and above them are reflections."""
_SHOWS_HUE = (0.1, 0.28)
_NOSTRIL = (0.16, 0.28)
_LIP = (0.22, 0.42)
"""The share by which a nostril is darker than the nose, and the mouth than the fur on both of its sides."""
_NOISE = 0.08
"""Added to the luma that these shares refer to, so that the noise of dark fur leaves no mark."""
_LIP_WIDTH = cv.getStructuringElement(cv2.MORPH_ELLIPSE, (9, 9))
"""Anything wider is an open mouth or a marking, which the style draws."""
_MOUTH_POINTS = map_points(MOUTH_GRID.matrix, np.indices(MOUTH_GRID.size)[::-1].transpose(1, 2, 0))
_MOUTH_ZONE = ramp(np.linalg.norm((_MOUTH_POINTS - (0, 1.6)) / (2.6, 1.4), axis=2), 1, 0.7).astype(np.float32)


def measure_nose(rgb: Array, outline: Array) -> Array:
    """The RGB of the nose's paint, from the filmed one on `GRID`."""
    filmed = mean_colour(rgb, luma_of(rgb), cover(0.8 * outline), _NOSE_QUANTILES)
    luma = colour_luma(filmed)
    drawn = float(np.interp(luma, *_NOSE_LUMA))
    vivid = lerp(luma, filmed, _SATURATION)
    return lerp(with_luma(_BLACK_NOSE, drawn), with_luma(vivid, drawn), ramp(luma, *_SHOWS_HUE))


def draw_nose(cel: Cel, outline: Array, paint: Array, rgb: Array, opacity: float) -> None:
    """Draw a flat nose with a rim, a highlight, and the nostrils that `rgb` shows on `GRID`."""
    half_width, half_height = np.ptp(outline, axis=0) / 2
    cel = cel.within(outline, 0.3)
    inner = (1 - _RIM) * outline
    luma = gaussian_blur(luma_of(rgb), 1.5)
    usual = float(np.median(luma[cover(inner)]))
    nostrils = smoothstep((usual - luma) / (usual + _NOISE), *_NOSTRIL)
    with cel.group(opacity):
        cel.fill(outline, lerp(INK, paint, 0.3 * colour_luma(paint)))
        cel.fill(inner, paint)
        shine = ellipse((-0.15 * half_width, -0.52 * half_height), 0.36 * half_width, 0.15 * half_height)
        cel.fill(shine, lerp(paint, 1, _SHINE))
        cel.paint(cel.through(GRID.matrix).image(nostrils) * cel.shape(inner), lerp(INK, 0, 0.8))


def draw_mouth(cel: Cel, luma: Array, is_fur: Array, opacity: float) -> None:
    """Ink the dark lines that the source has below the nose. Both planes are on `MOUTH_GRID`, 0..1."""
    luma = gaussian_blur(luma, 1.2)
    fur = cv.morphologyEx(luma, cv2.MORPH_CLOSE, _LIP_WIDTH)
    depth = (fur - luma) / (fur + _NOISE) * _MOUTH_ZONE * is_fur
    cel.paint(cel.through(MOUTH_GRID.matrix).image(smoothstep(depth, *_LIP)), INK, _MOUTH_INK * opacity)

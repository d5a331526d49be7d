"""The analysis behind the sky's matte, at a reduced size: the local colour, tolerances and bounds."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import masked_mean, smoothstep, square, wide_blur
from scenivid.imaging.planes import Plane, cv

CHROMA = 1.1
"""Weight of a chroma difference relative to one in luma."""
_NOISE = 0.026
"""Colour distance that sensor noise and compression explain."""
_WIRE = 0.035
"""`MatteFields.wire` in a clear sky."""
_CLOUDY = 10.0
"""By how much that rises with the variation of the sky's colour, since clouds have dark details too."""


@dataclass(frozen=True, eq=False)
class MatteFields:
    """What decides the matte at each place, at the size of the analysis."""

    colour: Plane
    """The local colour of the sky, RGB."""
    same: Plane
    """Colour distance up to which a pixel is sky."""
    other: Plane
    """Colour distance from which it is foreground."""
    least: Plane
    """Lower bound of alpha, except on thin structures."""
    most: Plane
    """Upper bound of alpha."""
    lighter: Plane
    """Weight of the distance of pixels that are lighter than the sky. It is 0 where they must be clouds."""
    wire: Plane
    """Darkness, relative to its surroundings, from which a thin structure is kept."""


def matte_fields(small: Plane, sky: Plane, side: int, from_rgb: Plane) -> MatteFields | None:
    """Analyse the upper rows of an image whose long side is `side`; None if they show no certain sky."""
    probability = sky * (1 - _poles(small, sky, side))
    sure = cv.erode(smoothstep(probability, 0.6, 0.92), square(side / 240))
    if sure.max() < 0.5:
        return None
    colour, distance, variation = _variation(small, sure, side, from_rgb)
    same = _NOISE + 2.2 * variation
    ground = smoothstep(probability, 0.6, 0.2)
    contrast = masked_mean(distance, ground * np.minimum(distance, 0.3), side / 120)
    # Away from what the segmenter calls sky, a colour must match closely.
    loose = smoothstep(cv.dilate(probability, square(side / 120)), 0.05, 0.5)
    other = np.clip(0.85 * contrast, same + 0.03, same + 0.09 + loose)

    alike = masked_mean(smoothstep(distance, 2.2 * same, same), ground, side / 90)
    decided = smoothstep(probability, 0.25, 0.6)
    near = smoothstep(wide_blur(decided, side / 45), 0.015, 0.12)
    # A white shirt or wall has the sky's colour too, but the segmenter rules it out.
    near *= smoothstep(cv.blur(probability, square(side / 200).shape), 0.03, 0.12)
    most = np.maximum(_grow(decided, distance, same, side), near * smoothstep(alike, 0.6, 0.3))
    # The segmenter hesitates on clouds of high contrast, which would leave holes.
    likely = smoothstep(
        probability
        + 0.45 * smoothstep(same, 0.055, 0.1) * smoothstep(wide_blur(decided, side / 40), 0.6, 0.85),
        0.45,
        0.7,
    )
    most = np.maximum(most, likely)
    inside = smoothstep(cv.blur(cv.erode(likely, square(side / 80)), square(side / 160).shape), 0.1, 0.9)
    faint = smoothstep(probability, 0.6, 0.95) * smoothstep(contrast, 3 * same, 1.5 * same)
    # Behind dark ground under a cloudy sky, what is lighter than that sky is a sunlit cloud.
    darker = smoothstep(
        masked_mean(luma_of(small - colour), smoothstep(probability, 0.2, 0.05), side / 120), -0.03, -0.1
    )
    sunlit = darker * smoothstep(same, 0.035, 0.055) * smoothstep(probability, 0.15, 0.35)
    wire, crowns = _twigs(small, sky, sure, side, from_rgb)
    most = np.maximum(most, _flood(decided, crowns, side // 16))
    return MatteFields(colour, same, other, np.maximum(inside, faint), most, 1 - sunlit, wire)


def _poles(small: Plane, sky: Plane, side: int) -> Plane:
    """1 on narrow, upright things. The segmenter misses pale ones, and no cloud is that straight."""
    luma, across = luma_of(small), np.ones((1, 2 * round(side / 70) + 1), np.uint8)
    contrast = np.maximum(
        *(cv.morphologyEx(luma, how, across) for how in (cv2.MORPH_TOPHAT, cv2.MORPH_BLACKHAT))
    )
    sure = smoothstep(sky, 0.6, 0.9) + 1e-4
    # A gap between two trees is narrow and upright too, but as light as the sky.
    distinct = np.minimum(contrast, 1.5 * np.abs(luma - masked_mean(luma, sure, side / 25)))
    leaning = cv.dilate(distinct, np.ones((1, 3), np.uint8))
    tall = np.ones((2 * round(side / 36) + 1, 1), np.uint8)
    upright = cv.morphologyEx(leaning, cv2.MORPH_OPEN, tall, borderValue=0)
    clutter = masked_mean(np.minimum(contrast, 0.06), sure, side / 25)
    poles = smoothstep(np.minimum(upright, 2 * distinct), 0.03, 0.05) * smoothstep(clutter, 0.022, 0.014)
    # A pole continues through the skyline, where it is lost among other things.
    below = cv.dilate(poles * sure, np.ones((side // 8 + 1, 3), np.uint8), anchor=(1, side // 8))
    return np.asarray(np.maximum(poles, below * smoothstep(contrast, 0.015, 0.035)), np.float32)


def _twigs(small: Plane, sky: Plane, sure: Plane, side: int, from_rgb: Plane) -> tuple[Plane, Plane]:
    """`MatteFields.wire`, and 1 on the crowns of trees that a plain sky shows through."""
    behind = cv.morphologyEx(small, cv2.MORPH_CLOSE, square(side / 240))  # without thin, dark things
    colour, distance, clouds = _variation(behind, sure, side, from_rgb)
    window = square(side / 100).shape
    crowns = smoothstep(cv.blur(np.minimum(luma_of(behind - small), 0.1), window), 0.025, 0.05)
    crowns *= smoothstep(distance, 0.2, 0.12) * smoothstep(clouds, 0.03, 0.02)
    # Rocks in snow look the same, but snow is lighter than the sky, and the segmenter has no doubt there.
    crowns *= smoothstep(cv.blur(np.maximum(luma_of(behind - colour), 0), window), 0.015, 0.005)
    crowns *= smoothstep(cv.erode(sky, None), 0.006, 0.02)
    return _WIRE + _CLOUDY * np.maximum(clouds - 0.007, 0), crowns


def _variation(rgb: Plane, sure: Plane, side: int, from_rgb: Plane) -> tuple[Plane, Plane, Plane]:
    """The sky's local colour, each pixel's distance from it, and the local mean of that in the sky."""
    colour = masked_mean(rgb, sure, side / 160)
    differences = np.abs(cv.transform(rgb - colour, from_rgb))
    distance = cv.transform(differences, np.array([[1, CHROMA, CHROMA]], np.float32))
    return colour, distance, masked_mean(np.minimum(distance, 0.1), sure, side / 60)


def _grow(sky: Plane, distance: Plane, same: Plane, side: int) -> Plane:
    """The sky flows into adjoining areas of its colour, as far as the next edge."""
    edges = cv.morphologyEx(cv.blur(distance, (2, 2)), cv2.MORPH_GRADIENT, square(1))
    passable = smoothstep(distance, 2 * same, same) * smoothstep(edges, 0.022, 0.01)
    return _flood(sky, passable, side // 24)


def _flood(sky: Plane, passable: Plane, steps: int) -> Plane:
    """Geodesic dilation of `sky` within `passable`, by `steps` pixels."""
    grown, passable = cv.convertScaleAbs(sky, alpha=255), cv.convertScaleAbs(passable, alpha=255)
    for _ in range(steps):
        grown = cv.min(cv.dilate(grown, square(1)), passable)
    return np.asarray(np.maximum(sky, cv.dilate(grown, square(2)) / np.float32(255)), np.float32)

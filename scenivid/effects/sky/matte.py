"""The sky's matte at full resolution, from the segmenter's coarse probability and the source's colours.

Deep inside the sky, everything is sky except wires, poles and lettering. Near its border, a pixel is
sky to the extent that it has the local sky colour, which keeps twigs and hair and opens gaps in foliage.
Where sky and foreground have the same colour, the segmenter decides.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.effects.sky.titles import keep_titles
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import masked_mean, smoothstep, square, to_uint8, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.imaging.rows import resized_row, resizer
from scenivid.machine.kernels import clamp, kernel, lerp

_CHROMA = 1.1
"""Weight of a chroma difference relative to one in luma."""
_NOISE = 0.026
"""Colour distance that sensor noise and compression explain."""
_WIRE = 0.035
"""`_Fields.wire` in a clear sky."""
_CLOUDY = 10.0
"""By how much that rises with the variation of the sky's colour, since clouds have dark details too."""
_STEP = 0.5 / 255
"""Transparency below which a pixel is all sky."""
_CELLS = 240
"""Cells along the frame's long side, in which specks are searched."""
_CROSS = cv.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, eq=False)
class Matte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alphas: tuple[Plane, Plane]
    """1 for sky, at the resolution of luma and of chroma: [rows, W] and [rows / step, W / step]."""
    colour: Plane
    """The source's sky as RGB at the size of the analysis, continued over the whole frame."""

    def unmix(self, source: Canvas, result: Canvas) -> None:
        """Give partly transparent pixels the foreground's own colour, so that the old sky leaves no fringe.

        It is solved from: source = alpha * sky + (1 - alpha) * foreground.
        """
        behind = cv.split(cv.transform(self.colour, source.from_rgb))
        _unmix(result.luma, source.luma, self.alphas[0], behind[0][None], 0.0, 1.0)
        for styled, filmed, sky in zip(result.chroma, source.chroma, behind[1:], strict=True):
            _unmix(styled, filmed, self.alphas[1], sky[None], -0.15, 0.15)


@kernel
def _unmix(styled: Plane, filmed: Plane, alpha: Plane, behind: Plane, low: float, high: float) -> None:
    skies = resizer(behind, len(styled), styled.shape[1])
    for y in range(len(alpha)):
        sky = resized_row(skies, y)
        for x in range(alpha.shape[1]):
            share = alpha[y, x]
            own = clamp((filmed[y, x] - share * sky[0, x]) / max(1.0 - share, _STEP), low, high)
            styled[y, x] = lerp(styled[y, x], own, min(5.0 * share, 1.0) if share < 1.0 - _STEP else 0.0)


@dataclass(frozen=True, eq=False)
class _Fields:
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


def sky_matte(source: Canvas, small: Plane, probability: Plane) -> Matte | None:
    """Refine a probability of sky, [h, w], given the source and its reduced copy `small`, [h, w, 3].

    Returns:
        None if no part of the frame is surely sky.
    """
    (height, _), (total, _), side = source.size, probability.shape, max(probability.shape)
    found = np.flatnonzero(probability.max(axis=1) > 0.35)
    used = min(total, -(-(int(found[-1]) + side // 20) // 8) * 8) if len(found) else 0
    if not used:
        return None
    small, probability = small[:used], probability[:used]
    fields = _fields(small, probability * (1 - _poles(small, probability, side)), side, source.from_rgb)
    if fields is None:
        return None
    last = int(np.flatnonzero(fields.most.max(axis=1) > 0)[-1])
    rows, step = min(min(last + 2, used) * height // total // source.step * source.step, height), source.step

    def whole(field: Plane) -> Plane:
        return np.asarray(cv.copyMakeBorder(field, 0, total - used, 0, 0, cv2.BORDER_REPLICATE))

    colour = whole(fields.colour)
    sky_luma, *sky_chroma = cv.split(cv.transform(colour, source.from_rgb))
    # Codecs smear chroma into the sky, which would leave a fringe.
    tint = cv.erode(_tint(source.chroma, np.stack(sky_chroma), rows // step), _CROSS)
    luma, slope = source.luma[:rows], 1 / (fields.other - fields.same)
    levels = to_uint8(luma)
    around = cv.morphologyEx(levels, cv2.MORPH_CLOSE, square(max(2, max(source.size) / 400)))
    others = fields.other, slope, fields.least, fields.most, fields.wire, fields.lighter
    stack = np.stack([sky_luma, *map(whole, others)])
    alpha = _alpha(luma, around, tint[None], stack, height)
    _erase_specks(alpha, max(source.size))
    keep_titles(alpha, source, levels)
    return Matte((alpha, resize(alpha, tint.shape)), colour)


def _erase_specks(alpha: Plane, side: int) -> None:
    """Erase what is short, faint and isolated. Wires are long, birds are opaque, and twigs join a tree."""
    cell = -(-side // _CELLS)
    opacity = 1 - cv.erode(alpha, np.ones((cell, cell), np.uint8), anchor=(0, 0))[::cell, ::cell]
    kept = cv.dilate((opacity > 0.02).view(np.uint8), None)
    count, regions, boxes, _ = cv.connectedComponentsWithStats(kept)
    peaks = np.zeros(count, np.float32)
    np.maximum.at(peaks, regions[kept > 0], opacity[kept > 0])
    specks = smoothstep(boxes[:, 2:4].max(axis=1) * cell / side, 0.14, 0.08) * smoothstep(peaks, 0.8, 0.55)
    specks[0] = 0
    for index in np.flatnonzero(specks):
        left, top, width, height = boxes[index, :4]
        part = alpha[top * cell : (top + height) * cell, left * cell : (left + width) * cell]
        own = regions[top : top + height, left : left + width] == index
        part += specks[index] * (1 - part) * resize(own.astype(np.float32), part.shape)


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


@kernel
def _tint(chroma: Plane, sky: Plane, rows: int) -> Plane:
    """The distance of the chroma from the sky's, in the upper rows."""
    _, height, width = chroma.shape
    out, skies = np.empty((rows, width), np.float32), resizer(sky, height, width)
    for y in range(rows):
        row = resized_row(skies, y)
        for x in range(width):
            out[y, x] = _CHROMA * (abs(chroma[0, y, x] - row[0, x]) + abs(chroma[1, y, x] - row[1, x]))
    return out


@kernel
def _alpha(luma: Plane, around: NDArray[np.uint8], tint: Plane, fields: Plane, height: int) -> Plane:
    """The matte of the upper rows of a frame of this height.

    Args:
        around: the luma without thin dark structures, by a morphological closing.
        fields: the sky's luma, `other`, 1 / (`other` − `same`), `least`, `most`, `wire` and `lighter`.
    """
    rows, width = luma.shape
    out = np.empty((rows, width), np.float32)
    tints, resized = resizer(tint, rows, width), resizer(fields, height, width)
    for y in range(rows):
        field, chroma = resized_row(resized, y), resized_row(tints, y)
        for x in range(width):
            lift = luma[y, x] - field[0, x]
            distance = (chroma[0, x] + abs(lift)) * lerp(1.0, field[6, x], clamp(40.0 * lift, 0.0, 1.0))
            alike = (field[1, x] - distance) * field[2, x]
            level = np.float32(around[y, x])
            darkness = (level - 255.0 * luma[y, x]) / min(level + 20.0, 255.0)
            plain = clamp(1.0 - 2.3 * (darkness - field[5, x]), 0.0, 1.0)
            out[y, x] = clamp(alike, plain * field[3, x], 1.0) * field[4, x]
    return out


def _fields(small: Plane, probability: Plane, side: int, from_rgb: Plane) -> _Fields | None:
    """Analyse the upper rows of an image whose long side is `side`; None if they show no certain sky."""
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
    # Twigs and wires are left out, or they would count as clouds and erase each other.
    *_, clouds = _variation(cv.morphologyEx(small, cv2.MORPH_CLOSE, square(side / 240)), sure, side, from_rgb)
    wire = _WIRE + _CLOUDY * np.maximum(clouds - 0.007, 0)
    return _Fields(colour, same, other, np.maximum(inside, faint), most, 1 - sunlit, wire)


def _variation(rgb: Plane, sure: Plane, side: int, from_rgb: Plane) -> tuple[Plane, Plane, Plane]:
    """The sky's local colour, each pixel's distance from it, and the local mean of that in the sky."""
    colour = masked_mean(rgb, sure, side / 160)
    differences = np.abs(cv.transform(rgb - colour, from_rgb))
    distance = cv.transform(differences, np.array([[1, _CHROMA, _CHROMA]], np.float32))
    return colour, distance, masked_mean(np.minimum(distance, 0.1), sure, side / 60)


def _grow(sky: Plane, distance: Plane, same: Plane, side: int) -> Plane:
    """Geodesic dilation: the sky flows into adjoining areas of its colour, as far as the next edge."""
    edges = cv.morphologyEx(cv.blur(distance, (2, 2)), cv2.MORPH_GRADIENT, square(1))
    passable = smoothstep(distance, 2 * same, same) * smoothstep(edges, 0.022, 0.01)
    grown, passable = cv.convertScaleAbs(sky, alpha=255), cv.convertScaleAbs(passable, alpha=255)
    for _ in range(side // 24):
        grown = cv.min(cv.dilate(grown, square(1)), passable)
    return np.asarray(np.maximum(sky, cv.dilate(grown, square(2)) / np.float32(255)), np.float32)

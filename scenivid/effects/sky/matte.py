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
from scenivid.effects.sky.matte_fields import CHROMA, matte_fields
from scenivid.effects.sky.titles import keep_titles
from scenivid.imaging.filters import smoothstep, square, to_uint8
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.imaging.rows import resized_row, resizer
from scenivid.machine.kernels import clamp, kernel, lerp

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
    fields = matte_fields(small, probability, side, source.from_rgb)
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


@kernel
def _tint(chroma: Plane, sky: Plane, rows: int) -> Plane:
    """The distance of the chroma from the sky's, in the upper rows."""
    _, height, width = chroma.shape
    out, skies = np.empty((rows, width), np.float32), resizer(sky, height, width)
    for y in range(rows):
        row = resized_row(skies, y)
        for x in range(width):
            out[y, x] = CHROMA * (abs(chroma[0, y, x] - row[0, x]) + abs(chroma[1, y, x] - row[1, x]))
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

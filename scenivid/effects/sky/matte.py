"""The sky's matte at full resolution. It is cut from the stylized frame, so it follows the drawing's shapes.

The segmenter only says which shapes are sky. Lines stay in front whatever it says, and near a line or the
sky's border, a pixel is sky only to the extent that it has the local sky colour. The exception is a sky with
clouds of high contrast, whose own outlines must go.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.effects.scene import Scene
from scenivid.effects.sky.titles import keep_titles
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gradient, masked_mean, smoothstep, square, to_uint8, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.regions import region_mean
from scenivid.imaging.resampling import resize
from scenivid.imaging.rows import resized_row, resizer
from scenivid.machine.kernels import clamp, kernel, lerp

_STEP = 0.5 / 255
"""Transparency below which a pixel is all sky."""
_CHROMA = 1.1
"""Weight of a chroma difference relative to one in luma."""
_NOISE = 0.02
"""Colour distance that sensor noise and compression explain."""
_WIRE = 0.035
"""Darkness, relative to its surroundings, from which a thin structure in a clear sky is a line."""
_CLOUDY = (0.002, 0.006, 0.008), (0.0, 0.15, 1.0)
"""Mean slopes of the sky's luma per pixel, and what each adds to `_WIRE`, since real clouds get lines too."""
_UPRIGHT = 0.04, 0.02
"""By how much a thin, upright thing must stand out from the clouds' texture to keep all or any lines."""
_EDGE = 0.035
"""Step of colour, summed over RGB, that separates two shapes. It is low for the sake of ridges in haze."""
_CERTAIN = 0.65, 0.85
"""Mean probability up to which a shape keeps its stylized pixels, and from which it is sky."""
_CROSS = cv.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, eq=False)
class Matte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alphas: tuple[Plane, Plane]
    """1 for sky, at the resolution of luma and of chroma: [rows, W] and [rows / step, W / step]."""
    colour: Plane
    """The stylized sky as Y, Cb and Cr, continued over the whole frame, [3, h, w]."""

    def unmix(self, result: Canvas) -> None:
        """Give partly transparent pixels the foreground's own colour, so that the old sky leaves no fringe.

        It is solved from: result = alpha * sky + (1 - alpha) * foreground.
        """
        fine, coarse = self.alphas  # The kernel reads copies, because aliased arrays aren't vectorized.
        _unmix(result.luma, result.luma[: len(fine)].copy(), fine, self.colour[:1], 0.0, 1.0)
        for styled, sky in zip(result.chroma, self.colour[1:], strict=True):
            _unmix(styled, styled[: len(coarse)].copy(), coarse, sky[None], -0.3, 0.3)


@kernel
def _unmix(styled: Plane, mixed: Plane, alpha: Plane, behind: Plane, low: float, high: float) -> None:
    skies = resizer(behind, len(styled), styled.shape[1])
    for y in range(len(alpha)):
        sky = resized_row(skies, y)
        for x in range(alpha.shape[1]):
            share = alpha[y, x]
            own = clamp((mixed[y, x] - share * sky[0, x]) / max(1.0 - share, _STEP), low, high)
            styled[y, x] = lerp(styled[y, x], own, min(5.0 * share, 1.0) if share < 1.0 - _STEP else 0.0)


def sky_matte(scene: Scene, probability: Plane) -> Matte | None:
    """Refine a probability of sky that has the size of `Scene.small`.

    Returns:
        None if no part of the frame is surely sky.
    """
    source, result = scene.source, scene.result
    (height, _), (total, _), side = source.size, probability.shape, max(probability.shape)
    found = np.flatnonzero(probability.max(axis=1) > 0.35)
    used = min(total, -(-(int(found[-1]) + side // 20) // 8) * 8) if len(found) else 0
    if not used:
        return None
    levels = to_uint8(result.luma[: -(-used * height // total)])
    around = cv.morphologyEx(levels, cv2.MORPH_CLOSE, square(max(3, max(source.size) / 320)))
    drawn, cell = result.read(size=(total, probability.shape[1]))[:used], -(-height // total)
    lines = cv.dilate(cv.divide(around - levels, cv.add(around, 20), scale=255), np.ones((cell, cell)))
    lines = cv.resize(lines, drawn.shape[1::-1]) / np.float32(255)
    fields = _fields(scene.small[:used], drawn, lines, probability[:used], side, result.from_rgb)
    if fields is None:
        return None
    last = int(np.flatnonzero(fields[-2].max(axis=1) > 0)[-1])
    rows, step = min(min(last + 2, used) * height // total // result.step * result.step, height), result.step
    fields = np.pad(fields, ((0, 0), (0, total - used), (0, 0)), "edge")
    colour = fields[2::-1].copy()
    # Codecs smear chroma into the sky, which would leave a fringe.
    tint = cv.erode(_tint(result.chroma, colour[1:], rows // step), _CROSS)
    alpha = _alpha(result.luma[:rows], around, tint[None], fields[2:], height)
    keep_titles(alpha, source, to_uint8(source.luma[:rows]))
    return Matte((alpha, resize(alpha, tint.shape)), colour)


def _fields(
    filmed: Plane, drawn: Plane, lines: Plane, sky: Plane, side: int, from_rgb: Plane
) -> Plane | None:
    """Analyse the upper rows of an image whose long side is `side`; None if they show no certain sky.

    Args:
        filmed, drawn: the source and the stylized image as RGB, [h, w, 3].
        lines: the relative darkness of its thin structures, [h, w].
        sky: the segmenter's probability, [h, w].

    Returns:
        [8, h, w]: the sky's local Cr, Cb and Y; the colour distance from which a pixel is foreground, and the
        slope of alpha below it; the lower and the upper bound of alpha; and the darkness that makes a line.
    """
    shapes = region_mean(sky, 0.8 * drawn + 0.2 * filmed, side / 10, _EDGE)  # a style may lose the skyline
    # A white shirt can merge with a white sky, but the segmenter rules it out.
    shapes *= smoothstep(sky, 0.01, 0.12) * (1 - _poles(luma := luma_of(filmed), sky, side))
    decided = smoothstep(shapes, *_CERTAIN)
    # Clouds are measured without thin things, so that a wire or a pole doesn't count against itself.
    smooth = cv.medianBlur(luma, 5)
    slope, thin = np.minimum(gradient(smooth), 0.012), cv.dilate(np.abs(luma - smooth), np.ones((1, 3)))
    open_sky = cv.erode(decided, square(side / 100))
    clouds = cv.dilate(masked_mean(slope, open_sky, side / 25), square(side / 25))
    upright = cv.erode(thin, np.ones((9, 1)), borderValue=0) - 2.5 * wide_blur(thin * open_sky, side / 30)
    clouds *= smoothstep(cv.dilate(upright, square(5)), *_UPRIGHT)
    wire = _WIRE + np.float32(np.interp(clouds, *_CLOUDY)) * cv.blur(open_sky, square(side / 100).shape)
    wire += 3 * np.median(np.append(lines[open_sky > 0.5], np.float32(0)))  # brushwork all over is no outline
    outlines = smoothstep(lines - wire, 0.03, 0.15)
    free = _without_islands(decided * (1 - cv.morphologyEx(outlines, cv2.MORPH_CLOSE, square(side / 130))))
    sure = cv.erode(free, square(side / 240))
    if sure.max() < 0.5:
        return None

    colour = masked_mean(drawn, sure * sure, side / 160)
    distance, fill = (
        cv.transform(np.abs(cv.transform(rgb - colour, from_rgb)), np.array([[1, _CHROMA, _CHROMA]]))
        for rgb in (drawn, cv.morphologyEx(drawn, cv2.MORPH_CLOSE, square(1)))  # with and without lines
    )
    same = _NOISE + 2.2 * masked_mean(np.minimum(distance, 0.1), sure, side / 60)
    contrast = masked_mean(fill, (1 - free) * np.minimum(fill, 0.3), side / 120)
    # Away from the certain sky, a colour must match closely.
    border = cv.dilate(decided, square(side / 240))
    other = np.clip(0.85 * contrast, same + 0.02, same + 0.09 + border)
    # Colour finds the exact border and the gaps in foliage, unless the foreground has the sky's colour too.
    alike = masked_mean(smoothstep(distance, 2.2 * same, same), 1 - decided, side / 90)
    gaps = smoothstep(wide_blur(decided, side / 40), 0.01, 0.1) * smoothstep(shapes, 0.02, 0.12)
    most = np.maximum(decided, np.maximum(border, gaps) * smoothstep(alike, 0.6, 0.3))
    least = smoothstep(cv.blur(cv.erode(free, square(side / 80)), square(side / 160).shape), 0.1, 0.9)
    planes = cv.split(cv.transform(colour, from_rgb))
    return np.stack([*planes[::-1], other, 1 / (other - same), least, most, wire])


def _without_islands(sky: Plane) -> Plane:
    """Remove small regions that don't reach the top. They are sky only if they have the open sky's colour."""
    _, regions, boxes, _ = cv.connectedComponentsWithStats((sky > 0.1).view(np.uint8), connectivity=4)
    weights = np.maximum(smoothstep(boxes[:, 4] / boxes[1:, 4].max(initial=1), 0.06, 0.12), boxes[:, 1] == 0)
    return np.asarray(sky * weights.take(regions), np.float32)


def _poles(luma: Plane, sky: Plane, side: int) -> Plane:
    """1 on narrow, upright things. The segmenter misses pale ones, and no cloud is that straight."""
    across = np.ones((1, 2 * round(side / 70) + 1), np.uint8)
    contrast = cv.max(*(cv.morphologyEx(luma, how, across) for how in (cv2.MORPH_TOPHAT, cv2.MORPH_BLACKHAT)))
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
        fields: the result of `_fields`, from Y on.
    """
    rows, width = luma.shape
    out = np.empty((rows, width), np.float32)
    tints, resized = resizer(tint, rows, width), resizer(fields, height, width)
    for y in range(rows):
        field, chroma = resized_row(resized, y), resized_row(tints, y)
        for x in range(width):
            level = np.float32(around[y, x])
            darkness = (level - 255.0 * luma[y, x]) / min(level + 20.0, 255.0)
            line = clamp(1.5 * (darkness - field[5, x]), 0.0, 1.0)
            # The colour under a line is judged, so that its soft edge darkens the new sky as it did the old.
            lift = min(abs(level / 255.0 - field[0, x]), abs(luma[y, x] - field[0, x]))
            alike = (field[1, x] - chroma[0, x] - lift) * field[2, x]
            out[y, x] = clamp(alike, field[3, x], 1.0) * field[4, x] * (1.0 - line)
    return out

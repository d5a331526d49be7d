"""The sky's matte at full resolution, from the segmenter's coarse probability and the source's colours.

Deep inside the sky, everything is sky except thin dark structures such as wires. Near its border, a pixel is
sky to the extent that it has the local sky colour, which keeps twigs and hair and opens gaps in foliage.
Where sky and foreground have the same colour, the segmenter decides.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import blurred, smoothstep
from scenivid.stages.plane_tools import cv, enlarged, resized
from scenivid.stages.planes import Plane

_CHROMA = 1.5
"""Weight of a chroma difference relative to one in luma."""
_NOISE = 0.022
"""Colour distance that sensor noise and compression explain."""
_WIRE = 0.035
"""Darkness, relative to its surroundings, from which a thin structure is kept."""


@dataclass(frozen=True, eq=False)
class Matte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alpha: Plane
    """1 for sky, [rows, W]."""
    foreground: Canvas
    """The source with its sky removed, premultiplied by 1 - alpha."""
    colour: Plane
    """The source sky's local colour, extended over the whole frame; RGB at the size of the analysis."""


def sky_matte(source: Canvas, small: Plane, probability: Plane) -> Matte | None:
    """Refine a probability of sky, [h, w], given the source and its reduced copy `small`, [h, w, 3].

    Returns:
        None if no part of the frame is surely sky.
    """
    (height, width), side = source.size, max(probability.shape)
    sure = cv.erode(smoothstep(probability, 0.6, 0.92), _disc(side / 240))
    if sure.max() < 0.5:
        return None
    colour = _filled(small, sure, side / 160)
    scales = source.from_rgb * np.array([[1], [_CHROMA], [_CHROMA]], np.float32)
    squares = cv.transform(small - colour, scales) ** 2
    distance = np.sqrt(cv.transform(squares, np.ones((1, 3), np.float32)))

    # Up to `same` a colour is the sky's, given how much it varies here; from `other` on it is foreground.
    same = _NOISE + 2.2 * _filled(np.minimum(distance, 0.1), sure, side / 60)
    ground = smoothstep(probability, 0.6, 0.2)
    contrast = _filled(distance, ground * np.minimum(distance, 0.3), side / 120)
    other = np.maximum(0.85 * contrast, same + 0.03)
    alike = _filled(smoothstep(distance, 2.2 * same, same), ground, side / 90)
    by_colour = smoothstep(alike, 0.6, 0.3)
    decided = smoothstep(probability, 0.35, 0.65)
    near = smoothstep(blurred(decided, side / 45), 0.015, 0.12)
    most = np.maximum(decided, near * by_colour)
    inside = smoothstep(cv.GaussianBlur(cv.erode(sure, _disc(side / 110)), (0, 0), side / 240), 0.1, 0.9)
    least = np.maximum(
        inside, smoothstep(probability, 0.6, 0.95) * smoothstep(contrast, 3 * same, 1.5 * same)
    )
    # Away from what the segmenter calls sky, a colour must match closely.
    loose = smoothstep(cv.dilate(probability, _disc(side / 120)), 0.05, 0.5)
    other = np.minimum(other, same + 0.09 + loose)

    last = int(np.flatnonzero(most.max(axis=1) > 0)[-1])
    rows = min(height, -(-(last + 2) * height // len(most) // 32) * 32)
    top = _Rows(source, rows, len(most))
    sky_luma, *sky_chroma = cv.split(cv.transform(colour, source.from_rgb))
    luma, chroma = source.luma[:rows], source.chroma[:, : rows // source.step]
    behind = [top.spread(sky_luma), *(top.spread(plane, source.step) for plane in sky_chroma)]
    tint = ((chroma[0] - behind[1]) ** 2 + (chroma[1] - behind[2]) ** 2) * np.float32(_CHROMA**2)
    alpha = luma - behind[0]
    alpha *= alpha
    alpha += _less_bleeding(tint, luma.shape)
    np.sqrt(alpha, out=alpha)
    alpha -= top.spread(other)
    alpha *= top.spread(1 / (same - other))
    floor = _unless_thin(luma, max(height, width))
    floor *= top.spread(least)
    np.maximum(alpha, floor, out=alpha)
    np.clip(alpha, 0, 1, out=alpha)
    alpha *= top.spread(most)

    # Unmix: source = alpha * sky + (1 - alpha) * foreground.
    front = np.clip(luma - alpha * behind[0], 0, 1 - alpha)
    half = resized(alpha, chroma.shape[1:])
    limit = (1 - half) * np.float32(0.15)
    tints = np.clip(chroma - half * np.stack(behind[1:]), -limit, limit)
    return Matte(alpha, Canvas(front, tints, source.matrix), colour)


@dataclass(frozen=True)
class _Rows:
    """Enlarges fields from the size of the analysis to the upper rows of a frame."""

    frame: Canvas
    rows: int
    field_rows: int

    def spread(self, field: Plane, step: int = 1) -> Plane:
        height, width = (side // step for side in self.frame.size)
        needed = field[: -(-self.rows * self.field_rows // self.frame.size[0]) + 1]
        scales = {"fx": width / field.shape[1], "fy": height / self.field_rows}
        dense: Plane = cv.resize(needed, None, **scales, interpolation=cv2.INTER_LINEAR)
        return dense[: self.rows // step]


def _less_bleeding(tint: Plane, size: tuple[int, ...]) -> Plane:
    """Chroma distance at full size. Codecs smear chroma into the sky, which would leave a fringe."""
    return enlarged(cv.erode(tint, np.ones((2, 2), np.uint8), anchor=(0, 0)), size)


def _unless_thin(luma: Plane, side: int) -> Plane:
    """1 for plain sky and clouds, falling to 0 on thin dark structures (a morphological black-hat)."""
    levels = cv.convertScaleAbs(luma, alpha=255)
    reach = max(2, round(side / 400))
    around = cv.morphologyEx(levels, cv2.MORPH_CLOSE, np.ones((2 * reach + 1,) * 2, np.uint8))
    darkness = cv.divide(cv.subtract(around, levels), cv.add(around, 20), scale=255)
    table = 1 - np.clip((np.arange(256, dtype=np.float32) / 255 - _WIRE) * 1.9, 0, 1)
    kept: Plane = cv.LUT(darkness, table)
    return kept


def _filled(values: Plane, weight: Plane, sigma: float) -> Plane:
    """Normalized convolution: weighted local means, from farther away where there is no weight nearby."""
    size = tuple(max(1, round(side / max(1.0, sigma / 1.5))) for side in weight.shape)
    weights = weight if values.ndim == 2 else cv.merge([weight] * 3)
    sums, total = resized(values * weights, size), resized(weights, size)
    sigma *= size[1] / weight.shape[1]
    mean = (sums.sum(axis=(0, 1)) / (total.sum(axis=(0, 1)) + 1e-9)).astype(np.float32)
    for reach, trust in ((12, 1e-4), (4, 3e-3), (1, 2e-2)):
        mean = (blurred(sums, sigma * reach) + trust * mean) / (blurred(total, sigma * reach) + trust)
    return resized(mean, weight.shape)


def _disc(radius: float) -> Plane:
    side = 2 * max(1, round(radius)) + 1
    element: Plane = cv.getStructuringElement(cv2.MORPH_ELLIPSE, (side, side))
    return element

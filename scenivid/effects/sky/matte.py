"""The sky's matte at full resolution, from the segmenter's coarse probability and the source's colours.

Deep inside the sky, everything is sky except thin dark structures such as wires. Near its border, a pixel is
sky to the extent that it has the local sky colour, which keeps twigs and hair and opens gaps in foliage.
Where sky and foreground have the same colour, the segmenter decides.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.imaging.colour import FULL_LUMA, to_values
from scenivid.imaging.filters import smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize

_CHROMA = 1.1
"""Weight of a chroma difference relative to one in luma."""
_NOISE = 0.026
"""Colour distance that sensor noise and compression explain."""
_WIRE = 0.035
"""Darkness, relative to its surroundings, from which a thin structure is kept."""


@dataclass(frozen=True, eq=False)
class Matte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alphas: tuple[Plane, Plane]
    """1 for sky, at the resolution of luma and of chroma: [rows, W] and [rows / step, W / step]."""
    mixed: tuple[NDArray[np.intp], NDArray[np.intp]]
    """Flat indices of the pixels of each that are neither 0 nor 1."""
    behind: list[Plane]
    """Y, Cb and Cr of the source's sky in these rows, continued behind the foreground."""
    colour: Plane
    """The same as RGB at the size of the analysis, continued over the whole frame."""

    def unmix(self, source: Canvas, result: Canvas) -> None:
        """Give partly transparent pixels the foreground's own colour, so that the old sky leaves no fringe.

        It is solved from: source = alpha * sky + (1 - alpha) * foreground.
        """
        ranges = (0, 1), (-0.15, 0.15)
        for alpha, mixed, planes, limits in zip(self.alphas, self.mixed, ((0,), (1, 2)), ranges, strict=True):
            share = alpha.take(mixed)
            for index in planes:
                filmed, styled = ((canvas.luma, *canvas.chroma)[index] for canvas in (source, result))
                own = (filmed.take(mixed) - share * self.behind[index].take(mixed)) / (1 - share)
                before = styled.take(mixed)
                styled.put(mixed, before + np.minimum(5 * share, 1) * (np.clip(own, *limits) - before))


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


def sky_matte(source: Canvas, small: Plane, probability: Plane) -> Matte | None:
    """Refine a probability of sky, [h, w], given the source and its reduced copy `small`, [h, w, 3].

    Returns:
        None if no part of the frame is surely sky.
    """
    (height, width), (total, _), side = source.size, probability.shape, max(probability.shape)
    found = np.flatnonzero(probability.max(axis=1) > 0.35)
    used = min(total, -(-(int(found[-1]) + side // 20) // 8) * 8) if len(found) else 0
    fields = _fields(small[:used], probability[:used], side, source.from_rgb) if used else None
    if fields is None:
        return None
    last = int(np.flatnonzero(fields.most.max(axis=1) > 0)[-1])
    rows, step = min(min(last + 2, used) * height // total // source.step * source.step, height), source.step

    def spread(field: NDArray[Any], step: int = 1) -> NDArray[Any]:
        scales = {"fx": width / step / field.shape[1], "fy": height / step / total}
        dense: NDArray[Any] = cv.resize(field[: last + 3], None, **scales, interpolation=cv2.INTER_LINEAR)
        return dense[: rows // step]

    def levels(field: Plane) -> NDArray[Any]:
        return spread(cv.convertScaleAbs(field, alpha=255))

    sky_luma, *sky_chroma = cv.split(cv.transform(fields.colour, source.from_rgb))
    behind = [spread(sky_luma), *(spread(plane, step) for plane in sky_chroma)]
    luma, (blue, red) = source.luma[:rows], source.chroma[:, : rows // step]
    tint = cv.addWeighted(cv.absdiff(blue, behind[1]), _CHROMA, cv.absdiff(red, behind[2]), _CHROMA, 0)
    # Codecs smear chroma into the sky, which would leave a fringe.
    margin = spread(fields.other, step) - cv.erode(tint, cv.getStructuringElement(cv2.MORPH_CROSS, (3, 3)))
    margin = resize(margin, luma.shape)
    margin -= cv.absdiff(luma, behind[0])
    alpha = cv.multiply(margin, spread(255 / (fields.other - fields.same)), dtype=cv2.CV_8U)
    floor = cv.multiply(_unless_thin(luma, max(height, width)), levels(fields.least), scale=1 / 255)
    alpha = cv.multiply(cv.max(alpha, floor), levels(fields.most), scale=1 / 255)
    both = alpha, resize(alpha, blue.shape)
    alphas = (to_values(one, FULL_LUMA) for one in both)
    mixed = (np.flatnonzero(cv.inRange(one, 1, 254) > 0) for one in both)
    colour = cv.copyMakeBorder(fields.colour, 0, total - used, 0, 0, cv2.BORDER_REPLICATE)
    return Matte((next(alphas), next(alphas)), (next(mixed), next(mixed)), behind, colour)


def _fields(small: Plane, probability: Plane, side: int, from_rgb: Plane) -> _Fields | None:
    """Analyse the upper rows of an image whose long side is `side`; None if they show no certain sky."""
    sure = cv.erode(smoothstep(probability, 0.6, 0.92), _square(side / 240))
    if sure.max() < 0.5:
        return None
    colour = _normalized_convolution(small, sure, side / 160)
    differences = np.abs(cv.transform(small - colour, from_rgb))
    distance = cv.transform(differences, np.array([[1, _CHROMA, _CHROMA]], np.float32))
    same = _NOISE + 2.2 * _normalized_convolution(np.minimum(distance, 0.1), sure, side / 60)
    ground = smoothstep(probability, 0.6, 0.2)
    contrast = _normalized_convolution(distance, ground * np.minimum(distance, 0.3), side / 120)
    # Away from what the segmenter calls sky, a colour must match closely.
    loose = smoothstep(cv.dilate(probability, _square(side / 120)), 0.05, 0.5)
    other = np.clip(0.85 * contrast, same + 0.03, same + 0.09 + loose)

    alike = _normalized_convolution(smoothstep(distance, 2.2 * same, same), ground, side / 90)
    decided = smoothstep(probability, 0.25, 0.6)
    near = smoothstep(wide_blur(decided, side / 45), 0.015, 0.12)
    most = np.maximum(_grow(decided, distance, same, side), near * smoothstep(alike, 0.6, 0.3))
    likely = smoothstep(probability, 0.45, 0.7)
    inside = smoothstep(cv.blur(cv.erode(likely, _square(side / 80)), _square(side / 160).shape), 0.1, 0.9)
    faint = smoothstep(probability, 0.6, 0.95) * smoothstep(contrast, 3 * same, 1.5 * same)
    return _Fields(colour, same, other, np.maximum(inside, faint), most)


def _grow(sky: Plane, distance: Plane, same: Plane, side: int) -> Plane:
    """Geodesic dilation: the sky flows into adjoining areas of its colour, as far as the next edge."""
    edges = cv.morphologyEx(cv.blur(distance, (2, 2)), cv2.MORPH_GRADIENT, _square(1))
    passable = smoothstep(distance, 2 * same, same) * smoothstep(edges, 0.022, 0.01)
    grown, passable = cv.convertScaleAbs(sky, alpha=255), cv.convertScaleAbs(passable, alpha=255)
    for _ in range(side // 24):
        grown = cv.min(cv.dilate(grown, _square(1)), passable)
    return np.asarray(np.maximum(sky, cv.dilate(grown, _square(2)) / np.float32(255)), np.float32)


def _unless_thin(luma: Plane, side: int) -> NDArray[np.uint8]:
    """255 for plain sky and clouds, falling to 0 on thin dark structures (a morphological black-hat)."""
    levels = cv.convertScaleAbs(luma, alpha=255)
    around = cv.morphologyEx(levels, cv2.MORPH_CLOSE, _square(max(2, side / 400)))
    darkness = cv.divide(cv.subtract(around, levels), cv.add(around, 20), scale=255)
    kept: NDArray[np.uint8] = cv.addWeighted(darkness, -2.3, darkness, 0, 255 * (1 + 2.3 * _WIRE))
    return kept


def _normalized_convolution(values: Plane, weight: Plane, sigma: float) -> Plane:
    """Normalized convolution: weighted local means, from farther away where there is no weight nearby."""
    factor = 2 ** max(0, round(math.log2(sigma / 1.5)))
    size = tuple(-(-side // factor) for side in weight.shape)
    channels = cv.split(values)
    sums = cv.merge([resize(plane, size) for plane in (*(part * weight for part in channels), weight)])
    totals = np.array(cv.sumElems(sums)[: len(channels) + 1], np.float32)
    mean = totals[:-1] / (totals[-1] + 1e-9)
    for reach, trust in ((12, 1e-4), (4, 3e-3), (1, 2e-2)):
        near = wide_blur(sums, sigma / factor * reach)
        mean = (near[..., :-1] + trust * mean) / (near[..., -1:] + trust)
    return resize(mean, weight.shape).reshape(values.shape)


def _square(radius: float) -> NDArray[np.uint8]:
    return np.ones((2 * max(1, round(radius)) + 1,) * 2, np.uint8)

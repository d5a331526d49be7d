"""Finds titles and logos that a sky's matte would erase.

Their outline is equally sharp all round, whereas a cloud's varies, and letters are upright and form rows.
Birds, kites and signs often pass the same test, and are kept likewise.
"""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.canvas import Canvas
from scenivid.imaging.filters import masked_mean, smoothstep, square, to_uint8, wide_blur
from scenivid.imaging.planes import Grey, Plane, cv

Labels = NDArray[np.int32]
_HARD = 7
"""Difference from the mean of its neighbours, in 8-bit levels, that a lens rarely gives a cloud's pixels."""
_EDGE = 14
"""Difference of colour across an edge, in 8-bit levels, from which it may belong to a title."""
_SCORE = np.array([11.8, 1.7, 1.0, 2.4, 10.8, -6.0, 3.0, -17.2])
"""Log-odds of a title from `_features`. The first five were fitted to titles drawn over 60 skies."""
_MOST_LETTERS = 200
_CELLS = 48
"""Cells along the frame's long side. Only the cells around erased edges are searched."""


def keep_titles(alpha: Plane, source: Canvas, levels: Grey) -> None:
    """Make titles opaque in `alpha`, the matte of the upper rows of `source`, whose luma is `levels`."""
    side = max(source.size)
    rows, columns = alpha.shape
    cell = max(4, max(source.size) // _CELLS)
    reach, wider = square(side / 1300), square(2 * max(side / 1300, 1) / source.step)  # codecs blur chroma
    chroma = (to_uint8(plane[: rows // source.step], 255, 128) for plane in source.chroma)
    colour = cv.resize(cv.add(*(_edges(plane, wider) for plane in chroma)), (columns, rows))
    hardness = cv.max(cv.absdiff(levels, cv.blur(levels, reach.shape)), colour // 6)
    sky = cv.compare(alpha, 0.2, cv2.CMP_GT)
    # Edges at the matte's border are no loss, except white ones: letters in an outline that the matte keeps.
    white = cv.compare(levels, cv.mean(levels[::8, ::8], sky[::8, ::8])[0] / 5 + 204.5, cv2.CMP_GT) & sky
    erased = cv.compare(hardness, _HARD, cv2.CMP_GT) & (cv.erode(sky, reach, iterations=2) | white)
    if not cv.hasNonZero(erased):
        return
    grid = -(-columns // cell), -(-rows // cell)
    losses, shares = (cv.resize(mask, grid, interpolation=cv2.INTER_AREA) for mask in (erased, sky[::4]))
    # Twigs on the skyline lose edges too, but have no open sky below them.
    below = np.maximum.accumulate(np.vstack([shares[1:], 0 * shares[:1]])[::-1])[::-1]
    cells = (losses > 5) & (below > 245)
    areas = cv.connectedComponentsWithStats(cv.dilate(cells.view(np.uint8), square(2)))[2][1:, :4] * cell
    for left, top, width, height in areas:
        right = min(left + width, columns)
        bottom = min(top + height, rows)
        box = np.s_[top:bottom, left:right]
        image = cv.transform(source.read((left, top, right, bottom)), source.from_rgb)
        edges = cv.add(_edges(levels[box], reach), colour[box])
        alpha[box] *= 1 - _opacity(image, edges, alpha[box], side)


def _opacity(image: Plane, edges: Grey, sky: Plane, side: int) -> Plane:
    """The opacity of the titles in a part of a frame whose long side is `side`; `image` is Y, Cb and Cr."""
    reach = square(side / 1300)
    least = np.maximum(3.5 * wide_blur(np.minimum(edges, _EDGE).astype(np.float32), side / 15), _EDGE)
    strong = (edges > least).view(np.uint8)
    outlines, _ = cv.findContours(strong, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    inside = cv.drawContours(strong, outlines, -1, 1, cv2.FILLED)
    enclosed = cv.dilate(inside, reach, iterations=2)
    around = (sky + 1e-3) * (1 - enclosed)
    luma = image[..., 0]
    behind = masked_mean(image, around, side / 120)
    distance = cv.transform(cv.absdiff(image, behind), np.full((1, 3), 255, np.float32))
    contrast = np.maximum(cv.dilate(distance, reach, iterations=2), _EDGE)
    fill = _white_fill(luma, behind[..., 0], inside)
    opacity = np.maximum(smoothstep(distance / contrast, 0.3, 0.75), fill) * enclosed

    _, shapes, boxes, _ = cv.connectedComponentsWithStats((opacity > 0.5).view(np.uint8))
    texture = masked_mean(edges.astype(np.float32), around, side / 60)
    scores = _SCORE @ _features(shapes, boxes, (luma, edges, texture, cv.dilate(contrast, reach)), side)
    weights = smoothstep(scores + _support(scores, boxes), 2.2, 3.0)
    return np.asarray(opacity * cv.dilate(weights.take(shapes), reach), np.float32)


def _white_fill(luma: Plane, sky: Plane, inside: Grey) -> Plane:
    """1 on white letters in a dark outline. Before a white sky, only their mean is lighter than it."""
    lighter = luma - sky
    count, regions = cv.connectedComponents((lighter > -0.06).view(np.uint8), connectivity=4)
    within = inside > 0
    white, lift = (_means(regions[within], part[within], count) for part in (luma, lighter))
    fills = smoothstep(lift + 0.01 * (white > 0.988), 0.01, 0.016) * (white > 0.93)
    fills[regions[~within]] = 0
    return np.asarray(cv.dilate(fills.astype(np.float32).take(regions), None), np.float32)


def _support(scores: NDArray[Any], boxes: Labels) -> Plane:
    """What each shape gains from likely letters beside it, so that a word is kept as a whole."""
    letters = 1 + np.argsort(-scores[1:], kind="stable")[:_MOST_LETTERS]
    left, top, width, height = boxes[:, :4].T
    x = left + width / 2
    y = top + height / 2
    beside = np.abs(x[:, None] - x[letters]) < (width[:, None] + width[letters]) / 2 + 3 * height[letters]
    beside &= np.abs(y[:, None] - y[letters]) < 0.7 * height[letters]
    beside &= height[:, None] < 1.8 * height[letters]
    beside[letters, np.arange(len(letters))] = False
    return np.asarray(1.8 * np.minimum(beside @ smoothstep(scores[letters], 0.0, 2.0), 2.5), np.float32)


def _features(shapes: Labels, boxes: Labels, planes: tuple[NDArray[Any], ...], side: int) -> Plane:
    """What tells titles from clouds, [8, shapes].

    Args:
        planes: the luma, the edges, their mean in the sky nearby, and the local contrast to that sky.
    """
    luma, edges, texture, contrast = planes
    count = len(boxes)
    mask = (shapes > 0).view(np.uint8)
    border = np.divmod(np.flatnonzero(mask > cv.erode(mask, None)), mask.shape[1])
    owners = shapes[border]
    strength = edges[border]
    evenness = _means(owners, strength / (cv.dilate(edges, square(side / 160))[border] + 1e-3), count)
    prominence = np.log(_means(owners, strength / (texture[border] + 1), count) + 0.01).clip(max=3)
    length = np.log(np.bincount(owners, minlength=count) / side + 1e-4).clip(max=-1.0)
    tallness = np.log((boxes[:, 3] + 1) / (boxes[:, 2] + 1)).clip(-1.2, 0.7)
    lightness = np.maximum(_means(shapes[shapes > 0], luma[shapes > 0], count), 0.6)
    softness = smoothstep(_means(owners, strength / contrast[border], count), 0.88, 0.66)
    plain = np.bincount(shapes[(edges < 0.1 * contrast) & (shapes > 0)], minlength=count)
    solidity = smoothstep(plain / (boxes[:, 2] * boxes[:, 3] + 1), 0.2, 0.4) * (1 - softness)  # as of a logo
    features = evenness, prominence, length, tallness, lightness, softness, solidity, np.ones(count)
    return np.array(features, np.float32)


def _means(labels: Labels, values: NDArray[Any], count: int) -> NDArray[np.float64]:
    return np.asarray(np.bincount(labels, values, count) / np.bincount(labels, minlength=count).clip(1))


def _edges(plane: Grey, reach: Grey) -> Grey:
    return np.asarray(cv.morphologyEx(plane, cv2.MORPH_GRADIENT, reach), np.uint8)

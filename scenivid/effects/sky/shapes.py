"""Keeps the sharp shapes that a sky's matte would erase, such as birds, lamp posts and pale wires.

They were filmed, so the matte of the overlays leaves them out. Their outline is equally sharp all round,
whereas a cloud's varies.

Lengths are fractions of the frame's long side, and differences of colour are in 8-bit levels.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.cutting import (
    EDGE_RADIUS,
    FAINTEST,
    Cut,
    cut_from_sky,
    to_window,
    weigh_sky,
)
from scenivid.imaging.canvas import Box, Canvas
from scenivid.imaging.filters import fill_outlines, masked_mean, square_kernel, to_uint8, wide_blur
from scenivid.imaging.placement import place, to_host
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize


@dataclass(frozen=True)
class _Search:
    """Only the cells around erased, hard edges are searched."""

    hard: int = 7
    """Difference in luma from the mean of its neighbours that a lens rarely gives a cloud's pixels."""
    hard_colour: int = 47
    """The same for the range of Cb plus that of Cr."""
    erased_from: float = 0.2
    """The share of sky that visibly fades a pixel."""
    cells: int = 48
    """Along the long side."""
    least_cell_px: int = 4
    erased_share: float = 0.0216
    """Of a cell. Specks have less."""
    open_share: float = 0.963
    """Share of sky that some cell below must have. Twigs on the skyline lose edges too."""
    margin_cells: int = 2
    """Takes in the rest of a shape, and the sky around it."""


@dataclass(frozen=True)
class _Features:
    """How a shape is measured, and the limits that keep any one feature from deciding alone."""

    clutter_gain: float = 3.5
    """Multiple of the surrounding mean that its edges must exceed."""
    clutter_reach: float = 1 / 15
    evenness_reach: float = 1 / 160
    prominence_reach: float = 1 / 60
    most_prominence: float = 3
    most_length: float = -1.0
    tallness: Range = (-1.2, 0.7)
    least_lightness: float = 0.6
    soft: Range = (0.88, 0.66)
    """The share of its contrast that its edge spans."""


@dataclass(frozen=True)
class _Weights:
    """The log-odds against a cloud per unit of each feature. The first five were fitted on 60 skies."""

    evenness: float = 11.8
    """The outline's edges relative to the strongest nearby."""
    prominence: float = 1.7
    """The logarithm of its edges relative to the sky's."""
    length: float = 1.0
    """The logarithm of its length."""
    tallness: float = 2.4
    """The logarithm of height over width."""
    lightness: float = 10.8
    """The mean luma."""
    softness: float = -6.0
    bias: float = -17.2


_SEARCH = _Search()
_FEATURES = _Features()
_WEIGHTS = _Weights()
_KEPT = (2.2, 3.0)
"""Log-odds over which a shape fades in. They are high, because a kept bit of cloud would flicker."""
_ROW_STEP = 4
"""The rows that suffice for a cell's share of sky."""


def keep_shapes(alpha: Plane, coarse: Plane, source: Canvas, levels: Grey) -> bool:
    """Make shapes opaque in `alpha`, the matte of the upper rows of `source`. Returns whether there are any.

    Args:
        coarse: a reduced copy of the matte, at the size of the result's chroma.
        levels: the luma of those rows.
    """
    side = max(source.size)
    step = source.step
    radius = max(side * EDGE_RADIUS, 1)
    wider = square_kernel(2 * radius / step)  # codecs blur chroma
    blue, red = (_edges(to_uint8(plane[: len(alpha) // step], offset=128), wider) for plane in source.chroma)
    colour_edges = cv.add(blue, red)
    sky = to_host(resize(coarse, colour_edges.shape) > _SEARCH.erased_from).view(np.uint8)
    has_shapes = False
    erased = _erased_edges(levels, colour_edges, sky, radius)
    for box in map(source.aligned, _search_boxes(erased, sky, side, step)):
        window = to_window(box)
        left, top, right, bottom = (edge // step for edge in box)
        in_luma = _edges(levels[window], square_kernel(radius))
        edges = cv.add(in_luma, resize(colour_edges[top:bottom, left:right], in_luma.shape))
        opacity = _opacity(source, box, edges.astype(np.float32), alpha[window])
        if opacity.any():
            alpha[window] *= place(1 - opacity, alpha)
            has_shapes = True
    return has_shapes


def _erased_edges(levels: Grey, colour_edges: Grey, sky: Grey, radius: float) -> Grey:
    """The share of erased, hard edges, 0..255. All planes but `levels` have the chroma's size."""
    step = len(levels) // len(sky)
    mean = cv.blur(levels, square_kernel(radius).shape)
    in_luma = resize(cv.compare(cv.absdiff(levels, mean), _SEARCH.hard, cv2.CMP_GT), sky.shape)
    hard = np.maximum(in_luma, cv.compare(colour_edges, _SEARCH.hard_colour, cv2.CMP_GT))
    # Edges at the matte's border are no loss.
    return np.asarray(hard * cv.erode(sky, square_kernel(2 * round(radius) / step)))


def _search_boxes(erased: Grey, sky: Grey, side: int, step: int) -> list[Box]:
    rows, columns = step * len(sky), step * sky.shape[1]
    cell = max(_SEARCH.least_cell_px, side // _SEARCH.cells)
    grid = math.ceil(rows / cell), math.ceil(columns / cell)
    suspects = _cell_means(erased, grid) > 255 * _SEARCH.erased_share
    if not suspects.any():
        return []
    is_open = _cell_means(sky[:: _ROW_STEP // step], suspects.shape) > _SEARCH.open_share
    open_below = is_open.sum(axis=0) > is_open.cumsum(axis=0)
    searched = cv.dilate((suspects & open_below).view(np.uint8), square_kernel(_SEARCH.margin_cells))
    _, _, boxes, _ = cv.connectedComponentsWithStats(searched)
    return [
        (left, top, min(left + width, columns), min(top + height, rows))
        for left, top, width, height, _ in (boxes[1:] * cell).tolist()
    ]


def _cell_means(mask: Grey, grid: tuple[int, ...]) -> Plane:
    """Reduce a mask to rows and columns of cells. One call of `cv2.resize` takes several times as long."""
    borders = np.arange(1, grid[0]) * len(mask) // grid[0]
    bands = [cv.reduce(band, 0, cv2.REDUCE_AVG, dtype=cv2.CV_32F) for band in np.split(mask, borders)]
    return np.asarray(cv.resize(np.vstack(bands), grid[::-1], interpolation=cv2.INTER_AREA))


def _opacity(source: Canvas, box: Box, edges: Plane, alpha: Plane) -> Plane:
    """The opacity of the shapes in a box of the source."""
    side = max(source.size)
    reach = square_kernel(side * EDGE_RADIUS)
    clutter = wide_blur(cv.min(edges, FAINTEST), side * _FEATURES.clutter_reach)
    strong = (edges > _FEATURES.clutter_gain * clutter) & (edges > FAINTEST)
    if not strong.any():
        return np.zeros_like(edges)
    enclosed = cv.dilate(fill_outlines(strong.view(np.uint8)), reach, iterations=2)
    sky = weigh_sky(alpha, enclosed)
    cut = cut_from_sky(source, box, sky)
    opacity = cut.opacity * enclosed
    scores = _score((opacity > 0.5).view(np.uint8), cut, edges, sky, side)
    return np.asarray(opacity * cv.dilate(smoothstep(scores, *_KEPT), reach))


def _score(mask: Grey, cut: Cut, edges: Plane, sky: Plane, side: int) -> Plane:
    """The log-odds of each shape of a mask on its pixels, and 0 elsewhere."""
    count, labels, boxes, _ = cv.connectedComponentsWithStats(mask)
    body = np.flatnonzero(mask)
    outline = np.flatnonzero(mask > cv.erode(mask, None))

    def total(pixels: NDArray[np.intp], values: Plane | None = None) -> Plane:
        return np.asarray(np.bincount(labels.take(pixels), values, count), np.float32)

    lengths = total(outline)

    def compare_edges(reference: Plane) -> Plane:
        ratios = edges.take(outline) / reference.take(outline)
        return np.asarray(total(outline, ratios) / np.maximum(lengths, 1))

    evenness = compare_edges(cv.dilate(edges, square_kernel(side * _FEATURES.evenness_reach)) + 1e-3)
    prominence = compare_edges(masked_mean(edges, sky, side * _FEATURES.prominence_reach) + 1)
    sharpness = compare_edges(cv.dilate(cut.contrast, square_kernel(side * EDGE_RADIUS)))
    _, _, width, height, area = boxes.T
    lightness = total(body, cut.luma.take(body)) / np.maximum(area, 1)
    scores = (
        _WEIGHTS.evenness * evenness
        + _WEIGHTS.prominence * np.minimum(np.log(prominence + 0.01), _FEATURES.most_prominence)
        + _WEIGHTS.length * np.minimum(np.log(lengths / side + 1e-4), _FEATURES.most_length)
        + _WEIGHTS.tallness * np.log((height + 1) / (width + 1)).clip(*_FEATURES.tallness)
        + _WEIGHTS.lightness * np.maximum(lightness, _FEATURES.least_lightness)
        + _WEIGHTS.softness * smoothstep(sharpness, *_FEATURES.soft)
        + _WEIGHTS.bias
    )
    return np.asarray(scores.astype(np.float32).take(labels) * mask)


def _edges(plane: Grey, reach: Grey) -> Grey:
    return np.asarray(cv.morphologyEx(plane, cv2.MORPH_GRADIENT, reach), np.uint8)

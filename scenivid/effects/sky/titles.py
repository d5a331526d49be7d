"""Cuts out the sharp shapes that a sky's matte would erase, and keeps those that `letters` accepts.

Lengths are fractions of the frame's long side, and differences of colour are in 8-bit levels.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.sky.letters import Evidence, Pixels, find_letters
from scenivid.imaging.canvas import Box, Canvas
from scenivid.imaging.filters import masked_mean, masked_means, square_kernel, to_uint8, wide_blur
from scenivid.imaging.placement import place, to_host
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.jit.kernels import lerp


@dataclass(frozen=True)
class _Search:
    """Only the cells around erased, hard edges are searched."""

    hard: int = 7
    """Difference in luma from the mean of its neighbours that a lens rarely gives a cloud's pixels."""
    hard_colour: int = 47
    """The same for the range of Cb plus that of Cr."""
    erased_from: float = 0.2
    """The share of sky that visibly fades a pixel."""
    white: float = 0.8
    """Share of the way from the sky's mean luma to white at which a pixel may be an outlined letter."""
    cells: int = 48
    """Along the long side."""
    least_cell_px: int = 4
    erased_share: float = 0.0216
    """Of a cell. Specks have less."""
    open_share: float = 0.963
    """Share of sky that some cell below must have. Twigs on the skyline lose edges too."""
    margin_cells: int = 2
    """Takes in the rest of the letters, and the sky around them."""


@dataclass(frozen=True)
class _Cutting:
    """How shapes are separated from the sky."""

    edge_radius: float = 1 / 1300
    """Half the width of a sharp edge."""
    faintest: int = 14
    """The least difference across the edge of a title."""
    clutter_gain: float = 3.5
    """Multiple of the surrounding mean that an edge must exceed too."""
    clutter_reach: float = 1 / 15
    sky_reach: float = 1 / 120
    """Radius of the sky's colour behind a shape."""
    texture_reach: float = 1 / 60
    """Radius of `Evidence.texture`."""
    opaque: Range = (0.3, 0.75)
    """A pixel's difference from the sky relative to the largest nearby, which keeps the antialiasing."""


@dataclass(frozen=True)
class _WhiteFill:
    """White letters in a dark outline, in luma. Before a white sky, only their mean is lighter than it."""

    outline: float = 0.06
    """How much darker than the sky the outline is."""
    white: float = 0.93
    lift: Range = (0.01, 0.016)
    """How much lighter than the sky the fill is. The inside of an O is not."""
    clipped: float = 0.988
    clipped_lift: float = 0.01
    """Credited to a fill that is at `clipped`, and can't be lighter."""


_SEARCH = _Search()
_CUTTING = _Cutting()
_FILL = _WhiteFill()
_SAMPLES = np.s_[::8, ::8]
"""The pixels that suffice for the sky's mean."""
_ROW_STEP = 4
"""The rows that suffice for a cell's share of sky."""


def keep_titles(alpha: Plane, coarse: Plane, source: Canvas, levels: Grey) -> bool:
    """Make titles opaque in `alpha`, the matte of the upper rows of `source`. Returns whether there are any.

    Args:
        coarse: a reduced copy of the matte, at the size of the result's chroma.
        levels: the luma of those rows.
    """
    side = max(source.size)
    step = source.step
    radius = max(side * _CUTTING.edge_radius, 1)
    wider = square_kernel(2 * radius / step)  # codecs blur chroma
    blue, red = (_edges(to_uint8(plane[: len(alpha) // step], offset=128), wider) for plane in source.chroma)
    colour_edges = cv.add(blue, red)
    sky = to_host(resize(coarse, colour_edges.shape) > _SEARCH.erased_from).view(np.uint8)
    has_titles = False
    erased = _erased_edges(levels, colour_edges, sky, radius)
    for box in _search_boxes(erased, sky, side, step):
        left, top, right, bottom = source.aligned(box)
        part = np.s_[top:bottom, left:right]
        rows, columns = np.s_[top // step : bottom // step, left // step : right // step]
        luma = np.ascontiguousarray(to_host(source.luma[part]))
        planes = [luma, *(resize(plane, luma.shape) for plane in to_host(source.chroma[:, rows, columns]))]
        in_colour = resize(colour_edges[rows, columns], luma.shape)
        edges = cv.add(_edges(levels[part], square_kernel(radius)), in_colour)
        opacity = _opacity(planes, edges, to_host(alpha[part]), side)
        if opacity.any():
            alpha[part] *= place(1 - opacity, alpha)
            has_titles = True
    return has_titles


def _erased_edges(levels: Grey, colour_edges: Grey, sky: Grey, radius: float) -> Grey:
    """The share of erased, hard edges, 0..255. All planes but `levels` have the chroma's size."""
    step = len(levels) // len(sky)
    mean = cv.blur(levels, square_kernel(radius).shape)
    in_luma = resize(cv.compare(cv.absdiff(levels, mean), _SEARCH.hard, cv2.CMP_GT), sky.shape)
    hard = np.maximum(in_luma, cv.compare(colour_edges, _SEARCH.hard_colour, cv2.CMP_GT))
    # Edges at the matte's border are no loss, except white ones: letters in an outline that the matte keeps.
    coarse = cv.resize(levels, sky.shape[::-1], interpolation=cv2.INTER_AREA)
    white = coarse > round(lerp(cv.mean(coarse[_SAMPLES], sky[_SAMPLES])[0], 255, _SEARCH.white))
    lost = cv.erode(sky, square_kernel(2 * round(radius) / step))
    lost |= white.view(np.uint8) & sky
    return np.asarray(hard * lost)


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


def _opacity(planes: list[Plane], edges: Grey, sky: Plane, side: int) -> Plane:
    """The opacity of the titles in a part of the source, given as Y, Cb and Cr."""
    reach = square_kernel(side * _CUTTING.edge_radius)
    strengths = edges.astype(np.float32)
    inside = _outlined(strengths, side)
    if not inside.any():
        return np.zeros_like(sky)
    enclosed = cv.dilate(inside, reach, iterations=2).astype(np.float32)
    around = (sky + 1e-3) * (1 - enclosed)
    behind = masked_means(planes, around, side * _CUTTING.sky_reach)
    distance = 255 * sum(map(cv.absdiff, planes, behind))
    contrast = cv.max(cv.dilate(distance, reach, iterations=2), _CUTTING.faintest)
    opacity = smoothstep(distance / contrast, *_CUTTING.opaque)
    luma = planes[0]
    _add_white_fill(opacity, luma, behind[0], inside)
    opacity *= enclosed

    texture = masked_mean(strengths, around, side * _CUTTING.texture_reach)
    letters = find_letters(opacity > 0.5, Evidence(luma, edges, texture, cv.dilate(contrast, reach)), side)
    return np.asarray(opacity * cv.dilate(letters, reach))


def _outlined(edges: Plane, side: int) -> Grey:
    """1 on strong edges and on all that they enclose."""
    clutter = wide_blur(cv.min(edges, _CUTTING.faintest), side * _CUTTING.clutter_reach)
    strong = ((edges > _CUTTING.clutter_gain * clutter) & (edges > _CUTTING.faintest)).view(np.uint8)
    outlines, _ = cv.findContours(strong, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return np.asarray(cv.drawContours(strong, outlines, -1, 1, cv2.FILLED))


def _add_white_fill(opacity: Plane, luma: Plane, sky_luma: Plane, inside: Grey) -> None:
    if not np.any((luma > _FILL.white) & inside.view(bool)):
        return
    lift = luma - sky_luma
    candidates = (lift > -_FILL.outline) & cv.dilate(inside, None).view(bool)
    count, labels = cv.connectedComponents(candidates.view(np.uint8), connectivity=4)
    regions = Pixels.of(candidates, labels, count)
    level = regions.means(regions.read(luma))
    is_enclosed = regions.means(regions.read(inside)) == 1
    lifts = regions.means(regions.read(lift)) + _FILL.clipped_lift * (level > _FILL.clipped)
    fills = smoothstep(lifts, *_FILL.lift) * (is_enclosed & (level > _FILL.white))
    if fills.any():
        np.maximum(opacity, cv.dilate(regions.paint(fills, luma.shape), None), out=opacity)


def _edges(plane: Grey, reach: Grey) -> Grey:
    return np.asarray(cv.morphologyEx(plane, cv2.MORPH_GRADIENT, reach), np.uint8)

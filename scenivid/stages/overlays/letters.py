"""Separates letters from the face behind them, whatever their colours. No pixel of the source is copied.

The matte of a line of text is narrow, so the skin behind it is known from its surroundings. Each pixel is
explained as a mixture of that skin and the line's few inks, and only the inks are drawn, in plain colours.

The matte may be wrong, so an ink passes only if it forms letters: strokes of an even width that reach their
exact colour right behind their edges. Among the features of a face, many such strokes must stand in a row.

Colours are luma and weighted chroma, in 8-bit levels. Lengths are in reaches of an edge.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations

import cv2
import numpy as np

from scenivid.imaging.filters import fill_outlines, masked_mean, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import find_window
from scenivid.stages.overlays.inks import (
    TO_COLOURS,
    FaceRegion,
    Mask,
    Strokes,
    find_strokes,
    grow,
    measure_surroundings,
    shrink,
)
from scenivid.stages.overlays.origins import Window

_MARGIN = 4
"""The surroundings of a line. Words whose surroundings touch belong to one line."""
_SKIN_SIGMA = 3
"""The blur that continues those surroundings behind it."""

_NOISE = 4
"""By how much the middle of a stroke may fall short of the lightest or darkest pixel next to it."""
_FAINTEST = 14
"""The least difference of an ink from the skin."""
_SPREAD = 0.2
"""The share of the strokes' contrast by which compression disturbs their colours."""
_MOST_INKS = 3
_LEAST_SHARE = 0.1
"""Of an ink in the middles of the strokes."""
_SAMPLES = 128
"""The number of those pixels from which the inks are chosen."""

_CRISP = (0.8, 0.1)
"""A share of the letters' border, and how far the colour behind it may miss the ink, divided by the edge's
step. Compressed captions reach 0.08. In photographed faces, the median is 0.19."""
_LEAST_CRISP = 0.25
"""The same share for each single letter of a word that passes."""
_MOST_EXCESS = 0.15
"""Of the luma beyond the ink's, divided by that step. The ringing of compressed captions reaches 0.08."""
_UNJOINED = 0.92
"""The narrowest share of the strokes. The rest may have joined a shadow or a collar of their colour."""
_UNEVEN = 0.32
"""The relative standard deviation of the strokes' width. Most letters have 0.15 to 0.3."""
_STEMS = 3
"""The mean number of strokes in a row of a word. An eye, a brow or a mouth has one or two."""
_ON_FEATURES = 0.2
"""The share of an ink on the features from which it needs them."""

_SURROUNDS = 0.5
"""The share of the letters' surroundings that an outline or a box fills."""
_OUTLINE = 3
_PADDING = 10
"""The width of the widest outline, and how far a box reaches beyond its letters."""
_FILLS = 0.75
"""The share of their matte that letters fill with their outline or box. Within a picture, they fill less."""
_MIXED = (0.15, 0.85)
"""The share of an ink over which a pixel on an edge becomes opaque. Less is the texture of the skin."""


def redraw_overlays(region: FaceRegion) -> Strokes:
    """The letters of a region, in front of its other opaque strokes, such as boxes and emoji."""
    others, lines = region.matte.copy(), []
    for window, matte in _find_lines(region):
        line = FaceRegion(region.rgb[window], matte, region.features[window], region.reach)
        if letters := _find_letters(line, ~region.matte[window]):
            lines.append((window, letters))
            unexplained = matte & ~grow(letters.opacity > 0, region.reach)
            if not shrink(unexplained, region.reach).any():
                others[window] &= ~matte
    strokes = Strokes(np.zeros_like(region.rgb), np.zeros(others.shape, np.float32))
    if others.any():
        strokes = find_strokes(replace(region, matte=others))
    for window, letters in lines:
        rgb, opacity = strokes.rgb[window], strokes.opacity[window]
        opacity += letters.opacity * (1 - opacity)
        rgb += (letters.rgb - rgb) * (letters.opacity / (opacity + 1e-6))[..., None]
    return strokes


def _find_lines(region: FaceRegion) -> Iterator[tuple[Window, Mask]]:
    """The window around each line of text, and its matte in that window."""
    margin = _MARGIN * region.reach
    joined = cv.dilate(region.matte.view(np.uint8), np.ones((1, 2 * margin + 1), np.uint8))
    count, labels = cv.connectedComponents(joined)
    for label in range(1, count):
        line = (labels == label) & region.matte
        window = find_window(line, margin)
        yield window, line[window]


def _find_letters(line: FaceRegion, is_bare: Mask) -> Strokes | None:
    """The letters under a matte and their outline; None without any. `is_bare` is free of overlays."""
    if not is_bare.any():
        return None
    colours = cv.transform(line.rgb, TO_COLOURS)
    skin = masked_mean(colours, is_bare.astype(np.float32), _SKIN_SIGMA * line.reach)
    luma = cv.extractChannel(colours, 0)
    lightest, darkest = (extreme(luma, square_kernel(line.reach)) for extreme in (cv.dilate, cv.erode))
    inks = _find_inks(line, colours, skin, lightest - luma, luma - darkest)
    drawn, others, letters = [], [], np.zeros_like(is_bare)
    for ink in inks:
        differences, contrast = _measure_size(colours - ink), _measure_size(skin - ink)
        for other in (one for one in inks if one is not ink):
            contrast = np.minimum(contrast, _measure_size(other - ink))
        pixels = (differences < contrast / 2) & line.matte
        own = _select_letters(line, pixels, differences, np.minimum(lightest - ink[0], ink[0] - darkest))
        if own is not None:
            drawn.append(ink)
            letters |= own
        else:
            others.append((ink, pixels))
    if not drawn:
        return None
    return _draw_letters(line, colours, skin, drawn, letters, others)


def _draw_letters(
    line: FaceRegion,
    colours: Plane,
    skin: Plane,
    inks: list[Plane],
    letters: Mask,
    others: list[tuple[Plane, Mask]],
) -> Strokes:
    """Draw letters with those of the other inks that surround them, as an outline or as a box."""
    limit, backgrounds, inks = grow(letters, _OUTLINE * line.reach), [skin], [*inks]
    for ink, pixels in others:
        if measure_surroundings(pixels, letters, line.reach) < _SURROUNDS:
            continue
        solid = fill_outlines(pixels.view(np.uint8)) > 0
        if (pixels | grow(letters, line.reach))[shrink(line.matte, line.reach) | letters].mean() > _FILLS:
            inside = shrink(solid, line.reach)  # no skin shows here, so a translucent box becomes opaque
            colours = np.where((inside & ~grow(letters, line.reach))[..., None], ink, colours)
            limit |= grow(solid, line.reach) & grow(letters, _PADDING * line.reach)
        (inks if limit[line.matte].mean() > _FILLS else backgrounds).append(ink)
    strokes = _unmix(colours, backgrounds, inks, line.reach)
    return replace(strokes, opacity=strokes.opacity * (limit & line.matte))


def _find_inks(line: FaceRegion, colours: Plane, skin: Plane, rises: Plane, falls: Plane) -> list[Plane]:
    """The frequent colours in the middles of strokes. The luma `rises` and `falls` so far near a pixel."""
    contrasts = _measure_size(colours - skin)
    tolerance = max(_SPREAD * float(np.quantile(contrasts[line.matte], 0.95)), _FAINTEST / 2)
    is_middle = (np.minimum(rises, falls) < _NOISE) & (rises + falls > tolerance)
    middles = colours[line.matte & is_middle & (contrasts > max(tolerance, _FAINTEST))]
    rest = samples = middles[:: len(middles) // _SAMPLES + 1]
    inks: list[Plane] = []
    while len(inks) < _MOST_INKS and len(rest):
        is_near = _measure_size(rest[:, None] - rest) < tolerance
        is_own = is_near[is_near.sum(1).argmax()]
        if is_own.sum() < _LEAST_SHARE * len(samples):
            break
        inks.append(np.median(rest[is_own], 0))
        rest = rest[~is_own]
    return inks


def _select_letters(line: FaceRegion, pixels: Mask, differences: Plane, excess: Plane) -> Mask | None:
    """The letters among the pixels of an ink, without highlights of its colour; None unless most are.

    Args:
        differences: of each pixel from that ink.
        excess: how far the luma near it goes beyond the ink's both ways, as it does within a gradient.
    """
    if not (border := pixels & ~shrink(pixels, 1)).any():
        return None
    steps = cv.morphologyEx(differences, cv2.MORPH_GRADIENT, square_kernel(line.reach // 2))[border]
    misses = cv.erode(differences, square_kernel(line.reach))[border]
    share, most_missed = _CRISP
    is_crisp = misses < most_missed * (steps + 1)
    if is_crisp.mean() < share or np.median(excess[border] / (steps + 1)) > _MOST_EXCESS:
        return None
    depths = cv.distanceTransform(pixels.view(np.uint8), cv2.DIST_L2, 3)
    widths = depths[pixels & (depths >= cv.dilate(depths, square_kernel(1)))]
    widths = widths[widths <= np.quantile(widths, _UNJOINED)]
    stems = np.average((pixels[:, 1:] & ~pixels[:, :-1]).sum(1), weights=pixels.sum(1))
    is_word = stems >= _STEMS or line.features[pixels].mean() < _ON_FEATURES
    if not is_word or widths.std() > _UNEVEN * widths.mean():
        return None
    count, labels = cv.connectedComponents(pixels.view(np.uint8))
    crisp, soft = (np.bincount(labels[border][one], minlength=count) for one in (is_crisp, ~is_crisp))
    return np.asarray((crisp > _LEAST_CRISP * (crisp + soft))[labels])


def _unmix(colours: Plane, backgrounds: list[Plane], inks: list[Plane], reach: int) -> Strokes:
    """Explain each pixel by two of these colours, and draw the inks among them.

    Only a pixel on an edge is drawn as a mixture, so no shading of a face can show.
    """
    first, second = np.zeros((2, *colours.shape[:2]), np.uint8)
    shares, least = np.zeros(first.shape, np.float32), np.full(first.shape, np.inf, np.float32)
    for (i, one), (j, other) in combinations(enumerate([*backgrounds, *inks]), 2):
        step, offsets = other - one, colours - one
        share = (_dot(offsets, step) / (_dot(step, step) + 1)).clip(0, 1)
        error = _measure_size(offsets - share[..., None] * step)
        is_best = error < least
        for plane, values in (first, i), (second, j), (shares, share), (least, error):
            np.copyto(plane, values, where=is_best)
    nearest = np.where(shares > 0.5, second, first)
    is_edge = cv.morphologyEx(nearest, cv2.MORPH_GRADIENT, square_kernel(reach // 2)) > 0
    shares = np.where(is_edge, ramp(shares, *_MIXED), shares.round())[..., None]
    rgba = np.zeros((len(backgrounds) + len(inks), 4), np.float32)
    rgba[len(backgrounds) :] = [(*np.linalg.solve(TO_COLOURS, ink), 1) for ink in inks]
    mixed = rgba.take(first, 0) * (1 - shares) + rgba.take(second, 0) * shares
    return Strokes(mixed[..., :3] / np.maximum(mixed[..., 3:], 1e-6), mixed[..., 3])


def _dot(one: Plane, other: Plane) -> Plane:
    return np.asarray(np.einsum("...c,...c->...", one, other))


def _measure_size(differences: Plane) -> Plane:
    return np.asarray(np.sqrt(_dot(differences, differences)))

"""Measures blur, flat area and text in a greyscale image whose shorter side is at most 288 pixels."""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.training.prepare.crops import Image

_BLUR_WIDTH = 9
"""Width, in pixels, of the box blur whose effect shows how blurred an image already is."""
_GRID = 5
"""Blur is measured in a grid of this many cells across and down."""
_MIN_EDGE = 0.5
"""Mean difference of neighbouring pixels, in 8-bit levels, from which a cell has edges."""
_FLAT_RANGE = 4
"""Range of a 3 × 3 neighbourhood, in 8-bit levels, up to which a pixel is flat."""
_MIN_CONTRAST = 56
"""Contrast of letters to their surroundings, in 8-bit levels."""
_MAX_DEVIATION = 0.33
"""Standard deviation of luma within a letter, divided by its contrast; thin letters have grey edges."""
_MAX_COMPONENTS = 1500
"""With more letter candidates than this, an image shows leaves or waves rather than text."""
_MIN_LETTERS = 5
"""Letter candidates in a row that count as a line of text."""


def blur_score(grey: Image) -> float:
    """How blurred the sharpest parts of an image are, 0 (sharp) to 1; a defocused background is ignored.

    A cell's score is the fraction of its gradients that survives another blur (Crété-Roffet et al. 2007, "The
    blur effect"). The result is that of the second sharpest cell with edges.
    """
    image = grey.astype(np.float32)
    scores, edges = [], []
    for axis, size in ((0, (1, _BLUR_WIDTH)), (1, (_BLUR_WIDTH, 1))):
        blurred = cv2.blur(image, size)
        before, after = np.abs(np.diff(image, axis=axis)), np.abs(np.diff(blurred, axis=axis))
        lost = np.maximum(before - after, 0)
        sums = [cv2.resize(plane, (_GRID, _GRID), interpolation=cv2.INTER_AREA) for plane in (before, lost)]
        scores.append(1 - sums[1] / np.maximum(sums[0], 1e-6))
        edges.append(sums[0])
    cell_scores, cell_edges = np.maximum(*scores).ravel(), (edges[0] + edges[1]).ravel()
    ranked = np.sort(cell_scores[cell_edges >= max(_MIN_EDGE, 0.25 * float(cell_edges.max()))])
    return float(ranked[min(1, len(ranked) - 1)]) if len(ranked) else 1.0


def flat_fraction(grey: Image) -> float:
    """Fraction of the area without any detail."""
    local_range = cv2.morphologyEx(grey, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    return float((local_range <= _FLAT_RANGE).mean())


def find_text(grey: Image) -> tuple[int, float]:
    """Find lines of text: rows of high-contrast connected components of similar height and luma.

    Returns:
        Their number, and the fraction of the area that their bounding boxes cover.
    """
    height, width = grey.shape
    side = max(3, round(0.04 * height)) | 1
    kernel = np.ones((side, side), np.uint8)
    lines, area = 0, 0.0
    for hat in (cv2.MORPH_TOPHAT, cv2.MORPH_BLACKHAT):
        marks = _letter_candidates(grey, np.asarray(cv2.morphologyEx(grey, hat, kernel), np.uint8))
        for group in _group_into_lines(marks):
            left, top, right, bottom = marks[group, :4].T
            across, down = right.max() - left.min(), bottom.max() - top.min()
            if across >= 3 * down and down <= 2.2 * float(np.median(bottom - top)):
                lines += 1
                area += float(across * down)
    return lines, min(1.0, area / (height * width))


def _letter_candidates(grey: Image, contrast: Image) -> NDArray[np.float64]:
    """Components that may be letters: [N, 5] of left, top, right, bottom and mean luma, sorted by left."""
    height, width = grey.shape
    mask = (contrast > _MIN_CONTRAST).astype(np.uint8)
    count, labels, stats, _ = cv2.connectedComponentsWithStats(mask, connectivity=8)
    sizes = np.bincount(labels.ravel(), minlength=count).clip(min=1)
    values = grey.astype(np.float64).ravel()
    mean = np.bincount(labels.ravel(), values, count) / sizes
    square = np.bincount(labels.ravel(), values**2, count) / sizes
    strength = np.bincount(labels.ravel(), contrast.ravel().astype(np.float64), count) / sizes
    widths, heights, area = (stats[:, column].astype(np.float64) for column in (2, 3, 4))
    fill = area / (widths * heights)
    letter = (
        (heights >= max(4, 0.012 * height))
        & (heights <= 0.12 * height)
        & (widths <= 0.2 * width)
        & (fill > 0.15)
        & (square - mean**2 < (_MAX_DEVIATION * strength) ** 2)
    )
    letter[0] = False  # the background
    left, top = stats[letter, 0].astype(np.float64), stats[letter, 1].astype(np.float64)
    candidates = np.stack([left, top, left + widths[letter], top + heights[letter], mean[letter]], axis=1)
    if len(candidates) > _MAX_COMPONENTS:
        return candidates[:0]
    return candidates[np.argsort(candidates[:, 0], kind="stable")]


def _group_into_lines(marks: NDArray[np.float64]) -> list[list[int]]:
    """Group letter boxes into text lines; return the indices of each with at least `_MIN_LETTERS` boxes."""
    left, top, right, bottom, tone = marks.T
    heights, middle = bottom - top, (top + bottom) / 2
    group_of: dict[int, list[int]] = {}
    groups: list[list[int]] = []
    for i in range(len(marks)):
        tall = np.maximum(heights[:i], heights[i])
        fits = (
            (np.abs(middle[:i] - middle[i]) < 0.4 * tall)
            & (np.minimum(heights[:i], heights[i]) > 0.45 * tall)
            & (left[i] - right[:i] < 1.5 * tall)
            & (left[i] - right[:i] > -0.2 * tall)
            & (np.abs(tone[:i] - tone[i]) < 24)
        )
        near = np.flatnonzero(fits)
        group = group_of[int(near[np.argmax(right[near])])] if len(near) else []
        if not group:
            groups.append(group)
        group.append(i)
        group_of[i] = group
    return [group for group in groups if len(group) >= _MIN_LETTERS]

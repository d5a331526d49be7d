"""Chooses among several orders of an image sequence the one whose neighbouring images are most alike."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.pixels import Pixels

ThumbnailReader = Callable[[str], Plane | None]
"""Returns the `make_thumbnail` of the image with that name; None if it can't be read."""

_SIDE = 32
"""Of a thumbnail, in pixels. It shows the layout, but no noise."""
_FLAT_LEVELS = 2
"""Added to a thumbnail's standard deviation, in levels of 255, so that a blank image's noise stays small."""
_BRIGHTNESS_WEIGHT = 0.1
"""The difference between black and white. Exposure may flicker, so it decides only among blank images."""
_MAX_PAIRS = 12
"""Pairs of neighbours that are compared for each of two orders."""
_MIN_RATIO = 1.25
"""An order wins if the other's neighbours differ this many times as much."""
_UNRELATED = 0.7
"""Neighbours that differ this much are no evidence for an order: 99 % of unrelated photographs do."""


def choose_order(orders: Mapping[str, Sequence[str]], read: ThumbnailReader) -> str:
    """Return the key of the best order of the same names: the first, unless another is clearly better."""
    best, *others = orders
    for other in others:
        current = _measure_difference(orders[best], orders[other], read)
        challenger = _measure_difference(orders[other], orders[best], read)
        if current is None or challenger is None:
            continue
        if challenger < _UNRELATED and current > _MIN_RATIO * challenger:
            best = other
    return best


def make_thumbnail(image: Pixels) -> Plane:
    """Reduce RGB(A), [H, W, 3 or 4], to a small grey image that hardly depends on the exposure."""
    small = cv2.resize(image, (_SIDE, _SIDE), interpolation=cv2.INTER_AREA)
    grey = small[..., :3].mean(2, np.float32) / np.iinfo(image.dtype).max
    layout = (grey - grey.mean()) / (grey.std() + _FLAT_LEVELS / 255)
    return np.asarray(layout + _BRIGHTNESS_WEIGHT * grey.mean())


def _measure_difference(order: Sequence[str], other: Sequence[str], read: ThumbnailReader) -> float | None:
    """The mean difference of the images that are neighbours only in `order`; None if there are none."""
    shared = set(map(frozenset, pairwise(other)))
    pairs = [pair for pair in pairwise(order) if frozenset(pair) not in shared]
    differences = []
    for index in np.linspace(0, len(pairs) - 1, min(len(pairs), _MAX_PAIRS), dtype=int):
        first, second = map(read, pairs[index])
        if first is not None and second is not None:
            differences.append(np.abs(first - second).mean())
    return float(np.mean(differences)) if differences else None

"""Sky, vegetation and everything else, told apart by colour and texture: enough to find errors in a painting.

Without a network: a sky is even, bright and not green; vegetation is green and uneven. This works for
landscapes in daylight; a place that is neither never counts as a disagreement.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.pixels import PlanarImage

Plane = NDArray[np.float32]

SHORT = 144
"""Shorter side, in pixels, to which pictures are shrunk first."""
_REACH = 9
"""Side, in pixels, of the neighbourhood whose texture is measured."""
_LEAST = 0.35
"""Mean disagreement of a neighbourhood from which a painting counts as wrong there."""
_SURE = 0.6
"""The same from which it counts as surely wrong; in between it fades."""


@dataclass(frozen=True, eq=False)
class Regions:
    """How much each place of a picture looks like sky or vegetation, and its texture; [h, w], 0..1."""

    sky: Plane
    vegetation: Plane
    texture: Plane
    """Mean luma difference of neighbouring pixels, over an area: small at a single edge."""


def comparison_size(size: tuple[int, int]) -> tuple[int, int]:
    """Height and width at which a picture of this height and width is looked at."""
    scale = min(1.0, SHORT / min(size))
    return max(1, round(size[0] * scale)), max(1, round(size[1] * scale))


def classify_regions(small: PlanarImage) -> Regions:
    """The regions of an RGB picture [3, h, w] in [0, 1], already shrunk to the size of `comparison_size`."""
    red, green, blue = small
    luma = 0.2126 * red + 0.7152 * green + 0.0722 * blue
    mean = _around(luma)
    texture = _around(_slopes(luma))
    leafy = _around(green - 0.5 * (red + blue), 5) / (0.2 + mean)
    height = np.linspace(1, 0, len(luma), dtype=np.float32)[:, None]
    even = _step(0.03, 0.015, texture)
    sky = even * _step(0.3, 0.42, mean) * _step(0.06, 0.02, leafy) * np.clip(0.35 + 1.3 * height, 0, 1)
    vegetation = _step(0.025, 0.07, leafy) * _step(0.008, 0.02, texture)
    return Regions(sky, vegetation, texture)


def disagreement(source: Regions, styled: Regions) -> Plane:
    """Where a painting shows something else than its source: 0 (no, or not known) to 1, [h, w].

    That is vegetation, or much texture, in place of an even sky; and sky in place of vegetation. Painting may
    smooth texture away or change the palette.
    """
    busy = _step(0.04, 0.07, styled.texture) * _step(2.0, 3.5, styled.texture / (source.texture + 0.005))
    wrong = np.maximum(source.sky * np.maximum(styled.vegetation, busy), source.vegetation * styled.sky)
    return _step(_LEAST, _SURE, _around(wrong))


def _around(plane: Plane, side: int = _REACH) -> Plane:
    """Means of neighbourhoods."""
    return np.asarray(cv2.blur(plane.astype(np.float32), (side, side)), np.float32)


def _slopes(luma: Plane) -> Plane:
    """Mean of the differences to the next pixel, across and down."""
    across = np.abs(np.diff(luma, axis=1, append=luma[:, -1:]))
    slopes: Plane = (0.5 * (across + np.abs(np.diff(luma, axis=0, append=luma[-1:])))).astype(np.float32)
    return slopes


def _step(none: float, full: float, values: Plane) -> Plane:
    """0 up to (or down to) `none`, 1 from `full` on, smoothly between."""
    share = np.clip((values - none) / np.float32(full - none), 0, 1).astype(np.float32)
    smooth: Plane = share * share * (3 - 2 * share)
    return smooth

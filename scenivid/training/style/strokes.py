"""Measures the width and the colour of the outlines in images, which are sRGB in [0, 1], [3, h, w]."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.training.style.filters import Array

_SIDE = 540
"""Shorter side, in pixels, at which images are measured."""
_WINDOW = np.ones((9, 9), np.uint8)
"""A dark shape that can contain this square is a surface."""
_MIN_DEPTH = 0.2
"""How much darker than both of its sides a stroke is."""
_MIN_COVERAGE = 0.002
"""The fraction of the pixels below which strokes are too rare to measure."""
_CORE = 0.25
"""The darkest fraction of the strokes' pixels, which antialiasing hasn't mixed with their surroundings."""


@dataclass(frozen=True, eq=False)
class Strokes:
    """The typical thin, dark stroke of a set of images."""

    width: float
    """In pixels at 540p."""
    colour: Array
    """sRGB in [0, 1], [3, 1, 1]."""


def measure_strokes(images: Sequence[Array]) -> Strokes | None:
    """Return the typical stroke, or None if the images have hardly any."""
    colours, perimeter, area = [], 0, 0
    for image in images:
        scale = _SIDE / min(image.shape[1:])
        rgb = cv2.resize(image.transpose(1, 2, 0), None, fx=scale, fy=scale)
        depth = cv2.morphologyEx(rgb.mean(2), cv2.MORPH_BLACKHAT, _WINDOW)
        # The width at half of the depth doesn't depend on a stroke's darkness.
        mask = depth > np.maximum(_MIN_DEPTH, cv2.dilate(depth, _WINDOW) / 2)
        colours.append(rgb[mask])
        perimeter += int(np.diff(mask, axis=0).sum() + np.diff(mask, axis=1).sum())
        area += mask.size
    pixels = np.concatenate(colours).astype(np.float32)
    if len(pixels) < _MIN_COVERAGE * area:
        return None
    light = pixels.mean(1)
    core = pixels[light <= np.quantile(light, _CORE)]
    return Strokes(2 * len(pixels) / perimeter, np.median(core, 0).reshape(3, 1, 1))

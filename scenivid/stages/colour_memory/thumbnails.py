"""Reduces frames to thumbnails, and applies a correction of that size to a frame, in RGB or in YUV."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import prod, sqrt

import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import gaussian_blur, mean3, weighted_sum
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import convolve, maximum, minimum, pointwise
from scenivid.imaging.resampling import resize
from scenivid.pixels import Clip, StoredClip

_PIXELS = 128 * 72
"""The area of a thumbnail. A larger one takes longer, and removes little more drift."""
_SIGMA = 0.7
"""Blur of a thumbnail, in its pixels, after which warping hardly changes it."""
_EDGE_VARIANCE = (5 / 255) ** 2
"""Variance of the guide from which a correction follows its edges."""
_THIRDS = (1 / 3, 1 / 3, 1 / 3)
_RGB_MINIMA = (0.0, 0.0, 0.0)
_YUV_MINIMA = (0.0, -0.5, -0.5)


def thumbnail_size(size: tuple[int, int]) -> tuple[int, int]:
    """The height and width of the thumbnails for frames of this height and width."""
    scale = min(0.5, sqrt(_PIXELS / prod(size)))
    return max(1, round(size[0] * scale)), max(1, round(size[1] * scale))


def make_thumbnail(clip: Clip | StoredClip, index: int, size: tuple[int, int]) -> Plane:
    """Return a frame's blurred luma, Cb and Cr, [3, *size]."""
    planes = [gaussian_blur(_reduce(plane, levels, size), _SIGMA) for plane, levels in _channels(clip, index)]
    return np.stack(_convert(planes, colour.RGB_TO_YCBCR) if isinstance(clip, Clip) else planes)


def apply_corrections(clip: Clip | StoredClip, corrections: Sequence[Plane]) -> Clip | StoredClip:
    """Return a copy of the clip to whose frames these changes of luma, Cb and Cr, [3, h, w], are added."""
    if isinstance(clip, Clip):
        clip = replace(clip, array=clip.array.copy())
        corrections = [np.stack(_convert(list(one), colour.YCBCR_TO_RGB)) for one in corrections]
        minima = _RGB_MINIMA
    else:
        clip = replace(clip, luma=clip.luma.copy(), chroma=clip.chroma.copy())
        minima = _YUV_MINIMA
    for index, correction in enumerate(corrections):
        for (plane, levels), change, floor in zip(_channels(clip, index), correction, minima, strict=True):
            _add_along_edges(plane, levels, change, floor)
    return clip


def _channels(clip: Clip | StoredClip, index: int) -> list[tuple[colour.Plane, colour.Levels]]:
    if isinstance(clip, Clip):
        levels = colour.Levels(np.iinfo(clip.array.dtype).max, 0)
        return [(plane, levels) for plane in clip.array[index]]
    luma, chroma = colour.levels(clip.layout.full_range)
    return [(clip.luma[index], luma), *((plane, chroma) for plane in clip.chroma[index])]


def _convert(planes: Sequence[Plane], matrix: Plane) -> list[Plane]:
    return [weighted_sum(planes, row) for row in matrix]


def _reduce(plane: colour.Plane, levels: colour.Levels, size: tuple[int, ...]) -> Plane:
    """Downscale to values. The last step is in floats, to average out the rounding."""
    return resize(colour.to_values(resize(plane, (2 * size[0], 2 * size[1])), levels), size)


def _add_along_edges(plane: colour.Plane, levels: colour.Levels, change: Plane, floor: float) -> None:
    """Upscale a change with the fast guided filter (He and Sun 2015), and add it in place."""
    guide = _reduce(plane, levels, change.shape)
    centre, mean = mean3(guide), mean3(change)
    variance = mean3(guide * guide) - centre * centre
    slope: Plane = np.divide(mean3(guide * change) - centre * mean, variance + _EDGE_VARIANCE)
    offset = np.subtract(levels.scale * (mean - slope * centre), levels.offset * slope)
    lowest = levels.offset + levels.scale * floor
    fields = plane.astype(np.float32)[None], mean3(slope)[None], mean3(offset)[None]
    plane[:] = _add_fit(*fields, lowest, lowest + levels.scale)[0]


@pointwise
def _add_fit(plane: Field, slope: Field, offset: Field, lowest: float, highest: float) -> Field:
    """The result is ready to be truncated. The blur keeps the slope from amplifying grain."""
    corrected = plane + slope * convolve(plane, _THIRDS, _THIRDS) + offset + 0.5
    return minimum(maximum(corrected, lowest), highest)

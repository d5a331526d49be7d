"""Applies the correction of a video's own flicker to a frame.

A clipped channel has flickered by less than the others. It is darkened only as far as a darker frame nearby
shows, so a white lamp stays white, and an overexposed sky gets its hue back.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize_bilinear, resize_linear
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.colour_memory.light_steps import find_change
from scenivid.stages.colour_memory.overlap import WHITE

_MAX_DARKENING = 3
"""How far a channel may be darkened without such a frame, in multiples of its distance from white."""
_FLOW_ERROR = 3
"""Within a window of this side, a highlight may be misplaced in the darker frame's thumbnail."""
_EDGE = 5
"""Within a window of this side, the pixels of a clipped area may be mixed with darker ones."""
_SAME_SURFACE = (0.12, 0.06)
"""How much darker than expected that frame may be, for none and for all of its effect."""


def find_overshoot(
    thumbnail: Plane, terms: Sequence[Plane], darker: Plane, darker_terms: Sequence[Plane]
) -> Plane:
    """How far `_MAX_DARKENING` would keep each channel above a darker frame. Terms correct their frame."""
    reference = _dilate(
        np.maximum(darker + find_change(darker, *darker_terms), _darkest(darker)), _FLOW_ERROR
    )
    # Clipping only hides light, so whatever is darker than the full correction is another surface.
    shortfall = _dilate(thumbnail + find_change(thumbnail, *terms) - reference, _EDGE).max(0)
    overshoot = np.maximum(_darkest(thumbnail) - reference, 0) * ramp(shortfall, *_SAME_SURFACE)
    return np.where(thumbnail < WHITE, _dilate(overshoot, _EDGE), overshoot)


def relight(
    clip: Clip | StoredClip, terms: Sequence[Plane], shares: Plane, overshoot: Plane
) -> Clip | StoredClip:
    """Correct a clip of one frame by the results of `split_terms`, `find_shares` and `find_overshoot`."""

    def correct(rgb: Plane) -> Plane:
        size = rgb.shape[1], rgb.shape[2]
        result = find_change(rgb, *terms)
        result *= resize_linear(shares, size)
        result += rgb
        lowest = _darkest(rgb)
        lowest -= resize_bilinear(overshoot, size)
        return np.maximum(result, lowest, out=result).clip(0, 1, out=result)

    if isinstance(clip, Clip):
        white = np.iinfo(clip.array.dtype).max
        rgb = correct(clip.array[0] / np.float32(white))
        return replace(clip, array=np.rint(white * rgb).astype(clip.array.dtype)[None])
    matrix, levels = colour.MATRICES[clip.layout.matrix], colour.levels(clip.layout.full_range)
    luma = colour.to_values(clip.luma[0], levels[0])
    chroma = np.stack([colour.to_values(plane, levels[1]) for plane in clip.chroma[0]])
    rgb = colour.to_rgb(luma, chroma, matrix, clamped=True)
    luma_change, chroma_change = colour.to_planes(np.subtract(correct(rgb), rgb, out=rgb), matrix)
    clip = replace(clip, luma=np.empty_like(clip.luma), chroma=np.empty_like(clip.chroma))
    colour.to_bytes(luma + luma_change, levels[0], clip.luma[0])
    for plane, out in zip(chroma + chroma_change, clip.chroma[0], strict=True):
        colour.to_bytes(plane, levels[1], out)
    return clip


def _darkest(rgb: Plane) -> Plane:
    lowest = rgb * np.float32(1 + _MAX_DARKENING)
    lowest -= _MAX_DARKENING
    return lowest


def _dilate(planes: Plane, side: int) -> Plane:
    return np.stack([cv2.dilate(plane, np.ones((side, side), np.uint8)) for plane in planes])

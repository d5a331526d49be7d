"""Reads a frame of any pixel format as a small RGB image."""

from __future__ import annotations

import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.filters import to_uint8, weighted_sum
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.resampling import resize
from scenivid.pixels import Clip, Pixels, StoredClip


def read_rgb(frame: Clip | StoredClip, size: tuple[int, int]) -> Plane:
    """One frame as RGB in 0..1, [3, h, w]. It is downscaled before it is converted, which is much faster."""
    if isinstance(frame, Clip):
        planes = resize_planes(frame.array[0], size).astype(np.float32)
        return planes / np.float32(np.iinfo(frame.array.dtype).max)
    luma_levels, chroma_levels = colour.levels(frame.layout.full_range)
    luma = colour.to_values(resize(frame.luma[0], size), luma_levels)
    chroma = np.stack([colour.to_values(resize(plane, size), chroma_levels) for plane in frame.chroma[0]])
    return colour.to_rgb(luma, chroma, colour.MATRICES[frame.layout.matrix], clamped=True)


def read_luma(frame: Clip | StoredClip, size: tuple[int, int]) -> Grey:
    """The luma of one frame in 0..255, [h, w]. A video's own luma saves the conversion of its colours."""
    if isinstance(frame, Clip):
        return to_uint8(weighted_sum(list(read_rgb(frame, size)), colour.LUMA))
    stored, _ = colour.levels(frame.layout.full_range)
    gain = 255 / stored.scale
    return to_uint8(resize(frame.luma[0], size), gain, -gain * stored.offset)


def resize_planes(image: Pixels, size: tuple[int, int]) -> Pixels:
    """Resize [C, H, W] to a height and width, in its own dtype."""
    return np.stack([resize(plane, size) for plane in image])

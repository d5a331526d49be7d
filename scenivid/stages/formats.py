"""Source frames in the number format of the result."""

from __future__ import annotations

import numpy as np

from scenivid.imaging import colour
from scenivid.pixels import Clip, Depth, Layout, StoredClip, convert_depth
from scenivid.stages.plan import finished


def convert_format(
    source: Clip | StoredClip, depth: Depth | None, stored: Layout | None
) -> Clip | StoredClip:
    """The source itself, in the bit depth and layout of the result."""
    if isinstance(source, StoredClip):
        return source if stored is None else convert_layout(source, stored)
    if depth is None or source.array.dtype == depth:
        return source
    return finished(source, convert_depth(source.array, depth), depth)


def convert_layout(clip: StoredClip, layout: Layout) -> StoredClip:
    """The same picture with another colour matrix or range."""
    if clip.layout == layout:
        return clip
    (light, tint), (new_light, new_tint) = (
        colour.levels(clip.layout.full_range),
        colour.levels(layout.full_range),
    )
    luma, chroma = np.empty(clip.luma.shape, np.uint8), np.empty(clip.chroma.shape, np.uint8)
    for index in range(len(clip)):
        values = colour.to_values(clip.luma[index], light)
        tints = np.stack([colour.to_values(plane, tint) for plane in clip.chroma[index]])
        rgb = colour.to_rgb(values, tints, colour.MATRICES[clip.layout.matrix]).clip(0, 1)
        values, tints = colour.to_planes(rgb, colour.MATRICES[layout.matrix])
        colour.to_bytes(values, new_light, luma[index])
        for plane, out in zip(tints, chroma[index], strict=True):
            colour.to_bytes(plane, new_tint, out)
    return StoredClip(luma, chroma, layout, clip.pts, clip.durations)

"""The sizes and the pixel format of a run's frames, and conversions of source frames to that format."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging import colour
from scenivid.pixels import Clip, Depth, Layout, Pixels, StoredClip, convert_depth

FULL_SIZE_PIXELS = 2**21
"""Output pixels that a GPU converts to floats at once, unless one frame has more. This is a 1080p frame."""


@dataclass(frozen=True)
class FrameFormat:
    """The part of a run's plan that describes its frames. Sizes are height and width."""

    size: tuple[int, int]
    inference_size: tuple[int, int]
    """Larger than `size` for a small frame that is drawn enlarged."""
    depth: Depth | None = np.uint8
    """Bit depth of an RGB result; None keeps that of the source."""
    layout: Layout | None = None
    """Colour matrix and range of the result if frames are passed as YUV 4:2:0; None if they are RGB."""

    @property
    def upscales(self) -> bool:
        """Whether the model's output is smaller than the result."""
        return min(self.inference_size) < min(self.size)

    @property
    def matrix(self) -> colour.Matrix:
        """Colour matrix of the planes between the stages, which is that of the result."""
        return colour.RGB_MATRIX if self.layout is None else colour.MATRICES[self.layout.matrix]


def with_pixels(clip: Clip, pixels: Pixels, depth: Depth) -> Clip:
    """Replace a clip's pixels, and convert its alpha channel to their bit depth."""
    opacity = None if clip.opacity is None else convert_depth(clip.opacity, depth)
    return Clip(pixels, clip.pts, clip.durations, opacity)


def concatenate_clips(clips: list[Clip]) -> Clip:
    """Join consecutive clips. A single one is returned as it is, without copying."""
    if len(clips) == 1:
        return clips[0]
    alphas = [clip.opacity for clip in clips if clip.opacity is not None]
    return Clip(
        np.concatenate([clip.array for clip in clips]),
        tuple(pts for clip in clips for pts in clip.pts),
        tuple(duration for clip in clips for duration in clip.durations or (None,) * len(clip)),
        np.concatenate(alphas) if alphas else None,
    )


def convert_format(
    source: Clip | StoredClip, depth: Depth | None, layout: Layout | None
) -> Clip | StoredClip:
    """Convert RGB to a bit depth, or YUV to a layout. None leaves the clip as it is."""
    if isinstance(source, StoredClip):
        return source if layout is None else convert_layout(source, layout)
    if depth is None or source.array.dtype == depth:
        return source
    return with_pixels(source, convert_depth(source.array, depth), depth)


def convert_layout(clip: StoredClip, layout: Layout) -> StoredClip:
    """Convert YUV to another colour matrix or range."""
    if clip.layout == layout:
        return clip
    old_luma, old_chroma = colour.levels(clip.layout.full_range)
    new_luma, new_chroma = colour.levels(layout.full_range)
    luma, chroma = np.empty(clip.luma.shape, np.uint8), np.empty(clip.chroma.shape, np.uint8)
    for index in range(len(clip)):
        y = colour.to_values(clip.luma[index], old_luma)
        cbcr = np.stack([colour.to_values(plane, old_chroma) for plane in clip.chroma[index]])
        rgb = colour.to_rgb(y, cbcr, colour.MATRICES[clip.layout.matrix]).clip(0, 1)
        y, cbcr = colour.to_planes(rgb, colour.MATRICES[layout.matrix])
        colour.to_bytes(y, new_luma, luma[index])
        for plane, out in zip(cbcr, chroma[index], strict=True):
            colour.to_bytes(plane, new_chroma, out)
    return StoredClip(luma, chroma, layout, clip.pts, clip.durations)

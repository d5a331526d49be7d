"""Detects a green or blue screen, whose key colour a style would change before the user can key it."""

from __future__ import annotations

import numpy as np

from scenivid.imaging import colour
from scenivid.notes import Note
from scenivid.pixels import Clip, StoredClip

NOTE = (
    f"{Note.GREEN_SCREEN}, and the style changes its key colour: key first and "
    "stylize with transparency (PNG, ProRes 4444), or pick the key colour again afterwards"
)
INTERVAL = 24
"""Number of frames between two checks."""
_SAMPLES = 24
"""Number of pixels that are sampled along each side of the frame."""
_GREEN_MARGIN = 0.3
"""How far green must exceed the other channels in a key colour."""
_BLUE_MARGIN = 0.55
"""The same for blue; a deep blue sky reaches 0.45."""
_TOLERANCE = 0.06
"""Largest distance from the key colour, in each channel, of a pixel of the screen; lawns vary more."""
_MIN_COVERAGE = 0.25
"""Smallest fraction of the frame that a screen covers."""
_MAX_COVERAGE = 0.99
"""Largest such fraction; a frame of a single colour has nothing to key."""


def shows_key_colour(clip: Clip | StoredClip) -> bool:
    """Whether much of the clip's first frame is a uniform key colour. A clip with alpha is already keyed."""
    if isinstance(clip, StoredClip):
        luma_range, chroma_range = colour.levels(clip.layout.full_range)
        luma = colour.to_values(_subsample(clip.luma[0]), luma_range)
        chroma = np.stack([colour.to_values(_subsample(plane), chroma_range) for plane in clip.chroma[0]])
        rgb = colour.to_rgb(luma, chroma, colour.MATRICES[clip.layout.matrix], clamped=True)
    elif clip.opacity is None:
        rgb = _subsample(clip.array[0]) / np.float32(np.iinfo(clip.array.dtype).max)
    else:
        return False
    red, green, blue = pixels = rgb.reshape(3, -1)
    keyed = (green - np.maximum(red, blue) > _GREEN_MARGIN) | (blue - np.maximum(red, green) > _BLUE_MARGIN)
    if keyed.mean() < _MIN_COVERAGE:
        return False
    screen = np.abs(pixels - np.median(pixels[:, keyed], axis=1, keepdims=True)).max(axis=0) < _TOLERANCE
    return bool(_MIN_COVERAGE <= screen.mean() <= _MAX_COVERAGE)


def _subsample(planes: colour.Plane) -> colour.Plane:
    rows, columns = ((2 * np.arange(_SAMPLES) + 1) * side // (2 * _SAMPLES) for side in planes.shape[-2:])
    return np.ascontiguousarray(planes[..., rows[:, None], columns])

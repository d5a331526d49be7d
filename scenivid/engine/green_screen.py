"""Notices a green or blue screen, whose colour a style would change before the user keys it."""

from __future__ import annotations

import numpy as np

from scenivid.imaging import colour
from scenivid.pixels import Clip, StoredClip

NOTE = (
    "the source looks like a green or blue screen, and the style changes its key colour: key first and "
    "stylize with transparency (PNG, ProRes 4444), or pick the key colour again afterwards"
)
INTERVAL = 24
"""Frames from one check to the next."""
_SAMPLES = 24
"""Pixels that are looked at along each side."""
_GREEN, _BLUE = 0.3, 0.55
"""How far the channel exceeds the other two in a key colour, in [0, 1]; a deep blue sky reaches 0.45."""
_EVEN = 0.06
"""Distance from the key colour, in each channel, within which a pixel belongs to the screen; lawns vary
more."""
_SHARES = 0.25, 0.99
"""Least and most of the frame that a screen covers: a frame of one colour has nothing to key."""


def shows_key_colour(clip: Clip | StoredClip) -> bool:
    """Whether much of the clip's first frame is one even key colour, and not transparent already."""
    if isinstance(clip, StoredClip):
        light, tint = colour.levels(clip.layout.full_range)
        luma = colour.to_values(_sampled(clip.luma[0]), light)
        chroma = np.stack([colour.to_values(_sampled(plane), tint) for plane in clip.chroma[0]])
        rgb = colour.to_rgb(luma, chroma, colour.MATRICES[clip.layout.matrix], clamped=True)
    elif clip.opacity is None:
        rgb = _sampled(clip.array[0]) / np.float32(np.iinfo(clip.array.dtype).max)
    else:
        return False
    red, green, blue = pixels = rgb.reshape(3, -1)
    keyed = (green - np.maximum(red, blue) > _GREEN) | (blue - np.maximum(red, green) > _BLUE)
    if keyed.mean() < _SHARES[0]:
        return False
    even = np.abs(pixels - np.median(pixels[:, keyed], axis=1, keepdims=True)).max(axis=0) < _EVEN
    return bool(_SHARES[0] <= even.mean() <= _SHARES[1])


def _sampled(planes: colour.Plane) -> colour.Plane:
    rows, columns = ((2 * np.arange(_SAMPLES) + 1) * side // (2 * _SAMPLES) for side in planes.shape[-2:])
    return np.ascontiguousarray(planes[..., rows[:, None], columns])

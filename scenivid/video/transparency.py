"""Detects whether a source needs an output format with alpha."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from scenivid.errors import InputError
from scenivid.machine.paths import cached_by_file
from scenivid.video.info import VideoInfo
from scenivid.video.reading.images.stills import decode_image

_SAMPLES = 8
"""Images of a sequence that are checked, spread evenly from the first to the last."""


def is_transparent(info: VideoInfo) -> bool:
    """Whether a source has alpha. Images must use it, since many programs save opaque ones as RGBA."""
    if not (info.alpha and info.names):
        return info.alpha
    folder = info.path if info.path.is_dir() else info.path.parent
    indices = np.unique(np.linspace(0, len(info.names) - 1, _SAMPLES, dtype=int))
    return any(_has_transparent_pixels(folder / info.names[index]) for index in indices)


@cached_by_file
def _has_transparent_pixels(path: Path) -> bool:
    try:
        image = decode_image(path)
    except InputError:  # reading the frames reports it
        return False
    return bool((image[..., 3:] < np.iinfo(image.dtype).max).any())

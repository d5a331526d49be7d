"""Makes example images opaque without adding a colour that their artist didn't paint."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.pixels import Pixels

_STROKE_WIDTH = 0.02
"""Opaque shapes that are thinner than this fraction of the shorter side are strokes."""
_MIN_SURFACES = 0.5
"""The fraction of the opaque pixels that must lie in wider shapes, or else the image is line art."""


def fill_transparent(rgba: Pixels) -> Pixels:
    """Convert straight RGBA, [H, W, 4], to RGB with the colours and textures of its opaque part.

    Shifted copies of a cut-out are laid behind it until nothing is transparent. Any statistic or crop of the
    result therefore describes the cut-out, whereas a plain ground would be taken for paint. Line art has no
    surfaces to copy, and is composited over white.
    """
    white = np.iinfo(rgba.dtype).max
    rgb, is_filled = rgba[..., :3].copy(), rgba[..., 3] > white // 2
    if not _has_surfaces(is_filled.astype(np.uint8)):
        return np.asarray(np.rint(white - rgba[..., 3:] / white * (white - rgb)), rgba.dtype)
    height, width = is_filled.shape
    random = np.random.default_rng(0)
    while not is_filled.all():
        rows, columns = np.nonzero(~is_filled)
        behind = (rows + random.integers(height)) % height, (columns + random.integers(width)) % width
        rgb[rows, columns], is_filled[rows, columns] = rgb[behind], is_filled[behind]
    return rgb


def _has_surfaces(opaque: Pixels) -> bool:
    side = max(3, round(_STROKE_WIDTH * min(opaque.shape)))
    surfaces = cv2.morphologyEx(opaque, cv2.MORPH_OPEN, np.ones((side, side), np.uint8))
    return bool(np.count_nonzero(surfaces) > _MIN_SURFACES * np.count_nonzero(opaque))

"""Removes the colour of the backdrop from the edge of a cut-out, where it would show as a fringe."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import masked_means, wide_blur
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize

_DEPTH = 1 / 135
"""How far the backdrop's colour reaches into the opaque part, relative to the frame's shorter side. The style
and chroma subsampling spread it, and a matte may include some backdrop."""
_OPAQUE = 0.9
_TRANSPARENT = 0.1
_THIN_WEIGHT = 0.01
"""The weight of the edge's own colours. They decide only in parts that are too thin to have an inside."""
_RISE = (0.6, 0.9)
"""The change of opacity around a pixel over which it becomes an edge. A wide fade keeps its colours."""
_STRAND = (0.03, 0.1)
"""The same for a strand of hair, which is never opaque: its opacity above that on both sides."""


def remove_spill(result: Canvas, outside: Plane) -> None:
    """Unmix the edge of the part that stays. `outside` is 0..1, of any size.

    A pixel there is taken for C = F + s (B − F) + rest, with the colours F inside and B outside the edge.
    Only the share s of the backdrop is removed, so an outline stays.
    """
    inside = 1 - resize(outside, result.size)
    depth = max(2, round(_DEPTH * min(result.size)))
    disc = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * depth + 1,) * 2)
    clean = cv2.erode((inside > _OPAQUE).view(np.uint8), disc)
    core = cv2.erode(clean, disc).astype(np.float32)
    edge = _find_edges(inside) * (1 - core) * (1 - clean * wide_blur(core, depth))
    where = np.nonzero((edge > 0) & (inside > 0))
    edge = edge[where]

    planes = result.luma, *result.chroma

    def mean_colours(weight: Plane) -> Plane:
        return np.stack([mean[where] for mean in masked_means(planes, weight, depth)])

    inner = mean_colours(core + _THIN_WEIGHT * (clean + _THIN_WEIGHT * inside).astype(np.float32))
    towards = mean_colours((inside < _TRANSPARENT).astype(np.float32)) - inner
    colours = np.stack([plane[where] for plane in planes])
    # Ink resembles a dark backdrop, so no more of that is removed than the matte admits.
    limit = np.where(towards[0] < 0, 1 - inside[where], 1)
    colours -= edge * np.minimum(_find_share(colours - inner, towards), limit) * towards
    # Ink darkens the backdrop, which then no longer lies between the two colours, but still tints the line.
    shade = np.minimum(colours[0] / np.maximum(inner[0], 1e-3), 1)
    colours[1:] -= edge * _find_share(colours[1:] - shade * inner[1:], towards[1:]) * towards[1:]
    for plane, values in zip(planes, colours, strict=True):
        plane[where] = values


def _find_edges(inside: Plane) -> Plane:
    """How much each pixel is near an edge or a strand of a matte, 0..1."""
    window = np.ones((2 * max(3, round(3 * _DEPTH * min(inside.shape))) + 1,) * 2, np.uint8)
    rise, strand = (cv2.morphologyEx(inside, kind, window) for kind in (cv2.MORPH_GRADIENT, cv2.MORPH_TOPHAT))
    return np.asarray(np.maximum(ramp(rise, *_RISE), ramp(strand, *_STRAND)))


def _find_share(offsets: Plane, directions: Plane) -> Plane:
    """How far each offset goes along its direction, 0..1; both are [C, N]."""
    share = (offsets * directions).sum(axis=0) / (np.square(directions).sum(axis=0) + 1e-6)
    return np.asarray(np.clip(share, 0, 1))

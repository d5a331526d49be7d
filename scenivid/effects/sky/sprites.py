"""Paints one cloud as tone and opacity, so that any palette can colour it.

A cloud's shape depends only on its seed, so it can be painted again at any resolution.
"""

from __future__ import annotations

from collections.abc import Callable

import cv2
import numpy as np

from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.cumulus import paint_cumulus
from scenivid.effects.sky.sheets import Band, Cirrus, Mackerel, Rays, Stratus
from scenivid.imaging.planes import Plane, cv

_PAINTERS: dict[str, Callable[[np.random.Generator, Cloud, tuple[int, int], float], tuple[Plane, Plane]]] = {
    "cumulus": paint_cumulus,
    "stratus": Stratus(),
    "band": Band(),
    "cirrus": Cirrus(),
    "mackerel": Mackerel(),
    "rays": Rays(),
}
_MOST_NARROWING = 0.55
"""Share of its height that the far end of a rising cloud loses, at most."""
_CURVED = 0.45
"""Share of the rise that follows a parabola, so that the cloud steepens as it comes overhead."""


def paint_cloud(cloud: Cloud, size: tuple[int, int], sun: float) -> tuple[Plane, Plane]:
    """Paint a cloud's `bounds`.

    Args:
        size: height and width in pixels.
        sun: where the light comes from, -1 (left) to 1 (right).

    Returns:
        Tone, from 0 (deep shade) to 1 (full light), and opacity; both [h, w].
    """
    rng = np.random.default_rng(cloud.seed)
    share = cloud.height / (cloud.height + abs(cloud.rise))
    tone, alpha = _PAINTERS[cloud.kind](rng, cloud, (max(2, round(share * size[0])), size[1]), sun)
    if cloud.rise:
        tone, alpha = _sweep(tone, alpha, size[0], cloud.rise > 0)
    return np.clip(tone, 0, 1), alpha * np.float32(cloud.opacity)


def _sweep(tone: Plane, alpha: Plane, rows: int, to_right: bool) -> tuple[Plane, Plane]:
    """Bend a level cloud upwards to fill `rows`, in perspective."""
    height, width = tone.shape
    near = np.linspace(0, 1, width, dtype=np.float32)[:: 1 if to_right else -1]
    narrowing = 1 - min(_MOST_NARROWING, 1 - height / rows) * (1 - near)
    base = rows - (rows - height) * near * (1 - _CURVED + _CURVED * near)
    down = height - (base - np.arange(rows, dtype=np.float32)[:, None] - 0.5) / narrowing - 0.5
    across = np.tile(np.arange(width, dtype=np.float32), (rows, 1))
    return (
        cv.remap(tone, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE),
        cv.remap(alpha, across, down, cv2.INTER_LINEAR),
    )

"""Geodesic distances on a small grid, by raster scans."""

from __future__ import annotations

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane

_SWEEPS = 4
"""Alternately down and up. Four follow a bent arm."""


@kernel
def shorten_distances(distances: Plane, cost: Plane, descent: float) -> None:
    """Replace each distance by that of the cheapest path from any other pixel.

    Args:
        cost: of a step onto each pixel.
        descent: a factor of that for a step downwards.
    """
    height, width = cost.shape
    for sweep in range(_SWEEPS):
        downwards = sweep % 2 == 0
        vertical = descent if downwards else 1.0
        for index in range(1, height):
            y = index if downwards else height - 1 - index
            row, before = distances[y], distances[y - 1 if downwards else y + 1]
            for x in range(width):
                row[x] = min(row[x], before[x] + vertical * cost[y, x])
            for x in range(1, width):
                row[x] = min(row[x], row[x - 1] + cost[y, x])
            for x in range(width - 2, -1, -1):
                row[x] = min(row[x], row[x + 1] + cost[y, x])

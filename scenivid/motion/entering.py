"""Finds what has entered a frame at its edges, for arrays and tensors.

A warp repeats the border there, which draws a history out into streaks. Comparing the frames doesn't reveal
that, since the repeated border of a wall matches the rest of the wall.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.fields import keeps_type
from scenivid.machine.lazy import torch

_UNRELIABLE = 1 / 48
"""Distance from entering content within which the flow may be wrong, as a fraction of the long side."""
_SEARCHED = 1 / 10
"""Distance from an edge within which the flow is read, in the same unit."""


@dataclass(frozen=True)
class Margins:
    """A frame's black bars, at which its image ends, as fractions of its height and width."""

    top: float = 0.0
    bottom: float = 0.0
    left: float = 0.0
    right: float = 0.0


@keeps_type
def find_entered(flow: Any, margins: Margins = Margins()) -> Any:
    """The share of each pixel that the other frame doesn't show, 0..1, as a `Field` of one channel.

    Args:
        flow: a `Field` of (u, v) in its own pixels, from this frame to the other one.
    """
    across = flow[..., :1, :, :].swapaxes(-1, -2)
    vertical = _measure_depth(flow[..., 1:, :, :], margins.top, margins.bottom)
    horizontal = _measure_depth(across, margins.left, margins.right).swapaxes(-1, -2)
    return vertical.clip(horizontal, None).clip(0, 1)


def _measure_depth(down: Any, top: float, bottom: float) -> Any:
    """How many rows each pixel lies within what has entered from above or below; negative outside that.

    New content has no match, so its own flow is a guess. The fastest flow beside it is used instead.
    """
    height = down.shape[-2]
    side = max(down.shape[-2:])
    library: Any = np if isinstance(down, np.ndarray) else torch
    rows = library.ones_like(down[..., :1]).cumsum(-2) - 1
    reach = round(_SEARCHED * side)
    depths = []
    for edge, outwards in (int(top * height), -1), (height - 1 - int(bottom * height), 1):
        distance = abs(rows - edge)
        first, last = sorted((edge, edge - outwards * reach))
        strip = np.s_[..., max(first, 0) : last + 1, :]
        speed = outwards * down[strip]
        is_near = distance[strip] < speed + _UNRELIABLE * side
        depths.append(library.amax(speed * is_near, -2)[..., None, :] - distance)
    return library.maximum(*depths)

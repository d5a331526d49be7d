"""The shape and the colour of a pair of glasses. Lengths are in head units."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import blend_leaves
from scenivid.perception.faces.face import EYE_CORNERS
from scenivid.perception.faces.head import Head
from scenivid.perception.people_parser import GLASSES

_BELOW_EYE = np.dstack(np.meshgrid(np.linspace(-0.15, 0.15, 5), np.linspace(0, 0.6, 25)))
"""Probes from the middle of an eye across the lower rim. The upper one can't be told from the brow."""
_RIM_ROWS = slice(6, None)
_LENS_ROWS = slice(0, 7)
_COVERED = (0.2, 0.6)  # a ramp of the parser's probability
_DEPTHS = (0.3, 0.5)  # the range of `Rims.depth`; drawn eyes need the least
_THICK = (0.2, 0.8)  # a ramp of the rim's contrast in log brightness, from wire to plastic
_RATE = 0.06  # the weight of a new measurement


@dataclass(frozen=True, eq=False)
class Rims:
    """One person's glasses. Colours are RGB divided by the skin's."""

    depth: float
    """How far a lens reaches below the middle of the eye."""
    weight: float
    """0 for a wire frame, and 1 for a thick one."""
    colour: Array
    tint: Array
    """Of the lenses."""


PLAIN_RIMS = Rims(depth=0.32, weight=0.3, colour=np.full(3, 0.3), tint=np.full(3, 0.3))
"""For glasses that have been seen only from the side."""


def update_rims(before: Rims | None, head: Head, share: float) -> Rims:
    """The glasses after one more view. They change slowly, or by `share` if the person is changing."""
    points = head.face.mesh[EYE_CORNERS[head.face.near_side]].mean(0) + _BELOW_EYE
    covered = ramp(head.probability(GLASSES, points), *_COVERED).mean()
    colours = head.colours(points)
    darkest = (colours[_RIM_ROWS] @ LUMA).argmin(0)
    seen = Rims(
        depth=float(np.clip(covered * _BELOW_EYE[..., 1].max(), *_DEPTHS)),
        weight=ramp(np.median(head.at(head.valleys, points[_RIM_ROWS]).max(0)), *_THICK),
        colour=np.median(colours[_RIM_ROWS][darkest, range(len(darkest))], 0),
        tint=np.median(colours[_LENS_ROWS], (0, 1)),
    )
    return blend_leaves(before or seen, seen, max(_RATE, share))

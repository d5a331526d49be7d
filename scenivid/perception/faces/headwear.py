"""Where a head is covered by a hat or a headscarf. Lengths are in head units.

In many views, the parser takes a dark cap, or a scarf that the frame cuts off, for hair. So a hat is
remembered with its colours, and whatever still has those colours there remains a hat.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import OPPONENTS
from scenivid.imaging.filters import blur_within, gaussian_blur
from scenivid.imaging.geometry import Array, View, compose, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.head import Head, parser_view, regrid
from scenivid.perception.people_parser import HAIR, HAT

_PIXELS = 8
"""For each head unit."""
HEADWEAR_VIEW = View.over((-3.5, -3.5, 4.5, 4.5), (8 * _PIXELS, 8 * _PIXELS))
"""It is wider than the parser's crop, whose border is repeated, since the back of a cap lies outside that."""
_POSSIBLE = (0.2, 0.45)
"""A ramp of the parser's probability. It seldom gives that much to hair, even beside a hat."""
_LIKELY = (0.4, 0.8)
"""The same over which a pixel is remembered."""
_LARGE = (1.8, 2.8)
"""A ramp of the hat's area within the crop. A smaller one is an error, as beside headphones."""
_KEPT = 0.995
"""The share of the memory that outlasts a view, so that a mistake ends."""
_PATTERN_SIGMA = 0.22
"""A blur that merges the stripes of a cloth."""
_SPREAD_SIGMA = 0.3
_TOLERANCE = np.array([0.8, 0.3, 0.3], np.float32)[:, None, None]
"""The differences of `OPPONENTS` that count as 1. Folds change mostly the brightness."""
_ALIKE = (1.2, 0.8)
"""A ramp of that difference."""
_VIVID = (0.5, 0.8)
"""A ramp of the saturation, in the same units, over which a colour becomes too strong for natural hair."""
_REACH = (0.45, 0.01)
"""The blurred hat's level up to which a dull and a vivid colour extend it. Hair may match a dull one."""
_FADE = (0.5, 1.0)
"""The shares of that level between which it ends."""
_FLARE = 0.06
"""Added to colours before their logarithm is taken."""


@dataclass(frozen=True, eq=False)
class Headwear:
    """Planes on `HEADWEAR_VIEW`."""

    covered: Array
    """1 on a hat in the latest view, [h, w]."""
    seen: Array
    """1 where the parser has seen one, and its log colours multiplied by that, [4, h, w]."""


def update_headwear(before: Headwear | None, head: Head, slip: Array | None) -> Headwear | None:
    """Add a view that was just parsed or placed. `slip` is that of the `FaceTrack`. A bare head has None."""
    crop = parser_view(head.parts.shape[1])
    trust = ramp(ramp(head.parts[HAT], *_POSSIBLE).sum() * crop.scale**2, *_LARGE)
    if before is None and not trust:
        return None
    hat, hair = (regrid(head.parts[part], crop, HEADWEAR_VIEW, np.eye(2, 3)) for part in (HAT, HAIR))
    rgb = View(compose(head.face.matrix, HEADWEAR_VIEW.matrix), HEADWEAR_VIEW.size).read(head.frame)
    logs = np.einsum("oc,hwc->ohw", OPPONENTS, np.log(rgb + _FLARE))
    colours = np.array([blur_within(one, hat + hair + 1e-2, _PATTERN_SIGMA * _PIXELS) for one in logs])
    seen = np.zeros((4, *hat.shape), np.float32)
    if before is not None:
        seen = _KEPT * np.array([regrid(one, HEADWEAR_VIEW, HEADWEAR_VIEW, slip) for one in before.seen])
    seen = lerp(seen, np.array([np.ones_like(hat), *colours]), ramp(trust * hat, *_LIKELY))
    near, *sums = (gaussian_blur(one, _SPREAD_SIGMA * _PIXELS) for one in seen)
    usual = np.array(sums) / (near + 1e-6)
    alike = ramp(np.linalg.norm((colours - usual) / _TOLERANCE, axis=0), *_ALIKE)
    least = lerp(*_REACH, ramp(np.hypot(*usual[1:]), *_VIVID))
    return Headwear(np.maximum(trust * ramp(hat, *_POSSIBLE), alike * ramp(near / least, *_FADE)), seen)

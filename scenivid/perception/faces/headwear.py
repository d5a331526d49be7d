"""Where a head is covered by a hat or a headscarf. Lengths are in head units.

In many views, the parser takes a dark cap, or a scarf that the frame cuts off, for hair. So a hat is
remembered with its colours, and whatever still has those colours there remains a hat. A photograph has no
earlier views, so it gets two closer ones instead.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.colour import OPPONENTS
from scenivid.imaging.filters import blur_within, gaussian_blur
from scenivid.imaging.geometry import Array, View, lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.head import Head, brighten, parser_view, regrid
from scenivid.perception.people_parser import HAIR, HAT, Parser

_PIXELS = 8
"""For each head unit."""
HEADWEAR_VIEW = View.over((-3.5, -3.5, 4.5, 4.5), (8 * _PIXELS, 8 * _PIXELS))
"""It is wider than the parser's crop, whose border is repeated, since the back of a cap lies outside that."""
_POSSIBLE = (0.2, 0.45)
"""A ramp of the parser's probability. It seldom gives that much to hair, even beside a hat."""
_LIKELY = (0.4, 0.8)
"""The same over which a pixel is remembered."""
_LARGE = (0.3, 0.47)
"""A ramp of the hat's share of what covers the head. A smaller one is an error, as beside headphones."""
_SCALP = 6.0
"""The area of that, at most, so that long hair doesn't count."""
_CLOSER_SIDE = 288
"""The parser's input size for the closer views, in which a cloth's pattern and folds show."""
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


def find_headwear(parser: Parser, head: Head) -> Headwear | None:
    """Examine a head that has no earlier views. A bare one has None."""
    hat = head.parts[HAT]
    if hat.max() > _POSSIBLE[0]:
        crop = parser_view(_CLOSER_SIDE)
        # A repeated border would look like strands of hair.
        rgb = brighten(head.read(crop, cv2.BORDER_CONSTANT))
        views = parser(rgb)[HAT], parser(cv.flip(rgb, 1))[HAT, :, ::-1]
        hat = np.maximum(hat, resize(np.maximum(*views), hat.shape))
        hat /= hat.max()  # the parser seldom suspects a hat on a bare head
    return _add_view(None, head, hat, None)


def update_headwear(before: Headwear | None, head: Head, slip: Array | None) -> Headwear | None:
    """Add a view that was just parsed or placed. `slip` is that of the `FaceTrack`."""
    return _add_view(before, head, head.parts[HAT], slip)


def _add_view(before: Headwear | None, head: Head, hat: Array, slip: Array | None) -> Headwear | None:
    crop = parser_view(len(hat))
    covering = min(float(np.maximum(hat, head.parts[HAT] + head.parts[HAIR]).sum()), _SCALP / crop.scale**2)
    trust = ramp(ramp(hat, *_POSSIBLE).sum() / (covering + 1e-6), *_LARGE)
    if before is None and not trust:
        return None
    hat, hair = (regrid(plane, crop, HEADWEAR_VIEW, np.eye(2, 3)) for plane in (hat, head.parts[HAIR]))
    logs = np.einsum("oc,hwc->ohw", OPPONENTS, np.log(head.read(HEADWEAR_VIEW) + _FLARE))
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

"""Broad patches of opaque paint.

Each pixel takes the colour of the calmest place nearby, as in Kuwahara's filter. With weights that fall
steeply with the slope, and no sectors, that is two blurs:

    calmed = blur(weight · colour) / blur(weight),   weight = 1 / blur(slope²)³

It is done twice at a quarter of the frame's size, and once at a half, for crisp borders. What would change
much by it, as eyes, wires and outlines would, stays.
"""

from __future__ import annotations

from typing import Any

from scenivid.styles.pyramid.filters import gaussian_filter, rescale, squared_gradient, sum_channels

RADIUS = 128
"""Farthest pixel of the frame that the colour of one depends on."""
_PRE_BLUR = 1.3
"""Of the blur before all, in pixels of the quarter."""
_BROAD, _CRISP = (1.6, 1.6, 1e-5), (0.8, 1.0, 3e-6)
"""Of a pass: the blur of the squared slope, the blur of the colours, and the squared slope that is calm."""
_TAIL = 4.4
"""Length of the colours' blur, in its deviations: such weights would make a square of a shorter one."""
_HALF_DISTANCE = 0.105
"""Distance in RGB at which a pixel goes half of the way to its patch; beyond, it soon stays as it is."""


def flatten_patches(half: Any, amount: float) -> Any:
    """The flat picture at half the frame's size in patches; planes or a tensor, with even sides."""
    broad = gaussian_filter(rescale(half, 0.5), _PRE_BLUR)
    for _ in range(2):
        broad = _smooth(broad, *_BROAD)
    change = _smooth(rescale(broad, 2), *_CRISP) - half
    far = sum_channels(change * change) * _HALF_DISTANCE**-2
    return half + change * (amount / (1 + far * far))


def _smooth(rgb: Any, within: float, reach: float, calm: float) -> Any:
    weight = calm / (calm + gaussian_filter(sum_channels(squared_gradient(rgb)), within))
    weight = weight * weight * weight
    return gaussian_filter(weight * rgb, reach, _TAIL) / gaussian_filter(weight, reach, _TAIL)

"""Flattens surfaces into broad patches that resemble opaque paint.

Each pixel takes the colour of the smoothest area nearby, as in the Kuwahara filter. With weights that fall
steeply with the gradient, instead of sectors, that takes only blurs:

    smoothed = blur(weight · colour) / blur(weight),   weight = 1 / blur(gradient²)³

This runs twice at quarter resolution, and once at half resolution for crisp edges. Pixels that would change
much, such as eyes, wires and outlines, keep their colour.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.imaging.fields import Field, gaussian_filter, keeps_type, rescale, sum_channels
from scenivid.imaging.pointwise import squared_gradient

RADIUS = 128
"""Radius of the filter's receptive field, in full-resolution pixels."""
_PRE_BLUR = 1.3
"""Sigma of the initial blur, in quarter-resolution pixels."""
_TAIL = 4.4
"""Length of the colour blur's kernel, in sigmas. With such steep weights, a shorter one would look square."""
_HALF_DISTANCE = 0.105
"""RGB distance at which a pixel moves halfway to its patch's colour; more distant ones hardly change."""


@dataclass(frozen=True)
class _Pass:
    """One pass of the filter. Sigmas are in its own pixels."""

    gradient_sigma: float
    colour_sigma: float
    flat_threshold: float
    """The squared gradient below which all areas count as equally smooth."""


_BROAD = _Pass(gradient_sigma=1.6, colour_sigma=1.6, flat_threshold=1e-5)
_CRISP = _Pass(gradient_sigma=0.8, colour_sigma=1.0, flat_threshold=3e-6)


@keeps_type
def flatten_patches(half: Field, amount: float) -> Field:
    """Filter the flat image at half resolution: an array or a tensor with even sides. `amount` is 0..1."""
    broad = gaussian_filter(rescale(half, 0.5), _PRE_BLUR)
    for _ in range(2):
        broad = _smooth(broad, _BROAD)
    change = _smooth(rescale(broad, 2), _CRISP) - half
    squared_distance = sum_channels(change * change) * _HALF_DISTANCE**-2
    return half + change * (amount / (1 + squared_distance * squared_distance))


def _smooth(rgb: Field, how: _Pass) -> Field:
    roughness = gaussian_filter(sum_channels(squared_gradient(rgb)), how.gradient_sigma)
    weight = how.flat_threshold / (how.flat_threshold + roughness)
    weight = weight * weight * weight
    total = gaussian_filter(weight * rgb, how.colour_sigma, _TAIL)
    return total / gaussian_filter(weight, how.colour_sigma, _TAIL)

"""Cel shading: near outlines, the lightness of a surface is quantized to two or three flat tones.

The boundaries between tones are at fixed levels of lightness, but each tone is the local mean of the pixels
in its band: a bilateral grid (Chen et al. 2007), sliced in steps. So a uniform wall keeps its lightness at
any exposure, and doesn't break into blotches near a boundary. Far from outlines, as in a sky, gradients stay
smooth. Shading also fades out where it would erase an object, such as a grey disc on a grey wall.

    guide    = lightness, smoothed except at edges
    position = the band of `guide`, stepping to the next within a pixel
    shaded   = flat, moved to the lightness grid[position] along flat · (1 − flat)

That last curve preserves black and white, and makes shadows more saturated rather than grey.
"""

from __future__ import annotations

from scenivid.imaging.colour import LUMA_601
from scenivid.imaging.fields import (
    Field,
    average_pool,
    box_filter,
    keeps_type,
    mix_channels,
    rescale,
    zero_border,
)
from scenivid.imaging.pointwise import sqrt, squared_gradient
from scenivid.imaging.tensors import array_module

CELL = 16
"""Side of a cell of the grid, in pixels."""
RADIUS = 10 * CELL
"""Radius of the filter's receptive field, in pixels."""
_TONES = 6
_FLARE = 0.01
"""Offset added to luma before its square root gives lightness; it keeps noise in the blacks small."""
_DARKEST = 0.225
"""Lightness in the middle of the first band."""
_BAND = 0.15
"""The range of lightness in each band."""
_EDGE = 0.025
"""Gradient, in bands per pixel, above which the guide isn't smoothed."""
_STEP_WIDTH = 1.7
"""Width of the step between two tones, in pixels."""
_STEP_SOFTNESS = 0.012
"""Additional width of a step, in bands: on gentle gradients, a crisp step would move with the noise."""
_BORDER = 0.08
"""Gradient, in bands per pixel, of an edge between objects, which would flicker if it were steepened."""
_MAX_CHANGE = 0.05
"""Limit on the change of lightness, which keeps objects within one band distinguishable."""
_MAX_TOWARDS_WHITE = 0.35
"""The same as a fraction of the distance to white."""
_ACCENT = 2.5
"""Thin features move less towards their surroundings, by this multiple of their contrast."""
_FAINT = 0.004
"""The part of that contrast which is taken for noise."""
_LOSS_THRESHOLD = 5e-4
"""Mean loss of contrast around an edge that is tolerated."""
_LOSS_RANGE = 3.3e-4
"""The further loss at which shading stops."""
_FULL_INK = 0.02
"""Local outline coverage at which shading reaches its full amount."""
_FINE = 3
"""Side of the box filter that removes noise, in the pixels or cells that it blurs."""
_WIDE = 5
"""Side of the one that takes a local mean."""
_PRIOR_WEIGHT = 1e-4
"""Weight of a band's central lightness, which becomes its tone where the band has no pixels."""


@keeps_type
def cel_shade(half: Field, line: Field, amount: float) -> Field:
    """Shade the flat image at half resolution: an array or a tensor whose sides are multiples of 8.

    `line` is the line field at the same resolution, with one channel, and `amount` is 0..1.
    """
    light = sqrt(_luma_with_flare(half).clip(_FLARE, None))
    smooth = _tent_filter(light, _FINE)
    contrast = smooth - light
    guide = light + _smoothing_weight(smooth) * contrast
    steepness = _steepness(_gradient(guide))
    quarter = average_pool(smooth, 2)
    position = _soft_quantise(_band_position(guide), steepness)
    tones = _tones(quarter, average_pool(steepness, 2))
    tone = rescale(tones[0], CELL // 2)
    for index in range(_TONES - 1):
        tone = tone + (position - index).clip(0, 1) * rescale(tones[index + 1] - tones[index], CELL // 2)
    coverage = (_tent_filter(average_pool(line, CELL // 2), _WIDE) / _FULL_INK).clip(0, 1)
    headroom = (half * (1 - half)).clip(0, 1)
    change = _limited_change(light, contrast, tone)
    weight = rescale(amount * coverage, CELL // 8) * (1 - _edge_loss(quarter, average_pool(change, 2)))
    return half + headroom * (change * (2 * light + change) * rescale(weight, 4) / _luma_with_flare(headroom))


def _edge_loss(light: Field, change: Field) -> Field:
    """How much a change of lightness erases nearby edges, 0..1. Quarter resolution in, eighth out.

    Edges, unlike smooth gradients, differ from their local mean; one is lost if under half of that remains.
    """
    before, after = (abs(value - box_filter(value, _WIDE)) for value in (light, light + change))
    lost = zero_border(before - 2 * after, _WIDE // 2)  # padding bends gradients at the border
    lost = (box_filter(lost, _WIDE) - _LOSS_THRESHOLD).clip(0, 1)
    return (_tent_filter(average_pool(lost, 2), _FINE) / _LOSS_RANGE).clip(0, 1)


def _tones(light: Field, steepness: Field) -> list[Field]:
    """Build the bilateral grid, a map per band, at quarter resolution. Edge pixels have little weight."""
    position = _soft_quantise(_band_position(light), steepness)
    tones = []
    for tone in range(_TONES):
        weight = (1 - abs(position - tone)).clip(0, 1) * steepness
        total, mass = (
            _tent_filter(average_pool(value, CELL // 4), _WIDE) for value in (weight * light, weight)
        )
        tones.append((total + _PRIOR_WEIGHT * (_DARKEST + tone * _BAND)) / (mass + _PRIOR_WEIGHT))
    return tones


def _steepness(gradient: Field) -> Field:
    """The factor by which a step between tones is steeper than the gradient that it replaces."""
    border = gradient * (1 / _BORDER)
    return 1 / (_STEP_SOFTNESS + _STEP_WIDTH * gradient + border * border * border).clip(0, 1)


def _smoothing_weight(smooth: Field) -> Field:
    """Weight of the smoothed lightness in the guide; low near edges, where it would add a second contour."""
    edge = (2 * _BAND * _EDGE) ** 2  # in lightness per half-resolution pixel
    return edge / (edge + squared_gradient(smooth))


def _band_position(light: Field) -> Field:
    """Convert lightness to a fractional band index."""
    return ((light - _DARKEST) * (1 / _BAND)).clip(0, _TONES - 1)


def _soft_quantise(position: Field, steepness: Field) -> Field:
    middle: Field = array_module(position).floor(position) + 0.5
    return middle + ((position - middle) * steepness).clip(-0.5, 0.5)


def _limited_change(light: Field, contrast: Field, tone: Field) -> Field:
    """The change from `light` towards `tone`, within limits. `contrast` is the local mean minus `light`."""
    xp = array_module(light)  # NumPy's `clip` is slow with array bounds
    limit = (_MAX_TOWARDS_WHITE * (1 - light)).clip(0, _MAX_CHANGE)
    accent = _ACCENT * contrast
    allowance = limit + _ACCENT * _FAINT
    up, down = (xp.minimum(limit, value.clip(0, 1)) for value in (allowance - accent, allowance + accent))
    change: Field = xp.maximum(xp.minimum(tone - light, up), -down)
    return change


def _luma_with_flare(rgb: Field) -> Field:
    return mix_channels(rgb, LUMA_601, _FLARE)


def _gradient(light: Field) -> Field:
    """Gradient magnitude of half-resolution lightness, in bands per full-resolution pixel."""
    return sqrt(squared_gradient(light)) * (0.5 / _BAND)


def _tent_filter(x: Field, side: int) -> Field:
    return box_filter(box_filter(x, side), side)

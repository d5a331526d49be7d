"""Cel shading: around outlines, the light of a surface falls into two or three flat tones.

Fixed levels of lightness say where tones meet, but each tone is the mean of what lies in its band nearby: a
bilateral grid (Chen et al. 2007), sliced in steps. So an even wall keeps its light at any exposure, and
doesn't break into blots where it lies at a level. Far from ink, as in a sky, light stays a slope;
and where one tone would swallow a thing, as a grey disc on a grey wall, shading gives way.

    guide  = lightness, smoothed except at edges
    place  = the band of `guide`, stepping to the next within a pixel
    shaded = flat, brought to the lightness grid[place] along flat · (1 − flat)

That last curve leaves black and white as they are, and makes shade richer in colour rather than grey.
"""

from __future__ import annotations

from typing import Any

from scenivid.styles.pyramid.filters import (
    array_module,
    average_pool,
    box_filter,
    mix_channels,
    rescale,
    squared_gradient,
    zero_border,
)

CELL = 16
"""Side of a cell of the grid, in pixels."""
RADIUS = 10 * CELL
"""Farthest pixel that the shading of one depends on."""
_TONES = 6
_LUMA, _FLARE = (0.299, 0.587, 0.114), 0.01
"""Lightness is the root of luma plus flare, which keeps the noise of black small."""
_DARKEST, _BAND = 0.225, 0.15
"""Lightness in the middle of the first band, and the width of each."""
_EDGE = 0.025
"""Slope, in bands a pixel, beyond which the guide isn't smoothed."""
_STEP_WIDTH = 1.7
"""Of a step, in pixels."""
_STEP_SOFTNESS = 0.012
"""Added to that, in bands: on gentler slopes a crisp border would wander with the noise."""
_BORDER = 0.08
"""Slope, in bands a pixel, of a border between things: made steeper still, it would flicker."""
_MAX_CHANGE, _MAX_TOWARDS_WHITE = 0.05, 0.35
"""Largest change of lightness, and the same as a share of the way to white: things of one band stay apart."""
_ACCENT, _FAINT = 2.5, 0.004
"""Thin things come less near to their surroundings, by so many times their contrast beyond the faint."""
_LOSS_THRESHOLD, _LOSS_RANGE = 5e-4, 3.3e-4
"""Lost lightness, in the mean around a border, that doesn't count, and how much more stops all shading."""
_FULL_INK = 0.02
"""Share of the surroundings under ink from which on shading is full."""
_FINE, _WIDE = 3, 5
"""Sides of box filters, in the pixels or cells that they blur."""
_PRIOR_WEIGHT = 1e-4
"""Weight of a band's own middle, which is its tone where nothing lies in it."""


def cel_shade(half: Any, line: Any, amount: float) -> Any:
    """The flat picture at half the frame's size, shaded; planes or a tensor, whose sides are multiples of 8.

    Args:
        line: the line field at that size, one channel.
        amount: 0..1.
    """
    light = array_module(half).sqrt(_luma_with_flare(half).clip(_FLARE))
    smooth = _tent_filter(light, _FINE)
    apart = smooth - light
    guide = light + _smoothing_weight(smooth) * apart
    steepness = _steepness(_gradient(guide))
    quarter = average_pool(smooth, 2)
    place, tones = (
        _soft_quantise(_band_position(guide), steepness),
        _tones(quarter, average_pool(steepness, 2)),
    )
    tone = rescale(tones[0], CELL // 2)
    for index in range(_TONES - 1):
        tone = tone + (place - index).clip(0, 1) * rescale(tones[index + 1] - tones[index], CELL // 2)
    inked = (_tent_filter(average_pool(line, CELL // 2), _WIDE) / _FULL_INK).clip(0, 1)
    room = (half * (1 - half)).clip(0, 1)
    change = _limited_change(light, apart, tone)
    share = rescale(amount * inked, CELL // 8) * (1 - _edge_loss(quarter, average_pool(change, 2)))
    return half + room * (change * (2 * light + change) * rescale(share, 4) / _luma_with_flare(room))


def _edge_loss(light: Any, change: Any) -> Any:
    """How surely a change wipes out a border nearby, 0..1; from a quarter of the frame's size to an eighth.

    Borders, unlike slopes, stand out from the mean around them; one is lost if less than half of that stays.
    """
    before, after = (abs(one - box_filter(one, _WIDE)) for one in (light, light + change))
    lost = zero_border(before - 2 * after, _WIDE // 2)  # a slope has a kink where the picture ends
    lost = (box_filter(lost, _WIDE) - _LOSS_THRESHOLD).clip(0, 1)
    return (_tent_filter(average_pool(lost, 2), _FINE) / _LOSS_RANGE).clip(0, 1)


def _tones(light: Any, steepness: Any) -> list[Any]:
    """The grid, band by band, from a quarter of the frame's size; steep places hardly count."""
    place, tones = _soft_quantise(_band_position(light), steepness), []
    for tone in range(_TONES):
        weight = (1 - abs(place - tone)).clip(0, 1) * steepness
        total, mass = (_tent_filter(average_pool(one, CELL // 4), _WIDE) for one in (weight * light, weight))
        tones.append((total + _PRIOR_WEIGHT * (_DARKEST + tone * _BAND)) / (mass + _PRIOR_WEIGHT))
    return tones


def _steepness(slope: Any) -> Any:
    """Of a step, over that of the slope which it replaces."""
    border = slope * (1 / _BORDER)
    return 1 / (_STEP_SOFTNESS + _STEP_WIDTH * slope + border * border * border).clip(0, 1)


def _smoothing_weight(smooth: Any) -> Any:
    """Share of the smoothed lightness in the guide: beside an edge it would draw a second contour."""
    edge = (2 * _BAND * _EDGE) ** 2  # in lightness a pixel of the half
    return edge / (edge + squared_gradient(smooth))


def _band_position(light: Any) -> Any:
    """Among the tones, 0 to the last."""
    return ((light - _DARKEST) * (1 / _BAND)).clip(0, _TONES - 1)


def _soft_quantise(place: Any, steepness: Any) -> Any:
    middle = array_module(place).floor(place) + 0.5
    return middle + ((place - middle) * steepness).clip(-0.5, 0.5)


def _limited_change(light: Any, apart: Any, tone: Any) -> Any:
    """From a lightness towards its tone; the surroundings are lighter by `apart`."""
    minimum, maximum = (
        array_module(light).minimum,
        array_module(light).maximum,
    )  # NumPy's `clip` is slow with arrays
    most = (_MAX_TOWARDS_WHITE * (1 - light)).clip(0, _MAX_CHANGE)
    accent = _ACCENT * apart
    left = most + _ACCENT * _FAINT
    up, down = (minimum(most, one.clip(0, 1)) for one in (left - accent, left + accent))
    return maximum(minimum(tone - light, up), -down)


def _luma_with_flare(rgb: Any) -> Any:
    """With flare."""
    return mix_channels(rgb, _LUMA, _FLARE)


def _gradient(light: Any) -> Any:
    """In bands a pixel of the frame."""
    return array_module(light).sqrt(squared_gradient(light)) * (0.5 / _BAND)


def _tent_filter(x: Any, side: int) -> Any:
    return box_filter(box_filter(x, side), side)

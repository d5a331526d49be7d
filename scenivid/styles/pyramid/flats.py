"""Flat colours between the lines of a drawing: each surface gets its lit colour and up to two shadow tones.

A network averages such steps into gradients, so they are computed from its output, at half resolution:

    lit   = lightness, blurred within the lines and weighted towards the brighter side
    shade = lightness − lit, with smooth contours
    both  = blended with those of the previous frame, along the optical flow
    flat  = lit + steps(shade)

Beyond the last step, lightness follows the image, and so do small details and different hues. A gap in a line
therefore can't erase an object. Like `filters`, the functions accept arrays and tensors.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.colour import RGB_MATRIX
from scenivid.machine.lazy import torch
from scenivid.styles.pyramid.filters import (
    array_module,
    gaussian_filter,
    mix_channels,
    resize_to,
    squared_gradient,
    sum_channels,
)
from scenivid.styles.pyramid.recursive import recursive_blur

_BLACK, _WHITE = 0.1, 1.3
"""Lightness is log((luma + _BLACK) / (_WHITE − luma)), so that white cloth gets paler shadows than dark."""
_HUE_FLARE = 0.25
"""Hue is chroma / (luma + _HUE_FLARE), which changes little between the light and the shade of a surface."""
_LINE_BARRIER, _LIGHT_BARRIER, _HUE_BARRIER = 2.8, 3.0, 48.0
"""How strongly lines, and steps of lightness and of hue, separate neighbouring pixels."""
_SURFACE, _CONTOUR = (45.0, 14.0, 4.0), (2.5,)
"""Ranges of successive blurs, in half-resolution pixels. Each removes the streaks of the one before."""
_LIT_BIAS = 4.0
"""Growth of a pixel's log weight in `lit` with its lightness."""
_SHADOW_STARTS, _SHADOW_DEPTH = (-0.19, -0.64), 0.35
"""The shade at which each shadow tone begins, and the lightness that it takes away."""
_DARKEST, _BRIGHTEST = -0.95, 0.22
"""Shade beyond which a pixel is another object or a highlight, and keeps its contrast."""
_COOL, _RICHER = (0.024, 0.005), 0.14
"""Hue (Cb, Cr) and relative saturation that the first shadow tone adds."""
_SKYLIGHT, _GREY = (0.018, -0.005), 0.04
"""Hue that dark greys gain, since anime has few neutral ones, and the saturation at which that is halved."""
_DETAIL, _OTHER_HUE = 0.09, 0.022
"""Contrast of small details, and distance from the surface's hue, at which flattening is halved."""
_DRAWN, _BACKGROUND = 0.014, 0.45
"""Coverage by lines at which a surface is completely flat, and the flatness of one that has no lines."""
_NIGHT, _DULL, _BRIGHT = 0.1, 0.24, 0.62
"""Mean luma at which the lift of the midtones begins, at which it is 1, and at which it ends."""
_TOE, _CLEARER = 0.12, 0.25
"""Luma below which the lift fades, so that eyes and black hair stay dark, and the saturation that it adds."""
_WARM, _SKIN_LIFT = 0.035, 0.24
"""Redness from which a colour may be skin, and the largest lift there: dark skin is not underexposure."""
_MONOCHROME = 0.007
"""Mean saturation below which footage counts as black and white, and isn't tinted."""
_METERING_FLOOR = 0.015
"""Weight of every pixel in that mean, besides its coverage by lines: a backlit subject must count most."""
_KEEP, _KEEP_EXPOSURE, _CHANGED = 0.85, 0.96, 0.12
"""Weights of the previous frame, and the change of lightness at which the first is halved."""
_FAINT_LINE, _FULL_LINE = 0.06, 0.95
"""Range of the outline map that is drawn. Below it are doubtful lines and the trails of moving ones."""


@dataclass(frozen=True, eq=False)
class History:
    """The previous frame's surfaces, at half resolution."""

    surfaces: Any
    """As `flatten` returned them."""
    warped: Any
    """The same, warped onto the current frame."""
    confidence: Any
    """Confidence in the flow, 0..1."""


def flatten(
    luma: Any, chroma: Any, line: Any, amount: float, history: History | None
) -> tuple[list[Any], Any]:
    """Flatten a frame by `amount`, 0..1. Returns its new luma, chroma and lines, and its surfaces.

    Args:
        luma, line: one channel each, in 0..1.
        chroma: Cb and Cr, at full or half resolution.
    """
    luma, size = luma.clip(0, 1), [(side + 1) // 2 for side in luma.shape[-2:]]
    line = ((line - _FAINT_LINE) * (1 / (_FULL_LINE - _FAINT_LINE))).clip(0, 1)
    small = resize_to(luma, size)
    hue = resize_to(chroma, size) / (small + _HUE_FLARE)
    surfaces = _find_surfaces(small, hue, resize_to(line, size))
    if history is not None:
        surfaces = _stabilize(surfaces, history)
    return [*_fill(luma, chroma, hue, surfaces, amount), line], surfaces


def flatten_rgb(image: Any, amount: float, history: History | None = None) -> tuple[Any, Any]:
    """As `flatten`, for RGB followed by an outline map."""
    matrix, (red, _, blue, line) = RGB_MATRIX, _split(image, (1, 1, 1, 1))
    luma = mix_channels(image, (matrix.red, matrix.green, matrix.blue), 0.0)
    to_blue, to_red = 2 - 2 * matrix.blue, 2 - 2 * matrix.red
    chroma = _join((blue - luma) / to_blue, (red - luma) / to_red)
    (luma, chroma, line), surfaces = flatten(luma, chroma, line, amount, history)
    cb, cr = _split(chroma, (1, 1))
    red, blue = luma + to_red * cr, luma + to_blue * cb
    green = (luma - matrix.red * red - matrix.blue * blue) / matrix.green
    return _join(red, green, blue, line).clip(0, 1), surfaces


def _find_surfaces(luma: Any, hue: Any, line: Any) -> Any:
    """Return lightness, `lit`, `shade`, flatness, the surface's hue (two channels) and the lift."""
    xp, light = array_module(luma), _lightness(luma)
    barriers = _barriers(_join(_LIGHT_BARRIER * light, _HUE_BARRIER * hue), _LINE_BARRIER * line)
    relative = (light - _blur(light, barriers, _SURFACE[:1])).clip(-0.6, 0.3)
    weight = xp.exp(_LIT_BIAS * relative) * (1.02 - line)
    near_line = gaussian_filter(line, 3)
    weighted = _join(weight, weight * light, weight * hue, weight * near_line)
    total, sums = _split(_blur(weighted, barriers, _SURFACE), (1, 4))
    lit, surface_hue, coverage = _split(sums / total, (1, 2, 1))
    shade = gaussian_filter(_blur(light, [0.04 * one for one in barriers], _CONTOUR) - lit, 1.2)
    lost = light - lit - shade
    detail = gaussian_filter(lost * lost * (1 - 2 * line).clip(0, 1), 1) * _DETAIL**-2
    drawn = (_BACKGROUND + coverage * ((1 - _BACKGROUND) / _DRAWN)).clip(0, 1)
    subject = near_line + _METERING_FLOOR
    key = _mean(luma * subject) / _mean(subject)
    lift = xp.minimum((key - _NIGHT) / (_DULL - _NIGHT), (_BRIGHT - key) / (_BRIGHT - _DULL)).clip(0, 1)
    return _join(light, lit, shade, drawn * _falloff(detail), surface_hue, lift + 0 * luma)


def _stabilize(surfaces: Any, history: History) -> Any:
    """Blend with the warped history where the image matches it. A repeated frame repeats its surfaces."""
    light, fields, lift = _split(surfaces, (1, 5, 1))
    old_light, old_lit, old_fields, old_lift = _split(history.warped, (1, 1, 4, 1))
    change = light - old_light
    old_fields = _join(old_lit + _mean(change), old_fields)  # a fade must not lag
    keep = _KEEP * history.confidence * _falloff(gaussian_filter(change * change, 1) * _CHANGED**-2)
    blended = _join(light, fields + keep * (old_fields - fields), lift + _KEEP_EXPOSURE * (old_lift - lift))
    repeated = _mean(abs(light - history.surfaces[..., :1, :, :])) == 0
    return array_module(light).where(repeated, history.surfaces, blended)


def _fill(luma: Any, chroma: Any, hue: Any, surfaces: Any, amount: float) -> tuple[Any, Any]:
    """Threshold the shade at full resolution, so that shadows have smooth, crisp edges."""
    size, (_, lit, shade, flatness, surface_hue, lift) = luma.shape[-2:], _split(surfaces, (1, 1, 1, 1, 2, 1))
    flatness = amount * flatness
    # A step is about 1.5 pixels wide, but soft on faint gradients, where noise would move it far.
    steepness = 1 / (0.7 * array_module(luma).sqrt(squared_gradient(shade)) + 0.005 + 0.03 * (1 - flatness))
    base = lit + shade - shade.clip(_DARKEST, _BRIGHTEST)
    shade, steepness = resize_to(shade, size), resize_to(steepness, size)
    first, second = (((start - shade) * steepness + 0.5).clip(0, 1) for start in _SHADOW_STARTS)
    tones = _luma(resize_to(base, size) - _SHADOW_DEPTH * (first + second))
    flat = luma + resize_to(flatness, size) * (tones - luma)

    towards = surface_hue - hue
    flat_hue = hue + towards * (flatness / (1 + sum_channels(towards * towards) * _OTHER_HUE**-2))
    tint, lift = _palette(flat_hue, base, flatness * resize_to(first, hue.shape[-2:]), lift)
    flat = flat + resize_to(amount * lift, size) * flat * flat * (1 - flat) / (flat + _TOE)
    size = chroma.shape[-2:]
    hue = chroma / (resize_to(luma, size) + _HUE_FLARE) + resize_to(flat_hue - hue + amount * tint, size)
    return flat, hue * (resize_to(flat, size) + _HUE_FLARE)


def _palette(hue: Any, light: Any, shadow: Any, lift: Any) -> tuple[Any, Any]:
    """Return the change of hue and the lift of each pixel: cool shadows, and brighter, clearer colours."""
    (blue, red), saturation = _split(hue, (1, 1)), sum_channels(abs(hue))
    warm = ((red + 0.15 * blue) * (1 / _WARM)).clip(0, 1)
    lift = lift - warm * (lift - _SKIN_LIFT).clip(0, 1)
    coloured = (_mean(saturation) * (1 / _MONOCHROME) - 1).clip(0, 1)
    dark_grey = _falloff(saturation * (1 / _GREY)) * (0.6 - 0.6 * light).clip(0, 1)
    cooler = _join(*(cool * shadow + sky * dark_grey for cool, sky in zip(_COOL, _SKYLIGHT, strict=True)))
    return hue * (_RICHER * shadow + _CLEARER * lift) + coloured * cooler, lift


def _barriers(guide: Any, line: Any) -> list[Any]:
    """The extra distance from each pixel to the next below, and to the right. Gentle gradients add none."""
    steps = guide[..., 1:, :] - guide[..., :-1, :], guide[..., 1:] - guide[..., :-1]
    inks = line[..., 1:, :] + line[..., :-1, :], line[..., 1:] + line[..., :-1]
    squares = (sum_channels(step * step) + ink * ink for step, ink in zip(steps, inks, strict=True))
    return [square * (15 + 45 * square) for square in squares]


def _blur(image: Any, barriers: Sequence[Any], ranges: Sequence[float]) -> Any:
    for reach in ranges:
        image = recursive_blur(image, *(reach / (reach + 1 + barrier) for barrier in barriers))
    return image


def _lightness(luma: Any) -> Any:
    return array_module(luma).log((luma + _BLACK) / (_WHITE - luma))


def _luma(lightness: Any) -> Any:
    return (_WHITE - (_WHITE + _BLACK) / (1 + array_module(lightness).exp(lightness))).clip(0, 1)


def _falloff(x: Any) -> Any:
    return 1 / (1 + x * x)


def _mean(x: Any) -> Any:
    return x.mean((-2, -1))[..., None, None]


def _join(*channels: Any) -> Any:
    return np.concatenate(channels) if isinstance(channels[0], np.ndarray) else torch.cat(channels, 1)


def _split(x: Any, counts: Sequence[int]) -> list[Any]:
    return [x[..., sum(counts[:n]) : sum(counts[: n + 1]), :, :] for n in range(len(counts))]

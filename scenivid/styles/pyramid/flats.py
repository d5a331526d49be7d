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
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.imaging.colour import RGB_MATRIX
from scenivid.machine.lazy import torch
from scenivid.styles.pyramid.filters import (
    array_module,
    close,
    gaussian_filter,
    mix_channels,
    resize_to,
    squared_gradient,
    sum_channels,
)
from scenivid.styles.pyramid.pen import redraw_lines
from scenivid.styles.pyramid.recursive import recursive_blur

_TO_BLUE, _TO_RED = 2 - 2 * RGB_MATRIX.blue, 2 - 2 * RGB_MATRIX.red
_BLACK, _WHITE = 0.08, 1.15
"""Lightness is log((luma + _BLACK) / (_WHITE − luma)), so that white cloth gets paler shadows than dark."""
_HUE_FLARE = 0.25
"""Hue is chroma / (luma + _HUE_FLARE), which changes little between the light and the shade of a surface."""
_LINE_BARRIER, _LIGHT_BARRIER, _HUE_BARRIER = 2.8, 2.5, 48.0
"""How strongly lines, and steps of lightness and of hue, separate neighbouring pixels."""
_SURFACE, _CONTOUR = (45.0, 14.0, 4.0), (1.8,)
"""Ranges of successive blurs, in half-resolution pixels. Each removes the streaks of the one before."""
_LIT_BIAS = 4.0
"""Growth of a pixel's log weight in `lit` with its lightness."""
_SHADOW_STARTS, _SHADOW_DEPTH = (-0.19, -0.64), 0.35
"""The shade at which each shadow tone begins, and the lightness that it takes away."""
_FULL_CONTRAST, _LOW_CONTRAST = 0.19, 0.45
"""Mean shade below which a surface's steps shrink, so that it keeps faint patterns, and their least scale."""
_BOLDER = 2.5
"""Shade that the coverage by lines counts for in that mean: figures have few, bold tones."""
_PALE, _PALE_RANGE, _PALE_FLATNESS = 0.55, 0.6, 0.2
"""Lightness from and over which flatness falls, and what remains: white on white often has no outline."""
_FAINT_SLOPE, _SOFT_STEP = 0.008, 0.25
"""Slope of the shade, per half-resolution pixel, below which a step widens, and its greatest width."""
_DARKEST, _BRIGHTEST = -0.95, 0.22
"""Shade beyond which a pixel is another object or a highlight, and keeps its contrast."""
_COOL, _RICHER = (0.024, 0.005), 0.14
"""Hue (Cb, Cr) and relative saturation that the first shadow tone adds."""
_SKYLIGHT, _GREY = (0.027, -0.004), 0.04
"""Hue that dark greys gain, since anime has few neutral ones, and the saturation at which that is halved."""
_DETAIL, _OTHER_HUE = 0.09, 0.022
"""Contrast of small details, and distance from the surface's hue, at which flattening is halved."""
_BLANK, _DRAWN = 0.002, 0.018
"""Coverage by lines over which a surface becomes flat. On a blank wall or sky, steps would be blotches."""
_GRAIN, _CALM, _BUSY = 0.03, 0.35, 0.8
"""Contrast of a texture's elements, and the range of their density over which they come to be a texture."""
_MERGING, _COARSER = 6.0, 0.8
"""How much a texture weakens the barriers within it, and how much more contrast its details need."""
_NIGHT, _DULL, _BRIGHT = 0.1, 0.24, 0.62
"""Mean luma at which the lift of the midtones begins, at which it is 1, and at which it ends."""
_LIFT = 1.45
"""Gain of the lift at black. It falls towards white, where it would bleach pale patterns."""
_TOE, _CLEARER = 0.09, 0.45
"""Luma below which the lift fades, so that eyes and black hair stay dark, and the saturation that it adds."""
_WARM, _SKIN_LIFT = 0.035, 0.17
"""Redness from which a colour may be skin, and the largest lift there: dark skin is not underexposure."""
_MONOCHROME = 0.007
"""Mean saturation below which footage counts as black and white, and isn't tinted."""
_METERING_FLOOR = 0.015
"""Weight of every pixel in that mean, besides its coverage by lines: a backlit subject must count most."""
_KEEP, _KEEP_EXPOSURE, _CHANGED = 0.85, 0.96, 0.12
"""Weights of the previous frame, and the change of lightness at which the first is halved."""
_AMBIENT, _DARK, _DAYLIGHT = 0.1, 0.36, 0.3
"""Luma that black gains, so that lines show on it; luma at which the gain ends; mean luma of daylight."""
_FEATURE = 9
"""Half-resolution pixels. Narrower things, such as eyes and letters, gain only as much as what is around."""


@dataclass(frozen=True, eq=False)
class Drawing:
    """A stylized frame with its outline map, in 0..1."""

    luma: Any
    chroma: Any
    """Cb and Cr, at full or half resolution."""
    line: Any
    surfaces: Any = None
    """Lightness, `lit`, `shade`, contrast, flatness, hue (two channels) and the lift, at half resolution."""

    @classmethod
    def from_rgb(cls, image: Any) -> Drawing:
        """Convert RGB followed by an outline map."""
        red, _, blue, line = _split(image, (1, 1, 1, 1))
        luma = mix_channels(image, (RGB_MATRIX.red, RGB_MATRIX.green, RGB_MATRIX.blue), 0.0)
        return cls(luma, _join((blue - luma) / _TO_BLUE, (red - luma) / _TO_RED), line)

    def to_rgb(self) -> Any:
        """The inverse of `from_rgb`."""
        cb, cr = _split(self.chroma, (1, 1))
        red, blue = self.luma + _TO_RED * cr, self.luma + _TO_BLUE * cb
        green = (self.luma - RGB_MATRIX.red * red - RGB_MATRIX.blue * blue) / RGB_MATRIX.green
        return _join(red, green, blue, self.line).clip(0, 1)


@dataclass(frozen=True, eq=False)
class History:
    """The previous frame's surfaces, at half resolution."""

    surfaces: Any
    """As in `Drawing`."""
    warped: Any
    """The same, warped onto the current frame."""
    confidence: Any
    """Confidence in the flow, 0..1."""


def find_surfaces(drawing: Drawing) -> Drawing:
    """Add the `surfaces` of a frame on its own."""
    small, hue = _half_size(drawing.luma, drawing.chroma)
    line = resize_to(drawing.line, small.shape[-2:]).clip(0, 1)
    return replace(drawing, surfaces=_find_surfaces(small, hue, line))


def stabilize(drawing: Drawing, history: History) -> Drawing:
    """Blend the surfaces with their history where the image matches it. A repeated frame repeats them."""
    light, fields, lift = _split(drawing.surfaces, (1, 6, 1))
    old_light, old_lit, old_fields, old_lift = _split(history.warped, (1, 1, 5, 1))
    change = light - old_light
    old_fields = _join(old_lit + _mean(change), old_fields)  # a fade must not lag
    keep = _KEEP * history.confidence * _falloff(gaussian_filter(change * change, 1) * _CHANGED**-2)
    blended = _join(light, fields + keep * (old_fields - fields), lift + _KEEP_EXPOSURE * (old_lift - lift))
    repeated = _mean(abs(light - history.surfaces[..., :1, :, :])) == 0
    return replace(drawing, surfaces=array_module(light).where(repeated, history.surfaces, blended))


def fill(drawing: Drawing, amount: float) -> Drawing:
    """Flatten the colours of the surfaces by `amount`, 0..1, and redraw the lines."""
    small, hue = _half_size(drawing.luma, drawing.chroma)
    luma, chroma = _fill(drawing.luma.clip(0, 1), drawing.chroma, hue, drawing.surfaces, amount)
    return Drawing(luma, chroma, redraw_lines(drawing.line.clip(0, 1), small))


def flatten_rgb(image: Any, amount: float) -> Any:
    """Flatten a single image, RGB followed by an outline map."""
    return fill(find_surfaces(Drawing.from_rgb(image)), amount).to_rgb()


def _half_size(luma: Any, chroma: Any) -> tuple[Any, Any]:
    """Return luma and hue at half resolution."""
    size = [(side + 1) // 2 for side in luma.shape[-2:]]
    small = resize_to(luma, size).clip(0, 1)
    return small, resize_to(chroma, size) / (small + _HUE_FLARE)


def _find_surfaces(luma: Any, hue: Any, line: Any) -> Any:
    xp, light = array_module(luma), _lightness(luma)
    near_line, texture = gaussian_filter(line, 3), _texture(light, hue)
    guide = _join(_LIGHT_BARRIER * light, _HUE_BARRIER * hue)
    barriers = _barriers(guide, 1 / (1 + _MERGING * texture), _LINE_BARRIER * line)
    relative = (light - _blur(light, barriers, _SURFACE[:1])).clip(-0.6, 0.3)
    weight = xp.exp(_LIT_BIAS * relative) * (1.02 - line)
    weighted = _join(weight, weight * light, weight * hue, weight * (near_line + _DRAWN * 3 * texture))
    total, sums = _split(_blur(weighted, barriers, _SURFACE), (1, 4))
    lit, surface_hue, coverage = _split(sums / total, (1, 2, 1))
    shade = gaussian_filter(_blur(light, [0.04 * one for one in barriers], _CONTOUR) - lit, 1.1)
    deviation = _blur(abs(shade) + _BOLDER * near_line, barriers, _SURFACE[:2]) + _BOLDER * near_line
    contrast = (deviation * (1 / _FULL_CONTRAST)).clip(_LOW_CONTRAST, 1)
    lost = light - lit - shade
    detail = (
        gaussian_filter(lost * lost * (1 - 2 * line).clip(0, 1), 1)
        / (_DETAIL * (1 + _COARSER * texture)) ** 2
    )
    drawn = ((coverage - _BLANK) * (1 / (_DRAWN - _BLANK))).clip(0, 1)
    drawn = drawn * (1 - (lit - _PALE) * (1 / _PALE_RANGE)).clip(_PALE_FLATNESS, 1)
    subject = near_line + _METERING_FLOOR
    key = _mean(luma * subject) / _mean(subject)
    lift = xp.minimum((key - _NIGHT) / (_DULL - _NIGHT), (_BRIGHT - key) / (_BRIGHT - _DULL)).clip(0, 1)
    return _join(light, lit, shade, contrast, drawn * _falloff(detail), surface_hue, lift + 0 * luma)


def _texture(light: Any, hue: Any) -> Any:
    """1 in foliage, waves and clutter; 0 on smooth surfaces, at single edges, and on what may be a face."""
    busy = (abs(light - gaussian_filter(light, 1.5)) * (1 / _GRAIN)).clip(0, 1) * (1 - _warmth(hue))
    return ((gaussian_filter(busy, 6) - _CALM) * (1 / (_BUSY - _CALM))).clip(0, 1)


def _warmth(hue: Any) -> Any:
    blue, red = _split(hue, (1, 1))
    return ((red + 0.15 * blue) * (1 / _WARM)).clip(0, 1)


def _fill(luma: Any, chroma: Any, hue: Any, surfaces: Any, amount: float) -> tuple[Any, Any]:
    """Threshold the shade at full resolution, so that shadows have smooth, crisp edges."""
    _, lit, shade, contrast, flatness, surface_hue, lift = _split(surfaces, (1, 1, 1, 1, 1, 2, 1))
    size, flatness, shade = luma.shape[-2:], amount * flatness, shade / contrast
    # A step is about 1.5 pixels wide, but soft on faint gradients, where noise would move it far.
    slope = squared_gradient(shade)
    faint = _falloff(gaussian_filter(slope, 3) * _FAINT_SLOPE**-2)
    steepness = 1 / (0.7 * array_module(luma).sqrt(slope) + 0.004 + _SOFT_STEP * faint)
    base = lit + contrast * (shade - shade.clip(_DARKEST, _BRIGHTEST))
    shade, steepness = resize_to(shade, size), resize_to(steepness, size)
    first, second = (((start - shade) * steepness + 0.5).clip(0, 1) for start in _SHADOW_STARTS)
    tones = _luma(resize_to(base, size) - resize_to(_SHADOW_DEPTH * contrast, size) * (first + second))
    flat = luma + resize_to(flatness, size) * (tones - luma)

    towards = surface_hue - hue
    flat_hue = hue + towards * (flatness / (1 + sum_channels(towards * towards) * _OTHER_HUE**-2))
    tint, lift = _palette(flat_hue, base, flatness * contrast * resize_to(first, hue.shape[-2:]), lift)
    flat = flat + resize_to(amount * lift, size) * flat * flat * (1 - flat) * (_LIFT - flat) / (flat + _TOE)
    daylight = ((_mean(luma) - _NIGHT) / (_DAYLIGHT - _NIGHT)).clip(0, 1)
    darkness = (1 - close(_luma(base), _FEATURE) * (1 / _DARK)).clip(0, 1)
    flat = flat + resize_to(amount * _AMBIENT * daylight * darkness * darkness, size)
    size = chroma.shape[-2:]
    hue = chroma / (resize_to(luma, size) + _HUE_FLARE) + resize_to(flat_hue - hue + amount * tint, size)
    return flat, hue * (resize_to(flat, size) + _HUE_FLARE)


def _palette(hue: Any, light: Any, shadow: Any, lift: Any) -> tuple[Any, Any]:
    """Return the change of hue and the lift of each pixel: cool shadows, and brighter, clearer colours."""
    saturation = sum_channels(abs(hue))
    lift = lift - close(_warmth(hue), _FEATURE) * (lift - _SKIN_LIFT).clip(0, 1)
    coloured = (_mean(saturation) * (1 / _MONOCHROME) - 1).clip(0, 1)
    dark_grey = _falloff(saturation * (1 / _GREY)) * (0.6 - 0.6 * light).clip(0, 1)
    cooler = _join(*(cool * shadow + sky * dark_grey for cool, sky in zip(_COOL, _SKYLIGHT, strict=True)))
    return hue * (_RICHER * shadow + _CLEARER * lift) + coloured * cooler, lift


def _barriers(guide: Any, weight: Any, line: Any) -> list[Any]:
    """The extra distance from each pixel to the next below, and to the right. Gentle gradients add none."""
    barriers = []
    for here, there in (np.s_[..., :-1, :], np.s_[..., 1:, :]), (np.s_[..., :-1], np.s_[..., 1:]):
        step, ink = guide[there] - guide[here], line[there] + line[here]
        square = weight[here] * sum_channels(step * step) + ink * ink
        barriers.append(square * (15 + 45 * square))
    return barriers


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

"""Flat colours between the lines of a drawing: each surface gets its lit colour and up to two shadow tones.

A network averages such steps into gradients, so they are computed from its output, at half resolution:

    lit   = lightness, blurred within the lines and weighted towards the brighter side
    shade = lightness − lit, with smooth contours
    both  = blended with those of the previous frame, along the optical flow
    flat  = lit + contrast · steps(shade / contrast)

Beyond the last step, lightness follows the image, and so do small details and different hues. A gap in a line
therefore can't erase an object. Like `imaging.fields`, the functions accept arrays and tensors.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.drawing.lighting import brighten, meter, spare_skin, tint_colours, warmth
from scenivid.imaging.drawing.pen import redraw_lines
from scenivid.imaging.fields import (
    falloff,
    gaussian_filter,
    image_mean,
    join,
    mix_channels,
    resize_to,
    split,
    squared_gradient,
    sum_channels,
)
from scenivid.imaging.recursive import recursive_blur
from scenivid.imaging.tensors import array_module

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
_FULL_CONTRAST, _LOW_CONTRAST = 0.25, 0.38
"""Mean shade below which a surface's steps shrink, so that it keeps faint patterns, and their least scale."""
_BOLDER = 5.0
"""Shade that the coverage by lines counts for in that mean: figures have few, bold tones."""
_PALE, _PALE_RANGE, _PALE_FLATNESS = 0.55, 0.6, 0.2
"""Lightness from and over which flatness falls, and what remains: white on white often has no outline."""
_FAINT_SLOPE, _SOFT_STEP = 0.008, 0.25
"""Slope of the shade, per half-resolution pixel, below which a step widens, and its greatest width."""
_DARKEST, _BRIGHTEST = -0.95, 0.22
"""Shade beyond which a pixel is another object or a highlight, and keeps its contrast."""
_DETAIL, _OTHER_HUE = 0.09, 0.022
"""Contrast of small details, and distance from the surface's hue, at which flattening is halved."""
_DOUBTFUL = 0.1
"""Level of the outline map that doesn't count as coverage by lines; foliage has a haze of it."""
_BLANK, _DRAWN = 0.0012, 0.012
"""Coverage by lines over which a surface becomes flat. On a blank wall or sky, steps would be blotches."""
_GRAIN, _CALM, _BUSY = 0.03, 0.35, 0.8
"""Contrast of a texture's elements, and the range of their density over which they come to be a texture."""
_BRUSHWORK, _GREY = 0.3, 0.06
"""Share of the model's painting that a texture keeps, twice that if grey; and the saturation of grey."""
_MERGING, _COARSER = 4.0, 0.6
"""How much a texture weakens the barriers within it, and how much more contrast its details need."""
_KEEP, _KEEP_EXPOSURE, _CHANGED = 0.85, 0.96, 0.12
"""Weights of the previous frame, and the change of lightness at which the first is halved."""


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
        red, _, blue, line = split(image, (1, 1, 1, 1))
        luma = mix_channels(image, (RGB_MATRIX.red, RGB_MATRIX.green, RGB_MATRIX.blue), 0.0)
        return cls(luma, join((blue - luma) / _TO_BLUE, (red - luma) / _TO_RED), line)

    def to_rgb(self) -> Any:
        """The inverse of `from_rgb`."""
        cb, cr = split(self.chroma, (1, 1))
        red, blue = self.luma + _TO_RED * cr, self.luma + _TO_BLUE * cb
        green = (self.luma - RGB_MATRIX.red * red - RGB_MATRIX.blue * blue) / RGB_MATRIX.green
        return join(red, green, blue, self.line).clip(0, 1)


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
    light, fields, lift = split(drawing.surfaces, (1, 6, 1))
    old_light, old_lit, old_fields, old_lift = split(history.warped, (1, 1, 5, 1))
    change = light - old_light
    old_fields = join(old_lit + image_mean(change), old_fields)  # a fade must not lag
    keep = _KEEP * history.confidence * falloff(gaussian_filter(change * change, 1) * _CHANGED**-2)
    blended = join(light, fields + keep * (old_fields - fields), lift + _KEEP_EXPOSURE * (old_lift - lift))
    repeated = image_mean(abs(light - history.surfaces[..., :1, :, :])) == 0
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
    near_line, (dense, texture) = gaussian_filter((line - _DOUBTFUL).clip(0, 1), 3), _texture(light, hue)
    guide = join(_LIGHT_BARRIER * light, _HUE_BARRIER * hue)
    barriers = _barriers(guide, 1 / (1 + _MERGING * texture), _LINE_BARRIER * line)
    relative = (light - _blur(light, barriers, _SURFACE[:1])).clip(-0.6, 0.3)
    weight = xp.exp(_LIT_BIAS * relative) * (1.02 - line)
    weighted = join(weight, weight * light, weight * hue, weight * (near_line + _DRAWN * 2 * texture))
    total, sums = split(_blur(weighted, barriers, _SURFACE), (1, 4))
    lit, surface_hue, coverage = split(sums / total, (1, 2, 1))
    shade = gaussian_filter(_blur(light, [0.04 * one for one in barriers], _CONTOUR) - lit, 1.1)
    deviation = _blur(abs(shade) + _BOLDER * near_line, barriers, _SURFACE[:2]) + _BOLDER * near_line
    contrast = (deviation * (1 / _FULL_CONTRAST)).clip(_LOW_CONTRAST, 1)
    flatness = _flatness(coverage, lit, texture, (light - lit - shade) ** 2 * (1 - 2 * line).clip(0, 1))
    flatness = flatness * (1 - _BRUSHWORK * (2 * dense - texture))
    return join(light, lit, shade, contrast, flatness, surface_hue, meter(luma, near_line) + 0 * luma)


def _flatness(coverage: Any, lit: Any, texture: Any, lost: Any) -> Any:
    """How far each pixel takes its flat tone, 0..1. `lost` is the squared detail that the tone lacks."""
    drawn = ((coverage - _BLANK) * (1 / (_DRAWN - _BLANK))).clip(0, 1)
    below_white = (1 - (lit - _PALE) * (1 / _PALE_RANGE)).clip(_PALE_FLATNESS, 1)
    detail = gaussian_filter(lost, 1) / (_DETAIL * (1 + _COARSER * texture)) ** 2
    return drawn * below_white * falloff(detail)


def _texture(light: Any, hue: Any) -> tuple[Any, Any]:
    """Find dense detail, 0..1, and the part of it that may merge into patches, such as foliage and waves.

    Single edges aren't dense. Warm detail may be a face, and grey detail a façade or lettering.
    """
    busy = (abs(light - gaussian_filter(light, 1.5)) * (1 / _GRAIN)).clip(0, 1) * (1 - warmth(hue))
    dense = ((gaussian_filter(busy, 6) - _CALM) * (1 / (_BUSY - _CALM))).clip(0, 1)
    return dense, dense * (gaussian_filter(sum_channels(abs(hue)), 3) * (1 / _GREY) - 1).clip(0, 1)


def _fill(luma: Any, chroma: Any, hue: Any, surfaces: Any, amount: float) -> tuple[Any, Any]:
    """Threshold the shade at full resolution, so that shadows have smooth, crisp edges."""
    _, lit, shade, contrast, flatness, surface_hue, lift = split(surfaces, (1, 1, 1, 1, 1, 2, 1))
    size, flatness, shade = luma.shape[-2:], amount * flatness, shade / contrast
    # A step is about 1.5 pixels wide, but soft on faint gradients, where noise would move it far.
    slope = squared_gradient(shade)
    faint = falloff(gaussian_filter(slope, 3) * _FAINT_SLOPE**-2)
    steepness = 1 / (0.7 * array_module(luma).sqrt(slope) + 0.004 + _SOFT_STEP * faint)
    base = lit + contrast * (shade - shade.clip(_DARKEST, _BRIGHTEST))
    shade, steepness = resize_to(shade, size), resize_to(steepness, size)
    first, second = (((start - shade) * steepness + 0.5).clip(0, 1) for start in _SHADOW_STARTS)
    tones = _luma(resize_to(base, size) - resize_to(_SHADOW_DEPTH * contrast, size) * (first + second))
    flat = luma + resize_to(flatness, size) * (tones - luma)

    towards = surface_hue - hue
    flat_hue = hue + towards * (flatness / (1 + sum_channels(towards * towards) * _OTHER_HUE**-2))
    lift = spare_skin(lift, flat_hue)
    tint = tint_colours(flat_hue, base, flatness * contrast * resize_to(first, hue.shape[-2:]), lift)
    flat = brighten(flat, _luma(base), lift, amount)
    size = chroma.shape[-2:]
    hue = chroma / (resize_to(luma, size) + _HUE_FLARE) + resize_to(flat_hue - hue + amount * tint, size)
    return flat, hue * (resize_to(flat, size) + _HUE_FLARE)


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

"""The tone of a drawing: its levels and its local contrast, which are set before the model runs.

A painted background has clear midtones, deep blacks, and more contrast within each shape than a photograph.
The levels are a line in the log odds of the luma, so black and white stay where they are and nothing clips:

    log odds′ = slope · log odds + offset

They apply to the whole frame, since a coarse matte would leave halos. `lighting` undoes them on skin,
hair and deep blue clothes.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.colours import HUE_FLARE, rgb_luma
from scenivid.imaging.fields import Field, Value, coarse_blur, gaussian_filter, image_mean, shrink, split
from scenivid.imaging.pointwise import (
    clip,
    exp,
    falloff,
    lerp,
    log,
    pointwise,
    sqrt,
    square,
    squared_slope,
    stack,
)
from scenivid.imaging.ramps import ramp

_MIDDLE = 0.35
_APPROACH = 0.75
"""The mean log odds of a painting, and the share of the way there that a shot goes. The rest is its mood."""
_SPREAD = 1.35
"""The standard deviation of a painting's log odds."""
_SLOPE = (1.1, 1.7)
_SHIFT = (-0.3, 0.85)
"""Limits of the slope, and of the change of the mean. Beyond them, dusk would become day, and snow grey."""
_OPEN_SHADE = 0.9
"""The gain of the darkest tones where they fill a frame by day. It falls quickly towards the midtones."""
_BLACK = 0.12
"""The luma of filmed black. In a lit frame, that gain keeps it there, so it is neither milky nor crushed."""
_DEEPEST_SHADE = -0.6
"""The least gain. A lower one would merge the darkest tones."""
_LIT = (0.2, 0.36)
"""The filmed mean luma over which a dim frame becomes a lit one."""
_TOE = 0.03
"""Luma below which the levels fade, so that the noise in black isn't raised."""
_BUSY = 0.09
_BOOST = (0.6, 3.0)
"""The local contrast, in luma, at which a shot gets the least boost, and the limits of the boost."""
_SHAPE_SIGMAS = (0.7, 3.4)
"""The smallest shapes that gain contrast, at half resolution, and the largest, at a quarter."""
_FINE_SIGMAS = (0.55, 1.7)
_FINE_BOOST = 2.4
"""The same for leaves and wires, at full resolution, and their gain. Without it, the model melts them."""
_BOLD = 0.045
"""Their contrast, in luma, at which that gain is halved. The model keeps bolder ones anyway."""
_EDGE = 0.17
"""The difference in luma from which a neighbour belongs to another object. Raising it would draw a halo."""
_NOISE = 0.01
"""The difference below which it is noise, a compression block or a band in the sky."""
_SAMPLES = tuple(step / 7 for step in range(8))
"""The lumas for which the neighbourhood is filtered. Each pixel interpolates between two of them."""


@dataclass(frozen=True, eq=False)
class Levels:
    """The tone of a shot. Each field has one pixel."""

    slope: Field
    offset: Field
    boost: Field
    """The relative gain of local contrast."""
    shade: Field
    """The relative gain of the darkest tones."""

    def weaken(self, share: Value) -> Levels:
        """A `share` of the change, 0..1."""
        return Levels(lerp(1, self.slope, share), share * self.offset, share * self.boost, share * self.shade)

    def apply(self, luma: Field) -> Field:
        """Map luma in 0..1. The change fades towards white, so that skies keep their colour."""
        change = 1 / (1 + exp(-self.slope * _log_odds(luma) - self.offset)) - clip(luma, _TOE, 1 - _TOE)
        above_black = luma / (luma + _TOE)
        level = luma + change * (1 - square(luma)) * above_black
        return level * (1 + self.shade * square(square(1 - level)) * above_black)

    def undo(self, level: Field) -> Field:
        """The inverse of `apply`, by a fixed-point iteration."""
        luma = level
        for _ in range(3):
            luma = luma * (level + _TOE) / (self.apply(luma) + _TOE)
        return luma


def meter_levels(luma: Field, weights: Field, daylight: Field, sunlight: Field, filmed: Field) -> Levels:
    """Meter the exposed luma at quarter resolution.

    Args:
        daylight: the share of the slope's change that applies; 0 at night.
        sunlight: the same for the change of the mean; 0 at dusk too.
        filmed: the mean luma before the exposure.
    """
    total = image_mean(weights)
    odds = _log_odds(luma)
    mean = image_mean(weights * odds) / total
    spread = sqrt(image_mean(weights * square(odds - mean)) / total + 1e-6)
    slope = lerp(1, clip(lerp(1, _SPREAD / spread, _APPROACH), *_SLOPE), daylight)
    shift = sunlight * clip(_APPROACH * (_MIDDLE - mean), *_SHIFT)
    contrast = image_mean(_weigh_contrast(luma, coarse_blur(luma, _SHAPE_SIGMAS[1]), weights)) / total
    boost = lerp(_BOOST[1], _BOOST[0], clip(contrast / _BUSY))
    levels = Levels(slope, mean + shift - slope * mean, boost, 0 * slope)
    return replace(levels, shade=lerp(_OPEN_SHADE * sunlight, _keep_black(levels), ramp(filmed, *_LIT)))


def set_levels(rgb: Field, levels: Levels) -> Field:
    """Apply the levels alone to RGB in 0..1."""
    luma = rgb_luma(rgb)
    return _retone(luma, tuple(split(rgb)), _level(luma, levels), 0.0, 0.0)


def set_tone(rgb: Field, levels: Levels, subjects: Value = 0.0) -> Field:
    """Apply the levels, and raise the local contrast outside the matte of the `subjects`, which are flat.

    The detail is that of an unnormalized bilateral filter, which is the local Laplacian filter at one scale
    (Aubry et al. 2014).
    """
    luma = rgb_luma(rgb)
    level = _level(luma, levels)
    half = gaussian_filter(shrink(level), _SHAPE_SIGMAS[0])
    around = coarse_blur(_sample_differences(shrink(half)), _SHAPE_SIGMAS[1])
    detail = _find_detail(half, tuple(split(around)), levels, subjects)
    texture = _find_texture(gaussian_filter(shrink(squared_slope(half)), 1.0), levels, subjects)
    narrow, wide = (gaussian_filter(level, sigma) for sigma in _FINE_SIGMAS)
    fine = _find_fine_detail(narrow, wide, texture)
    return _retone(luma, tuple(split(rgb)), level, detail, fine)


def _keep_black(levels: Levels) -> Field:
    """The `Levels.shade` with which levels that have none leave `_BLACK` unchanged."""
    black = _BLACK + 0 * levels.slope
    plain, opened = levels.apply(black), replace(levels, shade=levels.shade + 1).apply(black)
    return clip((black - plain) / (opened - plain), _DEEPEST_SHADE, _OPEN_SHADE)


def _log_odds(luma: Field) -> Field:
    luma = clip(luma, _TOE, 1 - _TOE)
    return log(luma / (1 - luma))


def _within_object(difference: Field) -> Field:
    return difference * square(falloff(difference / _EDGE))


@pointwise
def _weigh_contrast(luma: Field, blurred: Field, weights: Field) -> Field:
    return weights * abs(luma - blurred)


@pointwise
def _level(luma: Field, levels: Levels) -> Field:
    return levels.apply(luma)


@pointwise
def _sample_differences(luma: Field) -> Field:
    return stack(*(_within_object(luma - sample) for sample in _SAMPLES))


@pointwise
def _find_detail(luma: Field, around: tuple[Field, ...], levels: Levels, subjects: Value) -> Field:
    detail = 0 * luma
    for sample, mean in zip(_SAMPLES, around, strict=True):
        weight = clip(1 - abs(luma - sample) / _SAMPLES[1])
        detail = detail + weight * (_within_object(luma - sample) - mean)
    return levels.boost * detail * (1 - falloff(detail / _NOISE)) * (1 - subjects)


@pointwise
def _find_texture(slope: Field, levels: Levels, subjects: Value) -> Field:
    """The gain of fine detail. Unlike grain, a texture still has a squared `slope` at half resolution."""
    is_texture = 1 - falloff(slope / (_NOISE / 2) ** 2)
    return _FINE_BOOST * clip(levels.boost / _BOOST[0]) * is_texture * (1 - subjects)


@pointwise
def _find_fine_detail(narrow: Field, wide: Field, gain: Field) -> Field:
    return gain * (narrow - wide) * falloff((narrow - wide) / _BOLD)


@pointwise
def _retone(luma: Field, rgb: tuple[Field, ...], level: Field, detail: Value, fine: Value) -> Field:
    """The colours keep their `Hue`. The detail fades towards black and white, where it would clip."""
    level = level + (detail + fine) * sqrt(clip(4 * level * (1 - level)))
    saturation = (level + HUE_FLARE) / (luma + HUE_FLARE)
    return stack(*(clip(level + saturation * (channel - luma)) for channel in rgb))

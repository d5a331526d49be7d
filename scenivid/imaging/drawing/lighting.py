"""Gives flat colours the light of anime: bright midtones, open blacks and cool shadows.

Hue and lightness are as in `flats`, at half resolution. The functions accept arrays and tensors.
"""

from __future__ import annotations

from typing import Any

from scenivid.imaging.fields import close, falloff, image_mean, join, resize_to, split, sum_channels
from scenivid.imaging.tensors import array_module

_COOL, _RICHER = (0.024, 0.005), 0.14
"""Hue (Cb, Cr) and relative saturation that the first shadow tone adds."""
_SKYLIGHT, _GREY = (0.022, -0.003), 0.04
"""Hue that dark greys gain, since anime has few neutral ones, and the saturation at which that is halved."""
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
"""Weight of every pixel in the mean luma, besides its coverage by lines: a backlit subject counts most."""
_AMBIENT, _DARK, _DAYLIGHT = 0.08, 0.34, 0.3
"""Luma that black gains, so that lines show on it; luma at which the gain ends; mean luma of daylight."""
_FEATURE = 9
"""Half-resolution pixels. Narrower things, such as eyes and letters, gain only as much as what is around."""


def meter(luma: Any, coverage: Any) -> Any:
    """The lift that a frame needs, 0..1, given each pixel's coverage by lines."""
    subject = coverage + _METERING_FLOOR
    key = image_mean(luma * subject) / image_mean(subject)
    ramps = (key - _NIGHT) / (_DULL - _NIGHT), (_BRIGHT - key) / (_BRIGHT - _DULL)
    return array_module(luma).minimum(*ramps).clip(0, 1)


def warmth(hue: Any) -> Any:
    """1 where a colour may be skin."""
    blue, red = split(hue, (1, 1))
    return ((red + 0.15 * blue) * (1 / _WARM)).clip(0, 1)


def spare_skin(lift: Any, hue: Any) -> Any:
    """Limit the lift on what may be skin, and on the features within it."""
    return lift - close(warmth(hue), _FEATURE) * (lift - _SKIN_LIFT).clip(0, 1)


def tint_colours(hue: Any, light: Any, shadow: Any, lift: Any) -> Any:
    """The change of hue that makes shadows cooler and lifted colours clearer."""
    saturation = sum_channels(abs(hue))
    coloured = (image_mean(saturation) * (1 / _MONOCHROME) - 1).clip(0, 1)
    dark_grey = falloff(saturation * (1 / _GREY)) * (0.6 - 0.6 * light).clip(0, 1)
    cooler = join(*(cool * shadow + sky * dark_grey for cool, sky in zip(_COOL, _SKYLIGHT, strict=True)))
    return hue * (_RICHER * shadow + _CLEARER * lift) + coloured * cooler


def brighten(luma: Any, unshaded: Any, lift: Any, amount: float) -> Any:
    """Lift midtones and blacks of full-size luma. `unshaded` is its half size, without shadow tones."""
    daylight = ((image_mean(luma) - _NIGHT) / (_DAYLIGHT - _NIGHT)).clip(0, 1)
    darkness = (1 - close(unshaded, _FEATURE) * (1 / _DARK)).clip(0, 1)
    size, ambient = luma.shape[-2:], amount * _AMBIENT * daylight * darkness * darkness
    curve = luma * luma * (1 - luma) * (_LIFT - luma) / (luma + _TOE)
    return luma + resize_to(amount * lift, size) * curve + resize_to(ambient, size)

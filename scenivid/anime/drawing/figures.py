"""Lights the figures apart from their background: a key light for dim ones, and open shade on white clothes.

Both are tone curves, which leave black and white alone and so draw no halo. Their strengths are measured
in a wide window over the cels. Unlike a measurement of connected figures, that can't jump when two of them
touch.

Lengths are in half-resolution pixels of a frame of 720 lines.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from scenivid.anime.drawing.colours import HUE_FLARE, Hue, Reduced, rgb_luma
from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.layers import FLOOR, Layers
from scenivid.imaging.fields import (
    Field,
    Value,
    dilate,
    erode,
    gaussian_filter,
    join,
    resize_to,
    separable_filter,
    shrink,
    split,
    zero_border,
)
from scenivid.imaging.pointwise import clip, lerp, maximum, minimum, pointwise, sqrt, square, stack
from scenivid.imaging.ramps import ramp, smoothstep

# Artwork.
_KEY_GAIN = 1.3
"""Relative gain of the darkest tones that a full key light reaches. It falls to 0 at white."""
_IN_THE_DARK = 0.5
"""The share of it that a person gets before a dark background, where black clothes would look faded."""
_ON_NEAR = 0.65
_ON_DISTANT = 1.5
"""The factors on it for near people, whose grain it would show, and for distant ones, whose outlines darken
them."""
_UNPAINTED_SKIN = 0.3
"""The luma up to which skin without a paint is raised, which is that of a dark brown paint."""
_WHITE_SHADE = 0.78
_OPENING = 0.74
"""The luma that the shade of white clothes approaches, and the share of the way that it goes."""

# The measurement.
_WINDOW = 56.0
_HALVINGS = 3
"""Sigma of the window, which is about as wide as a torso, and the halvings of the resolution before it."""
_WIDER = 3.6
"""The factor for a wider window, which holds a whole figure."""
_LEAST_COVER = 1e-3
"""Share of the window below which a mean says little."""
_DIM = (0.78, 0.5)
"""A figure's luma, as a power mean of order 4, over which the key light rises."""
_BRIGHT_ROOM = (0.3, 0.6)
"""Luma of the background over which it rises from `_IN_THE_DARK` to 1."""
_DISTANT = (0.3, 0.15)
_NO_SKIN = (0.08, 0.03)
"""Shares of cels in the wider window, and of skin in those, over which the matte may have missed limbs."""
_LETTER = 9
"""The width below which white is a caption or a print, which says nothing about the cloth."""
_ROW = (1 / 17,) * 17
_PAIRED = 4.0
"""A filter along the rows of the measurement, and the area of shade that white cloth in it accounts for."""
_PAIRED_SHARE = (0.1, 0.22)
"""Share of such cloth among the grey cloth in the wider window over which all of it is shade."""
_SUNNY = (1.35, 1.1)
"""`Light.gain` over which a frame may have such deep shade. In a dim room, it is a suit beside a shirt."""

# What counts as what.
_FUR_RIM = 5
"""Side of the square, in the matte's pixels, by which an animal's cel may exceed its matte."""
_SURE = (0.5, 0.95)
"""The cel's share over which the key light begins. Fast motion smears less than that over the background."""
_BLACK = (0.19, 0.45)
"""Brightness over which the key light begins, so that black clothes and pupils stay black. A steeper onset
would amplify each change of the light on dark clothes."""
_COLOURFUL = 0.9
"""Brightness of a unit of chroma. Deep blue isn't black, and bright red has no room for more light."""
_SKIN_TOE = 0.3
_BLOT_TOE = 0.14
"""How much earlier the key light begins on skin, and on fur and distant figures, which would be blots."""
_DYED = (0.35, 0.25)
_PURPLISH = (0.06, 0.02)
"""Red hue and blue hue over which a warm colour may be skin."""
_MURKY = (0.28, 0.2)
"""Luma over which such a colour is lit as skin without a matte. A lighter one is legible anyway."""
_DEEP_SHADE = (0.68, 0.56)
"""Luma over which grey cloth counts in the measurement. A lighter shadow needs no opening."""
_WHITE = (0.74, 0.86)
"""Luma over which grey cloth becomes white."""
_SHADED_WHITE = (0.2, 0.38)
"""Luma over which grey cloth may be the shade of white cloth. Darker cloth is black."""
_GREY = (0.22, 0.16)
_UNDYED = (0.13, 0.08)
"""The result of `_measure_dye` over which cloth may be white in the shade, and in the light."""
_DYE_BLUE = 1.7
_DYE_YELLOW = 0.8
_DYE_RED = 2.0
_DYE_GREEN = 4.5
"""The weights in that measure."""


@dataclass(frozen=True, eq=False)
class FigureLight:
    """What both curves need to know, 0..1, at any size. The defaults change nothing."""

    key: Value = 0.0
    """1 around a dim figure."""
    white: Value = 0.0
    """1 around white clothes that are partly in the shade."""
    distant: Value = 0.0
    """1 around small figures on which the matte has found no skin."""
    people: Value = 1.0
    """0 on animals and things, which have neither skin nor clothes, and 1 elsewhere."""
    lightest_skin: Value = _UNPAINTED_SKIN
    """The luma up to which skin may be raised."""

    @classmethod
    def of(cls, measured: Sequence[Field], people: Value, paint: tuple[Field, Field] | None) -> FigureLight:
        """Complete a result of `meter_figures`. `paint` is the opacity and the RGB of the skin's paint."""
        if not measured:
            return NO_FIGURES
        key, white, distant = measured
        if paint is None:
            return cls(key, white, distant, people)
        opacity, colour = paint
        return cls(key, white, distant, people, lerp(_UNPAINTED_SKIN, rgb_luma(colour), opacity))


NO_FIGURES = FigureLight()


@dataclass(frozen=True, eq=False)
class FigureCurve:
    """Both curves for each pixel. They are designed at half resolution, and applied to the full-size luma."""

    key: Field
    white: Field
    """Their strengths."""
    colour: Field
    """The brightness that the pixel has beyond its luma."""
    shaded: Field
    """The luma that a shadow has taken. It counts too, or a shadow would be left out as black."""
    toe: Field
    """How much earlier the key light begins."""
    ceiling: Field
    """The luma at which it ends."""
    skin: Field
    """1 on what is lit as skin."""

    @classmethod
    def design(
        cls,
        luma: Field,
        paint: Field,
        hue: Hue,
        layers: Layers,
        figures: FigureLight,
        light: Light,
        amount: float,
    ) -> FigureCurve:
        """Design the curves of a pixel, by an `amount` of 0..1. At night, they change nothing.

        `paint` is the luma that the pixel would have outside its shadow.
        """
        strength = amount * light.daylight
        cloth = _find_grey_cloth(hue, layers, figures.people)
        white = strength * ramp(light.gain, *_SUNNY) * figures.white * cloth
        warm = figures.people * hue.warmth * ramp(hue.red, *_DYED) * ramp(hue.blue, *_PURPLISH)
        skin = maximum(warm * figures.distant * ramp(luma, *_MURKY), layers.skin)
        key = strength * figures.key * lerp(1, lerp(_ON_NEAR, _ON_DISTANT, figures.distant), figures.people)
        return cls(
            key=key * ramp(layers.cel - layers.hair, *_SURE) * (1 - white),
            white=white,
            colour=_COLOURFUL * hue.saturation * (luma + HUE_FLARE),
            shaded=paint - luma,
            toe=maximum(_SKIN_TOE * skin, _BLOT_TOE * lerp(1 - figures.people, 1, figures.distant)),
            ceiling=lerp(lerp(1, _UNPAINTED_SKIN, layers.skin), figures.lightest_skin, warm),
            skin=skin,
        )

    def find_lit(self, luma: Field) -> Field:
        """The strength of the key light on a pixel of this luma."""
        return self.key * ramp(luma + self.colour + self.shaded + self.toe, *_BLACK)

    def find_shade(self, luma: Field) -> Field:
        """1 where a pixel of this luma is the shade of white cloth."""
        return self._find_white(luma) * ramp(luma, _WHITE[1], _WHITE[0])

    def add_key_light(self, luma: Field, ambient: Field) -> Field:
        """Raise the luma, and leave room below the ceiling for `ambient`."""
        room = clip(1 - luma - self.colour)
        raised = luma * (1 + _KEY_GAIN * self.find_lit(luma) * square(room))
        return minimum(raised, maximum(luma, self.ceiling - ambient))

    def open_shade(self, luma: Field) -> Field:
        """Merge the shade of white cloth into one light tone."""
        return lerp(luma, maximum(luma, _WHITE_SHADE), _OPENING * self._find_white(luma))

    def _find_white(self, luma: Field) -> Field:
        return self.white * smoothstep(luma + self.shaded, *_SHADED_WHITE)


def find_people(subjects: Field, people: Value) -> Value:
    """`FigureLight.people` from two mattes. A doubtful rim must not pass for fur, and be lit."""
    return people if isinstance(people, float) else 1 - dilate(subjects - people, _FUR_RIM)


def meter_figures(image: Reduced, layers: Layers, people: Value, scale: float) -> tuple[Field, ...]:
    """Measure the first three fields of `FigureLight` in one frame. `scale` multiplies the window."""
    light, white_cloth, grey_cloth = _sample(image, layers, people)
    light, cloth = shrink(light, _HALVINGS), shrink(join(erode(white_cloth, _LETTER), grey_cloth), _HALVINGS)
    sigma = scale * _WINDOW / 2**_HALVINGS
    key = _rate_dimness(*split(gaussian_filter(light[..., 1:, :, :], sigma)))
    white = _rate_whiteness(cloth, _WIDER * sigma)
    skin, cel = split(gaussian_filter(light[..., :2, :, :], _WIDER * sigma))
    distant = ramp(cel, *_DISTANT) * ramp(skin / cel, *_NO_SKIN)
    return tuple(resize_to(one + FLOOR, image.luma.shape[-2:]) for one in (key, white, distant))


@pointwise
def _sample(image: Reduced, layers: Layers, people: Value) -> tuple[Field, Field, Field]:
    """The skin with the arguments of `_rate_dimness`; the white cloth; and the grey cloth."""
    luma, cel = image.luma, layers.cel
    cloth = _find_grey_cloth(image.hue, layers, people) * ramp(luma, *_SHADED_WHITE)
    is_white = ramp(luma, *_WHITE) * ramp(_measure_dye(image.hue), *_UNDYED)
    light = stack(layers.skin, cel, cel * people, cel * square(square(luma)), layers.background * luma)
    return light, cloth * is_white, cloth * ramp(luma, *_DEEP_SHADE)


def _rate_dimness(cel: Field, people: Field, powers: Field, background: Field) -> Field:
    level = sqrt(sqrt(powers / cel + FLOOR))
    is_dark = 1 - ramp(background / (1 - cel + _LEAST_COVER), *_BRIGHT_ROOM)
    return ramp(level, *_DIM) * lerp(1, _IN_THE_DARK, is_dark * people / cel)


def _rate_whiteness(cloth: Field, sigma: float) -> Field:
    """Light and shade lie side by side, whereas a white shirt lies above its grey trousers."""
    white, grey = split(separable_filter(cloth, _ROW, (1.0,)))
    # A replicated border would outweigh the rest of so wide a window.
    shares = zero_border(join(minimum(_PAIRED * white, grey), grey), 1)
    paired, grey = split(gaussian_filter(shares, sigma))
    return smoothstep(paired / (grey + _LEAST_COVER), *_PAIRED_SHARE)


def _find_grey_cloth(hue: Hue, layers: Layers, people: Value) -> Field:
    return (layers.cel - layers.skin - layers.hair) * people * smoothstep(_measure_dye(hue), *_GREY)


def _measure_dye(hue: Hue) -> Field:
    """A saturation in which yellow, which grass casts into shade, counts less than denim or skin."""
    blue_or_yellow = maximum(_DYE_BLUE * hue.blue, -_DYE_YELLOW * hue.blue)
    return blue_or_yellow + maximum(_DYE_RED * hue.red, -_DYE_GREEN * hue.red)

"""The paints of a face, derived from the colours that the style gave its skin."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.anime.drawing.lighting import WARM_SHADOW
from scenivid.anime.faces.matte import SkinMatte
from scenivid.imaging.colour import LUMA, luma_of
from scenivid.imaging.geometry import Array, follow_share, lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp

_WAVERING = 0.12  # a relative change of the skin's colour that is smoothed
_SKIN_RATE = 0.25  # the weight of a new frame in such a change

_LIT_PAINT = (0.9, 1.0)  # a ramp of the luma, divided by the face's mean

_SHADE_LUMA = 0.79  # the shadow tone divided by the lit skin
_SHADE_TINT = 0.85  # its change of chroma, in `WARM_SHADOW` for each unit of luma

# Factors of the lit skin's RGB.
_INK = (0.17, 0.12, 0.15)
_LINE_ON_DARK = (0.14, 0.09, 0.09)
_LINE_ON_LIGHT = (0.34, 0.2, 0.2)
_LIGHT_SKIN = (0.3, 0.7)  # a ramp of the skin's luma between those two
_VIVID_RANK = 0.9  # the quantile of chroma around a face that shows whether the style has colour
_COLOURED = (0.04, 0.16)  # a ramp of the style's chroma from monochrome to colour
_SOME_HAIR = 0.002  # the share of the head grid that hair must cover to be measured

_SKIN_PEAKS = (0, 0.22, 0.34, 0.62, 0.8, 1)  # the skin's brightest channel
_WHITE_LEVELS = (0.04, 0.36, 0.66, 0.84, 0.93, 1.0)  # white next to each of those
_SKIN_PALLORS = (0.2, 0.55, 0.8)  # its middle channel divided by its brightest; low under a coloured lamp
_WHITE_TINTS = (0.6, 0.2, 0.12)  # the share of the skin's hue in white, for each of those
_HIGHLIGHT = 1.15  # a reflection divided by white

_DARK_IRIS = (0.3, 0.18, 0.13)
_PALE_IRIS = (0.21, 0.35)  # a ramp of the filmed luma, from which the hue counts
_GLARE = 0.55  # a factor of that luma behind glasses, whose reflections add to it
_IRIS_LUMAS = (0.28, 0.42)  # the range of a pale iris's paint
_IRIS_CHROMA = 1.7  # the drawn saturation divided by the filmed one; grey stays grey


@dataclass(frozen=True, eq=False)
class FacePalette:
    """The colours of one face, RGB in 0..1."""

    skin: Array
    shade: Array
    hair: Array | None
    """Its mean as the style drew it, for the beard; None without a beard, or if no hair shows."""
    beard: Array | None
    """The same for the beard itself."""
    line: Array
    ink: Array
    """Lashes and pupils."""
    white: Array
    """White in this light: dim in a dark room, and tinted by a coloured lamp."""
    highlight: Array
    saturation: float
    """1, or less where the source has no colour or the style removes it."""

    def of(self, relative: Array) -> Array:
        """Convert a colour that is relative to the skin's to RGB."""
        return np.asarray((self.skin * relative).clip(0, 1))


def measure_skin(styled: Array, matte: SkinMatte, has_paints: bool = False) -> Array:
    """The colour of lit skin, from the stylized frame on a head grid, RGB. `has_paints` is as in `Cast`."""
    weights = matte.lit.ravel() + 1e-9
    if has_paints:  # the paint's shadow tone would make the face ruddier than the neck
        luma = luma_of(styled).ravel() + 1e-3
        weights *= ramp(luma / np.average(luma, weights=weights), *_LIT_PAINT)
    return np.asarray(weights @ styled.reshape(-1, 3) / weights.sum())


def filter_skin(before: Array | None, seen: Array) -> Array:
    """Steady that colour, which wavers as a head moves, but follow a change of light at once."""
    if before is None:
        return seen
    change = abs(seen - before).max() / (seen.max() + 1e-3)
    return lerp(before, seen, max(float(follow_share(change, _WAVERING)), _SKIN_RATE))


def mix_palette(skin: Array, styled: Array, matte: SkinMatte, colour: float) -> FacePalette:
    """The paints that go with a skin colour and with the stylized frame on the head grid, RGB.

    `colour` is as in `Light`. Unlike that frame, it doesn't count a banner below the chin.
    """
    peak = float(skin.max()) + 1e-3
    chromas = np.sort(np.ptp(np.array(cv.split(styled[::4, ::4])), axis=0), axis=None)
    has_colour = max(colour, ramp(float(np.ptp(skin)) / peak, *_COLOURED))  # a night has little elsewhere
    saturation = has_colour * ramp(chromas[int(_VIVID_RANK * len(chromas))] / peak, *_COLOURED)
    shade = _mix_shade(skin, saturation)
    white = np.interp(peak, _SKIN_PEAKS, _WHITE_LEVELS) * lerp(
        1, skin / peak, np.interp(np.sort(skin)[1] / peak, _SKIN_PALLORS, _WHITE_TINTS)
    )
    return FacePalette(
        skin,
        shade,
        _measure_hair(styled, matte.glossy) if matte.facial_hair else None,
        _measure_hair(styled, matte.inner_beard) if matte.facial_hair else None,
        mix_line(skin),
        skin * _INK,
        white,
        np.minimum(white * _HIGHLIGHT, 1),
        saturation,
    )


def mix_line(skin: Array) -> Array:
    """The colour of the lines on a skin."""
    return np.asarray(skin * lerp(_LINE_ON_DARK, _LINE_ON_LIGHT, ramp(skin @ LUMA, *_LIGHT_SKIN)))


def _measure_hair(styled: Array, plane: Array) -> Array | None:
    weights = plane.ravel()
    if weights.mean() < _SOME_HAIR:
        return None
    return np.asarray(weights @ styled.reshape(-1, 3) / weights.sum())


def _mix_shade(skin: Array, saturation: float) -> Array:
    """The shadow tone, with the tint that the style gives to the shadows of arms and hands."""
    red, green, blue = LUMA.tolist()
    redder = 2 * (1 - red) * WARM_SHADOW.red
    bluer = 2 * (1 - blue) * WARM_SHADOW.blue
    tint = np.array([redder, -(red * redder + blue * bluer) / green, bluer])  # from Cr and Cb, at equal luma
    return np.asarray(_SHADE_LUMA * (skin + _SHADE_TINT * saturation * (skin @ LUMA) * tint).clip(0))


def iris_colour(filmed: Array, glasses: float) -> Array:
    """A vivid paint for an iris. The hue of a dark one is only what it mirrors, so that is brown."""
    luma = float(filmed @ LUMA)
    pale = lerp(1, filmed / (luma + 1e-3), _IRIS_CHROMA) * np.clip(luma, *_IRIS_LUMAS)
    return lerp(_DARK_IRIS, pale.clip(0, 1), ramp(luma * float(lerp(1, _GLARE, glasses)), *_PALE_IRIS))

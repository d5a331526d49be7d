"""Repaints the flat colours of skin and hair with each person's own paints, which `anime.paints` mixes.

A pixel keeps its brightness relative to its surface, so shadows and details stay. The matte says what is
repainted. Only what has a very different colour is spared, such as a ring on a hand or a ribbon in the hair.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.colours import HUE_FLARE, Drawing, Hue, to_luma
from scenivid.anime.drawing.exposure import Light, expose
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.lighting import WARM_SHADOW
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.anime.drawing.tone import set_levels
from scenivid.imaging.fields import Field, Value, join, shrink, split
from scenivid.imaging.pointwise import Range, clip, lerp, maximum, minimum, pointwise, sqrt, square
from scenivid.imaging.ramps import ramp, smoothstep

_PAINT_PLANES = 7
"""The opacity, the filmed RGB and the paint's RGB."""


@dataclass(frozen=True, kw_only=True)
class _Material:
    """How skin or hair is repainted. Levels are relative to the person's filmed luma or to a surface's."""

    same_paint: Range
    """Levels between which a surface gets the lit paint, so that arms match the face."""
    shadow: Range
    """Levels within a surface that merge into one shadow tone."""
    merged: float
    """The contrast that remains there."""
    sheen: float
    """The contrast that remains above the lit tone."""
    glossy: float
    """How far a pixel is judged by its surface's hue, so that a grey reflection is repainted too."""
    own_hue: float
    """The share that remains of a pixel's difference in hue, as of lips or a dyed strand."""
    own_sallow_hue: float
    """The same for a pixel that is less red than the filmed colour, as necks and arms are."""
    warmth: float
    """The tint of the shadow, in `WARM_SHADOW`."""
    other_hue: Range
    """The difference from the filmed hue over which the paint ends."""
    darker: Range
    brighter: Range
    """Levels over which a pixel becomes something else."""
    paler: Range
    """The same for a whole surface that is also lighter than the paint, and so needs none."""


_SKIN = _Material(
    same_paint=(0.78, 1.6),
    shadow=(0.45, 0.82),
    merged=0.45,
    sheen=0.3,
    glossy=0.55,
    own_hue=0.35,
    own_sallow_hue=0.1,
    warmth=0.8,
    other_hue=(0.08, 0.14),
    darker=(0.32, 0.12),
    brighter=(2.2, 3.2),
    paler=(1.1, 1.4),
)
_HAIR = _Material(
    same_paint=(0.55, 1.35),
    shadow=(0.45, 0.75),
    merged=0.8,
    sheen=0.9,
    glossy=0.0,
    own_hue=0.85,
    own_sallow_hue=0.85,
    warmth=0.1,
    other_hue=(0.22, 0.32),
    darker=(0.15, 0.05),
    brighter=(3.0, 4.5),
    paler=(2.5, 3.5),
)
_FLARE = 0.04
"""Added to lumas before they are divided, so that noise in black hair isn't amplified."""
_COVERED = (0.25, 0.75)
"""The matte's level over which the paint becomes opaque."""
_REDDER = (0.0, 0.02)
"""The difference in redness over which `own_hue` applies."""

# Clothes in the colour of their wearer's skin would look bare.
_SKIN_LIKE_HUE = (0.07, 0.03)
"""The difference from the filmed skin's hue over which a garment comes to look like it."""
_SKIN_LIKE_LEVEL = (0.5, 0.3)
"""The same for its luma and the paint's, relative to the brighter of the two."""
_CLOTH_DARKENING = 0.14
_CLOTH_ENRICHING = 0.12
"""The share of its luma that it then loses, and of its saturation that it gains. It keeps its chroma, so a
missed arm is only in shadow, and doesn't turn grey."""


@dataclass(frozen=True, eq=False)
class Paint:
    """The skin or the hair of whoever is at each place of the frame, at a low resolution."""

    opacity: Field
    filmed: Field
    """RGB."""
    colour: Field
    """RGB of the lit tone."""


@dataclass(frozen=True, eq=False)
class Paints:
    """The paints of the people in a frame."""

    skin: Paint
    hair: Paint
    clothes: Field
    """1 around clothes, which tells them from the other cels, such as animals."""
    underexposure: Field
    """The logarithm of the gain that would expose their faces well; one pixel."""
    doubtful: Value = 0.0
    """As in `Heads`. There, a paint merges no tones, since they are all that shows a beard or a smile."""
    certain: Value = 0.0
    """`Heads.skin`. It is painted in any light, so that a spotlight doesn't part a face from its neck."""

    @classmethod
    def of(cls, planes: Field, underexposure: Field) -> Paints:
        """Name the planes: those of the skin's `Paint`, those of the hair's, and `clothes`."""
        skin, hair = (
            Paint(one[..., :1, :, :], one[..., 1:4, :, :], one[..., 4:, :, :])
            for one in (planes[..., :_PAINT_PLANES, :, :], planes[..., _PAINT_PLANES:-1, :, :])
        )
        return cls(skin, hair, planes[..., -1:, :, :], underexposure)


@dataclass(frozen=True, eq=False)
class Tone:
    """A colour. Its hue may have half the resolution of its luma."""

    luma: Field
    hue: Hue

    @classmethod
    def from_rgb(cls, rgb: Field) -> Tone:
        drawing = Drawing.from_rgb(join(rgb, rgb[..., :1, :, :]))
        return cls(drawing.luma, Hue(*split(drawing.chroma / (drawing.luma + HUE_FLARE))))


_Swatch = tuple[Field, Tone, Tone]
"""A `Paint` in the colours of the drawing."""
_Coat = tuple[Field, Field, Field]
"""The opacity of a paint, the luma that becomes its lit tone, and the luma of that."""


def repaint(flat: Tone, relit: Tone, surfaces: Surfaces, paints: Paints, light: Light, amount: float) -> Tone:
    """Lay the paints over `relit` by `amount`. `flat` is that before `relight`."""
    skin, hair = (
        (
            amount * one.opacity,
            Tone.from_rgb(set_levels(expose(clip(one.filmed), light, amount), light.levels.weaken(amount))),
            Tone.from_rgb(one.colour),
        )
        for one in (paints.skin, paints.hair)
    )
    small = replace(flat, luma=shrink(flat.luma))
    layers = Layers.of(surfaces.mattes)
    gain, hue = _dye_clothes(relit.hue, surfaces.lit, surfaces.hue, layers, skin, paints.clothes)
    coats, hue = _mix_coats(
        small,
        hue,
        surfaces.lit,
        surfaces.hue,
        layers,
        skin,
        hair,
        light.colour,
        paints.doubtful,
        paints.certain,
    )
    return Tone(_apply_coats(flat.luma, relit.luma, gain, coats, paints.doubtful), hue)


@pointwise
def _dye_clothes(
    hue: Hue, lit: Field, around: Hue, layers: Layers, skin: _Swatch, clothes: Field
) -> tuple[Field, Hue]:
    """A factor of the luma, and the hue, with which clothes differ from the skin."""
    opacity, filmed, paint = skin
    distance = sqrt(square(around.blue - filmed.hue.blue) + square(around.red - filmed.hue.red) + 1e-12)
    surface = to_luma(lit)
    contrast = abs(surface - paint.luma) / (maximum(surface, paint.luma) + _FLARE)
    worn = opacity * clothes * ramp(layers.cel - layers.skin - layers.hair, *_COVERED)
    share = worn * smoothstep(distance, *_SKIN_LIKE_HUE) * ramp(contrast, *_SKIN_LIKE_LEVEL) * around.warmth
    saturation = 1 + _CLOTH_ENRICHING * share
    return 1 - _CLOTH_DARKENING * share, Hue(saturation * hue.blue, saturation * hue.red)


@pointwise
def _mix_coats(
    flat: Tone,
    hue: Hue,
    lit: Field,
    around: Hue,
    layers: Layers,
    skin: _Swatch,
    hair: _Swatch,
    coloured: Field,
    doubtful: Value,
    certain: Value,
) -> tuple[tuple[_Coat, ...], Hue]:
    surface = to_luma(lit) + _FLARE
    coats = []
    parts = (_HAIR, layers.hair, hair, 0.0), (_SKIN, layers.skin, skin, certain)
    for material, matte, (opacity, filmed, paint), sure in parts:
        usual = filmed.luma + _FLARE
        level = (flat.luma + _FLARE) / usual
        blue = lerp(flat.hue.blue, around.blue, material.glossy) - filmed.hue.blue
        red = lerp(flat.hue.red, around.red, material.glossy) - filmed.hue.red
        # Skin and hair are paler where they are brighter. What gains in both is dyed, as an orange shirt is.
        dyed = maximum(flat.hue.saturation - filmed.hue.saturation, 0) * maximum(level - 1, 0)
        same_hue = 1 - smoothstep(sqrt(square(blue) + square(red) + 1e-12) + dyed, *material.other_hue)
        is_lit = 1 - ramp(level, *material.darker)
        same_level = is_lit - ramp(level, *material.brighter)
        same_level = same_level * (1 - ramp(surface / maximum(usual, paint.luma + _FLARE), *material.paler))
        cover = opacity * ramp(matte, *_COVERED) * lerp(same_hue * same_level, is_lit, sure)

        base = usual * lerp(clip(surface / usual, *material.same_paint), 1, doubtful)
        base = lerp(base, maximum(base, surface), sure)
        warmth = material.warmth * coloured * ramp((flat.luma + _FLARE) / base, 1, material.shadow[1])
        own = lerp(material.own_sallow_hue, material.own_hue, ramp(red, *_REDDER)) * lerp(1, same_hue, sure)
        hue = Hue(
            lerp(hue.blue, paint.hue.blue + own * blue + warmth * WARM_SHADOW.blue, cover),
            lerp(hue.red, paint.hue.red + own * red + warmth * WARM_SHADOW.red, cover),
        )
        coats.append((cover, base, paint.luma + _FLARE))
    return tuple(coats), hue


@pointwise
def _apply_coats(flat: Field, luma: Field, gain: Field, coats: tuple[_Coat, ...], doubtful: Value) -> Field:
    luma = gain * luma
    for material, (cover, base, paint) in zip((_HAIR, _SKIN), coats, strict=True):
        level = (flat + _FLARE) / base
        low, high = material.shadow
        floor = high - material.merged * (high - low)
        tone = floor * minimum(level / low, 1) + (high - floor) * ramp(level, low, high)
        tone = tone + clip(level, high, 1) - high + material.sheen * maximum(level - 1, 0)
        tone = lerp(tone, minimum(level, tone), doubtful)
        luma = lerp(luma, clip(paint * tone - _FLARE), cover)
    return luma

"""Mixes a person's paints from their estimated colours, the filmed ones and the light of the scene.

Colours are gamma-encoded RGB in 0..1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.drawing.exposure import meter, white_balance
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import average_leaves
from scenivid.perception.faces.colours import TONES, Hair, PersonColours, apparent_tone, skin_colour
from scenivid.perception.matte import Matte

# Artwork.
_SKIN_PAINTS = np.array([
    (246, 212, 193), (243, 205, 181), (238, 195, 167), (227, 179, 146), (203, 151, 116),
    (170, 118, 87), (141, 94, 69), (115, 76, 57), (93, 63, 50), (74, 52, 44),
]) / 255  # fmt: skip
"""Lit skin for each of `TONES`. The eye judges light skin by its highlights, so its paint is lighter than in
a photograph. Dark skin keeps its lightness, and gains saturation."""
_HAIR_LIFT = (0.94, 1.08)
_FAIR_HAIR = (0.3, 0.55)
"""A factor of dark hair and of fair or vivid hair, and a ramp of the brightest channel between them. The
first is measured with its sheen, and the second makes up for the lines and shadows that are drawn on it."""
_HAIR_SATURATION = 1.15
_SILVER = np.array([0.99, 1.0, 1.03])
"""The hue of grey and white hair. It is filmed with the scalp that shows through, and would pass for that."""
_WHITE_HAIR = 0.86
"""The luma to which white hair is lightened."""
_BLACK_HAIR = np.array([0.045, 0.045, 0.06])
"""Added to black hair by day, so that its lines show. More would make it milky."""
_DARK_HAIR = (0.2, 0.02)
"""Luma over which that begins."""

# How far the estimates are trusted.
_LEAST_MARGIN = 0.5
"""The share of the skin's margin that remains when a paint is lighter than the filmed skin."""
_DARK = (5.0, 7.0)
_MOST_FILMED = 0.7
"""The estimated tone over which skin keeps more of its filmed lightness, and the largest share of that.
Below it, the margin is the only guard, because the model takes light skin in dim light for a medium tone."""
_AGREEING = 1.0
"""The steps within which a view's estimate agrees with the mean of a person's views."""
_SHARED_ERROR = 0.3
"""The share of the margin that remains however many views agree, because they share the model's errors."""
_DIM = (1.5, 3.0)
"""The steps by which skin is filmed darker than it is estimated, over which the margin may shrink."""
_OFTEN_LIT = (0.1, 0.35)
"""A ramp of `LitSkin.weight`. A passing arm or beam is in few of a person's views."""
_LIGHT_SKIN = (5.5, 4.5)
_BY_DAY = (0.7, 0.95)
"""The estimated tone and the `Light.daylight` over which it counts. A spotlight makes any skin pale."""
_HAIR_GAINS = (1.0, 2.0)
"""The range of the factor by which hair is lightened with its face. Backlit hair is bright already."""
_DARK_CLASSES = [list(Hair).index(one) for one in (Hair.BLACK, Hair.DARK_BROWN)]
"""Such hair isn't lightened. What is measured of it is mostly sheen and flare, and it would turn grey."""
_GREY_CLASSES = [list(Hair).index(one) for one in (Hair.GREY, Hair.WHITE)]
_GREYING = (0.4, 0.75)
"""A ramp of their probability."""
_LIGHTEST_HAIR = 0.92
"""The level that this approaches, in the brightest channel."""

# The light.
_FLARE = 0.04
"""Added to colours before they are divided."""
_COLOURED_LIGHT = (0.2, 0.5)
"""Size of a cast on the skin, in log RGB, over which it changes from poor white balance to intended light."""
_KNOWN_LIGHT = (0.52, 0.36)
"""The same below which skin can be told from other things. Beyond it, and in black and white, people keep
their filmed colours."""
_KEPT_CAST = (0.45, 0.8)
"""The share of a poor white balance and of intended light that tints the paints. The first also keeps the
person's undertone."""
_AMBIENT = 0.3
_NIGHT = (1.0, 0.6)
"""The share of the frame's mean hue that tints the paints, and the `Light.daylight` over which it sets in."""
_PALE = (6.0, 4.4)
"""The tone over which a paint becomes pale enough for that."""
_FILL = (1.15, 2.0)
"""The most by which skin is brightened beyond the scene's exposure, at night and by day."""
_KNOWN_FILL = (1.15, 2.5)
"""The same for a known tone. The reserve keeps its paint in a slightly dimmer shot."""
_LEAST_WEIGHT = 1e-4
"""Of an overlay in that mean, in case nothing else is left."""
_POOR_LIGHT = 0.1
"""The least `ColourView.lighting`."""


@dataclass(frozen=True, eq=False)
class Swatches:
    """One person's colours. Each array has a row for the skin and one for the hair."""

    filmed: Array
    """[2, 3]."""
    paints: Array
    """The lit tones in the colour of the light, [2, 3]."""
    brightness: Array
    """A factor of those, below 1 at night and in a fade, [1]."""
    opacity: Array
    """0 leaves the drawing's own colour, [2]."""
    presence: Array
    """Rises from 0 to 1 when the person is found, and falls when they have left, [1]."""
    underexposure: Array
    """The logarithm of the gain that would expose the face well, [1]."""


@dataclass(frozen=True, eq=False)
class SceneLight:
    """The light of a frame without regard to its faces. `Expose` meters later, and possibly on a GPU."""

    gain: float
    daylight: float
    colour: float
    """These three are as in `Light`."""
    balance: Array
    """The factors of RGB that correct its white balance."""
    ambient: Array
    """A factor of RGB, at most 1, with which the surroundings tint pale paints at night."""

    @classmethod
    def meter(cls, rgb: Array, matte: Matte | None = None) -> SceneLight:
        """Meter a frame, [3, h, w], at the size of its matte."""
        skin = None if matte is None else matte.skin[None]
        overlays = None if matte is None or matte.overlays is None else matte.overlays[None]
        light = meter(rgb, skin=skin, overlays=overlays).light
        gain, daylight, colour = (
            np.asarray(one).item() for one in (light.gain, light.daylight, light.colour)
        )
        weights = None if overlays is None else (overlays[0] == 0) + _LEAST_WEIGHT
        mean = np.average(rgb, (1, 2), weights) + _FLARE
        return cls(
            gain,
            daylight,
            colour,
            np.ravel(np.array(white_balance(light, 1.0))),
            (mean / mean.max()) ** (_AMBIENT * ramp(daylight, *_NIGHT)),
        )

    def neutralize(self, rgb: Array) -> Array:
        """Correct the white balance of colours, [..., 3]."""
        return np.asarray(rgb * self.balance / (self.balance @ LUMA))


@dataclass(frozen=True, eq=False)
class Complexion:
    """A person's colours in any light."""

    tone: float
    """Of the skin, on the scale of `TONES`."""
    hair: Array | None = None
    """The lit paint in daylight; None if no hair was seen."""

    @property
    def skin(self) -> Array:
        """The same for the skin."""
        return np.array([np.interp(self.tone, TONES, channel) for channel in _SKIN_PAINTS.T])


@dataclass(frozen=True, eq=False)
class ColourView:
    """What one frame shows of a person's colours."""

    filmed: Array
    """As in `Swatches`."""
    colours: PersonColours
    scene: SceneLight
    hair_shows: float
    """As in `FilmedHead`."""

    @cached_property
    def lighting(self) -> float:
        """1 in good, neutral light, and little in dim or coloured light."""
        swatches = mix_paints(self.filmed, self.colours, self.scene, CharacterChoices())
        return float(lerp(_POOR_LIGHT, 1, swatches.opacity[0] * np.exp(-swatches.underexposure[0])))


def decide_complexion(
    views: Sequence[ColourView], weights: Sequence[float], qualities: Sequence[float]
) -> Complexion:
    """The colours of one person. In dim light, the margin shrinks where good views agree on light skin.

    Args:
        qualities: 1 for each good view, and less for the others.
    """
    colours = average_leaves([view.colours for view in views], weights)
    balanced = [(view.scene.neutralize(view.filmed), view.scene) for view in views]
    agreeing = np.dot(qualities, [abs(view.colours.tone - colours.tone) < _AGREEING for view in views])
    as_filmed = np.average([apparent_tone(filmed[0]) for filmed, _ in balanced], weights=weights)
    trust = ramp(as_filmed - colours.tone, *_DIM) * (1 - ramp(colours.tone, *_DARK))
    remaining = float(lerp(1, max(1 / max(agreeing, 1), _SHARED_ERROR), trust))
    colours = replace(colours, tone_margin=remaining * colours.tone_margin)
    tones = [_choose_tone(filmed[0], scene, colours) for filmed, scene in balanced]
    complexion = Complexion(float(np.average(tones, weights=weights)))
    if not (hair_weights := np.multiply(weights, [view.hair_shows for view in views])).any():
        return complexion
    hair = [_mix_hair(filmed, complexion, colours, scene.daylight) for filmed, scene in balanced]
    return replace(complexion, hair=np.average(hair, 0, hair_weights))


def mix_paints(
    filmed: Array,
    colours: PersonColours,
    scene: SceneLight,
    choices: CharacterChoices,
    automatic: bool = True,
    known: Complexion | None = None,
) -> Swatches:
    """Mix the paints for one view of a person.

    Args:
        filmed: as in `Swatches`.
        automatic: False paints only what the user has chosen.
        known: replaces what this view alone suggests.
    """
    balanced = scene.neutralize(filmed)
    skin = balanced[0]
    own = known or Complexion(_choose_tone(skin, scene, colours))
    tone = own.tone
    level = float(_find_best_luma(skin, scene, colours) / (skin_colour(tone) @ LUMA)) + 1e-3
    cast = _measure_cast(skin, tone)
    cast_size = float(np.linalg.norm(cast - cast.mean()))
    intended = ramp(cast_size, *_COLOURED_LIGHT) * scene.colour

    hair_paint = _mix_hair(balanced, own, colours, scene.daylight) if own.hair is None else own.hair
    in_daylight = np.array([choices.skin or own.skin, choices.hair or hair_paint])
    fill = lerp(*(_KNOWN_FILL if known else _FILL), scene.daylight * (1 - intended))
    paints = in_daylight * np.exp(lerp(*_KEPT_CAST, intended) * cast)
    if choices.skin is None:
        paints[0] = _match_chroma(paints[0], filmed[0], own)
    paints /= np.maximum(paints.max(1, keepdims=True), 1)
    paints *= scene.ambient ** ((1 - intended) * ramp(tone, *_PALE))
    estimated = automatic * scene.colour * ramp(cast_size, *_KNOWN_LIGHT)
    return Swatches(
        filmed=filmed,
        paints=lerp((paints @ LUMA)[:, None], paints, scene.colour),
        opacity=np.array([estimated if one is None else 1.0 for one in (choices.skin, choices.hair)]),
        brightness=np.array([min(level * scene.gain * fill, 1)]),
        presence=np.ones(1),
        underexposure=np.array([-np.log(min(level, 1)) * (1 - intended) * estimated]),
    )


def _choose_tone(filmed: Array, scene: SceneLight, colours: PersonColours) -> float:
    """The darkest of several limits, since lightening dark skin is the worse error."""
    gain = scene.gain
    as_filmed = float(np.interp(-filmed @ LUMA, -_SKIN_PAINTS @ LUMA, TONES))
    restored = min(colours.tone + _LEAST_MARGIN * colours.tone_margin, as_filmed)
    best_lit = _find_best_luma(filmed, scene, colours)
    filled = apparent_tone(np.full(3, gain * max(_FILL[1] * filmed @ LUMA, best_lit)))
    share = _MOST_FILMED * ramp(colours.tone, *_DARK)
    guarded = float(lerp(colours.guarded_tone(gain * filmed), apparent_tone(gain * filmed), share))
    return max(guarded, restored, filled)


def _find_best_luma(face: Array, scene: SceneLight, colours: PersonColours) -> float:
    """The luma of a person's best-lit skin, which is the face's unless all signs say that it is shaded."""
    lit = colours.lit_skin
    trust = ramp(lit.weight, *_OFTEN_LIT) * ramp(colours.tone, *_LIGHT_SKIN) * ramp(scene.daylight, *_BY_DAY)
    luma = float(face @ LUMA)
    return luma + trust * max(lit.luma - luma, 0)


def _measure_cast(skin: Array, tone: float) -> Array:
    """The colour of the light on filmed skin of this tone, in log RGB without its level."""
    illuminant = np.log((skin + _FLARE) / (skin_colour(tone) + _FLARE))
    return np.asarray(illuminant - illuminant @ LUMA)


def _match_chroma(paint: Array, filmed: Array, own: Complexion) -> Array:
    """Add the chroma that a skin's paint lacks, at equal luma. Dim skin has little, so it changes nothing.

    `filmed` keeps its cast, as most of the frame around it does.
    """
    pigment = own.skin - own.skin @ LUMA
    has, needs, adds = (rgb[0] - rgb[1:].min() for rgb in (paint, filmed, pigment))
    return np.asarray(paint + max(needs - has, 0) / adds * pigment).clip(0)


def _mix_hair(balanced: Array, own: Complexion, colours: PersonColours, daylight: float) -> Array:
    """The paint in daylight: the filmed hue, and the filmed lightness relative to the painted face."""
    skin, filmed = balanced
    lightening = own.skin @ LUMA / (skin @ LUMA + 1e-3)
    gain = lerp(lightening, 1, colours.hair_probabilities[_DARK_CLASSES].sum())
    room = max(1 - filmed.max() / _LIGHTEST_HAIR, 0)
    hair = filmed * np.clip(gain, *_HAIR_GAINS) ** np.sqrt(room)
    luma = hair @ LUMA
    paint = lerp(*_HAIR_LIFT, ramp(hair.max(), *_FAIR_HAIR)) * lerp(luma, hair, _HAIR_SATURATION).clip(0)
    paint += _BLACK_HAIR * daylight**2 * ramp(luma, *_DARK_HAIR)
    grey, white = colours.hair_probabilities[_GREY_CLASSES]
    silver = _SILVER * lerp(paint @ LUMA, max(paint @ LUMA, _WHITE_HAIR), white)
    paint = lerp(paint, silver, ramp(grey + white, *_GREYING))
    # It was filmed with that cast, and `mix_paints` adds it again.
    return np.asarray(paint * np.exp(-_KEPT_CAST[0] * _measure_cast(skin, own.tone)))

"""Meters the light of a shot, and corrects exposure and white balance before a line-art model runs.

The correction applies to the whole frame, skin included. Exposure is metered from the whitest details,
because a dark subject is not underexposed, and a blank sky doesn't expose the ground. White titles are
left out. A colour cast is the
warmth that even the coolest bright colours have, so a sunset with blue shade or a white sun has none.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.imaging.drawing.colours import rgb_luma
from scenivid.imaging.fields import (
    Field,
    box_filter,
    dilate,
    gaussian_filter,
    image_mean,
    resize_to,
    shrink,
    split,
)
from scenivid.imaging.pointwise import (
    clip,
    exp,
    lerp,
    log,
    maximum,
    minimum,
    pointwise,
    rise,
    sqrt,
    square,
    stack,
)
from scenivid.imaging.trees import map_leaves

_FLARE = 0.02
"""Added to a level before its logarithm is taken, so that noise in black has no contrast and no colour."""
_DETAIL = (0.02, 0.12)
"""Local contrast, in log luma, over which a pixel gains its full weight in the metering."""
_BLANK_WEIGHT = 0.01
"""Weight of a pixel without detail."""
_WHITES_OF_SCENE = 0.64
"""The level to which the whites are raised, as a power mean of the darkest channel."""
_WHITES_OF_PORTRAIT = 0.41
"""The same for a close-up of a person, which often contains nothing white."""
_WHITES_WITHOUT_MATTE = 0.5
"""The same for a frame that may be either."""
_TITLE_WHITE = (0.82, 0.9)
"""Level of the darkest channel over which a pixel may belong to a title, which says nothing of the light."""
_PALE = (0.7, 0.8)
"""The same over which it is pale or white."""
_TITLE_PURITY = (0.6, 0.75)
"""Share of white among the pale pixels nearby over which it is printed. Filmed whites have shades."""
_TITLE_GRID = (45, 80)
"""Height and width at which titles are found."""
_TITLE_STROKE = 5
"""Side of a square on that grid that no letter fills."""
_TITLE_SOLID = (0.5, 0.8)
"""The least share of white in that square over which it is a surface instead."""
_TITLE_DENSITY = (0.015, 0.04)
"""Its mean share of white over which it holds lettering, and not a glint."""
_PORTRAIT = (0.04, 0.1)
"""Share of skin over which a frame becomes a portrait."""
_SURELY_SKIN = (0.7, 0.95)
_ENOUGH_SKIN = (0.003, 0.008)
"""The matte's level over which skin is metered, and the share of the frame over which the result counts."""
_BRIGHTEST_SKIN = 0.72
"""The level to which the gain may raise the red of the skin's highlights. Warm light has no whites."""
_DIM_SHEEN = (0.5, 0.41)
"""Level of the skin's highlights, with half of the gain in stops, over which it comes to be in the shade."""
_NO_SHEEN = (1.24, 1.13)
"""Those highlights divided by the skin's mean, likewise. Reflections don't depend on pigment, so dark skin in
good light has far higher ratios."""
_MAX_GAIN = 1.6
"""1.5 stops. More would amplify noise, and undo low-key lighting."""
_MAX_MEAN = 0.62
"""Mean luma that the gain may reach, since a bright frame of saturated colours has no whites either."""
_NIGHT = (0.06, 0.17)
"""Mean luma over which a frame changes from night, which is left alone, to underexposure."""
_DAYLIGHT = (0.1, 0.32)
"""Mean luma, after the correction, over which `Light.daylight` rises."""
_FADED = (0.02, 0.25)
"""Level of the highlights over which a frame emerges from a fade to black."""
_COOLEST = 1.1
"""The largest ratio of blue to red that counts, so that one blue object doesn't hide a cast."""
_CAST = (0.1, 0.42)
"""Warmth, log(red / blue), over which the correction rises to `_MAX_COOLING`."""
_COLOURED_LIGHT = (0.7, 0.55)
"""Mean saturation at which the corrections have ended, and begin to end: such light is intended."""
_MAX_COOLING = 0.22
_RED_LOSS = 0.3
"""Share of the correction that lowers red instead of raising blue, which keeps the exposure."""
_GREEN = (0.2, 0.6)
"""Limits of `Light.green`."""
_CAST_SHOWS = (0.15, 0.4)
"""Level over which the correction sets in. Darker colours, such as very dark skin, would turn grey."""
_MONOCHROME = (0.008, 0.02)
"""Mean spread of the channels over which footage changes from black and white to colour."""
_SIDE_CONTRAST = 0.06
"""Difference in luma between the upper corners at which the light comes fully from one side."""
_USUAL_SIDE = -0.5
"""The side of even light; by convention it is the left."""
_CHANGED_LEVEL = (0.01, 0.03)
"""Change of luma over which a pixel counts as changed."""
_CHANGED_SHARE = (0.5, 0.65)
"""Share of changed pixels over which a shot is metered again. A caption or a passer-by covers less."""
_ADAPTATION_S = 1.5
"""Time constant with which the light follows the metering."""


@dataclass(frozen=True, eq=False)
class Light:
    """The light of a frame. Each field has one pixel."""

    gain: Field
    """Factor on gamma-encoded RGB that corrects underexposure."""
    cooling: Field
    """Logarithm of blue's gain divided by red's."""
    green: Field
    """Green's share of that. It follows the cast, so that skin that is mistaken for one keeps its hue."""
    fill: Field
    """1 if the people are in the shade even after the correction, as against a bright sky."""
    key: Field
    """Mean luma after the correction, with extra weight on details."""
    daylight: Field
    """0 at night, and 1 by day or in a lit room."""
    colour: Field
    """0 for black-and-white footage, which must not be tinted, and otherwise 1."""
    side: Field
    """Where the light comes from: −1 is the upper left, 0 is above, and 1 is the upper right."""


@dataclass(frozen=True, eq=False)
class Reading:
    """The metering of a frame on its own."""

    light: Light
    thumbnail: Field
    """Luma, to tell how much of the frame has changed."""


@dataclass(frozen=True, eq=False)
class Adaptation:
    """The light of a shot so far."""

    smoothed: Light
    target: Reading
    """What `smoothed` approaches."""
    thumbnail: Field
    """That of the latest frame."""

    @classmethod
    def begin(cls, reading: Reading) -> Adaptation:
        """Start a shot."""
        return cls(reading.light, reading, reading.thumbnail)

    def update(self, reading: Reading, elapsed_s: float) -> Adaptation:
        """Adapt to the next frame. A repeated frame changes nothing."""
        is_new = clip(1e9 * image_mean(abs(reading.thumbnail - self.thumbnail)))
        changed = image_mean(rise(abs(reading.thumbnail - self.target.thumbnail), _CHANGED_LEVEL))
        renewal = rise(changed, _CHANGED_SHARE)
        target = map_leaves(lambda old, new: lerp(old, new, renewal), self.target, reading)
        rate = is_new * (elapsed_s / (elapsed_s + _ADAPTATION_S))
        goal = replace(target.light, fill=reading.light.fill)  # people come and go in a still frame too
        smoothed = map_leaves(lambda old, new: lerp(old, new, rate), self.smoothed, goal)
        return Adaptation(smoothed, target, reading.thumbnail)

    def hand_over(self, reading: Reading, share: float) -> Adaptation:
        """Give a share of the light to the latest frame, in a transition or after a lamp was switched."""
        smoothed = map_leaves(lambda old, new: lerp(old, new, share), self.smoothed, reading.light)
        return Adaptation(smoothed, reading, reading.thumbnail)

    @property
    def light(self) -> Light:
        """The light of the latest frame. Its daylight follows a fade at once, so that black is reached."""
        visible = rise(_soft_maximum(self.thumbnail, self.thumbnail + 1e-6), _FADED)
        return replace(self.smoothed, daylight=self.smoothed.daylight * visible)


def meter(rgb: Field, skin: Field | None = None) -> Reading:
    """Meter RGB in 0..1 at the inference size. `skin` is a matte of any size."""
    small = shrink(rgb, 2)
    red, green, blue = split(small)
    luma = rgb_luma(small)
    level = log(luma + _FLARE)
    scenery = 1 - resize_to(_find_titles(rgb), luma.shape[-2:])
    detail = (
        rise(abs(level - gaussian_filter(level, 1.0)), _DETAIL) * scenery + _BLANK_WEIGHT * scenery + 1e-6
    )
    whiteness = minimum(minimum(red, green), blue)
    mean = image_mean(luma) + 1e-6
    peak = image_mean(_peak((red, green, blue)))
    spread = peak - image_mean(whiteness)
    correction = rise(mean, _NIGHT) * rise(spread / (peak + _FLARE), _COLOURED_LIGHT)

    whites = _soft_maximum(whiteness, detail)
    if skin is None:
        gain = _WHITES_WITHOUT_MATTE / whites
    else:
        gain = lerp(_WHITES_OF_SCENE, _WHITES_OF_PORTRAIT, rise(image_mean(skin), _PORTRAIT)) / whites
        skin = _sure_skin(skin, luma.shape[-2:])
        limited = minimum(gain, _BRIGHTEST_SKIN / _soft_maximum(red, skin))
        gain = lerp(gain, limited, rise(image_mean(skin), _PORTRAIT))
    gain = lerp(1, clip(minimum(gain, _MAX_MEAN / mean), 1, _MAX_GAIN), correction)

    coolness = minimum((blue + _FLARE) / (red + _FLARE), _COOLEST)
    cast = -log(_soft_maximum(coolness, square(luma) * scenery + 1e-6))
    coolest = square(square(square(coolness)) * luma) * scenery + 1e-12
    redness = image_mean(coolest * log((red + _FLARE) / (green + _FLARE))) / image_mean(coolest)
    thumbnail = shrink(luma, 2)
    top = resize_to(thumbnail, (16, 16))[..., :8, :]
    side = (image_mean(top[..., 8:]) - image_mean(top[..., :8])) / _SIDE_CONTRAST
    light = Light(
        gain=gain,
        cooling=_MAX_COOLING * correction * rise(cast, _CAST),
        green=clip(redness / maximum(cast, _CAST[0]), *_GREEN),
        fill=0 * gain if skin is None else _meter_fill(luma, detail, skin, gain),
        key=clip(gain * (mean + image_mean(luma * detail) / image_mean(detail)) / 2),
        daylight=rise(gain * mean, _DAYLIGHT),
        colour=rise(spread, _MONOCHROME),
        side=clip(side + _USUAL_SIDE, -1, 1),
    )
    return Reading(light, thumbnail)


def expose(rgb: Field, light: Light, amount: float) -> Field:
    """Correct RGB by an `amount` of 0..1. A shoulder keeps the hue and the detail of highlights."""
    balance = tuple(exp((share - _RED_LOSS) * amount * light.cooling) for share in (0.0, light.green, 1.0))
    return _apply_gains(tuple(split(rgb)), lerp(1, light.gain, amount), balance)


def _find_titles(rgb: Field) -> Field:
    """1 around white lettering, at a coarse size: dense white strokes that belong to no larger white area."""
    levels = shrink(_grade_whites(tuple(split(rgb))), 2)
    cover, pale = split(resize_to(gaussian_filter(levels, 1.0), _TITLE_GRID))
    solid = rise(-dilate(-cover, _TITLE_STROKE), _TITLE_SOLID)
    strokes = cover * (1 - dilate(solid, 3 * _TITLE_STROKE))
    density = box_filter(strokes, _TITLE_STROKE)
    purity = box_filter(strokes, 3 * _TITLE_STROKE) / (box_filter(pale, 3 * _TITLE_STROKE) + 1e-4)
    return dilate(rise(density, _TITLE_DENSITY) * rise(purity, _TITLE_PURITY), _TITLE_STROKE)


@pointwise
def _grade_whites(rgb: tuple[Field, ...]) -> Field:
    red, green, blue = rgb
    whiteness = minimum(minimum(red, green), blue)
    return stack(rise(whiteness, _TITLE_WHITE), rise(whiteness, _PALE))


def _sure_skin(matte: Field, size: tuple[int, ...]) -> Field:
    """Positive weights. The matte is eroded, since a bright background would pass for highlights."""
    return 1e-9 - dilate(-rise(resize_to(matte, size), _SURELY_SKIN), 3)


def _meter_fill(luma: Field, detail: Field, skin: Field, gain: Field) -> Field:
    area = image_mean(skin)
    highlights = _soft_maximum(luma, skin * detail)
    sheen = highlights / maximum(image_mean(luma * skin) / area, _FLARE)
    return rise(area, _ENOUGH_SKIN) * rise(sqrt(gain) * highlights, _DIM_SHEEN) * rise(sheen, _NO_SHEEN)


def _peak(rgb: tuple[Field, ...]) -> Field:
    red, green, blue = rgb
    return maximum(maximum(red, green), blue)


@pointwise
def _apply_gains(rgb: tuple[Field, ...], gain: Field, balance: tuple[Field, ...]) -> Field:
    before = _peak(rgb)
    shows = rise(before, _CAST_SHOWS)
    raised = tuple(
        channel * gain * lerp(1, factor, shows) for channel, factor in zip(rgb, balance, strict=True)
    )
    after = _peak(raised)
    shoulder = 1 / (1 + (after - before) * before)
    return stack(*(channel * shoulder for channel in raised))


def _soft_maximum(values: Field, weights: Field) -> Field:
    """The weighted power mean of order 8. Unlike a quantile, it never jumps from one surface to another."""
    powers = square(square(square(maximum(values, _FLARE))))
    return sqrt(sqrt(sqrt(image_mean(powers * weights) / image_mean(weights))))

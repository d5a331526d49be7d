"""Meters the light of a shot, and corrects exposure and white balance before `tone` and the model.

The correction applies to the whole frame, skin included. Exposure is metered from the whitest details,
because a dark subject is not underexposed, and a blank sky doesn't expose the ground. Overlays and white
titles are left out. A colour cast is the warmth that even the coolest bright colours have, so a sunset with
blue shade or a white sun has none.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.colours import rgb_luma
from scenivid.anime.drawing.tone import Levels, meter_levels
from scenivid.imaging.fields import (
    Field,
    Value,
    box_filter,
    dilate,
    erode,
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
    sqrt,
    square,
    stack,
    where_less,
)
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import map_leaves

_FLARE = 0.02
"""Added to a level before its logarithm is taken, so that noise in black has no contrast and no colour."""
_DETAIL = (0.02, 0.12)
"""Local contrast, in log luma, over which a pixel gains its full weight in the metering."""
_BLANK_WEIGHT = 0.01
"""Weight of a pixel without detail."""
_WHITES = 0.46
"""The level to which the whites are raised, as a power mean of the darkest channel. `tone` does the rest."""
_BRIGHTEST = 0.72
"""The same limit for the brightest channel, since saturated colours and warm light have no whites."""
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
"""Share of skin of an unknown tone over which the whites stop counting, since dark skin isn't dim."""
_FACE_METERING = 0.9
"""Share of the faces' underexposure, in stops, that the whole frame is taken to have."""
_MAX_FACE_GAIN = 2.2
_MAX_FACE_MEAN = 0.43
"""The gain and the mean luma that faces may call for. In a brighter frame, only they are in the shade."""
_MAX_GAIN = 1.6
"""1.5 stops. More would amplify noise, and undo low-key lighting."""
_LONGER_SHOULDER = (_MAX_GAIN, 2.4)
"""Gain over which the shoulder reaches into the midtones, or the whites would lose their detail."""
_NIGHT = (0.06, 0.17)
"""Mean luma over which a frame changes from night, which is left alone, to underexposure."""
_DAYLIGHT = (0.1, 0.32)
"""Mean luma, after the correction, over which `Light.daylight` rises."""
_DUSK = (0.3, 0.68)
"""Level of the filmed highlights over which dusk and gloom become day, whose midtones are raised."""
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
_GREY = (0.004, 0.012)
_MOSTLY = (0.35, 0.55)
"""The same for one pixel, and the share of such pixels over which the footage itself has colour."""
_LEAST_SKIN = 2e-4
"""Share of the frame below which skin says little about that."""
_FOOTAGE = (0.2, 0.02)
"""The matte of the overlays over which a pixel comes to be metered."""
_LEAST_FOOTAGE = 1e-4
"""The weight of the others, in case nothing else is left."""
_SIDE_CONTRAST = 0.06
"""Difference in luma between the upper corners at which the light comes fully from one side."""
_USUAL_SIDE = -0.5
"""The side of even light; by convention it is the left."""
_CHANGED_LEVEL = (0.01, 0.03)
"""Distance of a pixel's metered luma from the range of its neighbours, over which it counts as changed."""
_CHANGED_SHARE = (0.5, 0.65)
"""Share of changed pixels over which a shot is metered again. A caption or a passer-by covers less."""
_UNMETERED = -0.1
"""A luma that matches no frame."""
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
    levels: Levels
    """They follow that correction."""
    key: Field
    """Mean luma after the levels, with extra weight on details."""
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

    def follow(self, warped: Field, entered: Field) -> Adaptation:
        """Move the metered image onto the next frame, so that motion alone doesn't change the light.

        Args:
            warped: `target.thumbnail` along the flow.
            entered: 1 for what has come into view, which counts as changed.
        """
        return replace(self, target=replace(self.target, thumbnail=lerp(warped, _UNMETERED, entered)))

    def update(self, reading: Reading, elapsed_s: float) -> Adaptation:
        """Adapt to the next frame. A repeated frame changes nothing."""
        is_new = clip(1e9 * image_mean(abs(reading.thumbnail - self.thumbnail)))
        metered, now = self.target.thumbnail, reading.thumbnail
        changed = image_mean(
            ramp(maximum(metered - dilate(now, 3), erode(now, 3) - metered), *_CHANGED_LEVEL)
        )
        renewal = ramp(changed, *_CHANGED_SHARE)
        target = map_leaves(lambda old, new: lerp(old, new, renewal), self.target, reading)
        rate = is_new * (elapsed_s / (elapsed_s + _ADAPTATION_S))
        smoothed = map_leaves(lambda old, new: lerp(old, new, rate), self.smoothed, target.light)
        return Adaptation(smoothed, target, reading.thumbnail)

    def hand_over(self, reading: Reading, share: float) -> Adaptation:
        """Give a share of the light to the latest frame, in a transition or after a lamp was switched."""
        smoothed = map_leaves(lambda old, new: lerp(old, new, share), self.smoothed, reading.light)
        return Adaptation(smoothed, reading, reading.thumbnail)

    @property
    def light(self) -> Light:
        """The light of the latest frame. Its daylight follows a fade at once, so that black is reached."""
        visible = ramp(_soft_maximum(self.thumbnail, self.thumbnail + 1e-6), *_FADED)
        return replace(self.smoothed, daylight=self.smoothed.daylight * visible)


def meter(
    rgb: Field,
    underexposure: Field | None = None,
    automatic: bool = True,
    skin: Field | None = None,
    headroom: Field | None = None,
    overlays: Field | None = None,
) -> Reading:
    """Meter RGB in 0..1 at the inference size.

    Args:
        underexposure: as in `Paints`.
        automatic: False describes the light, but corrects nothing.
        skin: a matte of any size.
        headroom: `Matte.face_headroom`, or 0 where that is unknown. Unlike the share of `skin`, it is
            the same in a wide shot and in a close-up. With None, faces don't limit the gain.
        overlays: `Matte.overlays`.
    """
    small = shrink(rgb, 2)
    footage: Value = 1.0
    if overlays is not None:
        footage = maximum(ramp(resize_to(overlays, small.shape[-2:]), *_FOOTAGE), _LEAST_FOOTAGE)
        small = lerp(small, image_mean(small * footage) / image_mean(footage), 1 - footage)
    red, green, blue = split(small)
    luma = rgb_luma(small)
    level = log(luma + _FLARE)
    scenery = footage * (1 - resize_to(_find_titles(rgb), luma.shape[-2:]))
    detail = (
        ramp(abs(level - gaussian_filter(level, 1.0)), *_DETAIL) * scenery + _BLANK_WEIGHT * scenery + 1e-6
    )
    whiteness = minimum(minimum(red, green), blue)
    mean = image_mean(luma) + 1e-6
    brightest = _peak((red, green, blue))
    peak = image_mean(brightest)
    spread = peak - image_mean(whiteness)
    correction = float(automatic) * ramp(mean, *_NIGHT) * ramp(spread / (peak + _FLARE), *_COLOURED_LIGHT)

    gain = minimum(_WHITES / _soft_maximum(whiteness, detail), _BRIGHTEST / _soft_maximum(brightest, detail))
    gain = clip(gain, 1, _MAX_GAIN)
    if skin is not None and headroom is not None:
        cautious = lerp(gain, 1, ramp(image_mean(skin), *_PORTRAIT))
        gain = where_less(headroom, 1.0, cautious, minimum(gain, headroom))
    if underexposure is not None:
        for_faces = minimum(exp(_FACE_METERING * underexposure), _MAX_FACE_MEAN / mean)
        gain = maximum(gain, minimum(for_faces, _MAX_FACE_GAIN))
    gain = lerp(1, gain, correction)

    coolness = minimum((blue + _FLARE) / (red + _FLARE), _COOLEST)
    cast = -log(_soft_maximum(coolness, square(luma) * scenery + 1e-6))
    coolest = square(square(square(coolness)) * luma) * scenery + 1e-12
    redness = image_mean(coolest * log((red + _FLARE) / (green + _FLARE))) / image_mean(coolest)
    thumbnail = shrink(luma, 2)
    top = resize_to(thumbnail, (16, 16))[..., :8, :]
    side = (image_mean(top[..., 8:]) - image_mean(top[..., :8])) / _SIDE_CONTRAST
    weights = scenery + detail / image_mean(detail)
    daylight = ramp(gain * mean, *_DAYLIGHT)
    sunlight = correction * daylight * ramp(_soft_maximum(luma, weights), *_DUSK)
    levels = meter_levels(
        rgb_luma(_apply_gains((red, green, blue), gain, (1.0,) * 3)), weights, daylight, sunlight, mean
    ).weaken(float(automatic))
    light = Light(
        gain=gain,
        cooling=_MAX_COOLING * correction * ramp(cast, *_CAST),
        green=clip(redness / maximum(cast, _CAST[0]), *_GREEN),
        levels=levels,
        key=levels.apply(clip(gain * image_mean(luma * weights) / image_mean(weights))),
        daylight=daylight,
        colour=ramp(spread, *_MONOCHROME) * _rate_colour(brightest - whiteness, weights, skin, footage),
        side=clip(side + _USUAL_SIDE, -1, 1),
    )
    return Reading(light, thumbnail)


def expose(rgb: Field, light: Light, amount: float) -> Field:
    """Correct RGB by an `amount` of 0..1. A shoulder keeps the hue and the detail of highlights."""
    return _apply_gains(tuple(split(rgb)), lerp(1, light.gain, amount), white_balance(light, amount))


def white_balance(light: Light, amount: float) -> tuple[Field, ...]:
    """The factors of red, green and blue that remove the cast by an `amount` of 0..1."""
    return tuple(exp((share - _RED_LOSS) * amount * light.cooling) for share in (0.0, light.green, 1.0))


def _rate_colour(spread: Field, weights: Field, skin: Field | None, footage: Value) -> Field:
    """0 if neither the frame nor its skin is mostly coloured. The rest may be a banner that was missed."""
    is_coloured = ramp(spread, *_GREY)
    share = image_mean(is_coloured * weights) / image_mean(weights)
    if skin is not None:
        bare = footage * square(resize_to(skin, spread.shape[-2:]))
        share = maximum(share, image_mean(is_coloured * bare) / (image_mean(bare) + _LEAST_SKIN))
    return ramp(share, *_MOSTLY)


def _find_titles(rgb: Field) -> Field:
    """1 around white lettering, at a coarse size: dense white strokes that belong to no larger white area.

    The matte of the overlays can't serve here: `ink` and exported ONNX graphs are metered without one.
    """
    levels = shrink(_grade_whites(tuple(split(rgb))), 2)
    cover, pale = split(resize_to(gaussian_filter(levels, 1.0), _TITLE_GRID))
    solid = ramp(erode(cover, _TITLE_STROKE), *_TITLE_SOLID)
    strokes = cover * (1 - dilate(solid, 3 * _TITLE_STROKE))
    density = box_filter(strokes, _TITLE_STROKE)
    purity = box_filter(strokes, 3 * _TITLE_STROKE) / (box_filter(pale, 3 * _TITLE_STROKE) + 1e-4)
    return dilate(ramp(density, *_TITLE_DENSITY) * ramp(purity, *_TITLE_PURITY), _TITLE_STROKE)


@pointwise
def _grade_whites(rgb: tuple[Field, ...]) -> Field:
    red, green, blue = rgb
    whiteness = minimum(minimum(red, green), blue)
    return stack(ramp(whiteness, *_TITLE_WHITE), ramp(whiteness, *_PALE))


def _peak(rgb: tuple[Field, ...]) -> Field:
    red, green, blue = rgb
    return maximum(maximum(red, green), blue)


@pointwise
def _apply_gains(rgb: tuple[Field, ...], gain: Field, balance: tuple[Value, ...]) -> Field:
    before = _peak(rgb)
    shows = ramp(before, *_CAST_SHOWS)
    raised = tuple(
        channel * gain * lerp(1, factor, shows) for channel, factor in zip(rgb, balance, strict=True)
    )
    after = _peak(raised)
    shoulder = 1 / (1 + (after - before) * lerp(before, 1, ramp(gain, *_LONGER_SHOULDER)))
    return stack(*(channel * shoulder for channel in raised))


def _soft_maximum(values: Field, weights: Field) -> Field:
    """The weighted power mean of order 8. Unlike a quantile, it never jumps from one surface to another."""
    powers = square(square(square(maximum(values, _FLARE))))
    return sqrt(sqrt(sqrt(image_mean(powers * weights) / image_mean(weights))))

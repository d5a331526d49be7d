"""Keeps the filmed features of faces that aren't redrawn. Lengths are in half-resolution pixels.

The pen is as wide as a small eye, and it outlines shadows, while flat colours swallow beards and glasses.
On and around skin, both therefore give way to the source's own detail. No face needs to be detected.
With anime faces, limbs stay flat, and only the heads that are kept or get too little of a drawing give way.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.colours import Hue, to_lightness
from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, coarse_blur, dilate, gaussian_filter, shrink
from scenivid.imaging.pointwise import clip, falloff, lerp, pointwise, square
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import FieldWindow

_SURROUND = 4.0
_NEAR_SKIN = (0.05, 0.35)
"""A blur of the mattes, and the skin's level over which a pixel may be a feature, a beard or a rim."""
_INSIDE_CEL = (0.7, 0.92)
"""The cel's level over which a line stops being its silhouette, which keeps its ink."""
_INK = (0.12, 0.7)
"""Share of its opacity that a stroke keeps on a soft edge, such as a shadow's, and on a sharp one."""
_FLATNESS = (0.85, 0.15)
"""Share of the flattening that remains on blank skin, and on a feature."""
_FEATURE = (0.015, 0.045)
"""The source's local contrast, in lightness, over which skin becomes a feature."""
_GRAIN_SIGMA = 0.9
"""Blur of the lost detail, in full-resolution pixels. It isn't deflickered, so its grain would pop."""
_FEATURE_SIGMA = 2.5
_GRAIN = 0.025
"""The size up to which lost detail returns, and the contrast in luma below which it is grain or pores."""
_REACH = 20
"""Distance around the skin that these filters read."""
_FIGURE_SIGMA = 18.0
_FIGURE_REACH = 9
_NEAR_FIGURE = (0.45, 0.75)
"""A blur of the cels, a window in the pixels of that blur, and its peak over which a figure is near."""
_IN_FOCUS = (0.2, 0.42)
"""Share of sharp lines within that blur over which it is in focus."""
_PRESUMED_SHARP = 0.004
"""Added to those lines with anime faces, so that the blank middle of a garment stays flat."""
_OTHER_HUE = 0.035
"""Distance from the hair's hue at which flattening is halved. The matte can take a cheek for hair."""
_HEAD_FLATNESS = 0.15
_HEAD_INK = 0.25
"""Shares of the flattening and of the inner strokes that remain on a doubtful head."""
_HEAD_SIGMA = 8.0
"""The size up to which its lost detail returns, which includes a beard."""


@dataclass(frozen=True, eq=False)
class Heads:
    """The heads of a frame that gets anime faces, 0..1 at a low resolution."""

    doubtful: Field
    """Those on which too little is drawn to replace the filmed features."""
    redrawn: Field
    skin: Value = 0.0
    """The faces and necks of the redrawn ones."""
    kept: Field | None = None
    """Those of `--keep-face`, if there are any."""


def spare_indistinct(surfaces: Surfaces, hue: Hue, focus: Value) -> tuple[Surfaces, Field]:
    """Leave distant and blurred figures as the model painted them, since the pen would invent their shapes.

    Returns:
        The surfaces, and the matte of the other cels.
    """
    layers = Layers.of(surfaces.mattes)
    figures = shrink(layers.cel + layers.skin)  # a face is worth outlining at a smaller size than a body
    size = coarse_blur(figures, _FIGURE_SIGMA / 2)
    distinct = ramp(dilate(size, _FIGURE_REACH), *_NEAR_FIGURE) * _find_focused(surfaces, focus)
    flatness, opacity, cels = _weaken(surfaces, hue, distinct, coarse_blur(layers.cel, _SURROUND))
    return _with_strengths(surfaces, flatness, opacity), cels


def keep_features(
    luma: Field,
    surfaces: Surfaces,
    source: Field,
    focus: Value,
    light: Light,
    amount: float,
    within: Field | None = None,
) -> tuple[Field, Surfaces]:
    """Return the model's `luma` with the features of the `source` luma, and surfaces that spare them.

    Args:
        within: a mask of the skin to which this applies, at any size.
    """
    layers = Layers.of(surfaces.mattes)
    if within is not None:
        layers = replace(layers, skin=_intersect(layers.skin, within))
    window = FieldWindow.around(layers.skin, _REACH).for_double(luma)
    before = luma, surfaces.flatness, surfaces.pen.opacity
    after = _keep_features(*window.crop((before, layers, source, focus)), light, amount)
    luma, flatness, opacity = map(window.paste, after, before)
    return luma, _with_strengths(surfaces, flatness, opacity)


def keep_heads(
    luma: Field, surfaces: Surfaces, heads: Heads, source: Field, focus: Value, light: Light, amount: float
) -> tuple[Field, Surfaces]:
    """As `keep_features`, for kept heads, and for doubtful ones with their hair. Blurred figures lose ink."""
    if heads.kept is not None:
        luma, surfaces = keep_features(luma, surfaces, source, focus, light, amount, heads.kept)
    cel = coarse_blur(Layers.of(surfaces.mattes).cel, _SURROUND)
    focused = _find_focused(surfaces, focus, _PRESUMED_SHARP)
    flatness, opacity, kept = _spare_heads(
        surfaces.flatness, surfaces.pen.opacity, cel, heads.doubtful, heads.redrawn, focused
    )
    window = FieldWindow.around(kept, _REACH).for_double(luma)
    luma = window.paste(_restore_heads(*window.crop((luma, source, kept)), light, amount), luma)
    return luma, _with_strengths(surfaces, flatness, opacity)


def _with_strengths(surfaces: Surfaces, flatness: Field, opacity: Field) -> Surfaces:
    return replace(surfaces, flatness=flatness, pen=replace(surfaces.pen, opacity=opacity))


def _find_focused(surfaces: Surfaces, focus: Value, presumed: float = 0.0) -> Field:
    """1 around the figures that are in focus."""
    ink = shrink(surfaces.pen.opacity * Layers.of(surfaces.mattes).cel)
    lines, sharp_lines = (coarse_blur(one, _FIGURE_SIGMA / 2) for one in (ink, ink * focus))
    return ramp((sharp_lines + presumed) / (lines + 1e-4), *_IN_FOCUS)


def _restore_heads(luma: Field, source: Field, kept: Field, light: Light, amount: float) -> Field:
    lost = gaussian_filter(_subtract(source, luma, light, amount), _GRAIN_SIGMA)
    return _restore(luma, lost, coarse_blur(shrink(lost), _HEAD_SIGMA), kept, 1.0)


def _keep_features(
    drawn: tuple[Field, Field, Field],
    layers: Layers,
    source: Field,
    focus: Value,
    light: Light,
    amount: float,
) -> tuple[Field, Field, Field]:
    luma, flatness, opacity = drawn
    near_skin = ramp(coarse_blur(layers.skin, _SURROUND), *_NEAR_SKIN)
    inside = ramp(coarse_blur(layers.cel, _SURROUND), *_INSIDE_CEL)
    lightness = _lightness(shrink(source))
    feature = ramp(gaussian_filter(abs(lightness - gaussian_filter(lightness, 1.0)), 1.0), *_FEATURE)
    flatness, opacity = _spare(flatness, opacity, near_skin, feature, inside, focus)
    lost = gaussian_filter(_subtract(source, luma, light, amount), _GRAIN_SIGMA)
    luma = _restore(luma, lost, gaussian_filter(shrink(lost), _FEATURE_SIGMA), near_skin, feature)
    return luma, flatness, opacity


_lightness = pointwise(to_lightness)


@pointwise
def _intersect(matte: Field, mask: Field) -> Field:
    return matte * mask


@pointwise
def _spare(
    flatness: Field, opacity: Field, near_skin: Field, feature: Field, inside: Field, focus: Value
) -> tuple[Field, Field]:
    flatness = flatness * lerp(1, lerp(*_FLATNESS, feature), near_skin)
    return flatness, opacity * lerp(1, lerp(*_INK, focus), near_skin * inside)


def _remaining_share(figure: Field, distinct: Value = 0.0) -> Field:
    """The share of the flattening and of the ink that remains on a figure, which is 1 if that is distinct."""
    return lerp(1, lerp(_INK[0], 1, distinct), figure)


@pointwise
def _spare_heads(
    flatness: Field, opacity: Field, cel: Field, doubtful: Field, redrawn: Field, focused: Field
) -> tuple[Field, Field, Field]:
    figure = ramp(cel, *_NEAR_SKIN)
    sharp = _remaining_share(figure * (1 - focused) * (1 - redrawn))
    kept = figure * doubtful
    ink = lerp(1, _HEAD_INK, kept * ramp(cel, *_INSIDE_CEL))
    return sharp * flatness * lerp(1, _HEAD_FLATNESS, kept), sharp * opacity * ink, kept


@pointwise
def _weaken(surfaces: Surfaces, hue: Hue, distinct: Field, around: Field) -> tuple[Field, Field, Field]:
    layers = Layers.of(surfaces.mattes)
    kept = _remaining_share(ramp(around, *_NEAR_SKIN), distinct)
    distance = square(surfaces.hue.blue - hue.blue) + square(surfaces.hue.red - hue.red)
    flatness = surfaces.flatness * lerp(1, falloff(distance / _OTHER_HUE**2), layers.hair * hue.warmth)
    return flatness * kept, surfaces.pen.opacity * kept, layers.cel * distinct


@pointwise
def _subtract(source: Field, luma: Field, light: Light, amount: float) -> Field:
    return light.levels.weaken(amount).apply(clip(source * lerp(1, light.gain, amount))) - luma


@pointwise
def _restore(luma: Field, lost: Field, coarse: Field, near_skin: Field, feature: Value) -> Field:
    detail = lost - coarse
    return luma + near_skin * feature * detail * (1 - falloff(detail / _GRAIN))

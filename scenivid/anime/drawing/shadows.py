"""Shapes the shadow of each surface: its shade, less a threshold that grows with the mean shade.

Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from scenivid.anime.drawing.directions import Direction
from scenivid.anime.drawing.layers import ByLayer, Layers
from scenivid.imaging.directional import average_along
from scenivid.imaging.fields import Field, coarse_blur, gaussian_filter
from scenivid.imaging.pointwise import clip, derivative, lerp, minimum, pointwise
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import FieldWindow

_SHADOW_START = ByLayer(plain=0.05, background=0.08, cel=0.1, skin=0.08, hair=0.05)
_START_BY_RELIEF = ByLayer(plain=0.56, background=0.56, cel=0.85, skin=0.55, hair=0.7)
"""The shade at which the shadow begins on an even surface, and its growth with the surface's mean shade."""
_START_ON_BLACK = 0.1
_NEAR_BLACK = (-1.5, -2.1)
"""A later start on black cels, whose shade is mostly noise, and the lightness over which it applies."""
_START_ON_WHITE = 0.55
NEAR_WHITE = (0.3, 0.8)
"""The factor on the start for white fur and cloth, whose folds are faint, and the same lightness for it."""
_MOTTLED = (0.025, 0.05)
_START_ON_MOTTLED = 1.6
"""The mean shade over which that factor becomes this one, away from lines. Such shade is no single fold, and
would become wandering blotches."""
_SHADOW_DEPTH = ByLayer(plain=0.08, background=0.11, cel=0.34, skin=0.26, hair=0.36)
_DEPTH_BY_RELIEF = ByLayer(plain=1.1, background=1.2, cel=0.75, skin=0.5, hair=0.5)
"""The lightness that the shadow takes away, likewise."""
_BOLDER = ByLayer(plain=8.0, background=3.0, cel=0.0)
"""Shade that nearby ink counts for in that mean, so that figures without a matte have few, bold tones too."""
_MAX_RELIEF = 0.27
"""The largest mean shade that counts."""
_FOLD_SHADOW = 0.07
"""Shade that is added beside the lines of a cel, so that shadows cling to its folds."""
_FORM_SHADOW = 1.7
"""Shade along the side of a cel that faces away from the light, per slope of its blurred matte."""
_FORM_WIDTH = 6.0
"""Sigma of that blur."""
_CEL_SHADE = (-0.6, 0.75)
"""Limits of the shade before a cel's is simplified, so that a button or an eye casts no blot."""
_CEL_STEPS = (7.0, 4.5, 2.5)
_CEL_SIGMA = 0.9
"""Steps in which a cel's shade is averaged along its grain, and the blur across. Blots become pointed
shapes."""
_BROAD_SIGMA = 7.0
_STREAKS = ByLayer(plain=0.0, background=0.0, cel=0.2, skin=0.1)
"""Away from lines, that shade is blurred by this sigma, except for this share."""
_STREAKS_NEAR_LINES = ByLayer(plain=1.0, background=1.0, cel=1.0, hair=0.3)
"""The same beside lines. The shadows of hair take their shapes from its locks."""
_REACH = 20
"""Distance around the cels that these filters read."""
_NEAR_LINE = (0.0, 0.05)
"""Coverage by ink over which a pixel comes to be beside a line."""


def simplify_shade(
    shade: Field, detailed: Field, ink: Field, grain: Direction, side: Field, layers: Layers
) -> Field:
    """Give a cel's shade simple shapes: pointed along its lines, and broad between them.

    Args:
        detailed: the shade before its contours were smoothed.
        side: that of the light.
    """
    window = FieldWindow.around(layers.cel, _REACH)
    own, detailed, ink, grain, layers = window.crop((shade, detailed, ink, grain, layers))
    streaks = gaussian_filter(
        average_along(clip(detailed, *_CEL_SHADE), grain, _CEL_STEPS, block=2), _CEL_SIGMA
    )
    form = side * derivative(coarse_blur(layers.cel, _FORM_WIDTH), 1, 0)
    return window.paste(_simplify(own, streaks, coarse_blur(streaks, _BROAD_SIGMA), form, ink, layers), shade)


@pointwise
def cast_shadow(shade: Field, lit: Field, relief: Field, ink: Field, layers: Layers) -> tuple[Field, Field]:
    """`Surfaces.shadow` and `Surfaces.depth`. `relief` is the mean shade of the surface."""
    relief = minimum(relief + _BOLDER.at(layers) * ink, _MAX_RELIEF)
    start = _SHADOW_START.at(layers) + _START_BY_RELIEF.at(layers) * relief
    start = start + _START_ON_BLACK * layers.cel * ramp(lit, *_NEAR_BLACK)
    on_white = lerp(
        _START_ON_WHITE, _START_ON_MOTTLED, ramp(relief, *_MOTTLED) * (1 - ramp(ink, *_NEAR_LINE))
    )
    start = start * lerp(1, on_white, (layers.cel - layers.skin) * ramp(lit, *NEAR_WHITE))
    return shade - start, _SHADOW_DEPTH.at(layers) + _DEPTH_BY_RELIEF.at(layers) * relief


@pointwise
def _simplify(shade: Field, streaks: Field, broad: Field, form: Field, ink: Field, layers: Layers) -> Field:
    near_line = ramp(ink, *_NEAR_LINE)
    share = lerp(_STREAKS.at(layers), _STREAKS_NEAR_LINES.at(layers), near_line)
    simple = lerp(broad, streaks + _FOLD_SHADOW, share) + _FORM_SHADOW * form
    return shade + layers.cel * (simple - clip(shade, *_CEL_SHADE))

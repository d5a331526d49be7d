"""Paints the background without steps where nothing is drawn, and its foliage with little ink.

Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import replace

from scenivid.imaging.drawing.colours import Reduced
from scenivid.imaging.drawing.layers import Layers
from scenivid.imaging.drawing.regions import HAZE, Regions, Texture
from scenivid.imaging.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, coarse_blur
from scenivid.imaging.pointwise import clip, mix, pointwise, rise, smooth_rise

_AIRBRUSH = 0.9
"""How far the blank and the blurred parts of the background become smooth gradients."""
_SHARP_AIRBRUSH = 0.4
"""The same for faint, sharp detail, such as the folds of a white curtain."""
_AIRBRUSH_RANGES = (7.5,)
_AIRBRUSH_BARRIER = 0.5
"""The blur that makes them."""
_LINE_WINDOW = 7.0
_UNDRAWN = (0.02, 0.0)
"""A sigma, and the coverage by sharp lines within it over which a part becomes blank."""
_CEL_WINDOW = 3.0
_BESIDE_CEL = (0.2, 0.05)
"""A blur of the matte, and its levels at which a line belongs to a cel, and to the background."""
_INK_ON_FOLIAGE = 0.35
"""Share of its opacity that a stroke keeps in a texture of the background."""


def paint_background(
    surfaces: Surfaces, image: Reduced, regions: Regions, focus: Value, layers: Layers
) -> Surfaces:
    """Change the surfaces of the background. `focus` is from `measure_focus`."""
    smooth = regions.barriers.blur(image.lightness, _AIRBRUSH_RANGES, _AIRBRUSH_BARRIER)
    apart = rise(coarse_blur(layers.cel, _CEL_WINDOW), _BESIDE_CEL)
    drawn = coarse_blur(_background_ink(image.line, focus, apart), _LINE_WINDOW)
    lit, depth, flatness, opacity = _airbrush(surfaces, smooth, drawn, apart, focus, regions.texture, layers)
    return replace(
        surfaces, lit=lit, depth=depth, flatness=flatness, pen=replace(surfaces.pen, opacity=opacity)
    )


@pointwise
def _background_ink(line: Field, focus: Value, apart: Field) -> Field:
    """Sharp lines, except for silhouettes: those would get a halo of flat paint."""
    return clip(line - HAZE) * focus * apart


@pointwise
def _airbrush(
    surfaces: Surfaces,
    smooth: Field,
    drawn: Field,
    apart: Field,
    focus: Value,
    texture: Texture,
    layers: Layers,
) -> tuple[Field, Field, Field, Field]:
    share = _AIRBRUSH * layers.background * smooth_rise(drawn, _UNDRAWN) * (1 - texture.dense)
    lit = mix(surfaces.lit, smooth, share)
    depth = surfaces.depth * (1 - share)
    flatness = mix(surfaces.flatness, mix(_AIRBRUSH, _SHARP_AIRBRUSH, focus), share)
    opacity = surfaces.pen.opacity * mix(1, _INK_ON_FOLIAGE, apart * texture.merging)
    return lit, depth, flatness, opacity

"""Decides where the surfaces of a drawing end, and which of them are textures.

Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.barriers import Barriers, Resistance
from scenivid.anime.drawing.colours import Reduced
from scenivid.anime.drawing.layers import ByLayer, Layers
from scenivid.imaging.fields import Field, coarse_blur, gaussian_filter, split
from scenivid.imaging.pointwise import clip, pointwise, stack
from scenivid.imaging.ramps import ramp

_LIGHTNESS_BARRIER = ByLayer(plain=1.0, background=0.8, cel=0.35, hair=0.03)
_HUE_BARRIER = ByLayer(plain=1.0, background=1.0, cel=0.55, skin=0.45, hair=0.1)
_LINE_BARRIER = ByLayer(plain=1.0, background=1.0, cel=0.35, skin=0.2, hair=0.01)
"""Factors on `Resistance`. The paint of a cel runs across folds, fingers and strands."""
_MERGING = 6.0
"""How much a texture weakens the barriers within it."""
HAZE = 0.1
"""Level of the outline map that doesn't count as ink; foliage has a haze of it."""
_INK_WINDOW = 3.0
"""Sigma of `Regions.ink`."""
_GRAIN = 0.03
_GRAIN_SIGMA = 1.5
"""Contrast and size of a texture's elements."""
_TEXTURE_WINDOW = 6.3
_BUSY = (0.35, 0.8)
"""Density of those elements over which they become a texture."""
_COLOURED = (0.06, 0.12)
"""Saturation over which a texture may merge into patches. Grey detail may be a façade or lettering."""


@dataclass(frozen=True, eq=False)
class TextureMask:
    """How far each pixel belongs to a texture, 0..1, at quarter resolution."""

    dense: Field
    """1 in dense detail, but not at single edges, nor in warm detail, which may be a face."""
    merging: Field
    """The part of it that merges into patches, such as foliage and waves."""


@dataclass(frozen=True, eq=False)
class Regions:
    """The extent and the kind of a drawing's surfaces."""

    barriers: Barriers
    texture: TextureMask
    ink: Field
    """Local coverage by lines, at quarter resolution."""


def find_regions(image: Reduced, layers: Layers) -> Regions:
    """Analyse one frame."""
    traits = _find_traits(image, gaussian_filter(image.lightness, _GRAIN_SIGMA, tail=2.0))
    busy, saturation, ink = split(coarse_blur(traits, _INK_WINDOW))
    texture = _find_texture(saturation, coarse_blur(busy, _TEXTURE_WINDOW / 2), layers.cel)
    return Regions(_separate(image, texture, layers, layers.mattes), texture, ink)


@pointwise
def _find_traits(image: Reduced, blurred: Field) -> Field:
    """The elements of textures, the saturation and the ink."""
    busy = clip(abs(image.lightness - blurred) / _GRAIN) * (1 - image.hue.warmth)
    return stack(busy, image.hue.saturation, clip(image.line - HAZE))


@pointwise
def _find_texture(saturation: Field, busy: Field, cel: Field) -> TextureMask:
    dense = ramp(busy, *_BUSY) * (1 - cel)
    return TextureMask(dense, dense * ramp(saturation, *_COLOURED))


@pointwise
def _separate(image: Reduced, texture: TextureMask, layers: Layers, mattes: tuple[Field, ...]) -> Barriers:
    weakening = 1 / (1 + _MERGING * texture.merging)
    resistance = Resistance(
        lightness=Resistance.lightness * _LIGHTNESS_BARRIER.at(layers) * weakening,
        hue=Resistance.hue * _HUE_BARRIER.at(layers) * weakening,
        line=Resistance.line * _LINE_BARRIER.at(layers),
    )
    return Barriers.of(image, resistance, mattes)

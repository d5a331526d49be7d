"""Combs hair into locks: long strands for the pen, and shadows that end in points.

The model draws few lines in dark or even hair, but its colours keep faint stripes. These are amplified to the
same contrast everywhere, and averaged along their direction. Curls have no common direction, so they keep the
model's lines and get round shadows. Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.colours import Reduced
from scenivid.anime.drawing.directions import Direction, structure, tangent
from scenivid.imaging.directional import average_along
from scenivid.imaging.fields import Field, coarse_blur, gaussian_filter, shrink, split
from scenivid.imaging.pointwise import clip, lerp, pointwise, sqrt, square
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import FieldWindow

# Artwork.
_STRAND = (0.3, 1.6)
"""Depth of a groove at which the outline map begins to rise, and at which it would be 1."""
_POINTS = 0.2
_CURLS = 0.11
"""Shade that a groove adds for each unit of its depth, in straight and in curly hair."""
_STEPS = (13.0, 5.5, 2.0)
"""Steps of successive averages along the hair, which set the length of a lock."""
_STRIPE_SIGMAS = (1.1, 3.5)
"""The band of detail that counts as stripes, which sets its width."""

# From stripes to locks.
_CONTRAST_WINDOW = 4.0
_BLANK = 0.005
"""Sigma over which the stripes' contrast is measured, and the lightness below which it isn't amplified."""
_MAX_STRIPE = 2.0
"""Limit of the amplified stripes, so that an earring or a gap leaves no trail."""
_DIRECTION_WINDOW = 8.0
"""Sigma of the structure tensor."""
_STRAIGHT = (0.3, 0.7)
"""Its coherence over which hair is combed."""
_ACROSS = 0.6
"""Sigma of the blur that hides the blocks of those averages."""
_REACH = 20
"""Distance around the hair that these filters read."""
_MARGIN_SIGMA = 3.0
_ROOM = (0.82, 0.94)
"""A sigma, and the share of hair without ink over which strands begin. They would double other lines."""


@dataclass(frozen=True, eq=False)
class Locks:
    """What hair adds to the outline map and to the shade, at half resolution. Both vanish elsewhere."""

    strands: Field
    shade: Field


def find_locks(image: Reduced, hair: Field) -> Locks:
    """Find the locks within the matte `hair`."""
    window = FieldWindow.around(hair, _REACH)
    locks = _find_locks(*window.crop((image.lightness, image.line, hair)))
    return Locks(window.paste(locks.strands, 0.0), window.paste(locks.shade, 0.0))


def _find_locks(lightness: Field, line: Field, hair: Field) -> Locks:
    fine = gaussian_filter(lightness, _STRIPE_SIGMAS[0], tail=2.0)
    stripes, contrast = _find_stripes(fine, coarse_blur(fine, _STRIPE_SIGMAS[1]))
    stripes = _amplify(stripes, coarse_blur(contrast, _CONTRAST_WINDOW), hair)
    tensor = coarse_blur(shrink(structure(stripes)), _DIRECTION_WINDOW / 2)
    direction, straight = _comb(shrink(hair), *split(tensor))
    grooves = gaussian_filter(average_along(stripes, direction, _STEPS, block=2), _ACROSS, tail=2.0)
    return _to_locks(grooves, straight, coarse_blur(hair - line, _MARGIN_SIGMA))


@pointwise
def _find_stripes(fine: Field, coarse: Field) -> tuple[Field, Field]:
    """The stripes, which are positive in grooves, and their contrast."""
    return coarse - fine, abs(coarse - fine)


@pointwise
def _amplify(stripes: Field, contrast: Field, hair: Field) -> Field:
    return hair * clip(stripes / (contrast + _BLANK), -_MAX_STRIPE, _MAX_STRIPE)


@pointwise
def _comb(hair: Field, *tensor: Field) -> tuple[Direction, Field]:
    """The direction of straight hair, and its share of each pixel."""
    x, y = tangent(*tensor)
    coherence = sqrt(square(x) + square(y) + 1e-12)
    straight = hair * ramp(coherence, *_STRAIGHT)
    factor = straight / coherence
    return (factor * x, factor * y), straight


@pointwise
def _to_locks(depth: Field, straight: Field, blank_hair: Field) -> Locks:
    strands = straight * ramp(blank_hair, *_ROOM) * ramp(depth, *_STRAND)
    return Locks(strands, lerp(_CURLS, _POINTS, straight) * depth)

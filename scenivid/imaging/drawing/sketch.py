"""Cleans a model's outline map into a sketch, whose ridges the pen follows.

The map is soft and faint where the model is unsure, and where deflickering has averaged a moving line. It is
blurred along its lines, which straightens them and closes short gaps. Longer gaps in a silhouette are closed
with the edge of the matte, but only where the image has an edge too. Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.imaging.drawing.colours import Reduced
from scenivid.imaging.drawing.layers import PLAIN, ByLayer, Layers
from scenivid.imaging.fields import (
    Field,
    Value,
    average_along,
    coarse_blur,
    derivative,
    gaussian_filter,
    resize_to,
    squared_gradient,
)
from scenivid.imaging.pointwise import clip, mix, pointwise, rise, sqrt, square, where_less

Direction = tuple[Field, Field]
"""The x and y of the lines' direction. Its length falls from 1 to 0 at corners."""

_STRAIGHTENING = ByLayer(plain=0.75, background=1.5, cel=1.0, skin=0.7, hair=1.5)
"""Factor on `_STEPS`: architecture is straight and strands are long, while fingers curve."""
_STEPS = (3.2, 1.6)
"""Steps of successive averages along the lines, in full-resolution pixels."""
_ACROSS = 0.9
"""Sigma of the blur in all directions, in full-resolution pixels. A silhouette gets it twice."""
_LINE_SIGMA = 0.7
_DIRECTION_WINDOW = 1.4
"""Sigmas of the structure tensor: before the derivatives, and after their products."""
_GRAIN_WINDOW = 5.0
_FAINT_GAIN = 30.0
"""The window for `Sketch.grain`, and the gain with which even faint and distant lines give a direction."""
_SKIN_OUTLINE = 0.6
"""Weight of the border of skin, relative to that of a cel. It keeps hands from melting into clothes."""
_BORDER_SIGMA = 2.0
"""Blur of the matte, within which its border meets the line that belongs to it."""
_BORDER = (0.04, 0.12)
"""Slope of that blurred matte over which a pixel comes to be at its border."""
_BORDER_PULL = 0.5
"""Weight of that border in the lines' direction, so that lines behind a figure don't fray its silhouette."""
_PARALLEL = (0.2, 0.7)
"""Cosine between a line and the border over which the line becomes the silhouette."""
_FILLER = 0.55
"""Level of the line that closes a gap."""
_CRISP = (0.008, 0.07)
"""Squared slope of the matte over which that line appears; a doubtful matte draws none."""
_EDGE = (0.008, 0.04)
"""Slope of the image's lightness and hue over which it appears."""
_HUE_WEIGHT = 100.0
"""Weight of the hue's squared slope in that."""
_GAP_SIGMA = 2.8
_GAP = (0.14, 0.01)
"""A blur of the outline map, and its level over which that line appears; it must not double another."""


@dataclass(frozen=True, eq=False)
class Sketch:
    """A clean outline map, with fields at half resolution that describe it."""

    line: Field
    along: Direction
    grain: Direction
    """The direction of the nearest lines, also between them: that of folds, limbs and locks of hair."""
    silhouette: Value
    """1 on the lines that outline a cel."""


def make_sketch(line: Field, image: Reduced, layers: Layers) -> Sketch:
    """Clean the outline map `line`, of which `image` has a reduced copy."""
    x, y = _gradient(image.line, _LINE_SIGMA)
    tensor = tuple(gaussian_filter(product, _DIRECTION_WINDOW) for product in (x * x, x * y, y * y))
    if layers is PLAIN:
        along = _tangent(tensor, (0.0, 0.0))
        return Sketch(_smooth(clip(line), along, layers), along, along, 0.0)
    outlined = layers.cel + _SKIN_OUTLINE * layers.skin
    normal = _gradient(outlined, _BORDER_SIGMA)
    along = _tangent(tensor, normal)
    slopes = (
        squared_gradient(one)
        for one in (gaussian_filter(outlined, 1.0), image.lightness, image.hue.blue, image.hue.red)
    )
    filler = _close_gaps(tuple(slopes), coarse_blur(image.line, _GAP_SIGMA))
    line = _smooth(_add(line, filler), along, layers)
    border, silhouette = _find_silhouette(along, normal)
    grain = _tangent(
        tuple(_FAINT_GAIN * resize_to(coarse_blur(one, _GRAIN_WINDOW), x.shape[-2:]) for one in tensor),
        (0.0, 0.0),
    )
    return Sketch(_mix(line, gaussian_filter(line, _ACROSS), border), along, grain, silhouette)


def _gradient(image: Field, sigma: float) -> tuple[Field, Field]:
    blurred = gaussian_filter(image, sigma)
    return derivative(blurred, 1, 0), derivative(blurred, 0, 1)


def _smooth(line: Field, along: Direction, layers: Layers) -> Field:
    # The blur comes last, or the blocks of `along` would leave ridges.
    return gaussian_filter(average_along(line, _lengthen(along, layers), _STEPS, scale=2), _ACROSS)


@pointwise
def _lengthen(along: Direction, layers: Layers) -> Direction:
    factor = _STRAIGHTENING.at(layers)
    return factor * along[0], factor * along[1]


@pointwise
def _tangent(tensor: tuple[Field, ...], normal: tuple[Value, Value]) -> Direction:
    """The minor eigenvector of the structure tensor, to which the normal of the matte's border is added."""
    x, y = normal
    xx, xy, yy = (one + _BORDER_PULL * pull for one, pull in zip(tensor, (x * x, x * y, y * y), strict=True))
    spread = sqrt(square(xx - yy) + 4 * square(xy) + 1e-16)
    major = spread + abs(xx - yy)
    minor = -2 * xy
    scale = spread / ((xx + yy + 1e-5) * sqrt(square(major) + square(minor)))
    return scale * where_less(xx, yy, major, minor), scale * where_less(xx, yy, minor, major)


@pointwise
def _close_gaps(slopes: tuple[Field, ...], nearby: Field) -> Field:
    """The line that is added, from the blurred outline map and from squared slopes."""
    matte, lightness, blue, red = slopes
    edge = rise(sqrt(lightness + _HUE_WEIGHT * (blue + red)), _EDGE)
    return _FILLER * rise(matte, _CRISP) * edge * rise(nearby, _GAP)


@pointwise
def _find_silhouette(along: Direction, normal: tuple[Field, Field]) -> tuple[Field, Field]:
    """The border of the matte, and the part of it where lines run along it."""
    slope = sqrt(square(normal[0]) + square(normal[1]) + 1e-8)
    border = rise(slope, _BORDER)
    return border, border * rise(abs(along[0] * normal[1] - along[1] * normal[0]) / slope, _PARALLEL)


@pointwise
def _add(line: Field, filler: Field) -> Field:
    return clip(line) + filler


_mix = pointwise(mix)

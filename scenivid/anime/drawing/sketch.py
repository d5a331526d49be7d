"""Cleans a model's outline map into a sketch, whose ridges the pen follows.

The map is soft and faint where the model is unsure, and where deflickering has averaged a moving line. It is
blurred along its lines, which straightens them and closes short gaps. Longer gaps in a silhouette are closed
along the image's strongest edge near the matte's border. Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from scenivid.anime.drawing.colours import Reduced
from scenivid.anime.drawing.directions import Direction, structure, tangent
from scenivid.anime.drawing.layers import PLAIN, ByLayer, Layers
from scenivid.imaging.directional import average_along
from scenivid.imaging.fields import (
    Field,
    Value,
    coarse_blur,
    dilate,
    gaussian_filter,
    resize_to,
    shrink,
    split,
)
from scenivid.imaging.pointwise import clip, convolve, gradient, lerp, maximum, pointwise, sqrt, square
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.windows import FieldWindow

_STRAIGHTENING = ByLayer(plain=0.6, background=1.3, cel=1.0, skin=0.65, hair=1.4)
"""Factor on `_STEPS`: architecture is straight and strands are long, while fingers curve."""
_STEPS = (4.2, 2.1)
"""Steps of successive averages along the lines, in full-resolution pixels."""
_ACROSS = 1.0
"""Sigma of the blur in all directions, in full-resolution pixels."""
_BROADER = (1 / 3, 1 / 3, 1 / 3)
"""Taps of a further blur on silhouettes, since a broad pen needs a broad ridge."""
_LINE_SIGMA = 0.7
_DIRECTION_WINDOW = 1.4
"""Sigmas of the structure tensor: before the derivatives, and after their products."""
_GRAIN_WINDOW = 5.0
_FAINT_GAIN = 30.0
"""The window for `Sketch.grain`, and the gain with which even faint and distant lines give a direction."""
_SKIN_OUTLINE = 0.6
"""Weight of the border of skin and hair, relative to that of a cel. It keeps hands from melting into clothes.
The border between the two is left to the model, as the parser can see a face on the back of a head."""
_DECIDED = (0.35, 0.65)
"""A ramp of the mattes of two kinds of subject."""
_BORDER_SIGMA = 1.7
"""Blur of the matte, within which its border meets the line that belongs to it."""
_BORDER = (0.04, 0.12)
"""Slope of that blurred matte over which a pixel comes to be at its border."""
_BORDER_PULL = 0.5
"""Weight of that border in the lines' direction, so that lines behind a figure don't fray its silhouette."""
_PARALLEL = (0.2, 0.7)
"""Cosine between a line and the border over which the line becomes the silhouette."""
_FILLER = 0.55
"""Level of the line that closes a gap."""
_FILLER_REACH = 12
"""Distance around the cels on which that line depends."""
_NEAR_BORDER = (0.025, 0.07)
"""As `_BORDER`, for that line. The matte is softer in a gap, where no line stops it."""
_EDGE_SIGMA = 1.0
"""Blur of the image before its edges are found, so that texture has none."""
_HUE_WEIGHT = 100.0
"""Weight of the hue's squared slope in an edge, relative to that of the lightness."""
_EDGE = (0.014, 0.045)
"""Slope over which an edge closes a gap."""
_FAINT_EDGE_GAIN = 2.0
"""Added to the weight of both slopes on white, where an edge is faint."""
_WHITE = (0.7, 0.82)
"""Luma over which that begins."""
_EDGE_WINDOW = 7
_STRONGEST = (0.65, 1.0)
"""Only the crest of the strongest edge does: the side of the window, and the range of the relative slope."""
_HEM = (0.7, 0.9)
_BELOW_SKIN = (0.08, 0.13)
"""How evenly skin and clothes share a pixel of a neckline, and the downward slope of the clothes there."""
_GAP_WINDOW = 3
_GAP = (0.5, 0.1)
"""The side of a window, and the greatest level of the outline map in it over which it becomes a gap."""


@dataclass(frozen=True, eq=False)
class Sketch:
    """A clean outline map, with fields at quarter resolution that describe it."""

    line: Field
    along: Direction
    grain: Direction
    """On cels, the direction of the nearest lines, also between them: that of folds, limbs and hair."""
    silhouette: Value
    """1 on the lines that outline a cel."""


def make_sketch(
    line: Field, image: Reduced, layers: Layers, strands: Value = 0.0, kinds: Field | None = None
) -> Sketch:
    """Clean the outline map `line`, of which `image` has a reduced copy, and add the strands of hair.

    Args:
        kinds: the mattes of the people and of the other subjects, at any size. Where they meet is a border.
    """
    products = structure(gaussian_filter(image.line + strands, _LINE_SIGMA, tail=2.0))
    tensor = gaussian_filter(shrink(products), _DIRECTION_WINDOW / 2, tail=2.0)
    if layers is PLAIN:
        along, steps = _follow_lines(tuple(split(tensor)))
        return Sketch(_smooth(clip(line), steps), along, along, 0.0)
    small = Layers.of([shrink(one) for one in layers.mattes])
    outlined = gaussian_filter(small.cel + _SKIN_OUTLINE * (small.skin + small.hair), _BORDER_SIGMA / 2)
    wide = coarse_blur(tensor, _GRAIN_WINDOW / 2)
    contact = (0.0, 0.0) if kinds is None else _find_contact(kinds, outlined.shape[-2:])
    guides = _find_guides(outlined, contact, tuple(split(tensor)), tuple(split(wide)), small)
    window = FieldWindow.around(layers.cel, _FILLER_REACH)
    filler = window.paste(_find_filler(*window.crop((image, guides.normal, layers))), 0.0)
    line = _smooth(_add(line, filler + strands), guides.steps)
    return Sketch(_broaden(line, guides.border), guides.along, guides.grain, guides.silhouette)


@dataclass(frozen=True, eq=False)
class _Guides:
    """The fields of a `Sketch`, and those that guide its line, at quarter resolution."""

    along: Direction
    grain: Direction
    silhouette: Field
    steps: Direction
    """`along`, times `_STRAIGHTENING`."""
    normal: Direction
    """The gradient of the blurred matte."""
    border: Field
    """1 at the border of the matte."""


def _find_contact(kinds: Field, size: Sequence[int]) -> Direction:
    """The gradient of the people's matte where they touch an animal or a thing."""
    decided = resize_to(smoothstep(kinds, *_DECIDED), size)
    return _cross_slopes(*split(gaussian_filter(decided, _BORDER_SIGMA / 2)))


def _find_filler(image: Reduced, normal: Direction, layers: Layers) -> Field:
    """The lines that close the gaps in silhouettes and necklines."""
    colours = (gaussian_filter(one, _EDGE_SIGMA) for one in (image.lightness, image.hue.blue, image.hue.red))
    edge = _edge_slope(tuple(colours), normal)
    skin, clothes = (
        gaussian_filter(one, _EDGE_SIGMA) for one in (layers.skin, layers.cel - layers.skin - layers.hair)
    )
    return _close_gaps(
        edge, dilate(edge, _EDGE_WINDOW), dilate(image.line, _GAP_WINDOW), normal, image.luma, skin, clothes
    )


def _smooth(line: Field, steps: Direction) -> Field:
    # The blur comes last, or the blocks would leave ridges.
    return gaussian_filter(average_along(line, steps, _STEPS, block=4), _ACROSS)


@pointwise
def _follow_lines(tensor: tuple[Field, ...]) -> tuple[Direction, Direction]:
    along = tangent(*tensor)
    return along, _lengthen(along, PLAIN)


@pointwise
def _cross_slopes(people: Field, others: Field) -> Direction:
    (people_x, people_y), (others_x, others_y) = gradient(people), gradient(others)
    return others * people_x - people * others_x, others * people_y - people * others_y


@pointwise
def _find_guides(
    outlined: Field,
    contact: tuple[Value, Value],
    tensor: tuple[Field, ...],
    wide: tuple[Field, ...],
    layers: Layers,
) -> _Guides:
    """`tensor` and `wide` are the structure tensor in both windows."""
    x, y = ((slope + more) / 2 for slope, more in zip(gradient(outlined), contact, strict=True))
    along = tangent(
        *(one + _BORDER_PULL * pull for one, pull in zip(tensor, (x * x, x * y, y * y), strict=True))
    )
    slope = sqrt(square(x) + square(y) + 1e-8)
    border = ramp(slope, *_BORDER)
    return _Guides(
        along=along,
        grain=tangent(*(_FAINT_GAIN * clip(outlined) * one for one in wide)),
        silhouette=border * ramp(abs(along[0] * y - along[1] * x) / slope, *_PARALLEL),
        steps=_lengthen(along, layers),
        normal=(x, y),
        border=border,
    )


def _lengthen(along: Direction, layers: Layers) -> Direction:
    factor = _STRAIGHTENING.at(layers)
    return factor * along[0], factor * along[1]


@pointwise
def _edge_slope(colours: tuple[Field, ...], normal: Direction) -> Field:
    """The image's slope across the matte's border, from its lightness and hue."""
    lightness, blue, red = (square(x * normal[0] + y * normal[1]) for x, y in map(gradient, colours))
    return sqrt((lightness + _HUE_WEIGHT * (blue + red)) / (square(normal[0]) + square(normal[1]) + 1e-5))


@pointwise
def _close_gaps(
    edge: Field, strongest: Field, ink: Field, normal: Direction, luma: Field, skin: Field, clothes: Field
) -> Field:
    gain = 1 + _FAINT_EDGE_GAIN * ramp(luma, *_WHITE)
    border = ramp(gain * sqrt(square(normal[0]) + square(normal[1])), *_NEAR_BORDER)
    crest = ramp(edge / (strongest + 1e-6), *_STRONGEST)
    # Clothes in the skin's colour have no edge, so their neckline follows the matte.
    neckline = ramp(4 * skin * clothes, *_HEM) * ramp(gradient(clothes)[1], *_BELOW_SKIN)
    return _FILLER * maximum(border * ramp(gain * edge, *_EDGE) * crest, neckline) * ramp(ink, *_GAP)


@pointwise
def _add(line: Field, filler: Field) -> Field:
    return clip(line) + filler


@pointwise
def _broaden(line: Field, border: Field) -> Field:
    return lerp(line, convolve(line, _BROADER, _BROADER), border)

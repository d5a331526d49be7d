"""Draws the thin, straight lines of a background: the edges of buildings, wires, planks and branches.

The model rounds such shapes, so the lines come from the source, by a flow-based difference of Gaussians
(Kang et al. 2007). They appear only where the deflickered colours have a straight edge too, and their
threshold is soft, so grain draws none. In video, `history` filters them along the optical flow.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.directions import Direction
from scenivid.imaging.directional import average_along
from scenivid.imaging.fields import Field, gaussian_filter, shrink
from scenivid.imaging.pointwise import clip, maximum, pointwise

_OPACITY = 0.72
_SIGMAS = (0.5, 1.05)
"""The two Gaussians, in pixels, at the usual line width."""
_STEPS = (2.6, 1.2)
"""Steps of successive averages along the edges, in pixels."""
_FLARE = 0.2
"""Added to the luma by which the difference is divided, so that noise in black draws nothing."""
_CONTRAST = (0.005, 0.018)
"""The relative difference over which a line appears."""
_SURROUND = 0.8
_CROWDING = 0.4
"""A sigma at half resolution, and the share of the contrast in it that a line must exceed to stay thin."""
_BETWEEN = -0.5
"""The value between the lines, which keeps them thin when they are enlarged."""


@dataclass(frozen=True, eq=False)
class Edges:
    """The edges of the colours, at quarter resolution."""

    along: Direction
    weight: Field
    """How far they get a line, 0..1."""


def find_pencil_lines(source: Field, edges: Edges, cels: Field, width: float) -> Field:
    """Return the lines of the `source` luma outside the `cels`, up to 1. `width` multiplies their width."""
    blurs = (gaussian_filter(source, sigma * max(width, 1.0)) for sigma in _SIGMAS)
    valleys = average_along(_find_valleys(*blurs), edges.along, _STEPS, block=4)
    weight = edges.weight * (1 - shrink(cels)) * min(width, 1.0)
    return _press(valleys, gaussian_filter(shrink(abs(valleys)), _SURROUND), weight)


@pointwise
def add_pencil_lines(strokes: Field, lines: Field) -> Field:
    """Add the lines to an outline map of any size."""
    return maximum(strokes, _OPACITY * lines)


@pointwise
def _find_valleys(narrow: Field, wide: Field) -> Field:
    return (wide - narrow) / (wide + _FLARE)


@pointwise
def _press(valleys: Field, surround: Field, weight: Field) -> Field:
    first, full = _CONTRAST
    crowding = _CROWDING * surround
    return weight * clip((valleys - first - crowding) / (full - first + 2 * crowding), _BETWEEN)

"""Filters surfaces along the optical flow before they are thresholded, so that shadows don't crawl."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, coarse_blur, gaussian_filter, image_mean, split
from scenivid.imaging.pointwise import falloff, lerp, maximum, pointwise, square, stack, where_less
from scenivid.imaging.trees import Tree, map_leaves

_KEEP = 0.95
"""Weight of the previous frame."""
_KEEP_STROKES = 0.63
"""Factor on it where a stroke grows. Warping dilutes thin strokes, so moving figures would lose theirs."""
_KEEP_PENCIL = 0.75
_CHANGED_PENCIL = 0.6
"""The factor for pencil lines, and their change at which it is halved."""
_CHANGED = 0.16
"""Change of lightness at which that weight is halved."""
_CHANGED_HUE = 0.08
"""The same for a surface's hue. A hand before a wall of equal lightness would otherwise leave a trail."""
_FADE_WINDOW = 12.0
"""Sigma of the area over which a change counts as one of the lighting."""
_STAYS_NEW = 0.85
"""Share of the newness that is left after a frame. A surface is misjudged until most of it is in view."""
_LEAST_NEWNESS = 0.01
"""Also subtracted in each frame, so that it ends at 0 and not in subnormal numbers."""


@dataclass(frozen=True, eq=False)
class Continuity:
    """How a frame continues the previous one. It needs no history, so a whole batch is compared at once."""

    keep: Field
    """Weight of the history."""
    fade: Field
    """Change of the lighting, in lightness."""
    motion: Field
    """Mean change of the lightness, which is 0 for a repeated frame; one pixel."""


def compare(now: Field, previous: Field, warped: Field) -> Continuity:
    """Compare the lightness of consecutive frames. Where it matches, a tone fits whatever the flow.

    Args:
        warped: `previous`, warped onto the current frame.
    """
    change = now - warped
    keep, sums = _match(gaussian_filter(square(change), 1.0), change)
    # A fade must not lag. What doesn't match, such as a new caption, is no part of it.
    weight, fade = split(coarse_blur(sums, _FADE_WINDOW))
    return Continuity(keep, fade / (weight + 1e-6), image_mean(abs(now - previous)))


@pointwise
def update_newness(warped: Field, entered: Field) -> Field:
    """1 for what enters the frame, fading to 0 as it settles. That share of its history is dropped."""
    return lerp(maximum(_STAYS_NEW * warped - _LEAST_NEWNESS, 0.0), 1.0, entered)


@pointwise
def stabilize(now: Surfaces, previous: Surfaces, warped: Surfaces, continuity: Continuity) -> Surfaces:
    """Blend surfaces with their warped history where the image matches it. A repeated frame repeats them."""
    history = replace(warped, lit=warped.lit + continuity.fade)
    other_hue = square(now.hue.blue - warped.hue.blue) + square(now.hue.red - warped.hue.red)
    keep_colour = continuity.keep * falloff(other_hue / _CHANGED_HUE**2)
    blended = _blend(now, history, continuity.keep)
    pen = _blend(now.pen, warped.pen, _KEEP_STROKES * continuity.keep)
    blended = replace(
        blended,
        hue=_blend(now.hue, warped.hue, keep_colour),
        mattes=_blend(now.mattes, warped.mattes, keep_colour),
        pen=map_leaves(maximum, blended.pen, pen),
    )
    return map_leaves(lambda same, new: where_less(continuity.motion, 1e-12, same, new), previous, blended)


@pointwise
def stabilize_pencil(now: Field, previous: Field, warped: Field, continuity: Continuity) -> Field:
    """The same for pencil lines. Only small changes are filtered, so a line never blurs or lingers."""
    change = warped - now
    blended = now + _KEEP_PENCIL * continuity.keep * change * falloff(square(change / _CHANGED_PENCIL))
    return where_less(continuity.motion, 1e-12, previous, blended)


def _blend(now: Tree, history: Tree, keep: Field) -> Tree:
    return map_leaves(lambda new, old: lerp(new, old, keep), now, history)


@pointwise
def _match(error: Field, change: Field) -> tuple[Field, Field]:
    """`Continuity.keep`; and how well the frames match, with the change weighted by that."""
    match = falloff(error / _CHANGED**2)
    return _KEEP * match, stack(match, match * change)

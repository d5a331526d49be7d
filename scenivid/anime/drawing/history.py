"""Filters surfaces along the optical flow before they are thresholded, so that shadows don't crawl."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import (
    Field,
    Value,
    coarse_blur,
    dilate,
    erode,
    gaussian_filter,
    image_mean,
    shrink,
    split,
)
from scenivid.imaging.pointwise import (
    clip,
    clip_between,
    falloff,
    lerp,
    maximum,
    minimum,
    pointwise,
    square,
    stack,
    where_less,
)
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import Tree, map_leaves
from scenivid.motion.ghosts import find_ghosts

_KEEP = 0.95
"""Weight of the previous frame at the default consistency."""
_CONSISTENCY_POWER = 0.75
"""Makes that weight 0.02 at a consistency of 0.001, 0.8 at 0.3, and 0.98 at 1."""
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
_MAX_OVERSHOOT = 0.08
"""How far a history may be moved past the frame's own lightness. A fade and the change of a shadow are
estimated from the neighbourhood, so their errors would otherwise add up."""
_STAYS_NEW = 0.85
"""Share of the newness that is left after a frame. A surface is misjudged until most of it is in view."""
_LEAST_NEWNESS = 0.01
"""Also subtracted in each frame, so that it ends at 0 and not in subnormal numbers."""
_NEW_CEL = (0.8, 0.95)
"""The rise of the cel's share over which a figure has just been found."""
_NEW_CEL_SIDE = 5
"""The least width of such a figure, in cells of four pixels."""
_RELABELLED = (0.12, 0.45)
_RELABELLED_SIDE = 3
"""The same for the change of any layer that the scene model has corrected, and for the width of that area."""
_RELABELLING = 0.4
"""Share of the mattes' history that each frame then drops."""
_FAINTEST_GHOST = 0.02
"""Slope of the lightness below which vanished detail is left to fade."""
_GHOST_ON_CEL = 0.12
"""Share of a cel's history that a ghost removes in each frame. Its shadows would pop with more."""
_CEL_MARGIN = 9
"""Side of the square around a cel to which that applies too, in cells of four pixels."""
_UNCHANGED = (0.2, 0.08)
"""Difference in lightness from the history over which a cel comes to keep its tones."""
_HOLD_MATTES = 0.6
"""Share of that hold that the mattes get, so that skin which was missed is still found."""
_SHADOW_PLAY = 0.1
"""Change of a cel's shade that doesn't move its shadow."""
_SHADE_WINDOW = 4.0
"""Sigma of the changes of shade that are held. Holding finer ones would let the flow fray a shadow's edge."""
_KEEP_CONTOUR = 0.88
"""Factor on the weight of the history for those finer changes."""
_MOVING = (0.004, 0.015)
"""Mean change of the lightness by warping over which an area counts as moving."""


@dataclass(frozen=True, eq=False)
class Continuity:
    """How a frame continues the previous one. It needs no history, so a whole batch is compared at once."""

    keep: Field
    """Weight of the history."""
    fade: Field
    """Change of the lighting, in lightness."""
    motion: Field
    """Mean change of the lightness, which is 0 for a repeated frame; one pixel."""
    moving: Value = 0.0
    """1 where the flow moves the history."""


@dataclass(frozen=True, eq=False)
class Hold:
    """How far a cel keeps its tones; see `review`."""

    weight: Value = 0.0
    """It is added to `Continuity.keep`."""
    shading: Value = 0.0
    """The coarse part of the change of `Surfaces.shadow`."""
    relabelled: Value = 0.0
    """From `find_relabelled`. There, the mattes aren't held."""


_NO_HOLD = Hold()


def history_weight(relative_consistency: float) -> float:
    """The weight of the previous frame, given `--consistency` divided by its default."""
    return float(1 - (1 - _KEEP) ** relative_consistency**_CONSISTENCY_POWER)


def compare(now: Field, previous: Field, warped: Field, weight: float = _KEEP) -> Continuity:
    """Compare the lightness of consecutive frames. Where it matches, a tone fits whatever the flow.

    Args:
        warped: `previous`, warped onto the current frame.
        weight: from `history_weight`.
    """
    change = now - warped
    keep, sums = _match(gaussian_filter(square(change), 1.0), change, weight)
    # A fade must not lag. What doesn't match, such as a new caption, is no part of it.
    matched, fade = split(coarse_blur(sums, _FADE_WINDOW))
    moving = ramp(coarse_blur(abs(warped - previous), _SHADE_WINDOW), *_MOVING)
    return Continuity(keep, fade / (matched + 1e-6), image_mean(abs(now - previous)), moving)


def find_new_cels(now: Surfaces, warped: Surfaces) -> Value:
    """1 on a figure that the history took for background, at a coarse size."""
    if not now.mattes:
        return 0.0
    risen = ramp(shrink(Layers.of(now.mattes).cel - Layers.of(warped.mattes).cel, 2), *_NEW_CEL)
    return dilate(erode(risen, _NEW_CEL_SIDE), 2 * _NEW_CEL_SIDE + 1)


def find_relabelled(now: Surfaces, warped: Surfaces) -> Field:
    """1 on an area that the history has in another layer, at a coarse size. Borders don't count."""
    changed = shrink(_rate_change(now.mattes, warped.mattes))
    return dilate(erode(changed, _RELABELLED_SIDE), 2 * _RELABELLED_SIDE + 1)


def review(
    continuity: Continuity,
    lightness: Field,
    previous: Field,
    mean: Field,
    now: Surfaces,
    warped: Surfaces,
    weight: float,
) -> tuple[Continuity, Hold, Field]:
    """Compare a frame with its history, and return the adjusted continuity, the hold and the new `mean`.

    The history is dropped where it shows what has faded out. The unchanged parts of a cel keep their tones:
    these depend on a whole surface, so they would waver whenever another part of it moves.

    Args:
        previous: the previous frame's lightness.
        mean: the warped lightness that the history shows.
        weight: as in `compare`. From its default on, the hold raises it to 1.
    """
    cels = Layers.of(now.mattes).cel, Layers.of(warped.mattes).cel
    near_cel = dilate(shrink(maximum(*cels), 2), _CEL_MARGIN) if now.mattes else 0.0
    ghosts = find_ghosts(lightness, previous, mean, _FAINTEST_GHOST)
    difference = gaussian_filter(shrink(_differ(lightness, mean, continuity.fade)), 1.0)
    most_hold = 1 / max(weight, _KEEP) - 1
    keep, hold, mean = _review(lightness, mean, difference, ghosts, cels, near_cel, continuity, most_hold)
    shading = coarse_blur(now.shadow - warped.shadow, _SHADE_WINDOW) if now.mattes else 0.0
    return replace(continuity, keep=keep), Hold(hold, shading), mean


@pointwise
def update_newness(warped: Field, entered: Field, found: Value = 0.0) -> Field:
    """1 for what enters the frame or is found, fading to 0. That share of its history is dropped."""
    return lerp(maximum(_STAYS_NEW * warped - _LEAST_NEWNESS, 0.0), 1.0, maximum(entered, found))


@pointwise
def stabilize(
    now: Surfaces, previous: Surfaces, warped: Surfaces, continuity: Continuity, hold: Hold = _NO_HOLD
) -> Surfaces:
    """Blend surfaces with their warped history where the image matches it. A repeated frame repeats them."""
    history = replace(warped, lit=_follow_fade(warped.lit, now.lit, continuity))
    other_hue = square(now.hue.blue - warped.hue.blue) + square(now.hue.red - warped.hue.red)
    same_hue = falloff(other_hue / _CHANGED_HUE**2)
    keep = continuity.keep
    keep_mattes = (keep + _HOLD_MATTES * hold.weight) * same_hue * (1 - _RELABELLING * hold.relabelled)
    blended = replace(
        _blend(now, history, keep + hold.weight),
        shadow=_blend_shadow(now, warped.shadow, continuity, hold),
        hue=_blend(now.hue, warped.hue, keep * same_hue),
        mattes=_blend(now.mattes, warped.mattes, keep_mattes),
        pen=map_leaves(
            maximum, _blend(now.pen, warped.pen, keep), _blend(now.pen, warped.pen, _KEEP_STROKES * keep)
        ),
    )
    return map_leaves(lambda same, new: where_less(continuity.motion, 1e-12, same, new), previous, blended)


@pointwise
def stabilize_pencil(now: Field, previous: Field, warped: Field, continuity: Continuity) -> Field:
    """The same for pencil lines. Only small changes are filtered, so a line never blurs or lingers."""
    change = warped - now
    blended = now + _KEEP_PENCIL * continuity.keep * change * falloff(square(change / _CHANGED_PENCIL))
    return where_less(continuity.motion, 1e-12, previous, blended)


def _blend_shadow(now: Surfaces, history: Field, continuity: Continuity, hold: Hold) -> Field:
    """On a cel, the extent of a shadow is held. Where the cel moves, its contour follows the frame."""
    cel, keep = Layers.of(now.mattes).cel, continuity.keep
    change = now.shadow - history
    contour = continuity.moving * cel * (change - hold.shading)
    extent = change - contour
    play = cel * keep * clip(extent, -_SHADOW_PLAY, _SHADOW_PLAY)
    blended = history + (1 - _KEEP_CONTOUR * keep) * contour + (1 - keep - hold.weight) * (extent - play)
    return clip_between(blended, history, now.shadow, _MAX_OVERSHOOT)


def _follow_fade(history: Field, now: Field, continuity: Continuity) -> Field:
    return clip_between(history + continuity.fade, history, now, _MAX_OVERSHOOT)


def _blend(now: Tree, history: Tree, keep: Field) -> Tree:
    return map_leaves(lambda new, old: lerp(new, old, keep), now, history)


@pointwise
def _rate_change(now: tuple[Field, ...], warped: tuple[Field, ...]) -> Field:
    cel, skin, hair = (abs(new - old) for new, old in zip(now, warped, strict=True))
    return ramp(maximum(cel, maximum(skin, hair)), *_RELABELLED)


@pointwise
def _differ(lightness: Field, mean: Field, fade: Field) -> Field:
    return abs(lightness - mean - fade)


@pointwise
def _review(
    lightness: Field,
    mean: Field,
    difference: Field,
    ghosts: Field,
    cels: tuple[Value, Value],
    near_cel: Value,
    continuity: Continuity,
    most_hold: float,
) -> tuple[Field, Field, Field]:
    unchanged = ramp(difference, *_UNCHANGED)
    keep = continuity.keep * (1 - ghosts * lerp(1, _GHOST_ON_CEL * (1 - unchanged), near_cel))
    hold = keep * most_hold * minimum(minimum(unchanged, cels[0]), cels[1])
    return keep, hold, lerp(lightness, _follow_fade(mean, lightness, continuity), keep + hold)


@pointwise
def _match(error: Field, change: Field, weight: float) -> tuple[Field, Field]:
    """`Continuity.keep`; and how well the frames match, with the change weighted by that."""
    match = falloff(error / _CHANGED**2)
    return weight * match, stack(match, match * change)

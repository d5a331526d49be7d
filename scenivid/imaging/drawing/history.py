"""Filters surfaces along the optical flow before they are thresholded, so that shadows don't crawl."""

from __future__ import annotations

from dataclasses import replace

from scenivid.imaging.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, coarse_blur, gaussian_filter, image_mean
from scenivid.imaging.pointwise import falloff, map_leaves, mix, pointwise, square, where_less

_KEEP = 0.85
"""Weight of the previous frame."""
_CHANGED = 0.22
"""Change of lightness at which that weight is halved."""
_MIN_CONFIDENCE = 0.5
"""The least confidence in the flow that counts: where the lightness matches, a flat tone still fits."""
_FADE_WINDOW = 12.0
"""Sigma of the area over which a change counts as one of the lighting."""


def stabilize(now: Surfaces, previous: Surfaces, warped: Surfaces, confidence: Value) -> Surfaces:
    """Blend surfaces with their history where the image matches it. A repeated frame repeats them.

    Args:
        warped: `previous`, warped onto the current frame.
        confidence: in the flow, 0..1.
    """
    change = now.lightness - warped.lightness
    match = falloff(gaussian_filter(square(change), 1.0) / _CHANGED**2)
    # A fade must not lag. What doesn't match, such as a new caption, is no part of it.
    fade = coarse_blur(match * change, _FADE_WINDOW) / (coarse_blur(match, _FADE_WINDOW) + 1e-6)
    motion = image_mean(abs(now.lightness - previous.lightness))
    return _blend(now, previous, warped, match, confidence, fade, motion)


@pointwise
def _blend(
    now: Surfaces,
    previous: Surfaces,
    warped: Surfaces,
    match: Field,
    confidence: Value,
    fade: Field,
    motion: Field,
) -> Surfaces:
    keep = _KEEP * match * mix(_MIN_CONFIDENCE, 1, confidence)
    history = replace(warped, lightness=now.lightness, lit=warped.lit + fade)
    return map_leaves(
        lambda new, old, same: where_less(motion, 1e-12, same, mix(new, old, keep)), now, history, previous
    )

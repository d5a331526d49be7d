"""Finds ghosts: detail that a recursive mean still shows, although the frames no longer do.

A title that fades out changes too little in each frame for `changes`. But its remains are the one difference
d = mean − frame that is unrelated to the frame. Grain, blur and misalignment all correlate with it. What a
moving object uncovers doesn't, but it differs as much in the last step, s = previous frame − frame:

    ghost = (Σ ∇d·∇d − 2 |Σ ∇d·∇frame| − SUDDEN · Σ ∇s·∇s) / Σ ∇d·∇d
"""

from __future__ import annotations

from scenivid.imaging.fields import Field, box_filter, dilate, resize_to, shrink, split
from scenivid.imaging.pointwise import derivative, pointwise, stack
from scenivid.imaging.ramps import ramp

_HALVINGS = 2
_WINDOW = 5
"""The sums are taken in cells of 4×4 pixels, and then over this many cells a side."""
_GHOST = (0.35, 0.55)
"""The value over which a window counts as a ghost. Grain reaches less by chance."""
_SUDDEN = 1 - _GHOST[0]
"""So that detail which vanishes in a single step doesn't count."""
_BLANK = (0.0, 0.1)
"""The frame's own detail, relative to the ghost's, over which that sets in. A blank has no motion."""


def find_ghosts(frame: Field, previous: Field, mean: Field, faintest: float) -> Field:
    """Return 1 around ghosts and 0 elsewhere, for images of one channel.

    Args:
        mean: the recursive mean of the earlier frames, warped onto this one.
        faintest: the slope per pixel below which a ghost is invisible.
    """
    products = shrink(_multiply_slopes(frame, previous, mean), _HALVINGS)
    energy, correlation, step, detail = split(box_filter(products, _WINDOW))
    energy_floor = energy + faintest**2
    sudden = _SUDDEN * ramp(detail / energy_floor, *_BLANK)
    ghosts = ramp((energy - 2 * abs(correlation) - sudden * step) / energy_floor, *_GHOST)
    return resize_to(dilate(ghosts, _WINDOW), frame.shape[-2:])


@pointwise
def _multiply_slopes(frame: Field, previous: Field, mean: Field) -> Field:
    x, y = derivative(frame, 1, 0), derivative(frame, 0, 1)
    dx, dy = derivative(mean, 1, 0) - x, derivative(mean, 0, 1) - y
    sx, sy = derivative(previous, 1, 0) - x, derivative(previous, 0, 1) - y
    return stack(dx * dx + dy * dy, dx * x + dy * y, sx * sx + sy * sy, x * x + y * y)

"""Guided upscaling: a stylized image is enlarged, and its edges come from the full-size source.

A plane p (luma or a colour) was stylized from a downscaled source with the luma s. S is the full-size luma.

    out = U(g)·S + U(p' − g·s),    U: linear upscaling

Where p correlates with the source, g is the ratio of their contrasts (the local linear model of the guided
filter, He et al. 2013; fast form by He & Sun 2015), raised slightly since U blurs. The source's own edge
then appears, and if S has no further detail, out = U(p'). Where the model has flattened something or drawn an
edge of its own, g falls to 0. p' is p with its edges steepened within the local range, which avoids halos.
g is computed for each 2×2 pixels of p. Outlines are upscaled linearly and drawn on top (`ink.compose`).

Finally, all edges are made as narrow as if they had been stylized at full size. With the minimum and maximum
within r pixels, three quarters of the upscaling factor:

    out ← clamp(out + 0.8·(out − (min + max) / 2), min, max)

The browser app reads the public constants by their names; see web/export_styles.py.
"""

from __future__ import annotations

from scenivid.imaging.fields import Field, box_filter, dilate, erode, shrink, split
from scenivid.imaging.filters import sharpen
from scenivid.imaging.pointwise import (
    clip,
    local_mean,
    local_range,
    maximum,
    minimum,
    pointwise,
    square,
    stack,
)
from scenivid.imaging.ramps import smoothstep

WINDOW = 3
"""Side of the regression windows, in cells of 2×2 inference pixels. One gain for each cell is enough, since
contrast changes slowly."""
NOISE = 1e-4
"""Variance, in [0, 1]², below which contrast counts as noise."""
FOLLOWS = (0.1, 0.4)
"""Squared correlation with the source at which its edges begin to count, and at which they count fully."""
MOST = 3.0
"""Largest contrast of an edge, relative to the source's."""
BOOST = 1.06
"""Compensates for windows that reach beyond an edge; fitted to frames stylized at full size."""
STEEPEN = 0.8
"""Amount of the 3×3 unsharp mask on the stylized image's own edges."""
CRISP = 0.8
"""Amount of the final sharpening: the fraction of a pixel's distance from the local midrange that is
added."""
AROUND = 0.75, 3
"""Radius of that neighbourhood in pixels: a multiple of the upscaling factor, and its maximum."""


def fit_guide(stylized: Field, guide: Field, unit: float = 1.0, offset: float = 0.0) -> Field:
    """g and p' − g·s of one plane, as two channels, for a luma that is stored as S / `unit` + `offset`."""
    means = box_filter(shrink(_moments(stylized, guide)), WINDOW)
    return _fit(stylized, guide, _gain(*split(means)), unit, offset)


def sharpening_radius(factor: float) -> int:
    """Radius, in pixels, of the final sharpening after upscaling by `factor`."""
    return min(AROUND[1], max(1, round(AROUND[0] * factor)))


def narrow_edges(plane: Field, radius: int) -> Field:
    """The final sharpening of one plane."""
    return _narrow(plane, erode(plane, 2 * radius + 1), dilate(plane, 2 * radius + 1))


@pointwise
def _moments(stylized: Field, guide: Field) -> Field:
    return stack(stylized, guide, square(stylized), square(guide), stylized * guide)


@pointwise
def _gain(mean: Field, guide_mean: Field, squares: Field, guide_squares: Field, products: Field) -> Field:
    variance = maximum(squares - square(mean), 0) + NOISE
    guide_variance = maximum(guide_squares - square(guide_mean), 0) + NOISE
    covariance = products - mean * guide_mean
    slope = covariance / guide_variance
    return BOOST * clip(slope, -MOST, MOST) * smoothstep(slope * covariance / variance, *FOLLOWS)


@pointwise
def _fit(stylized: Field, guide: Field, gain: Field, unit: float, offset: float) -> Field:
    low, high = local_range(stylized)
    steep = minimum(maximum(stylized + STEEPEN * (stylized - local_mean(stylized)), low), high)
    return stack(gain * unit, steep - gain * (guide + unit * offset))


@pointwise
def _narrow(plane: Field, low: Field, high: Field) -> Field:
    return minimum(maximum(sharpen(plane, low, high, CRISP), low), high)

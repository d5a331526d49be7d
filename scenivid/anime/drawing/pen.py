"""Draws the ridges of a sketch as tapering strokes, at any resolution.

    pressure = the sketch, blurred further along its lines, which fades specks
    distance = slope / curvature of log(sketch) (after Steger 1998); exact for a Gaussian profile
    inside   = (radius(pressure)² − distance²) / (2 · radius)

`inside` is the distance from the stroke's edge near that edge, and a parabola across the stroke. So it can be
enlarged before it is thresholded.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from scenivid.anime.drawing.layers import FLOOR, ByLayer, Layers
from scenivid.anime.drawing.pencil import add_pencil_lines
from scenivid.anime.drawing.sketch import Sketch
from scenivid.imaging.directional import average_along
from scenivid.imaging.fields import (
    Field,
    Value,
    coarse_blur,
    dilate,
    gaussian_filter,
    resize_cubic,
    resize_to,
    shrink,
)
from scenivid.imaging.pointwise import (
    clip,
    derivative,
    gradient,
    lerp,
    log,
    maximum,
    pointwise,
    sqrt,
    square,
    squared_gradient,
)
from scenivid.imaging.ramps import ramp

# Artwork. Radii are in pixels of a frame of 720 lines.
_SILHOUETTE_RADIUS = 1.8
_SILHOUETTE_OPACITY = 1.2
_FIGURE_SIGMA = 14.0
_LARGE_FIGURE = (0.1, 0.4)
"""A blur of the matte, in half-resolution pixels, and its level over which a silhouette gets that pen. It
would blot a distant figure."""
_RADIUS = ByLayer(plain=1.45, background=0.95, cel=1.15, hair=0.95)
"""Half the width of the other strokes, at full pressure."""
_OPACITY = ByLayer(plain=0.95, background=0.92, cel=1.15, skin=1.05)
"""As `imaging.ink` applies it: below 1, a line is a darker tone of the colour beneath it."""
_TAPER = ByLayer(plain=0.1, background=0.4, cel=0.5)
"""1 makes the width proportional to the pressure, and 0 to its square root, which is more even."""
_THINNING = ByLayer(plain=0.45, background=0.5, cel=0.75, skin=0.4, hair=0.75)
"""Share of the surrounding pressure that a stroke loses, so that hair and clutter keep their strongest
lines."""
_OMITTED = ByLayer(plain=0.0, background=0.04, cel=0.05, skin=0.03, hair=0.0)
"""Pressure that light strokes lose, which leaves out cracks, creases and wrinkles."""
_ON_BLUR = 0.1
"""Share of its pressure that a line of the background keeps on blur and around soft shadows."""
_ON_WHITE = 1.2
"""Gain of light strokes on white, where they are all that separates a pale object from a pale ground."""
_ON_DARK_SKIN = 1.5
_DARK = (0.42, 0.15)
"""The same on dark skin, where the model sees little contrast, and the luma of such skin."""
_ON_SILHOUETTE = 2.0
"""Gain of light strokes on a silhouette."""

# From the sketch to strokes.
_PRESSURE = (0.1, 0.48)
"""Pressure at which a stroke appears, and at which it is widest."""
_PRESSURE_STEPS = (3.2, 1.8)
"""Steps of successive averages along the lines, in half-resolution pixels. Short ones follow curves."""
_SURROUND = 6.0
_UNCROWDED = 0.06
"""Sigma of a stroke's surroundings, in half-resolution pixels, and their pressure beside a single stroke."""
_SKETCH_SIGMA = 1.3
"""Sigma of a line's profile in the sketch, in pixels. Distances are accurate to about one and a half times
that."""
_THINNEST = 0.9
"""The least radius, in pixels of the sketch. A thinner stroke would alias, and is drawn paler instead."""
_PAPER = 0.03
"""Added before the logarithm, so that ripples in blank areas aren't ridges."""
_RIDGE = (-2.6, -1.8)
"""Logarithm over which a ridge is drawn. A pen that lingers from earlier frames would scratch lower ones."""
_ROUND = 0.01
"""Difference between the two curvatures below which a ridge has no direction, as at a junction."""
_FLAT = 1e-3
"""The least curvature, which plains and valleys get."""
_VALLEY = 0.4
"""Share of an upward curvature that is subtracted, or bumps between two lines would be dots."""
_OUTSIDE = -1.2
"""The least value of `inside`, in pixels. Lower ones would ring when they are enlarged."""
_EDGE = (-1.15, 0.6)
"""Range of `inside`, in pixels of the sketch, over which a stroke's edge is antialiased."""
_ANTIALIAS = 0.55
"""Sigma of a stroke's edge in pixels of a smaller result. With less, thin lines shimmer."""
_SHARPENED = 1.4
"""The enlargement beyond which that edge narrows. Finishing sharpens it too, and more would alias."""
_ALPHA_EDGE = (0.04, 0.12)
"""Change of the blurred alpha channel within one sigma over which the outline of a cut-out appears."""


@dataclass(frozen=True, eq=False)
class StrokeField:
    """The stroke that a ridge would get at each pixel, at half resolution."""

    radius: Field
    """In pixels of the sketch."""
    opacity: Field


def press_pen(sketch: Sketch, luma: Field, focus: Value, layers: Layers, width: float) -> StrokeField:
    """Choose the weight of the strokes.

    Args:
        luma: that of the colours beneath, at half resolution.
        focus: from `measure_focus`.
        width: factor from the radii above to pixels of the sketch.
    """
    pressure = average_along(shrink(sketch.line), sketch.along, _PRESSURE_STEPS, block=2)
    is_large = ramp(coarse_blur(layers.cel, _FIGURE_SIGMA), *_LARGE_FIGURE) if layers.present else 0.0
    return _press(
        pressure, coarse_blur(pressure, _SURROUND), luma, focus, sketch.silhouette, is_large, layers, width
    )


def draw_strokes(
    line: Field, pen: StrokeField, width: float, size: Sequence[int], pencil: Field | None = None
) -> Field:
    """Return the outline map of the strokes along `Sketch.line`, at the height and width `size`.

    Args:
        pencil: the result of `find_pencil_lines`, which is added in the same pass.
    """
    radius, opacity = pen.radius, pen.opacity
    if width > 1:  # a broad pen needs broad ridges
        line = width * gaussian_filter(line, _SKETCH_SIGMA * (width**2 - 1) ** 0.5)
        radius, opacity = (dilate(one, 2 * round(width - 1) + 1) for one in (radius, opacity))
    inside = _inside(_height(line), radius, max(width, 1.0) ** 2)
    factor = int(size[0]) / int(line.shape[-2])
    if factor < 1:
        sigma = _ANTIALIAS * (factor**-2 - 1) ** 0.5
        strokes = resize_to(gaussian_filter(_cover(inside, opacity, 1.0), sigma), size)
        return strokes if pencil is None else add_pencil_lines(strokes, pencil)
    sharpness = max(factor / _SHARPENED, 1.0) ** 0.5
    inside = resize_cubic(inside, size)
    if pencil is None:
        return _cover(inside, opacity, sharpness)
    return _cover_with_pencil(inside, opacity, sharpness, pencil)


def outline_alpha(strokes: Field, alpha: Field, width: float) -> Field:
    """Add the silhouette of a cut-out to its strokes. `width` converts the radii above to their pixels."""
    sigma = _SILHOUETTE_RADIUS * width
    return _outline(strokes, gaussian_filter(alpha, sigma), sigma)


@pointwise
def _outline(strokes: Field, alpha: Field, sigma: float) -> Field:
    return maximum(strokes, ramp(sigma * sqrt(squared_gradient(alpha)), *_ALPHA_EDGE))


@pointwise
def _press(
    pressure: Field,
    surround: Field,
    luma: Field,
    focus: Value,
    silhouette: Value,
    is_large: Value,
    layers: Layers,
    width: float,
) -> StrokeField:
    inner = 1 - silhouette
    pressure = pressure - inner * _THINNING.at(layers) * clip(surround - _UNCROWDED)
    pressure = pressure - inner * _OMITTED.at(layers) * clip(1 - pressure / _PRESSURE[1])
    dark_skin = layers.skin * ramp(luma, *_DARK)
    gain = _ON_WHITE * square(luma) + _ON_DARK_SKIN * dark_skin + _ON_SILHOUETTE * silhouette
    pressure = pressure * (1 + gain * clip(1 - pressure / _PRESSURE[1]))
    weight = ramp(pressure * lerp(1, _ON_BLUR, inner * layers.background * (1 - focus)), *_PRESSURE)
    # Close to the square root, but with a finite slope at 0, so that no stroke appears suddenly.
    weight = lerp(3 * weight / (1 + 2 * weight), weight, _TAPER.at(layers))
    radius = width * weight * lerp(_RADIUS.at(layers), _SILHOUETTE_RADIUS, silhouette * is_large)
    opacity = lerp(_OPACITY.at(layers), _SILHOUETTE_OPACITY, silhouette * is_large)
    return StrokeField(maximum(radius, _THINNEST), opacity * clip(radius / _THINNEST, FLOOR))


@pointwise
def _height(line: Field) -> Field:
    return log(line + _PAPER)


@pointwise
def _inside(height: Field, radius: Field, gain: float) -> Field:
    """The distance is along the Hessian's first eigenvector; it is large on plains and in valleys."""
    x, y = (gain * slope for slope in gradient(height))
    xx, xy, yy = (gain * derivative(height, 2 - order, order) for order in range(3))
    skew = (xx - yy) / 2
    spread = sqrt(square(skew) + square(xy) + _ROUND**2)
    across = spread - skew
    curvature = maximum(across - yy - _VALLEY * maximum(spread + skew + yy, 0) - _ROUND, _FLAT)
    slope = (across * x - 2 * xy * y) * x + (spread + skew) * y * y  # squared, and times 2 · spread
    squared_distance = (slope + 2e-5) / (2 * spread * square(curvature))
    inside = maximum((square(radius) - squared_distance) / (2 * radius), _OUTSIDE)
    return lerp(_OUTSIDE, inside, ramp(height, *_RIDGE))


@pointwise
def _cover(inside: Field, opacity: Field, sharpness: float) -> Field:
    return opacity * ramp(inside * sharpness, *_EDGE)


@pointwise
def _cover_with_pencil(inside: Field, opacity: Field, sharpness: float, pencil: Field) -> Field:
    return add_pencil_lines(_cover(inside, opacity, sharpness), pencil)

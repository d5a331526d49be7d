"""Redraws a model's outline map as thin, smooth strokes.

The map is soft and faint where the model is unsure, and where deflickering has averaged a moving line. Its
ridges still show where the lines run, and the ink around a ridge shows how much that line matters:

    sketch   = the map, blurred mostly along its lines
    pressure = sketch, blurred further along them, which closes gaps and fades specks
    distance = slope / curvature of log(sketch) (after Steger 1998); exact for a Gaussian profile
    line     = opacity(pressure) · exp(−(distance / radius(pressure))²)

Lengths are in pixels. Like `imaging.fields`, the functions accept arrays and tensors.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.imaging.fields import average_along, derivative, gaussian_filter, resize_to
from scenivid.imaging.tensors import array_module
from scenivid.machine.kernels import helper, pixelwise

_ACROSS, _DIRECTION = 0.9, 1.2
"""Sigmas of the sketch's blur in all directions, and, at half resolution, of the window for its direction."""
_SKETCH_STEPS, _PRESSURE_STEPS = (2.8,), (2.0, 2.0, 2.0)
"""Steps of successive averages along the lines, at full and at half resolution. Short ones follow curves."""
_SURROUND, _CROWDED, _THINNING = 6.0, 0.06, 0.4
"""Sigma of a stroke's surroundings at half resolution, their mean pressure beside a single stroke, and the
share of any excess that the stroke loses. So hair and clutter keep only their strongest lines."""
_PAPER = 0.03
"""Added before the logarithm, so that ripples in blank areas aren't ridges."""
_ROUND = 0.01
"""Difference between the two curvatures below which a ridge has no direction, as at a junction."""
_FLAT = 1e-3
"""The least curvature, which plains and valleys get."""
_LIGHTEST, _OPAQUE, _HEAVIEST = 0.09, 0.36, 0.52
"""Pressure at which a stroke appears, at which it is opaque, and at which it is widest."""
_THIN, _WIDE = 0.9, 1.38
"""Radii of the lightest and of the heaviest stroke. Thinner ones would alias."""
_ON_WHITE = 1.2
"""Gain of light strokes on white, where they are all that separates a pale object from a pale ground."""
_PALER = 0.25
"""Loss of opacity on white, where a line of full strength would look heavier than on other colours."""


def redraw_lines(line: Any, luma: Any) -> Any:
    """Return a new outline map, 0..1. `luma` is that of the colours beneath it, at half resolution."""
    size, half = line.shape[-2:], luma.shape[-2:]
    along = _tangents(gaussian_filter(resize_to(line, half), 0.7))
    # The blur comes last, or the blocks of `along` would leave ridges.
    sketch = gaussian_filter(average_along(line, along, _SKETCH_STEPS, scale=2), _ACROSS)
    pressure = average_along(resize_to(sketch, half), along, _PRESSURE_STEPS)
    pressure = pressure - _THINNING * (gaussian_filter(pressure, _SURROUND) - _CROWDED).clip(0, 1)
    pressure = pressure * (1 + _ON_WHITE * luma * luma * (1 - pressure / _HEAVIEST).clip(0, 1)) - _LIGHTEST
    opacity, weight = ((pressure / (end - _LIGHTEST)).clip(0, 1) for end in (_OPAQUE, _HEAVIEST))
    radius = _THIN + (_WIDE - _THIN) * weight
    exponent = _squared_distance(sketch) * resize_to(-1 / (radius * radius), size)
    profile = array_module(line).exp(exponent.clip(-20, 0))  # denormal numbers are slow
    return profile * resize_to(opacity * (1 - _PALER * luma * luma), size)


def _tangents(sketch: Any) -> tuple[Any, Any]:
    """The lines' direction (x, y), from the structure tensor. Its length falls from 1 to 0 at corners."""
    xp, x, y = array_module(sketch), derivative(sketch, 1, 0), derivative(sketch, 0, 1)
    xx, xy, yy = (gaussian_filter(product, _DIRECTION) for product in (x * x, x * y, y * y))
    spread = xp.sqrt((xx - yy) ** 2 + 4 * xy * xy + 1e-16)
    major, minor = spread + abs(xx - yy), -2 * xy
    scale = spread / ((xx + yy + 1e-5) * xp.sqrt(major * major + minor * minor))
    return scale * xp.where(xx < yy, major, minor), scale * xp.where(xx < yy, minor, major)


def _squared_distance(sketch: Any) -> Any:
    """From each pixel to the ridge, along the Hessian's first eigenvector; large on plains and in valleys."""
    height = array_module(sketch).log(sketch + _PAPER)
    derivatives = [derivative(height, *order) for order in ((1, 0), (0, 1), (2, 0), (1, 1), (0, 2))]
    return (_to_ridges if isinstance(height, np.ndarray) else _to_ridge)(*derivatives)


@helper
def _to_ridge(x: Any, y: Any, xx: Any, xy: Any, yy: Any) -> Any:
    """For numbers and tensors alike, so max(a, 0) is written as (a + |a|) / 2."""
    skew = 0.5 * (xx - yy)
    spread = (skew * skew + xy * xy + _ROUND * _ROUND) ** 0.5
    across = spread - skew
    upward = spread + skew + yy  # subtracted, or bumps in the valley between two lines would be dots
    bend = across - yy - 0.2 * (upward + abs(upward)) - _ROUND - _FLAT
    curvature = 0.5 * (bend + abs(bend)) + _FLAT
    slope = (across * x - 2.0 * xy * y) * x + (spread + skew) * y * y  # squared, and times 2 · spread
    return (slope + 2e-5) / (2.0 * spread * curvature * curvature)


@pixelwise
def _to_ridges(x: Any, y: Any, xx: Any, xy: Any, yy: Any) -> Any:
    out = np.empty_like(x)
    for i in range(len(out)):
        out[i] = _to_ridge(x[i], y[i], xx[i], xy[i], yy[i])
    return out

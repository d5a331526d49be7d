"""Colour grades from data: fitted to a teacher's targets, or transferred from unpaired example images.

Images are sRGB in [0, 1], [3, h, w].
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.ramps import smoothstep
from scenivid.styles.colour_lut import bake_lut, trilinear
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.params import GradeFunction
from scenivid.training.style.colour_statistics import colourfulness, generic_colours, sample_oklab, tint
from scenivid.training.style.filters import Array
from scenivid.training.style.palette_fit import fit_palette

_SIDE = 17
"""Nodes on each axis of a LUT."""
_RADII = 4.0, 2.0, 1.0, 0.7, 0.7
"""Smoothing of each pass of the fit, in nodes. The wide ones extend it to colours that the data lacks."""
_SMOOTH = 1.1
"""Smoothing of a transfer, in nodes: a steep LUT turns compression noise into flickering blotches."""
_SMOOTH_FITTED = 1.5
"""The same for a fitted LUT, which is steeper around the colours of its few photographs."""
_TONE_STRENGTH = 0.55
"""Fraction of the way to the examples' lightness. Much of that is subject rather than style: night scenes
shouldn't turn all footage black."""
_MIN_SLOPE = 0.6
"""The minimum slope of the tone curve."""
_SKIN_HUES = (22.0, 75.0)
"""Hue, in degrees, of skin of every tone in Oklab."""
_SKIN_CHROMA = (0.022, 0.13)
"""Chroma of skin of every tone in Oklab."""
_SKIN_FALLOFF = 0.045
"""Distance from those colours, in Oklab, at which their protection ends."""
_SKIN_LIGHT = 0.025
"""How much skin may change in lightness."""
_SKIN_ROTATION = 1.5
"""How much skin may change in hue, in degrees."""
_SKIN_GAIN = (0.85, 1.25)
"""How much skin may change in chroma, as a factor."""


def fit_grade(source: Array, target: Array) -> LutModule:
    """The smooth LUT that comes nearest to mapping each pixel of `source` to that of `target`."""
    source, target = source.reshape(3, 1, -1), target.reshape(3, 1, -1)
    nodes, ridge = _nodes().reshape(3, -1), 1e-4 * source.size * np.eye(4)
    basis = np.vstack([source[:, 0], np.ones(source.shape[2])])
    affine = np.linalg.solve(basis @ basis.T + ridge, basis @ (target - source)[:, 0].T)
    cube = (nodes.T + nodes.T @ affine[:3] + affine[3]).reshape(_SIDE, _SIDE, _SIDE, 3)
    red, green, blue = np.rint(source[:, 0] * (_SIDE - 1)).astype(int)
    cells = (blue * _SIDE + green) * _SIDE + red
    for radius in _RADII:  # normalised convolution of the residual
        error = (target - trilinear(cube, source))[:, 0]
        sums = np.stack([np.bincount(cells, channel, _SIDE**3) for channel in (*error, basis[3])], -1)
        smooth = _blur_cube(sums.reshape(_SIDE, _SIDE, _SIDE, 4), radius)
        cube += smooth[..., :3] / (smooth[..., 3:] + 2e-6 * len(cells))
    return LutModule.of(cube)


def transfer_grade(
    base: GradeFunction, content: Sequence[Array], examples: Sequence[Array], skin: float, seed: int
) -> LutModule:
    """Return a LUT that applies `base` and then transfers the tone and palette of the example images.

    Args:
        content: photographs. Generic colours are added, so that the result also suits other footage.
        skin: how far skin tones are protected, 0..1. In a monochrome style only their lightness is.
    """
    generic = [generic_colours(np.random.default_rng((seed, n))) for n in range(len(content))]
    current = [base(image) for image in (*content, *generic)]
    # `_limit_nodes` protects skin, and flattens the LUT by smoothing it.
    palette = fit_palette(current[: len(content)], examples, skin=0.0, seed=seed, limits_drift=False)
    graded = base(_nodes())
    return _limit_nodes(graded, palette(graded), current, examples, skin, _SMOOTH)


def limit_grade(grade: GradeFunction, source: Array, target: Array, skin: float) -> LutModule:
    """Apply the limits of `transfer_grade` to the result of `fit_grade`."""
    return _limit_nodes(_nodes(), grade(_nodes()), [source], [target], skin, _SMOOTH_FITTED)


def compose_grades(first: GradeFunction, second: GradeFunction) -> LutModule:
    """One LUT that applies `first` and then `second`."""
    return LutModule.of(bake_lut(lambda rgb: second(first(rgb)))[::2, ::2, ::2])


def _limit_nodes(
    graded: Array,
    mapped: Array,
    current: Sequence[Array],
    examples: Sequence[Array],
    skin: float,
    smoothing: float,
) -> LutModule:
    """Build a smooth LUT that keeps the order of tones, and protects skin.

    Args:
        graded, mapped: the LUT's nodes before and after the mapping from `current` to `examples`.
    """
    before, after = rgb_to_oklab(_nodes()), rgb_to_oklab(mapped)
    example_pixels = sample_oklab(examples)
    after[0] = _tone_curve(sample_oklab(current)[0], example_pixels[0], rgb_to_oklab(graded)[0])
    after = _as_image(_blur_cube(_as_cube(after - before), smoothing)) + before
    coloured = colourfulness(example_pixels)
    if coloured < 1:  # smoothing the change leaves some of the original colour, which monochrome can't have
        after[1:] += (1 - coloured) * (tint(example_pixels, after[0]) - after[1:])
    allowed = _limit_skin_change(before, after)
    protection = skin * _skin_likeness(before)
    after[0] += protection * (allowed[0] - after[0])
    after[1:] += coloured * protection * (allowed[1:] - after[1:])
    return LutModule.of(_as_cube(to_gamut(after.astype(np.float32))))


def _nodes() -> Array:
    return _as_image(bake_lut(lambda rgb: rgb)[::2, ::2, ::2])


def _as_image(cube: Array) -> Array:
    return np.ascontiguousarray(cube.reshape(1, -1, 3).transpose(2, 0, 1))


def _as_cube(image: Array) -> Array:
    return image.transpose(1, 2, 0).reshape(_SIDE, _SIDE, _SIDE, 3)


def _blur_cube(cube: NDArray[Any], sigma: float) -> Array:
    """A Gaussian blur along the three axes of a cube, renormalised at its faces."""
    kernel = np.exp(-0.5 * (np.subtract.outer(np.arange(_SIDE), np.arange(_SIDE)) / sigma) ** 2)
    kernel /= kernel.sum(1, keepdims=True)
    for axis in range(3):
        cube = np.moveaxis(np.tensordot(kernel, cube, (1, axis)), 0, axis)
    return cube.astype(np.float32)


def _tone_curve(source: Array, target: Array, light: Array) -> Array:
    """Partial histogram matching, as a monotonic curve that flattens no tones."""
    ranks, steps = np.linspace(0.002, 0.998, 33), np.linspace(0, 1, 17)
    source_levels, target_levels = np.quantile(source, ranks), np.quantile(target, ranks)
    curve = steps + _TONE_STRENGTH * np.interp(steps, source_levels, target_levels - source_levels)
    black, white = np.clip(curve[0], 0, 0.25), np.clip(curve[-1], 0.85, 1)
    rising = np.concatenate([[0], np.diff(curve).clip(_MIN_SLOPE * steps[1]).cumsum()])
    return np.asarray(np.interp(light, steps, black + (white - black) * rising / rising[-1]), np.float32)


def _skin_likeness(lab: Array) -> Array:
    """1 for the colours of skin, falling smoothly to 0 around them."""
    colour = lab[1] + 1j * lab[2]
    middle, reach = np.radians(np.mean(_SKIN_HUES)), np.radians(np.ptp(_SKIN_HUES)) / 2
    direction = np.exp(1j * (middle + np.angle(colour * np.exp(-1j * middle)).clip(-reach, reach)))
    nearest = direction * (colour / direction).real.clip(*_SKIN_CHROMA)
    near = 1 - smoothstep(np.abs(colour - nearest), 0, _SKIN_FALLOFF)
    likeness = near * smoothstep(lab[0], 0.08, 0.2) * (1 - smoothstep(lab[0], 0.92, 1.0))
    return np.asarray(likeness, np.float32)


def _limit_skin_change(before: Array, after: Array) -> Array:
    """Clamp the change from `before` to `after`, in Oklab, to what is allowed for skin."""
    old, new = (lab[1] + 1j * lab[2] + 1e-6 for lab in (before, after))
    rotation = np.angle(new / old).clip(-np.radians(_SKIN_ROTATION), np.radians(_SKIN_ROTATION))
    colour = old * np.abs(new / old).clip(*_SKIN_GAIN) * np.exp(1j * rotation)
    light = before[0] + (after[0] - before[0]).clip(-_SKIN_LIGHT, _SKIN_LIGHT)
    return np.stack([light, colour.real, colour.imag]).astype(np.float32)

"""Colour grades from data: fitted to a teacher's targets, or transferred from unpaired example images.

Images are sRGB in [0, 1], [3, h, w].
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray

from scenivid.imaging.oklab import rgb_to_oklab, smooth_step, to_gamut
from scenivid.similarity.transport import fit_transport_lut
from scenivid.styles.colour_lut import bake_lut, trilinear
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.params import GradeFunction
from scenivid.training.style.filters import Array
from scenivid.training.style.slopes import limit_slopes

_SIDE = 17
"""Nodes on each axis of a LUT."""
_RADII = 4.0, 2.0, 1.0, 0.7, 0.7
"""Smoothing of each pass of the fit, in nodes. The wide ones extend it to colours that the data lacks."""
_SMOOTH = 1.1
"""Smoothing of a transfer, in nodes: a steep LUT turns compression noise into flickering blotches."""
_SMOOTH_FITTED = 1.5
"""The same for a fitted LUT, which is steeper around the colours of its few photographs."""
_SMOOTH_TEACHER = 0.5
"""The same for a fitted LUT whose slopes are limited afterwards."""
_CHROMA_GAIN = 1.35
"""Factor on the chroma of that LUT, which the fit and the limit both reduce."""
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
_SKIN_CORE = 0.9, 1.0
"""Likeness over which a colour is held while slopes are limited. The colours around it must yield."""
_SKIN_LIGHT = 0.025
"""How much skin may change in lightness."""
_SKIN_SLACK = 0.01
"""How much the limit on slopes may add to that."""
_SKIN_ROTATION = 1.5
"""How much skin may change in hue, in degrees."""
_SKIN_GAIN = (0.85, 1.25)
"""How much skin may change in chroma, as a factor."""
_WARM_HUES = 35.0, 60.0
"""Hue, in degrees, of skin that looks neither flushed nor sallow."""
_PALE_TONES = 0.6, 0.9
"""Oklab lightness over which skin becomes pale."""
_PALE_DARKENING = 0.07
"""How much lightness pale skin may lose in a vivid grade. Near white, sRGB has no room for chroma."""
_MONOCHROME = 0.006, 0.012
"""Distance of the examples' colours from one hue, in Oklab, below which they count as monochrome or sepia."""
_DAYLIGHT = 0.58
"""Mean Oklab lightness of a drawing in ordinary daylight."""
_BRIGHTNESS_RANGE = 0.12
"""How much further from the drawings' mean lightness than the nearest example another may be."""
_MIN_BRIGHTNESS = 0.88
"""Fraction of the drawings' mean lightness to which darker examples or targets are brightened."""
_PIXEL_STRIDE = 61
"""One pixel in this many is fitted to a teacher. A prime doesn't align with a network's grid."""
_MAX_GAIN = 8.0
"""Largest factor on the values of a dark example. More would amplify the colours of its noise."""
_GAIN_EXPONENT = 1.4
"""sRGB values are roughly this power of Oklab lightness."""
_MIN_HUE_KEPT = 0.4
"""Fraction of its chroma that a clear colour keeps, or examples without blue would turn the sea brown."""
_CLEAR_CHROMA = 0.02, 0.09
"""Oklab chroma over which a tinted grey becomes a clear colour."""
_LINE_TONES = 0.2, 0.45
"""Oklab lightness over which the colour of the lines fades out."""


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
    current = [base(image) for image in _add_generic_colours(content, seed)]
    cube = _transport(current, examples, seed)
    graded = base(_nodes())
    return _limit_nodes(graded, trilinear(cube, graded), current, examples, skin, _SMOOTH)


def drawing_grade(
    drawings: Sequence[Array], examples: Sequence[Array], line: Array | None, skin: float, seed: int
) -> LutModule:
    """Return a LUT that gives finished drawings the palette of the examples of similar brightness.

    Args:
        line: the colour of the examples' outlines, [3, 1, 1], which the darkest tones take; None if unknown.
        skin: as for `transfer_grade`.
    """
    current = _add_generic_colours(drawings, seed)
    light = _MIN_BRIGHTNESS * float(_sample_oklab(current)[0].mean())
    matched = _match_brightness(examples, max(light, _DAYLIGHT))
    transported = trilinear(_transport(current, matched, seed), _nodes())
    mapped = _tint_lines(_keep_hues(rgb_to_oklab(_nodes()), rgb_to_oklab(transported)), line)
    return _limit_drift(_limit_nodes(_nodes(), mapped, current, matched, skin, _SMOOTH), current, skin)


def teacher_grade(
    drawings: Sequence[Array], targets: Sequence[Array], line: Array | None, skin: float, seed: int
) -> LutModule:
    """Like `drawing_grade`, for a teacher's result for each drawing, at the same size."""
    source, target = (
        np.hstack([image.reshape(3, -1)[:, ::_PIXEL_STRIDE] for image in images])[:, None]
        for images in (drawings, targets)
    )
    (target,) = _match_brightness([target], _MIN_BRIGHTNESS * float(_sample_oklab([source])[0].mean()))
    fitted = rgb_to_oklab(fit_grade(source, target)(_nodes()))
    fitted[1:] *= _CHROMA_GAIN
    mapped = _tint_lines(fitted, line)
    grade = _limit_nodes(_nodes(), mapped, [source], [target], skin, _SMOOTH_TEACHER, vivid=True)
    return _limit_drift(grade, _add_generic_colours(drawings, seed), skin)


def limit_grade(grade: GradeFunction, source: Array, target: Array, skin: float) -> LutModule:
    """Apply the limits of `transfer_grade` to the result of `fit_grade`."""
    return _limit_nodes(_nodes(), grade(_nodes()), [source], [target], skin, _SMOOTH_FITTED)


def compose_grades(first: GradeFunction, second: GradeFunction) -> LutModule:
    """One LUT that applies `first` and then `second`."""
    return LutModule.of(bake_lut(lambda rgb: second(first(rgb)))[::2, ::2, ::2])


def _transport(current: Sequence[Array], examples: Sequence[Array], seed: int) -> Array:
    source, target = ([torch.from_numpy(image)[None] for image in images] for images in (current, examples))
    return np.asarray(fit_transport_lut(source, target, seed).numpy(), np.float32)


def _match_brightness(examples: Sequence[Array], light: float) -> list[Array]:
    """Choose the examples whose mean lightness is nearest to `light`, and brighten those below it."""
    means = np.array([_sample_oklab([image])[0].mean() for image in examples])
    distances = np.abs(means - light)
    chosen = np.flatnonzero(distances <= distances.min() + _BRIGHTNESS_RANGE).tolist()
    gains = ((light / means.clip(1e-3)) ** _GAIN_EXPONENT).clip(1, _MAX_GAIN)
    return [(float(gains[index]) * examples[index]).clip(0, 1) for index in chosen]


def _keep_hues(before: Array, after: Array) -> Array:
    """Restore part of the hue of each clear colour that a mapping has removed or reversed, in Oklab."""
    chroma = np.hypot(before[1], before[2]) + 1e-6
    kept = (before[1:] * after[1:]).sum(0) / chroma**2
    missing = (_MIN_HUE_KEPT - kept).clip(0) * smooth_step(chroma, *_CLEAR_CHROMA)
    return np.concatenate([after[:1], after[1:] + missing * before[1:]]).astype(np.float32)


def _tint_lines(lab: Array, line: Array | None) -> Array:
    """Convert a LUT's values from Oklab to sRGB, with the hue of any `line` in its darkest nodes."""
    if line is not None:
        darkness = 1 - smooth_step(rgb_to_oklab(_nodes())[0], *_LINE_TONES)
        lab = np.concatenate([lab[:1], lab[1:] + darkness * (rgb_to_oklab(line)[1:] - lab[1:])])
    return np.asarray(to_gamut(lab), np.float32)


def _limit_drift(grade: LutModule, images: Sequence[Array], skin: float) -> LutModule:
    """Limit the slopes of a LUT, which must not undo its protection of skin."""
    nodes = rgb_to_oklab(_nodes())
    protected = skin * smooth_step(_skin_likeness(nodes), *_SKIN_CORE)
    lab = rgb_to_oklab(_as_image(limit_slopes(grade.cube, images, protected.reshape(_SIDE, _SIDE, _SIDE))))
    allowed = np.abs(rgb_to_oklab(grade(_nodes()))[0] - nodes[0]).clip(_SKIN_LIGHT) + _SKIN_SLACK
    lab[0] += protected * (lab[0].clip(nodes[0] - allowed, nodes[0] + allowed) - lab[0])
    return LutModule.of(_as_cube(to_gamut(lab)))


def _limit_nodes(
    graded: Array,
    mapped: Array,
    current: Sequence[Array],
    examples: Sequence[Array],
    skin: float,
    smoothing: float,
    vivid: bool = False,
) -> LutModule:
    """Build a smooth LUT that keeps the order of tones, and protects skin.

    Args:
        graded, mapped: the LUT's nodes before and after the mapping from `current` to `examples`.
        vivid: whether to take all of the examples' tone, and let skin take their warm colours. Drawings are
            largely pale or beige, and have no room for a teacher's colours otherwise.
    """
    before, after = rgb_to_oklab(_nodes()), rgb_to_oklab(mapped)
    example_pixels = _sample_oklab(examples)
    strength = 1.0 if vivid else _TONE_STRENGTH
    after[0] = _tone_curve(_sample_oklab(current)[0], example_pixels[0], rgb_to_oklab(graded)[0], strength)
    after = _as_image(_blur_cube(_as_cube(after - before), smoothing)) + before
    coloured = float(smooth_step(np.array(_colour_spread(example_pixels)), *_MONOCHROME))
    if coloured < 1:  # smoothing the change leaves some of the original colour, which monochrome can't have
        after[1:] += (1 - coloured) * (_tint(example_pixels, after[0]) - after[1:])
    allowed = _keep_skin_warm(before, after) if vivid else _limit_skin_change(before, after)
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


def _sample_oklab(images: Sequence[Array]) -> Array:
    """Oklab of equally many pixels from each image, [3, n]."""
    flat = [image.reshape(3, -1) for image in images]
    chosen = [pixels[:, np.linspace(0, pixels.shape[1] - 1, 2003).astype(int)] for pixels in flat]
    return np.asarray(rgb_to_oklab(np.hstack(chosen)[:, None])[:, 0], np.float32)


def _add_generic_colours(images: Sequence[Array], seed: int) -> list[Array]:
    return [*images, *(_generic_colours(np.random.default_rng((seed, n))) for n in range(len(images)))]


def _generic_colours(random: np.random.Generator) -> Array:
    """Random colours typical of footage: mostly dull, and mostly those of skin, earth, foliage or sky."""
    shape = 32, 32
    hue = random.choice([55, 55, 125, 250, 0], shape) + random.normal(0, 18, shape)
    hue = np.radians(np.where(random.random(shape) < 0.2, random.uniform(0, 360, shape), hue))
    light, chroma = 0.08 + 0.92 * random.beta(1.9, 1.7, shape), random.exponential(0.045, shape)
    lab = np.stack([light, chroma * np.cos(hue), chroma * np.sin(hue)]).astype(np.float32)
    return np.asarray(to_gamut(lab).clip(0, 1), np.float32)


def _tone_curve(source: Array, target: Array, light: Array, strength: float) -> Array:
    """Partial histogram matching, as a monotonic curve that flattens no tones."""
    ranks, steps = np.linspace(0.002, 0.998, 33), np.linspace(0, 1, 17)
    source_levels, target_levels = np.quantile(source, ranks), np.quantile(target, ranks)
    curve = steps + strength * np.interp(steps, source_levels, target_levels - source_levels)
    black, white = np.clip(curve[0], 0, 0.25), np.clip(curve[-1], 0.85, 1)
    rising = np.concatenate([[0], np.diff(curve).clip(_MIN_SLOPE * steps[1]).cumsum()])
    return np.asarray(np.interp(light, steps, black + (white - black) * rising / rising[-1]), np.float32)


def _tint(lab: Array, light: Array) -> Array:
    """The mean Oklab a and b of the pixels `lab` at each lightness in `light`."""
    bands = np.stack([band.mean(1) for band in np.array_split(lab[:, lab[0].argsort()], 12, 1)], 1)
    return np.stack([np.interp(light, bands[0], channel) for channel in bands[1:]]).astype(np.float32)


def _colour_spread(lab: Array) -> float:
    """Return the RMS Oklab distance of colours from their mean hue; near 0 for monochrome or sepia."""
    colour = lab[1] + 1j * lab[2]
    rotated = colour * np.exp(-1j * np.angle(colour.mean()))
    return float(np.sqrt(np.square(np.abs(rotated - rotated.real.clip(0))).mean()))


def _skin_likeness(lab: Array) -> Array:
    """1 for the colours of skin, falling smoothly to 0 around them."""
    colour = lab[1] + 1j * lab[2]
    middle, reach = np.radians(np.mean(_SKIN_HUES)), np.radians(np.ptp(_SKIN_HUES)) / 2
    direction = np.exp(1j * (middle + np.angle(colour * np.exp(-1j * middle)).clip(-reach, reach)))
    nearest = direction * (colour / direction).real.clip(*_SKIN_CHROMA)
    near = 1 - smooth_step(np.abs(colour - nearest), 0, _SKIN_FALLOFF)
    likeness = near * smooth_step(lab[0], 0.08, 0.2) * (1 - smooth_step(lab[0], 0.92, 1.0))
    return np.asarray(likeness, np.float32)


def _keep_skin_warm(before: Array, after: Array) -> Array:
    """Like `_limit_skin_change`, but skin may take any of `_WARM_HUES`, and gain chroma with lightness."""
    chroma, new = np.hypot(before[1], before[2]), after[1] + 1j * after[2]
    direction = np.exp(1j * np.angle(new).clip(*np.radians(_WARM_HUES)))
    most = np.maximum(chroma, _SKIN_CHROMA[1] * before[0])
    colour = direction * (new / direction).real.clip(_SKIN_GAIN[0] * chroma, most)
    darkening = np.interp(before[0], _PALE_TONES, (_SKIN_LIGHT, _PALE_DARKENING))
    light = before[0] + (after[0] - before[0]).clip(-darkening, _SKIN_LIGHT)
    return np.stack([light, colour.real, colour.imag]).astype(np.float32)


def _limit_skin_change(before: Array, after: Array) -> Array:
    """Clamp the change from `before` to `after`, in Oklab, to what is allowed for skin."""
    old, new = (lab[1] + 1j * lab[2] + 1e-6 for lab in (before, after))
    rotation = np.angle(new / old).clip(-np.radians(_SKIN_ROTATION), np.radians(_SKIN_ROTATION))
    colour = old * np.abs(new / old).clip(*_SKIN_GAIN) * np.exp(1j * rotation)
    light = before[0] + (after[0] - before[0]).clip(-_SKIN_LIGHT, _SKIN_LIGHT)
    return np.stack([light, colour.real, colour.imag]).astype(np.float32)

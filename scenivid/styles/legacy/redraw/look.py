"""How a look paints a small picture, which a network then draws again at full size (`network`).

Written for NumPy and torch alike: pictures are float32 [..., C, h, w] of either, RGB in [0, 1], a quarter of
the size of the frame that they stand for. Colours are Oklab's.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from scenivid.errors import ConfigError
from scenivid.imaging.oklab import (
    cube,
    exp,
    linear_to_srgb,
    off_hue,
    oklab_to_linear,
    power,
    pull_into_gamut,
    rgb_to_oklab,
)
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.tensors import array_module

Array = Any
"""A NumPy array or a torch tensor."""
_GLOW = 0.35
"""Of the bright sides of edges: with as much as the dark sides, they shine."""
_REACH = 3
_MOST_MELTED = 20

# Lines along which colours melt, in turns: along two alone, patches would become rectangles.
_STRAIGHT = ((0, 1), (1, 0))
_SLANTED = ((1, 1), (1, -1))

_NEAR = (0.78, 0.36), (0.61,)
"""How much the pixels of a straight and of a slanted line count, by their distance."""


@dataclass(frozen=True)
class RedrawLook:
    """One look."""

    tolerance: float = 0.04
    """How far apart colours may be, in sRGB, that melt together."""
    melted: int = 2
    """How often they do."""
    gamma: float = 0.58
    """Exponent of lightness: below 1 opens the shadows."""
    black: float = 0.06
    white: float = 0.985
    """Lightness of black and of white."""
    contrast: float = 0.05
    """How much darker the shade and how much brighter the light becomes beyond that."""
    chroma: float = 1.8
    """Gain of chroma, for what isn't grey."""
    limit: float = 0.27
    """Chroma that nothing is raised above."""
    shadow: tuple[float, float] = (-0.010, -0.040)
    """(a, b) added in the shade."""
    light: tuple[float, float] = (0.006, 0.030)
    """(a, b) added in the light."""
    tones: float = 0.0
    """Tones between black and white; 0 leaves them as they are."""
    parted: float = 0.8
    """How far tones are drawn to their steps, 0..1."""
    edges: float = 0.55
    """How much edges are sharpened: the network draws their halos as outlines."""
    fine: float = 1.0
    """How much of the frame's strongest fine strokes comes back (letters, window bars, eyes), 0..1."""
    ink: float = 0.3
    """How dark lines are by default, 0..1."""

    def __post_init__(self) -> None:
        for name in ("shadow", "light"):
            object.__setattr__(self, name, tuple(float(value) for value in getattr(self, name)))
        if self.tolerance <= 0 or self.limit <= 0 or self.tones < 0 or not 0 <= self.melted <= _MOST_MELTED:
            raise ConfigError(
                f"redraw: tolerance and limit must be above 0, tones at least 0, melted 0 to {_MOST_MELTED}"
            )

    @property
    def reach(self) -> int:
        """Farthest pixel of the small picture that one of the result depends on."""
        return 2 * self.melted + _REACH

    def attenuate(self, strength: float) -> RedrawLook:
        """The same look with less change: 1 is the look itself, 0 leaves a picture as it is."""

        def between(source: float, full: float) -> float:
            return source + (full - source) * strength

        return replace(
            self,
            tolerance=between(0.01, self.tolerance),
            gamma=between(1, self.gamma),
            black=between(0, self.black),
            white=between(1, self.white),
            contrast=between(0, self.contrast),
            chroma=between(1, self.chroma),
            limit=between(0.35, self.limit),
            shadow=(between(0, self.shadow[0]), between(0, self.shadow[1])),
            light=(between(0, self.light[0]), between(0, self.light[1])),
            parted=between(0, self.parted),
            edges=between(0.4, self.edges),
            fine=between(1, self.fine),
        )


def paint_small(rgb: Array, look: RedrawLook) -> Array:
    """The picture as the look has it."""
    for number in range(look.melted):
        for down, across in _SLANTED if number % 2 else _STRAIGHT:
            rgb = _melted(rgb, look.tolerance, down, across, _NEAR[down * across != 0])
    flat = _coloured(rgb, look)
    edges = look.edges * (flat - _blurred(flat))
    return (flat + edges.clip(None, 0) + _GLOW * edges.clip(0, None)).clip(0, 1)


def _melted(rgb: Array, tolerance: float, down: int, across: int, near: Sequence[float]) -> Array:
    """A bilateral filter along a line.

    Args:
        down, across: from one pixel of the line to the next.
        near: how much the first pixel each way counts, the second, and so on.
    """
    total, weight = 1.0 * rgb, 0 * rgb[..., :1, :, :] + 1
    for tap, share in enumerate(near, 1):
        first, second = _shifted(tap * down, tap * across)
        here, there = rgb[first], rgb[second]
        alike = share * exp(-0.5 * (((there - here) / tolerance) ** 2).sum(-3)[..., None, :, :])
        total = _added(_added(total, first, there * alike), second, here * alike)
        weight = _added(_added(weight, first, alike), second, alike)
    return total / weight


def _added(image: Array, where: Any, part: Array) -> Array:
    """`image[where] += part`. Exported from torch, that would be a chain of slow nodes: there it is a sum."""
    xp = array_module(image)
    if xp.__name__ == "numpy":
        image[where] += part
        return image
    sides = [length for span in where[:0:-1] for length in (span.start or 0, -(span.stop or 0))]
    return image + xp.nn.functional.pad(part, sides)


def _shifted(down: int, across: int) -> tuple[Any, Any]:
    """Two parts of a picture of which the second lies so many pixels farther."""
    near, far = slice(0, -abs(across) or None), slice(abs(across), None)
    if across < 0:
        near, far = far, near
    return (..., slice(0, -down or None), near), (..., slice(down, None), far)


def _blurred(image: Array) -> Array:
    """A Gaussian of one pixel, up to `_REACH` away; pixels at the border are repeated."""
    for axis in (-1, -2):
        length = image.shape[axis]
        first, last = _part(image, axis, 0, 1), _part(image, axis, length - 1, length)
        wide = array_module(image).concatenate([first] * _REACH + [image] + [last] * _REACH, axis)
        taps = [math.exp(-0.5 * tap**2) for tap in range(-_REACH, _REACH + 1)]
        image = sum(tap / sum(taps) * _part(wide, axis, at, at + length) for at, tap in enumerate(taps))
    return image


def _coloured(rgb: Array, look: RedrawLook) -> Array:
    """Light, then colour: greens deeper, skies clearer, a cool shade and a warm light."""
    xp, lab = array_module(rgb), rgb_to_oklab(rgb)
    light, a, b = (lab[..., channel : channel + 1, :, :] for channel in range(3))
    c = (a * a + b * b + 1e-9) ** 0.5
    across, up = a / c, b / c
    rich = smoothstep(c, 0.012, 0.060)  # greys stay grey

    green, azure = (rich * exp(off_hue(across, up, *hue)) for hue in ((122, 34), (250, 36)))
    earth = rich * exp(off_hue(across, up, 78, 32)) * (1 - smoothstep(c, 0.10, 0.16))  # skin, sand, brick
    # A vivid colour made lighter would turn pale: it keeps more of its own lightness.
    vivid = smoothstep(c, 0.08, 0.16)
    kept = vivid * (1 - 0.5 * azure - 0.3 * green) + 0.5 * azure * (1 - vivid)
    lit = power(light.clip(1e-4, 1.0), look.gamma)
    lit = lit - look.contrast * xp.sin(2 * math.pi * (lit - 0.08).clip(0, 1)) * (1 - 0.5 * azure)
    lit = look.black + (look.white - look.black) * lit
    lit = lit + kept * (light - lit)
    more = look.chroma - 1
    gain = 1 + more * (rich - earth) * (1 - 0.5 * vivid) + 0.8 * more * (0.3 * green + 0.6 * azure)
    gain = gain * power((lit / light.clip(0.08, 1.0)).clip(1.0, 1.8), 0.7)
    gain = 1 + (gain - 1) * (0.3 + 0.7 * smoothstep(light, 0.10, 0.35))  # near black there is hardly a colour
    richer = xp.maximum(look.limit * xp.tanh(c * gain / look.limit), 0.9 * c)
    turn = math.radians(9) * green * (1 - smoothstep(light, 0.55, 0.85))  # yellowish greens grow cooler
    dark = 1 - smoothstep(lit, 0.15, 0.90 - 0.24 * rich)  # grey clouds are in the shade, too
    bright = smoothstep(lit, 0.60, 0.92) * (1 - smoothstep(-b, 0, 0.04)) * (0.25 + 0.75 * rich)
    a = richer * (across - up * turn) + dark * look.shadow[0] + bright * look.light[0]
    b = richer * (up + across * turn) + dark * look.shadow[1] + bright * look.light[1]
    if look.tones:
        lit = lit + look.parted * (quantize_tones(lit, look.tones, 4) - lit)
    lit = lit.clip(0, 1)
    # Into the gamut in linear light, as in what networks learnt from: `to_gamut` does it in sRGB.
    return linear_to_srgb(pull_into_gamut(oklab_to_linear(xp.concatenate([lit, a, b], -3)), cube(lit)))


def quantize_tones(light: Array, tones: float, steep: float) -> Array:
    """Draw lightness to the middles of `tones` steps, whose borders narrow as `steep` grows."""
    xp, tone = array_module(light), light * tones
    floor = xp.floor(tone)
    return (floor + 0.5 + 0.5 * xp.tanh(steep * (tone - floor - 0.5)) / math.tanh(steep / 2)) / tones


def _part(image: Array, axis: int, first: int, stop: int) -> Array:
    return image[..., first:stop] if axis == -1 else image[..., first:stop, :]

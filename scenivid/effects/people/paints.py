"""The paints of a shot: measured in its first frames, then fixed unless the light changes."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import ArrayLike

from scenivid.effects.people.geometry import Array
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp
from scenivid.imaging.planes import cv

FLOOR = 0.15
"""Added before the logarithm, so that noise in black doesn't count as colour."""
_OPPONENTS = np.array([LUMA, [1, -1, 0], [0, 1, -1]], np.float32)
PAINT_STEPS = np.array([0.55, 0.13, 0.16], np.float32)
"""The differences of `tones_of` from which two colours get paints of their own. Shading stays within them."""
_MOST_CHROMA = 0.42
_MOST_PAINTS = 10
SETTLED = 6
"""Observations over which a paint is averaged before it is fixed."""
_FEWEST_PIXELS = 6
_UNLIT = 0.55
"""The fraction of a garment's pixels that are too dark to be its lit side."""


def opponent_colours(rgb: Array, floor: float) -> Array:
    """Log brightness, redness and yellowness of colours [..., 3]. The last two hardly change in shadow."""
    logarithms = np.log(rgb + np.float32(floor))
    return np.asarray(cv.transform(logarithms, _OPPONENTS) if rgb.ndim == 3 else logarithms @ _OPPONENTS.T)


def tones_of(rgb: Array) -> Array:
    """`opponent_colours` with a bounded chroma: a vivid garment's chroma varies widely in its folds."""
    tones = opponent_colours(rgb, FLOOR)
    red, yellow = tones[..., 1], tones[..., 2]
    gain = (1 + ((red * red + yellow * yellow) / _MOST_CHROMA**2) ** 2) ** -0.25
    red *= gain
    yellow *= gain
    return tones


@dataclass(frozen=True, eq=False)
class Paint:
    """The lit side of one material."""

    filmed: Array
    """The material's RGB in the source."""
    styled: Array
    """RGB of the same pixels after the style and the layers before this one."""
    observations: int

    @property
    def light(self) -> Array:
        """The scene's light as RGB factors: a night sky or a grade may darken and tint, but not brighten."""
        ratios = (self.styled + 0.02) / (self.filmed + 0.02)
        gain = float((self.styled + 0.02) @ LUMA / ((self.filmed + 0.02) @ LUMA))
        return mix(np.ones(3), ratios, ramp(gain, 0.92, 0.75))


def measure(before: Paint | None, filmed: Array, styled: Array, exposure: float, low: float) -> Paint | None:
    """A paint after one more look at its pixels.

    Args:
        filmed, styled: the pixels, [n, 3].
        exposure: how much brighter the whole frame has become.
        low: the fraction of the pixels that are too dark to be the lit side.
    """
    if before is not None and exposure != 1:
        before = Paint(before.filmed * exposure, before.styled * exposure, before.observations)
    if len(filmed) < _FEWEST_PIXELS:
        return before
    lit = np.argsort(filmed @ LUMA, kind="stable")[
        int(low * len(filmed)) : int((low + 0.33) * len(filmed)) + 1
    ]
    now = filmed[lit].mean(0, dtype=float), styled[lit].mean(0, dtype=float)
    if before is None:
        return Paint(*now, 1)
    old = before.filmed, before.styled
    change = float(abs(np.log((np.array(now) + 0.1) / (np.array(old) + 0.1))).max())
    share = max(0.5 * ramp(change, 0.08, 0.3), (before.observations < SETTLED) / (before.observations + 1))
    return Paint(mix(old[0], now[0], share), mix(old[1], now[1], share), before.observations + 1)


def measure_clothes(
    before: tuple[Paint, ...], tones: Array, filmed: Array, styled: Array, flat: Array, exposure: float
) -> tuple[Paint, ...]:
    """The paints of all clothes. One is added when a new colour has come into view.

    Args:
        tones, filmed, styled: pixels of clothes, [n, 3].
        flat: which of them lie away from edges, [n].
    """
    places = tones / PAINT_STEPS
    distances = np.array([np.linalg.norm(places - centre_of(paint, exposure), axis=1) for paint in before])
    nearest = distances.argmin(0) if before else np.zeros(0)
    paints = []
    for index, paint in enumerate(before):
        own = (nearest == index) & (distances[index] < 1.3)
        if own.any() or len(before) < _MOST_PAINTS:
            paints.append(measure(paint, filmed[own & flat], styled[own & flat], exposure, _UNLIT) or paint)
    # A paint that appears during a shot is a visible jump, so it needs more evidence. Shoes and belts are all
    # edge, but they count if their colour is far from every paint.
    for among, apart, share in ((flat, 1.4, 0.015 if before else 0.004), (True, 2.6, 0.003)):
        free = np.full(len(places), True) & among
        for paint in paints:
            free &= np.linalg.norm(places - centre_of(paint), axis=1) > apart
        fewest = max(share * len(places), _FEWEST_PIXELS)
        while len(paints) < _MOST_PAINTS and free.sum() >= fewest:
            candidates = places[free][:: max(free.sum() // 150, 1)]
            near = np.linalg.norm(candidates[:, None] - candidates, axis=2) < 0.6
            centre = candidates[near[near.sum(1).argmax()]].mean(0)
            distance = np.linalg.norm(places - centre, axis=1)
            own = free & (distance < 0.8)
            if own.sum() < fewest or (new := measure(None, filmed[own], styled[own], 1, _UNLIT)) is None:
                break
            if not any(_shades_into(centre, centre_of(paint), places[flat]) for paint in paints):
                paints.append(new)
            free &= distance > 0.75 * apart
    return tuple(paints)


def _shades_into(colour: Array, other: Array, places: Array) -> bool:
    """Whether a colour is a sheen or shadow of a similar one: then those between them are as common."""
    if np.linalg.norm(colour - other) > 2.3:
        return False
    own, *between = (
        np.count_nonzero(np.linalg.norm(places - mix(colour, other, share), axis=1) < 0.35)
        for share in (0, 0.3, 0.55)
    )
    return bool(min(between) > 0.5 * own)


def centre_of(paint: Paint, exposure: float = 1.0) -> Array:
    """The middle of a paint's lit and shaded tones, in units of `PAINT_STEPS`."""
    return np.asarray(tones_of(0.93 * exposure * paint.filmed) / PAINT_STEPS, np.float32)


def skin_colour(paint: Paint, gains: Array) -> Array:
    """The filmed skin times `gains`, a little lighter and clearer. Its hue moves by 4° at most."""
    filmed = (paint.filmed * gains).clip(0, 1).astype(np.float32)
    lightness, a, b = cv.cvtColor(filmed[None, None], cv2.COLOR_RGB2Lab)[0, 0]
    hue, chroma = np.arctan2(b, a), np.hypot(a, b)
    hue += np.clip(np.radians(52) - hue, -np.radians(4), np.radians(4))
    chroma += np.clip(0.5 * (29 - chroma), -10, 0.4 * chroma)
    lightness += np.interp(lightness, [5, 30, 60, 80, 92], [2, 4.5, 5.5, 5.5, 0])
    lab = np.array([[[lightness, chroma * np.cos(hue), chroma * np.sin(hue)]]], np.float32)
    return np.asarray(cv.cvtColor(lab, cv2.COLOR_Lab2RGB)[0, 0] * paint.light)


def material_colour(paint: Paint, white: float) -> Array:
    """Hair or cloth: more vivid than filmed, with some of the style's grade, and lighter than its lines.

    Args:
        white: the level of the brightest things in the frame.
    """
    filmed, styled = paint.filmed * paint.light, paint.styled + 0.005
    luma = float(filmed @ LUMA)
    colour = saturate(mix(filmed, styled * luma / (styled @ LUMA), 0.2) * 1.13, 1.2)
    return np.asarray((colour + white * ramp(luma, 0.5, 0.0) * np.array([0.06, 0.055, 0.08])).clip(0, 0.97))


def mix(one: ArrayLike, other: ArrayLike, share: Array | float) -> Array:
    """Linear interpolation from `one` to `other`."""
    return np.asarray(np.add(one, share * np.subtract(other, one)))


def saturate(colour: Array, gain: float) -> Array:
    """A colour with the same luma and `gain` times its chroma."""
    return np.asarray(mix(colour @ LUMA, colour, gain).clip(0, 1))

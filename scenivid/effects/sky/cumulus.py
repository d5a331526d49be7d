"""Paints cumulus: thousands of puffs, each in one flat tone, so that light and shade have scalloped borders.

All values are artwork. Lengths are in cloud widths, and a `Range` holds the ends of a smoothstep.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.noise import Noise, NoiseField
from scenivid.effects.sky.puffs import grow_lobes, grow_puffs, place_lobes
from scenivid.imaging.fields import Field, coarse_blur
from scenivid.imaging.jit.kernels import clamp, kernel
from scenivid.imaging.placement import evaluate
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range, clip, lerp, maximum, pointwise, stack
from scenivid.imaging.ramps import smoothstep


@dataclass(frozen=True)
class _Edges:
    """How the discs are roughened and softened."""

    roughness: Noise = Noise(height=0.03, width=0.035, octaves=3)
    rough_across: float = 0.002
    """The displacement by that noise."""
    rough_down: float = 0.0018
    blur: float = 1 / 1500
    least_blur_px: float = 0.7
    """Antialiases the discs."""
    outline: Range = (0.1, 0.9)
    """The blurred coverage over which the cloud becomes opaque."""


@dataclass(frozen=True)
class _Base:
    """The lowest part, which the wind tears. A share is that of the cloud's height which is added."""

    height: float = 0.05
    height_share: float = 0.2
    streaks: Noise = Noise(height=0.022, width=0.22, octaves=3)
    streak_across: float = 0.02
    """The displacement by that noise."""
    streak_up: float = 0.011
    fade: Range = (-0.005, 0.03)
    """The heights over which the cloud fades in."""
    fade_share: float = 0.04
    transparency: float = 0.4
    """Of the base's shade, so that the air shows through."""
    shade: Range = (0.8, 0.3)
    """The tones that count as that shade."""


@dataclass(frozen=True)
class _Step:
    """A rise of the tone over a range of light."""

    light: Range
    rise: float


@dataclass(frozen=True)
class _Tones:
    """Three crisp tones and a highlight over a soft gradient. Light runs from about -1 to 1."""

    light_limit: float = 1.27
    """Keeps a stray puff from bleeding into its neighbours."""
    steps: tuple[_Step, ...] = (
        _Step(light=(-0.40, -0.30), rise=0.09),
        _Step(light=(-0.04, 0.02), rise=0.17),
        _Step(light=(0.20, 0.25), rise=0.22),
        _Step(light=(0.3, 0.75), rise=0.16),
    )
    near_blur: float = 0.006
    near_share: float = 0.25
    """Share of the light with that blur in what the steps see, which joins small puffs."""
    broad_blur: float = 0.03
    broad_share: float = 0.65
    """Its share in the gradient; the rest has `near_blur`."""
    base: float = 0.24
    """The gradient's tone at a light of 0."""
    slope: float = 0.2
    gradient_limits: tuple[float, float] = (-1, 0.5)
    rim: float = 0.16
    """The tone that seeps in at the outline."""
    rim_blur: float = 0.012
    rim_cover: Range = (0.98, 0.45)
    """The coverage, with that blur, that counts as the outline."""


_EDGES = _Edges()
_BASE = _Base()
_TONES = _Tones()
_BULGE = 0.25
"""Share of its radius by which a sphere counts as nearer than its centre when they are sorted."""


def paint_cumulus(
    rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float
) -> tuple[Plane, Plane]:
    """As `paint_cloud`."""
    height = cloud.height / cloud.width
    left, top, right, bottom = (side / cloud.width for side in cloud.bounds)
    base = cloud.y / cloud.width - top
    unit = size[1] / (right - left)

    lobes = place_lobes(rng, cloud.lobes) if cloud.lobes else grow_lobes(rng, height)
    puffs, lights = grow_puffs(rng.spawn(1)[0], lobes, sun, unit)
    x, y, z, radius = puffs.T
    discs = np.column_stack([x + (right - left) / 2, base - y, radius]) * unit
    discs = np.column_stack([discs, lights.clip(-_TONES.light_limit, _TONES.light_limit)])
    order = np.argsort(z + _BULGE * radius, kind="stable")
    drawn = _draw_discs(discs[order].astype(np.float32), *size)

    noise = NoiseField(rng, size, (bottom - top, right - left))
    altitude = (base - (np.arange(size[0], dtype=np.float32)[:, None] + 0.5) / unit).astype(np.float32)
    in_base = smoothstep(altitude, _BASE.height + _BASE.height_share * height, 0.0)
    streaks = noise(_BASE.streaks)
    light, cover = _roughen(drawn, noise, streaks * in_base * _BASE.streak_across, unit)

    blurs = [
        tuple(
            coarse_blur(plane[None], max(unit * radius, _EDGES.least_blur_px))[0] for plane in (light, cover)
        )
        for radius in (_TONES.near_blur, _TONES.broad_blur)
    ]
    near, broad = (total / (weight + 1e-3) for total, weight in blurs)
    inside = coarse_blur(cover[None], max(unit * _TONES.rim_blur, _EDGES.least_blur_px))[0]
    start, end = _BASE.fade
    fade = smoothstep(altitude + _BASE.streak_up * streaks, start, end + _BASE.fade_share * height)
    tone, alpha = evaluate(_shade, light, cover, near, broad, inside, in_base, fade)
    return tone, alpha


def _roughen(planes: Plane, noise: NoiseField, wind: Plane, unit: float) -> list[Plane]:
    across = (noise(_EDGES.roughness) * _EDGES.rough_across + wind) * unit
    down = noise(_EDGES.roughness) * (_EDGES.rough_down * unit)
    sigma = max(_EDGES.least_blur_px, unit * _EDGES.blur)
    flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
    return [cv.remap(cv.GaussianBlur(plane, (0, 0), sigma), across, down, flags) for plane in planes]


@pointwise
def _shade(
    light: Field, cover: Field, near: Field, broad: Field, inside: Field, in_base: Field, fade: Field
) -> Field:
    """Tone and opacity. `light` is premultiplied by `cover`; the next three are blurs of the two."""
    gradient = clip(lerp(near, broad, _TONES.broad_share), *_TONES.gradient_limits)
    rim = smoothstep(inside, *_TONES.rim_cover) * (1 - in_base)
    tone = _TONES.base + _TONES.slope * gradient + _TONES.rim * rim
    crisp = lerp(light / maximum(cover, 1e-3), near, _TONES.near_share)
    for step in _TONES.steps:
        tone = tone + step.rise * smoothstep(crisp, *step.light)
    veil = 1 - _BASE.transparency * in_base * smoothstep(tone, *_BASE.shade)
    return stack(tone, smoothstep(cover, *_EDGES.outline) * fade * veil)


@kernel
def _draw_discs(discs: Plane, height: int, width: int) -> Plane:
    """Draw discs (x, y, radius, light) over one another. Returns the light and the coverage, [2, h, w]."""
    out = np.zeros((2, height, width), np.float32)
    for index in range(len(discs)):
        x, y, radius, light = discs[index]
        radius += 0.5
        for row in range(max(int(np.ceil(y - radius)), 0), min(int(np.floor(y + radius)) + 1, height)):
            half = np.sqrt(max(radius * radius - (np.float32(row) - y) ** 2, 0.0))
            left, right = max(int(np.ceil(x - half)), 0), clamp(int(np.floor(x + half)) + 1, 0, width)
            for column in range(np.uintp(left), np.uintp(right)):  # unsigned, so that it is vectorized
                out[0, row, column] = light
                out[1, row, column] = 1.0
    return out

"""Paints the flat kinds of cloud, which are thresholded noise, and rays. Each class is the artwork of one.

An instance is called as `paint_cloud` is, after a random generator. Lengths are in cloud heights. A cloud
lies where its density is above 0, and a `Range` holds the ends of a smoothstep or of a random choice.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.random import Generator

from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.noise import Noise, NoiseField
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize

Size = tuple[int, int]


@dataclass(frozen=True)
class Stratus:
    """A shoal of torn clouds. The sun's side is bright and crisp; the other is shaded and dissolves."""

    density: Range = (-1.75, 0.75)
    """The body's mean at the borders and at the centre."""
    body: Noise = Noise(height=0.34, width=1.15, octaves=2, decay=0.45, gain=0.6)
    billows: Noise = Noise(height=0.17, width=0.24, octaves=3, decay=0.4)
    """Its absolute value has creases, which make rounded lobes."""
    billow_gain: float = 0.36
    crease_depth: float = 0.25
    light_step: tuple[float, float] = (-0.07, 0.1)
    """The x and y that light from the right travels. A place faces the sun by the density gained on it."""
    shade_tone: float = 0.46
    soft_light: float = 0.2
    soft_facing: Range = (-0.6, 0.1)
    crisp_light: float = 0.3
    crisp_facing: Range = (-0.02, 0.04)
    belly_shade: float = 0.3
    """The tone that the underside of thick parts loses."""
    belly_steps: float = 1.8
    """Where the body above it is sampled, in light steps."""
    belly_density: Range = (-0.1, 0.3)
    belly_border: Range = (-0.3, -0.25)
    belly_scallops: float = 0.5
    """How much the billows shape that border."""
    edge: float = 0.04
    """The least width of an edge, in density."""
    antialiasing: float = 8
    """That width in a cloud that is one pixel high."""
    dissolved_edge: float = 0.6
    dissolved_facing: Range = (0.2, -0.4)
    opacity: float = 0.94
    margin: Range = (0, 0.15)
    """Values of `_dome` over which it fades in, so that its bounds cut nothing off."""

    def __call__(self, rng: Generator, cloud: Cloud, size: Size, sun: float) -> tuple[Plane, Plane]:
        noise = _noise_field(rng, cloud, size)
        dome = _dome(size)
        body = noise(self.body) + lerp(*self.density, dome)
        billows = np.abs(noise(self.billows))
        density = body + self.billow_gain * billows - self.crease_depth
        facing = density - self._towards_sun(density, sun, 1)
        edge = max(self.edge, self.antialiasing / size[0])

        tone = self.shade_tone + self.soft_light * smoothstep(facing, *self.soft_facing)
        tone += self.crisp_light * smoothstep(facing, *_widen(self.crisp_facing, edge))
        above = self._towards_sun(body, sun, self.belly_steps)
        belly = smoothstep(above - body - self.belly_scallops * billows, *_widen(self.belly_border, edge))
        tone -= self.belly_shade * belly * smoothstep(above, *self.belly_density)
        alpha = smoothstep(
            density, 0, edge + self.dissolved_edge * smoothstep(facing, *self.dissolved_facing)
        )
        return tone, self.opacity * alpha * smoothstep(dome, *self.margin)

    def _towards_sun(self, plane: Plane, sun: float, steps: float) -> Plane:
        across, down = np.multiply(self.light_step, steps * len(plane))
        shift = np.array([[1, 0, sun * across], [0, 1, down]], np.float32)
        return np.asarray(cv.warpAffine(plane, shift, plane.shape[::-1], borderMode=cv2.BORDER_REPLICATE))


@dataclass(frozen=True)
class Band:
    """A long, smooth cloud that a low sun lights from below. Fields are as in `Stratus`."""

    density: Range = (-1.7, 0.9)
    body: Noise = Noise(height=0.26, width=2.0, octaves=2, decay=0.4, gain=0.5)
    billows: Noise = Noise(height=0.16, width=0.3, octaves=3, decay=0.45, gain=0.22)
    light_path: float = 0.25
    """A place's depth is the mean density over this length below it."""
    lit_tone: float = 0.96
    crisp_shade: float = 0.2
    crisp_depth: Range = (0.1, 0.16)
    soft_shade: float = 0.46
    soft_depth: Range = (0.2, 0.7)
    streaks: Noise = Noise(height=0.09, width=1.1, octaves=3)
    """Folds that catch the light within the shade."""
    streak_threshold: Range = (0.4, 0.7)
    streak_light: float = 0.13
    streak_depth: Range = (0.1, 0.4)
    edge: float = 0.06
    antialiasing: float = 6
    dissolved_edge: float = 0.9
    opacity: float = 0.94
    margin: Range = (0, 0.15)

    def __call__(self, rng: Generator, cloud: Cloud, size: Size, sun: float) -> tuple[Plane, Plane]:
        noise = _noise_field(rng, cloud, size)
        dome = _dome(size)
        density = noise(self.body) + lerp(*self.density, dome) + np.abs(noise(self.billows))
        path = int(size[0] * self.light_path) + 1
        depth = cv.blur(np.clip(density, 0, 1), (1, path), anchor=(0, 0), borderType=cv2.BORDER_CONSTANT)

        tone = self.lit_tone - self.crisp_shade * smoothstep(depth, *self.crisp_depth)
        tone -= self.soft_shade * smoothstep(depth, *self.soft_depth)
        streaks = smoothstep(noise(self.streaks), *self.streak_threshold)
        tone += self.streak_light * streaks * smoothstep(depth, *self.streak_depth)
        edge = max(self.edge, self.antialiasing / size[0]) + self.dissolved_edge * depth
        return tone, self.opacity * smoothstep(density, 0, edge) * smoothstep(dome, *self.margin)


@dataclass(frozen=True)
class Cirrus:
    """Dry brush strokes along a parabola that rises towards one end. Its x and y run from -1 to 1."""

    fibres: Noise = Noise(height=0.07, width=1.3, octaves=4, decay=0.62)
    tufts: Noise = Noise(height=0.3, width=0.7, octaves=2, gain=0.6)
    grain: Noise = Noise(height=0.02, width=0.04, octaves=2, gain=0.22)
    slope: Range = (0.25, 0.5)
    curvature: Range = (0.1, 0.3)
    level_at: float = 0.4
    """The x² at which the curvature adds nothing, which centres the curve."""
    fan: float = 0.3
    """How much more the lowest fibres bend."""
    waves: Noise = Noise(height=0.4, width=0.5, octaves=2, gain=0.035)
    thickness: float = 0.5
    """Distance from the curve at which the body falls to 1 / e."""
    margin: Range = (1, 0.75)
    """The y over which the body fades in."""
    fibre_gain: float = 0.42
    body_gain: float = 1.5
    opaque: Range = (0.75, 2.5)
    """Of the sum of fibres and body."""
    fringe: Range = (0, 0.3)
    """The body that any fibre needs."""
    tone: float = 0.9

    def __call__(self, rng: Generator, cloud: Cloud, size: Size, sun: float) -> tuple[Plane, Plane]:
        noise = _noise_field(rng, cloud, size)
        fibres = noise(self.fibres) + noise(self.tufts) + noise(self.grain)
        x = np.linspace(-1, 1, size[1], dtype=np.float32)
        y = np.linspace(-1, 1, size[0], dtype=np.float32)[:, None]
        slope = -np.sign(sun) * rng.uniform(*self.slope)
        bend = (slope * x + rng.uniform(*self.curvature) * (x * x - self.level_at)).astype(np.float32)
        down = (bend * (1 + self.fan * y) + noise(self.waves)) * (size[0] / 2)
        flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
        fibres = cv.remap(fibres, np.zeros(size, np.float32), down, flags, borderMode=cv2.BORDER_REFLECT)
        body = np.clip(1 - x * x, 0, 1) * np.exp(-(((y + bend) / self.thickness) ** 2))
        body *= smoothstep(np.abs(y), *self.margin)
        alpha = smoothstep(self.fibre_gain * fibres + self.body_gain * body, *self.opaque)
        return np.full(size, self.tone, np.float32), alpha * smoothstep(body, *self.fringe)


@dataclass(frozen=True)
class Mackerel:
    """A sheet of small cloudlets in waves: a texture in perspective, whose lower edge is farther away."""

    texture_rows: int = 512
    cell: Range = (0.007, 0.012)
    """The size of a cloudlet, in canvas units."""
    largest_cell: float = 0.06
    cloudlets: Noise = Noise(height=1, width=1.3, octaves=3)
    """In cells."""
    waves: Noise = Noise(height=2, width=0.6, octaves=2, gain=0.55)
    """Its height is in cells."""
    foreshortening: float = 0.68
    """Share of their size that the farthest cloudlets lose."""
    near_span: float = 0.6
    """Share of the texture's width along the upper edge."""
    depth_span: float = 0.62
    """Share of its height for each unit of distance."""
    skew: Range = (-0.2, 0.2)
    """Change of that share from left to right, which slants the waves."""
    sun_offset_px: tuple[float, float] = (3, -3.5)
    """The x and y in the texture towards a sun on the right."""
    density: Range = (-2.9, 0.3)
    """The mean at the borders and at the centre."""
    patches: Noise = Noise(height=0.3, width=0.7, octaves=2, gain=0.75)
    edge: float = 0.4
    margin: Range = (0, 0.2)
    shade_tone: float = 0.6
    lit_facing: Range = (-0.5, -0.2)
    haze: float = 0.3
    """Transparency of the farthest cloudlets."""

    def __call__(self, rng: Generator, cloud: Cloud, size: Size, sun: float) -> tuple[Plane, Plane]:
        texture = self._texture(rng, cloud)
        x = np.linspace(-0.5, 0.5, size[1], dtype=np.float32)
        y = np.linspace(0, 1, size[0], dtype=np.float32)[:, None]
        distance = 1 / (1 - self.foreshortening * y)
        across = (0.5 + x * distance * self.near_span) * texture.shape[1]
        down = (distance * (self.depth_span + rng.uniform(*self.skew) * x) - self.near_span) * len(texture)
        here, sunward = (
            cv.remap(texture, across + sun * dx, down + dy, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
            for dx, dy in ((0, 0), self.sun_offset_px)
        )
        dome = _dome(size)
        density = here + _noise_field(rng, cloud, size)(self.patches) + lerp(*self.density, np.sqrt(dome))
        alpha = smoothstep(density, 0, self.edge) * smoothstep(dome, *self.margin)
        tone = lerp(self.shade_tone, 1, smoothstep(here - sunward, *self.lit_facing))
        return tone, alpha * (1 - self.haze * y)

    def _texture(self, rng: Generator, cloud: Cloud) -> Plane:
        cell = min(rng.uniform(*self.cell) / cloud.height, self.largest_cell)
        columns = round(self.texture_rows * cloud.width / cloud.height)
        noise = _noise_field(rng, cloud, (self.texture_rows, columns))
        cloudlets = replace(
            self.cloudlets, height=self.cloudlets.height * cell, width=self.cloudlets.width * cell
        )
        return noise(cloudlets) + noise(replace(self.waves, height=self.waves.height * cell))


@dataclass(frozen=True)
class Rays:
    """Crepuscular rays from the centre."""

    side_px: int = 640
    """They are soft, so this resolution serves any size."""
    sectors: int = 70
    lit: Range = (0.3, 0.8)
    """The random values, of 0..1, for which a sector has a beam."""
    core: float = 0.25
    """Radius of the glow in which the beams merge, relative to their length."""

    def __call__(self, rng: Generator, cloud: Cloud, size: Size, sun: float) -> tuple[Plane, Plane]:
        x = np.linspace(-1, 1, self.side_px, dtype=np.float32)
        angle = np.arctan2(x * cloud.width, x[:, None] * cloud.height)
        radius = np.hypot(x, x[:, None])
        sectors = np.linspace(0, 2 * np.pi, self.sectors, endpoint=False)
        beams = smoothstep(np.interp(angle, sectors, rng.random(self.sectors), period=2 * np.pi), *self.lit)
        alpha = np.maximum(beams, smoothstep(radius, self.core, 0)) * smoothstep(radius, 1, 0)
        return np.ones(size, np.float32), resize(alpha, size)


def _noise_field(rng: Generator, cloud: Cloud, size: Size) -> NoiseField:
    return NoiseField(rng, size, (1.0, cloud.width / cloud.height))


def _dome(size: Size) -> Plane:
    """1 at the centre, falling to 0 at the borders."""
    y, x = (1 - np.linspace(-1, 1, side, dtype=np.float32) ** 2 for side in size)
    return np.asarray(y[:, None] * x, np.float32)


def _widen(step: Range, extra: float) -> Range:
    start, end = step
    return start, end + extra

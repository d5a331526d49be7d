"""Procedural clouds, painted as tone and opacity so that any palette can colour them.

A cloud's shape depends only on its seed, so it can be painted again at any resolution.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.machine.kernels import kernel

Spheres = NDArray[np.float64]
"""Centre (x right, y up, z towards the viewer) and radius of each sphere, in cloud widths, [n, 4]."""
_MARGIN = 0.2
"""Room around a cloud for the puffs that stick out of it, in cloud widths."""


@dataclass(frozen=True)
class Cloud:
    """One cloud on the sky's canvas, whose x points right and y down, with the horizon at y = 0."""

    kind: str
    """'cumulus', 'stratus', 'band', 'cirrus', 'mackerel', or 'rays' of light."""
    seed: int
    x: float
    """The x of the centre."""
    y: float
    """The y of the base."""
    width: float
    height: float
    opacity: float = 1.0
    """Below 1 for distant clouds, which fade into the sky."""
    lobes: tuple[tuple[float, float, float], ...] = ()
    """For a cumulus of a given shape: the x, height and radius of each of its masses, in cloud widths."""
    rise: float = 0.0
    """For other kinds: how much higher the right end is than the left. The lower end is far, and narrow."""

    @property
    def is_high(self) -> bool:
        """Whether it belongs to the layer that lies behind the other and drifts more slowly."""
        return self.kind not in ("cumulus", "stratus", "band")

    @property
    def bounds(self) -> tuple[float, float, float, float]:
        """Left, top, right and bottom of the area that the cloud may cover."""
        if self.kind != "cumulus":
            top = self.y - self.height - abs(self.rise)
            return self.x - self.width / 2, top, self.x + self.width / 2, self.y
        side, above = self.width * (0.5 + _MARGIN / 2), self.height + self.width * _MARGIN / 2
        return self.x - side, self.y - above, self.x + side, self.y + 0.06 * self.width


def paint_cloud(cloud: Cloud, size: tuple[int, int], sun: float) -> tuple[Plane, Plane]:
    """Paint a cloud's `bounds`.

    Args:
        size: height and width in pixels.
        sun: where the light comes from, -1 (left) to 1 (right).

    Returns:
        Tone, from 0 (deep shade) to 1 (full light), and opacity; both [h, w].
    """
    rng = np.random.default_rng(cloud.seed)
    share = cloud.height / (cloud.height + abs(cloud.rise))
    tone, alpha = _KINDS[cloud.kind](rng, cloud, (max(2, round(share * size[0])), size[1]), sun)
    if cloud.rise:
        tone, alpha = _sweep(tone, alpha, size[0], cloud.rise > 0)
    return np.clip(tone, 0, 1), alpha * np.float32(cloud.opacity)


def _sweep(tone: Plane, alpha: Plane, rows: int, to_right: bool) -> tuple[Plane, Plane]:
    """Bend a level cloud upwards to fill `rows`, in perspective."""
    height, width = tone.shape
    near = np.linspace(0, 1, width, dtype=np.float32)[:: 1 if to_right else -1]
    narrowing = 1 - min(0.55, 1 - height / rows) * (1 - near)
    base = rows - (rows - height) * near * (0.55 + 0.45 * near)
    down = height - (base - np.arange(rows, dtype=np.float32)[:, None] - 0.5) / narrowing - 0.5
    across = np.tile(np.arange(width, dtype=np.float32), (rows, 1))
    return (
        cv.remap(tone, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE),
        cv.remap(alpha, across, down, cv2.INTER_LINEAR),
    )


def _cumulus(
    rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float
) -> tuple[Plane, Plane]:
    """Thousands of puffs, each in one flat tone, so that the borders of light and shade are scalloped."""
    tall = cloud.height / cloud.width
    left, top, right, bottom = (side / cloud.width for side in cloud.bounds)
    base, unit = cloud.y / cloud.width - top, size[1] / (right - left)
    extent = bottom - top, right - left
    if cloud.lobes:
        lobes = np.insert(np.array(cloud.lobes), 2, rng.normal(0, 0.02, len(cloud.lobes)), 1)
        lobes[:, 2] -= 0.3 * lobes[:, 1]
    else:
        lobes = _lobes(rng, tall)
    puffs, light = _puffs(rng.spawn(1)[0], lobes, sun, unit)

    discs = np.stack([puffs[:, 0] + extent[1] / 2, base - puffs[:, 1], puffs[:, 3]], axis=1) * unit
    order = np.argsort(puffs[:, 2] + 0.25 * puffs[:, 3], kind="stable")
    tone, cover = _draw_discs(np.column_stack([discs, light.clip(-1.27, 1.27)])[order].astype("f4"), *size)

    # Wind: displace everything by noise, most of all sideways near the base.
    rise = (base - (np.arange(size[0], dtype=np.float32)[:, None] + 0.5) / unit).astype(np.float32)
    streaks = _noise(rng, size, extent, (0.022, 0.22), 3)
    low = smoothstep(rise, 0.05 + 0.2 * tall, 0.0)
    across = (_noise(rng, size, extent, (0.03, 0.035), 3) * 0.002 + streaks * low * 0.02) * unit
    down = _noise(rng, size, extent, (0.03, 0.035), 3) * (0.0018 * unit)
    soft = max(0.7, unit / 1500)
    flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
    weighted, cover = (
        cv.remap(cv.GaussianBlur(plane, (0, 0), soft), across, down, flags) for plane in (tone, cover)
    )
    sharp = weighted / np.maximum(cover, 1e-3)
    near, broad = (wide_blur(weighted, unit * s) / (wide_blur(cover, unit * s) + 1e-3) for s in (0.006, 0.03))

    # Three crisp tones over a soft gradient; light also seeps in at the outline.
    level = 0.75 * sharp + 0.25 * near
    rim = smoothstep(wide_blur(cover, unit * 0.012), 0.98, 0.45) * (1 - low)
    shade = 0.24 + 0.2 * np.clip(0.35 * near + 0.65 * broad, -1, 0.5) + 0.16 * rim
    shade += 0.09 * smoothstep(level, -0.40, -0.30) + 0.17 * smoothstep(level, -0.04, 0.02)
    shade += 0.22 * smoothstep(level, 0.20, 0.25) + 0.16 * smoothstep(level, 0.3, 0.75)
    foot = smoothstep(rise + 0.011 * streaks, -0.005, 0.03 + 0.04 * tall)
    veil = 1 - 0.4 * low * smoothstep(shade, 0.8, 0.3)
    return np.asarray(shade, np.float32), smoothstep(cover, 0.1, 0.9) * foot * veil


@kernel
def _draw_discs(discs: Plane, height: int, width: int) -> Plane:
    """Draw discs (x, y, radius, tone) over one another. Returns the tone and the coverage, [2, h, w]."""
    out = np.zeros((2, height, width), np.float32)
    for index in range(len(discs)):
        x, y, radius = discs[index, 0], discs[index, 1], discs[index, 2] + 0.5
        for row in range(max(int(np.ceil(y - radius)), 0), min(int(np.floor(y + radius)) + 1, height)):
            half = np.sqrt(max(radius * radius - (np.float32(row) - y) ** 2, 0.0))
            for column in range(max(int(np.ceil(x - half)), 0), min(int(np.floor(x + half)) + 1, width)):
                out[0, row, column], out[1, row, column] = discs[index, 3], 1.0
    return out


def _lobes(rng: np.random.Generator, tall: float) -> Spheres:
    """The cloud's large masses: columns of spheres, highest around two peaks."""
    lobes = []
    peak, lean = rng.uniform(-0.2, 0.2), rng.uniform(-0.2, 0.2)
    breadth, other, lower = rng.uniform(0.14, 0.34), rng.uniform(-0.35, 0.35), rng.uniform(0.3, 0.9)
    for x in [peak, *(np.linspace(-0.45, 0.45, 15) + rng.normal(0, 0.02, 15))]:
        peaks = max(np.exp(-(((x - peak) / breadth) ** 2)), lower * np.exp(-(((x - other) / 0.13) ** 2)))
        outline = (0.62 * peaks + 0.42) * max(1 - 4 * x * x, 0.05) ** 0.5
        top = tall * outline * (1.0 if x == peak else rng.uniform(0.62, 1.08))
        largest = min(0.105, 0.026 + 0.34 * top)
        y, z = 0.0, rng.normal(0, 0.05) - 0.2 * top
        while True:
            radius = largest * rng.uniform(0.6, 1.1)
            centre = min(y + 0.35 * radius, max(top - radius, 0.3 * radius))
            lobes.append(
                (x + lean * y + rng.normal(0, 0.3) * radius, centre, z + rng.normal(0, 0.03), radius)
            )
            y += radius * rng.uniform(0.8, 1.2)
            if y + 0.6 * radius > top:
                break
    for x in rng.uniform(-0.33, 0.33, 6):  # foothills in front
        radius = min(0.075, 0.02 + 0.13 * tall) * rng.uniform(0.6, 1.1)
        lobes.append((x, rng.uniform(0.3, 1.0 + 2.2 * tall * (1 - 2.6 * abs(x))) * radius, 0.13, radius))
    return np.array(lobes)


def _puffs(rng: np.random.Generator, lobes: Spheres, sun: float, unit: float) -> tuple[Spheres, Spheres]:
    """Generations of spheres on spheres, and how strongly each is lit (about -1 to 1).

    Generations that would be smaller than a pixel at `unit` pixels per cloud width are left out.
    """
    towards = np.array([0.9 * sun, 0.66, 0.16])
    towards /= np.linalg.norm(towards)
    top = (lobes[:, 1] + lobes[:, 3]).max()

    def daylight(spheres: Spheres) -> Spheres:
        """Brighter at the top and towards the sun, darker after a long path through the lobes."""
        along = _dot(lobes, towards) - _dot(spheres, towards)[:, None]
        half = np.sqrt(np.maximum(lobes[:, 3] ** 2 - _squared_distances(spheres, lobes) + along**2, 0))
        path = np.clip(along + half, 0, 2 * half).sum(axis=1)
        height = np.sqrt(np.clip(spheres[:, 1] / top, 0, 1))
        return np.asarray(0.75 * np.exp(-path / 0.2) + 0.5 * height + 0.9 * sun * spheres[:, 0])

    generation, facing, ambient = lobes, np.zeros(len(lobes)), daylight(lobes)
    spheres, lit = [lobes], [ambient - 0.06]
    for level, (count, own) in enumerate(((22, 0.37), (10, 0.2), (3, 0.09))):
        if level > 0 and np.median(generation[:, 3]) * unit < 4.5:
            break
        parents = np.repeat(generation, count, axis=0)
        outward = rng.normal(size=(len(parents), 3)) + np.array([0, 0.45, 0])
        outward[:, 2] = np.abs(outward[:, 2])
        outward /= np.linalg.norm(outward, axis=1, keepdims=True)
        radii = parents[:, 3] * (0.18 + 0.3 * rng.random(len(parents)) ** 1.6)
        reach = (parents[:, 3] - 0.42 * radii)[:, None] * np.array([1.1, 0.95, 1])
        generation = np.column_stack([parents[:, :3] + outward * reach, radii])
        facing = np.repeat(facing, count) + own * (_dot(outward, towards) - 0.12)
        if level < 2:
            shows = (np.sqrt(_squared_distances(generation, lobes)) - lobes[:, 3]).min(axis=1) > -radii
            generation, facing = generation[shows], facing[shows]
        ambient = daylight(generation) if level < 2 else np.repeat(ambient, count)
        spheres.append(generation)
        lit.append(facing + ambient)
    # Every cloud gets the same balance of light and shade, whatever its shape.
    front = spheres[1][:, 2] > np.quantile(spheres[1][:, 2], 0.3)
    low, middle, high = np.quantile(lit[1][front], (0.15, 0.5, 0.85))
    return np.concatenate(spheres), 0.03 + 0.8 * (np.concatenate(lit) - middle) / (high - low + 1e-6)


def _dot(spheres: Spheres, direction: Spheres) -> Spheres:
    return np.asarray(np.einsum("nk,k->n", spheres[:, :3], direction))


def _squared_distances(spheres: Spheres, others: Spheres) -> Spheres:
    """The squared distances between the spheres' centres, [n, m]."""
    return np.asarray(sum((spheres[:, axis, None] - others[:, axis]) ** 2 for axis in range(3)))


def _stratus(
    rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float
) -> tuple[Plane, Plane]:
    """A drifting shoal of torn, flat clouds: thresholded noise, lit on the side of the sun."""
    extent = 1.0, cloud.width / cloud.height
    body = 0.6 * _noise(rng, size, extent, (0.34, 1.15), 2, 0.45) + 2.5 * _dome(size) - 1.75
    billows = np.abs(_noise(rng, size, extent, (0.17, 0.24), 3, 0.4))  # creases make rounded lobes
    density = body + 0.36 * billows - 0.25
    shift = np.array([[1, 0, -0.07 * sun * size[0]], [0, 1, 0.1 * size[0]]], np.float32)
    blocked = cv.warpAffine(density, shift, size[::-1], borderMode=cv2.BORDER_REPLICATE)
    # The side that faces the sun is bright and crisp; the other is shaded and dissolves.
    facing = density - blocked
    edge = max(0.04, 8 / size[0])
    tone = 0.46 + 0.2 * smoothstep(facing, -0.6, 0.1) + 0.3 * smoothstep(facing, -0.02, 0.04 + edge)
    # Thick parts have a belly in shade, with a scalloped border.
    belly = cv.warpAffine(body, shift * (1, 1, 1.8), size[::-1], borderMode=cv2.BORDER_REPLICATE)
    tone -= 0.3 * smoothstep(belly - body - 0.5 * billows, -0.3, edge - 0.25) * smoothstep(belly, -0.1, 0.3)
    alpha = smoothstep(density, 0, edge + 0.6 * smoothstep(facing, 0.2, -0.4))
    return tone, 0.94 * alpha * smoothstep(_dome(size), 0, 0.15)


def _band(rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float) -> tuple[Plane, Plane]:
    """A long, smooth cloud that a low sun lights from below."""
    extent = 1.0, cloud.width / cloud.height
    density = 0.5 * _noise(rng, size, extent, (0.26, 2.0), 2, 0.4) + 2.6 * _dome(size) - 1.7
    density += 0.22 * np.abs(_noise(rng, size, extent, (0.16, 0.3), 3, 0.45))
    # How much cloud the light has crossed, from below.
    depth = cv.blur(
        np.clip(density, 0, 1), (1, size[0] // 4 + 1), anchor=(0, 0), borderType=cv2.BORDER_CONSTANT
    )
    tone = 0.96 - 0.2 * smoothstep(depth, 0.1, 0.16) - 0.46 * smoothstep(depth, 0.2, 0.7)
    tone += (
        0.13 * smoothstep(_noise(rng, size, extent, (0.09, 1.1), 3), 0.4, 0.7) * smoothstep(depth, 0.1, 0.4)
    )
    alpha = smoothstep(density, 0, max(0.06, 6 / size[0]) + 0.9 * depth)
    return tone, 0.94 * alpha * smoothstep(_dome(size), 0, 0.15)


def _cirrus(rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float) -> tuple[Plane, Plane]:
    """Dry brush strokes along a curve that rises away from the sun."""
    extent = 1.0, cloud.width / cloud.height
    fibres = _noise(rng, size, extent, (0.07, 1.3), 4, 0.62) + 0.6 * _noise(rng, size, extent, (0.3, 0.7), 2)
    fibres += 0.22 * _noise(rng, size, extent, (0.02, 0.04), 2)
    x = np.linspace(-1, 1, size[1], dtype=np.float32)
    y = np.linspace(-1, 1, size[0], dtype=np.float32)[:, None]
    bend = (-np.sign(sun) * rng.uniform(0.25, 0.5) * x + rng.uniform(0.1, 0.3) * (x * x - 0.4)).astype("f4")
    down = (bend * (1 + 0.3 * y) + 0.035 * _noise(rng, size, extent, (0.4, 0.5), 2)) * (size[0] / 2)
    flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
    fibres = cv.remap(fibres, np.zeros(size, np.float32), down, flags, borderMode=cv2.BORDER_REFLECT)
    body = np.clip(1 - x * x, 0, 1) * np.exp(-(((y + bend) / 0.5) ** 2)) * smoothstep(np.abs(y), 1, 0.75)
    alpha = smoothstep(0.42 * fibres + 1.5 * body, 0.75, 2.5) * smoothstep(body, 0, 0.3)
    return np.full(size, 0.9, np.float32), alpha


def _mackerel(
    rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float
) -> tuple[Plane, Plane]:
    """A sheet of small cloudlets in waves. They shrink towards its lower edge, which is farther away."""
    cell = min(rng.uniform(0.007, 0.012) / cloud.height, 0.06)
    extent, side = (1.0, cloud.width / cloud.height), (512, round(512 * cloud.width / cloud.height))
    cells = _noise(rng, side, extent, (cell, 1.3 * cell), 3, 0.5) + 0.55 * _noise(
        rng, side, extent, (2 * cell, 0.6), 2
    )
    x = np.linspace(-0.5, 0.5, size[1], dtype=np.float32)
    y = np.linspace(0, 1, size[0], dtype=np.float32)[:, None]
    distance = 1 / (1 - 0.68 * y)
    across, down = (
        (0.5 + x * distance * 0.6) * side[1],
        (distance * (0.62 + rng.uniform(-0.2, 0.2) * x) - 0.6) * side[0],
    )
    near, lower = (
        cv.remap(cells, across + dx, down + dy, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
        for dx, dy in ((0, 0), (3 * sun, -3.5))
    )
    density = near + 0.75 * _noise(rng, size, extent, (0.3, 0.7), 2) + 3.2 * np.sqrt(_dome(size)) - 2.9
    alpha = smoothstep(density, 0, 0.4) * smoothstep(_dome(size), 0, 0.2)
    return 0.6 + 0.4 * smoothstep(near - lower, -0.5, -0.2), alpha * (1 - 0.3 * y)


def _rays(rng: np.random.Generator, cloud: Cloud, size: tuple[int, int], sun: float) -> tuple[Plane, Plane]:
    """Crepuscular rays from the centre. They are soft, so a fixed resolution serves any size."""
    x = np.linspace(-1, 1, 640, dtype=np.float32)
    angle, reach = np.arctan2(x * cloud.width, x[:, None] * cloud.height), np.hypot(x, x[:, None])
    beams = np.interp(angle, np.arange(70) * np.pi / 35, rng.random(70), period=2 * np.pi)
    alpha = np.maximum(smoothstep(beams, 0.3, 0.8), smoothstep(reach, 0.25, 0)) * smoothstep(reach, 1, 0)
    return np.ones(size, np.float32), resize(alpha, size)


_KINDS = {
    "cumulus": _cumulus,
    "stratus": _stratus,
    "band": _band,
    "cirrus": _cirrus,
    "mackerel": _mackerel,
    "rays": _rays,
}


def _dome(size: tuple[int, int]) -> Plane:
    """1 at the centre, falling to 0 at the borders."""
    y, x = (1 - np.linspace(-1, 1, side, dtype=np.float32) ** 2 for side in size)
    return np.asarray(y[:, None] * x, np.float32)


def _noise(
    rng: np.random.Generator,
    size: tuple[int, int],
    extent: tuple[float, float],
    cell: tuple[float, float],
    octaves: int,
    decay: float = 0.5,
) -> Plane:
    """Fractal value noise with a deviation of about 1, over an area of `extent` with features of `cell`."""
    rows, columns = (int(side / step) + 2 for side, step in zip(extent, cell, strict=True))
    total = rng.standard_normal((rows, columns), np.float32)
    for octave in range(1, octaves):
        total = cv.resize(total, None, fx=2, fy=2, interpolation=cv2.INTER_CUBIC)
        total += rng.standard_normal(total.shape, np.float32) * np.float32(decay**octave)
    if total.shape[0] > size[0] and total.shape[1] > size[1]:
        return resize(total, size)
    return np.asarray(cv.resize(total, size[::-1], interpolation=cv2.INTER_CUBIC), np.float32)

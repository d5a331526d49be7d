"""The body of a cumulus: large lobes, generations of puffs on them, and the light on each.

All values are artwork. Lengths are in cloud widths, and a `Range` holds the limits of a random choice.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import clamp, kernel
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import Range

Values = NDArray[np.float64]
Spheres = NDArray[np.float64]
"""Centre (x right, y up, z towards the viewer) and radius of each sphere, [n, 4]."""
_Sphere = tuple[float, float, float, float]


@dataclass(frozen=True)
class _Outline:
    """The skyline of a cloud: a half ellipse with two peaks. Heights are shares of the cloud's."""

    peak_x: Range = (-0.2, 0.2)
    peak_radius: Range = (0.14, 0.34)
    peak_height: float = 0.62
    second_x: Range = (-0.35, 0.35)
    second_radius: float = 0.13
    second_share: Range = (0.3, 0.9)
    """The second peak's height relative to the first's."""
    base_height: float = 0.42
    end_height: float = 0.05**0.5
    """The ellipse's least height, so that the outermost columns have one."""
    unevenness: Range = (0.62, 1.08)
    """A factor on the height of each column but the peak's."""


@dataclass(frozen=True)
class _LobeSize:
    """A lobe's radius, which grows with the height of what it belongs to."""

    least: float
    growth: float
    most: float
    variation: Range = (0.6, 1.1)

    def choose(self, rng: np.random.Generator, height: float) -> float:
        return min(self.most, self.least + self.growth * height) * rng.uniform(*self.variation)


@dataclass(frozen=True)
class _Columns:
    """Stacks of lobes under the outline. A jitter is a standard deviation."""

    count: int = 15
    reach: float = 0.45
    """The x of the outermost one."""
    x_jitter: float = 0.02
    z_jitter: float = 0.05
    lean: Range = (-0.2, 0.2)
    """Change of x with height, as by wind shear."""
    setback: float = 0.2
    """Change of depth with a column's height, so that low ones show in front."""
    size: _LobeSize = _LobeSize(least=0.026, growth=0.34, most=0.105)
    lobe_z_jitter: float = 0.03
    lobe_x_jitter: float = 0.3
    """This and the following are in radii of the lobe."""
    lift: float = 0.35
    """Height of its centre above its level. The rest of the lowest lobe is cut off as the flat base."""
    least_lift: float = 0.3
    spacing: Range = (0.8, 1.2)
    headroom: float = 0.6
    """Room that a further lobe needs below the outline."""


@dataclass(frozen=True)
class _Foothills:
    """Small lobes in front of the columns."""

    count: int = 6
    x: Range = (-0.33, 0.33)
    z: float = 0.13
    size: _LobeSize = _LobeSize(least=0.02, growth=0.13, most=0.075)
    climb: float = 2.2
    """Radii that one in the middle may rise for each unit of the cloud's height."""
    climb_falloff: float = 2.6
    """Share of that which is lost for each unit of x."""


@dataclass(frozen=True)
class _Generation:
    """Puffs on each sphere of the previous generation."""

    count: int
    contrast: float
    """How much lighter one is on the sun's side of its parent."""
    is_traced: bool = True
    """Whether each gets a shadow ray and a test of visibility. The smallest are too many."""


@dataclass(frozen=True)
class _Puffs:
    """How puffs sit on their parents."""

    generations: tuple[_Generation, ...] = (
        _Generation(count=22, contrast=0.37),
        _Generation(count=10, contrast=0.2),
        _Generation(count=3, contrast=0.09, is_traced=False),
    )
    smallest_parent_px: float = 4.5
    """The puffs on a smaller radius wouldn't show."""
    updraft: float = 0.45
    """Bias of their directions towards the top, in standard deviations."""
    radius: Range = (0.18, 0.48)
    """Relative to the parent's."""
    radius_power: float = 1.6
    """Above 1, most are small."""
    sunk: float = 0.42
    """Depth of the centre below the parent's surface, in the puff's radii."""
    stretch: tuple[float, float, float] = (1.1, 0.95, 1)
    """Of that surface, along x, y and z."""


@dataclass(frozen=True)
class _Light:
    """The terms of a sphere's light."""

    direction: tuple[float, float, float] = (0.9, 0.66, 0.16)
    """Towards a sun on the right."""
    direct: float = 0.75
    free_path: float = 0.2
    """The path through lobes that leaves 1 / e of the direct light."""
    top: float = 0.5
    """Skylight at the cloud's top."""
    side: float = 0.9
    """Gain for each unit of x towards the sun."""
    crevice: float = 0.06
    """Loss of the lobes, which show between the puffs."""
    terminator: float = 0.12
    """Cosine to the sun at which a puff is as light as its parent."""
    hidden_share: float = 0.3
    """The rearmost puffs, which don't count for the balance of light and shade."""
    quantiles: tuple[float, float, float] = (0.15, 0.5, 0.85)
    """The light is scaled so that the middle one is at `median`, and the others are `spread` apart."""
    median: float = 0.03
    spread: float = 0.8


_OUTLINE = _Outline()
_COLUMNS = _Columns()
_FOOTHILLS = _Foothills()
_PUFFS = _Puffs()
_LIGHT = _Light()
_TRACED_Z_JITTER = 0.02
"""As `_Columns.z_jitter`, for lobes whose places are given."""
_TRACED_SETBACK = 0.3
"""As `_Columns.setback`."""


def place_lobes(rng: np.random.Generator, discs: Sequence[tuple[float, float, float]]) -> Spheres:
    """Give a depth to each of `Cloud.lobes`."""
    x, y, radius = np.array(discs).T
    z = rng.normal(0, _TRACED_Z_JITTER, len(discs)) - _TRACED_SETBACK * y
    return np.column_stack([x, y, z, radius])


def grow_lobes(rng: np.random.Generator, height: float) -> Spheres:
    """The large masses of a random cloud."""
    peak_x = rng.uniform(*_OUTLINE.peak_x)
    lean = rng.uniform(*_COLUMNS.lean)
    peak_radius = rng.uniform(*_OUTLINE.peak_radius)
    second_x = rng.uniform(*_OUTLINE.second_x)
    second_share = rng.uniform(*_OUTLINE.second_share)
    places = np.linspace(-_COLUMNS.reach, _COLUMNS.reach, _COLUMNS.count)
    lobes: list[_Sphere] = []
    for x in [peak_x, *rng.normal(places, _COLUMNS.x_jitter)]:
        first = np.exp(-(((x - peak_x) / peak_radius) ** 2))
        second = second_share * np.exp(-(((x - second_x) / _OUTLINE.second_radius) ** 2))
        ellipse = max(1 - (2 * x) ** 2, _OUTLINE.end_height**2) ** 0.5
        top = height * (_OUTLINE.peak_height * max(first, second) + _OUTLINE.base_height) * ellipse
        if x != peak_x:
            top *= rng.uniform(*_OUTLINE.unevenness)
        lobes += _column(rng, x, top, lean)
    return np.array([*lobes, *_foothills(rng, height)])


def grow_puffs(rng: np.random.Generator, lobes: Spheres, sun: float, unit: float) -> tuple[Spheres, Values]:
    """The lobes with their puffs, and each one's light, about -1 to 1. `unit` is pixels per cloud width."""
    parents = lobes
    facing = np.zeros(len(lobes))
    ambient, _ = _daylight(lobes, lobes, sun)
    spheres = [lobes]
    lights = [ambient - _LIGHT.crevice]
    for generation in _PUFFS.generations:
        puffs, outward = _bud(rng, np.repeat(parents, generation.count, axis=0))
        facing = np.repeat(facing, generation.count)
        facing += generation.contrast * (_towards_sun(outward, sun) - _LIGHT.terminator)
        if generation.is_traced:
            ambient, depths = _daylight(puffs, lobes, sun)
            shows = depths < _radii(puffs)
            puffs = puffs[shows]
            facing = facing[shows]
            ambient = ambient[shows]
        else:
            ambient = np.repeat(ambient, generation.count)
        spheres.append(puffs)
        lights.append(facing + ambient)
        parents = puffs
        if np.median(_radii(parents)) * unit < _PUFFS.smallest_parent_px:
            break
    return np.concatenate(spheres), _balance(np.concatenate(lights), spheres[1], lights[1])


def _column(rng: np.random.Generator, x: float, top: float, lean: float) -> Iterator[_Sphere]:
    level = 0.0
    z = rng.normal(-_COLUMNS.setback * top, _COLUMNS.z_jitter)
    while True:
        radius = _COLUMNS.size.choose(rng, top)
        across = rng.normal(x + lean * level, _COLUMNS.lobe_x_jitter * radius)
        up = min(level + _COLUMNS.lift * radius, max(top - radius, _COLUMNS.least_lift * radius))
        yield across, up, rng.normal(z, _COLUMNS.lobe_z_jitter), radius
        level += radius * rng.uniform(*_COLUMNS.spacing)
        if level + _COLUMNS.headroom * radius > top:
            return


def _foothills(rng: np.random.Generator, height: float) -> Iterator[_Sphere]:
    for x in rng.uniform(*_FOOTHILLS.x, _FOOTHILLS.count):
        radius = _FOOTHILLS.size.choose(rng, height)
        highest = 1 + _FOOTHILLS.climb * height * (1 - _FOOTHILLS.climb_falloff * abs(x))
        yield x, rng.uniform(_COLUMNS.least_lift, highest) * radius, _FOOTHILLS.z, radius


def _bud(rng: np.random.Generator, parents: Spheres) -> tuple[Spheres, Values]:
    """One puff on the front of each parent, and its direction from there, [n, 3]."""
    x, y, z = rng.normal(size=(len(parents), 3)).T
    outward = np.column_stack([x, y + _PUFFS.updraft, np.abs(z)])
    outward /= np.linalg.norm(outward, axis=1, keepdims=True)
    radii = _radii(parents) * np.interp(
        rng.random(len(parents)) ** _PUFFS.radius_power, (0, 1), _PUFFS.radius
    )
    reach = (_radii(parents) - _PUFFS.sunk * radii)[:, None] * _PUFFS.stretch
    return np.column_stack([parents[:, :3] + outward * reach, radii]), outward


def _daylight(spheres: Spheres, lobes: Spheres, sun: float) -> tuple[Values, Plane]:
    """Each sphere's light, and its depth within the lobes. A long path through them darkens it."""
    x, y, _, _ = spheres.T
    _, lobe_y, _, lobe_radius = lobes.T
    rays, obstacles = (
        np.vstack([one.T, _towards_sun(one, sun)], dtype=np.float32) for one in (spheres, lobes)
    )
    path, depths = _trace(*map(np.ascontiguousarray, (rays, obstacles)))
    height = np.sqrt(np.clip(y / (lobe_y + lobe_radius).max(), 0, 1))
    direct = _LIGHT.direct * np.exp(-path / _LIGHT.free_path)
    return direct + _LIGHT.top * height + _LIGHT.side * sun * x, depths


def _balance(light: Values, largest: Spheres, their_light: Values) -> Values:
    """Give every cloud the same balance of light and shade, as measured on its largest puffs."""
    _, _, z, _ = largest.T
    low, middle, high = np.quantile(their_light[z > np.quantile(z, _LIGHT.hidden_share)], _LIGHT.quantiles)
    return np.asarray(_LIGHT.median + _LIGHT.spread * (light - middle) / (high - low + 1e-6))


def _radii(spheres: Spheres) -> Values:
    return spheres[:, 3]


def _towards_sun(points: Values, sun: float) -> Values:
    direction = np.multiply(_LIGHT.direction, (sun, 1, 1))
    return np.asarray(np.einsum("nk,k->n", points[:, :3], direction / np.linalg.norm(direction)))


@kernel
def _trace(spheres: Plane, lobes: Plane) -> tuple[Plane, Plane]:
    """The length of each sphere's path to the sun within the lobes, and its greatest depth in one.

    Args:
        spheres, lobes: x, y, z, the radius and the position along the sun's direction, [5, n].
    """
    path = np.zeros(spheres.shape[1], np.float32)
    depths = np.full(spheres.shape[1], -np.inf, np.float32)
    for lobe in range(lobes.shape[1]):
        x, y, z, radius, sunwards = lobes[:, lobe]
        for i in range(len(path)):
            squared = (spheres[0, i] - x) ** 2 + (spheres[1, i] - y) ** 2 + (spheres[2, i] - z) ** 2
            along = sunwards - spheres[4, i]
            half_chord = np.sqrt(max(radius * radius - squared + along * along, 0.0))
            path[i] += clamp(along + half_chord, 0.0, 2.0 * half_chord)
            depths[i] = max(depths[i], radius - np.sqrt(squared))
    return path, depths

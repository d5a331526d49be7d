"""Hair in flat tones, with tapering locks, strand lines and a highlight that follow the filmed strands."""

from __future__ import annotations

from functools import cache

import cv2
import numpy as np

from scenivid.stages.composite.people.cel import Cel, Mask
from scenivid.stages.composite.people.face import GRID, GRID_SIZE, TO_GRID, UNIT
from scenivid.stages.composite.people.geometry import Array, blurred, mapped, ramp, ramps, sampled
from scenivid.stages.composite.people.palette import Palette, mix, saturated
from scenivid.stages.composite.people.regions import LUMA, XS, YS, Head
from scenivid.stages.plane_tools import cv

_HALF = GRID_SIZE[1] // 2, GRID_SIZE[0] // 2
_PIXELS = np.indices(GRID_SIZE, np.float32)[::-1]
_STEPS = 5
"""Segments of a lock on each side of its seed."""


def hair_fields(head: Head, hair: Array) -> Array:
    """On a grid of half the head grid's size: tone in standard deviations, and the strands' orientation.

    The orientation is the cosine and sine of twice the angle of the strands' normal, because it has no sign.
    The length of that vector says how straight the hair is, 0..1. Returns [h, w, 3].
    """
    gx, gy = (cv.Scharr(head.brightness, -1, *order, scale=1 / 32) for order in ((1, 0), (0, 1)))
    energy = gx * gx + gy * gy
    weight = hair * ramps(head.person, 0.3, 0.7) + 1e-3
    equal = weight / (energy + 0.0006)  # a strong edge counts no more than a faint strand
    full = cv.merge([(gx * gx - gy * gy) * equal, 2 * gx * gy * equal, energy * equal, weight])
    small = cv.resize(full, _HALF, interpolation=cv2.INTER_AREA)
    cosine, sine, total, _ = cv.split(blurred(small, 2.6))
    length = cv.magnitude(cosine, sine)
    straight = ramps(blurred(length, 5) / (blurred(total, 5) + 0.02), 0.25, 0.55)
    scale = (0.05 + 0.95 * straight) / (length + 1e-4)

    weight = small[..., 3] ** 3
    brightness = cv.resize(head.brightness, _HALF, interpolation=cv2.INTER_AREA)
    tone = blurred(brightness * weight, 1.3) / blurred(weight, 1.3)
    tone -= (tone * weight).sum() / weight.sum()
    tone /= np.sqrt((tone**2 * weight).sum() / weight.sum()) + 0.04
    return np.asarray(cv.merge([tone.clip(-3, 3), cosine * scale, sine * scale]))


def strand_directions(orientation: Array) -> tuple[Array, Array, Array]:
    """From the last two channels of `hair_fields`: unit vectors that point downwards, and straightness."""
    cosine, sine = orientation[..., 0], orientation[..., 1]
    angle = np.arctan2(sine, cosine) / 2
    return -np.sin(angle), np.cos(angle), np.sqrt(cosine * cosine + sine * sine)


def combed(image: Array, fields: Array, brow: float) -> Array:
    """Smooth an image of the head grid along the strands, and cut a fringe into pointed locks."""
    dx, dy, straight = (cv.resize(one, GRID_SIZE[::-1]) for one in strand_directions(fields[..., 1:]))

    def moved(image: Array, reach: Array) -> Array:
        places = _PIXELS[0] + dx * reach, _PIXELS[1] + dy * reach
        return np.asarray(cv.remap(image, *places, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE))

    for step in (1.2, 2.6):
        reach = step * (0.4 + 0.6 * straight)
        image = cv.addWeighted(moved(image, reach), 0.5, moved(image, -reach), 0.5, 0)
    forehead = (
        ramps(YS[:, :1], brow - 0.85, brow - 0.5) * ramps(YS[:, :1], 0.1, -0.2) * ramps(abs(XS[:1]), 1.3, 1.0)
    )
    hanging = ramps(dy, 0.45, 0.8) * ramps(straight, 0.1, 0.6)
    return moved(blurred(image, 1.1), _teeth() * forehead * hanging)


@cache
def _teeth() -> Array:
    """How far the fringe is pulled back at each column of the grid, in its pixels."""
    gaps = np.random.default_rng(3).uniform(0.09, 0.17, 64)
    depths = np.random.default_rng(4).uniform(0.1, 0.24, 64) * np.tile([1, -0.35], 32)
    return (np.interp(XS[0], gaps.cumsum() - 4, depths) * UNIT).astype(np.float32)


def hair_colours(palette: Palette) -> tuple[Array, Array, Array, Array]:
    """Lines, shadow, main tone and highlight. Black hair is lifted and cooled, so that it has a shadow."""
    base = saturated(palette.hair, 1.15)
    base = base + max(0.0, 0.16 * palette.white.max() - base @ LUMA) * np.array([0.97, 0.96, 1.25])
    pale = ramp(base @ LUMA, 0.3, 0.75)
    shade = mix([0.68, 0.64, 0.7], [0.85, 0.79, 0.8], pale)
    shine = np.minimum(base * 1.22 + 0.12 * palette.white, np.maximum(mix(base, palette.white, 0.7), base))
    colours = base * shade**2.6, base * shade, base, shine
    line, shadow, main, light = (
        mix(palette.skin * 0.95, one, 0.3 + 0.7 * palette.hairline) for one in colours
    )
    return line, shadow, main, light


def draw_locks(cel: Cel, fields: Array, hair: Array, palette: Palette, within: Mask) -> None:
    """Draw on flat hair. Locks grow from seeds that move with the head, and their widths change smoothly.

    Args:
        hair: the probability of hair on the head grid.
    """
    seeds, chance = _seeds()
    present = ramps(sampled(hair, mapped(TO_GRID, seeds)), 0.4, 0.8) * palette.hairline
    seeds, chance, present = seeds[present > 0], chance[present > 0], present[present > 0]
    if not len(seeds):
        return
    line, shadow, main, shine = hair_colours(palette)
    tone, *_ = (here := sampled(fields, _on_fields(seeds))).T
    straight = np.hypot(here[:, 1], here[:, 2])
    length = (0.16 + 0.5 * straight) * (0.6 + 0.8 * chance[:, 0])
    paths = _streamlines(fields, seeds, length)
    # An animator puts the highlight on a ring around the crown, wherever the film has light there.
    ring = np.exp(-(((seeds[:, 1] + 1.5 - 0.22 * seeds[:, 0] ** 2) / 0.2) ** 2))
    lit = ramps(tone * 0.55 + 1.3 * ring * straight, 0.8, 1.5) * ramps(seeds[:, 1], 0.8, 0.0)
    fine = max(0.013, 0.6 * cel.pixel)
    layers = (
        (main, 1.0, 0.13 * ramps(abs(tone + 0.1), 0.45, 0.15) * (chance[:, 1] > 0.5), 1.0),
        (shadow, 1.0, 0.11 * ramps(abs(tone + 0.45), 0.55, 0.2) * (chance[:, 1] <= 0.5), 1.0),
        (shine, 0.85, 0.095 * lit, 0.45),
        (line, 0.75, 1.3 * fine * ramps(0.3 + 0.7 * straight - 3 * chance[:, 2], 0, 0.2), 1.0),
    )
    for colour, opacity, widths, extent in layers:
        widths = widths * present
        shown = widths > 0.25 * cel.pixel
        if shown.any():
            chosen = mix(seeds[shown, None], paths[shown], extent)
            cel.paint(cel.shape(*_spindles(chosen, widths[shown])), colour, opacity, within)


def _on_fields(points: Array) -> Array:
    return np.asarray((mapped(TO_GRID, points) + 0.5) / 2 - 0.5)


@cache
def _seeds() -> tuple[Array, Array]:
    """Points of a jittered grid in head coordinates, [n, 2], and three random numbers for each."""
    random = np.random.default_rng(0)
    grid = np.mgrid[GRID[0, 2] : -GRID[0, 2] : 0.11, GRID[1, 2] : 3.3 : 0.19].reshape(2, -1).T
    return grid + random.uniform(-0.5, 0.5, grid.shape) * (0.11, 0.19), random.random((len(grid), 3))


def _streamlines(fields: Array, seeds: Array, lengths: Array) -> Array:
    """Paths along the strands through each seed, [n, 2 · _STEPS + 1, 2]."""
    dx, dy, _ = strand_directions(sampled(fields, _on_fields(seeds))[:, 1:])
    heading = np.column_stack([dx, dy]) * np.array([1, -1])[:, None, None]
    points = [np.array([seeds, seeds])]
    for _ in range(_STEPS):
        points.append(points[-1] + heading * (lengths / (2 * _STEPS))[:, None] * 1.4)
        dx, dy, _ = strand_directions(sampled(fields, _on_fields(points[-1]))[..., 1:])
        along = np.stack([dx, dy], -1)
        heading = heading + 1.5 * along * (along * heading).sum(-1, keepdims=True)
        heading /= np.linalg.norm(heading, axis=-1, keepdims=True)
    both = np.array(points)
    return np.concatenate([both[:0:-1, 1], both[:, 0]]).transpose(1, 0, 2)


def _spindles(paths: Array, widths: Array) -> Array:
    """Outlines that are pointed at both ends of each path."""
    tangents = np.gradient(paths, axis=1)
    normals = tangents[..., ::-1] * [1, -1] / np.linalg.norm(tangents, axis=2, keepdims=True)
    swell = 1 - abs(np.linspace(-1, 1, paths.shape[1])) ** 1.6
    side = normals * (widths[:, None] * swell / 2)[..., None]
    return np.concatenate([paths + side, (paths - side)[:, ::-1]], axis=1)

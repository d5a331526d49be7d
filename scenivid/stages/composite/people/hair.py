"""Hair in flat tones, with tapering locks, strand lines and a highlight that follow the filmed strands."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

import cv2
import numpy as np

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.cel import Cel
from scenivid.stages.composite.people.face import GRID, GRID_SIZE, TO_GRID, UNIT
from scenivid.stages.composite.people.geometry import (
    Array,
    blurred,
    chained,
    inverted,
    mapped,
    ramp,
    ramps,
    sampled,
    warped,
)
from scenivid.stages.composite.people.palette import Palette, mix, saturated
from scenivid.stages.composite.people.regions import XS, YS, Head
from scenivid.stages.plane_tools import cv

_HALF = GRID_SIZE[1] // 2, GRID_SIZE[0] // 2
_PIXELS = np.indices(GRID_SIZE, np.float32)[::-1]
_LINE, _SHADOW, _MAIN, _SHINE = 0, 85, 170, 255
_STEPS = 4
"""Segments of a lock on each side of its seed."""


def hair_fields(head: Head, hair: Array) -> Array:
    """On a grid of half the head grid's size: tone in standard deviations, and the strands' orientation.

    The orientation is the cosine and sine of twice the angle of the strands' normal, because it has no sign.
    The length of that vector says how straight the hair is, 0..1. Returns [h, w, 3].
    """
    gx, gy = (cv.Scharr(head.brightness, -1, *order, scale=1 / 32) for order in ((1, 0), (0, 1)))
    energy = gx * gx + gy * gy
    weight = hair * head.own * ramps(head.person, 0.3, 0.7) + 1e-3
    equal = weight / (energy + 0.0006)  # a strong edge counts no more than a faint strand
    full = cv.merge([(gx * gx - gy * gy) * equal, 2 * gx * gy * equal, energy * equal, weight])
    small = cv.resize(full, _HALF, interpolation=cv2.INTER_AREA)
    cosine, sine, total, _ = cv.split(blurred(small, 2.6))
    length = np.sqrt(cosine * cosine + sine * sine)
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
    return np.asarray(np.interp(XS[0], gaps.cumsum() - 4, depths) * UNIT, np.float32)


def hair_colours(palette: Palette) -> tuple[Array, Array, Array, Array]:
    """Lines, shadow, main tone and highlight. Black hair is lifted and cooled, so that it has a shadow."""
    base = saturated(palette.hair, 1.15)
    base = base + max(0.0, 0.16 * palette.white.max() - base @ LUMA) * np.array([0.97, 0.96, 1.25])
    pale = ramp(base @ LUMA, 0.3, 0.75)
    shade = mix([0.68, 0.64, 0.7], [0.85, 0.79, 0.8], pale)
    shine = np.minimum(base * 1.22 + 0.12 * palette.white, np.maximum(mix(base, palette.white, 0.7), base))
    colours = base * shade**2.2, base * shade, base, shine
    line, shadow, main, light = (
        mix(palette.skin * 0.95, one, 0.3 + 0.7 * palette.hairline) for one in colours
    )
    return line, shadow, main, light


def hair_image(cel: Cel, fields: Array, hair: Array, to_light: Array, palette: Palette) -> Array:
    """RGB of the cel's size, all of it hair.

    Locks grow from seeds that move with the head, and their widths change smoothly. Everything is drawn as
    grey levels, which is fast, and then coloured by a gradient map.

    Args:
        hair: the probability of hair on the head grid.
        to_light: the signed distance to the edge of the hair's shadow there, in its pixels.
    """
    zoom = 1 / (cel.pixel * UNIT)
    fine = 2 if zoom < 3.5 else 1
    matrix = chained(np.array([[fine, 0, (fine - 1) / 2], [0, fine, (fine - 1) / 2]]), cel.matrix)
    shaded = warped(to_light * zoom, chained(TO_GRID, inverted(cel.matrix)), cel.alpha.shape)
    levels = cv.convertScaleAbs(shaded.clip(-0.5, 0.5), alpha=_MAIN - _SHADOW, beta=(_MAIN + _SHADOW) / 2)
    levels = cv.resize(levels, None, fx=fine, fy=fine, interpolation=cv2.INTER_NEAREST)
    for level, outlines in _locks(fields, hair * palette.hairline, cel.pixel, cel.pixel / fine):
        for outline in (mapped(matrix, outlines) * 16).astype(np.int32):
            cv.fillPoly(levels, [outline], level, cv2.LINE_AA, 4)
    levels = cv.resize(levels, cel.alpha.shape[::-1], interpolation=cv2.INTER_AREA)
    table = [
        np.interp(range(256), (_LINE, _SHADOW, _MAIN, _SHINE), one)
        for one in np.transpose(hair_colours(palette))
    ]
    return np.asarray(cv.merge([cv.LUT(levels, one.astype(np.float32)) for one in table]))


def _locks(fields: Array, hair: Array, pixel: float, widening: float) -> Iterator[tuple[int, Array]]:
    """Each grey level with the outlines to fill with it. OpenCV will widen them by `widening`."""
    seeds, chance = _seeds()
    present = ramps(sampled(hair, mapped(TO_GRID, seeds)), 0.4, 0.8)
    seeds, chance, present = seeds[present > 0], chance[present > 0], present[present > 0]
    if not len(seeds):
        return
    tone, cosine, sine = sampled(fields, _on_fields(seeds)).T
    straight = np.hypot(cosine, sine)
    paths = _streamlines(fields, seeds, (0.16 + 0.5 * straight) * (0.6 + 0.8 * chance[:, 0]))
    # An animator puts the highlight on a ring around the crown, wherever the film has light there.
    ring = np.exp(-(((seeds[:, 1] + 1.5 - 0.22 * seeds[:, 0] ** 2) / 0.2) ** 2))
    lit = ramps(tone * 0.5 + 1.4 * ring * (0.3 + 0.7 * straight), 0.8, 1.5) * ramps(seeds[:, 1], 0.8, 0.0)
    layers = (
        (_MAIN, 0.13, ramps(abs(tone + 0.1), 0.45, 0.15) * (chance[:, 1] > 0.5), 1.0),
        (_SHADOW, 0.11, ramps(abs(tone + 0.45), 0.55, 0.2) * (chance[:, 1] <= 0.5), 1.0),
        (_SHINE, 0.1, lit, 0.45),
        (_LINE, max(0.017, 0.7 * pixel), ramps(0.2 + 0.8 * straight - 3.5 * chance[:, 2], 0, 0.2), 1.0),
    )
    for level, width, amount, extent in layers:
        amount = amount * present
        shown = amount > 0.05
        # A lock appears by growing from a point.
        grown = extent * ramps(amount[shown], 0.05, 0.5)[:, None, None] + 1e-3
        chosen = seeds[shown, None] + (paths[shown] - seeds[shown, None]) * grown
        yield level, _spindles(chosen, np.maximum(width * amount[shown] - widening, 0))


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

"""Synthetic tiles, bricks and shingles: the finer they are, the flatter their targets.

Fine periodic textures flicker most when the camera moves. Leaves and pebbles show where to omit lines.
"""

from __future__ import annotations

import math

import cv2
import numpy as np

from scenivid.training.style.filters import Array, Pixels, blur
from scenivid.training.style.teachers import LINE, Teacher, make_pair

_TILE_LENGTHS = 5, 40
"""Range of a tile's length, in pixels."""
_NO_CONTRAST, _FULL_CONTRAST = 2, 15
"""Tile lengths between which the fraction of contrast that the target keeps rises from 0 to 1."""


def tiles(random: np.random.Generator, side: int) -> tuple[Array, Array]:
    """A random tiled surface and its target, RGB in 0..255; it needs no teacher, so each step has its own."""
    length = float(np.exp(random.uniform(*np.log(_TILE_LENGTHS))))
    photo = cv2.resize(
        _tiled_surface(random, 2 * length, 2 * side), (side, side), interpolation=cv2.INTER_AREA
    )
    contrast = float(np.clip((length - _NO_CONTRAST) / (_FULL_CONTRAST - _NO_CONTRAST), 0, 1))
    tone = blur(photo, length / 2)
    return np.asarray(photo, np.float32), tone + contrast * (photo - tone)


def clutter(teacher: Teacher, side: int, random: np.random.Generator) -> Pixels:
    """Make a pair of overlapping leaves or pebbles, whose target has no lines."""
    length, narrow = random.uniform(3, 10), random.uniform(0.3, 0.9)
    colour = random.uniform(0.3, 0.7) * np.exp(random.normal((0, 0, -0.4), 0.3) * random.random())
    image = np.full((2 * side, 2 * side, 3), 0.2 * colour, np.float32)
    for _ in range(int(1.5 * side**2 / (narrow * length**2))):
        size, angle = length * random.uniform(0.7, 2), random.uniform(0, 180)
        tone = colour * random.uniform(0.15, 1.6) * random.uniform(0.92, 1.08, 3)
        centre, axes = random.integers(2 * side, size=2).tolist(), (round(size), round(narrow * size))
        cv2.ellipse(image, centre, axes, angle, 0, 360, tone.tolist(), -1)
    photo = cv2.resize(blur(image, random.uniform(0.6, 2)), (side, side), interpolation=cv2.INTER_AREA)
    pair = make_pair(teacher, np.asarray(255 * photo.clip(0, 1) + 0.5, np.uint8))
    pair[..., LINE] = 0
    return pair


def _tiled_surface(random: np.random.Generator, length: float, side: int) -> Array:
    """Draw rows of tiles with random tones and joints between them, rotated, tilted and sheared."""
    height = length * random.uniform(0.3, 1.3)
    angle, tilt = random.uniform(-0.6, 0.6), random.uniform(-0.3, 0.3)
    cos, sin = math.cos(angle), math.sin(angle)
    y, x = np.mgrid[:side, :side].astype(np.float32) - np.float32(side / 2)
    depth = 1 + tilt * y / side
    across = (x * cos + y * sin) / depth / length + 500
    down = (y * cos - x * sin) / depth / height + 500
    across += random.normal(0, 0.5) * (down - 500) * height / length
    across += 0.5 * int(random.integers(2)) * (np.floor(down) % 2)
    tones = random.normal(0, random.uniform(0.02, 0.12), (101, 101)).astype(np.float32)
    tone = tones[np.floor(down).astype(int) % 101, np.floor(across).astype(int) % 101]
    along, below = across - np.floor(across), down - np.floor(down)
    joint = random.uniform(0.04, 0.14)
    edge = np.minimum(np.minimum(along, 1 - along) * length, np.minimum(below, 1 - below) * height)
    between = np.clip(joint * length - edge, 0, 1)
    light = 1 + tone + random.uniform(-0.3, 0.3) * (below - 0.5)
    light -= random.uniform(0, 0.5) * int(random.integers(2)) * (2 * (along) - 1) ** 2  # curved tiles
    colour, gap = random.uniform(0.25, 0.8) * random.uniform(0.45, 1.2, 3), random.uniform(0.3, 1.6)
    if random.random() < 0.6:  # clay, which has the colours of skin
        colour = np.sort(colour)[::-1]
    image = colour.astype(np.float32) * (light * (1 + between * (gap - 1)))[..., None]
    image = cv2.GaussianBlur(image.clip(0, 1).astype(np.float32), (0, 0), random.uniform(0.8, 2.2))
    return np.asarray(255 * image, np.float32)

"""Lessons of tiles, bricks and shingles, which few photographs show: the finer, the flatter they become.

What is fine and regular flickers most when a camera moves. Leaves and pebbles teach where no ink goes.
"""

from __future__ import annotations

import cv2
import numpy as np

from flattening.filters import Array, blur
from flattening.teacher import Lesson, lesson

_LENGTHS = 5, 40
"""Of a piece, in pixels."""
_FLAT, _DRAWN = 2, 15
"""Lengths between which the share of a piece's contrast that is kept rises from 0 to 1."""


def tiles(random: np.random.Generator, side: int) -> tuple[Array, Array]:
    """A surface of equal pieces, seen from anywhere, and what is to be made of it: RGB in 0..255.

    No teacher paints it, so each step can have a new one.
    """
    length = float(np.exp(random.uniform(*np.log(_LENGTHS))))
    photo = cv2.resize(_surface(random, 2 * length, 2 * side), (side, side), interpolation=cv2.INTER_AREA)
    kept = float(np.clip((length - _FLAT) / (_DRAWN - _FLAT), 0, 1))
    tone = blur(photo, length / 2)
    return np.asarray(photo, np.float32), tone + kept * (photo - tone)


def heap(random: np.random.Generator, side: int) -> Lesson:
    """Leaves or pebbles over each other, which get no lines."""
    length, narrow = random.uniform(3, 10), random.uniform(0.3, 0.9)
    colour = random.uniform(0.3, 0.7) * np.exp(random.normal((0, 0, -0.4), 0.3) * random.random())
    image = np.full((2 * side, 2 * side, 3), 0.2 * colour, np.float32)
    for _ in range(int(1.5 * side**2 / (narrow * length**2))):
        size, angle = length * random.uniform(0.7, 2), random.uniform(0, 180)
        tone = colour * random.uniform(0.15, 1.6) * random.uniform(0.92, 1.08, 3)
        place, axes = random.integers(2 * side, size=2).tolist(), (round(size), round(narrow * size))
        cv2.ellipse(image, place, axes, angle, 0, 360, tone.tolist(), -1)
    seen = cv2.resize(blur(image, random.uniform(0.6, 2)), (side, side), interpolation=cv2.INTER_AREA)
    made = lesson(np.asarray(255 * seen.clip(0, 1) + 0.5, np.uint8))
    made.targets[..., 3] = 0
    return made


def _surface(random: np.random.Generator, length: float, side: int) -> Array:
    """Rows of pieces with a tone each and joints between them, turned, tilted and sheared."""
    height = length * random.uniform(0.3, 1.3)
    angle, tilt = random.uniform(-0.6, 0.6), random.uniform(-0.3, 0.3)
    y, x = np.mgrid[:side, :side].astype(np.float32) - np.float32(side / 2)
    depth = 1 + tilt * y / side
    across = (x * np.cos(angle) + y * np.sin(angle)) / depth / length + 500
    down = (y * np.cos(angle) - x * np.sin(angle)) / depth / height + 500
    across += random.normal(0, 0.5) * (down - 500) * height / length
    across += random.choice((0.0, 0.5)) * (np.floor(down) % 2)
    tones = random.normal(0, random.uniform(0.02, 0.12), (1009, 1009))
    tone = tones[np.floor(down).astype(int) % 1009, np.floor(across).astype(int) % 1009]
    joint = random.uniform(0.04, 0.14)
    edge = np.minimum(
        np.minimum(across % 1, 1 - across % 1) * length, np.minimum(down % 1, 1 - down % 1) * height
    )
    between = np.clip(joint * length - edge, 0, 1)
    light = 1 + tone + random.uniform(-0.3, 0.3) * (down % 1 - 0.5)
    light -= random.uniform(0, 0.5) * random.integers(2) * (2 * (across % 1) - 1) ** 2  # curved tiles
    colour, gap = random.uniform(0.25, 0.8) * random.uniform(0.45, 1.2, 3), random.uniform(0.3, 1.6)
    if random.random() < 0.6:  # clay, which has the colours of skin
        colour = np.sort(colour)[::-1]
    image = colour * (light * (1 + between * (gap - 1)))[..., None]
    image = cv2.GaussianBlur(image.clip(0, 1).astype(np.float32), (0, 0), random.uniform(0.8, 2.2))
    return np.asarray(255 * image, np.float32)

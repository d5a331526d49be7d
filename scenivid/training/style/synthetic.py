"""Synthesizes training pairs of subjects that open photographs lack: heads, tiles, leaves and pebbles.

Heads are augmented portraits or drawn from ellipses. Their targets are generated at a large size, with eyes
and mouths kept intact, and `batches` shrinks them to small faces. Fine periodic textures flicker most when
the camera moves, so the finer tiles are, the flatter their targets. Leaves, pebbles and clouds show where
to omit lines.
"""

from __future__ import annotations

import math
import tomllib
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.ramps import smoothstep
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode
from scenivid.training.style.filters import Array, Pixels, blur, luma, warp
from scenivid.training.style.teachers import LINE, TARGET, Teacher, make_pair

HEAD_SIDE = 2.0
"""Side of a head's square, in widths of its face."""
_SKIN = 0.92, 0.68, 0.54
"""RGB of light skin."""
_TILE_LENGTHS = 5, 40
"""Range of a tile's length, in pixels."""

# Tile lengths between which the fraction of contrast that the target keeps rises from 0 to 1.
_NO_CONTRAST = 2
_FULL_CONTRAST = 15


def known_faces(folder: str) -> dict[str, tuple[int, int, int]]:
    """The centre (x, y) and width of the face in each image of that folder of the open data set, by name."""
    listed = tomllib.loads(Path(__file__).with_name("faces.toml").read_text("utf-8"))
    return {name: tuple(face) for name, face in listed[folder].items()}


def portrait(
    teacher: Teacher, side: int, entry: ImageEntry, face: tuple[int, int, int], random: np.random.Generator
) -> Pixels:
    """Return an augmented training pair of the head at `face` (centre x, centre y, width) in an image."""
    x, y, width = face
    square = cv2.getRectSubPix(np.asarray(decode(entry)), (round(HEAD_SIDE * width),) * 2, (x, y))
    resized = cv2.resize(square, (side, side), interpolation=cv2.INTER_CUBIC)
    return _augment_head(teacher, random, resized / np.float32(255))


def synthetic_head(teacher: Teacher, side: int, random: np.random.Generator) -> Pixels:
    """Return a training pair (image and teacher's target) of a crude head drawn with ellipses."""
    wall = cv2.resize(random.uniform(0.1, 0.9, (3, 3, 3)).astype(np.float32), (side, side))
    drawn, alpha = _draw_head(random, side, side / HEAD_SIDE)
    return _augment_head(teacher, random, blur(wall + alpha * (drawn - wall), random.uniform(0.8, 1.8)))


def oval(side: int, inner: float, outer: float) -> Array:
    """An oval mask: 1 within `inner` face widths of the centre, and 0 beyond `outer`."""
    axis = (np.arange(side, dtype=np.float32) + 0.5) * (HEAD_SIDE / side) - HEAD_SIDE / 2
    return np.asarray(1 - smoothstep(np.hypot(1.15 * axis, axis[:, None]), inner, outer), np.float32)


def tiles(random: np.random.Generator, side: int) -> tuple[Array, Array]:
    """Return a random image of tiles or bricks, and its target with less contrast; both RGB in 0..255."""
    length = float(np.exp(random.uniform(*np.log(_TILE_LENGTHS))))
    surface = _tiled_surface(random, 2 * length, 2 * side)
    photo = cv2.resize(surface, (side, side), interpolation=cv2.INTER_AREA)
    contrast = float(np.clip((length - _NO_CONTRAST) / (_FULL_CONTRAST - _NO_CONTRAST), 0, 1))
    tone = blur(photo, length / 2)
    return np.asarray(photo, np.float32), tone + contrast * (photo - tone)


def clutter(teacher: Teacher, side: int, random: np.random.Generator) -> Pixels:
    """Return a training pair that shows overlapping leaves or pebbles, and whose target has no outlines."""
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


def clouds(teacher: Teacher, side: int, random: np.random.Generator) -> Pixels:
    """Return a training pair that shows fractal clouds, and whose target has no outlines."""

    def fractal(roughness: float) -> Array:
        grids = (roughness**octave * random.normal(size=(4 << octave, 3 << octave)) for octave in range(5))
        octaves = [cv2.resize(grid, (side, side), interpolation=cv2.INTER_CUBIC) for grid in grids]
        return np.asarray(np.dstack(octaves).sum(2), np.float32)

    cover = smoothstep(fractal(0.5), 0, random.uniform(0.2, 1))[..., None]
    blue = np.array([0.2, 0.48, 0.8]) * random.uniform(0.85, 1.15, 3)
    sky = blue + random.uniform(0, 0.7) * (0.85 - blue)
    lit = random.uniform(0.8, 1) + random.normal(0, 0.015, 3)
    cloud = lit - 0.1 * fractal(0.4).clip(0)[..., None] * (1.3 - sky)
    pair = make_pair(teacher, np.asarray(255 * (sky + cover * (cloud - sky)).clip(0, 1) + 0.5, np.uint8))
    pair[..., LINE] = 0
    return pair


def _augment_head(teacher: Teacher, random: np.random.Generator, rgb: Array) -> Pixels:
    """Randomly warp a head image and change its lighting and skin tone; return its training pair."""
    side = len(rgb)

    def field(knots: int, channels: int, deviation: float) -> Array:
        values = random.normal(0, deviation, (knots, knots, channels)).astype(np.float32)
        return np.atleast_3d(cv2.resize(values, (side, side), interpolation=cv2.INTER_CUBIC))

    rgb = warp(rgb, field(5, 2, 0.02 * side), cv2.INTER_CUBIC).clip(0, 1) ** random.uniform(0.7, 1.5)
    rgb = (rgb * random.uniform(0.55, 1.05) * np.exp(field(4, 1, 0.18) + field(1, 3, 0.05))).clip(0, 1)
    light = np.log(luma(rgb) + 0.05)
    contrast = blur(np.abs(blur(light, side / 200) - blur(light, side / 40)), side / 70)
    strong = smoothstep(contrast, 0.05, 0.11)
    pair = make_pair(teacher, np.asarray(255 * rgb + 0.5, np.uint8), strong * oval(side, 0.45, 0.6))
    pair[..., TARGET] = _darken_features(pair[..., TARGET].astype(np.float32))
    return pair


def _darken_features(target: Array) -> Array:
    """Darken eyes, brows and lips, because the grades lift shadows and would leave them pale."""
    side, light = len(target), luma(target) + 8
    skin = cv2.morphologyEx(light, cv2.MORPH_CLOSE, np.ones((side // 28 * 2 + 1,) * 2))
    darker = 0.6 * smoothstep(1 - light / skin, 0.15, 0.65) * oval(side, 0.42, 0.55)
    return np.asarray(target * (1 - darker)[..., None], np.float32)


def _draw_head(random: np.random.Generator, side: int, width: float) -> tuple[Array, Array]:
    """Draw a random head: its colours, [side, side, 3], and its alpha, [side, side, 1]."""
    image, alpha = np.zeros((side, side, 3), np.float32), np.zeros((side, side, 1), np.float32)
    angle, yaw = random.uniform(-25, 25), random.uniform(-0.12, 0.12)
    rotation = cv2.getRotationMatrix2D((0, 0), -angle, 1)[:, :2]

    def ellipse(x: float, y: float, wide: float, high: float, colour: Array, soft: float = 0.0) -> None:
        """Draw an ellipse; its position, from the centre of the face, and its size are in face widths."""
        position = rotation @ (x * width, y * width) + side / 2
        mask = np.zeros((side, side), np.float32)
        centre = [round(16 * float(value)) for value in position]  # with 4 fractional bits
        axes = [round(16 * float(length * width / 2)) for length in (wide, high)]
        cv2.ellipse(mask, centre, axes, angle, 0, 360, 1.0, -1, cv2.LINE_AA, 4)
        if soft:
            mask[:] = blur(mask, soft * width)
        image[:] += mask[..., None] * (colour - image)
        if not soft:
            np.maximum(alpha, mask[..., None], out=alpha)

    skin = np.array(_SKIN, np.float32) * random.uniform(0.35, 1.05)
    skin *= random.uniform(0.93, 1.07, 3).astype(np.float32)
    hair = np.array((0.5, 0.34, 0.2), np.float32) * random.uniform(0.1, 1.6)
    lips = skin * np.array((0.85, 0.5, 0.5), np.float32)
    white = np.array((0.88, 0.86, 0.83), np.float32)
    dark = skin * random.uniform(0.1, 0.3)
    ellipse(0, 1.1, 1.7, 1.0, random.uniform(0.05, 0.95, 3).astype(np.float32))
    ellipse(0, -0.1, 1.25, 1.6 + random.uniform(0, 0.7), hair)
    ellipse(0, 0.6, 0.5, 0.6, 0.8 * skin)
    ellipse(0, 0.05, 1.0, 1.35, skin)
    ellipse(random.choice((-0.35, 0.35)), 0.1, 0.4, 1.1, skin * random.uniform(0.6, 1.25), soft=0.09)
    ellipse(0, -0.6, 0.95, 0.35, hair, soft=0.02)
    for eye in (-0.22, 0.22):
        x = eye + yaw
        ellipse(x, -0.05, 0.28, 0.2, 0.75 * skin, soft=0.03)
        ellipse(x, -0.18, 0.26, 0.05, 0.5 * (hair + dark))
        ellipse(x, -0.04, 0.2, 0.09, white * skin.max())
        ellipse(x, -0.04, 0.1, 0.1, dark)
        ellipse(x, -0.08, 0.22, 0.03, dark)
    ellipse(1.4 * yaw, 0.2, 0.2, 0.08, 0.7 * skin, soft=0.02)
    ellipse(yaw, 0.42, 0.36, 0.13, lips)
    mouth = dark if random.random() < 0.6 else white
    ellipse(yaw, 0.42, 0.34, random.uniform(0.02, 0.07), mouth)
    return image, alpha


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

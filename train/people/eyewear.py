"""Draws glasses of a known kind on a portrait, and what can pass for them.

Images are float32 RGB in 0..1, lists of integers are mesh points, and lengths are in head units.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.random import Generator

from scenivid.imaging.geometry import Array, lerp
from scenivid.perception.faces.face import CHEEKS, EYE_CORNERS, Face

_FINE = 3
"""Supersampling of drawn glasses."""
_SHIFT = 4
"""Fractional bits of the coordinates given to OpenCV."""
_SHAPES = {"round": 0.3, "square": 0.34, "half-rim": 0.2, "rimless": 0.16}
_LENSES = {"clear": 0.8, "dark": 0.13, "mirrored": 0.07}
_COLOURS = {
    (0.08, 0.07, 0.07): 0.35,
    (0.27, 0.16, 0.1): 0.15,
    (0.75, 0.6, 0.4): 0.17,
    (0.75, 0.75, 0.77): 0.18,
    None: 0.15,
}
"""Each with its share. None is any colour."""
_THICK_SHARE = 0.45
_WIRE = (0.012, 0.03)
_THICK = (0.05, 0.11)
"""Ranges of a rim's width."""
_POINTS = 64
"""Around a lens, from its outer end downwards."""
_UPPER_RIM = [*range(30, _POINTS), 0, 1, 2]
_HINGE = 61
_BRIDGE = 35
_EARS = ((-1, 127), (1, 356))
_LIT_SKIN = 0.8
"""The brightest channel of light skin beside a white frame."""


@dataclass(frozen=True)
class Glasses:
    """The labels of a drawn pair."""

    shape: str
    is_round: bool
    is_thick: bool
    lenses: str

    @classmethod
    def choose(cls, rng: Generator) -> Glasses:
        shape, lenses = (str(rng.choice([*one], p=[*one.values()])) for one in (_SHAPES, _LENSES))
        is_round = shape == "round" or (shape != "square" and rng.random() < _SHAPES["round"])
        return cls(shape, is_round, shape != "rimless" and rng.random() < _THICK_SHARE, lenses)


def wear_glasses(rng: Generator, rgb: Array, face: Face, glasses: Glasses) -> tuple[Array, Array]:
    """The portrait with these glasses, and their coverage."""
    size = rgb.shape[:2]
    frame, edges, lenses = _rasterize(rng, size, face, glasses)
    x, y = face.points[np.ravel(CHEEKS), :2].clip(0, np.subtract(size[::-1], 1)).astype(int).T
    light = np.sqrt(min(rgb[y, x].max() / _LIT_SKIN, 1))
    shadow = np.roll(cv2.GaussianBlur(frame + edges / 3, (0, 0), 0.025 * face.unit), int(0.05 * face.unit), 0)
    image = rgb * (1 - rng.uniform(0, 0.6) * shadow[..., None])
    if glasses.lenses == "clear":
        seen = image * rng.uniform(0.82, 1) + light * _make_glare(rng, size)
    elif glasses.lenses == "dark":
        seen = image * rng.uniform(0.02, 0.25) * rng.uniform(0.7, 1, 3) + light * _make_glare(rng, size) / 2
    else:
        seen = 0.08 * image + light * rng.uniform(0.1, 0.8, 3) * np.exp(0.4 * _noise(rng, size, 14))
    image = lerp(image, seen, lenses[..., None])
    image += edges[..., None] * light * 0.12 * _noise(rng, size, 30)
    colour = [*_COLOURS][rng.choice(len(_COLOURS), p=[*_COLOURS.values()])] or rng.uniform(0.05, 0.85, 3)
    glints = 0.25 * (_noise(rng, size, 60) - 1).clip(0)
    paint = light * (np.array(colour) * np.exp(rng.uniform(0.1, 0.4) * _noise(rng, size, 40)) + glints)
    image = lerp(image, paint, cv2.GaussianBlur(frame, (3, 3), 0.5)[..., None] * rng.uniform(0.75, 1))
    return np.asarray(image.clip(0, 1), np.float32), np.maximum(frame, lenses)


def reflect_in_lenses(rng: Generator, rgb: Array, face: Face) -> Array:
    """A window or a screen in clear glasses that the portrait has already."""
    lenses = _mask_eyes(rgb, face, (0.3, 0.2), 0.03)
    return np.asarray((rgb + lenses * rgb.max() * _make_glare(rng, rgb.shape[:2])).clip(0, 1), np.float32)


def shade_eyes(rng: Generator, rgb: Array, face: Face) -> Array:
    """Dark sockets, as from a high sun or from make-up, or the shadow of a brim or a fringe."""
    if rng.random() < 0.65:
        shadow = _mask_eyes(rgb, face, rng.uniform((0.25, 0.1), (0.45, 0.3)), rng.uniform(0.05, 0.12))
    else:
        edge = face.matrix[1, 2] + face.unit * rng.uniform(0.05, 0.5)
        rows = np.arange(len(rgb))[:, None, None]
        shadow = ((edge - rows) / (face.unit * rng.uniform(0.05, 0.4)) + 0.5).clip(0, 1)
    return np.asarray(
        lerp(rgb, rgb * rng.uniform(0.2, 0.65) ** np.array([0.95, 1, 1.05]), shadow), np.float32
    )


def _rasterize(rng: Generator, size: tuple[int, ...], face: Face, glasses: Glasses) -> list[Array]:
    """The coverage of the frame, of the lenses' edges and of the lenses."""
    wide = rng.uniform(0.38, 0.47)
    tall = rng.uniform(0.28, 0.45) if glasses.is_round else rng.uniform(0.2, 0.38)
    power = rng.uniform(2, 2.3) if glasses.is_round else rng.uniform(3.2, 6)
    angles = np.linspace(0, 2 * np.pi, _POINTS, endpoint=False)
    circle = np.column_stack([np.cos(angles), np.sin(angles)])
    x, y = (np.sign(circle) * abs(circle) ** (2 / power)).T
    x, y = x * wide * (1 - rng.uniform(0, 0.14) * y), y * tall - rng.uniform(-0.05, 0.08) * x * (y < 0)
    rim = np.column_stack([x + wide + rng.uniform(0.07, 0.12), y + rng.uniform(0.25, 0.45) * tall - 0.03])
    origin = face.points[168] * 0.4 + face.points[6] * 0.6 - 0.08 * face.unit * face.axes[2]

    def project(points: Array) -> Array:
        return np.asarray((origin + face.unit * points @ face.axes[:2])[:, :2])

    def fixed(points: Array) -> list[Array]:
        return [(((points + 0.5) * _FINE - 0.5) * (1 << _SHIFT)).astype(np.int32)]

    frame, edges, lenses = planes = np.zeros((3, size[0] * _FINE, size[1] * _FINE), np.uint8)
    width = max(round(rng.uniform(*(_THICK if glasses.is_thick else _WIRE)) * face.unit * _FINE), 2)
    bridge = np.array([rim[_BRIDGE], (0.05, rim[_BRIDGE, 1] - 0.04), (0, rim[_BRIDGE, 1] - 0.05)])
    for sign, ear in _EARS:
        points = project(rim * (sign, 1))
        cv2.fillPoly(lenses, fixed(points), [255], shift=_SHIFT)
        cv2.polylines(edges, fixed(points), True, [255], 2, shift=_SHIFT)
        paths = [project(bridge * (sign, 1))]
        if glasses.shape == "half-rim":
            paths.append(points[_UPPER_RIM])
        elif glasses.shape != "rimless":
            paths.append(np.vstack([points, points[:1]]))
        if sign * face.yaw < 0.15:
            paths.append(np.array([points[_HINGE], face.points[ear, :2]]))
        for path in paths:
            cv2.polylines(frame, fixed(path), False, [255], width, shift=_SHIFT)
    return [cv2.resize(one, size[::-1], interpolation=cv2.INTER_AREA) / np.float32(255) for one in planes]


def _make_glare(rng: Generator, size: tuple[int, ...]) -> Array:
    """Patches of reflected light, which a coating tints, RGB."""
    patches = (_noise(rng, size, int(rng.integers(8, 24))) - 0.2).clip(0, 1.5)
    return np.asarray(patches * rng.uniform(0.4, 1, 3) * 0.6 * rng.random() ** 2 + rng.uniform(0, 0.04))


def _mask_eyes(rgb: Array, face: Face, radii: Array | tuple[float, float], blur: float) -> Array:
    """An ellipse around each eye, [h, w, 1]."""
    mask = np.zeros(rgb.shape[:2], np.float32)
    for centre in face.points[EYE_CORNERS, :2].mean(1):
        box = centre.tolist(), (2 * face.unit * np.array(radii)).tolist(), np.degrees(face.roll)
        cv2.ellipse(mask, box, [1], cv2.FILLED)
    return np.asarray(cv2.GaussianBlur(mask, (0, 0), blur * face.unit)[..., None])


def _noise(rng: Generator, size: tuple[int, ...], cells: int) -> Array:
    noise = rng.standard_normal((cells, cells), np.float32)
    return np.asarray(cv2.resize(noise, size[::-1], interpolation=cv2.INTER_CUBIC)[..., None])

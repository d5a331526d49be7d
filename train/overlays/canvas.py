"""A training sample while it is being composited, and the random shapes and colours that are drawn on it."""

from __future__ import annotations

import colorsys
import math
from dataclasses import dataclass

import cv2
import numpy as np

HEIGHT, WIDTH = 160, 192
_SUBPIXEL_BITS = 4


@dataclass(eq=False)
class Canvas:
    """An image with its label."""

    rgb: np.ndarray
    """float32 in 0..1, [HEIGHT, WIDTH, 3]."""
    label: np.ndarray
    """float32 in 0..1, [HEIGHT, WIDTH]: 1 on overlays."""
    importance: np.ndarray
    """Like `label`: how much it matters that the network finds a labelled pixel."""

    @classmethod
    def unlabelled(cls, rgb: np.ndarray) -> Canvas:
        return cls(rgb, *np.zeros((2, HEIGHT, WIDTH), np.float32))

    def paint(self, alpha: np.ndarray, colour: np.ndarray) -> None:
        """Blend in a colour or an image, without labelling it."""
        if colour.ndim == 1:
            colour = fill(colour)
        self.rgb = cv2.blendLinear(colour, self.rgb, alpha, 1 - alpha)

    def cover(
        self, coverage: np.ndarray, colour: np.ndarray, opacity: float = 1.0, importance: float = 1.0
    ) -> None:
        """Paint a part of an overlay. A pixel that it covers by a third belongs to it."""
        self.paint(coverage * np.float32(opacity), colour)
        self.mark((5 * coverage - 0.7).clip(0, 1), importance)

    def mark(self, label: np.ndarray, importance: float | np.ndarray) -> None:
        self.label = np.maximum(self.label, label)
        self.importance = np.maximum(self.importance, label * importance)


def fill(colour: np.ndarray) -> np.ndarray:
    """An image of one colour."""
    return np.tile(np.tile(colour.astype(np.float32), WIDTH), HEIGHT).reshape(HEIGHT, WIDTH, 3)


def draw_gradient(first: np.ndarray, last: np.ndarray) -> np.ndarray:
    """An image that changes from one colour at the top to another at the bottom."""
    column = np.linspace(first, last, HEIGHT, dtype=np.float32)[:, None]
    return cv2.resize(column, (WIDTH, HEIGHT), interpolation=cv2.INTER_NEAREST)


def pick_colour(rng: np.random.Generator, white: float = 0.25, black: float = 0.15) -> np.ndarray:
    """White or black with these probabilities, otherwise mostly a vivid colour."""
    choice = rng.random()
    if choice < white:
        return np.full(3, 1 - 0.15 * rng.random() ** 3)
    if choice < white + black:
        return np.full(3, 0.15 * rng.random() ** 2)
    hue = rng.uniform(0, 0.17) if rng.random() < 0.3 else rng.random()  # red to yellow are the commonest
    return np.array(colorsys.hsv_to_rgb(hue, 1 - rng.random() ** 2, 1 - 0.8 * rng.random() ** 2.5))


def log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return math.exp(rng.uniform(math.log(low), math.log(high)))


def place(sprite: np.ndarray, centre: np.ndarray, scale: np.ndarray, degrees: float = 0.0) -> np.ndarray:
    """A uint8 sprite as float32 on an empty canvas. `centre` and `scale` are (x, y)."""
    width, height = np.maximum(np.rint(scale * sprite.shape[1::-1]), 1).astype(int)
    method = cv2.INTER_AREA if scale.min() < 1 else cv2.INTER_CUBIC
    sprite = cv2.resize(sprite, (width, height), interpolation=method)
    matrix = cv2.getRotationMatrix2D((width / 2, height / 2), degrees, 1)
    matrix[:, 2] += centre - (width / 2, height / 2)
    return cv2.warpAffine(sprite, matrix, (WIDTH, HEIGHT)) * np.float32(1 / 255)


def draw_plate(
    centre: np.ndarray, radii: np.ndarray, corners: np.ndarray, degrees: float = 0.0
) -> np.ndarray:
    """The coverage of a rectangle with rounded corners; an ellipse if these are as large as its radii."""
    angles = np.linspace(0, np.pi / 2, 12) + np.arange(4)[:, None] * np.pi / 2
    quadrants = np.array([[1, 1], [-1, 1], [-1, -1], [1, -1]])[:, None]
    points = quadrants * (radii - corners) + corners * np.stack([np.cos(angles), np.sin(angles)], -1)
    return draw_polygon(centre + rotate(points.reshape(-1, 2), degrees))


def draw_polygon(points: np.ndarray) -> np.ndarray:
    """The coverage of a polygon of (x, y) points."""
    mask = np.zeros((HEIGHT, WIDTH), np.uint8)
    fixed_point = np.rint(points * 2**_SUBPIXEL_BITS).astype(np.int32)
    return cv2.fillPoly(mask, [fixed_point], 255, cv2.LINE_AA, _SUBPIXEL_BITS) * np.float32(1 / 255)


def rotate(points: np.ndarray, degrees: float) -> np.ndarray:
    """Rotate (x, y) offsets as `place` rotates a sprite."""
    return points @ cv2.getRotationMatrix2D((0, 0), degrees, 1)[:, :2].T


def widen(coverage: np.ndarray, radius: float) -> np.ndarray:
    """The coverage of a shape with an outline of this width."""
    distance = cv2.distanceTransform((coverage < 0.4).view(np.uint8), cv2.DIST_L2, 5)
    return np.maximum((radius + 1 - distance).clip(0, 1), coverage)


def blur(image: np.ndarray, sigma: float) -> np.ndarray:
    side = 2 * math.ceil(2 * sigma) + 1
    return cv2.GaussianBlur(image, (side, side), sigma)


def smear(image: np.ndarray, length: int, rng: np.random.Generator) -> np.ndarray:
    """Motion blur along one of the axes."""
    return cv2.blur(image, (length | 1, 1) if rng.random() < 0.5 else (1, length | 1))

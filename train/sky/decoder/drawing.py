"""Draws what resembles the sky, and what stands in it. Images are uint8; sizes are (height, width)."""

from __future__ import annotations

import colorsys
from itertools import pairwise

import cv2
import numpy as np
from numpy.random import Generator

from sky.drawing import Size, noise, paint_colour

_SPECTRUM = np.array(
    [(0, 0, 0), (0.5, 0.2, 0.7), (0.15, 0.5, 0.8), (0.3, 0.9, 0.4), (1, 0.9, 0.2), (1, 0.3, 0.15), (0, 0, 0)]
)
"""A rainbow's light, from its inner edge to its outer one."""


def house(rng: Generator, size: Size, plaster: np.ndarray) -> np.ndarray:
    """Pale blocks with a few windows and ledges, RGBA. The RGB image `plaster` lends them its texture."""
    height, width = size = 2 * size[0], 2 * size[1]
    rgba = np.zeros((*size, 4), np.uint8)
    paint = paint_colour(rng) if rng.random() < 0.25 else rng.uniform(190, 265) * rng.normal(1, 0.018, 3)
    grain = cv2.resize(plaster[..., 1], size[::-1]).astype(np.float32)
    texture = 1 + (grain - grain.mean()) / 255 * rng.uniform(0, 0.7) + noise(rng, size, (3, 3), 5) * 0.008
    for _ in range(rng.integers(1, 4)):
        face = np.dstack([texture[..., None] * paint * rng.uniform(0.88, 1.04), np.full(size, 255)])
        face = face.clip(0, 255).astype(np.uint8)
        _add_fittings(rng, face)
        left, right = (rng.uniform(0, 1) + np.array([-1, 1]) * rng.uniform(0.15, 0.6)) * width
        top = rng.uniform(-0.2, 0.5) * height + rng.normal(0, 0.07 * height, 2)
        corners = [(left, 2 * height), (left, top[0]), (right, top[1]), (right, 2 * height)]
        source = np.float32([(0, height), (0, 0), (width, 0), (width, height)])
        matrix = cv2.getPerspectiveTransform(source, np.float32(corners))
        block = cv2.warpPerspective(face, matrix, size[::-1], flags=cv2.INTER_NEAREST)
        rgba = np.where(block[..., 3:] > 0, block, rgba)
    rgba[rgba[..., 3] == 0, :3] = paint.clip(0, 255)
    return cv2.resize(rgba, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)


def _add_fittings(rng: Generator, face: np.ndarray) -> None:
    """Draw a shaded side, ledges, pipes and windows onto a wall. Its upper half is what shows."""
    height, width = face.shape[:2]

    def shade(window: tuple[slice, slice], gain: float | np.ndarray) -> None:
        face[(*window, slice(3))] = (face[(*window, slice(3))] * gain).clip(0, 255)

    if rng.random() < 0.5:
        shade(np.s_[:, : int(width * rng.uniform(0.1, 0.5))], np.array([0.94, 0.97, 1]) * rng.uniform(0.7, 1))
    for row in [0, *rng.integers(height // 2, size=3)]:
        if rng.random() < 0.4:
            shade(np.s_[row : row + rng.integers(1, 5), :], rng.uniform(0.5, 0.95))
    for column in rng.integers(width, size=rng.integers(3)):
        shade(np.s_[:, column : column + rng.integers(1, 4)], rng.uniform(0.6, 0.95))
    tall, wide = int(height * rng.uniform(0.02, 0.07)), int(width * rng.uniform(0.06, 0.25))
    for _ in range(rng.integers(6)):
        y, x = rng.integers(10, height // 2), rng.integers(width - wide)
        shade(np.s_[y - 2 : y + tall + 2, max(x - 4, 0) : x + wide + 4], rng.uniform(0.75, 1.05))
        shade(np.s_[y : y + tall, x : x + wide], rng.uniform(0.1, 0.5) * rng.normal(1, 0.08, 3))
        shade(np.s_[y : y + tall, x + wide // 2 : x + wide // 2 + 3], 3)


def parasol(rng: Generator, size: Size) -> np.ndarray:
    """A canopy on a pole, with a shade for each panel, RGBA."""
    height, width = size = 2 * size[0], 2 * size[1]
    rgba = np.zeros((*size, 4), np.uint8)
    colour = paint_colour(rng) if rng.random() < 0.6 else np.array([0.3, 0.6, 1]) * rng.uniform(150, 255)
    rgba[..., :3] = colour
    centre = np.array([rng.uniform(0.1, 0.9) * width, rng.uniform(0, 0.35) * height])
    radii = rng.uniform(0.2, 0.7) * width * np.array([1, rng.uniform(0.15, 0.5)])
    tip = centre - (0, radii[1] * rng.uniform(0.4, 1.5))
    angles = np.linspace(0, 2 * np.pi, 9) + rng.random()
    rim = centre + radii * np.stack([np.cos(angles), np.sin(angles)], 1)
    cv2.line(rgba, np.int32(tip).tolist(), (int(centre[0]), height), (70, 65, 60, 255), 5)
    for first, second in pairwise(rim):
        panel = np.int32([tip, first, second])
        cv2.fillPoly(rgba, [panel], (*(colour * rng.uniform(0.85, 1.05)), 255))
        cv2.polylines(rgba, [panel], True, (*(colour * rng.uniform(0.6, 0.95)), 255), 2)
    return cv2.resize(rgba, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)


def add_rainbow(rng: Generator, rgb: np.ndarray) -> np.ndarray:
    """Draw a rainbow in place, and return where it is, 0..1."""
    height, width = size = rgb.shape[:2]
    radius, angle = width * rng.uniform(0.3, 1.5), rng.uniform(-1.3, 1.3)
    through = rng.uniform(0.1, 0.9) * width, rng.uniform(0.05, 0.45) * height
    y, x = np.indices(size, np.float32)
    across = np.hypot(x - through[0] + radius * np.sin(angle), y - through[1] - radius * np.cos(angle))
    place = (across - radius) / (width * rng.uniform(0.03, 0.11)) + 0.5
    stops = np.linspace(0, 1, len(_SPECTRUM))
    light = np.dstack([np.interp(place, stops, channel) for channel in _SPECTRUM.T])
    white = rng.uniform(0, 0.6)
    light = light * (1 - white) + white * light.max(2, keepdims=True)
    glow = np.exp(np.minimum(place, 1) / rng.uniform(1, 5)) * (1 - place).clip(0, 1) * rng.uniform(0, 0.3)
    fading = (1 + noise(rng, size, (2, 2)) * rng.uniform(0, 0.5)).clip(0, 1.3)
    light = (light + glow[..., None]) * fading[..., None] * rng.uniform(0.3, 0.7) ** 2
    rgb[:] = (rgb + light * (300 - 0.7 * rgb)).clip(0, 255)
    return np.float32((abs(place - 0.5) < 0.55) & (fading > 0.25))


def add_smoke(rng: Generator, rgb: np.ndarray, source: tuple[float, float]) -> np.ndarray:
    """Draw a plume in place that rises from a column and row, and return its opacity."""
    size = rgb.shape[:2]
    relief, body = np.zeros((2, *size), np.float32)
    position, angle, radius = np.array(source, float), rng.normal(0, 0.5), rng.uniform(1.5, 7)
    bend, growth = rng.normal(0, 0.03), rng.uniform(0.15, 0.8)
    for _ in range(rng.integers(25, 70)):
        angle += bend + rng.normal(0, 0.08)
        position += 3 * np.array([np.sin(angle), -np.cos(angle)])
        radius += growth
        for _ in range(3):
            centre = np.int32(position + rng.normal(0, radius * 0.4, 2)).tolist()
            cv2.circle(body, centre, int(radius * rng.uniform(0.3, 0.6)) + 1, 1, -1)
            cv2.circle(relief, centre, int(radius * rng.uniform(0.2, 0.5)) + 1, rng.normal(), -1)
    y, x = np.indices(size, np.float32)
    swirl = [axis + 2.5 * noise(rng, size, (14, 16), 3) for axis in (x, y)]
    softness = rng.uniform(1, 2.3) ** 2
    body, relief = (cv2.remap(one, *swirl, cv2.INTER_LINEAR) for one in (body, relief))
    thinning = np.exp(-np.hypot(x - source[0], y - source[1]) / rng.uniform(120, 700))
    opacity = (cv2.GaussianBlur(body, (0, 0), softness) * thinning * rng.uniform(0.8, 1.5)).clip(0, 1)
    relief = cv2.GaussianBlur(relief, (0, 0), 1 + softness / 2) + 0.5 * noise(rng, size, (20, 22), 3)
    greys = np.array([1.04, 1, 0.96]) ** rng.uniform(-1, 3) * rng.choice([30, 55, 85, 130, 200])
    colour = _vivid_colour(rng) if rng.random() < 0.2 else greys
    smoke = colour * (1 + rng.uniform(0.05, 0.2) * relief[..., None])
    rgb[:] = (rgb + opacity[..., None] * (smoke - rgb)).clip(0, 255)
    return opacity


def add_fireworks(rng: Generator, rgb: np.ndarray) -> np.ndarray:
    """Draw bursts of sparks in place, and return where they are."""
    height, width = 2 * rgb.shape[0], 2 * rgb.shape[1]
    sparks = np.zeros((height, width, 3), np.uint8)
    for _ in range(rng.integers(1, 4)):
        centre = np.array([rng.uniform(0.1, 0.9) * width, rng.uniform(0.1, 0.4) * height])
        radius, droop = rng.uniform(0.07, 0.3) * width, rng.uniform(0, 0.35)
        colour = _vivid_colour(rng) * 0.6 + 100
        times = np.linspace(rng.uniform(0.1, 0.95), 1, 6)[:, None]
        for direction in rng.normal(size=(rng.integers(40, 200), 3)):
            path = times * direction[:2] / np.linalg.norm(direction) + times**2 * (0, droop)
            shade = (colour * rng.uniform(0.5, 1.2)).tolist()
            cv2.polylines(sparks, [np.int32(centre + radius * path)], False, shade, int(rng.integers(1, 3)))
    light = cv2.resize(sparks, rgb.shape[1::-1], interpolation=cv2.INTER_AREA).astype(np.float32)
    glow = cv2.GaussianBlur(light, (0, 0), 6)
    rgb[:] = (rgb + 1.3 * light + glow * rng.uniform(0.2, 1.2)).clip(0, 255)
    return np.float32(glow.max(2) > 4)


def add_kites(rng: Generator, rgb: np.ndarray) -> np.ndarray:
    """Draw kites and balloons in place, and return their opacity."""
    height, width = 2 * rgb.shape[0], 2 * rgb.shape[1]
    layer = np.zeros((height, width, 4), np.uint8)
    for _ in range(rng.integers(1, 5)):
        centre = np.array([rng.uniform(0.05, 0.95) * width, rng.uniform(0.05, 0.45) * height])
        radius, corners = rng.uniform(2.5, 7) ** 2, int(rng.choice([3, 4, 4, 12]))
        angles = np.linspace(0, 2 * np.pi, corners + 1) + rng.uniform(0, 7)
        rim = centre + radius * np.stack([np.cos(angles), np.sin(angles)], 1) * rng.uniform(0.5, 1.2, 2)
        colours = [_vivid_colour(rng) if rng.random() < 0.7 else paint_colour(rng) for _ in range(3)]
        for index in range(corners):
            panel = np.int32([centre, rim[index], rim[index + 1]])
            cv2.fillPoly(layer, [panel], (*colours[index % rng.integers(1, 4)], 255))
        if rng.random() < 0.6:
            steps = rng.normal((0, 0.15), 0.15) + rng.normal(0, 0.1, (20, 2))
            tail = np.int32(rim[0] + radius * steps.cumsum(0))
            cv2.polylines(layer, [tail], False, (*colours[0], 255), int(rng.integers(1, 5)))
    small = cv2.resize(layer, rgb.shape[1::-1], interpolation=cv2.INTER_AREA)
    premultiplied = cv2.GaussianBlur(small.astype(np.float32), (0, 0), rng.uniform(0.3, 1))
    opacity = premultiplied[..., 3] / 255
    rgb[:] = (rgb * (1 - opacity[..., None]) + premultiplied[..., :3]).clip(0, 255)
    return opacity


def _vivid_colour(rng: Generator) -> np.ndarray:
    return 255 * np.array(colorsys.hsv_to_rgb(rng.random(), rng.uniform(0.5, 1), rng.uniform(0.6, 1)))

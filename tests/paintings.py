"""Synthetic scenes and faces, and simple filters that stand in for painted keyframes."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np

from scenivid.pixels import Bitmap


def scene(seed: int, width: int = 260, height: int = 140) -> Bitmap:
    """Ellipses of many colours."""
    rng, image = np.random.default_rng(seed), np.zeros((height, width, 3), np.uint8)
    image[:] = rng.integers(40, 200, 3)
    for _ in range(60):
        centre, axes = rng.integers(0, (width, height)), rng.integers(5, 24, 2)
        colour = [int(part) for part in rng.integers(0, 255, 3)]
        cv2.ellipse(
            image, centre.tolist(), axes.tolist(), int(rng.integers(180)), 0, 360, colour, -1, cv2.LINE_AA
        )
    return image


def repainted(image: Bitmap) -> Bitmap:
    """Other colours, flatter, and lighter."""
    flat = cv2.bilateralFilter(np.ascontiguousarray(image), 7, 30, 3)
    return (60 + 0.7 * flat[..., [1, 2, 0]]).astype(np.uint8)


def panned(folder: Path, *seeds: int, frames: int = 8) -> Path:
    """Write an image sequence in which a camera pans over each scene."""
    folder.mkdir()
    for number, seed in enumerate(seeds):
        wide = scene(seed)
        for step in range(frames):
            name = folder / f"{number * frames + step:03d}.png"
            cv2.imwrite(str(name), wide[:128, 4 * step : 4 * step + 192, ::-1])
    return folder


EYES, MOUTH = np.s_[44:60, 54:110], np.s_[74:96, 66:98]


def face(shut=False, talks=False, right=0, skin=(224, 180, 150), behind=None):
    """A head of 160 x 120 pixels before a plain wall, or before an image."""
    image = np.full((120, 160, 3), (120, 150, 170), np.uint8) if behind is None else behind[:120, :160].copy()

    def oval(centre, axes, colour, thickness=-1, end=360):
        cv2.ellipse(image, (centre[0] + right, centre[1]), axes, 0, 0, end, colour, thickness, cv2.LINE_AA)

    oval((80, 58), (38, 50), (40, 28, 24))
    oval((80, 62), (32, 42), skin)
    for column in (66, 94):
        if shut:
            oval((column, 52), (8, 3), (20, 14, 12), 1, 180)
        else:
            oval((column, 52), (8, 5), (235, 235, 230))
            oval((column, 52), (3, 4), (30, 20, 20))
    oval((80, 68), (5, 3), (20, 14, 12), 1, 180)
    oval((80, 84), *(((8, 8), (25, 10, 10)) if talks else ((11, 2), (170, 70, 70))))
    return image


def inked(image):
    """Other colours, with dark lines on the dark side of edges."""
    grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    line = cv2.GaussianBlur(grey, (0, 0), 1) - cv2.GaussianBlur(grey, (0, 0), 1.6)
    return ((50 + 0.8 * image[..., [1, 2, 0]]) * np.clip(1 + line / 6, 0.1, 1)[..., None]).astype(np.uint8)


def sequence(frames, folder, first=0):
    """Frames as a folder of numbered images."""
    for number, frame in enumerate(frames, first):
        save(frame, folder / f"{number:06d}.png")
    return folder


def save(image: Bitmap, path: Path) -> Path:
    path.parent.mkdir(exist_ok=True)
    cv2.imwrite(str(path), image[..., ::-1])
    return path

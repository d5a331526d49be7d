"""The label numbers of the prepared data, its validation split, and reading and writing it."""

from __future__ import annotations

import re
import zlib
from pathlib import Path

import cv2
import numpy as np

BACKGROUND, SKIN, HAIR, FACIAL_HAIR, CLOTHES, HAT, GLASSES = range(7)

# The `unions` of train/recipes/people.toml.
PERSON = 7
SKIN_OR_FACIAL_HAIR = 8
SKIN_OR_GLASSES = 9

UNKNOWN = 255

STREET_NUMBERS = np.full(59, CLOTHES, np.uint8)
"""For each number of Clothing Co-Parsing."""
STREET_NUMBERS[[0, 19, 41, 20, 17, 47]] = BACKGROUND, HAIR, SKIN, HAT, GLASSES, GLASSES


def is_held_out(name: str) -> bool:
    """Whether an image is never trained on: a tenth of the people, and a third of the things."""
    if name.startswith("things-"):
        return zlib.crc32(re.sub(r"-\d+$", "", name).encode()) % 3 == 0
    return zlib.crc32(name.encode()) % 10 == 0


def read_rgb(path: Path) -> np.ndarray:
    """An image as uint8 RGB."""
    return np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))


def read_label(image: Path) -> np.ndarray:
    """The class numbers that lie beside an image."""
    return np.asarray(cv2.imread(str(image.with_suffix(".png")), cv2.IMREAD_GRAYSCALE))


def target_of(out: Path, group: str, name: str) -> Path:
    """Where an image is written: OUT/GROUP, or OUT/held-out/GROUP."""
    folder = out / "held-out" / group if is_held_out(name) else out / group
    folder.mkdir(parents=True, exist_ok=True)
    return folder / f"{name}.jpg"


def write(target: Path, rgb: np.ndarray, label: np.ndarray) -> None:
    """Write a label and then its image, whose presence marks the pair as done."""
    cv2.imwrite(str(target.with_suffix(".png")), label)
    cv2.imwrite(str(target), rgb[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 96])

"""DINOv2's features of the views, which are computed once."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import cv2
import numpy as np
from scene.compiled import CompiledScene

from scenivid.machine.atomic import atomic_write
from scenivid.perception.scene_encoder import load_encoder
from scenivid.perception.scene_layers import PATCH, encode

SIZE = 16 * PATCH, 18 * PATCH
"""The height and width of a view."""


@cache
def _encoder() -> CompiledScene:
    return CompiledScene(encode, load_encoder(download=True), allow_bf16=True)


def to_view(image: np.ndarray) -> np.ndarray:
    """Squeeze a whole photograph, or its label, into `SIZE`."""
    return cv2.resize(image, SIZE[::-1], interpolation=cv2.INTER_AREA)


def store_features(rgb: np.ndarray, path: Path) -> None:
    """Write the float16 features of a uint8 view, [rows, columns, C]."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_write(path) as part, part.open("wb") as file:
        np.save(file, np.ascontiguousarray(_encoder()(rgb / np.float32(255)).transpose(1, 2, 0), np.float16))

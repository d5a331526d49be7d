"""The model-labelled heads that the CSV files in this folder list, and their crops."""

from __future__ import annotations

import csv
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Literal

import av
import cv2
import numpy as np

from scenivid.errors import DataError
from scenivid.imaging.geometry import Array, View, warp_affine
from scenivid.perception.faces.colours import CROP_UNITS, Hair

Split = Literal["training", "calibration", "test", "repeat"]
TONE_GROUPS = {"1 to 3": range(1, 4), "4 to 6": range(4, 7), "7 to 10": range(7, 11)}
"""The usual division of Monk's scale into light, medium and dark."""
GAMMA = 2.2
"""Approximates sRGB's transfer function, so that a factor on linear light is a factor on sRGB too."""
_BOX_UNITS = 2.9  # the mean height of YuNet's boxes, in head units


@dataclass(frozen=True)
class LabelledHead:
    """One row of a list."""

    file: str
    """An image or a video, relative to the data folder."""
    frame: int
    box: tuple[int, ...]
    """Left, top, right and bottom of YuNet's detection, in pixels."""
    tone: int
    """The skin in good light on Monk's scale, from 1 (lightest) to 10."""
    hair: Hair

    @property
    def is_synthetic(self) -> bool:
        return self.file.startswith(("people/heads/", "people/portraits/"))

    def crop(self, data: Path, pixels: int, units: float = CROP_UNITS) -> Array:
        """A square of `units` head units around the face, float32 RGB in 0..1, [pixels, pixels, 3].

        Raises:
            DataError: the file is missing or unreadable.
        """
        left, top, right, bottom = self.box
        centre = np.array([left + right - 1, top + bottom - 1]) / 2
        view = View.square(centre, units * (bottom - top) / _BOX_UNITS, pixels)
        image = _read_frame(data / self.file, self.frame)
        # Sampling on a finer grid and averaging avoids aliasing.
        fine = View.square(centre, view.scale * pixels, pixels * int(np.ceil(view.scale)))
        sampled = warp_affine(image, fine.matrix, fine.size)
        return np.asarray(cv2.resize(sampled, view.size, interpolation=cv2.INTER_AREA) / np.float32(255))


def read_heads(split: Split) -> list[LabelledHead]:
    """The heads of one list. `repeat` has second labels for some heads of the other three."""
    with Path(__file__).with_name(f"{split}.csv").open(newline="", encoding="utf-8") as file:
        return [
            LabelledHead(
                row["file"],
                int(row["frame"]),
                tuple(int(row[edge]) for edge in ("left", "top", "right", "bottom")),
                int(row["tone"]),
                Hair(row["hair"]),
            )
            for row in csv.DictReader(file)
        ]


def relight(crop: Array, gains: Array | tuple[float, ...]) -> Array:
    """Multiply linear light by a gain for each channel, then clip and quantize as an 8-bit camera does."""
    lit = crop * np.power(gains, 1 / GAMMA, dtype=np.float32)
    return np.asarray(np.rint(lit.clip(0, 1) * 255) / np.float32(255))


def _read_frame(path: Path, number: int) -> Array:
    try:
        with av.open(str(path)) as file:
            return next(islice(file.decode(video=0), number, None)).to_ndarray(format="rgb24")
    except (OSError, av.FFmpegError, StopIteration) as exc:
        raise DataError(
            f"Can't read {path}: give the data folder that scenivid/weights/person_colours.md describes"
        ) from exc

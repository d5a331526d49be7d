"""The photographs, model-labelled by the sky segmenter."""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
from people.labels import read_rgb

from scenivid.perception.sky import SkySegmenter
from sky.corrections import EVERYDAY, Corrections, is_held_out
from sky.dataset import read_marks
from sky.prepare import licensed_files, save_photo
from sky.sources import PHOTOS

_PACKAGES = ("endless-sky-data", "gcompris-qt-data", "scratch", "tuxpaint-data", "mate-backgrounds")
_BOXED = "boxed-"
_FOLDERS = {EVERYDAY: "everyday/*.jpg", _BOXED: "boxed/coco-*.jpg"}
Box = tuple[str, float, float, float, float]
"""COCO's class of an object, and its left, top, right and bottom as fractions of the image."""
_segmenter = cache(SkySegmenter)


@dataclass(frozen=True)
class Photograph:
    """A file, and the folder of the run in which its segmentation is kept."""

    name: str
    path: Path
    out: Path
    is_marked_skyless: bool
    boxes: list[Box]

    @property
    def is_held_out(self) -> bool:
        return is_held_out(self.name)

    def read(self) -> np.ndarray:
        """uint8 RGB."""
        return read_rgb(self.path)

    def segment(self) -> np.ndarray:
        """The segmenter's probabilities of sky and of water, [h, w, 2]."""
        stored = self.out / "segmented" / f"{self.name}.npy"
        if not stored.exists():
            found = _segmenter()(self.read() / np.float32(255))
            stored.parent.mkdir(exist_ok=True)
            np.save(stored, cv2.convertScaleAbs(np.dstack([found.sky, found.water]), alpha=255))
        return np.load(stored) / np.float32(255)

    def read_labelled(self) -> np.ndarray:
        """uint8 RGBA. Alpha is the segmenter's corrected opinion, and is 0 in the sky."""
        rgb, sky = self.read(), self.segment()[..., 0].copy()
        for corrections in _corrections():
            sky *= not corrections.has_no_sky(self.name)
            sky[round(len(sky) * corrections.ground_below.get(self.name, 1)) :] = 0
            sky[: round(len(sky) * corrections.sky_above.get(self.name, 0))] = 1
        sky *= not self.is_marked_skyless
        return np.dstack([rgb, cv2.convertScaleAbs(1 - cv2.resize(sky, rgb.shape[1::-1]), alpha=255)])


@cache
def _corrections() -> tuple[Corrections, Corrections]:
    return Corrections.read(), Corrections.read(Path(__file__).with_name("corrections.toml"))


def list_photographs(data: Path, out: Path) -> list[Photograph]:
    """The usable photographs of DATA and of Debian's packages, which are downloaded at the first call."""
    photos = out / "photos"
    if not photos.exists():
        partial = out / "photos.partial"
        for folder in (partial, out / "debs", out / "unpacked"):
            folder.mkdir(parents=True, exist_ok=True)
        for source in PHOTOS:
            if source.package in _PACKAGES:
                for path, row in licensed_files(source, out):
                    save_photo(path, partial / row.name)
        partial.rename(photos)
    paths = {path.stem: path for path in sorted(photos.glob("*.jpg"))}
    for prefix, pattern in _FOLDERS.items():
        paths |= {prefix + path.stem: path for path in sorted(data.glob(pattern))}
    marks = read_marks(data / "everyday")
    boxes = json.loads((data / "boxed" / "boxes.json").read_text("utf-8"))
    return [
        Photograph(name, path, out, marks.get(name) is False, boxes.get(name.removeprefix(_BOXED), []))
        for name, path in paths.items()
        if not any(corrections.is_unusable(name) for corrections in _corrections())
    ]

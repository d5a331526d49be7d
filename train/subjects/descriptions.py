"""Turn what FACES says about a whole head into labels of pixels. Lists of integers are mesh points."""

from __future__ import annotations

import csv
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import numpy as np

from subjects.faces import FoundFace, hull, polygon
from subjects.labels import Label, grow

_MOUSTACHE = [186, 92, 165, 167, 164, 393, 391, 322, 410, 409, 270, 269, 267, 0, 37, 39, 40, 185]
_CHIN = [170, 32, 199, 262, 395, 400, 152, 176]
_JAW = [215, 192, 210, 199, 430, 416, 435, 397, 365, 379, 400, 152, 176, 150, 136, 172]
_HAIRY = {"moustache": [_MOUSTACHE], "goatee": [_MOUSTACHE, _CHIN], "full": [_MOUSTACHE, _JAW]}
"""Where each cut certainly has hair."""
_LOWER_FACE = [234, 147, 206, 2, 426, 376, 454, 288, 365, 152, 136, 58]
"""Where any cut may have hair."""
_LENSES = [[189, 222, 224, 124, 31, 229, 231, 244], [413, 442, 444, 353, 261, 449, 451, 464]]
"""What even small lenses cover."""
_MARGIN = 0.13
"""How far a rim or a beard may reach beyond those, in sizes of the face."""
_CROWN = 0.5
"""The height above the eyes from which headwear covers all hair, in the same unit."""
_LIKELY = 0.6
"""The teacher's probability from which a description decides a pixel."""


@dataclass(frozen=True)
class Description:
    """The central person of a photograph; model-labelled."""

    facial_hair: str
    """none, stubble, moustache, goatee or full."""
    glasses: str
    """none, clear or dark."""
    headwear: bool
    view: str
    """front, turned or profile."""

    @property
    def has_beard(self) -> bool:
        """A moustache counts, and stubble doesn't."""
        return self.facial_hair in _HAIRY


@cache
def read_descriptions(folder: Path) -> dict[str, Description]:
    """The rows of the folder's labels.csv, by the name of the image without its suffix."""
    with (folder / "labels.csv").open(encoding="utf-8", newline="") as file:
        return {
            Path(row["file"]).stem: Description(
                row["facial_hair"], row["glasses"], row["headwear"] == "1", row["view"]
            )
            for row in csv.DictReader(file)
        }


def rule_out(parts: np.ndarray, description: Description, skin: Label = Label.SKIN) -> np.ndarray:
    """Move the probability of what the person lacks to what it was mistaken for, [H, W, classes]."""
    parts = parts.copy()
    for is_absent, wrong, right in (
        (description.facial_hair == "none", Label.FACIAL_HAIR, skin),
        (description.glasses == "none", Label.GLASSES, skin),
        (description.glasses == "none", Label.EYE_BEHIND_LENS, Label.OPEN_EYE),
        (description.glasses == "dark", Label.EYE_BEHIND_LENS, Label.GLASSES),
        (not description.headwear, Label.HAT, Label.HAIR),
    ):
        if is_absent and wrong < parts.shape[2]:
            parts[..., right] += parts[..., wrong]
            parts[..., wrong] = 0
    return parts


def apply_description(
    label: np.ndarray, parts: np.ndarray, face: FoundFace, description: Description
) -> None:
    """Label what the person wears where it must be, and leave open where it may be."""
    size = label.shape
    margin = _MARGIN * face.side
    rows = np.indices(size)[0]
    eyes_y = face.keypoints[:2, 1].mean()
    if description.headwear:
        label[np.isin(label, (Label.HAIR, Label.CLOTHES)) & (rows < eyes_y)] = Label.BODY
        covered = parts[..., [Label.HAIR, Label.CLOTHES, Label.HAT]].sum(2) > _LIKELY
        near = grow(hull(face.keypoints, size), face.side)
        label[covered & near & (rows < eyes_y - _CROWN * face.side)] = Label.HAT
    facial = parts[..., [Label.SKIN, Label.FACIAL_HAIR, Label.GLASSES]].sum(2) > _LIKELY
    has_whiskers = description.facial_hair != "none"
    if face.landmarks is None:
        if has_whiskers:
            label[(label == Label.SKIN) & (rows > face.keypoints[2, 1])] = Label.FACE_OR_COVER
        return
    points = face.landmarks.points[:, :2]
    label[facial & hull(points, size) & (label == Label.UNKNOWN)] = Label.FACE_OR_COVER
    if has_whiskers:
        lower = polygon(points[_LOWER_FACE], size) | grow(polygon(points[_JAW], size), margin)
        if description.facial_hair == "moustache":
            lower = grow(polygon(points[_MOUSTACHE], size), margin / 2)
        label[lower & (label == Label.SKIN)] = Label.FACE_OR_COVER
    for outline in _HAIRY.get(description.facial_hair, ()):
        label[facial & polygon(points[outline], size)] = Label.FACIAL_HAIR
    if description.glasses != "none":
        lenses = hull(points[_LENSES[0]], size) | hull(points[_LENSES[1]], size)
        label[grow(lenses, margin / 2) & (label == Label.SKIN)] = Label.FACE_OR_COVER
        label[facial & lenses] = Label.GLASSES

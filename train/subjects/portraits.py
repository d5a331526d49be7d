"""Sort the portraits by what is rare in them, and add copies with glasses, beards and shut eyes.

    PYTHONPATH=train python -m subjects.portraits data/subjects

Reads OUT/heads and OUT/faces. OUT/beards, OUT/headwear and OUT/profiles repeat their images, and OUT/glasses,
OUT/false-beards and OUT/blinks hold the changed copies.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator
from people.labels import read_label, read_rgb
from people.variants import with_glasses

from scenivid.perception.faces.face import Face
from scenivid.perception.faces.landmarks import with_mesh_eyes
from subjects.labels import EYE_LABELS, Label
from subjects.prepare import save

_MAX_YAW = 0.6
"""In radians. On a head that is turned further, the far lens would be drawn over the nose."""
_YAW_SPREAD = 0.08
"""By about this many radians, a beard's owner may be turned differently."""
_NOTICEABLE = 0.03
"""The area from which a beard or a hat counts, divided by that of the face."""
_AROUND_MOUTH = [2, 98, 327, 0, 61, 291, 152, 136, 365]
"""The mesh points by which a beard is fitted."""
_SKIN_SHOWS = 0.8
"""The power with which a beard follows the colour of the skin beneath it."""
_VISIBLE = 0.5
"""The mean change of log RGB from which a pasted beard is kept. A fainter one would pass for a shadow."""
_DARK_LENS = 0.7
"""The share of the light below which a drawn lens may hide the eye."""
_OPEN_ROWS = (-0.7, 0.05, 0.27, 0.95, 1.3)
_SHUT_ROWS = (-0.7, 0.62, 0.9, 0.92, 1.3)
"""Rows of an open eye's label, from 0 at its top to 1 at its bottom, and where the closing lid takes them."""


@dataclass(frozen=True, eq=False)
class Portrait:
    """A labelled image of one head."""

    rgb: np.ndarray
    label: np.ndarray
    face: Face | None

    @classmethod
    def read(cls, path: Path) -> Portrait:
        """Read an image with its labels and its mesh."""
        mesh = path.with_suffix(".npy")
        return cls(read_rgb(path), read_label(path), with_mesh_eyes(np.load(mesh)) if mesh.exists() else None)

    def has(self, part: Label) -> bool:
        """Whether a part is large enough to be no error of the labels."""
        return bool((self.label == part).sum() > _NOTICEABLE * (self.label == Label.FACE).sum())

    @property
    def skin(self) -> np.ndarray:
        """RGB of the face, never 0."""
        return np.asarray(np.median(self.rgb[self.label == Label.FACE], 0) + 1)


def add_glasses(rng: Generator, portrait: Portrait) -> tuple[np.ndarray, np.ndarray]:
    """Draw glasses, since few of the labelled ones have thin rims."""
    assert portrait.face
    rgb, label = with_glasses(rng, portrait.rgb, portrait.label, portrait.face)
    eyes = np.isin(portrait.label, EYE_LABELS) & (label == Label.GLASSES)
    is_clear = rgb[eyes].sum() > _DARK_LENS * portrait.rgb[eyes].sum()
    label[eyes] = Label.EYE_BEHIND_LENS if is_clear else Label.GLASSES
    return rgb, label


def add_beard(portrait: Portrait, owner: Portrait) -> tuple[np.ndarray, np.ndarray]:
    """Paste another person's facial hair, so that every skin tone occurs with it and without it."""
    assert portrait.face and owner.face
    old, new = (face.points[_AROUND_MOUTH, :2] for face in (owner.face, portrait.face))
    matrix = np.linalg.lstsq(np.column_stack([old, np.ones(len(old))]), new, rcond=None)[0].T
    size = portrait.label.shape[::-1]
    beard = cv2.warpAffine(owner.rgb, matrix, size) * (portrait.skin / owner.skin) ** _SKIN_SHOWS
    alpha = cv2.warpAffine((owner.label == Label.FACIAL_HAIR).astype(np.float32), matrix, size)
    alpha = cv2.GaussianBlur(alpha * (portrait.label != Label.MOUTH), (0, 0), 0.04 * portrait.face.unit)
    rgb = portrait.rgb + (1.3 * alpha[..., None]).clip(0, 1) * (beard - portrait.rgb)
    return rgb.clip(0, 255).astype(np.uint8), np.where(
        alpha > 0.5, np.uint8(Label.FACIAL_HAIR), portrait.label
    )


def shut_eyes(portrait: Portrait) -> tuple[np.ndarray, np.ndarray]:
    """Pull the upper lids down over the eyes."""
    eyes = np.isin(portrait.label, EYE_LABELS)
    x, y = np.meshgrid(*(np.arange(side, dtype=np.float32) for side in eyes.shape[::-1]))
    shifts = np.zeros_like(y)
    count, blobs = cv2.connectedComponents(eyes.astype(np.uint8))
    for number in range(1, count):
        for column in np.flatnonzero((blobs == number).any(0)):
            rows = np.flatnonzero(blobs[:, column] == number)
            opened, shut = rows[0] - 0.5 + len(rows) * np.array([_OPEN_ROWS, _SHUT_ROWS])
            shifts[:, column] += np.interp(y[:, column], shut, opened - shut)
    label = np.where(eyes, np.uint8(Label.SHUT_EYE), portrait.label)
    return cv2.remap(portrait.rgb, x, y + cv2.blur(shifts, (3, 1)), cv2.INTER_LINEAR), label


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder completed by subjects.refine")
    out = parser.parse_args().out
    rng = np.random.default_rng(0)
    paths = [*sorted((out / "heads").glob("*.jpg")), *sorted((out / "faces").glob("*.jpg"))]
    portraits = {path.stem: one for path in paths if Label.FACE in (one := Portrait.read(path)).label}
    owners = {one: one.face.yaw for one in portraits.values() if one.face and one.has(Label.FACIAL_HAIR)}
    for index, (name, one) in enumerate(portraits.items()):
        is_turned = one.face is None or abs(one.face.yaw) > _MAX_YAW
        groups = {"beards": one.has(Label.FACIAL_HAIR), "headwear": one.has(Label.HAT), "profiles": is_turned}
        for group in filter(groups.get, groups):
            save(out / group, name, one.rgb, one.label)
        if Label.GLASSES not in one.label:
            if index % 2 and not is_turned and Label.SKIN in one.label:
                save(out / "glasses", name, *add_glasses(rng, one))
            elif Label.OPEN_EYE in one.label:
                save(out / "blinks", name, *shut_eyes(one))
        if one.face and Label.FACIAL_HAIR not in one.label:
            misfits = abs(np.array([*owners.values()]) - rng.normal(one.face.yaw, _YAW_SPREAD))
            rgb, label = add_beard(one, [*owners][misfits.argmin()])
            change = abs(np.log1p(rgb, dtype=float) - np.log1p(one.rgb, dtype=float))[
                label == Label.FACIAL_HAIR
            ]
            if change.sum() > _VISIBLE * change.size:
                save(out / "false-beards", name, rgb, label)


if __name__ == "__main__":
    main()

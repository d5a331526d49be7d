"""Measure the people parser on the images that were set aside from its training.

    PYTHONPATH=train python eval/people_parser.py data/subjects [--weights FILE]

The folder is filled by the scripts in train/subjects. Masks are computed as `--only` computes them for a
photograph, and classes from one call of the parser. Intersections and unions are summed over a set's images.
A pixel counts only if its label decides the question.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from people.labels import read_label, read_rgb
from subjects.labels import PERSON_LABELS, Label, allowed_classes

from scenivid.effects.masks.only import refine_mask
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.resampling import resize
from scenivid.perception import people_parser
from scenivid.pixels import Clip
from scenivid.stages.matte.stage import EstimateMatte

_PERSON = [one for one in PERSON_LABELS if one < Label.PERSON]
_MASKS = {"people": _PERSON, "subjects": [*_PERSON, Label.ANIMAL, Label.OBJECT]}
_HEAD_PARTS = {
    Label.FACE: [Label.OPEN_EYE, Label.SHUT_EYE, Label.BROW, Label.MOUTH],
    Label.SKIN: [],
    Label.HAIR: [],
    Label.HAT: [],
    Label.GLASSES: [Label.EYE_BEHIND_LENS],
    Label.FACIAL_HAIR: [],
}
"""With the features that count as each."""
_HEAD_SIDES = 96, 192
"""The sizes in pixels at which `--faces anime` shows a head to the parser."""


@dataclass
class Overlap:
    """Counts the pixels of one mask over many images."""

    classes: Sequence[int]
    labelled: int = 0
    found: int = 0
    both: int = 0

    def add(self, found: np.ndarray, label: np.ndarray) -> None:
        """Count a boolean mask against an image's label numbers."""
        allowed = allowed_classes()
        inside = ~np.take(np.delete(allowed, self.classes, axis=1).any(1), label)
        outside = ~np.take(allowed[:, self.classes].any(1), label)
        self.labelled += int(inside.sum())
        self.found += int((found & (inside | outside)).sum())
        self.both += int((found & inside).sum())

    def __str__(self) -> str:
        totals = self.labelled + self.found - self.both, self.found, self.labelled
        return "IoU {:.3f}, precision {:.3f}, recall {:.3f}".format(
            *(self.both / max(one, 1) for one in totals)
        )


def report_masks(folder: Path) -> None:
    """Print the accuracy of `--only people` and `--only subjects`."""
    overlaps = {name: Overlap(classes) for name, classes in _MASKS.items()}
    with_people = Overlap(_MASKS["people"])
    for rgb, label in _read_all(folder):
        clip = Clip(np.ascontiguousarray(rgb.transpose(2, 0, 1))[None], (Fraction(0),), (Fraction(1),))
        source = Canvas.of(clip)
        matte = EstimateMatte(source.size).step(clip, cut=True, motion=None)
        masks = {
            name: resize(refine_mask(getattr(matte, name), source), source.size) > 0.5 for name in _MASKS
        }
        for name, overlap in overlaps.items():
            overlap.add(masks[name], label)
        if np.isin(label, PERSON_LABELS).any():
            with_people.add(masks["people"], label)
    for name, overlap in {**overlaps, "people, in images with people": with_people}.items():
        if overlap.labelled:
            print(f"{folder.name}, --only {name}: {overlap}")


def report_heads(folder: Path, side: int) -> None:
    """Print the accuracy of each part in crops around faces."""
    overlaps = {part: Overlap([part, *features]) for part, features in _HEAD_PARTS.items()}
    for rgb, label in _read_all(folder):
        small = cv2.resize(rgb, (side, side), interpolation=cv2.INTER_AREA) / np.float32(255)
        found = np.argmax(
            [resize(plane, label.shape) for plane in people_parser.people_parser()(small)[: Label.OPEN_EYE]],
            0,
        )
        for part, overlap in overlaps.items():
            overlap.add(found == part, label)
    for part, overlap in overlaps.items():
        print(f"{folder.name} at {side} px, {part.name.lower()}: {overlap}")


def _read_all(folder: Path) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    if not (paths := sorted(folder.glob("*.jpg"))):
        raise SystemExit(f"{folder} has no images: run the scripts in train/subjects first")
    return ((read_rgb(path), read_label(path)) for path in paths)


def main() -> None:
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    arguments.add_argument("data", type=Path, help="folder filled by the scripts in train/subjects")
    arguments.add_argument("--weights", type=Path, default=people_parser.WEIGHTS, help="default: built-in")
    args = arguments.parse_args()
    people_parser.WEIGHTS = args.weights
    for name in ("everyday", "things", "street"):
        report_masks(args.data / "held-out" / name)
    for name in ("faces", "covered"):
        for side in _HEAD_SIDES:
            report_heads(args.data / "held-out" / name, side)


if __name__ == "__main__":
    main()

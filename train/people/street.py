"""Convert the Clothing Co-Parsing photographs, and label their passers-by.

    PYTHONPATH=train python -m people.street STREET data/people/street.json data/people

The data set labels only the main person. DETR's boxes (`people.bystanders`) mark the others as unknown, and
SAM 2.1 cuts out the large ones, many of whom are seen from behind or from the side. Writes OUT/street and
OUT/bystanders; images that are there are kept.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import cv2
import numpy as np

from people import labels
from people.labels import PERSON, STREET_NUMBERS, UNKNOWN, read_label, read_rgb, target_of, write
from people.teachers import cut_out

_SAM_SIDE = 384
_MIN_HEIGHT = 0.27
"""Fraction of the image's height from which a passer-by is cut out."""


def convert(numbers: np.ndarray) -> np.ndarray:
    """Our label numbers. The data set has no class for beards, so the lower face may be either."""
    label = STREET_NUMBERS[numbers]
    rows = np.flatnonzero(label.any(1))
    top, height = rows[0], rows[-1] - rows[0]
    lower_face = label[top + int(0.085 * height) : top + int(0.165 * height)]
    lower_face[lower_face == labels.SKIN] = labels.SKIN_OR_FACIAL_HAIR
    return label


def mark_bystanders(label: np.ndarray, found: list[list[float]]) -> list[np.ndarray]:
    """Mark the boxes of passers-by as unknown in `label`, and return those that are worth cutting out."""
    main_person = label > 0
    around = cv2.dilate(np.uint8(main_person), np.ones((5, 5), np.uint8)) > 0
    height = cv2.boundingRect(np.uint8(main_person))[3]
    large = []
    for *corners, score in found:
        left, top, right, bottom = box = np.int32(np.array(corners) * (label.shape[::-1] * 2))
        inside = np.s_[max(top - 8, 0) : bottom + 8, max(left - 8, 0) : right + 8]
        if main_person[inside].sum() > 0.8 * main_person.sum() and bottom - top > 0.85 * height:
            continue
        label[inside][~around[inside]] = UNKNOWN
        hidden = main_person[inside].mean() > 0.2
        if score > 0.9 and not hidden and bottom - top > _MIN_HEIGHT * len(label) and right - left > 45:
            large.append(box)
    return large


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("street", type=Path, help="folder of NAME.jpg and NAME.png")
    parser.add_argument("boxes", type=Path, help="file written by people.bystanders")
    parser.add_argument("out", type=Path)
    args = parser.parse_args()
    for name, found in json.loads(args.boxes.read_text("utf-8")).items():
        if (target := target_of(args.out, "street", name)).exists():
            continue
        path = args.street / f"{name}.jpg"
        rgb, label = read_rgb(path), convert(read_label(path))
        large = mark_bystanders(label, found)
        if large and not labels.is_held_out(name):
            _save_bystanders(rgb, label, np.array(large), target_of(args.out, "bystanders", name))
        write(target, rgb, label)


def _save_bystanders(rgb: np.ndarray, label: np.ndarray, boxes: np.ndarray, target: Path) -> None:
    """Write the rows of the image that hold the boxes, with those people labelled."""
    top, bottom = max(boxes[:, 1].min() - 30, 0), boxes[:, 3].max() + 30
    rgb, label = rgb[top:bottom], label[top:bottom].copy()
    fractions = (boxes - [0, top, 0, top]) / (label.shape[::-1] * 2)
    for small, score in zip(*cut_out(rgb, fractions, _SAM_SIDE), strict=True):
        logits = cv2.resize(small, label.shape[::-1], interpolation=cv2.INTER_CUBIC)
        if score > 0.75:
            label[(label == UNKNOWN) & (logits > 0)] = PERSON
    # The ring around a cutout is mostly background, and without it the network would learn no border.
    near = cv2.dilate(np.uint8(label == PERSON), np.ones((13, 13), np.uint8)) > 0
    label[near & (label == UNKNOWN)] = labels.BACKGROUND
    if near.any():
        write(target, rgb, label)


if __name__ == "__main__":
    main()

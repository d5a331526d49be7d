"""Find and cut out the people, animals and objects in photographs, with DETR and SAM 2.1.

    PYTHONPATH=train python -m subjects.instances EVERYDAY data/subjects/instances
    PYTHONPATH=train python -m subjects.instances THINGS data/subjects/instances --main-object

Writes OUT/NAME.npz, which `subjects.prepare` turns into labels. Files that are there are kept.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict, dataclass
from pathlib import Path

import numpy as np
from people.labels import read_rgb
from people.teachers import COCO_PERSON, cut_out, detect

KINDS = {
    "person": [COCO_PERSON],
    "animal": [*range(16, 26)],
    "ridden": [2, 4, 35, 36, 41, 42],  # bicycle, motorcycle, skis and boards
    "held": [27, 28, *range(31, 35), *range(37, 41), *range(43, 62), 73, 75, 77, 84, *range(86, 91)],
}
"""COCO's class numbers of each kind. Held things are bags, sports gear, tableware, food, devices and toys."""
_FURNITURE = [15, 62, 63, 65, 67]
"""COCO's bench, chair, couch, bed and table, on which a main object may stand."""
_POSSIBLE = 0.3
"""Probability from which a box is stored."""
_LIKELY = 0.7
"""Probability from which a box is cut out."""
_MAX_CUTOUTS = 20
"""Number of boxes that are cut out of one image, largest first. It limits the time that a crowd takes."""
_SIDE = 448
"""Both models' input size in pixels. Their native sizes would take five times as long."""
_SMALL_SIDE = 352
"""The same for images that are smaller than that."""


@dataclass(frozen=True, eq=False)
class Instances:
    """What was found in one photograph."""

    boxes: np.ndarray
    """Left, top, right and bottom as fractions of the image, [n, 4]."""
    kinds: np.ndarray
    """A key of `KINDS`, or "main" for the object that the photograph is of, [n]."""
    scores: np.ndarray
    """DETR's probability, [n]."""
    logits: np.ndarray
    """SAM's masks at a low resolution, [n, h, w]."""
    qualities: np.ndarray
    """SAM's estimate of each mask's IoU, or 0 if the box wasn't cut out, [n]."""


def find_instances(rgb: np.ndarray, main_object: bool) -> Instances:
    """Detect, and cut out people, animals and the objects whose boxes touch a person's."""
    side = _SIDE if max(rgb.shape) > _SIDE else _SMALL_SIDE
    height, width = rgb.shape[:2]
    scale = side / np.sqrt(height * width)
    boxes, probabilities = detect(rgb, (32 * round(height * scale / 32), 32 * round(width * scale / 32)))
    by_kind = np.array([probabilities[:, numbers].sum(1) for numbers in KINDS.values()])
    kinds = np.array([*KINDS])[by_kind.argmax(0)]
    scores = by_kind.max(0)
    if main_object:
        main = _main_object(boxes, probabilities)
        kinds[main] = "main"
        scores[main] = 1
    kept = [index for index in np.argsort(-_areas(boxes)) if scores[index] > _POSSIBLE]
    boxes, kinds, scores = boxes[kept], kinds[kept], scores[kept]

    people = boxes[(kinds == "person") & (scores > _LIKELY)]
    touches = (boxes[:, None, :2] < people[:, 2:]) & (boxes[:, None, 2:] > people[:, :2])
    wanted = np.isin(kinds, ("person", "animal", "main")) | touches.all(2).any(1)
    chosen = np.flatnonzero(wanted & (scores > _LIKELY))[:_MAX_CUTOUTS]
    logits = np.zeros((len(boxes), side // 4, side // 4), np.float16)
    qualities = np.zeros(len(boxes))
    if len(chosen):
        logits[chosen], qualities[chosen] = cut_out(rgb, boxes[chosen], side)
    return Instances(boxes, kinds, scores, logits, qualities)


def _main_object(boxes: np.ndarray, probabilities: np.ndarray) -> int:
    """The index of the box that is most certain, central and large, without spanning the image."""
    certainty = probabilities.sum(1) - probabilities[:, _FURNITURE].sum(1) - probabilities[:, COCO_PERSON] / 2
    off_centre = np.linalg.norm((boxes[:, :2] + boxes[:, 2:]) / 2 - 0.5, axis=1)
    spans_image = boxes[:, 2] - boxes[:, 0] > 0.97
    prominence = np.sqrt(_areas(boxes)) * np.exp(-8 * off_centre**2) * np.where(spans_image, 0.2, 1)
    return int((certainty * prominence).argmax())


def _areas(boxes: np.ndarray) -> np.ndarray:
    return np.asarray((boxes[:, 2:] - boxes[:, :2]).prod(1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path)
    parser.add_argument("--main-object", action="store_true", help="each image shows one object or pet")
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    for path in sorted(args.images.glob("*.jpg")):
        if not (target := args.out / f"{path.stem}.npz").exists():
            np.savez_compressed(target, **asdict(find_instances(read_rgb(path), args.main_object)))


if __name__ == "__main__":
    main()

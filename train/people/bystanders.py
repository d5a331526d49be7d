"""Find the people whom a data set's labels leave out, with DETR.

    PYTHONPATH=train python -m people.bystanders STREET data/people/street.json --size 384 256

Writes {name: [[left, top, right, bottom, score], ...]}, with the corners as fractions of the image.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import numpy as np

from people.labels import read_rgb
from people.teachers import COCO_PERSON, detect

_MIN_SCORE = 0.4
"""Probability from which a box may hold a person, and so can't be labelled as background."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path, help="JSON file to write")
    parser.add_argument("--size", type=int, nargs=2, required=True, help="DETR's input height and width")
    args = parser.parse_args()
    boxes = {}
    for path in sorted(args.images.glob("*.jpg")):
        corners, probabilities = detect(read_rgb(path), tuple(args.size))
        scores = probabilities[:, COCO_PERSON]
        rows = np.column_stack([corners, scores])
        boxes[path.stem] = rows[scores > _MIN_SCORE].astype(float).round(4).tolist()
    args.out.parent.mkdir(parents=True, exist_ok=True)
    args.out.write_text(json.dumps(boxes), "utf-8")


if __name__ == "__main__":
    main()

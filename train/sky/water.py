"""Label water with SAM 2.1, from the boxes in `corrections.toml` (`pip install transformers`).

    PYTHONPATH=train python -m sky.water data/sky/photos data/sky/teacher

Writes NAME.water.png next to the teacher's labels. Labels that exist are kept.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
from people.labels import read_rgb
from people.street import cut_out

from sky.corrections import Corrections


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path, help="folder for the labels")
    args = parser.parse_args()
    for name, box in Corrections.read().water.items():
        if not (target := args.out / f"{name}.water.png").exists():
            rgb = read_rgb(args.images / f"{name}.jpg")
            [(logits, _)] = cut_out(rgb, np.array([box]) / 100 * (rgb.shape[1::-1] * 2))
            cv2.imwrite(str(target), np.uint8(logits > 0) * 255)


if __name__ == "__main__":
    main()

"""Label the images without people, and the cutouts of people in motion, that `sky.prepare` has collected.

    PYTHONPATH=train python -m people.empty data/sky data/people

Writes OUT/empty (every image without a person), OUT/things (those that are easily taken for one: pets, toys,
wild animals) and OUT/poses.
"""

from __future__ import annotations

import argparse
import re
from pathlib import Path

import cv2
import numpy as np

from people.labels import PERSON, read_rgb, target_of, write

WITH_PEOPLE = re.compile(
    "^portraits-|scene-loc|IMG_20191224|Tanguy|VanGogh0013|explore_world_music|louis-braille|basketball1"
    "|data-left0|scenetext01|things-(backpack-0[01]|clock-0[01]|can-05)"
)
"""Images in which a person or a hand is visible; model-judged."""
_LIKE_PEOPLE = re.compile("^things-|-erase-|_animals-|forensics|chicky")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("collected", type=Path, help="folder filled by sky.prepare")
    parser.add_argument("out", type=Path)
    args = parser.parse_args()
    for path in sorted((args.collected / "photos").glob("*.jpg")):
        if not WITH_PEOPLE.search(path.stem):
            rgb = read_rgb(path)
            for group in ("empty", "things") if _LIKE_PEOPLE.search(path.stem) else ("empty",):
                write(target_of(args.out, group, path.stem), rgb, np.zeros(rgb.shape[:2], np.uint8))
    for path in sorted((args.collected / "cutouts" / "figures").glob("*.png")):
        bgra = cv2.imread(str(path), cv2.IMREAD_UNCHANGED)
        inside = cv2.erode(bgra[..., 3], np.ones((2, 2), np.uint8)) > 127
        write(target_of(args.out, "poses", path.stem), bgra[..., 2::-1], np.uint8(inside * PERSON))


if __name__ == "__main__":
    main()

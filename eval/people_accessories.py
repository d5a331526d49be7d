"""Count the beards and glasses that the tracker finds in the held-out fifth of FACES, from one view each.

PYTHONPATH=train python eval/people_accessories.py FACES
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from pathlib import Path

import cv2
import numpy as np
from faces import new_layer, scenes_of
from people.labels import read_rgb
from person_colours.calibration import DARK_FROM
from person_colours.heads import read_heads
from subjects.descriptions import read_descriptions

from scenivid.perception.faces.accessories import Accessories

_SCALES = 1.0, 0.5
"""Faces are about 100 pixels wide at the first."""


def report(folder: Path, scale: float) -> None:
    """Print how many of those with a trait keep it, and how many of the others gain it."""
    rig = new_layer()
    results = defaultdict(list)
    for head in (one for one in read_heads("test") if one.file.startswith("people/faces/")):
        path = folder / Path(head.file).name
        rig(
            next(
                scenes_of(
                    [cv2.resize(read_rgb(path), None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)]
                )
            )
        )
        persons = sorted(rig.people.persons, key=lambda one: np.hypot(*one.place.centre - 0.5))
        found = persons[0].accessories if persons else Accessories()
        label = read_descriptions(folder)[path.stem]
        skin = "darker" if head.tone >= DARK_FROM else "lighter"
        if label.facial_hair != "stubble":
            results["beard", label.has_beard, skin].append(found.beard.on)
        results["glasses", label.glasses != "none", skin].append(found.glasses.on)
        if label.glasses != "none":
            results["dark lenses", label.glasses == "dark", skin].append(found.dark_lenses.on)
    for (trait, is_worn, skin), decisions in sorted(results.items()):
        outcome = "kept" if is_worn else "gained"
        print(f"scale {scale}, {trait} {outcome}, {skin} skin: {sum(decisions)} of {len(decisions)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("faces", type=Path, help="folder with the images and their labels.csv")
    folder = parser.parse_args().faces
    for scale in _SCALES:
        report(folder, scale)


if __name__ == "__main__":
    main()

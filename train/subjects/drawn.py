"""Stylize labelled people and animals, so that the parser also finds the figures of painted keyframes.

    PYTHONPATH=train python -m subjects.drawn data/subjects

Writes OUT/drawn. The styles keep the outlines, and so the labels.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
from people.labels import read_label, read_rgb

from scenivid import FrameStylizer, StylizeSettings
from subjects.labels import FACE_LABELS, Label
from subjects.prepare import save

_STEPS = {"street": 6, "people": 3, "animals": 1, "faces": 12}
"""Of each folder, one in so many images is drawn."""
_STYLES = "anime", "ink", "cel"
_SIDE = 416
"""All images are drawn as squares of this side, so that each style is loaded once."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder completed by subjects.refine")
    out = parser.parse_args().out
    paths = [path for folder, step in _STEPS.items() for path in sorted((out / folder).glob("*.jpg"))[::step]]
    for first, style in enumerate(_STYLES):
        with FrameStylizer(StylizeSettings(style=style, sky="keep"), _SIDE, _SIDE) as stylizer:
            for path in paths[first :: len(_STYLES)]:
                label = read_label(path)
                label[np.isin(label, FACE_LABELS)] = Label.ANY_SKIN  # drawn features are larger
                stylizer.forget()
                drawn = stylizer(cv2.resize(read_rgb(path), (_SIDE, _SIDE), interpolation=cv2.INTER_AREA))
                save(out / "drawn", path.stem, cv2.resize(drawn, label.shape[::-1]), label)


if __name__ == "__main__":
    main()

"""Measure how much of skin-coloured clothes gets the skin's paint, in two versions.

    PYTHONPATH=train python eval/people_clothes.py STREET --before CHECKOUT --out DIR

The clothes of STREET's held-out photographs get their wearer's skin colour, by another method than in
training. Each is drawn with two loud skin paints of equal luma, and the difference shows where that paint
goes. DIR receives the images, which a later run reuses.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
from people.labels import CLOTHES, SKIN, STREET_NUMBERS, is_held_out, read_label, read_rgb
from programs import HERE, draw_photos

_PAINTS = "20B020", "FF64FF"
_PAINTED = 40
"""The difference between the two results, in 8-bit levels, from which a pixel has that paint."""
_TOPS = [4, 5, 6, 10, 11, 13, 14, 22, 24, 26, 35, 38, 46, 48, 49, 51, 54, 55]
"""The data set's numbers of what is worn on the torso. Recoloured tights can't be told from legs."""
_CONTRAST = 7.0
"""The largest standard deviation of a recoloured garment's L*."""


def recolour(rgb: np.ndarray, garments: np.ndarray) -> np.ndarray:
    """Give each garment the median colour of the skin. `garments` has the data set's own numbers."""
    lab = cv2.cvtColor(rgb / np.float32(255), cv2.COLOR_RGB2Lab)
    skin = np.median(lab[STREET_NUMBERS[garments] == SKIN], 0)
    for number in np.unique(garments[STREET_NUMBERS[garments] == CLOTHES]):
        lightness = lab[garments == number, 0]
        shading = (lightness - lightness.mean()) * min(_CONTRAST / (lightness.std() + 1e-3), 1)
        lab[garments == number] = skin + np.outer(shading, (1, 0, 0))
    return np.asarray(np.rint(cv2.cvtColor(lab, cv2.COLOR_Lab2RGB) * 255), np.uint8)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("street", type=Path)
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    out = options.out.resolve()
    (out / "source").mkdir(parents=True, exist_ok=True)
    labels = {}
    for path in sorted(options.street.glob("*.jpg")):
        if is_held_out(path.stem) and SKIN in STREET_NUMBERS[label := read_label(path)]:
            labels[path.name] = label
            cv2.imwrite(
                str(out / "source" / path.name), recolour(read_rgb(path), read_label(path))[..., ::-1]
            )
    for version, tree in ("before", options.before), ("now", HERE):
        folders = [out / f"{version}-{paint}" for paint in _PAINTS]
        for folder, paint in zip(folders, _PAINTS, strict=True):
            if not folder.is_dir():
                draw_photos(tree, "--sky", "keep", "--character", f"skin={paint}").used(
                    out / "source", folder
                )
        painted, total = np.zeros((2, len(STREET_NUMBERS)))
        for name, label in labels.items():
            first, second = (read_rgb(folder / name) for folder in folders)
            painted += np.bincount(label[cv2.absdiff(first, second).max(2) > _PAINTED], minlength=len(total))
            total += np.bincount(label.ravel(), minlength=len(total))
        for title, part in (
            ("clothes", STREET_NUMBERS == CLOTHES),
            ("tops", _TOPS),
            ("skin", STREET_NUMBERS == SKIN),
        ):
            print(f"{version}: the paint covers {painted[part].sum() / total[part].sum():.2%} of the {title}")


if __name__ == "__main__":
    main()

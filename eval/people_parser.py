"""Measure the people parser as the product runs it: the whole frame first, then each person's crop.

    PYTHONPATH=train python eval/people_parser.py data/people [--sheet worst.png]

The folder is filled by the scripts in train/people. IoU is summed over the held-out street photographs, at
their full size. Passers-by, whom the data set doesn't label, don't count; facial hair counts as skin.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
from people.faces import canvas_of
from people.labels import SKIN_OR_FACIAL_HAIR, UNKNOWN, read_label, read_rgb

from scenivid.effects.people.geometry import Array, invert, warp_affine
from scenivid.effects.people.parsing import parse
from scenivid.perception import people_parser as parser

_REPORTED = {
    "hair": parser.HAIR,
    "skin": parser.SKIN,
    "clothes": parser.CLOTHES,
    "hat": parser.HAT,
    "glasses": parser.GLASSES,
}
_COLOURS = np.array(
    [(0, 0, 0), (255, 220, 0), (0, 120, 255), (0, 0, 0), (60, 200, 60), (255, 0, 255), (255, 0, 0)]
)


def classes_of(rgb: Array) -> Array:
    """The class of each pixel of a photograph."""
    parts = parse(parser.people_parser(), canvas_of(rgb), None, None, 0)
    if parts is None:
        return np.zeros(rgb.shape[:2], np.uint8)
    planes = np.array(
        [
            warp_affine(plane, invert(parts.grid.matrix), rgb.shape[:2], cv2.BORDER_CONSTANT)
            for plane in parts.probabilities * parts.opacity
        ]
    )
    planes[parser.SKIN] += planes[parser.FACIAL_HAIR]
    return np.where(planes[1:].sum(0) - planes[parser.FACIAL_HAIR] > 0.5, planes[1:].argmax(0) + 1, 0).astype(
        np.uint8
    )


def report_iou(folder: Path, sheet: Path | None, step: int) -> None:
    confusion, tiles = np.zeros((7, 7)), []
    for path in sorted(folder.glob("*.jpg"))[::step]:
        rgb, label = read_rgb(path), read_label(path)
        label[label == SKIN_OR_FACIAL_HAIR] = parser.SKIN
        found, known = classes_of(rgb), label != UNKNOWN
        confusion += np.bincount(label[known] * 7 + found[known], minlength=49).reshape(7, 7)
        marked = np.hstack([0.55 * rgb + 0.45 * _COLOURS[one % UNKNOWN] for one in (label, found)])
        tiles.append(
            (
                np.mean((found != label)[known]),
                cv2.resize(marked.astype(np.uint8), (400, 300), interpolation=cv2.INTER_AREA),
            )
        )
    iou = confusion.diagonal() / (confusion.sum(0) + confusion.sum(1) - confusion.diagonal()).clip(1)
    person = confusion[1:, 1:].sum() / (confusion.sum() - confusion[0, 0])
    figures = ", ".join(f"{name} {iou[number]:.3f}" for name, number in _REPORTED.items())
    print(f"IoU on {len(tiles)} photographs: person {person:.3f}, {figures}")
    bared = confusion[parser.CLOTHES, parser.SKIN] / confusion[parser.CLOTHES].sum()
    print(f"clothes taken for skin: {bared:.2%}")
    if sheet:
        worst = [tile for _, tile in sorted(tiles, key=lambda tile: -tile[0])]
        cv2.imwrite(str(sheet), np.vstack([np.hstack(worst[at : at + 4]) for at in (0, 4, 8)])[..., ::-1])


def report_empty(name: str, paths: list[Path]) -> None:
    wrong = [path.stem for path in paths if classes_of(read_rgb(path)).any()]
    print(f"{name}: nobody found in {len(paths) - len(wrong)} of {len(paths)}", *wrong)


def main() -> None:
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    arguments.add_argument("data", type=Path, help="folder filled by the scripts in train/people")
    arguments.add_argument("--sheet", type=Path, help="write the twelve worst results, each beside its label")
    arguments.add_argument("--step", type=int, default=1, help="use only every n-th image")
    args = arguments.parse_args()
    held_out = args.data / "held-out"
    report_iou(held_out / "street", args.sheet, args.step)
    # The built-in weights were trained on the things in both folders.
    things = sorted(path for folder in (held_out, args.data) for path in folder.glob("things/things-*.jpg"))
    report_empty("things, trained on", things[:: args.step])
    report_empty(
        "other images, held out",
        [
            one
            for one in sorted((held_out / "empty").glob("*.jpg"))[:: args.step]
            if not one.name.startswith("things-")
        ],
    )


if __name__ == "__main__":
    main()

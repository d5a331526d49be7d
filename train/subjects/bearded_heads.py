"""The heads whose facial hair is model-labelled: those of FACES, and those that facial_hair.csv lists.

grins.csv lists those among them who smile with their teeth showing, or may do so.
glasses.csv lists those who wear glasses, or may do so.
"""

from __future__ import annotations

import csv
from dataclasses import dataclass
from pathlib import Path

from people import labels as first_stage
from person_colours.heads import LabelledHead, read_heads

from scenivid.perception.faces.colours import Hair
from subjects.descriptions import read_descriptions
from subjects.labels import is_held_out

_FACES = "people/faces"


@dataclass(frozen=True)
class WornGlasses:
    """One row of glasses.csv. An empty label can't be told."""

    lenses: str = "none"
    """none, clear, dark, tinted if it is between those two, or unsure if there may be no glasses."""
    shape: str = ""
    """round, square, half-rim or rimless."""
    rims: str = ""
    """wire or thick."""


@dataclass(frozen=True)
class BeardedHead:
    """One head, with or without a beard."""

    head: LabelledHead
    facial_hair: str
    """As in `Description`."""
    glasses: WornGlasses
    grin: str
    """yes, no or unsure."""

    @property
    def is_from_faces(self) -> bool:
        return self.head.file.startswith(_FACES)

    @property
    def is_held_out(self) -> bool:
        """Whether no stage of the accessory model or of the people parser has been trained on it."""
        path = Path(self.head.file)
        if path.parent.name in ("heads", "street"):
            return first_stage.is_held_out(path.stem)
        return path.parent.name == "boxed" or is_held_out(path.stem)


def read_bearded_heads(data: Path) -> list[BeardedHead]:
    """All of them. `data` is the folder that scenivid/weights/accessories.md describes."""
    descriptions = read_descriptions(data / _FACES)
    grins = {(row["file"], int(row["left"])): row["grin"] for row in _read_rows("grins.csv")}
    glasses = {
        (row.pop("file"), int(row.pop("left"))): WornGlasses(**row) for row in _read_rows("glasses.csv")
    }
    heads = []
    for head in (*read_heads("training"), *read_heads("calibration"), *read_heads("test")):
        if head.file.startswith(_FACES):
            heads.append((head, descriptions[Path(head.file).stem].facial_hair))
    for row in _read_rows("facial_hair.csv"):
        box = tuple(int(row[edge]) for edge in ("left", "top", "right", "bottom"))
        head = LabelledHead(row["file"], 0, box, int(row["tone"]), Hair.HIDDEN)
        heads.append((head, row["facial_hair"]))
    keys = [(head.file, head.box[0]) for head, _ in heads]
    return [
        BeardedHead(head, cut, glasses.get(key, WornGlasses()), grins.get(key, "no"))
        for (head, cut), key in zip(heads, keys, strict=True)
    ]


def _read_rows(name: str) -> list[dict[str, str]]:
    with Path(__file__).with_name(name).open(newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file))

"""The heads whose facial hair is model-labelled: those of FACES, and those that facial_hair.csv lists.

grins.csv lists those among them who smile with their teeth showing, or may do so.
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
class BeardedHead:
    """One head, with or without a beard."""

    head: LabelledHead
    facial_hair: str
    """As in `Description`."""
    glasses: str | None
    """The same; None if they aren't labelled."""
    grin: str
    """yes, no or unsure."""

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
    heads: list[tuple[LabelledHead, str, str | None]] = []
    for head in (*read_heads("training"), *read_heads("calibration"), *read_heads("test")):
        if head.file.startswith(_FACES):
            description = descriptions[Path(head.file).stem]
            heads.append((head, description.facial_hair, description.glasses))
    for row in _read_rows("facial_hair.csv"):
        box = tuple(int(row[edge]) for edge in ("left", "top", "right", "bottom"))
        head = LabelledHead(row["file"], 0, box, int(row["tone"]), Hair.HIDDEN)
        heads.append((head, row["facial_hair"], None))
    return [
        BeardedHead(head, cut, glasses, grins.get((head.file, head.box[0]), "no"))
        for head, cut, glasses in heads
    ]


def _read_rows(name: str) -> list[dict[str, str]]:
    with Path(__file__).with_name(name).open(newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file))

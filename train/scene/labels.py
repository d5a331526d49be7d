"""Labels the photographs. Each pixel gets the set of classes that it may be, as one bit for each class.

Sets let full labels, boxes and the people parser's guesses train together.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from csv import DictReader
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
from people import labels as people_labels
from people.empty import WITH_PEOPLE
from people.labels import read_label, read_rgb
from subjects import labels as subject_labels

from scene.masks import ANIMALS, BAGS, FOODS, THINGS, Box, Instance, find_instances
from scenivid.errors import DataError
from scenivid.machine.atomic import write_file
from scenivid.perception import people_parser
from scenivid.perception.scene_model import SceneClass, from_parser

BACKGROUND, SKIN, HAIR, CLOTHES, ANIMAL, THING = (np.uint8(1 << one) for one in SceneClass)
PERSON = SKIN | HAIR | CLOTHES
ANY = BACKGROUND | PERSON | ANIMAL | THING
FACE = np.uint8(1 << len(SceneClass))
"""No class: it marks the skin of faces, whose size tells that of the things to paste."""

FOLDERS = {
    "boxed": "boxed/coco-*",
    "groceries": "boxed/grocery-*",
    "things": "things/*",
    "everyday": "everyday/*",
    "street": "people/street/*",
    "heads": "people/heads/*",
    "faces": "people/faces/*",
}
"""The photographs of each group, relative to the data folder."""

_STREET = np.full(59, CLOTHES)
"""For each number of Clothing Co-Parsing."""
_STREET[[0, 19, 41]] = BACKGROUND, HAIR, SKIN
_STREET[[17, 47]] = SKIN  # glasses
_STREET[[2, 33, 56]] = CLOTHES | THING  # bags
_STREET[[45, 53]] = CLOTHES | SKIN  # stockings, which may be sheer
_STREET[[1, 9, 15, 29, 34, 57]] = CLOTHES | SKIN | THING  # jewellery
_HEADS = np.array([BACKGROUND, HAIR, SKIN, CLOTHES, CLOTHES, SKIN])

_POSSIBLE = 0.2
"""The parser's probability from which a pixel may be of a class."""
_MIN_PERSON_PX = 70
"""Size of a person below which the parser's parts aren't trusted."""
_MIN_CUTOUT_PX = 900


@dataclass(frozen=True)
class Photograph:
    """One image of a group in `FOLDERS`, and the folder that keeps its masks and its label."""

    group: str
    path: Path
    out: Path
    is_held_out: bool

    def read(self) -> tuple[np.ndarray, np.ndarray]:
        """The uint8 RGB image and its label, which is made at the first call."""
        rgb, target = read_rgb(self.path), self.out / "labels" / self.group / f"{self.path.stem}.png"
        if not target.exists():
            _write_png(target, _LABELLERS[self.group](self, rgb))
        return rgb, read_label(target)

    def instances(self, rgb: np.ndarray, boxes: list[Box]) -> list[Instance]:
        """Cut out the boxes. Whole things and hands of training images are also stored for pasting."""
        found = find_instances(
            rgb, boxes, self.out / "masks" / self.path.parent.name / f"{self.path.stem}.npz"
        )
        for index, one in enumerate(found):
            if not self.is_held_out and one.mask is not None and (kind := _cutout_kind(one.kind, one.mask)):
                bgra = np.dstack([rgb[..., ::-1], one.mask * np.uint8(255)])[one.box]
                _write_png(self.out / "cutouts" / kind / f"{self.path.stem}-{index}.png", bgra)
        return found


def list_photographs(data: Path, out: Path, group: str) -> list[Photograph]:
    """The usable photographs of a group. Those that the people parser never saw are held out here too.

    Raises:
        DataError: there are none.
    """
    paths = sorted(data.glob(f"{FOLDERS[group]}.jpg"))
    if not paths:
        raise DataError(f"{data} has no {FOLDERS[group]}.jpg: see scenivid/weights/scene_model.md")
    is_held_out: Callable[[str], bool] = people_labels.is_held_out
    if group == "things":
        is_held_out = subject_labels.held_out_things([path.stem for path in paths]).__contains__
        paths = [path for path in paths if not WITH_PEOPLE.search(f"things-{path.stem}")]
    elif group in ("everyday", "faces"):
        is_held_out = subject_labels.is_held_out
    if group == "everyday":
        without_people = set(_names_without_people(data / "everyday" / "CREDITS.tsv"))
        paths = [path for path in paths if path.stem in without_people]
    return [Photograph(group, path, out, is_held_out(path.stem)) for path in paths]


def allowed_classes(label: np.ndarray) -> np.ndarray:
    """Whether each pixel may be of each class, [..., 6]."""
    return np.unpackbits(label[..., None], axis=-1, count=len(SceneClass), bitorder="little").view(bool)


def paint_instances(rgb: np.ndarray, instances: list[Instance]) -> np.ndarray:
    """The label of a photograph in which everything but the background has a box."""
    label = np.full(rgb.shape[:2], BACKGROUND)
    for one in instances:
        if one.mask is None:
            label[one.box] |= _classes_of(one.kind)
        if one.kind == "person":
            label[one.box] |= THING  # COCO has no class for most of what people hold
    for one in instances:  # smaller ones are usually in front
        if one.mask is None:
            continue
        parts = (
            _label_person(rgb, one) if one.kind == "person" else np.full_like(label, _classes_of(one.kind))
        )
        label = np.where(one.mask, parts, label)
        # Masks have holes, so the background is uncertain in a box, unless the parser sees nobody there.
        may_be_hole = (label & BACKGROUND > 0) & ((parts & THING == 0) | (one.kind != "person"))
        label[one.box] |= (parts * may_be_hole)[one.box] & ANY
    for one in instances:
        if one.mask is None and one.kind in THINGS:
            label[one.box] |= THING
    return label


def _label_boxed(photograph: Photograph, rgb: np.ndarray) -> np.ndarray:
    boxes = _read_boxes(photograph.path.with_name("boxes.json")).get(photograph.path.stem, [])
    return paint_instances(rgb, photograph.instances(rgb, boxes))


def _label_groceries(photograph: Photograph, rgb: np.ndarray) -> np.ndarray:
    """groceries.json has model-labelled boxes of the held products and the hands. The rest are shelves."""
    boxes = _read_boxes(Path(__file__).with_name("groceries.json")).get(photograph.path.stem, [])
    label = np.full(rgb.shape[:2], BACKGROUND | THING)
    masks = np.zeros_like(label)
    for one in photograph.instances(rgb, boxes):
        # Fingers can show on any side of a product.
        label[one.box] |= SKIN
        if one.mask is not None:
            masks[one.mask] |= _classes_of(one.kind)
    return np.where(masks > 0, masks, label)


def _label_things(photograph: Photograph, rgb: np.ndarray) -> np.ndarray:
    """The parser, which was trained on most of these close-ups, gives the box."""
    found = np.uint8(_parse(rgb, (256, 256))[0][SceneClass.BACKGROUND] < 0.5)
    count, _, stats, _ = cv2.connectedComponentsWithStats(found)
    kind = photograph.path.stem.rstrip("-0123456789")
    kind = kind if kind in ANIMALS else "product"
    if count < 2:
        return np.full(rgb.shape[:2], BACKGROUND | _classes_of(kind))
    left, top, width, height, _ = stats[1 + stats[1:, cv2.CC_STAT_AREA].argmax()]
    corners = np.array([left, top, left + width, top + height]) / (found.shape[::-1] * 2)
    label = paint_instances(rgb, photograph.instances(rgb, [(kind, *corners)]))
    return np.where(label == BACKGROUND, BACKGROUND | THING, label)


def _label_everyday(_: Photograph, rgb: np.ndarray) -> np.ndarray:
    return np.full(rgb.shape[:2], BACKGROUND | ANIMAL | THING)


def _label_street(photograph: Photograph, rgb: np.ndarray) -> np.ndarray:
    """Only the main person is labelled, so the parser marks the passers-by as unknown."""
    label = _STREET[read_label(photograph.path)]
    classes, face = _parse(rgb, (448, 288))
    others = (label == BACKGROUND) & (classes[SceneClass.BACKGROUND] < 1 - _POSSIBLE)
    others = cv2.morphologyEx(np.uint8(others), cv2.MORPH_OPEN, np.ones((7, 7), np.uint8))
    near_others = cv2.dilate(others, np.ones((21, 21), np.uint8)) > 0
    label[near_others & (label == BACKGROUND)] = ANY
    return _mark_face(label, face)


def _label_heads(photograph: Photograph, rgb: np.ndarray) -> np.ndarray:
    classes, face = _parse(rgb, (192, 192))
    return _mark_face(_HEADS[read_label(photograph.path)] | _pack(classes > 0.5), face)


def _label_faces(_: Photograph, rgb: np.ndarray) -> np.ndarray:
    classes, face = _parse(rgb, (192, 192))
    return _mark_face(_pack(classes > _POSSIBLE), face)


_LABELLERS = {
    "boxed": _label_boxed,
    "groceries": _label_groceries,
    "things": _label_things,
    "everyday": _label_everyday,
    "street": _label_street,
    "heads": _label_heads,
    "faces": _label_faces,
}


def _label_person(rgb: np.ndarray, person: Instance) -> np.ndarray:
    """The parts that the parser finds in a square around a person."""
    label = np.full(rgb.shape[:2], PERSON)
    side = max(span.stop - span.start for span in person.box)
    if side < _MIN_PERSON_PX:
        return label
    starts = ((span.start + span.stop - side) // 2 for span in person.box)
    square = tuple(slice(max(start, 0), start + side) for start in starts)
    height, width = label[square].shape
    padded = cv2.copyMakeBorder(rgb[square], 0, side - height, 0, side - width, cv2.BORDER_REFLECT)
    classes, face = _parse(padded, (256, 256))
    parts = classes[SceneClass.SKIN : SceneClass.ANIMAL]
    total = parts.sum(0)
    found = _pack(classes > _POSSIBLE * total) & PERSON
    label[square] = _mark_face(np.where(total > 0.5, found, PERSON | THING), face)[:height, :width]
    return label


def _parse(rgb: np.ndarray, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """The parser's probabilities of our classes, and of a face, at the size of the image."""
    small = cv2.resize(rgb, size[::-1], interpolation=cv2.INTER_AREA) / np.float32(255)
    parts = people_parser.people_parser(allow_bf16=True)(small)
    planes = [
        cv2.resize(plane, rgb.shape[1::-1]) for plane in (*from_parser(parts), parts[people_parser.FACE])
    ]
    return np.stack(planes[:-1]), planes[-1]


def _pack(allowed: np.ndarray) -> np.ndarray:
    """A label from a boolean plane for each class. A pixel without a class may be of any."""
    label = np.zeros(allowed.shape[1:], np.uint8)
    for index, plane in enumerate(allowed):
        label |= plane.view(np.uint8) << index
    return np.where(label > 0, label, ANY)


def _mark_face(label: np.ndarray, face: np.ndarray) -> np.ndarray:
    return np.where((face > 0.5) & (label == SKIN), SKIN | FACE, label)


def _classes_of(kind: str) -> np.uint8:
    if kind in ANIMALS:
        return ANIMAL
    if kind in BAGS:
        return CLOTHES | THING
    return {"person": PERSON, "hand": SKIN}.get(kind, THING)


def _cutout_kind(kind: str, mask: np.ndarray) -> str | None:
    """The folder of a cut-out; None if it is small or ragged, or can't be held."""
    if kind == "hand":
        return "hands"
    if kind not in THINGS or mask.sum() < _MIN_CUTOUT_PX:
        return None
    if mask.sum() < 0.75 * cv2.contourArea(cv2.convexHull(cv2.findNonZero(np.uint8(mask)))):
        return None
    return "food" if kind in FOODS else "things"


def _names_without_people(credits: Path) -> Iterator[str]:
    with credits.open(encoding="utf-8") as file:
        yield from (row["name"] for row in DictReader(file, delimiter="\t") if row["labels"] == "empty")


@cache
def _read_boxes(path: Path) -> dict[str, list[Box]]:
    return {
        name: [tuple(box) for box in boxes] for name, boxes in json.loads(path.read_text("utf-8")).items()
    }


def _write_png(path: Path, image: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    write_file(path, cv2.imencode(".png", image)[1].tobytes())

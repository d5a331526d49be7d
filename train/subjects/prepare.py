"""Write the images of the parser's second stage, with the labels that `subjects.refine` then completes.

    PYTHONPATH=train python -m subjects.prepare faces FACES data/subjects --teacher WEIGHTS --models MODELS

`everyday` and `things` need OUT/instances (`subjects.instances`), `street` needs OUT/street.json
(`people.bystanders`), and `heads` reads the images that `people.heads` wrote. An earlier parser labels the
heads that have no labels. Each set is written to OUT/SET, a crop around each small face to OUT/SET-faces, the
mesh of each portrait beside it, and validation images below OUT/held-out.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import cv2
import numpy as np
from people import labels as first_stage
from people.labels import read_label, read_rgb, write
from people.street import mark_bystanders
from people.variants import from_behind

from scenivid.perception.faces.head import brighten
from scenivid.perception.segmenter import Segmenter
from subjects.descriptions import apply_description, read_descriptions, rule_out
from subjects.faces import FaceFinder, FoundFace, crop, label_faces, square_around
from subjects.instances import Instances
from subjects.labels import FACE_LABELS, PERSON_LABELS, Label, grow, held_out_things, is_held_out

FACE_CROP = 256
"""Side of a face's crop in pixels."""
FACES_ACROSS = 3.0
"""The same in sizes of the face."""
_MIN_FACE = 20
"""Size in pixels from which a face gets a crop."""
_TEACHER_SIDE = 192
"""Size in pixels at which the teacher sees a head."""
_PORTRAIT_SEARCH = 160
"""The same at which YuNet sees a portrait."""
_PORTRAITS = "heads", "faces"
"""The sets whose images each show one head."""
_SURE_PART = 0.85
"""The teacher's probability from which a part is labelled."""
_GOOD_MASK = 0.6
"""SAM's estimated IoU from which a mask is used."""
_PROMINENT = 0.03
"""Fraction of the image from which an object that nobody holds may be the photograph's subject."""
_NOTICEABLE = 0.015
"""Fraction of the image from which it counts as one of people, animals or objects."""
_HEADS_NUMBERS = np.array(
    [*range(Label.FACE), Label.PERSON, Label.FACE_OR_COVER, Label.FACE_OR_COVER], np.uint8
)
"""For the numbers of `people.labels`."""
_STREET_BAGS = [2, 33, 56]
"""Bag, purse and wallet in Clothing Co-Parsing."""
_STREET_SUNGLASSES = 47
_NO_ANIMAL = ("2444429", "3653963", "1661950", "269314", "dae9b79", "d6f0d73", "dc23399", "b5fc86d")
"""Ends of the names of photographs in which DETR takes something else for an animal; model-judged."""

Labelled = tuple[np.ndarray, list[FoundFace]]


@dataclass(frozen=True)
class Labeller:
    """Has one method for each set, which returns an image's label map and its faces."""

    teacher: Segmenter
    find_faces: FaceFinder
    out: Path

    def heads(self, path: Path, rgb: np.ndarray) -> Labelled:
        """Without a mesh, the given labels count beards as skin."""
        label = _HEADS_NUMBERS[read_label(path)]
        faces = self.find_faces(rgb, label, _PORTRAIT_SEARCH / len(rgb))
        if not faces:
            label[np.isin(label, (Label.SKIN, Label.FACE_OR_COVER))] = Label.ANY_SKIN
        label_faces(label, faces)
        return label, faces

    def faces(self, path: Path, rgb: np.ndarray) -> Labelled:
        """The teacher's labels where it is sure, corrected by the description of the central person."""
        middle = np.array(rgb.shape[1::-1]) / 2 - 0.5
        faces = self.find_faces(rgb, np.full(rgb.shape[:2], Label.PERSON), _PORTRAIT_SEARCH / len(rgb))
        faces.sort(key=lambda face: np.linalg.norm(face.centre - middle))
        description = read_descriptions(path.parent)[path.stem]
        parts = rule_out(self._parts(rgb, middle, len(rgb)), description)
        label = _sure_parts(parts, Label.UNKNOWN)
        if not faces:
            label[label == Label.SKIN] = Label.ANY_SKIN
            return label, faces
        apply_description(label, parts, faces[0], description)
        label_faces(label, faces, Label.GLASSES if description.glasses == "dark" else Label.EYE_BEHIND_LENS)
        return label, faces

    def street(self, path: Path, rgb: np.ndarray) -> Labelled:
        """Passers-by are unknown, and a bag may be clothes or an object."""
        numbers = read_label(path)
        label = first_stage.STREET_NUMBERS[numbers]
        mark_bystanders(label, self._bystanders[path.stem])
        label[np.isin(numbers, _STREET_BAGS)] = Label.CLOTHES_OR_OBJECT
        upper = np.s_[: len(rgb) // 3]
        faces = self.find_faces(rgb[upper], label[upper], 0.75)
        for face in faces:
            _add_beard_and_glasses(label, self._head_parts(rgb, face))
        if not faces:
            label[upper][label[upper] == Label.SKIN] = Label.ANY_SKIN
        label_faces(label, faces, Label.GLASSES if _STREET_SUNGLASSES in numbers else Label.ANY_SKIN)
        return label, faces

    def everyday(self, path: Path, rgb: np.ndarray) -> Labelled:
        """SAM's masks give the outlines, and the teacher gives the parts of heads where it is sure."""
        with np.load(self.out / "instances" / f"{path.stem}.npz") as stored:
            label, people = _label_instances(Instances(**stored), rgb.shape[:2])
        if path.stem.endswith(_NO_ANIMAL):
            label[label == Label.ANIMAL] = Label.BACKGROUND
        faces = self.find_faces(rgb, label, 1.0) if people else []
        for face in faces:
            parts = self._head_parts(rgb, face)
            inside = np.isin(label, PERSON_LABELS) & (parts.sum(2) > 0.99)
            parts[..., Label.BACKGROUND] = 0
            label[inside] = _sure_parts(parts[inside], Label.PERSON)
        label_faces(label, faces)
        return label, faces

    def things(self, path: Path, rgb: np.ndarray) -> Labelled:
        """The file's name tells pets from toys, which DETR confuses."""
        label, faces = self.everyday(path, rgb)
        is_pet = path.stem.startswith(("cat", "dog"))
        label[np.isin(label, (Label.ANIMAL, Label.OBJECT))] = Label.ANIMAL if is_pet else Label.OBJECT
        return label, faces

    @cached_property
    def _bystanders(self) -> dict[str, list[list[float]]]:
        return dict(json.loads((self.out / "street.json").read_text("utf-8")))

    def _head_parts(self, rgb: np.ndarray, face: FoundFace) -> np.ndarray:
        return self._parts(rgb, face.centre, 2.4 * face.side)

    def _parts(self, rgb: np.ndarray, centre: np.ndarray, side: float) -> np.ndarray:
        """The teacher's probabilities in a square, and 0 outside it, [H, W, 7]. Faces count as skin."""
        square = crop(rgb, square_around(centre, side, _TEACHER_SIDE), _TEACHER_SIDE)
        planes = self.teacher(brighten(square / np.float32(255)))
        planes[Label.SKIN] += planes[Label.FACE : Label.ANIMAL].sum(0)
        planes[Label.BACKGROUND] += planes[Label.ANIMAL :].sum(0)
        matrix = square_around(centre, side, _TEACHER_SIDE // 2)
        return np.dstack([cv2.warpAffine(plane, matrix, rgb.shape[1::-1]) for plane in planes[: Label.FACE]])


def _sure_parts(parts: np.ndarray, otherwise: Label) -> np.ndarray:
    """Labels from the teacher's probabilities, [..., 7]."""
    return np.where(parts.max(-1) > _SURE_PART, parts.argmax(-1), otherwise).astype(np.uint8)


def _add_beard_and_glasses(label: np.ndarray, parts: np.ndarray) -> None:
    for cover in (Label.FACIAL_HAIR, Label.GLASSES):
        label[(parts[..., cover] > 0.55) & ((label == Label.SKIN) | (label == Label.HAIR))] = cover
        label[(parts[..., cover] > 0.35) & (label == Label.SKIN)] = Label.FACE_OR_COVER


def _label_instances(found: Instances, size: tuple[int, ...]) -> tuple[np.ndarray, list[np.ndarray]]:
    """The label map without parts, and each person's mask. A doubtful detection makes its box unknown."""
    label = np.zeros(size, np.uint8)
    masks = {
        int(index): _mask(found.logits[index], size) for index in np.flatnonzero(found.qualities > _GOOD_MASK)
    }
    people = [mask for index, mask in masks.items() if found.kinds[index] == "person"]
    within_reach = grow(np.any([label > 0, *people], axis=0), 4)
    for index, (box, kind) in enumerate(zip(found.boxes, found.kinds, strict=True)):
        inside = label[_region(box, size)]
        if index in masks:
            continue
        if kind == "person":
            inside[:] = Label.UNKNOWN
        elif kind == "animal" or inside.size > _PROMINENT * label.size:
            inside[inside == Label.BACKGROUND] = Label.NOT_PERSON
    # The masks are sorted by size, so a small one lies on top of a large one.
    for index, mask in sorted(masks.items(), key=lambda item: found.kinds[item[0]] == "main"):
        kind = found.kinds[index]
        if kind in ("person", "animal"):
            label[mask] = Label[kind.upper()]
        elif kind == "main" or (mask & within_reach).any():
            label[mask] = Label.OBJECT
        else:
            label[mask] = Label.NOT_PERSON
    return label, people


def _mask(logits: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    # At a reduced input size, SAM leaves a pattern of pinholes.
    smooth = cv2.GaussianBlur(logits.astype(np.float32), (3, 3), 0.6)
    return np.asarray(cv2.resize(smooth, size[::-1], interpolation=cv2.INTER_CUBIC) > 0)


def _region(box: np.ndarray, size: tuple[int, ...]) -> tuple[slice, slice]:
    left, top, right, bottom = np.rint(box * (size[::-1] * 2)).astype(int)
    return np.s_[top:bottom, left:right]


def _groups(name: str, label: np.ndarray) -> list[str]:
    """The folders that an image is written to, so that the recipe can weight what is rare."""
    shares = np.bincount(label.ravel(), minlength=256) / label.size
    groups = {name: True, "animals": shares[Label.ANIMAL] > _NOTICEABLE}
    if name == "everyday":
        groups["people"] = shares[PERSON_LABELS].sum() > _NOTICEABLE
        groups["objects"] = shares[Label.OBJECT] > _NOTICEABLE
        groups["clutter"] = shares[Label.NOT_PERSON] > _NOTICEABLE and not groups["people"]
        groups["empty"] = shares[Label.BACKGROUND] == 1
    return [group for group, belongs in groups.items() if belongs]


def save(folder: Path, name: str, rgb: np.ndarray, label: np.ndarray) -> None:
    """Write an image and its labels."""
    folder.mkdir(parents=True, exist_ok=True)
    write(folder / f"{name}.jpg", rgb, label)


def _save_faces(folder: Path, name: str, rgb: np.ndarray, label: np.ndarray, faces: list[FoundFace]) -> None:
    for index, face in enumerate(faces):
        if face.is_certain and face.side >= _MIN_FACE:
            matrix = square_around(face.centre, FACES_ACROSS * face.side, FACE_CROP)
            save(folder, f"{name}-{index}", crop(rgb, matrix, FACE_CROP), crop(label, matrix, FACE_CROP))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("set", choices=("everyday", "things", "street", *_PORTRAITS))
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path)
    parser.add_argument("--teacher", type=Path, required=True, help="weights of an earlier parser")
    parser.add_argument("--models", type=Path, required=True, help="folder with YuNet and Face Landmarker")
    args = parser.parse_args()
    finder = FaceFinder(
        args.models / "face_detection_yunet_2023mar.onnx", args.models / "face_landmarker.task"
    )
    label_image = getattr(Labeller(Segmenter(args.teacher, "Labelling"), finder, args.out), args.set)
    paths = sorted(args.images.glob("*.jpg"))
    splits: dict[str, Callable[[str], bool]] = {
        "everyday": is_held_out,
        "faces": is_held_out,
        "things": held_out_things([path.stem for path in paths]).__contains__,
    }
    for index, path in enumerate(paths):
        held_out = splits.get(args.set, first_stage.is_held_out)(path.stem)
        out = args.out / "held-out" if held_out else args.out
        if (out / args.set / path.name).exists():
            continue
        rgb = read_rgb(path)
        label, faces = label_image(path, rgb)
        if args.set in ("street", "heads") and index % 5 == 0:
            plain = np.where(
                np.isin(label, [*FACE_LABELS, Label.SKIN_OR_FACE, Label.ANY_SKIN]), Label.SKIN, label
            )
            if back := from_behind(np.random.default_rng(index), rgb, plain.astype(np.uint8)):
                _save_faces(out / "backs", path.stem, *back, faces[:1])
        if args.set not in _PORTRAITS:
            _save_faces(out / f"{args.set}-faces", path.stem, rgb, label, faces)
        elif faces and faces[0].landmarks:
            (out / args.set).mkdir(parents=True, exist_ok=True)
            np.save(out / args.set / path.stem, faces[0].landmarks.points)
        for group in _groups(args.set, label):
            save(out / group, path.stem, rgb, label)


if __name__ == "__main__":
    main()

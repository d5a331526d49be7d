"""Compare the expression and gaze of `--faces anime` with model-labelled frames.

    python eval/faces_acting.py DATA

DATA holds the clips that faces_acting.csv names. The labels are model-labelled from the filmed frames, and
an empty cell is undecided. `gaze` is where the irises lie in the eyes, as seen in the image. The first table
counts what is drawn for each label. The second compares the measurements that drive the drawing with Face
Landmarker's blendshapes, by the area under the ROC curve: 0.5 is chance, and 1 separates the labels.

Every third clip in alphabetical order is held out: don't tune on those, which are also counted separately.
"""

from __future__ import annotations

import argparse
import csv
import tempfile
import zipfile
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np
from faces import new_layer, read_frames, scenes_of

from scenivid.effects.layers import face_models
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings
from scenivid.perception.faces.expression import LOWERED_GAZE, SHUT, Expression
from scenivid.perception.faces.face import BROWS, EYE_RINGS, LIPS, MOUTH_BOTTOM, MOUTH_TOP, OVAL, Face
from scenivid.perception.faces.landmarks import locate, mesh_view

LABELS = Path(__file__).with_name("faces_acting.csv")
COLUMNS = "eyes", "gaze", "mouth", "brows"
_NOT_DRAWN = "not drawn"
_HELD_OUT = slice(1, None, 3)  # of the sorted clips
_SAME_FACE = 1.2  # head units between a label and the centre of its track

# Where a drawing begins to read as the label.
_HALF_OPEN = 0.75  # `Expression.eyes`
_LOOKS_DOWN = LOWERED_GAZE / 2  # `Expression.gaze`
_LOOKS_ASIDE = 0.06  # a quarter of the drawn iris's reach
_SHOWS = 0.3  # `Expression.smile`, `teeth` and `frown`

# The blendshape model reads the contours of the mesh, the ridge of the nose and the irises, in index order.
_CONTOURS = [*OVAL, *LIPS, *MOUTH_TOP, *MOUTH_BOTTOM, *np.ravel(BROWS), *np.ravel(EYE_RINGS)]
_NOSE = [1, 4, 5, 6, 8, 168, 195, 197]
_INPUTS = np.unique([*_CONTOURS, *_NOSE, *range(468, 478)])
# Its outputs, for the person's left and right side.
_BROW_DOWN = [1, 2]
_BLINK = [9, 10]
_LOOK_DOWN = [11, 12]
_LOOK_LEFT = [13, 16]  # in the image: the left eye turns in, and the right one out
_LOOK_RIGHT = [14, 15]
_SMILE = [44, 45]


@dataclass(frozen=True, eq=False)
class Sample:
    """One labelled frame. It has no measurements if no eyes or mouth are drawn in it."""

    labels: dict[str, str]
    expression: Expression | None = None
    blendshapes: Array | None = None


@dataclass(frozen=True)
class Question:
    """Two labels of one column, and the two scores that should be higher for the first label."""

    column: str
    positive: str
    negative: str
    ours: Callable[[Expression], Any]
    theirs: Callable[[Array], Any]


def _sideways(shapes: Array) -> float:
    return float(shapes[_LOOK_RIGHT].sum() - shapes[_LOOK_LEFT].sum())


QUESTIONS = (
    Question("eyes", "closed", "open", lambda e: -e.eyes.mean(), lambda b: b[_BLINK].mean()),
    Question("eyes", "closed", "lowered", lambda e: -e.eyes.mean(), lambda b: b[_BLINK].mean()),
    Question("eyes", "lowered", "open", lambda e: -e.eyes.mean(), lambda b: b[_LOOK_DOWN].mean()),
    Question("gaze", "right", "middle", lambda e: e.gaze[0], _sideways),
    Question("gaze", "left", "middle", lambda e: -e.gaze[0], lambda b: -_sideways(b)),
    Question("mouth", "smile", "neutral", lambda e: e.smile, lambda b: b[_SMILE].mean()),
    Question("mouth", "grin", "neutral", lambda e: e.smile, lambda b: b[_SMILE].mean()),
    Question("brows", "frown", "relaxed", lambda e: e.frown, lambda b: b[_BROW_DOWN].mean()),
)


class Blendshapes:
    """Face Landmarker's 52 coefficients, from a mesh that is placed anew and not filtered."""

    def __init__(self) -> None:
        models = face_models([])
        if models is None or "face-landmarker" not in models.files:
            raise SystemExit("Face Landmarker is missing: run `scenivid weights fetch faces`")
        self._models = models
        with (
            zipfile.ZipFile(models.files["face-landmarker"]) as archive,
            tempfile.TemporaryDirectory() as folder,
        ):
            model = core().read_model(archive.extract("face_blendshapes.tflite", folder))
            settings = cpu_settings(bf16=False, threads=Threads(1, 1, 1))
            self._network = core().compile_model(model, "CPU", settings)

    def __call__(self, source: Canvas, face: Face) -> Array:
        points, _ = locate(self._models, source, mesh_view(face), precise=True)
        return np.asarray(self._network(points[None, _INPUTS, :2].astype(np.float32))[0]).ravel()


def measure(clip: Path, rows: dict[int, dict[str, str]], blendshapes: Blendshapes) -> Iterator[Sample]:
    """Draw a clip up to its last labelled frame. `rows` are its labels by frame number."""
    layer = new_layer()
    for number, scene in enumerate(scenes_of(islice(read_frames(clip), max(rows) + 1))):
        layer(scene)
        if (row := rows.get(number)) is None:
            continue
        sample = Sample(row)
        for track in layer.tracks:
            distance = np.linalg.norm(track.face.centre - (int(row["x"]), int(row["y"])))
            character = layer.characters.get(track.number)
            if distance < _SAME_FACE * track.face.unit and character and character.visibility.has_features:
                sample = Sample(row, character.expression, blendshapes(scene.source, track.face))
        yield sample


def describe(expression: Expression | None) -> dict[str, str]:
    """A drawn expression in the words of the labels."""
    if expression is None:
        return dict.fromkeys(COLUMNS, _NOT_DRAWN)
    right, down = expression.gaze
    is_lowered = expression.eyes.mean() < _HALF_OPEN or down > _LOOKS_DOWN
    has_teeth = expression.parted and expression.teeth > _SHOWS
    return {
        "eyes": "closed" if expression.eyes.max() <= SHUT else "lowered" if is_lowered else "open",
        "gaze": "middle" if abs(right) < _LOOKS_ASIDE else "right" if right > 0 else "left",
        "mouth": "neutral" if expression.smile < _SHOWS else "grin" if has_teeth else "smile",
        "brows": "frown" if expression.frown > _SHOWS else "relaxed",
    }


def area_under_roc(positives: Array, negatives: Array) -> float:
    """The probability that a positive scores higher than a negative; a tie counts half."""
    return float(np.sign(np.subtract.outer(positives, negatives)).mean() + 1) / 2


def report_drawing(samples: Sequence[Sample]) -> None:
    print("| label | frames | drawn as |\n|---|--:|---|")
    for column in COLUMNS:
        for label in sorted({one.labels[column] for one in samples} - {""}):
            drawn = Counter(
                describe(one.expression)[column] for one in samples if one.labels[column] == label
            )
            counts = ", ".join(f"{name} {count}" for name, count in drawn.most_common())
            print(f"| {column}: {label} | {drawn.total()} | {counts} |")
    held_out = sorted({one.labels["clip"] for one in samples})[_HELD_OUT]
    print(f"\nAll clips: {summarize(samples)}")
    print(f"Held-out clips: {summarize([one for one in samples if one.labels['clip'] in held_out])}\n")


def summarize(samples: Sequence[Sample]) -> str:
    right = sum(
        all(one.labels[column] in ("", drawn) for column, drawn in describe(one.expression).items())
        for one in samples
    )
    with_features = sum(one.expression is not None for one in samples)
    return f"every label is met in {right} of {len(samples)} frames; {with_features} have drawn features."


def report_scores(samples: Sequence[Sample]) -> None:
    print("| question | frames | ours | blendshapes |\n|---|--:|--:|--:|")
    for question in QUESTIONS:
        positives, negatives = (
            np.array([
                (question.ours(one.expression), question.theirs(one.blendshapes))
                for one in samples
                if one.expression and one.blendshapes is not None and one.labels[question.column] == label
            ]).reshape(-1, 2)
            for label in (question.positive, question.negative)
        )  # fmt: skip
        areas = " | ".join(
            f"{area_under_roc(*pair):.2f}" for pair in zip(positives.T, negatives.T, strict=True)
        )
        name = f"{question.positive} or {question.negative}"
        print(f"| {name} | {len(positives)} and {len(negatives)} | {areas} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    data = parser.parse_args().data
    clips: dict[Path, dict[int, dict[str, str]]] = defaultdict(dict)
    with LABELS.open(newline="", encoding="utf-8") as file:
        for row in csv.DictReader(file):
            clips[data / row["clip"]][int(row["frame"])] = row
    if missing := [clip for clip in clips if not clip.is_file()]:
        parser.error(f"{missing[0]} is missing: give the folder with the clips of {LABELS.name}")
    blendshapes = Blendshapes()
    samples = [one for clip, rows in clips.items() for one in measure(clip, rows, blendshapes)]
    report_drawing(samples)
    report_scores(samples)


if __name__ == "__main__":
    main()

"""Train the accessory model on the parser's data, on one thread. Repeating the command resumes it.

PYTHONPATH=train python -m subjects.accessories data/subjects --faces FACES --out runs/accessories
"""

from __future__ import annotations

import argparse
import logging
from pathlib import Path

import cv2
import numpy as np
import torch
from people.labels import read_label, read_rgb
from person_colours.network import HeadProgram, Recipe, TrainableHeadNetwork
from person_colours.samples import MARGIN, film
from torch import Tensor
from torch.nn.functional import softplus

from scenivid.perception.faces.accessory_model import CROP_PX, CROP_UNITS, OUTPUTS, WEIGHTS, normalise
from scenivid.perception.faces.landmarks import with_mesh_eyes
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings
from scenivid.training.run.acceleration import MixedPrecision
from scenivid.training.run.loop import train
from subjects.descriptions import Description, read_descriptions
from subjects.faces import crop, locate_face, square_around
from subjects.labels import EYE_LABELS, Label
from subjects.prepare import FACE_CROP, FACES_ACROSS

_RECIPE = Recipe(
    run=RunSettings(steps=3200, checkpoint_minutes=2, log_every=100, tensorboard=False),
    encoder_rate=3e-3,
    frozen=("stem", "block0", "block1", "depthwise"),
    mixup=0.15,
    average=0.997,
)
_SHARES = {
    "faces": 44,
    "heads": 20,
    "covered": 12,
    "street-faces": 7,
    "everyday-faces": 5,
    "glasses": 5,
    "false-beards": 7,
}
_BEARDED_WEIGHT = 2.0
"""How often a head with a beard is drawn, relative to the others of its folder."""
_FACE_UNITS = 2.5
"""The size of a face in head units."""
_ABSENT = 0.005
_PRESENT = 0.06
"""Limits of a part's area divided by the face's. Between them, its label is unknown."""


class AccessoryProgram(HeadProgram):
    """Keeps a crop of each head in memory. Its targets say, for each output, whether it is true and false."""

    def __init__(self, data: Path, descriptions: dict[str, Description]) -> None:
        torch.manual_seed(_RECIPE.run.seed)
        super().__init__(_RECIPE, TrainableHeadNetwork(load_efficientnet(), dict.fromkeys(OUTPUTS, 1)))
        self._mixed = MixedPrecision(torch.device("cpu"), "bf16")
        self._crops: list[np.ndarray] = []
        self._targets: list[np.ndarray] = []
        self._probabilities: list[float] = []
        for folder, share in _SHARES.items():
            labels = {
                path: one
                for path in sorted((data / folder).glob("*.jpg"))
                if Label.FACE in (one := read_label(path))
            }
            self._crops += [_crop_face(path, label) for path, label in labels.items()]
            targets = [
                _read_description(descriptions[path.stem]) if folder == "faces" else _read_areas(label)
                for path, label in labels.items()
            ]
            weights = np.array([_BEARDED_WEIGHT ** one[0, 0] for one in targets])
            self._targets += targets
            self._probabilities.extend(weights / weights.sum() * share / sum(_SHARES.values()))

    def _draw(self, rng: np.random.Generator) -> tuple[Tensor, ...]:
        chosen = rng.choice(len(self._crops), _RECIPE.batch, p=self._probabilities)
        images = [normalise(film(self._crops[one] / np.float32(255), CROP_PX, rng)) for one in chosen]
        targets = [self._targets[one] for one in chosen]
        return torch.from_numpy(np.stack(images)), torch.from_numpy(np.stack(targets)).float()

    def _compute_losses(self, images: Tensor, *targets: Tensor) -> dict[str, Tensor]:
        with self._mixed.cast():
            logits = torch.cat(self.net(images), 1).float()
        true, false = targets[0].unbind(2)
        return dict(zip(OUTPUTS, (true * softplus(-logits) + false * softplus(logits)).mean(0), strict=True))


def _crop_face(path: Path, label: np.ndarray) -> np.ndarray:
    centre, side = locate_face(label)
    for folder in ("heads", "faces"):  # a mesh doesn't grow with the beard, as the labels do
        if (mesh := path.parent.with_name(folder) / f"{path.stem}.npy").exists():
            face = with_mesh_eyes(np.load(mesh))
            centre, side = face.centre, _FACE_UNITS * face.unit
    if path.parent.name.endswith(("-faces", "covered")):
        centre, side = np.full(2, FACE_CROP / 2), FACE_CROP / FACES_ACROSS
    pixels = round(MARGIN * CROP_PX)
    return crop(
        read_rgb(path), square_around(centre, MARGIN * CROP_UNITS * side / _FACE_UNITS, pixels), pixels
    )


def _read_description(one: Description) -> np.ndarray:
    beard = one.has_beard, one.facial_hair == "none"
    return np.array(
        [
            beard,
            (one.glasses != "none", one.glasses == "none"),
            (one.glasses == "dark", one.glasses == "clear"),
        ]
    )


def _read_areas(label: np.ndarray) -> np.ndarray:
    counts = np.bincount(label.ravel(), minlength=Label.UNKNOWN)
    areas = counts / counts[Label.FACE]
    beard, glasses = (
        (areas[one] > _PRESENT, areas[one] < _ABSENT) for one in (Label.FACIAL_HAIR, Label.GLASSES)
    )
    eyes = areas[EYE_LABELS].sum()
    dark = glasses[0] and eyes + areas[Label.ANY_SKIN] < _ABSENT, glasses[0] and eyes > _ABSENT
    return np.array([beard, glasses, dark])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder filled by the other scripts in train/subjects")
    parser.add_argument("--faces", type=Path, required=True, help="folder with the labels.csv of FACES")
    parser.add_argument("--out", type=Path, default=Path("runs") / WEIGHTS.stem)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    program = AccessoryProgram(args.data, read_descriptions(args.faces))

    def export(step: int) -> None:
        card = ModelCard(
            name=WEIGHTS.stem,
            architecture=WEIGHTS.stem,
            description="Whether a face has a beard and glasses: a fine-tuned EfficientNet-Lite0.",
            licence="Apache-2.0",
            recipe=f"python -m subjects.accessories, {step} steps of {_RECIPE.batch} samples",
        )
        program.average.export(args.out / WEIGHTS.name, card)

    train(program, _RECIPE, args.out, _RECIPE.run, export=export)


if __name__ == "__main__":
    main()

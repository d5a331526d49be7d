"""Fine-tune the accessory model, on one thread. Repeating the command resumes it.

PYTHONPATH=train python -m subjects.accessories DATA --start start.safetensors --out runs/accessories
"""

from __future__ import annotations

import argparse
import logging
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import torch
from numpy.random import Generator
from people import eyewear
from person_colours.heads import TONE_GROUPS
from person_colours.network import HeadProgram, Recipe, TrainableHeadNetwork
from person_colours.samples import MARGIN, film
from torch import Tensor
from torch.nn.functional import softplus

from scenivid.effects.layers import face_models
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.geometry import Array, View, invert
from scenivid.perception.faces.accessory_model import CROP_PX, CROP_UNITS, OUTPUTS, WEIGHTS, normalise
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.landmarks import settle, transform, with_mesh_eyes
from scenivid.perception.faces.placement import FOUND
from scenivid.perception.people import MESH_SIDE, PeopleModels
from scenivid.perception.segmenter import read_weights
from scenivid.pixels import Clip
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings
from scenivid.training.run.loop import train
from subjects import lower_face
from subjects.bearded_heads import BeardedHead, WornGlasses, read_bearded_heads

_RECIPE = Recipe(
    run=RunSettings(steps=3200, checkpoint_minutes=2, log_every=100, tensorboard=False),
    learning_rate=1.5e-3,
    encoder_rate=2e-3,
    frozen=("stem", "block0", "block1", "depthwise"),
    mixup=0.1,
    average=0.997,
)
_SHARES = {
    "bare": 0.33,
    "decoy": 0.17,
    "pasted skin": 0.05,
    "filmed": 0.25,
    "whitened": 0.03,
    "pasted": 0.09,
    "drawn": 0.08,
}
"""Of the samples. The first three have no facial hair."""
_DECOYS = (
    lower_face.hold_microphone,
    lower_face.hold_microphone,
    lower_face.hold_thing,
    lower_face.paint_lips,
    lower_face.shade_jaw,
)
_CUTS = ("moustache", "goatee", "full")
"""Each has the regions of those before it."""
_DECOY_ON_BEARD = 0.06
"""The share of beards with a microphone, which would otherwise prove that there is none."""
_VISIBLE = 0.3
_LEAST_PX = 70
"""A change of log RGB, and the pixels that must have it. A fainter beard would teach to invent one."""
_BLACK = 0.05
"""Added before a logarithm."""
_DRAWN_GLASSES = 0.25
"""The share of the bare faces that get some."""
_REFLECTIONS = 0.3
"""The same for the reflections in clear lenses."""
_SHADED_EYES = 0.2
_DISTANT = 0.3
"""The share of the samples that are reduced and compressed."""
_DISTANT_UNITS = (9, 24)
_QUALITIES = (25, 85)
"""The ranges of their head unit in pixels, and of their JPEG quality."""
_FACES_WEIGHT = 3.0
"""How often a head of FACES is drawn, relative to the others, which are mostly synthetic or young women."""
_BALANCE = 0.5
"""1 would draw each cut equally often in each third of the skin tones."""
_MAX_YAW = 0.75
"""In radians. Beyond it, the mesh is too rough to draw on."""
_YAW_SPREAD = 0.08
"""By about this many radians, the owner of a pasted region may be turned differently."""
_SEARCH_PX = 256
_SEARCH_UNITS = 6.5
"""The side of the crop in which the mesh is placed."""
_MESH_UNITS = 4.2
"""The same for the mesh model's first view."""


@dataclass(frozen=True, eq=False)
class Portrait:
    """A crop with `MARGIN` around one face."""

    rgb: Array
    """uint8."""
    face: Face | None
    """In the crop, if it can be drawn on."""
    cut: str
    """As `Description.facial_hair`."""
    glasses: WornGlasses
    grin: str
    """As in `BeardedHead`."""
    tone: int
    """The index in `TONE_GROUPS`."""
    weight: float

    @property
    def image(self) -> Array:
        """RGB in 0..1."""
        return np.asarray(self.rgb / np.float32(255))


class Pool:
    """Portraits to draw from, partly balanced by their cut and their tone."""

    def __init__(self, portraits: Sequence[Portrait]) -> None:
        self._portraits = portraits
        counts = Counter((one.cut, one.tone) for one in portraits)
        weights = np.array([one.weight * counts[one.cut, one.tone] ** -_BALANCE for one in portraits])
        self._probabilities = weights / weights.sum()
        self._yaws = np.array([one.face.yaw if one.face else np.inf for one in portraits])

    def choose(self, rng: Generator) -> Portrait:
        return self._portraits[rng.choice(len(self._portraits), p=self._probabilities)]

    def choose_like(self, rng: Generator, face: Face) -> Portrait:
        """One that is turned like this face."""
        return self._portraits[abs(self._yaws - rng.normal(face.yaw, _YAW_SPREAD)).argmin()]


class AccessoryProgram(HeadProgram):
    """Keeps a crop of each head in memory. Its targets say, for each output, whether it is true and false."""

    def __init__(self, portraits: Sequence[Portrait], start: Path) -> None:
        torch.manual_seed(_RECIPE.run.seed)
        net = TrainableHeadNetwork(load_efficientnet(), dict.fromkeys(OUTPUTS, 1))
        weights = read_weights(start)
        for name in OUTPUTS:  # a new output starts without an opinion, and looks where the glasses do
            for part in "weight", "bias":
                weights.setdefault(f"{name}.{part}", 0 * weights[f"glasses.{part}"])
                weights.setdefault(f"{name}_attention.{part}", weights[f"glasses_attention.{part}"])
        net.start_from(weights)
        super().__init__(_RECIPE, net)
        bare = [one for one in portraits if one.cut == "none"]
        bearded = [one for one in portraits if one.cut in _CUTS]
        self._bare, self._bearded = Pool(bare), Pool(bearded)
        self._bare_meshes = Pool([one for one in bare if one.face])
        self._bearded_meshes = Pool([one for one in bearded if one.face])

    def _draw(self, rng: Generator) -> tuple[Tensor, ...]:
        images, targets = [], []
        for kind in rng.choice([*_SHARES], _RECIPE.batch, p=[*_SHARES.values()]):
            one = self._make_sample(rng, kind)
            if one.face and one.cut != "none" and rng.random() < _DECOY_ON_BEARD:
                one = replace(one, rgb=to_uint8(lower_face.hold_microphone(rng, one.image, one.face)))
            if one.face:
                one = _vary_eyes(rng, one, one.face)
            image = film(one.image, CROP_PX, rng)
            images.append(normalise(_move_away(rng, image) if rng.random() < _DISTANT else image))
            targets.append(_list_targets(one))
        return torch.from_numpy(np.stack(images)), torch.from_numpy(np.stack(targets)).float()

    def _make_sample(self, rng: Generator, kind: str) -> Portrait:
        if kind in ("bare", "filmed"):
            return (self._bare if kind == "bare" else self._bearded).choose(rng)
        one = (self._bearded_meshes if kind == "whitened" else self._bare_meshes).choose(rng)
        face, cut = one.face, one.cut
        assert face
        if kind == "decoy":
            decoy = _DECOYS[rng.integers(len(_DECOYS))]
            image = decoy(rng, one.image, face)
            if one.grin == "yes" and decoy in (lower_face.hold_microphone, lower_face.hold_thing):
                one = replace(one, grin="unsure")
        elif kind == "whitened":
            image = lower_face.whiten_beard(rng, one.image, face, cut)
        elif kind == "drawn":
            cut = str(rng.choice(_CUTS))
            image = lower_face.draw_beard(rng, one.image, face, cut)
        else:
            owner = (self._bearded_meshes if kind == "pasted" else self._bare_meshes).choose_like(rng, face)
            assert owner.face
            # A part of a full beard is a goatee, and there are few real ones.
            region = "goatee" if owner.cut == "full" and rng.random() < 0.4 else owner.cut
            if kind == "pasted":
                cut = region
            else:
                region = str(rng.choice(_CUTS))
            image = lower_face.paste_lower_face(rng, one.image, face, owner.image, owner.face, region)
        is_faint = (abs(np.log((image + _BLACK) / (one.image + _BLACK))).mean(2) > _VISIBLE).sum() < _LEAST_PX
        return one if is_faint else replace(one, rgb=to_uint8(image), cut=cut)

    def _compute_losses(self, images: Tensor, *targets: Tensor) -> dict[str, Tensor]:
        logits = torch.cat(self.net(images), 1)
        true, false = targets[0].unbind(2)
        return dict(zip(OUTPUTS, (true * softplus(-logits) + false * softplus(logits)).mean(0), strict=True))


def read_portraits(data: Path, models: PeopleModels) -> list[Portrait]:
    """The heads that aren't held out."""
    return [_read_portrait(one, data, models) for one in read_bearded_heads(data) if not one.is_held_out]


def _read_portrait(one: BeardedHead, data: Path, models: PeopleModels) -> Portrait:
    around = to_uint8(one.head.crop(data, _SEARCH_PX, _SEARCH_UNITS))
    canvas = Canvas.of(Clip(np.ascontiguousarray(around.transpose(2, 0, 1)[None]), (Fraction(0),)))
    centre, unit, roll = np.full(2, (_SEARCH_PX - 1) / 2), _SEARCH_PX / _SEARCH_UNITS, 0.0
    points, presence = settle(models, canvas, View.square(centre, _MESH_UNITS * unit, MESH_SIDE))
    face = with_mesh_eyes(points)
    if presence > FOUND:
        centre, unit, roll = face.centre, face.unit, face.roll
    view = View.square(centre, MARGIN * CROP_UNITS * unit, round(MARGIN * CROP_PX), roll)
    is_drawable = presence > FOUND and abs(face.yaw) < _MAX_YAW
    return Portrait(
        rgb=to_uint8(view.read(canvas)),
        face=transform(face, invert(view.matrix)) if is_drawable else None,
        cut=one.facial_hair,
        glasses=one.glasses,
        grin=one.grin,
        tone=next(index for index, tones in enumerate(TONE_GROUPS.values()) if one.head.tone in tones),
        weight=_FACES_WEIGHT if one.is_from_faces else 1.0,
    )


def _vary_eyes(rng: Generator, one: Portrait, face: Face) -> Portrait:
    """Add glasses, reflections in them, or shadows that can pass for them."""
    image, worn = one.image, one.glasses
    if rng.random() < _SHADED_EYES:
        image = eyewear.shade_eyes(rng, image, face)
    if worn.lenses == "none" and rng.random() < _DRAWN_GLASSES:
        drawn = eyewear.Glasses.choose(rng)
        image, _ = eyewear.wear_glasses(rng, image, face, drawn)
        lenses = "clear" if drawn.lenses == "clear" else "dark"
        worn = WornGlasses(lenses, drawn.shape, "thick" if drawn.is_thick else "wire")
    elif worn.lenses == "clear" and rng.random() < _REFLECTIONS:
        image = eyewear.reflect_in_lenses(rng, image, face)
    return replace(one, rgb=to_uint8(image), glasses=worn)


def _move_away(rng: Generator, image: Array) -> Array:
    """The model's input as a video shows it at a distance."""
    side = round(CROP_UNITS * np.exp(rng.uniform(*np.log(_DISTANT_UNITS))))
    small = cv2.resize(image, (side, side), interpolation=cv2.INTER_AREA)
    small = cv2.GaussianBlur(small, (0, 0), rng.uniform(0.2, 0.8), sigmaY=rng.uniform(0.2, 0.8))
    left, top = rng.integers(0, 16, 2)  # moves the codec's blocks
    padded = np.pad(to_uint8(small), ((top, 0), (left, 0), (0, 0)), "edge")
    _, file = cv2.imencode(".jpg", padded, [cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(*_QUALITIES))])
    decoded = np.asarray(cv2.imdecode(file, cv2.IMREAD_COLOR))
    return np.asarray(cv2.resize(decoded[top:, left:] / np.float32(255), (CROP_PX, CROP_PX)))


def _list_targets(one: Portrait) -> Array:
    """For each of `OUTPUTS`, the weight with which it is true and false."""
    lenses, shape, rims = one.glasses.lenses, one.glasses.shape, one.glasses.rims
    return np.array(
        [
            (one.cut != "none", one.cut == "none"),
            (lenses in ("clear", "tinted", "dark"), lenses == "none"),
            (lenses == "dark", lenses in ("none", "clear")),
            (one.cut in ("goatee", "full"), one.cut == "moustache"),
            (one.cut == "full", one.cut == "goatee"),
            (one.grin == "yes", one.grin == "no"),
            (shape == "round", shape == "square"),
            (shape == "half-rim", shape in ("round", "square")),
            (shape == "rimless", shape in ("round", "square", "half-rim")),
            (rims == "thick", rims == "wire"),
        ]
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="the folder that scenivid/weights/accessories.md describes")
    parser.add_argument("--start", type=Path, required=True, help="the weights to start from")
    parser.add_argument("--out", type=Path, default=Path("runs") / WEIGHTS.stem)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    notes: list[str] = []
    if (models := face_models(notes)) is None:
        raise SystemExit(notes[0])
    program = AccessoryProgram(read_portraits(args.data, models), args.start)

    def export(step: int) -> None:
        card = ModelCard(
            name=WEIGHTS.stem,
            architecture=WEIGHTS.stem,
            description="Finds glasses and a beard with their shapes, and a grin: EfficientNet-Lite0.",
            licence="Apache-2.0",
            recipe=f"python -m subjects.accessories, {step} steps of {_RECIPE.batch} samples",
        )
        program.average.export(args.out / WEIGHTS.name, card)

    train(program, _RECIPE, args.out, _RECIPE.run, export=export)


if __name__ == "__main__":
    main()

"""Tells what each region of an image is, from DINOv2's features. weights/scene_model.md is the model card."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from enum import IntEnum
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.machine.compiled_cache import file_stamp
from scenivid.machine.compiled_models import compile_cached, identify_model
from scenivid.perception import people_parser, scene_encoder, scene_graph, scene_layers, segmenter
from scenivid.perception.scene_encoder import read_encoder
from scenivid.perception.scene_graph import SceneRequest, build_graph, compiler_settings
from scenivid.perception.scene_layers import PATCH, classify
from scenivid.perception.segmenter import Image, read_weights

if TYPE_CHECKING:
    import torch

WEIGHTS = Path(__file__).parents[1] / "weights" / "scene_model.safetensors"
PET_WEIGHTS = WEIGHTS.with_name("pet_features.safetensors")
SKY_WEIGHTS = WEIGHTS.with_name("sky_decoder.safetensors")
_PATCHES = 32 * 18
"""Number of patches in which the model sees a whole frame. Its time is about proportional to this."""


class SceneClass(IntEnum):
    """The classes, in the order of the output's channels."""

    BACKGROUND = 0
    """Furniture and vehicles included."""
    SKIN = 1
    """With the whole face, its beard and its glasses."""
    HAIR = 2
    CLOTHES = 3
    """Hats and shoes included."""
    ANIMAL = 4
    THING = 5
    """What can be held, such as food, paper, tableware and toys. Far from people, it may be background."""


PARSER_CLASSES = {
    SceneClass.BACKGROUND: [people_parser.BACKGROUND],
    SceneClass.SKIN: [
        people_parser.SKIN,
        people_parser.FACE,
        people_parser.FACIAL_HAIR,
        people_parser.GLASSES,
    ],
    SceneClass.HAIR: [people_parser.HAIR],
    SceneClass.CLOTHES: [people_parser.CLOTHES, people_parser.HAT],
    SceneClass.ANIMAL: [people_parser.ANIMAL],
    SceneClass.THING: [people_parser.OBJECT],
}
"""The people parser's classes that make up each class."""

PET_EYE = len(SceneClass)
PET_NOSE = PET_EYE + 1
"""The channels after the classes: the share of each cell that a pet's open eye, or its nose, covers."""
SKY_MAPS = slice(PET_NOSE + 1, PET_NOSE + 3)
"""The last two channels: the probability that a cell shows some sky, and that something stands in that sky,
such as a rainbow, smoke, fireworks or a kite."""

SceneModel = Callable[[Image], Image]
"""From sRGB in 0..1, [h, w, 3] with multiples of `PATCH`, to [10, h/7, w/7]: the probabilities of the six
classes, `PET_EYE`, `PET_NOSE` and `SKY_MAPS`."""


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width to which a whole frame is resized for the model."""
    scale = math.sqrt(_PATCHES / (height * width))
    return PATCH * max(round(scale * height), 1), PATCH * max(round(scale * width), 1)


def load_scene_model(encoder: Path, allow_bf16: bool = False, decoder: Path = WEIGHTS) -> SceneModel:
    """The model of a run on the CPU: with 8-bit weights, and from the cache of compiled models if possible.

    Args:
        encoder: the file of DINOv2-small, which is read only if the cache has no entry for it.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: some weights are missing or damaged.
    """

    def build() -> Any:
        arrays = read_encoder(encoder, is_quantized=True) | _read_narrow_decoders() | read_weights(decoder)
        return build_graph(classify, arrays)

    settings = compiler_settings(allow_bf16)
    return SceneRequest(compile_cached(build, settings, [], identify_scene_model(encoder, decoder)))


def identify_scene_model(encoder: Path, decoder: Path = WEIGHTS) -> str:
    """Name the weights and the layers of that model, without loading it."""
    modules = scene_encoder, scene_graph, scene_layers, segmenter
    sources = [Path(__file__), *(Path(str(module.__file__)) for module in modules)]
    return identify_model([decoder, PET_WEIGHTS, SKY_WEIGHTS, *sources], file_stamp(encoder))


def cuda_scene_model(
    encoder: Mapping[str, Image], device: torch.device | str, decoder: Path = WEIGHTS
) -> SceneModel:
    """The same model on a GPU."""
    from scenivid.perception.scene_tensors import CudaScene

    return CudaScene({**encoder, **_read_narrow_decoders()}, decoder, device)


def from_parser(parts: Image) -> Image:
    """Sum the people parser's probabilities, [K, h, w], to those of these classes, [6, h, w]."""
    return np.stack([parts[PARSER_CLASSES[one]].sum(0) for one in SceneClass])


def _read_narrow_decoders() -> dict[str, Image]:
    return read_weights(PET_WEIGHTS) | read_weights(SKY_WEIGHTS)

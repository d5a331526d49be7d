"""The built-in people parser. weights/people_parser.md is its model card."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from pathlib import Path

from scenivid.machine.lazy import torch
from scenivid.perception.recall import recall_probabilities
from scenivid.perception.segmenter import Image, Segmenter

WEIGHTS = Path(__file__).parents[1] / "weights" / "people_parser.safetensors"

# The classes, in the order of the output's channels. Those from `SKIN` to `FACE` are the parts of a person.
BACKGROUND = 0
SKIN = 1
"""Skin outside the face: ears, neck, hands and limbs."""
HAIR = 2
FACIAL_HAIR = 3
CLOTHES = 4
HAT = 5
GLASSES = 6
"""With all that is seen through the lenses."""
FACE = 7
"""The visible part of a face: its skin, eyes, brows, lips and mouth."""
ANIMAL = 8
OBJECT = 9
"""What a person holds or rides, or the object of a close-up."""
# The features are parts of `FACE`, or of `GLASSES`, and are counted there too.
EYE = 10
"""With its lashes; open, shut or behind a clear lens."""
SHUT_EYE = 11
EYE_BEHIND_LENS = 12
BROW = 13
MOUTH = 14
"""With the lips."""

Parser = Callable[[Image], Image]
"""From RGB in 0..1, [h, w, 3], to the probability of each class, [K, h/2, w/2]."""


class PeopleParser(Segmenter):
    """The network's classes exclude each other; a call adds each to those that contain it."""

    def __call__(self, rgb: Image) -> Image:
        (parts,) = recall_probabilities(self.identity, rgb, lambda: self.predict(rgb)[:1])
        return _nest_classes(parts)


def people_parser(allow_bf16: bool = False) -> Segmenter:
    """The parser, which is kept for later runs with the same argument; see `Segmenter` for that."""
    return _load(allow_bf16)


def cuda_parser(device: torch.device | str) -> Parser:
    """The same parser on a GPU. It isn't kept, so its memory is freed with the run."""
    from scenivid.perception.segmenter_tensors import CudaSegmenter

    segmenter = CudaSegmenter(WEIGHTS, torch.device(device))
    return lambda rgb: _nest_classes(segmenter(rgb))


def release_parser() -> None:
    """Stop keeping the parser, so that its memory is freed once nobody uses it."""
    _load.cache_clear()


def _nest_classes(parts: Image) -> Image:
    parts[EYE] += parts[SHUT_EYE]
    parts[FACE] += parts[EYE] + parts[BROW] + parts[MOUTH]
    parts[GLASSES] += parts[EYE_BEHIND_LENS]
    parts[EYE] += parts[EYE_BEHIND_LENS]
    return parts


@cache
def _load(allow_bf16: bool) -> Segmenter:
    return PeopleParser(WEIGHTS, "Finding people", allow_bf16)

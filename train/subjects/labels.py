"""The label numbers of train/recipes/subjects.toml, and the validation split."""

from __future__ import annotations

import re
import tomllib
import zlib
from enum import IntEnum
from functools import cache
from pathlib import Path

import cv2
import numpy as np

_RECIPE = Path(__file__).parents[1] / "recipes" / "subjects.toml"


class Label(IntEnum):
    """The recipe's `classes`, followed by its `unions`."""

    BACKGROUND = 0
    SKIN = 1
    HAIR = 2
    FACIAL_HAIR = 3
    CLOTHES = 4
    HAT = 5
    GLASSES = 6
    FACE = 7
    ANIMAL = 8
    OBJECT = 9
    OPEN_EYE = 10
    SHUT_EYE = 11
    EYE_BEHIND_LENS = 12
    BROW = 13
    MOUTH = 14
    PERSON = 15
    BODY = 16
    """Any part of a person outside the face."""
    SKIN_OR_FACE = 17
    FACE_OR_COVER = 18
    """Face, facial hair or glasses."""
    ANY_SKIN = 19
    """Skin, or any part of a face."""
    ANY_EYE = 20
    CLOTHES_OR_HAT = 21
    CLOTHES_OR_OBJECT = 22
    NOT_PERSON = 23
    INANIMATE = 24
    """Anything but skin, hair and animals."""
    UNKNOWN = 255


EYE_LABELS = [Label.OPEN_EYE, Label.SHUT_EYE, Label.EYE_BEHIND_LENS, Label.ANY_EYE]
FACE_LABELS = [
    Label.FACE,
    Label.FACIAL_HAIR,
    Label.GLASSES,
    Label.FACE_OR_COVER,
    Label.BROW,
    Label.MOUTH,
    *EYE_LABELS,
]
"""The labels that only faces have."""
PERSON_LABELS = [*range(Label.SKIN, Label.ANIMAL), *range(Label.OPEN_EYE, Label.CLOTHES_OR_OBJECT)]
"""The labels that only people have."""


@cache
def allowed_classes() -> np.ndarray:
    """Whether each label number allows each class, [256, classes]."""
    recipe = tomllib.loads(_RECIPE.read_text("utf-8"))
    allowed = np.ones((Label.UNKNOWN + 1, len(recipe["classes"])), bool)
    for number, names in enumerate([*recipe["classes"], *recipe["unions"]]):
        allowed[number] = np.isin(recipe["classes"], names)
    return allowed


def is_held_out(name: str) -> bool:
    """Whether a photograph of EVERYDAY or FACES is among the fifth that is never trained on."""
    return zlib.crc32(name.encode()) % 5 == 0


def held_out_things(names: list[str]) -> set[str]:
    """All photographs of every fifth object. Their names are OBJECT-NUMBER."""
    object_of = {name: re.sub(r"-\d+$", "", name) for name in names}
    held_out = sorted(set(object_of.values()))[2::5]
    return {name for name in names if object_of[name] in held_out}


def grow(mask: np.ndarray, radius: float) -> np.ndarray:
    """Dilate a boolean mask by a radius in pixels."""
    return np.asarray(cv2.distanceTransform((~mask).astype(np.uint8), cv2.DIST_L2, 3) <= radius)

"""The label numbers of train/recipes/subjects.toml, and the validation split."""

from __future__ import annotations

import re
import zlib
from enum import IntEnum

import cv2
import numpy as np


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
    PERSON = 10
    BODY = 11
    """Any part of a person outside the face."""
    SKIN_OR_FACE = 12
    FACE_OR_COVER = 13
    """Face, facial hair or glasses."""
    CLOTHES_OR_OBJECT = 14
    NOT_PERSON = 15
    INANIMATE = 16
    """Anything but skin, hair and animals."""
    UNKNOWN = 255


PERSON_LABELS = [*range(Label.SKIN, Label.ANIMAL), *range(Label.PERSON, Label.CLOTHES_OR_OBJECT)]
"""The labels that only people have."""


def is_held_out(name: str) -> bool:
    """Whether an everyday photograph is among the fifth that is never trained on."""
    return zlib.crc32(name.encode()) % 5 == 0


def held_out_things(names: list[str]) -> set[str]:
    """All photographs of every fifth object. Their names are OBJECT-NUMBER."""
    object_of = {name: re.sub(r"-\d+$", "", name) for name in names}
    held_out = sorted(set(object_of.values()))[2::5]
    return {name for name in names if object_of[name] in held_out}


def grow(mask: np.ndarray, radius: float) -> np.ndarray:
    """Dilate a boolean mask by a radius in pixels."""
    return np.asarray(cv2.distanceTransform((~mask).astype(np.uint8), cv2.DIST_L2, 3) <= radius)

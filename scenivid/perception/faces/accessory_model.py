"""Tells whether a face has a beard and glasses. weights/accessories.md is the model card."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import numpy as np

from scenivid.imaging.geometry import Array, View
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.head_network import HeadNetwork

WEIGHTS = Path(__file__).parents[2] / "weights" / "accessories.safetensors"
OUTPUTS = "beard", "glasses", "dark_lenses"
"""Each is one logit. A moustache counts as a beard, and the last means nothing without glasses."""
CROP_PX = 112
CROP_UNITS = 3.5
"""The side of the model's input, in pixels and in head units. Every face is resized to that."""

_FACE = slice(CROP_PX // 5, -CROP_PX // 5)  # the rows and columns that show mostly the face
_CONTRAST = 0.45  # the standard deviation to which those pixels are scaled
_NOISE = 0.015  # added to theirs before dividing by it
_LIMIT = 2.0


def classify_accessories(head: Head, cover: Cover) -> Array:
    """The probability of each of `OUTPUTS`, from the face without its cover, and from its mirror image."""
    face = head.face
    view = View.square(face.centre, CROP_UNITS * face.unit, CROP_PX, face.roll)
    image = normalise(cover.paint_out(view.read(head.frame), view))
    logits = np.mean([_load()(np.ascontiguousarray(one)) for one in (image, image[..., ::-1])], 0).ravel()
    return np.asarray(1 / (1 + np.exp(-logits)))


def normalise(crop: Array) -> Array:
    """The network's input, [3, h, w]. The face's mean colour and its contrast are removed."""
    centred = crop - crop[_FACE, _FACE].mean((0, 1))
    gain = _CONTRAST / (centred[_FACE, _FACE].std() + _NOISE)
    return np.asarray((gain * centred).clip(-_LIMIT, _LIMIT), np.float32).transpose(2, 0, 1)


@cache
def _load() -> HeadNetwork:
    return HeadNetwork(WEIGHTS, OUTPUTS, CROP_PX, "Finding beards and glasses")

"""Finds glasses and a beard with their shapes, and a grin. weights/accessories.md is the model card."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Literal

import numpy as np

from scenivid.imaging.geometry import Array, View
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.head_network import HeadNetwork

WEIGHTS = Path(__file__).parents[2] / "weights" / "accessories.safetensors"
OUTPUTS = "beard", "glasses", "dark_lenses", "chin", "cheeks", "grin", "round", "half_rim", "rimless", "thick"
"""Each is one logit. A moustache counts as a beard, and a grin is a smile that shows teeth. `chin`
presumes a beard, `cheeks` presumes a beard on the chin, and the last four presume glasses."""
Cut = Literal["moustache", "goatee", "full"]
CROP_PX = 112
CROP_UNITS = 3.5
"""The side of the model's input, in pixels and in head units. Every face is resized to that."""

_FACE = slice(CROP_PX // 5, -CROP_PX // 5)  # the rows and columns that show mostly the face
_CONTRAST = 0.45  # the standard deviation to which those pixels are scaled
_NOISE = 0.015  # added to theirs before dividing by it
_LIMIT = 2.0
_ON_CHIN = 0.35  # a probability; a beard that becomes a moustache changes a face more than the reverse
_ON_CHEEKS = 0.6


def classify_accessories(head: Head, cover: Cover) -> Array:
    """The probabilities of a beard, of glasses and of dark lenses."""
    return _classify_uncovered(head, cover)[:3]


def classify_cut(head: Head) -> Cut:
    """The cut of the beard, if there is one."""
    chin, cheeks = _classify_uncovered(head, Cover.find(head))[3:5]
    return "moustache" if chin < _ON_CHIN else "goatee" if cheeks < _ON_CHEEKS else "full"


def classify_rims(head: Head) -> Array:
    """The probabilities that glasses are round, have half a rim, have none, and have a thick one."""
    return _classify_uncovered(head, Cover.find(head))[6:]


def rate_grin(head: Head) -> float:
    """The probability of a smile that shows teeth. It takes a third of the time of the others."""
    return float(_classify(normalise(_view_face(head.face).read(head.frame)))[5])


def normalise(crop: Array) -> Array:
    """The network's input, [3, h, w]. The face's mean colour and its contrast are removed."""
    centred = crop - crop[_FACE, _FACE].mean((0, 1))
    gain = _CONTRAST / (centred[_FACE, _FACE].std() + _NOISE)
    return np.asarray((gain * centred).clip(-_LIMIT, _LIMIT), np.float32).transpose(2, 0, 1)


def _view_face(face: Face) -> View:
    return View.square(face.centre, CROP_UNITS * face.unit, CROP_PX, face.roll)


def _classify_uncovered(head: Head, cover: Cover) -> Array:
    """From the face without its cover, and from its mirror image."""
    view = _view_face(head.face)
    image = normalise(cover.paint_out(view.read(head.frame), view))
    return _classify(image, image[..., ::-1])


def _classify(*images: Array) -> Array:
    """The probability of each of `OUTPUTS`, from its mean logit."""
    logits = np.mean([_load()(np.ascontiguousarray(one)) for one in images], 0).ravel()
    return np.asarray(1 / (1 + np.exp(-logits)))


@cache
def _load() -> HeadNetwork:
    return HeadNetwork(WEIGHTS, OUTPUTS, CROP_PX, "Finding beards and glasses")

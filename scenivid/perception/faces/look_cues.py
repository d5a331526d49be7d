"""Measures what a person can change about their head: the colour of the hair, lipstick and a beard.

A *cue* holds several measurements of one trait, as rows, each scaled so that 1 is a clear change. Other light
moves some of them, and another look moves all. A view that doesn't show the trait clearly has no cue.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.colours import Hair, colour_estimator, head_view
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.traits import is_clear_view, measure_whiskers, sample_lips, shows_mouth
from scenivid.perception.people_parser import HAIR

# Colours are in the units of `Head.relative`.
_PLAIN_LIGHT = np.array([(0.06, -0.06), (0.7, 0.6)])  # the least and the most hue of skin in such light
_DIMMEST = 0.1  # the skin's luma
_LIKELY = 0.5  # the parser's probability of hair
_ABOVE_BEARD = 0.8  # head units below the eyes
_LEAST_HAIR = 0.4  # square head units
_HAIR_CHANGE = np.array([0.7, 0.33, 0.33])  # sheen changes its brightness far more than its hue
_DYE = 0.9  # a change of hue that counts even if the model disagrees
_CLASS_CHANGE = 0.6  # of the probabilities of these groups
_SHADES = (
    (Hair.BLACK,),
    (Hair.BLACK, Hair.DARK_BROWN, Hair.BROWN),
    (Hair.DARK_BLOND, Hair.BLOND, Hair.GREY, Hair.WHITE),
    (Hair.RED,),
    (Hair.DYED,),
)
_LIPS_CHANGE = np.array([0.9, 0.35, 0.6])  # a warm lamp and a vivid grade change their yellowness
_BEARD_CHANGE = 0.7  # of its probability
_WHISKERS_CHANGE = 1.5  # of `FaceTraits.whiskers`


def compare_cues(first: Array, second: Array) -> Array:
    """The change that all measurements agree on. The cues' leading axes are broadcast."""
    return np.asarray(np.linalg.norm(first - second, axis=-1).min(-1))


def read_cues(head: Head, traits: Sequence[str]) -> dict[str, Array]:
    """The cues of those of some `TRAITS` that a head with landmarks shows clearly."""
    hue = -head.white[1:]
    is_plain_light = (hue == hue.clip(*_PLAIN_LIGHT)).all() and head.skin @ LUMA > _DIMMEST
    if not (is_plain_light and is_clear_view(head)):
        return {}
    cover = Cover.find(head)
    return {trait: cue for trait in traits if (cue := TRAITS[trait](cover)) is not None}


def _read_hair(cover: Cover) -> Array | None:
    head = cover.head
    face = head.face
    is_hair = (head.plane(HAIR) > _LIKELY) & (head.grid.points[..., 1] < _ABOVE_BEARD)
    if is_hair.sum() < _LEAST_HAIR * head.grid.unit**2:
        return None
    view = head_view(face.centre, face.unit, face.roll)
    estimate = colour_estimator()(cover.paint_out(view.read(head.frame), view))
    chances = dict(zip(Hair, estimate.hair_probabilities, strict=True))
    shades = np.array([sum(chances[one] for one in shade) for shade in _SHADES])
    colour = np.median(head.relative[is_hair], 0)
    by_model = [*(shades / (1 - chances[Hair.HIDDEN] + 1e-3) / _CLASS_CHANGE), *(colour[1:] / _DYE)]
    return _stack([*_relate(head, colour) / _HAIR_CHANGE, by_model])


def _read_lips(cover: Cover) -> Array | None:
    head = cover.head
    if not shows_mouth(cover):
        return None
    colour = np.median(head.at(head.relative, sample_lips(cover)), 0)
    return np.asarray(_relate(head, colour) / _LIPS_CHANGE)


def _read_beard(cover: Cover) -> Array | None:
    head = cover.head
    if not shows_mouth(cover):
        return None
    by_model = Accessories().add_view(head, True, 0.0).evidence[0] / _BEARD_CHANGE
    return np.array([[by_model], [measure_whiskers(head) / _WHISKERS_CHANGE]])


TRAITS: Mapping[str, Callable[[Cover], Array | None]] = {
    "hair": _read_hair,
    "lips": _read_lips,
    "beard": _read_beard,
}
"""By their names in `--character`."""


def _relate(head: Head, colour: Array) -> Array:
    """A colour against the skin and as filmed, [2, 3]. A lamp on both leaves the first, and one on the face
    alone leaves the second.
    """
    return np.array([colour, colour - head.white])


def _stack(rows: Sequence[Sequence[float] | Array]) -> Array:
    length = max(map(len, rows))
    return np.array([np.pad(row, (0, length - len(row))) for row in rows])

"""Whom a point means in frames in which another face has briefly taken the place of the chosen one."""

from fractions import Fraction
from types import SimpleNamespace

import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.engine.chosen_faces import ChosenFaces, _Target
from scenivid.engine.face_paths import FacePlace, Sighting
from scenivid.perception.person import HeadPlace

HEAD = HeadPlace(np.array([0.5, 0.5]), np.array([0.1, 0.1]))
GREEN = CharacterChoices(hair=(0, 1, 0))


@pytest.mark.parametrize(
    ("is_replaced", "role", "is_chosen"),
    [(True, 1, False), (True, 0, True), (True, None, True), (False, 1, True)],
)
def test_somebody_else_between_undetected_cuts_is_neither_recoloured_nor_kept(is_replaced, role, is_chosen):
    sighting = Sighting(Fraction(0), FacePlace.around(HEAD), is_replaced=is_replaced)
    path = SimpleNamespace(at=lambda _: sighting, is_near=lambda _: True, describe_loss=lambda _: None)
    faces = ChosenFaces([], CharacterChoices(), [(_Target("--character", path, Fraction(0), 0), GREEN)], [])
    person = SimpleNamespace(place=HEAD, role=role)
    assert (faces.choose(Fraction(0), person, [person]) == GREEN) == is_chosen
    faces = ChosenFaces([_Target("--keep-face", path, Fraction(0), 0)], CharacterChoices(), [], [])
    assert (faces.choose(Fraction(0), person, [person]) is None) == is_chosen

"""A toy gets no human face, and a person keeps theirs behind what they hold."""

from dataclasses import replace

import numpy as np
import pytest
from actors import Actor, Studio
from face_rig import FaceRig

from scenivid.perception.matte import Matte
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass

ACTOR = Actor(y=50, unit=25)
WHOLE, HEAD, FACE, BODY, NOTHING = np.s_[:], np.s_[:25], np.s_[9:25], np.s_[25:], np.s_[:0]
"""Rows of the scene map."""


def count_faces(monkeypatch, *things, trust=1.0):
    """The faces that are drawn in the last frame. In each, the scene model sees a thing in these rows."""
    studio = Studio(monkeypatch)
    rig = FaceRig(studio.parser, studio)
    for rows in things:
        classes = np.zeros((len(SceneClass), 50, 50), np.float32)
        classes[SceneClass.THING, rows] = 1
        classes[SceneClass.SKIN] = 1 - classes[SceneClass.THING]
        scene_map = SceneMap(classes, np.full((50, 50), trust, np.float32))
        rig(replace(studio.scene(ACTOR), matte=Matte(*np.ones((4, 100, 100), np.float32), scene=scene_map)))
    return len(rig.characters)


@pytest.mark.parametrize("rows", [WHOLE, HEAD], ids=["standing", "in a hand"])
def test_a_figurine_gets_no_face(monkeypatch, rows):
    assert count_faces(monkeypatch, rows, rows) == 0


@pytest.mark.parametrize("things", [[FACE], [BODY], [NOTHING, WHOLE]], ids=["cup", "parcel", "known"])
def test_a_person_behind_a_thing_keeps_their_face(monkeypatch, things):
    assert count_faces(monkeypatch, *things) == 1


def test_a_map_that_the_flow_has_lost_makes_nobody_a_toy(monkeypatch):
    assert count_faces(monkeypatch, WHOLE, trust=0.3) == 1

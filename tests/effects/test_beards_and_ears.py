"""Facial hair, ears, and highlights on the skin, with scripted landmarks and regions."""

from dataclasses import replace

import actors
import cv2
import numpy as np
import pytest
from actors import HAIR, Actor, Studio
from face_rig import FaceRig

from scenivid.engine.segments.states import load_states, save_states

CHIN = np.s_[140:144, 96:104]
EAR = np.s_[84:100, 141:149]
DARK_SKIN = (0.33, 0.21, 0.16)


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


def draw(studio, scene):
    FaceRig(studio.parser, studio)(scene)
    return scene.result.read()


def skin_beside_the_face(radii):
    colour = (np.multiply(Actor.skin, 0.9) * 255).tolist()
    return lambda image: cv2.ellipse(image, (137 + radii[0], 92), radii, 0, 0, 360, colour, -1)


def test_a_beard_is_flat_and_has_the_paint_of_the_hair(studio):
    beard = draw(studio, studio.scene(Actor(wears="beard"), grain=3))[CHIN]
    assert abs(beard - HAIR).max() < 0.03 and np.ptp(beard, axis=(0, 1)).max() < 0.01


def test_a_grey_beard_under_dark_hair_stays_grey(studio, monkeypatch):
    monkeypatch.setattr(actors, "BEARD_COLOUR", (0.62, 0.62, 0.62))
    beard = draw(studio, studio.scene(Actor(wears="beard")))[CHIN]
    assert beard.min() > 0.4 and np.ptp(beard) < 0.08


def test_an_ear_gets_an_inner_line_and_a_hand_does_not(studio):
    ear, hand = (
        draw(studio, studio.scene(Actor(), retouch=skin_beside_the_face(radii)))[EAR][..., 0]
        for radii in ((7, 14), (22, 30))
    )
    assert ear.min() < 0.5 < hand.min()


def test_a_beard_and_ears_resume_with_the_same_pixels(studio, tmp_path):
    whole, resumed = (FaceRig(studio.parser, studio) for _ in range(2))
    ear = skin_beside_the_face((7, 14))
    whole(studio.scene(Actor(wears="beard"), retouch=ear))
    save_states(whole.state(), tmp_path / "state")
    resumed.restore(load_states(tmp_path / "state"))
    scene = studio.scene(Actor(wears="beard", jaw=0.2), retouch=ear)
    again = replace(scene, result=scene.result.copy())
    whole(scene)
    resumed(again)
    assert np.array_equal(scene.result.luma, again.result.luma)


def test_a_highlight_beside_the_glasses_of_a_small_face_is_painted_over(studio):
    scene = studio.scene(Actor(skin=DARK_SKIN, wears="glasses"))
    spot = np.s_[69:72, 114:121]
    scene.result.luma[spot] = 0.6
    assert draw(studio, scene)[spot].max() < 1.15 * max(DARK_SKIN)


def test_an_eye_in_shadow_does_not_pass_for_a_covered_one(studio):
    def shade(image):
        image[75:86, 107:131] = np.multiply(Actor.skin, 0.15 * 255)
        return image

    layer = FaceRig(studio.parser, studio)
    layer(studio.scene(Actor(), retouch=shade))
    assert all(eye.on for eye in layer.characters[0].visibility.eyes)


def test_a_face_that_gets_paint_but_no_features_gives_a_note(studio):
    studio.sees_eyes = False
    draw(studio, scene := studio.scene(Actor(presence=-20)))
    assert not np.array_equal(scene.result.luma, scene.source.luma)
    assert scene.outcomes.notes[0].startswith("No face was drawn")

"""Facial hair, ears, and highlights on the skin, with scripted landmarks and regions."""

from dataclasses import replace

import actors
import cv2
import numpy as np
import pytest
from actors import HAIR, Actor, Studio
from face_rig import FaceRig

from scenivid.engine.resume.states import load_states, save_states
from scenivid.perception.faces import accessories, facial_hair
from scenivid.perception.people_parser import EYE, GLASSES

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


def test_a_beard_follows_the_filmed_hair_within_the_parsers_region(studio):
    def shave_sides(image):
        for side in image[100:150, :88], image[100:150, 112:]:
            side[abs(side / 255 - actors.BEARD_COLOUR).max(2) < 0.3] = np.multiply(Actor.skin, 255)
        return image

    actor = Actor(wears="beard")
    (rig := FaceRig(studio.parser, studio))(full := studio.scene(actor))
    goatee = studio.scene(actor, retouch=shave_sides)
    FaceRig(lambda _: rig.people.faces[0].parts, studio)(goatee)
    x, y = np.int32(actor.face.points[135, :2])
    assert full.result.luma[y, x] < 0.3 and goatee.result.luma[y, x] > 0.4  # a full cut leaves stubble
    assert goatee.result.luma[CHIN].max() < 0.3


def test_a_turned_beard_reaches_as_far_as_the_parser_sees_it_below_the_landmarks(studio):
    actor = Actor(wears="beard", yaw=0.55)
    x, y = np.int32(actor.face.points[176, :2])
    colour = np.multiply(actors.BEARD_COLOUR, 255).tolist()
    scene = studio.scene(
        actor, retouch=lambda image: cv2.ellipse(image, (x, y), (16, 9), 0, 0, 360, colour, -1)
    )
    assert abs(draw(studio, scene)[y + 4, x] - HAIR).max() < 0.05


def draw_found(studio, monkeypatch, actor, cut):
    """The character and the image of an actor on whom the accessory model finds this cut."""
    monkeypatch.setattr(accessories, "classify_accessories", lambda *_: np.float32([cut != "none", 0, 0]))
    monkeypatch.setattr(facial_hair, "classify_cut", lambda _: cut)
    (rig := FaceRig(studio.parser, studio))(scene := studio.scene(actor, cut=True))
    return rig.characters[0], scene.result.luma


@pytest.mark.parametrize("skin", [Actor.skin, DARK_SKIN])
@pytest.mark.parametrize("cut", ["goatee", "full"])
def test_a_beard_that_the_parser_misses_does_not_become_a_moustache(studio, monkeypatch, skin, cut):
    actor = Actor(y=50, unit=60, skin=skin)
    _, bare = draw_found(studio, monkeypatch, actor, "none")
    character, luma = draw_found(studio, monkeypatch, actor, cut)
    chin, jaw, lip = ((luma / bare)[y - 4, x] for x, y in np.int32(actor.face.points[[152, 136, 167], :2]))
    assert character.matte.facial_hair.cut == cut
    assert chin < 0.8 and (jaw < 0.9) == (cut == "full") and lip > 0.95


@pytest.mark.parametrize("cut", ["moustache", "goatee", "full"])
def test_only_the_cut_that_the_model_finds_is_drawn_of_what_the_parser_marks(studio, monkeypatch, cut):
    actor = Actor(y=50, unit=60, wears="beard")
    character, luma = draw_found(studio, monkeypatch, actor, cut)
    chin, jaw = (luma[y, x] < 0.3 for x, y in np.int32(actor.face.points[[199, 135], :2]))
    assert character.matte.facial_hair.cut == cut
    assert (chin, jaw) == (cut != "moustache", cut == "full")


@pytest.mark.parametrize(("belief", "views", "is_drawn"), [(0.8, 1, False), (0.8, 3, True), (0.95, 1, True)])
def test_a_single_view_must_be_surer_of_a_beard_than_several(belief, views, is_drawn):
    view = accessories.Accessories(evidence=np.array([belief, 0, 0]), views=np.ones(3))
    assert accessories.Accessories.combine([view] * views, [1] * views).beard.on == is_drawn


def test_lenses_behind_which_the_parser_sees_both_eyes_are_not_drawn_dark(studio):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[EYE] = parts[GLASSES]
        return parts

    for parse, is_dark in (studio.parser, True), (parser, False):
        (rig := FaceRig(parse, studio))(studio.scene(Actor(wears="sunglasses")))
        assert rig.characters[0].attire.dark_lenses == is_dark


@pytest.mark.parametrize("skin", [Actor.skin, DARK_SKIN])
def test_both_lips_show_against_the_skin(studio, skin):
    actor = Actor(y=40, unit=75, skin=skin)
    image = draw(studio, studio.scene(actor))
    top, bottom = np.int32(actor.face.points[[0, 17], 1])
    differs = abs(image[top - 4 : bottom + 1, 96] / skin - 1).max(1) > 0.08
    assert differs.sum() >= bottom - top


def test_a_filmed_shadow_on_the_neck_does_not_shape_the_drawn_one(studio):
    plain = draw(studio, studio.scene(Actor()))
    scene = studio.scene(Actor())
    scene.result.luma[150:168, 100:112] *= 0.8
    assert abs(draw(studio, scene) - plain)[154:166, 102:110].max() < 0.03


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


def test_a_few_views_of_a_tuft_do_not_shrink_a_full_beard():
    heights = np.full(11, 0.6)
    full = facial_hair.FacialHair(heights, heights, 0, 1, 1, 1, np.full(3, 0.4), 0, 0, views=1)
    tuft = replace(full, heights=0 * heights, stubble=0 * heights, tuft=1.0)
    mean = facial_hair.average_facial_hair([tuft, full, full], np.array([1.5, 1, 1]))
    assert mean.tuft == 0 and np.allclose(mean.heights, heights)
    assert facial_hair.average_facial_hair([tuft, full, full], np.array([3, 1, 1])).cut == "goatee"


@pytest.mark.parametrize("is_joined", [False, True])
def test_a_moustache_joins_the_beard_only_where_the_filmed_one_does(studio, is_joined):
    actor = Actor(y=50, unit=60, wears="beard")
    gaps = np.int32(actor.face.points[[57, 287], :2])

    def shave_gaps(image):
        for centre in gaps.tolist():
            cv2.ellipse(image, centre, (22, 9), 0, 0, 360, np.multiply(actor.skin, 255).tolist(), -1)
        return image

    (rig := FaceRig(studio.parser, studio))(studio.scene(actor, retouch=None if is_joined else shave_gaps))
    hair = rig.characters[0].matte.facial_hair
    assert (hair.joined > 0.5) == (hair.moustache_width > 0.5) == is_joined

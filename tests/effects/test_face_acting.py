"""The designs of eyes and brows, and how drawn faces act, with scripted landmarks."""

from dataclasses import replace
from itertools import combinations
from typing import get_args

import cv2
import numpy as np
import pytest
from actors import Actor, Studio
from face_rig import FaceRig

from scenivid.anime.character_choices import CharacterChoices, Design
from scenivid.anime.faces.design_choice import cast_design, choose_design
from scenivid.anime.faces.eye_designs import DESIGNS, mix_designs
from scenivid.perception.faces import grin
from scenivid.perception.faces.expression import LOWERED_GAZE, SHUT
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head


class Laugher(Actor):
    """The cheeks push the lower lids up to the corners of the eyes."""

    @property
    def face(self):
        face = super().face
        eyes = face.eyes.copy()
        eyes[:, 1:8, 1] = eyes[:, [0, 8], 1].mean()
        return replace(face, eyes=eyes)


NEAR = Actor(y=70, unit=55)
LAUGHING = Laugher(y=70, unit=55, opened=(0.65, 0.65), smile=1, jaw=0.15)
EYES = np.s_[45:92, 50:150]


@pytest.fixture
def film(monkeypatch):
    """A function that draws one frame for each actor, and returns the last image and character."""
    monkeypatch.setattr("scenivid.perception.faces.tracking._COASTING_FRAMES", 0)
    studio = Studio(monkeypatch)

    def draw(*actors, retouch=None, **choices):
        layer = FaceRig(studio.parser, studio)
        layer.choices = CharacterChoices(**choices)
        for frame, actor in enumerate(actors):
            layer(scene := studio.scene(replace(actor, x=100 + frame % 2), cut=not frame, retouch=retouch))
        return scene.result.read(), layer.characters[0]

    return draw


def with_lids(*openings):
    return [replace(NEAR, opened=(one, one)) for one in openings]


def test_each_design_can_be_chosen_and_differs_from_the_others(film):
    images = [film(NEAR, design=name)[0][EYES] for name in get_args(Design)]
    for one, other in combinations(images, 2):
        assert (abs(one - other).max(2) > 0.2).mean() > 0.04


def test_a_chosen_iris_colour_replaces_the_filmed_one(film):
    images = [film(NEAR, eyes=colour)[0][EYES] for colour in (None, (0.1, 0.8, 0.1))]
    filmed, chosen = ((image[..., 1] > image[..., [0, 2]].max(2) + 0.15).sum() for image in images)
    assert filmed == 0 and chosen > 30


def test_the_design_follows_the_persons_shapes(film):
    plain = replace(
        film(NEAR)[1].traits,
        eye_opening=0.3,
        brow_height=0.27,
        brow_thickness=0.08,
        square_jaw=0,
        whiskers=-5,
        lashes=0,
        age=0,
    )
    assert choose_design(plain) == choose_design(replace(plain, eye_opening=0.05)) == "soft"
    assert choose_design(replace(plain, eye_opening=0.38)) == "round"
    assert choose_design(replace(plain, brow_height=0.2)) == "sharp"
    assert choose_design(replace(plain, brow_thickness=0.14)) == "simple"


def test_a_design_changes_only_with_the_person_and_then_gradually(film):
    old = replace(film(NEAR)[1].traits, age=1)
    assert cast_design({"round": 1}, old, False, 0.5) == {"round": 1}
    halfway = cast_design({"round": 1}, old, True, 0.5)
    assert DESIGNS["simple"].height < mix_designs(halfway).height < DESIGNS["round"].height
    assert cast_design(halfway, old, False, 0.5) == {"simple": 1}


def test_a_mixed_design_can_be_drawn(film, monkeypatch):
    pure = film(NEAR, design="soft")[0]
    shares = {"soft": 0.999, "sharp": 0.001}
    monkeypatch.setattr("scenivid.anime.faces.character.cast_design", lambda *_: shares)
    assert abs(film(NEAR)[0] - pure)[EYES].mean() < 0.002


def test_lowered_eyes_look_down_where_a_blink_would_shut_them(film):
    lowered = film(*with_lids(1, 0.45, 0.45, 0.45, 0.45, 0.33))[1].expression
    assert lowered.eyes.min() > SHUT and lowered.gaze[1] > LOWERED_GAZE / 2
    assert not film(*with_lids(1, 0.33))[1].expression.eyes.any()


@pytest.mark.parametrize("smile", [0, 0.4])
def test_lowered_eyes_look_down_in_the_first_frame(film, smile):
    assert film(replace(NEAR, opened=(0.6, 0.6), smile=smile))[1].expression.gaze[1] > 0.8 * LOWERED_GAZE


@pytest.mark.parametrize(
    ("actor", "has_whites"), [(replace(NEAR, smile=1, jaw=0.15), True), (LAUGHING, False)]
)
def test_a_laugh_shuts_narrowed_eyes_in_the_first_frame(film, actor, has_whites):
    image, character = film(actor)
    assert character.expression.eyes.min() > SHUT  # it is no blink
    assert (image[EYES][..., 2].max() > 0.75) == has_whites


def test_lowered_eyes_keep_their_irises(film):
    green = (0.1, 0.8, 0.1)
    images = (film(*with_lids(opened), eyes=green)[0][EYES] for opened in (1, 0.5))
    ahead, lowered = ((image[..., 1] > image[..., [0, 2]].max(2) + 0.1).sum() for image in images)
    assert lowered > 0.2 * ahead


def test_lids_that_are_halfway_down_are_drawn_shut_only_from_the_next_frame(film, monkeypatch):
    monkeypatch.setattr("scenivid.perception.faces.expression._AJAR", 0.05)  # the actor has narrow eyes
    closing, closed = (film(*with_lids(1, *[0.33] * frames))[1].expression.eyes for frames in (1, 2))
    assert closing.min() > SHUT and not closed.any()


def test_lowered_eyes_still_blink(film):
    assert not film(*with_lids(0.45, 0.1))[1].expression.eyes.any()


def test_the_squint_of_a_laugh_is_no_downward_gaze(film):
    assert film(LAUGHING)[1].expression.gaze[1] < 0.01


@pytest.mark.parametrize("jaw", [0, 0.15])
def test_a_smile_leaves_lowered_eyes_open(film, jaw):
    lowered = replace(NEAR, opened=(0.4, 0.4), smile=1, jaw=jaw)
    expression = film(NEAR, *[lowered] * 5)[1].expression
    assert expression.eyes.min() * (1 - expression.squint) > SHUT
    assert expression.gaze[1] > LOWERED_GAZE / 2


@pytest.mark.parametrize(("opened", "is_open"), [(0.33, True), (0.1, False)])
@pytest.mark.parametrize("start", [(), (1, 0)], ids=["from the cut", "after a blink"])
def test_a_long_look_downwards_opens_the_eyes_and_sleep_does_not(film, start, opened, is_open):
    expression = film(*with_lids(*start, *[opened] * 12))[1].expression
    assert (expression.eyes.min() > SHUT) == is_open
    assert (expression.gaze[1] > LOWERED_GAZE / 2) == is_open


@pytest.mark.parametrize("hidden", [{"wears": "sunglasses"}, {"opened": (0.3, 0.3)}])
def test_irises_are_measured_once_they_show(film, hidden):
    actor = replace(NEAR, iris=(0.3, 0.5, 0.7))
    late = film(*[replace(actor, **hidden)] * 10, *[actor] * 10)[1].traits
    assert late.iris == pytest.approx(film(actor, actor)[1].traits.iris, abs=0.04)


def test_a_small_soft_grin_shows_teeth(film):
    actor = Actor(unit=18, smile=1, jaw=0.14, teeth=1)
    image, _ = film(actor, retouch=lambda image: cv2.GaussianBlur(image, (0, 0), 0.8))
    x, y = actor.face.points[13, :2].astype(int)
    assert image[y - 2 : y + 4, x, 2].max() > 1.3 * actor.skin[2]


def test_a_smile_is_as_broad_in_profile_as_from_the_front(film, monkeypatch):
    levels = []
    for yaw, filmed in (0.0, 0.8), (0.85, 0.36), (0.85, 0.0):
        monkeypatch.setattr(Face, "smile", filmed)
        levels.append(film(replace(NEAR, yaw=yaw))[1].expression.smile)
    assert levels == pytest.approx([0.8, 0.8, 0], abs=0.05)


@pytest.mark.parametrize("skin", [Actor.skin, (0.33, 0.21, 0.16)])
@pytest.mark.parametrize(("unit", "yaw", "is_drawn"), [(40, 0, True), (70, 0.6, True), (70, 0, False)])
def test_a_grin_that_an_unreliable_mesh_misses_gets_its_teeth(film, monkeypatch, skin, unit, yaw, is_drawn):
    monkeypatch.setattr(grin, "rate_grin", lambda _: 0.9)
    actor = Actor(y=50, unit=unit, yaw=yaw, skin=skin)
    image, character = film(actor)
    x, y = actor.face.points[13, :2].astype(int)
    assert (image[y - 2 : y + 8, x, 2].max() > 1.4 * skin[2]) == is_drawn
    assert (character.expression.smile > 0.7) == is_drawn


@pytest.mark.parametrize(("usual", "stray"), [(0.05, 0.9), (0.9, 0.05)])
def test_one_stray_frame_neither_begins_nor_ends_a_grin(film, monkeypatch, usual, stray):
    ratings = iter([usual, stray])
    monkeypatch.setattr(grin, "rate_grin", lambda _: next(ratings, usual))
    monkeypatch.setattr(grin, "_SPACING_S", 0.0)
    assert film(NEAR, NEAR)[1].expression.grin.shown.level == round(usual)
    assert next(ratings, None) is None


@pytest.mark.parametrize("skin", [Actor.skin, (0.33, 0.21, 0.16)])
@pytest.mark.parametrize("rating", [0.0, 0.9])
def test_a_drawn_profile_gets_teeth_only_in_a_grin(film, monkeypatch, skin, rating):
    monkeypatch.setattr(grin, "rate_grin", lambda _: rating)
    actor = replace(NEAR, yaw=0.6, presence=-10, skin=skin)
    image, character = film(actor)
    x, y = actor.face.points[13, :2].astype(int)
    assert character.visibility.drawn.on and not character.visibility.form.on
    assert (image[y - 6 : y + 8, x, 2].max() > 1.4 * skin[2]) == bool(rating)
    assert (character.expression.smile > 0.7) == bool(rating)


@pytest.mark.parametrize(("teeth", "smile", "is_grin"), [(1, 0.3, True), (0, 0.3, False), (1, 0.0, False)])
def test_teeth_that_the_model_misses_in_a_turn_count_only_with_a_smile(
    film, monkeypatch, teeth, smile, is_grin
):
    monkeypatch.setattr(Face, "smile", smile)
    _, character = film(replace(NEAR, yaw=0.6, jaw=0.08, teeth=teeth))
    assert character.expression.grin.shown.on == is_grin


@pytest.mark.parametrize(
    ("jaw", "rating", "smiles"), [(0.12, 0.0, False), (0.12, 0.25, True), (0, 0.0, True)]
)
def test_the_open_mouth_of_speech_is_no_broad_smile(film, monkeypatch, jaw, rating, smiles):
    monkeypatch.setattr(grin, "rate_grin", lambda _: rating)
    monkeypatch.setattr(Face, "smile", 0.6)
    assert (film(replace(NEAR, yaw=0.3, jaw=jaw))[1].expression.smile > 0.5) == smiles


@pytest.mark.parametrize("rating", [0.0, 0.9])
def test_narrow_eyes_laugh_in_a_grin_that_the_mesh_misses(film, monkeypatch, rating):
    monkeypatch.setattr(grin, "rate_grin", lambda _: rating)
    monkeypatch.setattr(Head, "parsed_shut", 0.6)
    assert (film(NEAR)[1].expression.squint == 1) == bool(rating)


def test_a_smooth_face_is_young_whatever_its_proportions(film, monkeypatch):
    monkeypatch.setattr("scenivid.perception.faces.traits._AGE", (-9, -8))
    assert film(NEAR)[1].traits.age == 0

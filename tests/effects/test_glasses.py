"""Glasses are decided once for each person, and are drawn with their filmed frames."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from actors import Actor, Studio
from face_rig import FaceRig

from scenivid.anime.character_choices import CharacterChoices
from scenivid.imaging.geometry import ellipse, map_points
from scenivid.perception.faces import accessories
from scenivid.perception.faces.eyewear import Eyewear, KnownGlasses
from scenivid.perception.faces.glasses import _find_rim_colour

LARGE = Actor(y=70, unit=55, wears="glasses")


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


def draw(studio, actor=LARGE, choices=None, retouch=None):
    rig = FaceRig(studio.parser, studio)
    rig.choices = CharacterChoices.parse(choices) if choices else CharacterChoices()
    rig(scene := studio.scene(actor, cut=True, retouch=retouch))
    return rig, scene.result.read()


def follow(known, sightings, start_s=0.0):
    eyewear = Eyewear().adopt(known, start_s)
    return [(eyewear := eyewear.add_view(one)).worn for one in sightings]


def test_a_single_sighting_of_the_survey_invents_nothing():
    sightings = list(enumerate(["none", "dark", "none", "none", "dark"]))
    assert KnownGlasses.of(sightings, False, False).kinds == {"none"}


def test_without_a_sighting_all_views_decide():
    assert KnownGlasses.of([], True, False).expect(7.0) == "clear"


def test_an_excerpt_begins_with_the_glasses_of_its_time():
    known = KnownGlasses.of(list(enumerate(["dark", "dark", "none", "none"])), False, True)
    assert [follow(known, [None], start_s) for start_s in (0.4, 2.6)] == [["dark"], ["none"]]


def test_one_sighting_changes_to_glasses_that_the_survey_has_seen():
    known = KnownGlasses.of(list(enumerate(["dark", "dark", "none", "none"])), False, True)
    assert follow(known, [None, "none", None]) == ["dark", "none", "none"]


def test_any_other_change_needs_three_sightings_in_a_row():
    known = KnownGlasses.of([], True, False)
    assert set(follow(known, ["dark", "dark", None, "dark", "dark", "clear"])) == {"clear"}
    assert follow(known, 3 * ["none"]) == ["clear", "clear", "none"]


def test_a_doubtful_tint_brings_the_usual_lenses_and_changes_none():
    known = KnownGlasses.of(list(enumerate(["none", "none", "tinted", "dark"])), False, True)
    assert follow(known, ["tinted"]) == ["dark"]
    assert set(follow(KnownGlasses.of([], True, False), 5 * ["tinted"])) == {"clear"}


@pytest.mark.parametrize(("unit", "sighted"), [(14, None), (36, "clear")])
def test_only_a_large_view_is_a_sighting(studio, unit, sighted):
    rig, _ = draw(studio, Actor(unit=unit, wears="glasses"))
    assert rig.people.persons[0].accessories.eyewear.sighted == sighted


@pytest.mark.parametrize("skin", [Actor.skin, (0.33, 0.21, 0.16)])
@pytest.mark.parametrize(("wears", "is_dark"), [("", False), ("sunglasses", True)])
def test_a_lens_through_which_the_cheek_shows_is_not_dark(studio, monkeypatch, skin, wears, is_dark):
    monkeypatch.setattr(accessories, "classify_accessories", lambda *_: np.float32([0, 1, 1]))
    studio.sees_eyes = False
    rig, _ = draw(studio, replace(LARGE, wears=wears, skin=skin))
    assert rig.people.persons[0].accessories.dark_lenses.on == is_dark


@pytest.mark.parametrize("colour", [(0.1, 0.2, 0.7), (0.7, 0.1, 0.1)])
def test_a_frame_has_its_filmed_hue(studio, monkeypatch, colour):
    def add_frame(image):
        paths = [ellipse((x, 0.08), 0.42, 0.36) for x in (-0.52, 0.52)] + [[(-0.1, 0), (0.1, 0)]]
        pixels = [np.int32(map_points(LARGE.face.matrix, path)) for path in paths]
        return cv2.polylines(image, pixels, True, np.multiply(colour, 255).tolist(), 4)

    monkeypatch.setattr(accessories, "classify_accessories", lambda *_: np.float32([0, 1, 0]))
    rig, _ = draw(studio, replace(LARGE, wears=""), retouch=add_frame)
    drawn = rig.characters[0].matte.glasses.colour * LARGE.skin
    assert drawn.argmax() == np.argmax(colour) and drawn.max() > 2 * np.median(drawn)


def test_a_glint_does_not_make_a_black_frame_pale():
    colours = np.ones((23, 5, 3), np.float32)
    colours[8], colours[9:12] = 2.5, 0.2  # a highlight is many times as bright as dark skin
    assert _find_rim_colour(colours) == pytest.approx(0.2)
    colours[9:12] = 0.8  # the shadow of a pale frame
    assert _find_rim_colour(colours) == pytest.approx(2.5)


def find_blue(studio, rims, actor=LARGE):
    """Where a frame of this shape is drawn, if it is chosen to be blue."""
    studio.rims = rims
    _, image = draw(studio, actor, "frames=#0000ff")
    return (image[..., 2] > 0.5) & (image[..., :2].max(2) < 0.3)


def test_each_shape_has_its_rims(studio):
    square, round_, half, rimless = (
        find_blue(studio, (*shape, 1)) for shape in [(0, 0, 0), (1, 0, 0), (0, 1, 0), (0, 0, 1)]
    )
    top, bottom, corner = np.s_[45:65, 65:76], np.s_[80:105, 65:76], np.s_[55:61, 46:52]
    assert [one[top].any() for one in (square, round_, half, rimless)] == [True, True, True, False]
    assert [one[bottom].any() for one in (square, round_, half, rimless)] == [True, True, False, False]
    assert square[corner].sum() > round_[corner].sum()


def test_a_thick_frame_is_drawn_thicker(studio):
    assert find_blue(studio, (0, 0, 0, 1)).sum() > 2 * find_blue(studio, (0, 0, 0, 0)).sum()


def test_a_colour_of_frames_gives_nobody_glasses(studio):
    assert not find_blue(studio, (0, 0, 0, 1), replace(LARGE, wears="")).any()

"""A moving arm is found by its colour, and nothing else that has this colour is."""

import numpy as np
import pytest

from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception import people_parser
from scenivid.perception.matte import Matte
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass
from scenivid.stages.matte.limbs import LimbTrack

SIZE = (96, 96)
BODY, BARE = np.s_[30:90, 40:60], np.s_[14:34, 40:60]
ARM, BUN, APART = np.s_[40:46, 60:84], np.s_[60:66, 34:40], np.s_[4:10, 4:24]
GREY = (0.5, 0.52, 0.55)
STILL = PlaneMotion(np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32))
SKINS = [(0.85, 0.65, 0.55), (0.33, 0.21, 0.16)]


def mark(*windows):
    plane = np.zeros(SIZE, np.float32)
    for window in windows:
        plane[window] = 1
    return plane


def film(skin, *windows, wall=GREY):
    image = np.full((*SIZE, 3), wall, np.float32)
    image[BODY] = (0.1, 0.2, 0.5)
    for window in BARE, *windows:
        image[window] = skin
    return np.ascontiguousarray(np.moveaxis(image, 2, 0))


def find_skin(observed, later, things=(), parsed=()):
    """The skin of a later frame, whose models know only the body of the observed one."""
    people, skin = mark(BODY, BARE), mark(BARE)
    classes = np.zeros((len(SceneClass), *SIZE), np.float32)
    classes[[SceneClass.SKIN, SceneClass.CLOTHES, SceneClass.THING]] = skin, people - skin, mark(*things)
    classes[SceneClass.BACKGROUND] = 1 - classes.sum(0)
    scene = SceneMap(classes[:, ::2, ::2].copy(), np.ones((48, 48), np.float32))
    parts = np.zeros((people_parser.MOUTH + 1, *SIZE), np.float32)
    parts[people_parser.SKIN] = mark(*parsed)
    track = LimbTrack.observe(None, observed, scene, parts).advance(STILL)
    matte = track.add_to(Matte(people, people, skin, 0 * skin, scene=scene), later)
    assert (matte.subjects >= matte.people).all() and (matte.people >= matte.skin).all()
    return matte.skin


@pytest.mark.parametrize("skin", SKINS)
def test_an_arm_that_no_model_has_seen_is_skin(skin):
    found = find_skin(film(skin), film(skin, ARM))
    assert found[41:45, 62:82].min() > 0.9
    assert not (found * (1 - mark(BARE, np.s_[39:47, 59:85])) > 0.5).any()


@pytest.mark.parametrize("skin", SKINS)
def test_a_wall_in_the_colour_of_the_skin_stays_a_wall(skin):
    found = find_skin(film(skin, wall=skin), film(skin, ARM, wall=skin))
    assert found[36:].max() == 0


def test_a_small_thing_in_that_colour_is_spared_without_hiding_the_arm():
    found = find_skin(film(SKINS[0], BUN), film(SKINS[0], BUN, ARM))
    assert found[BUN].max() == 0 and found[43, 70] > 0.9


def test_a_beige_sweater_that_the_parser_takes_for_skin_stays_a_sweater():
    image = film(SKINS[0], BODY)
    assert find_skin(image, image, parsed=[BODY])[40:].max() == 0


def test_what_touches_nobody_or_is_a_thing_is_no_limb():
    found = find_skin(film(SKINS[0]), film(SKINS[0], APART, ARM), things=[np.s_[36:50, 60:90]])
    assert found[APART].max() == 0 and found[41:45, 64:82].max() == 0

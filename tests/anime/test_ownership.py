"""Whose paint a limb gets, on a grid whose head unit is four pixels."""

from dataclasses import replace

import numpy as np
import pytest

from scenivid.anime.paints.ownership import PaintMap
from scenivid.anime.paints.painted import PersonPaints
from scenivid.anime.paints.palette import Swatches
from scenivid.engine.resume.states import load_states, save_states
from scenivid.perception.faces.colours import Hair, PersonColours, skin_colour
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace

SIZE = 64, 64
FACE_Y = 24
FILMED = skin_colour(5)
"""Everybody's skin, so that only distances tell whose it is."""
CROWD = np.s_[20:, :]
ELAPSED_S = 1 / 30


def make_person(x, tone):
    one = np.ones(1)
    swatches = Swatches(np.array([FILMED] * 2), np.array([skin_colour(tone)] * 2), one, np.ones(2), one, one)
    place = HeadPlace(np.divide((x, FACE_Y), SIZE), np.divide(4, SIZE))
    return PersonPaints(place, PersonColours(tone, 1, np.eye(len(Hair))[0]), 1, swatches, swatches)


def film(clothes, *limbs):
    people, skin = np.zeros((2, *SIZE), np.float32)
    people[clothes] = 1
    for limb in limbs:
        people[limb] = skin[limb] = 1
    return Matte(people, people, skin, 0 * skin), np.float32(0.1 + skin * (FILMED - 0.1)[:, None, None])


def pair(left, right):
    return {0: make_person(left, 2), 1: make_person(right, 8)}


def tint(paint_map):
    """How far the paint moves the filmed red."""
    opacity, filmed, paint = paint_map.planes[[0, 1, 4]]
    return opacity * (paint - filmed)


def test_an_arm_between_two_people_never_has_both_paints():
    arm = np.s_[32:36, 14:50]
    tints = tint(PaintMap.of(pair(12, 52), *film(CROWD, arm)))[arm]
    assert np.ptp(tints) < 0.05


def test_an_arm_keeps_its_owner_while_somebody_passes_and_is_handed_over_later(tmp_path):
    arm = np.s_[32:44, 20:24]
    matte, image = film(CROWD, arm)
    paint_map = PaintMap.of(pair(20, 60), matte, image)
    tints = [tint(paint_map)[arm].mean()]
    save_states(paint_map, tmp_path / "state")
    paint_map = load_states(tmp_path / "state")
    for _ in range(150):
        paint_map = paint_map.carry(image, None)[0].update(pair(60, 20), matte, None, ELAPSED_S, 0.0)
        tints.append(tint(paint_map)[arm].mean())
    assert tints[0] > 0.1 and min(tints[:20]) > -0.01 and tints[-1] < -0.1


def test_a_disputed_arm_stays_as_it_is_when_one_of_two_people_is_found_anew():
    frame = film(CROWD, np.s_[32:44, 29:33])
    before = PaintMap.of(pair(20, 44), *frame)
    after = PaintMap.of({0: make_person(20, 2), 2: make_person(44, 8)}, *frame, before)
    assert after.planes == pytest.approx(before.planes, abs=1e-4)


@pytest.mark.parametrize(("unseen_s", "is_kept"), [(0, True), (0.1, False)])
def test_a_newcomer_takes_no_arm_from_somebody_who_is_still_seen(unseen_s, is_kept):
    arm = np.s_[32:44, 20:24]
    frame = film(CROWD, arm)
    persons = {0: replace(make_person(60, 2), unseen_s=unseen_s), 2: make_person(20, 8)}
    paint_map = PaintMap.of(persons, *frame, PaintMap.of(pair(20, 60), *frame))
    assert (tint(paint_map)[arm].mean() > 0.1) == is_kept


@pytest.mark.parametrize(
    ("hand", "arm", "unseen_s", "opacity"),
    [
        pytest.param(np.s_[2:10, 28:40], np.s_[:0], 0, 0, id="held over the head by somebody else"),
        pytest.param(np.s_[2:10, 28:40], np.s_[2:32, 38:41], 0, 1, id="raised"),
        pytest.param(np.s_[40:48, 48:56], np.s_[:0], 0, 1, id="entering beside the body"),
        pytest.param(np.s_[2:10, 28:40], np.s_[:0], 5, 1, id="long after the face has left"),
    ],
)
def test_a_hand_above_a_face_needs_an_arm(hand, arm, unseen_s, opacity):
    person = replace(make_person(32, 2), unseen_s=unseen_s)
    paint_map = PaintMap.of({0: person}, *film(np.s_[18:, 24:41], hand, arm))
    assert paint_map.planes[0][hand].mean() == pytest.approx(opacity, abs=0.05)

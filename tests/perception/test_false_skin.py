"""Which areas of the matte's skin the votes reject, and how steadily. The models are scripted."""

from dataclasses import dataclass

import numpy as np
import pytest

from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.colours import skin_colour
from scenivid.perception.labels.false_skin import FalseSkin, take_vote
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace

SIZE = 72, 96
HEAD = HeadPlace(np.array([0.15, 0.2]), 8 / np.array([96, 72]))
THING = np.s_[30:70, 50:80]
MIDDLE = 50, 65
WALL = 0.5, 0.7, 0.9
WOOD = 0.5, 0.4, 0.3
"""A factor of the face's RGB."""


@dataclass
class Finder:
    """Whether each model's mask includes the thing; None if it misses the head."""

    posed: bool | None
    segmented: bool | None

    @property
    def bodies(self):
        return [] if self.posed is None else [mask(self.posed)]

    @property
    def anybody(self):
        return mask(bool(self.segmented)) * np.float32(self.segmented is not None)


def mask(with_thing):
    plane = np.zeros(SIZE, np.float32)
    plane[:, :30] = 1
    plane[THING] = with_thing
    return plane


def film(gains, tone=3):
    image = np.full((*SIZE, 3), WALL, np.float32)
    image[THING] = skin_colour(tone) * gains
    return image.transpose(2, 0, 1).copy()


def vote(finder, gains, tone=3, before=None, has_hair=False, surroundings=0.0):
    """Vote on a thing in the matte's skin whose colour is the face's times `gains`."""
    image = film(gains, tone)
    skin = mask(True) - mask(False)
    state = before.carry(image, None, 1.0)[0] if before else FalseSkin.undecided(image)
    hair = np.zeros_like(skin)
    hair[16:28, 55:75] = has_hair
    matte = Matte(skin + hair, skin + hair, skin, hair)
    taken = take_vote(finder.bodies, finder.anybody, [HEAD], matte, image, [skin_colour(tone)], surroundings)
    return state.add_vote(skin, taken).settle(np.inf)


@pytest.mark.parametrize("tone", [1, 4, 6, 8])
@pytest.mark.parametrize(
    ("posed", "segmented", "gains", "rejected"),
    [
        pytest.param(False, False, 1, 1, id="sofa in the colour of the face"),
        pytest.param(False, True, WOOD, 1, id="bedpost"),
        pytest.param(None, False, WOOD, 1, id="sofa beside a person without a pose"),
        pytest.param(False, True, 1, 0, id="stranger"),
        pytest.param(False, True, 1.2, 0, id="missed hand in the light"),
        pytest.param(True, False, WOOD, 0, id="shaded arm"),
        pytest.param(None, False, 1, 0, id="arm of a person without a pose"),
        pytest.param(False, None, 1, 0, id="missed hand of a distant person"),
        pytest.param(None, None, WOOD, 0, id="both models fail"),
    ],
)
def test_a_rejection_needs_two_reasons(tone, posed, segmented, gains, rejected):
    assert vote(Finder(posed, segmented), gains, tone).rejected[MIDDLE] == pytest.approx(rejected, abs=0.01)


@pytest.mark.parametrize("segmented", [False, True])
def test_a_companion_whose_face_is_not_tracked_stays_skin_in_another_light(segmented):
    assert vote(Finder(False, segmented), WOOD, has_hair=True).rejected[MIDDLE] == 0


@pytest.mark.parametrize("tone", [1, 4, 6, 8])
@pytest.mark.parametrize(("gains", "rejected"), [(WOOD, 1), (1, 0)], ids=["table", "missed hand"])
def test_the_crop_of_a_head_overrules_both_models_only_with_the_colour(tone, gains, rejected):
    state = vote(Finder(True, True), gains, tone, surroundings=1.0)
    assert state.rejected[MIDDLE] == pytest.approx(rejected, abs=0.01)


def test_a_rejected_bedpost_outlasts_votes_for_it():
    state = None
    for posed in 3 * [False, False, True, True, True, True]:
        state = vote(Finder(posed, True), WOOD, before=state)
        assert state.rejected[MIDDLE] == 1


def test_an_arm_outlasts_a_frame_in_which_both_models_miss_it():
    state = None
    for is_found in True, True, False, True:
        state = vote(Finder(is_found, is_found), 1, before=state)
        assert state.rejected[MIDDLE] == 0


def test_one_vote_restores_an_arm_that_looks_like_the_sofa_behind_it():
    state = None
    for _ in range(10):
        state = vote(Finder(False, False), 1, before=state)
    assert vote(Finder(True, True), 1, before=state).rejected[MIDDLE] == 0


def test_a_hand_that_passes_a_sofa_is_skin_and_leaves_no_gap():
    state = vote(Finder(False, False), WOOD)
    still = PlaneMotion(np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32))
    for left in range(56, 74, 3):
        image = film(WOOD)
        image[:, 45:55, left : left + 6] = skin_colour(3)[:, None, None]
        state = state.carry(image, still, 1.0)[0].settle(0.05)
        assert state.rejected[50, left : left + 6].max() == 0 and state.rejected[50, 52:left].min() > 0.9


def test_a_dissolve_ends_a_rejection():
    assert vote(Finder(False, False), WOOD).forget(0.9).settle(np.inf).rejected[MIDDLE] == 0

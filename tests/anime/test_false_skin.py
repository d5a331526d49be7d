"""Which areas of the matte's skin are rejected for their colour and width, and how steadily."""

import numpy as np
import pytest

from scenivid.anime.paints.false_skin import FalseSkin
from scenivid.perception.faces.colours import skin_colour

SIZE = 72, 96
UNIT_PX = 8.0
MIDDLE = 36, 48
WALL = 0.5, 0.7, 0.9


def judge(width, gains, tone=3, grain=0.0, before=None):
    """Decide on a strip of this width in head units, whose colour is the face's times `gains`."""
    skin = np.zeros(SIZE, np.float32)
    skin[:, abs(np.arange(SIZE[1]) - MIDDLE[1]) < width * UNIT_PX / 2] = 1
    face = np.full((*SIZE, 3), skin_colour(tone), np.float32)
    noise = np.random.default_rng(0).lognormal(0, grain, face.shape)
    image = np.float32(np.where(skin[..., None], face * gains * noise, WALL)).transpose(2, 0, 1).copy()
    carried = before.carry(image, None, 1.0) if before else FalseSkin.undecided(image)
    return carried.update(skin, face.transpose(2, 0, 1), UNIT_PX, 0.15)


@pytest.mark.parametrize("tone", [1, 4, 6, 8])
@pytest.mark.parametrize(
    ("width", "gains", "grain", "rejected"),
    [
        pytest.param(6, 0.4, 0, 1, id="sofa"),
        pytest.param(6, 0.4, 0.15, 1, id="noisy sofa"),
        pytest.param(4, (0.75, 1, 0.9), 0, 1, id="wool"),
        pytest.param(6, 0.8, 0, 0, id="bare chest"),
        pytest.param(1.2, 0.6, 0, 0, id="shaded arm"),
        pytest.param(1.5, (1.5, 1.6, 1.7), 0, 0, id="palm"),
    ],
)
def test_a_wider_area_must_be_closer_to_the_colour_of_the_face(tone, width, gains, grain, rejected):
    assert judge(width, gains, tone, grain).rejected[MIDDLE] == pytest.approx(rejected, abs=0.01)


@pytest.mark.parametrize("gains", [(0.59, 0.67), (0.67, 0.59)])
def test_a_colour_that_wavers_around_the_limit_keeps_its_first_decision(gains):
    first, other = (judge(8, gain, tone=7) for gain in gains)
    assert abs(first.rejected - other.rejected)[MIDDLE] > 0.7
    state = first
    for gain in np.repeat(2 * gains, 10):
        state = judge(8, gain, tone=7, before=state)
        assert abs(state.rejected - first.rejected.round())[MIDDLE] < 0.25


def test_an_arm_that_moves_over_a_sofa_is_skin_at_once():
    assert judge(1.2, 1, before=judge(6, 0.4)).rejected[MIDDLE] == 0


def test_a_sofa_that_enters_the_matte_is_rejected_at_once():
    assert judge(6, 0.4, before=judge(0, 1)).rejected[MIDDLE] == 1

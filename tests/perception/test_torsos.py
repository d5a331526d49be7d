"""Which of the matte's skin on a torso is real."""

import numpy as np
import pytest

from scenivid.perception.faces.colours import skin_colour
from scenivid.perception.labels.torsos import check_torsos
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace, Person

SIZE = 96, 162
PERSON = Person(0, HeadPlace(np.array([0.5, 0.2]), 8 / np.array(SIZE[::-1])))
CHEST = 64, 81
BEIGE = np.array([0.62, 0.58, 0.48])
"""It is less red than any skin."""


def check(skin, image, face):
    matte = Matte(np.ones_like(skin), np.ones_like(skin), skin, 0 * skin)
    return check_torsos(matte, [PERSON], [face], np.float32(image).transpose(2, 0, 1).copy())


@pytest.mark.parametrize(
    ("width", "level", "shirt", "stays"),
    [(20, 1.0, 1, False), (20, 0.7, 0.2, False), (20, 1.0, 0.2, True), (4, 0.7, 1, True), (80, 1.0, 1, True)],
    ids=["part of a sweater", "doubtful", "large hands", "small hand", "bare chest"],
)
def test_a_broad_area_of_another_hue_is_skin_only_if_that_is_certain(width, level, shirt, stays):
    skin = np.zeros(SIZE, np.float32)
    skin[30:, 81 - width // 2 : 81 + width // 2] = level
    image = np.where(skin[..., None], BEIGE, shirt * BEIGE)
    assert check(skin, image, skin_colour(4))[CHEST] == pytest.approx(stays * level, abs=1e-4)


@pytest.mark.parametrize("tone", [2, 5, 8])
@pytest.mark.parametrize(("fade", "stays"), [(45, 1), (1, 0)], ids=["a chest in the shade", "a collar"])
def test_skin_that_continues_the_neck_stays_beside_a_shirt_of_its_colour(tone, fade, stays):
    face = skin_colour(tone)
    shirt = face * (0.65, 1, 1.05)
    skin = np.zeros(SIZE, np.float32)
    skin[10:, 70:92] = 1
    shares = np.clip((np.arange(SIZE[0]) - 36 + fade / 2) / fade, 0, 1)[:, None, None]
    image = np.where(skin[..., None], face + shares * (shirt - face), shirt)
    assert check(skin, image, face)[CHEST] == pytest.approx(stays, abs=0.01)


@pytest.mark.parametrize(
    ("gains", "is_skin"), [(1, True), ((0.3, 0.4, 1), False)], ids=["a necklace", "a strap"]
)
def test_a_narrow_gap_in_the_colour_of_the_skin_is_closed(gains, is_skin):
    skin = np.zeros(SIZE, np.float32)
    skin[10:, 66:96] = 1
    skin[45:51] = 0
    image = np.full((*SIZE, 3), skin_colour(4))
    image[45:51] *= gains
    assert (check(skin, image, skin_colour(4))[48, 81] > 0.5) == is_skin

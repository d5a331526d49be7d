"""The paint of hair keeps what was filmed, unless the colour model takes the hair for grey."""

import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.paints.palette import SceneLight, mix_paints
from scenivid.imaging.colour import LUMA
from scenivid.perception.faces.colours import Hair, PersonColours, skin_colour

DAYLIGHT = SceneLight(gain=1.0, daylight=1.0, colour=1.0, balance=np.ones(3), ambient=np.ones(3))
BROWN_HAIRED = PersonColours(2, 0.5, np.eye(len(Hair))[list(Hair).index(Hair.BROWN)])


@pytest.mark.parametrize("light", [1.0, 0.7])
@pytest.mark.parametrize("hair", [(0.5, 0.2, 0.12), (0.68, 0.57, 0.38)], ids=["red", "blond"])
def test_hair_keeps_its_hue_and_its_lightness_relative_to_the_face(hair, light):
    filmed = light * np.array([skin_colour(2), hair])
    paints = mix_paints(filmed, BROWN_HAIRED, DAYLIGHT, CharacterChoices()).paints
    filmed_ratio, painted_ratio = (one[1] @ LUMA / (one[0] @ LUMA) for one in (filmed, paints))
    assert paints[1] / paints[1].max() == pytest.approx(filmed[1] / filmed[1].max(), abs=0.1)
    assert painted_ratio == pytest.approx(filmed_ratio, rel=0.15)


def test_black_hair_is_not_lightened_with_a_dim_face():
    black_haired = PersonColours(2, 0.5, np.eye(len(Hair))[list(Hair).index(Hair.BLACK)])
    filmed = np.array([0.55 * skin_colour(2), (0.22, 0.22, 0.21)])
    skin, hair = mix_paints(filmed, black_haired, DAYLIGHT, CharacterChoices()).paints
    assert skin @ LUMA > 1.7 * filmed[0] @ LUMA and hair @ LUMA < 0.28


@pytest.mark.parametrize("level", [0.02, 0.08, 0.16])
def test_black_hair_is_deep_but_lighter_than_its_lines(level):
    black_haired = PersonColours(2, 0.5, np.eye(len(Hair))[list(Hair).index(Hair.BLACK)])
    filmed = np.array([skin_colour(2), (level,) * 3])
    hair = mix_paints(filmed, black_haired, DAYLIGHT, CharacterChoices()).paints[1]
    assert 0.06 < hair @ LUMA < max(level, 0.08) + 0.03 and np.ptp(hair) < 0.02


@pytest.mark.parametrize("dye", [(0.1, 0.15, 0.6), (0.55, 0.05, 0.1), (0.95, 0.4, 0.7)])
def test_dyed_hair_keeps_its_chroma(dye):
    paints = mix_paints(np.array([skin_colour(2), dye]), BROWN_HAIRED, DAYLIGHT, CharacterChoices()).paints
    assert np.ptp(paints[1]) >= np.ptp(dye)


@pytest.mark.parametrize("tone", [2, 5, 8])
@pytest.mark.parametrize("kind", [Hair.GREY, Hair.WHITE])
def test_white_hair_through_which_the_scalp_shows_does_not_get_the_hue_of_skin(tone, kind):
    colours = PersonColours(tone, 0.5, np.eye(len(Hair))[list(Hair).index(kind)])
    filmed = np.array([skin_colour(tone), 0.5 * skin_colour(tone) + 0.3])
    hair = mix_paints(filmed, colours, DAYLIGHT, CharacterChoices()).paints[1]
    assert np.ptp(hair) < 0.05 and (kind is Hair.GREY or hair @ LUMA > 0.8)

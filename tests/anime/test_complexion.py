"""One skin tone from many views of a person, and its paint."""

import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.paints.palette import ColourView, Complexion, SceneLight, decide_complexion, mix_paints
from scenivid.imaging.colour import LUMA
from scenivid.perception.faces.colours import Hair, PersonColours, skin_colour

DAYLIGHT = SceneLight(gain=1.0, daylight=1.0, colour=1.0, balance=np.ones(3), ambient=np.ones(3))
MARGIN = 1.5


def decide(tone, estimates, exposure=0.6, quality=1.0, hair_shows=1.0):
    filmed = exposure * np.array([skin_colour(tone), (0.4, 0.25, 0.1)])
    colours = (PersonColours(estimate, MARGIN, np.eye(len(Hair))[2]) for estimate in estimates)
    views = [ColourView(filmed, one, DAYLIGHT, hair_shows) for one in colours]
    return decide_complexion(views, [1.0] * len(views), [quality] * len(views))


def test_good_views_that_agree_lighten_light_skin_in_a_dim_room():
    assert decide(3, [3]).tone == pytest.approx(3 + MARGIN)
    assert 3 < decide(3, [3] * 8).tone < 3.5


@pytest.mark.parametrize(("estimates", "quality"), [([1.5, 4.5] * 4, 1.0), ([3] * 8, 0.1)])
def test_poor_or_disagreeing_views_keep_the_margin(estimates, quality):
    assert decide(3, estimates, quality=quality).tone == pytest.approx(3 + MARGIN)


@pytest.mark.parametrize("exposure", [0.5, 0.75, 1.0])
@pytest.mark.parametrize("tone", [7, 8, 9, 10])
def test_more_views_never_lighten_dark_skin(tone, exposure):
    assert decide(tone, [tone] * 8, exposure).tone == pytest.approx(decide(tone, [tone], exposure).tone)


@pytest.mark.parametrize("tone", [3, 4, 5, 6])
def test_more_views_do_not_lighten_well_lit_skin_that_the_model_misjudges(tone):
    assert decide(tone, [tone - 1] * 8, exposure=1.0).tone == pytest.approx(
        decide(tone, [tone - 1], 1.0).tone
    )


def test_hair_that_never_shows_has_no_paint():
    assert decide(3, [3, 3], hair_shows=0.0).hair is None


def paint_skin(tone, filmed, **choices):
    colours = PersonColours(tone, MARGIN, np.eye(len(Hair))[2])
    filmed = np.array([filmed, (0.2, 0.1, 0.05)])
    return mix_paints(filmed, colours, DAYLIGHT, CharacterChoices(**choices), known=Complexion(tone)).paints[
        0
    ]


@pytest.mark.parametrize("tone", [4.5, 6, 8, 10])
def test_a_paint_is_as_colourful_as_skin_in_warm_light_and_keeps_its_lightness(tone):
    filmed = skin_colour(tone) * (1.15, 1, 0.8)
    paint = paint_skin(tone, filmed)
    assert np.ptp(paint) > np.ptp(filmed) - 1e-6
    assert paint @ LUMA == pytest.approx(
        Complexion(tone).skin @ LUMA, abs=2 / 255
    )  # the cast shifts it a little


def test_a_chosen_grey_skin_stays_grey():
    assert np.ptp(paint_skin(4, skin_colour(4), skin=(0.6, 0.6, 0.6))) < 1e-6

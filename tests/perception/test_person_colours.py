"""The built-in person colour model, and the colours that follow from its estimates."""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest

from scenivid.errors import CheckpointError
from scenivid.imaging.colour import LUMA
from scenivid.perception.faces.colours import (
    CROP_PX,
    CROP_UNITS,
    HAIR_COLOURS,
    TONES,
    WEIGHTS,
    ColourEstimator,
    Hair,
    PersonColours,
    apparent_tone,
    head_view,
    skin_colour,
)


@pytest.fixture(scope="module")
def estimator():
    return ColourEstimator()


def draw_head(tone, hair=Hair.BLACK):
    """A shaded head with white eyes and a white collar, before a grey wall."""
    y, x = np.mgrid[-1 : 1 : CROP_PX * 1j, -1 : 1 : CROP_PX * 1j]
    image = np.full((CROP_PX, CROP_PX, 3), 0.6)

    def fill(centre, radii, colour, shading=0.0):
        distance = ((x - centre[0]) / radii[0]) ** 2 + ((y - centre[1]) / radii[1]) ** 2
        image[distance < 1] = np.multiply.outer(1 - shading * distance[distance < 1], colour)

    skin = skin_colour(tone)
    fill((0, -0.1), (0.68, 0.8), np.divide(HAIR_COLOURS[hair], 255), 0.3)
    fill((0, 1.15), (1, 0.42), (0.9, 0.9, 0.9))
    fill((0, 0.6), (0.25, 0.3), 0.7 * skin)
    fill((0, 0.03), (0.44, 0.6), skin, 0.3)
    fill((0, 0.13), (0.09, 0.03), 0.6 * skin)
    fill((0, 0.33), (0.16, 0.045), skin * (0.8, 0.55, 0.6))
    for side in -0.2, 0.2:
        fill((side, -0.22), (0.12, 0.02), 0.3 * skin)
        fill((side, -0.11), (0.09, 0.035), (0.75, 0.72, 0.7))
        fill((side, -0.11), (0.04, 0.04), (0.1, 0.07, 0.05))
    return image.astype(np.float32)


def colours_of(tone=3.0, margin=1.0, **hair):
    return PersonColours(tone, margin, np.array([hair.get(one.name.lower(), 0.0) for one in Hair]))


def test_a_dark_head_is_darker_than_a_light_one_in_dim_light(estimator):
    dark, dim = draw_head(8), 0.45 * draw_head(2)
    assert dim[48, 48] @ LUMA < dark[48, 48] @ LUMA
    assert estimator(dark).tone > estimator(dim).tone + 1  # a drawing has few of the cues of real skin


def test_blond_hair_is_lighter_than_black_hair(estimator):
    """A flat disc of hair may pass for a cap, so only the natural colours are compared."""
    odds = (estimator(draw_head(2, hair)).hair_probabilities for hair in (Hair.BLOND, Hair.BLACK))
    blond, black = (PersonColours(2, 1, one[: len(HAIR_COLOURS)]).hair @ LUMA for one in odds)
    assert blond > black + 0.15


@pytest.mark.parametrize("tone", [2, 5, 8])
def test_exposure_hardly_changes_an_estimate(estimator, tone):
    crop = draw_head(tone)
    darker = crop * 2 ** (-1.5 / 2.2)
    assert estimator(darker).tone == pytest.approx(estimator(crop).tone, abs=0.3)


@pytest.mark.parametrize("colour", [(0, 0, 0), (1, 1, 1), (0, 1, 0)])
def test_a_blank_crop_gives_a_valid_estimate(estimator, colour):
    colours = estimator(np.full((CROP_PX, CROP_PX, 3), colour, np.float32))
    assert 1 <= colours.tone <= 10 and 0 < colours.tone_margin < np.inf
    assert colours.hair_probabilities.sum() == pytest.approx(1)


def test_an_estimate_depends_on_neither_earlier_nor_concurrent_calls(estimator):
    crops = [draw_head(tone) for tone in TONES]
    alone = [estimator(crop) for crop in crops]
    with ThreadPoolExecutor(3) as pool:
        together = list(pool.map(estimator, crops[::-1]))[::-1]
    assert [one.tone for one in together] == [one.tone for one in alone]


def test_skin_is_lightened_only_as_far_as_the_margin_allows():
    assert colours_of(tone=2, margin=1).guarded_tone(skin_colour(7)) == 3


@pytest.mark.parametrize(("tone", "margin"), [(4, 3.5), (9, 0.5)])
def test_skin_keeps_its_filmed_lightness_if_it_may_be_that_dark(tone, margin):
    assert colours_of(tone, margin).guarded_tone(skin_colour(7)) == pytest.approx(7)


def test_the_apparent_tone_inverts_the_skin_colour_and_stays_on_the_scale():
    tones = np.linspace(1, 10, 28)
    assert [apparent_tone(skin_colour(tone)) for tone in tones] == pytest.approx(tones)
    assert (apparent_tone(np.ones(3)), apparent_tone(np.zeros(3))) == (1, 10)


def test_hair_lies_between_its_probable_colours():
    certain = colours_of(red=0.8, hidden=0.2)
    assert certain.hair * 255 == pytest.approx(HAIR_COLOURS[Hair.RED])
    far = colours_of(black=0.5, white=0.5)
    assert far.hair * 510 == pytest.approx(np.add(HAIR_COLOURS[Hair.BLACK], HAIR_COLOURS[Hair.WHITE]))


@pytest.mark.parametrize("name", ["dyed", "hidden"])
def test_dyed_or_hidden_hair_has_no_colour(name):
    colours = colours_of(brown=0.4, **{name: 0.6})
    assert colours.hair is None


def test_the_mean_of_estimates_keeps_their_margin():
    mean = colours_of(2, 1, blond=1).blend(colours_of(4, 1, blond=0.2, red=0.8), 0.5)
    assert (mean.tone, mean.tone_margin, mean.hair_class) == (3, 1, Hair.BLOND)


def test_the_crop_is_centred_on_the_face_and_scales_with_it():
    view = head_view(np.array([200.0, 100.0]), 30, 0.4)
    assert view.to_frame(np.array([[0.5, 0.5]]))[0] == pytest.approx([200, 100])
    assert view.scale * CROP_PX == pytest.approx(30 * CROP_UNITS)


def test_damaged_weights_say_what_to_do(tmp_path):
    damaged = tmp_path / WEIGHTS.name
    damaged.write_bytes(WEIGHTS.read_bytes()[:1000])
    with pytest.raises(CheckpointError, match="reinstall scenivid"):
        ColourEstimator(damaged)


@pytest.mark.slow
def test_it_runs_without_pytorch():
    script = (
        "import sys, numpy; sys.modules['torch'] = None\n"
        "from scenivid.perception.faces.colours import CROP_PX, ColourEstimator\n"
        "ColourEstimator()(numpy.ones((CROP_PX, CROP_PX, 3), 'float32'))"
    )
    subprocess.run([sys.executable, "-c", script], check=True)

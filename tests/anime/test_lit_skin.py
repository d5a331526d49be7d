"""Well-lit limbs as evidence of the tone of a face in the shade."""

from dataclasses import replace

import numpy as np
import pytest

from scenivid.anime.paints.lit_skin import measure_lit_skin
from scenivid.anime.paints.palette import ColourView, SceneLight, decide_complexion
from scenivid.perception.faces.colours import Hair, PersonColours, skin_colour
from scenivid.perception.person import HeadPlace

DAY = SceneLight(gain=1.0, daylight=1.0, colour=1.0, balance=np.ones(3), ambient=np.ones(3))
PLACE = HeadPlace(np.array([0.5, 0.15]), np.array([0.05, 0.05]))
FACE = 0.3 * skin_colour(2)
ARM = np.s_[30:60, 28:36]
PALM = np.s_[40:50, 45:52]
SUNLIT = ARM, skin_colour(2)


def view(*limbs, estimate=2, others=(), light=DAY):
    rgb, skin = np.zeros((100, 100, 3), np.float32), np.zeros((100, 100), np.float32)
    for region, colour in limbs:
        rgb[region], skin[region] = colour, 1
    lit_skin = measure_lit_skin(rgb.transpose(2, 0, 1), skin, FACE, PLACE, others)
    colours = PersonColours(estimate, 1.0, np.eye(len(Hair))[0], lit_skin)
    return ColourView(np.array([FACE, FACE]), colours, light, 1.0)


def decide(*views):
    return decide_complexion(views, [1.0] * len(views), [1.0] * len(views)).tone


def test_an_arm_that_half_of_the_views_show_decides_for_all():
    assert decide(view()) > 6.5
    assert decide(*[view(SUNLIT), view()] * 4) < 3


def test_a_paint_gets_no_lighter_than_the_arm_or_the_estimate():
    assert decide(view((ARM, skin_colour(5)))) == pytest.approx(5, abs=0.01)
    assert decide(view(SUNLIT, estimate=4)) == pytest.approx(5)


def test_an_arm_that_passes_is_no_evidence():
    assert decide(view(SUNLIT), *[view()] * 11) == pytest.approx(decide(view()))


@pytest.mark.parametrize("tone", [6, 7, 8, 9, 10])
def test_skin_that_is_estimated_dark_is_never_lightened(tone):
    assert decide(view(SUNLIT, estimate=tone)) == decide(view(estimate=tone))


@pytest.mark.parametrize(
    ("limbs", "options"),
    [
        ([(PALM, skin_colour(3))], {}),
        ([(ARM, FACE), (np.s_[30:60, 28:29], skin_colour(1))], {}),
        ([(ARM, (0.8, 0.8, 0.8))], {}),
        ([(ARM, (0.8, 0.8, 0.1))], {}),
        ([SUNLIT], {"light": replace(DAY, daylight=0.5)}),
        ([SUNLIT], {"others": [replace(PLACE, centre=np.array([0.1, 0.15]))]}),
    ],
    ids=["palm", "highlight", "white thing", "coloured beam", "spotlight at night", "somebody else's arm"],
)
def test_dark_skin_that_the_model_misjudges_is_not_lightened_by(limbs, options):
    assert decide(view(*limbs, **options)) == pytest.approx(decide(view(**options)))

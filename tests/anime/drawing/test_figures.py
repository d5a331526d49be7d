"""The light and the colours of figures: the key light, greys, and the shade of white clothes."""

from dataclasses import replace
from functools import cache

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.anime.drawing.tone import Levels, set_levels
from scenivid.styles.zoo import load_style

SIZE = (256, 384)
WHOLE, LEFT, RIGHT = np.s_[40:216, 60:140], np.s_[40:216, 60:100], np.s_[40:216, 100:140]
TOP, BOTTOM, PATCH = np.s_[40:128, 60:140], np.s_[128:216, 60:140], np.s_[60:110, 80:120]
OLIVE_SHADE = (0.42, 0.41, 0.35)
DARK_SKIN = (0.17, 0.12, 0.1)


def render(*parts, room=0.65, people=1.0, skin=None, paints=None, has_matte=True, levels=None):
    """Draw a figure of (area, colour) parts, as the model's output, and return CIELAB, [H, W, 3]."""
    image = np.full((*SIZE, 3), room * np.float32([1.08, 1, 0.9]))
    matte = np.zeros((3, *SIZE), np.float32)
    for area, colour in parts:
        image[area], matte[0][area] = colour, has_matte
    if skin:
        matte[1][skin] = 1
    rgb = np.ascontiguousarray(image.transpose(2, 0, 1))
    light, options = meter(rgb, automatic=False).light, DrawingOptions()
    if levels:
        light, rgb = replace(light, levels=levels), set_levels(rgb, levels)
    drawing = Drawing.from_rgb(np.concatenate([rgb, 0 * rgb[:1]]))
    analysis = analyse(drawing, light, options, matte, people=people)
    return to_lab(draw(analysis, light, options, SIZE, paints=paints).rgb().transpose(1, 2, 0))


def to_lab(rgb):
    lab = cv2.cvtColor(np.array(rgb, np.float32, ndmin=3), cv2.COLOR_RGB2Lab)
    return lab.squeeze()


def median(lab, area):
    return np.median(lab[area], (0, 1))


def chroma(lab):
    return np.hypot(lab[1], lab[2])


def graded(lightness, strength, degrees):
    """A filmed colour in CIELAB, and the RGB that the model of `scene` makes of it."""
    lab = np.float32([lightness, *strength * np.cos(np.radians([degrees, degrees - 90]))])
    rgb = cv2.cvtColor(lab[None, None], cv2.COLOR_Lab2RGB).reshape(3, 1, 1)
    return lab, model().paint(np.tile(rgb, (1, 32, 32)), True, None)[0][:3, 16, 16]


@cache
def model():
    return load_style("scene")


@pytest.mark.parametrize(
    ("colour", "people"), [((0.35,) * 3, 1.0), ((0.1, 0.15, 0.45), 1.0), ((0.25, 0.17, 0.12), 0.0)]
)
def test_a_dim_figure_in_a_bright_room_is_lit(colour, people):
    assert median(render((WHOLE, colour), people=people), WHOLE)[0] > to_lab(colour)[0] + 8


def test_a_well_lit_figure_gets_less_light_than_a_dim_one():
    lit, dim = (render((WHOLE, body), (PATCH, 0.35)) for body in ((0.95, 0.85, 0.3), 0.3))
    assert median(lit, PATCH)[0] < median(dim, PATCH)[0] - 8


def test_black_clothes_stay_black_and_night_stays_night():
    assert median(render((WHOLE, 0.3), (BOTTOM, 0.06)), BOTTOM)[0] < 12
    assert median(render((WHOLE, 0.25), room=0.05), WHOLE)[0] < to_lab((0.25,) * 3)[0] + 1


def test_the_key_light_draws_no_halo():
    lit, plain = (render((WHOLE, 0.3), has_matte=has_matte) for has_matte in (True, False))
    assert np.abs(lit - plain)[:, 146:, 0].max() < 1


def test_a_matte_that_is_smeared_over_a_wooden_wall_does_not_light_it():
    smear = np.zeros((1, *SIZE), np.float32)
    smear[0][WHOLE] = 0.55
    parts = (WHOLE, (0.45, 0.35, 0.28)), (BOTTOM, 0.2)
    smeared = render(*parts, has_matte=0.55, people=smear)
    assert median(smeared, TOP)[0] < to_lab(parts[0][1])[0] + 3


def test_the_light_does_not_jump_when_figures_touch():
    neighbours = [(np.s_[40:216, left : left + 80], (0.95, 0.85, 0.3)) for left in range(156, 131, -4)]
    lit_tones = [np.percentile(render((WHOLE, 0.35), one)[45:210, 65:95, 0], 90) for one in neighbours]
    assert np.abs(np.diff(lit_tones)).max() < 1


@pytest.mark.parametrize("skin", [WHOLE, None])
def test_dark_skin_becomes_a_readable_brown_whether_the_matte_finds_it_or_not(skin):
    lightness, red, yellow = median(render((WHOLE, DARK_SKIN), skin=skin), WHOLE)
    assert to_lab(DARK_SKIN)[0] + 6 < lightness < 35 and min(red, yellow) > 8


def test_a_limb_that_the_matte_missed_gets_no_lighter_than_the_paint():
    filmed, paint = (0.24, 0.17, 0.14), (0.29, 0.2, 0.17)
    planes = np.float32([1, *filmed, *paint, *[0] * 8])[:, None, None] * np.ones((8, 12), np.float32)
    drawn = render((WHOLE, filmed), paints=Paints.of(planes, 0.0))
    assert median(drawn, WHOLE)[0] <= to_lab(paint)[0] + 0.5  # equal luma, but another hue


@pytest.mark.parametrize("lightness", [35, 60, 80])
@pytest.mark.parametrize(("strength", "degrees"), [(0, 0), (6, 60), (6, 120), (6, 200), (8, 250), (12, 270)])
def test_a_grey_cel_gains_at_most_4_of_chroma_even_in_its_shadow(lightness, strength, degrees):
    filmed, colour = graded(lightness, strength, degrees)
    drawn = render((LEFT, colour), (RIGHT, 0.88 * colour))
    assert max(chroma(median(drawn, half)) for half in (LEFT, RIGHT)) <= chroma(filmed) + 4


def test_denim_stays_blue():
    filmed, colour = graded(45, 22, 270)
    assert chroma(median(render((WHOLE, colour)), WHOLE)) > chroma(filmed)


@pytest.mark.parametrize("is_cel", [False, True])
@pytest.mark.parametrize("degrees", [20, 60, 160, 175, 190, 205, 300])
def test_a_saturated_colour_keeps_its_hue(degrees, is_cel):
    filmed, colour = graded(58, 24, degrees)
    drawn = median(render((WHOLE, colour), has_matte=is_cel), WHOLE)
    assert abs(np.angle(complex(*drawn[1:]) / complex(*filmed[1:]), deg=True)) < 12


def test_faint_mottling_does_not_become_blotches_on_a_plain_shirt():
    cells = np.random.default_rng(0).normal(0, (0.014, 0.004, 0.004), (5, 6, 3)).astype(np.float32)
    shirt = cv2.cvtColor(cv2.resize(cells, (280, 220)) + np.float32([0.8, 0.5, 0.5]), cv2.COLOR_YCrCb2RGB)
    filmed, drawn = to_lab(shirt)[30:-30, 30:-30], render((np.s_[20:240, 50:330], shirt))[50:210, 80:300]
    assert drawn[..., 0].std() < filmed[..., 0].std()
    assert drawn[..., 1:].std((0, 1)).max() < filmed[..., 1:].std((0, 1)).max()


@pytest.mark.parametrize("colour", [(0.12, 0.24, 0.45), (0.1, 0.36, 0.22), (0.4, 0.4, 0.4)])
def test_dark_clothes_follow_a_change_of_the_light_gently(colour):
    colours = np.linspace(0.3, 1, 11)[:, None] * colour
    drawn = [median(render((WHOLE, one)), WHOLE) for one in colours]
    before, after = (np.linalg.norm(np.diff(lab, axis=0), axis=1) for lab in (to_lab(colours), drawn))
    assert (after / before).max() < 2.5  # the figure is distant, so it gets the strongest key light


def test_navy_stays_navy_in_the_shade():
    navy = np.float32([0.2, 0.28, 0.48])
    lit, shaded = (
        chroma(median(render((WHOLE, one)), WHOLE)) / chroma(to_lab(one)) for one in (navy, navy / 2)
    )
    assert shaded > lit > 1


def test_the_levels_of_a_dark_room_do_not_turn_navy_into_bright_blue():
    one = np.ones((1, 1, 1), np.float32)
    levels = Levels(1.1 * one, one, 0 * one, 0 * one)
    navy, grey = (0.09, 0.22, 0.42), (0.2, 0.2, 0.2)
    for colour, least, most in (navy, -4, 4), (grey, 15, 30):
        plain, raised = (median(render((WHOLE, colour), levels=one), WHOLE) for one in (None, levels))
        assert least < raised[0] - plain[0] < most


def test_a_shadow_begins_faint_and_reaches_its_full_depth_gradually():
    rows, columns = np.mgrid[-88:88, -40:40]
    hollow = np.exp(-(rows**2 + columns**2) / 24**2)[..., None]
    shirts = [np.float32([0.75, 0.2, 0.2]) * (1 - depth * hollow) for depth in np.linspace(0, 0.5, 16)]
    centres = [render((WHOLE, shirt))[128, 100, 0] for shirt in shirts]
    steps = -np.diff(centres)
    assert steps.sum() > 5 and steps.max() < 0.25 * steps.sum()


def test_the_mottling_of_a_coloured_wall_is_not_amplified():
    cells = np.random.default_rng(0).normal(0, (0, 0.012, 0.012), (20, 30, 3)).astype(np.float32)
    wall = cv2.cvtColor(cv2.resize(cells, SIZE[::-1]) + np.float32([0.55, 0.46, 0.56]), cv2.COLOR_YCrCb2RGB)
    filmed, drawn = to_lab(wall)[..., 1:], render((np.s_[:], wall), has_matte=False)[..., 1:]
    assert drawn.std((0, 1)).sum() < filmed.std((0, 1)).sum()


def test_the_shade_of_a_white_dress_is_one_cool_tone():
    olive, brown = np.s_[40:128, 100:140], np.s_[128:216, 100:140]
    drawn = render((LEFT, 0.93), (olive, OLIVE_SHADE), (brown, (0.52, 0.48, 0.45)))
    first, second, lit = (median(drawn, area) for area in (olive, brown, LEFT))
    assert np.linalg.norm(first - second) < 4 and -6 < first[2] < -4
    assert 65 < first[0] < lit[0] - 12


@pytest.mark.parametrize(
    ("parts", "people"),
    [
        (((TOP, 0.93), (BOTTOM, OLIVE_SHADE)), 1.0),
        (((LEFT, 0.93), (RIGHT, OLIVE_SHADE)), 0.0),
        (((WHOLE, 0.93), *((np.s_[40:216, x : x + 12], OLIVE_SHADE) for x in range(60, 140, 20))), 1.0),
        (((LEFT, 0.93), (RIGHT, (0.33, 0.45, 0.33))), 1.0),
    ],
    ids=["trousers", "fur", "lettering", "green jacket"],
)
def test_what_merely_borders_on_white_keeps_its_colour(parts, people):
    assert median(render(*parts, people=people), parts[1][0])[2] > 4


@pytest.mark.parametrize("cover", [0, 1])
@pytest.mark.parametrize("size", [(2, 9), (16, 16), (33, 47), (24, 400)])
def test_any_size_gives_valid_colours(size, cover):
    image = np.random.default_rng(0).random((4, *size), np.float32)
    matte = np.full((3, 8, 8), cover, np.float32)
    light, options = meter(image[:3]).light, DrawingOptions()
    analysis = analyse(Drawing.from_rgb(image), light, options, matte, people=matte[:1])
    assert np.isfinite(draw(analysis, light, options, size).to_rgb()).all()

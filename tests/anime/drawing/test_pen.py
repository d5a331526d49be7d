"""The pen that redraws a model's outline map."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing, Reduced
from scenivid.anime.drawing.layers import PLAIN
from scenivid.anime.drawing.pen import draw_strokes, press_pen
from scenivid.anime.drawing.sketch import make_sketch

Y, X = np.indices((64, 96), np.float32)


def stroke(distance, sigma=0.9):
    """A line with the same amount of ink, however blurred it is."""
    return 0.9 / sigma * np.exp(-0.5 * (distance / sigma) ** 2)


def redraw(line, width=0.75, size=X.shape):
    drawing = Drawing.from_rgb(np.float32([0 * X] * 3 + [line]))
    image = Reduced.of(drawing)
    sketch = make_sketch(drawing.line, image, PLAIN)
    return draw_strokes(sketch.line, press_pen(sketch, image.luma, 1.0, PLAIN, width), width, size)[0]


def centres(line):
    return ((line * Y).sum(0) / line.sum(0))[16:-16]


def test_a_line_that_motion_has_smeared_becomes_thin_and_dark_again():
    smeared = stroke(Y - 32, 2.2)
    profile = redraw(smeared)[:, 48]
    assert profile.max() > 2 * smeared.max() and (profile > 0.1).sum() <= 3


def test_a_line_that_is_doubled_by_two_pixels_is_drawn_once():
    profile = redraw((stroke(Y - 31, 0.6) + stroke(Y - 33, 0.6)) / 2)[:, 48]
    assert profile.argmax() == 32 and (profile > 0.5).sum() <= 3


def test_the_lines_between_fingers_stay_apart():
    profile = redraw(stroke(Y - 29) + stroke(Y - 35))[:, 48]
    assert profile[[29, 35]].min() > 0.9 and profile[32] < 0.01


@pytest.mark.parametrize("slope", [0.03, 0.4])
def test_a_line_keeps_its_subpixel_position_and_an_even_weight(slope):
    line = stroke(Y - 32 - slope * (X - 48))
    weight = redraw(line).sum(0)[16:-16]
    assert np.abs(centres(redraw(line)) - centres(line)).max() < 0.15 and weight.std() < 0.08 * weight.mean()


def test_crowded_lines_are_lighter_than_a_single_one():
    single, crowded = (
        redraw(0.6 * stroke(distance))[29:35, 48].sum() for distance in (Y - 32, (Y + 1) % 6 - 3)
    )
    assert 0.2 < crowded < 0.8 * single


def test_a_wobble_is_smoothed():
    line = stroke(Y - 32 - 0.5 * np.sin(0.7 * X))
    assert centres(redraw(line)).std() < 0.4 * centres(line).std()


def test_a_short_gap_is_closed():
    assert redraw(stroke(Y - 32) * (np.abs(X - 48) > 1))[32].min() > 0.6


@pytest.mark.parametrize("level", [0, 0.3])
def test_a_map_without_ridges_has_no_lines(level):
    assert redraw(np.full_like(X, level)).max() < 1e-6


@pytest.mark.parametrize("factor", [0.25, 0.5, 2, 3])
def test_the_ink_of_a_stroke_is_proportional_to_its_width(factor):
    usual, other = (redraw(stroke(Y - 32 - 0.2 * (X - 48)), width).sum() for width in (1, factor))
    assert other / usual == pytest.approx(factor, rel=0.2)


def test_an_enlarged_stroke_has_a_crisper_edge_than_a_resized_one():
    line = stroke(Y - 32 - 0.2 * (X - 48))
    drawn, resized = redraw(line, 1, (192, 288)), cv2.resize(redraw(line, 1), (288, 192))
    assert drawn.sum() == pytest.approx(resized.sum(), rel=0.15)
    assert (abs(drawn - 0.5) < 0.35).sum() < 0.7 * (abs(resized - 0.5) < 0.35).sum()


def test_a_fading_line_tapers():
    widths = (redraw(stroke(Y - 32) * X / 96, 1, (256, 384)) > 0.4).sum(0)
    assert 0 == widths[20] < widths[130] < 0.7 * widths[360]

"""The thin lines of the background, and the figures that get them in place of the pen's."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.history import Continuity, stabilize_pencil
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw

SIZE = (192, 384)


def lines(source, outline=None, cel=None, **options):
    """The outline map of a drawing whose model has only removed the grain, and has found this outline."""
    nothing = np.zeros(SIZE, np.float32)
    rgb = np.stack([cv2.medianBlur(source, 3)] * 3)
    drawing = Drawing.from_rgb(np.stack([*rgb, nothing if outline is None else outline]))
    matte = np.stack([nothing if cel is None else cel, nothing, nothing])
    light, options = meter(rgb).light, DrawingOptions(**options)
    return draw(analyse(drawing, light, options, matte, source[None]), light, options, SIZE).line[0]


def wall():
    image = np.full(SIZE, 0.7, np.float32)
    image[:, 100:] = 0.25
    return image


def test_a_straight_edge_gets_a_thin_line_that_follows_the_line_width():
    thin, usual, wide = (lines(wall(), line_width=width)[96] for width in (0.5, 1.0, 2.5))
    assert usual.argmax() == 100 and usual.max() > 0.5 and (usual > 0.1).sum() <= 2
    assert thin.sum() < 0.7 * usual.sum() and wide.sum() > 1.5 * usual.sum()


def test_grain_draws_no_lines():
    grain = np.random.default_rng(0).normal(0, 3 / 255, SIZE).astype(np.float32)
    assert lines(wall() + grain)[:, 120:].max() < 0.1


def test_the_history_steadies_a_line_but_does_not_delay_one_that_appears_or_goes():
    now, before = np.float32([[[[0.5, 1.0, -0.5]]], [[[0.7, -0.5, 1.0]]]])
    one = np.ones((1, 1, 1), np.float32)
    steady, new, gone = stabilize_pencil(now, before, before, Continuity(one, 0 * one, one)).ravel()
    assert steady > 0.62 and new > 0.95 and gone < 0


def test_a_cel_gets_no_pencil_lines():
    assert lines(wall(), cel=np.ones(SIZE, np.float32)).max() < 0.01


@pytest.mark.parametrize(("radius", "blur", "is_drawn"), [(70, 0.5, True), (20, 0.5, False), (70, 6, False)])
def test_only_a_near_figure_in_focus_gets_a_bold_outline(radius, blur, is_drawn):
    cel, outline = (cv2.circle(np.zeros(SIZE, np.float32), (280, 96), radius, 1, width) for width in (-1, 2))
    outline[:, 99:102] = 1
    source = wall() + 0.1 * cv2.GaussianBlur(cel, (0, 0), blur)
    bold, real = (lines(source, outline, cel, real_faces=real)[:, 150:].sum() for real in (False, True))
    assert real > 0.9 * bold if is_drawn else real < 0.5 * bold

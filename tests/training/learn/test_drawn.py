"""Drawn styles: their colours and lines, and how the engine reads their file."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
import torch

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.style_tools.style_files import save_style
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, read_card, save_checkpoint
from scenivid.styles.onnx.export import load_graded, unexported_keys
from scenivid.styles.pyramid.lut import LutModule
from scenivid.training.style.drawn import write_drawn_style
from scenivid.training.style.grading import drawing_grade
from scenivid.training.style.stills import style_function
from scenivid.training.style.strokes import measure_strokes

pytestmark = [pytest.mark.torch, pytest.mark.usefixtures("few_colours")]


def pixel(*rgb):
    return np.array(rgb, np.float32).reshape(3, 1, 1)


DAY = np.random.default_rng(0).uniform(0.2, 0.8, (3, 4, 4)).astype(np.float32).repeat(16, 1).repeat(16, 2)
GREEN = DAY * pixel(0.8, 1.2, 0.5)


def ruled(width):
    return np.where(np.arange(540) % 60 // width == 3, pixel(0.3, 0.1, 0), np.ones((3, 540, 540), np.float32))


@pytest.fixture
def style(tmp_path):
    path, card = tmp_path / "mine.safetensors", ModelCard("mine", "pyramid")
    write_drawn_style(path, card, [ruled(2)], colours=[GREEN], lines=[ruled(3)], skin=1, seed=0)
    return str(path)


def test_night_scenes_do_not_darken_daylight():
    night = DAY * pixel(0.1, 0.1, 0.3)
    grade = drawing_grade([DAY], [night, DAY, night], None, 1, 0)
    assert grade == drawing_grade([DAY], [DAY], None, 1, 0)
    assert drawing_grade([DAY], [night], None, 1, 0)(DAY).mean() > 0.9 * DAY.mean()


def test_green_examples_leave_skin_warm_and_the_sea_blue():
    grade = drawing_grade([DAY], [GREEN], None, 1, 0)
    skin = np.hstack([pixel(0.3, 0.19, 0.14), pixel(0.63, 0.43, 0.32), pixel(0.93, 0.76, 0.66)])
    red, green, blue = grade(skin)
    assert (red > green).all() and (green > blue).all()
    assert np.abs(rgb_to_oklab(grade(skin)) - rgb_to_oklab(skin)).max() < 0.04
    red, _, blue = grade(pixel(0.2, 0.5, 0.85))
    assert blue > red


def test_strokes_are_measured_where_there_are_any():
    strokes = measure_strokes([ruled(3)])
    assert strokes.width == 3 and np.allclose(strokes.colour, pixel(0.3, 0.1, 0))
    assert measure_strokes([DAY]) is None


@pytest.mark.slow
def test_the_result_is_the_drawing_of_scene_in_other_colours(style, tmp_path):
    (tmp_path / "bold.toml").write_text('base = "scene"\nline-width = 1.5')
    image = torch.from_numpy(DAY)[None]
    scene, result = (style_function(name)(image)[0].numpy() for name in (str(tmp_path / "bold.toml"), style))
    expected = LutModule(read_card(style).drawing_lut)(scene)
    assert np.abs(result - expected).mean() < 2 / 255 < np.abs(result - scene).mean()  # 8-bit rounding


def test_the_card_sets_defaults_that_a_style_file_overrides(style, tmp_path):
    own = StylizeSettings(style)
    assert (own.layers, own.line_width, own.model_grade) == ("on", 1.5, None)
    save_style(tmp_path / "thin.toml", StylizeSettings(style, line_width=1))
    saved = StylizeSettings(str(tmp_path / "thin.toml"))
    assert (saved.layers, saved.line_width, saved.look.grade) == ("on", 1, own.look.grade)


def test_an_export_has_the_colours_and_names_what_it_lacks(style):
    scene, learned = (load_graded(name)[0].params.look(DAY) for name in ("scene", style))
    assert np.allclose(learned, LutModule(read_card(style).drawing_lut)(scene), atol=1e-5)
    assert unexported_keys(style) == ["layers", "line-width"]


def test_a_damaged_lut_is_named(style):
    network, card = load_checkpoint(style)
    save_checkpoint(style, network, replace(card, drawing_lut="?"))
    with pytest.raises(ConfigError, match=r"mine\.safetensors: .* damaged"):
        StylizeSettings(style)

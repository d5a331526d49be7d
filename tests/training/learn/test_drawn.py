"""Drawn styles: their colours and lines, and how the engine reads their file."""

from __future__ import annotations

import runpy
import shutil
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
import torch
from simulated_cuda import SimulatedCuda
from small_runs import Stop, read_array

import scenivid
from scenivid.engine.build import Request, build
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.style_source import find_model_source
from scenivid.errors import ConfigError
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.stages.colour_memory.stage import RememberColour
from scenivid.stages.shots import SegmentLengths
from scenivid.style_tools.style_files import save_style
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, read_card, save_checkpoint
from scenivid.styles.onnx.export import load_graded, unexported_keys
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.zoo import card_of
from scenivid.training.style.drawn import write_drawn_style
from scenivid.training.style.palette_fit import fit_palette
from scenivid.training.style.stills import style_function
from scenivid.training.style.strokes import measure_strokes

pytestmark = pytest.mark.torch
SHORT_FIT_STEPS = 10


def pixel(*rgb):
    return np.array(rgb, np.float32).reshape(3, 1, 1)


DAY = np.random.default_rng(0).uniform(0.2, 0.8, (3, 4, 4)).astype(np.float32).repeat(16, 1).repeat(16, 2)
GREEN = DAY * pixel(0.8, 1.2, 0.5)
SKIN = np.hstack([pixel(0.3, 0.19, 0.14), pixel(0.63, 0.43, 0.32), pixel(0.93, 0.76, 0.66)])


def ruled(width):
    return np.where(np.arange(540) % 60 // width == 3, pixel(0.3, 0.1, 0), np.ones((3, 540, 540), np.float32))


@pytest.fixture
def short_fit(monkeypatch):
    monkeypatch.setattr("scenivid.training.style.palette_fit._STEPS", SHORT_FIT_STEPS)


@pytest.fixture(scope="module")
def learned_file(tmp_path_factory):
    path, card = tmp_path_factory.mktemp("style") / "mine.safetensors", ModelCard("mine", "pyramid")
    examples = [ruled(3) * pixel(0.8, 1, 0.7)]
    with patch("scenivid.training.style.palette_fit._STEPS", SHORT_FIT_STEPS):
        write_drawn_style(path, card, [ruled(2)], examples, outlines=True, skin=1, seed=0)
    return path


@pytest.fixture
def style(learned_file, tmp_path):
    return str(shutil.copy(learned_file, tmp_path))


def test_night_scenes_do_not_darken_daylight(short_fit):
    night = DAY * pixel(0.1, 0.1, 0.3)
    grade = fit_palette([DAY], [night, DAY, night])
    assert grade == fit_palette([DAY], [DAY])
    assert fit_palette([DAY], [night])(DAY).mean() > 0.9 * DAY.mean()


def test_darker_examples_do_not_brighten_pale_drawings(short_fit):
    pale = 0.3 + 0.8 * DAY
    assert fit_palette([pale], [DAY])(pale).mean() < pale.mean()


def test_green_examples_leave_skin_warm_the_sea_blue_and_hair_and_clouds_dull():
    grade = fit_palette([DAY], [GREEN])
    red, green, blue = grade(SKIN)
    assert (red > green).all() and (green > blue).all()
    assert np.abs(rgb_to_oklab(grade(SKIN)) - rgb_to_oklab(SKIN)).max() < 0.04
    red, _, blue = grade(pixel(0.2, 0.5, 0.85))
    assert blue > red
    hair, wall, cloud = rgb_to_oklab(grade(pixel(1, 1, 1) * np.float32([0.15, 0.55, 0.9])))[1, 0]
    assert wall < 2 * min(hair, cloud, -0.01)  # green has a negative a


def test_the_darkest_tones_take_the_hue_of_the_lines(short_fit):
    black = pixel(0.15, 0.15, 0.15)
    lines = pixel(0.3, 0.1, 0), pixel(0, 0.1, 0.3)
    brown, navy = (fit_palette([DAY**3], [DAY], line=line)(black) for line in lines)
    assert brown[0] - brown[2] > navy[0] - navy[2] + 0.05


@pytest.mark.parametrize("level", [0, 1])
def test_blank_images_give_a_lut_that_keeps_the_order_of_tones(short_fit, level):
    blank = np.full_like(DAY, level)
    ramp = pixel(1, 1, 1) * np.float32([0.1, 0.5, 0.9])
    assert (np.diff(fit_palette([blank], [blank])(ramp)) > 0.1).all()


@pytest.mark.slow
def test_a_palette_of_two_colours_shows_without_amplifying_a_change_of_light():
    poster = np.where(DAY.mean(0) > 0.5, pixel(1, 0.5, 0.5), pixel(0.1, 0.5, 0.6))
    grade, step = fit_palette([DAY], [poster]), 0.05
    assert np.abs(grade(DAY + step) - grade(DAY)).max(0).mean() < 1.1 * step
    assert np.abs(grade(DAY) - poster).mean() < np.abs(DAY - poster).mean()


@pytest.mark.slow
def test_orange_examples_give_the_sea_their_rare_teal_and_leave_snow_pale_and_a_sign_violet():
    orange = DAY.mean(0) * pixel(1.3, 0.8, 0.1)
    orange[:, :2] = pixel(0.1, 0.55, 0.6)
    grade = fit_palette([DAY * pixel(0.5, 0.8, 1.2)], [orange])
    red, green, blue = grade(pixel(0.2, 0.45, 0.8))
    assert min(green, blue) - red > 2 * abs(blue - green)
    assert np.ptp(grade(pixel(0.97, 0.97, 0.97))) < 0.25
    red, green, blue = grade(pixel(0.6, 0.1, 0.9))
    assert min(red, blue) > 1.5 * green


def test_grey_examples_give_a_grey_style(short_fit):
    grade = fit_palette([DAY], [DAY[[0, 0, 0]]])
    assert np.ptp(grade(DAY), axis=0).max() < 3 / 255


@pytest.mark.slow
def test_a_dark_green_teacher_tints_the_drawing_but_leaves_daylight_and_warm_skin():
    grade = fit_palette([DAY], [DAY], targets=[0.4 * GREEN])
    _, green, blue = grade(DAY).mean((1, 2))
    assert green > 1.2 * blue
    assert rgb_to_oklab(grade(DAY))[0].mean() > 0.85 * rgb_to_oklab(DAY)[0].mean()
    red, green, blue = grade(SKIN)
    assert (red > green).all() and (green > blue).all()
    assert np.abs(rgb_to_oklab(grade(SKIN)) - rgb_to_oklab(SKIN))[0, 0] < 0.04  # the darkest one's lightness


def test_strokes_are_measured_where_there_are_any():
    strokes = measure_strokes([ruled(3)])
    assert strokes.width == 3 and np.allclose(strokes.colour, pixel(0.3, 0.1, 0))
    assert measure_strokes([DAY]) is None


@pytest.mark.parametrize("outlines", [True, False])
def test_examples_without_lines_keep_those_of_scene_unless_they_are_turned_off(tmp_path, short_fit, outlines):
    path, card = tmp_path / "flat.safetensors", ModelCard("flat", "pyramid")
    write_drawn_style(path, card, [ruled(2)], [np.full_like(DAY, 0.5)], outlines=outlines, skin=1, seed=0)
    card = read_card(path)
    assert (card.ink, card.line_width) == (outlines * card_of("scene").ink, 1)


@pytest.mark.slow
def test_the_result_is_the_drawing_of_scene_in_other_colours(style, tmp_path):
    (tmp_path / "bold.toml").write_text('base = "scene"\nline-width = 1.5')
    image = torch.from_numpy(DAY)[None]
    scene, result = (style_function(name)(image)[0].numpy() for name in (str(tmp_path / "bold.toml"), style))
    expected = LutModule(read_card(style).drawing_lut)(scene)
    assert np.abs(result - expected).mean() < 2 / 255 < np.abs(result - scene).mean()  # 8-bit rounding


def test_the_card_sets_defaults_that_a_style_file_overrides(style, tmp_path):
    own = StylizeSettings(style)
    assert (own.layers, own.line_width, find_model_source(own).grade) == ("on", 1.5, None)
    save_style(tmp_path / "thin.toml", StylizeSettings(style, line_width=1))
    saved = StylizeSettings(str(tmp_path / "thin.toml"))
    assert (saved.layers, saved.line_width, saved.look.grade) == ("on", 1, own.look.grade)


@pytest.mark.slow
def test_only_a_drawing_with_a_learned_palette_gets_the_colour_memory(style):
    def has_memory(name):
        chain = build(Request(StylizeSettings(name), DAY.shape[1:]))
        return any(isinstance(stage, RememberColour) for stage in chain.stages)

    assert has_memory(style)
    assert not has_memory("scene")


@pytest.mark.slow
@pytest.mark.parametrize("twos", [False, True])
def test_a_resumed_run_is_exact(style, clip, tmp_path, monkeypatch, twos):
    monkeypatch.setattr("scenivid.engine.session.segment_lengths", lambda rate: SegmentLengths(4))
    settings = {"device": "cpu", "codec": "ffv1", "resume": True, "duration": 0.5, "twos": twos}

    def stop(done, total):
        if done > 7:
            raise Stop

    def render(name, progress=None):
        scenivid.stylize(clip, tmp_path / name, style=style, progress=progress, **settings)
        return read_array(tmp_path / name)[0]

    with pytest.raises(Stop):
        render("out.mkv", stop)
    assert np.array_equal(render("out.mkv"), render("whole.mkv"))


def test_an_export_has_the_colours_and_names_what_it_lacks(style):
    scene, learned = (load_graded(name)[0].params.look(DAY) for name in ("scene", style))
    assert np.allclose(learned, LutModule(read_card(style).drawing_lut)(scene), atol=1e-5)
    assert unexported_keys(style) == ["layers", "line-width", "faces"]


def test_the_browser_app_is_built_with_a_note(style, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("scenivid.styles.onnx.export.trace", lambda network, multiple, path: path.touch())
    script = runpy.run_path(str(Path(__file__).parents[3] / "web" / "export_styles.py"))
    assert script["export_style"](style, tmp_path)["look"]
    assert "without layers, line-width" in capsys.readouterr().err


@pytest.mark.slow
def test_cuda_gives_the_colours_of_the_cpu(style, clip, monkeypatch):
    def mean_colour(device):
        frames = scenivid.frames(clip, style=style, device=device, flow="dis", sky="day", duration=0.1)
        return np.mean([frame.pixels for frame in frames], (0, 1, 2))

    expected = mean_colour("cpu")
    with SimulatedCuda(monkeypatch).use():
        assert np.abs(mean_colour("cuda") - expected).max() < 3  # 8-bit levels; it computes in bf16


def test_a_damaged_lut_is_named(style):
    network, card = load_checkpoint(style)
    save_checkpoint(style, network, replace(card, drawing_lut="?"))
    with pytest.raises(ConfigError, match=r"mine\.safetensors: .* damaged"):
        StylizeSettings(style)

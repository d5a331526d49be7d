"""Keyframes that retouch single shots, and `--update` with keyframes."""

import json
from dataclasses import replace

import numpy as np
import pytest
from paintings import inked, save, scene, sequence
from PIL import Image
from small_runs import read_array

from scenivid import ConfigError, DataError, StylizeSettings, keyframe_settings, stylize
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts

LENGTH = 5
VIEWS = [scene(seed, 110, 64) for seed in (3, 4, 3)]
"""The last shot repeats the first one's view."""
FRAMES = [np.ascontiguousarray(view[:, step : step + 96]) for view in VIEWS for step in range(LENGTH)]
CEL = StylizeSettings("cel", device="cpu", inference_size="full", codec="ffv1")
CYAN = (20, 200, 250)


@pytest.fixture(autouse=True)
def source(monkeypatch, tmp_path):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr("scenivid.keyframes.prepare.identify_face_models", lambda: None)
    monkeypatch.setattr("scenivid.keyframes.prepare.describe_missing_models", lambda keyframes: [])
    monkeypatch.chdir(tmp_path)
    sequence(FRAMES, tmp_path / "in")


def dots(name, *columns):
    layer = np.zeros((64, 96, 4), np.uint8)
    for column in columns:
        layer[28:36, column : column + 8] = (*CYAN, 255)
    Image.fromarray(layer).save(name)
    return name


def render(settings, name="fresh.mkv"):
    return read_array(stylize("in", name, settings, overwrite=True).output)[0]


def update(settings):
    """The number of rendered frames. The result must equal a fresh render."""
    report = stylize("in", "out.mkv", settings, update=True)
    assert np.array_equal(read_array(report.output)[0], render(settings))
    return report.frames - report.frames_copied


def list_changed(first, second):
    return [
        number for number, pair in enumerate(zip(first, second, strict=True)) if not np.array_equal(*pair)
    ]


@pytest.mark.parametrize("over", ["cel", None])
def test_one_more_dot_renders_one_shot(over):
    def paint(*columns):
        return keyframe_settings("in", [dots("001.png", *columns), dots("007.png", 40)], CEL, over=over)

    stylize("in", "out.mkv", CEL if over else paint(60))
    assert update(paint(20)) == (2 * LENGTH if over else LENGTH)
    assert update(paint(20, 60)) == LENGTH
    assert update(paint(20, 60)) == 0


@pytest.mark.parametrize("style", ["cel", "scene"])
def test_a_layer_changes_only_what_it_covers_in_its_own_shot(style):
    settings = replace(CEL, style=style, pixel_format="bgr0", inference_size=64)
    plain = render(settings)
    painted = render(keyframe_settings("in", dots("001.png", 40), settings, over=style))
    assert list_changed(plain, painted) == [*range(LENGTH)]
    rows, columns = np.nonzero((plain != painted).any((0, 1)))
    assert rows.min() >= 25 and rows.max() <= 38 and columns.min() >= 33 and columns.max() <= 52
    excerpt = replace(settings, start="11f")
    later = keyframe_settings("in", "001.png@1f", excerpt, over=style)
    assert np.array_equal(render(later), render(excerpt))


def test_a_shot_with_its_own_style_ignores_opaque_keyframes(tmp_path):
    painted = keyframe_settings("in", save(inked(FRAMES[1]), tmp_path / "001.png"), CEL)
    result = render(replace(painted, shots=[{"at": "7f", "style": "cel"}]))
    assert list_changed(result, render(CEL)) == [*range(LENGTH), *range(2 * LENGTH, 3 * LENGTH)]


def test_an_entry_retouches_its_own_shot(tmp_path):
    (tmp_path / "edit").mkdir()
    (tmp_path / "edit/shots.toml").write_text('[[shot]]\nat = "5f"\npainted = "dots.png@7f"\n')
    plain = render(CEL, "out.mkv")
    for columns in (40,), (40, 60):
        dots("edit/dots.png", *columns)
        assert update(replace(CEL, shots="edit/shots.toml")) == LENGTH
    painted = read_array(tmp_path / "out.mkv")[0]
    assert list_changed(plain, painted) == [*range(LENGTH, 2 * LENGTH)]
    assert abs(painted[7, :, 32, 64].astype(int) - CYAN).max() < 8

    save(inked(FRAMES[11]), tmp_path / "011.png")
    shots = [{"at": "5f", "painted": ["edit/dots.png@7f"]}, {"at": "12f", "painted": "011.png"}]
    settings = replace(CEL, shots=shots)
    assert update(settings) == LENGTH
    report = stylize_in_parts(tmp_path / "in", tmp_path / "parts.mkv", settings, InlinePool())
    assert np.array_equal(read_array(report.output)[0], render(settings))
    assert json.loads(json.dumps(report.as_json()))["settings"]["shots"][1]["painted"] == ["011.png"]


def test_an_entry_removes_the_keyframes_of_the_run():
    painted = keyframe_settings("in", dots("001.png", 40), CEL, over="cel")
    assert np.array_equal(render(replace(painted, shots=[{"at": 0, "painted": "none"}])), render(CEL))


@pytest.mark.parametrize(
    ("entry", "error", "message"),
    [
        ({"painted": "missing.png"}, DataError, "no such image"),
        ({"painted": "layer.png@1f"}, ConfigError, "over frame 1, but this shot has the frames 5 to 9"),
        ({"painted": "007.png", "style": "ink"}, ConfigError, "style would be hidden"),
        ({"painted": 7}, ConfigError, "must be a path"),
        ({"propagation": "flow"}, ConfigError, "needs keyframes"),
    ],
)
def test_unusable_keyframes_are_refused_with_their_entry(tmp_path, entry, error, message):
    dots("layer.png", 40)
    save(inked(FRAMES[7]), tmp_path / "007.png")
    with pytest.raises(error, match=f"entry 1 .*{message}"):
        stylize("in", "out.mkv", CEL, shots=[{"at": "7f", **entry}])
    assert not (tmp_path / "out.mkv").exists()

"""Blinks and open mouths show through a keyframe, and the keyframe's own pixels return afterwards."""

import re
from fractions import Fraction

import cv2
import numpy as np
import pytest
from paintings import EYES, MOUTH, face, inked, save, sequence
from PIL import Image

from scenivid.cli import main
from scenivid.engine import StylizeSettings
from scenivid.keyframe_rendering import renderer
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.keyframes import propagate
from scenivid.keyframes.prepare import keyframe_settings

SETTINGS = StylizeSettings(device="cpu")
RED = (250, 20, 20)


@pytest.fixture(autouse=True)
def home(monkeypatch, tmp_path):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))


def render(tmp_path, frames, keys, numbers):
    """Render some frames from paintings given by frame number; also return the reported keyframes."""
    source = tmp_path / "in" if (tmp_path / "in").exists() else sequence(frames, tmp_path / "in")
    for number, painting in keys.items():
        save(painting, tmp_path / "keys" / f"key-{number / 24:.3f}s.png")
    file = keyframe_settings(source, tmp_path / "keys", SETTINGS).carried
    renderer = KeyframeRenderer(file)
    return {
        number: renderer.render(frames[number], Fraction(number, 24)) for number in numbers
    }, read_keyframes(file)


def error(first, second, part):
    return float(cv2.absdiff(first[part], second[part]).mean())


@pytest.mark.parametrize("skin", [(224, 180, 150), (84, 54, 40)])
def test_blinks_and_an_open_mouth_show_and_the_painting_returns(tmp_path, skin):
    # One blink falls between two tracked frames and one on a tracked frame.
    frames = [face(shut=number in (2, 5, 6), talks=9 <= number <= 11, skin=skin) for number in range(17)]
    key = inked(frames[0])
    key[30:34, 70:92] = RED
    result, _ = render(tmp_path, frames, {0: key}, (2, 3, 5, 7, 10, 16))
    for number, part in ((2, EYES), (5, EYES), (10, MOUTH)):
        expected = inked(frames[number])
        assert error(result[number], expected, part) < 0.5 * error(key, expected, part)
        assert np.abs(result[number][31:33, 72:90].astype(int) - RED).max() < 30
    for number in (3, 7, 16):  # an offset of a quarter of a pixel gives 5; the blink itself, 60
        assert error(result[number], key, EYES) < 5 and error(result[number], key, MOUTH) < 5


def test_the_wall_next_to_a_moving_head_keeps_its_strokes_and_gets_no_noise(tmp_path):
    frames = [face(right=number) for number in range(16)]
    key = inked(frames[0])
    key[10:20, 10:30] = RED
    result, _ = render(tmp_path, frames, {0: key}, (8, 15))
    for frame in result.values():
        assert error(frame, key, np.s_[5:25, 5:35]) < 1
    uncovered = result[15][45:75, 44:54].astype(int)
    assert np.abs(uncovered - key[60, 10]).max() < 25


def test_the_least_certain_frame_is_reported_and_a_new_keyframe_renders_only_its_intervals(
    tmp_path, monkeypatch
):
    frames = [face(talks=number >= 10) for number in range(13)]
    before, keyframes = render(tmp_path, frames, {0: inked(frames[0]), 5: inked(frames[5])}, (2, 11))
    assert [keyframe.frame for keyframe in keyframes.placed] == [0, 5] and keyframes.least_certain.frame >= 10
    calls = []
    for module, name in ((propagate, "save_interval"), (renderer, "redraw")):
        real = getattr(module, name)
        monkeypatch.setattr(
            module, name, lambda *given, real=real, name=name: calls.append(name) or real(*given)
        )
    after, keyframes = render(tmp_path, frames, {10: 255 - inked(frames[10])}, (2, 11))
    assert calls == ["save_interval", "save_interval", "redraw"]  # 5 to 10, 10 to the end, and frame 11
    assert np.array_equal(before[2], after[2]) and error(before[11], after[11], MOUTH) > 30
    assert keyframes.least_certain is None


def test_the_printed_command_exports_the_least_certain_frame(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    frames = [face(right=number, talks=number >= 3) for number in range(6)]
    sequence(frames, tmp_path / "INPUT")
    save(inked(frames[0]), tmp_path / "000.png")
    with pytest.raises(SystemExit, match=r"^0$"):
        main(["stylize", "INPUT", "out/", "--painted", "000.png", "--device", "cpu"])
    number, command = re.search(r"at frame (\d+):.*`scenivid (.*)`", capsys.readouterr().err).groups()
    with pytest.raises(SystemExit, match=r"^0$"):
        main(command.split())
    assert np.array_equal(Image.open("frame.png"), frames[int(number)])

"""Transparent keyframes are tracked, and composited or written with their alpha."""

import json
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from paintings import EYES, face, inked, save, scene, sequence
from PIL import Image

from scenivid import StylizeSettings
from scenivid.cli import main
from scenivid.keyframes.files import PaintedImage, read_keyframe
from scenivid.keyframes.paintings import find_paintings
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.search import FrameSearch

CYAN = (20, 200, 250)
BACKGROUND = scene(3, 200, 120)
FRAMES = [face(shut=number == 3, right=number, behind=BACKGROUND[:, 3 * number :]) for number in range(4)]


@pytest.fixture(autouse=True)
def source(monkeypatch, tmp_path):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    sequence(FRAMES, tmp_path / "in")


def stylize(*arguments):
    with pytest.raises(SystemExit) as stopped:
        main(["stylize", "in", *arguments, "--device", "cpu"])
    return stopped.value.code


def head(number):
    return (face(right=number, behind=BACKGROUND * 0) > 0).any(axis=2)


def figure():
    Image.fromarray(np.dstack([inked(FRAMES[0]), 255 * head(0).astype(np.uint8)])).save("figure.png")
    return "figure.png"


def glasses(name, right=0):
    layer = np.zeros((120, 160, 4), np.uint8)
    for column in (66, 94):
        cv2.circle(layer, (column + right, 52), 11, (*CYAN, 255), -1)
    Image.fromarray(layer).save(name)
    return layer[..., 3] > 0


def last(folder):
    return np.asarray(Image.open(f"{folder}/000003.png")).astype(int)


def test_a_figure_is_written_with_alpha_to_png_and_prores(capsys):
    assert stylize("out", "--painted", figure(), "--json") == 0
    report = json.loads(capsys.readouterr().out)
    assert report["keyframes"]["placed"] == [{"file": "figure.png", "time": 0.0, "frame": 0}]
    assert any("written with alpha" in note for note in report["notes"])
    assert stylize("out.mov", "--painted", "figure.png", "--codec", "prores") == 0
    with av.open("out.mov") as file:
        *_, prores = (frame.to_ndarray(format="rgba") for frame in file.decode(video=0))
    for result in (last("out"), prores):
        assert ((result[..., 3] > 127) != head(3)).mean() < 0.015
    shut = inked(FRAMES[3])[EYES]
    assert (
        np.abs(last("out")[..., :3][EYES] - shut).mean()
        < 0.5 * np.abs(FRAMES[3][EYES].astype(int) - shut).mean()
    )


def test_strokes_are_composited_over_the_video_or_a_style_and_cover_a_blink():
    glasses("000.png")
    moved = glasses("unused.png", right=3).view(np.uint8)
    square = np.ones((7, 7), np.uint8)
    inner, outer = cv2.erode(moved, square) > 0, cv2.dilate(moved, square) == 0
    for style in ("none", "cel"):
        assert stylize(style + "-out", "--painted", "000.png", "--style", style) == 0
        result = last(style + "-out")
        assert result.shape[2] == 3 and np.abs(result[inner] - CYAN).mean() < 3
        assert (np.abs(result - FRAMES[3])[outer].mean() < 0.5) == (style == "none")


def test_opaque_and_transparent_keyframes_go_together(tmp_path):
    save(inked(FRAMES[0]), tmp_path / "keys" / "000.png")
    drawn = glasses("keys/003.png", right=3)
    assert stylize("out", "--painted", "keys") == 0
    assert np.asarray(Image.open("out/000000.png"))[..., 3].min() == 255
    assert ((last("out")[..., 3] > 127) != drawn).mean() < 0.002


def test_a_mask_limits_the_paint_and_its_alpha(tmp_path):
    mask = np.zeros((120, 160, 3), np.uint8)
    mask[:, :80] = 255
    arguments = "--painted", figure(), "--mask", str(save(mask, tmp_path / "mask.png"))
    assert stylize("alpha", *arguments) == 0
    assert last("alpha")[60, 70, 3] == 255 and not last("alpha")[:, 82:, 3].any()
    save(inked(FRAMES[0]), tmp_path / "opaque.png")
    assert stylize("opaque", "--painted", "opaque.png", *arguments[2:]) == 0
    difference = np.abs(last("opaque") - FRAMES[3])
    assert difference[:, 82:].max() <= 1 and difference[:, :78].mean() > 15


def test_unusable_layers_give_errors_that_say_what_to_do(tmp_path, capsys):
    glasses("glasses.png")
    Image.open("glasses.png").crop((50, 40, 110, 64)).save("001.png")
    save(inked(FRAMES[0]), tmp_path / "opaque.png")
    for arguments, status, message in (
        (["glasses.png"], 1, "put the frame's number or time in its name"),
        (["001.png"], 1, "at the size of the canvas"),
        (["opaque.png", "--style", "cel"], 2, "no transparency"),
    ):
        assert stylize("out", "--painted", *arguments) == status and message in capsys.readouterr().err


@pytest.mark.parametrize("score", [-0.2, 0.0])
def test_a_layer_that_matches_no_thumbnail_is_searched_for_around_the_best_one(tmp_path, score):
    scan = scan_video(sequence([face()] * 3, tmp_path / "frames"), StylizeSettings())
    search = FrameSearch(tmp_path / "frames", scan, StylizeSettings())
    begin, end = search._find_range([score - 0.1, score, score - 0.1], 1, Fraction(1))
    assert begin <= scan.thumbnails[1].time <= end


def save_with_gap(gap, alpha, padding=0):
    image = np.dstack([inked(FRAMES[0]), np.full((120, 160), 255, np.uint8)])
    image[..., 3][gap] = alpha
    Image.fromarray(np.pad(image, ((padding, padding), (0, 0), (0, 0)))).save("key.png")
    return Path("key.png")


FRINGE = np.pad(np.zeros((116, 156), bool), 2, constant_values=True)


@pytest.mark.parametrize(
    ("gap", "alpha", "padding"),
    [
        (np.s_[:, -1], 128, 0),
        (np.s_[:2], 0, 0),
        (FRINGE, 0, 0),
        (np.s_[:, 30], 200, 0),
        (np.s_[5::31, 5::37], 0, 0),
        (np.s_[:, 30], 128, 20),
    ],
)
def test_a_clear_edge_seam_or_speck_makes_no_layer(gap, alpha, padding):
    key = PaintedImage(save_with_gap(gap, alpha, padding), Fraction(0))
    search = FrameSearch(Path("in"), scan_video(Path("in"), StylizeSettings()), StylizeSettings())
    (painting,) = find_paintings([key], search)
    assert painting.image.shape == (120, 160, 3)
    assert cv2.absdiff(painting.image, inked(FRAMES[0])).mean() < 2
    assert padding or np.array_equal(read_keyframe(key.path), painting.image)


@pytest.mark.parametrize(
    ("gap", "alpha"), [(np.s_[50:62, 70:82], 0), (np.s_[:12], 0), (np.s_[::3], 0), (np.s_[:], 200)]
)
def test_a_hole_hatching_or_translucent_paint_makes_a_layer(gap, alpha):
    assert read_keyframe(save_with_gap(gap, alpha)).shape[2] == 4

"""People in whole runs, with the built-in parser and the portraits of the manual."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from actors import Actor, Studio
from small_runs import read
from test_composited_runs import _assert_resume_and_workers_agree, _by_planes_and_tensors, write

from scenivid import frames
from scenivid.anime.faces.cast import Kept
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.keyframes.faces.capture import to_canvas
from scenivid.perception import people_parser as parts
from scenivid.perception.faces.accessory_model import classify_accessories
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.eye_places import find_eyes
from scenivid.perception.faces.head import FINE_GRID, Head, parse_head
from scenivid.stages.shots import SegmentLengths
from scenivid.weights import wheel

pytestmark = pytest.mark.torch
PORTRAITS = cv2.imread(str(Path(__file__).with_name("portraits.jpg")), cv2.IMREAD_COLOR_RGB)
"""Two synthetic portraits of 320 px side by side, from David Beniaguev's SFHQ and SFHQ-T2I (MIT)."""


@pytest.fixture
def pan(tmp_path, monkeypatch):
    """A pan over a portrait, on a machine without the face models."""
    monkeypatch.setattr(wheel.Wheel, "folder", tmp_path / "models")
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    photo = cv2.resize(PORTRAITS[:, :320], (96, 96), interpolation=cv2.INTER_AREA)
    photo = cv2.copyMakeBorder(photo, 0, 0, 40, 40, cv2.BORDER_CONSTANT, value=(120, 90, 190))
    return write(tmp_path / "pan.mkv", [photo[:, step : step + 160] for step in range(14)])


@pytest.fixture
def talk(tmp_path, monkeypatch):
    """An actor who sways by a pixel, with scripted landmarks."""
    studio = Studio(monkeypatch, (96, 160))
    monkeypatch.setattr("scenivid.engine.build.face_models", lambda *_, **__: studio)
    monkeypatch.setattr(parts, "people_parser", lambda *_, **__: studio.parser)
    images = [studio.scene(Actor(80 + np.sin(step), 36, 26)).source.read() for step in range(14)]
    return write(tmp_path / "talk.mkv", [np.uint8(image * 255) for image in images])


def test_the_parser_tells_hair_skin_and_glasses_apart():
    classes = parts.people_parser()(PORTRAITS[:, 320:640] / np.float32(255))[: parts.EYE].argmax(0)
    found = [classes[at] for at in ((10, 10), (18, 80), (92, 78), (74, 60), (150, 135))]
    assert found == [parts.BACKGROUND, parts.HAIR, parts.FACE, parts.GLASSES, parts.CLOTHES]


def test_the_built_in_models_find_the_eyes_and_tell_who_wears_glasses():
    source = to_canvas(PORTRAITS)
    for actor, glasses in (Actor(160, 150, 78), False), (Actor(480, 150, 78), True):
        head = Head(
            actor.face, source, parse_head(parts.people_parser(), source, actor.face, FINE_GRID), FINE_GRID
        )
        eyes = find_eyes(head, np.ones(1), None, had_both=False)
        assert (
            eyes.probabilities.min() > 0.5 and np.abs(eyes.places.centres - [(-0.5, 0), (0.5, 0)]).max() < 0.2
        )
        assert (classify_accessories(head, Cover.find(head))[1] > 0.5) == glasses


def test_without_the_face_models_a_run_succeeds_with_one_note(pan, tmp_path):
    report = stylize(pan, tmp_path / "out.mkv", StylizeSettings(style="none", faces="anime", codec="ffv1"))
    assert ["face models are missing" in note for note in report.notes if "face" in note] == [True]
    assert report.settings["face_models"] == "missing"
    assert (read(tmp_path / "out.mkv")[0].float() - read(pan)[0]).abs().max() <= 1


def test_faces_are_the_same_after_a_resume_and_with_workers(talk, tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    _assert_resume_and_workers_agree(
        talk, tmp_path, StylizeSettings(style="none", faces="anime", codec="ffv1")
    )
    assert (read(tmp_path / "whole.mkv")[0].float() - read(talk)[0])[-1].abs().max() > 100


def test_both_pipelines_draw_the_same_faces(talk, device):
    planes, tensors = _by_planes_and_tensors(
        talk, StylizeSettings(style="none", faces="anime", batch=4), device
    )
    assert np.abs(planes - tensors).mean() < 1.5  # their optical flows differ slightly


def test_only_needs_no_download(pan, tmp_path):
    settings = replace(StylizeSettings(style="cel", codec="ffv1"), only="people")
    assert not [note for note in stylize(pan, tmp_path / "out.mkv", settings).notes if "person" in note]
    change = (read(tmp_path / "out.mkv")[0].float() - read(pan)[0]).abs()
    assert change[..., 40:60, 72:88].mean() > 2 and change[0, :, :8, :8].max() <= 1


@pytest.mark.skipif(not wheel.FACES.is_cached, reason="needs the face models")
@pytest.mark.parametrize("opacity", [1, 0.6])
def test_a_banner_below_the_chin_leaves_a_black_and_white_face_grey(opacity):
    image = np.pad(np.repeat(PORTRAITS[:, :320, 1:2], 3, 2), ((0, 0), (80, 80), (0, 0)), "edge")
    image[270:] = image[270:] * (1 - opacity) + opacity * np.array([200, 20, 30])
    cv2.putText(image, "LIVE FROM PARIS", (110, 305), 0, 1, (255, 255, 255), 2)
    ((result, _),) = frames([image], StylizeSettings(device="cpu"))
    face = result[110:235, 180:300]
    assert np.abs(np.int16(face) - image[110:235, 180:300]).mean() > 8 and np.ptp(face, axis=2).max() < 8


def test_both_pipelines_keep_the_same_face(talk, device, monkeypatch):
    monkeypatch.setattr("scenivid.stages.persons.stage.FollowPersons._ask", lambda *_: Kept())
    settings = StylizeSettings(style="anime", sky="keep", batch=4)
    planes, tensors = _by_planes_and_tensors(talk, settings, device)
    assert np.abs(planes - tensors).mean() < 1.5

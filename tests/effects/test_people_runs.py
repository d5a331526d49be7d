"""People in whole runs, with the built-in parser and the portraits of the manual."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from small_runs import read
from test_composited_runs import _assert_resume_and_workers_agree, _by_planes_and_tensors, write

from scenivid.effects.people.parsing import upright
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.perception import people_parser as parts
from scenivid.stages.shots import SegmentLengths
from scenivid.weights import wheel

PORTRAITS = cv2.imread(str(Path(__file__).parents[2] / "docs/pictures/people.jpg"), cv2.IMREAD_COLOR_RGB)[
    :320
]


@pytest.fixture
def pan(tmp_path, monkeypatch):
    """A pan over a portrait, on a machine without the face models."""
    monkeypatch.setattr(wheel.Wheel, "folder", tmp_path / "models")
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    photo = cv2.resize(PORTRAITS[:, :320], (96, 96), interpolation=cv2.INTER_AREA)
    photo = cv2.copyMakeBorder(photo, 0, 0, 40, 40, cv2.BORDER_CONSTANT, value=(120, 90, 190))
    return write(tmp_path / "pan.mkv", [photo[:, step : step + 160] for step in range(14)])


@pytest.mark.parametrize("quarters", range(4))
def test_the_parser_tells_hair_skin_and_glasses_apart_in_any_orientation(quarters):
    turned = np.rot90(PORTRAITS[:, 320:640], -quarters) / np.float32(255)
    classes = np.rot90(upright(parts.people_parser(), quarters)(turned).argmax(0), quarters)
    found = [classes[at] for at in ((10, 10), (18, 80), (92, 78), (74, 60), (150, 135))]
    assert found == [parts.BACKGROUND, parts.HAIR, parts.SKIN, parts.GLASSES, parts.CLOTHES]


def test_without_the_face_models_bodies_are_drawn_with_a_note_and_resume_exactly(pan, tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    settings = StylizeSettings(style="none", faces="anime", codec="ffv1")
    notes = _assert_resume_and_workers_agree(pan, tmp_path, settings)
    assert sum("face models are missing" in note for note in notes) == 1
    assert (read(tmp_path / "whole.mkv")[0].float() - read(pan)[0]).abs().mean() > 3


def test_a_run_records_whether_it_had_the_face_models(pan, tmp_path):
    report = stylize(pan, tmp_path / "out.mkv", StylizeSettings(style="none", faces="anime", codec="ffv1"))
    assert report.settings["face_models"] == "missing"


def test_both_pipelines_draw_the_same_people(pan, device):
    planes, tensors = _by_planes_and_tensors(
        pan, StylizeSettings(style="none", faces="anime", batch=4), device
    )
    assert np.abs(planes - tensors).mean() < 1.5  # their optical flows differ slightly


def test_only_needs_no_download(pan, tmp_path):
    settings = replace(StylizeSettings(style="cel", codec="ffv1"), only="people")
    assert not [note for note in stylize(pan, tmp_path / "out.mkv", settings).notes if "person" in note]
    change = (read(tmp_path / "out.mkv")[0].float() - read(pan)[0]).abs()
    assert change[..., 40:60, 72:88].mean() > 2 and change[0, :, :8, :8].max() <= 1

"""The layered drawing of a person, across a resume, workers and both backends."""

import numpy as np
import pytest
from small_runs import read
from test_composited_runs import _assert_resume_and_workers_agree, _by_planes_and_tensors
from test_people_runs import pan, talk  # noqa: F401

from scenivid.engine import StylizeSettings, session
from scenivid.stages.shots import SegmentLengths

pytestmark = pytest.mark.torch
ANIME = {"style": "anime", "faces": "keep", "sky": "keep", "precision": "fp32"}


@pytest.mark.parametrize("options", [{}, {"interpolate": 3, "inference_size": 64}, {"twos": True}])
def test_anime_is_the_same_after_a_resume_and_with_workers(pan, tmp_path, monkeypatch, options):  # noqa: F811
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    _assert_resume_and_workers_agree(pan, tmp_path, StylizeSettings(**ANIME, **options, codec="ffv1"))


def test_both_backends_draw_the_same_layers(pan, device):  # noqa: F811
    planes, tensors = _by_planes_and_tensors(pan, StylizeSettings(**ANIME, batch=4), device)
    assert np.abs(planes - tensors).mean() < 1.5  # their optical flows differ slightly


def test_paints_are_the_same_after_a_resume_and_on_both_backends(talk, tmp_path, monkeypatch, device):  # noqa: F811
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    options = ANIME | {"faces": "anime", "character": ["skin=#60c060"], "inference_size": 96}
    _assert_resume_and_workers_agree(talk, tmp_path, StylizeSettings(**options, codec="ffv1"))
    red, green, _ = read(tmp_path / "whole.mkv")[0][-1, :, 48:54, 62:68].float().mean((1, 2))
    assert green > 1.5 * red
    planes, tensors = _by_planes_and_tensors(talk, StylizeSettings(**options, batch=4), device)
    assert np.abs(planes - tensors).mean() < 1.5

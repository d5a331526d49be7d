"""The layered drawing of a person, across a resume, workers and both backends."""

import numpy as np
import pytest
from test_composited_runs import _assert_resume_and_workers_agree, _by_planes_and_tensors
from test_people_runs import pan  # noqa: F401

from scenivid.engine import StylizeSettings, session
from scenivid.stages.shots import SegmentLengths

ANIME = {"style": "anime", "faces": "keep", "sky": "keep", "precision": "fp32"}


@pytest.mark.parametrize("options", [{}, {"interpolate": 3, "inference_size": 64}, {"twos": True}])
def test_anime_is_the_same_after_a_resume_and_with_workers(pan, tmp_path, monkeypatch, options):  # noqa: F811
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    _assert_resume_and_workers_agree(pan, tmp_path, StylizeSettings(**ANIME, **options, codec="ffv1"))


def test_both_backends_draw_the_same_layers(pan, device):  # noqa: F811
    planes, tensors = _by_planes_and_tensors(pan, StylizeSettings(**ANIME, batch=4), device)
    assert np.abs(planes - tensors).mean() < 1.5  # their optical flows differ slightly

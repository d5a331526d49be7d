"""`--only` in whole runs, with the built-in parser."""

from dataclasses import replace
from pathlib import Path

import cv2
import pytest
from small_runs import read
from test_composited_runs import _assert_resume_and_workers_agree, write

from scenivid.engine import StylizeSettings, session, stylize
from scenivid.stages.shots import SegmentLengths

pytestmark = pytest.mark.torch


@pytest.mark.parametrize("options", [{}, {"twos": True}, {"interpolate": 3}])
def test_only_gives_the_same_bytes_when_resumed_shared_or_serial(tmp_path, monkeypatch, options):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(6, 3))
    portrait = cv2.imread(str(Path(__file__).with_name("portraits.jpg")), cv2.IMREAD_COLOR_RGB)[:, :320]
    photo = cv2.resize(portrait, (96, 96), interpolation=cv2.INTER_AREA)
    photo = cv2.copyMakeBorder(photo, 0, 0, 40, 40, cv2.BORDER_REPLICATE)
    pan = write(tmp_path / "pan.mkv", [photo[:, step : step + 160] for step in range(14)])
    settings = StylizeSettings(style="cel", only="subjects", codec="ffv1", **options)
    assert "No person" not in str(_assert_resume_and_workers_agree(pan, tmp_path, settings))
    stylize(pan, tmp_path / "serial.mkv", replace(settings, serial=True))
    assert (read(tmp_path / "serial.mkv")[0] == read(tmp_path / "whole.mkv")[0]).all()

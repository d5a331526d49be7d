"""What each release stored still opens, and the last one's interface exists. See release_snapshot.py."""

from importlib.metadata import version
from pathlib import Path

import cv2
import pytest
from release_snapshot import FORMATS, FRAMES, RUN, STOPPED_AT, list_interface, short_segments, unpack, web_ui
from small_runs import read_array

import scenivid

RELEASES = sorted(path.name.removesuffix(".tar.xz") for path in FORMATS.glob("*.*.*.tar.xz"))
REDRAWN = {"1.5.0", "1.6.0", "1.7.0", "1.8.0", "1.9.0", "1.10.0", "2.0.0", "2.1.0"}
"""Releases whose default style is drawn differently now, so that their stopped runs begin again."""


@pytest.fixture(params=RELEASES)
def release(request, tmp_path, monkeypatch, own_home):
    """Its version. The test runs among its files."""
    unpack(FORMATS / f"{request.param}.tar.xz", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    return request.param


def psnr(*videos):
    return cv2.PSNR(*(read_array(Path(video))[0].ravel() for video in videos))


def test_the_current_version_has_a_snapshot():
    assert version("scenivid") in RELEASES, "run tests/project/release_snapshot.py"


@pytest.mark.torch
def test_no_option_name_parameter_or_route_has_gone(tmp_path):
    (listing,) = FORMATS.glob("*.txt")
    offered = listing.read_text("utf-8").splitlines()
    with web_ui(tmp_path / "ui") as client:
        assert set(offered) - list_interface(client) == set()


def test_a_stopped_run_continues(release, caplog):
    counts = []
    with short_segments:
        report = scenivid.stylize("in.mp4", "stopped.mp4", RUN, lambda done, expected: counts.append(done))
    begins_again = release in REDRAWN
    assert ("rendering again" in caplog.text) == begins_again
    assert counts == list(range(1 if begins_again else STOPPED_AT + 1, FRAMES + 1))
    if begins_again:
        scenivid.stylize(
            "in.mp4", "whole.mp4", RUN, style=report.settings["style"], resume=False, overwrite=True
        )
    assert psnr("stopped.mp4", "whole.mp4") > 35  # both are lossy


def test_a_keyframe_cache_renders_its_video(release):
    (index,) = (manifest.with_suffix(".npz") for manifest in Path("home").rglob("*.json"))
    scenivid.stylize("in.mp4", "again.mp4", style=index, carried=index)
    assert psnr("again.mp4", "painted.mp4") > 35


def test_a_job_of_the_web_ui_has_its_settings_and_its_result(release, tmp_path):
    with web_ui(tmp_path / "ui") as client:
        (job,) = client.get("/api/jobs").json()
        Path("result.mp4").write_bytes(client.get(job["result"]).content)
    assert {"style": "ink", "line_width": 2, "quality": "draft"}.items() <= job["settings"].items()
    assert scenivid.probe("result.mp4").frames == FRAMES

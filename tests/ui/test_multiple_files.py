"""Ten files at once: what they will take, and all results in one archive."""

from __future__ import annotations

import io
import json
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest
from fake_children import wait_until

from scenivid.ui.archive import stream_zip, unique_names
from scenivid.ui.choices import Choices
from scenivid.ui.estimate import estimate
from scenivid.ui.service import UiService
from scenivid.ui.sources import SourceFile
from scenivid.ui.work.jobs import REPORT
from scenivid.video.reading.settings import ReadSettings


def test_an_archive_holds_every_file_and_is_written_while_it_is_sent(tmp_path: Path) -> None:
    (tmp_path / "a").write_bytes(bytes(3 * 2**20))
    (tmp_path / "b").write_bytes(b"second")
    pieces = list(stream_zip([("a.mp4", tmp_path / "a"), ("ü.mp4", tmp_path / "b")]))
    assert max(map(len, pieces)) < 2 * 2**20
    with zipfile.ZipFile(io.BytesIO(b"".join(pieces))) as archive:
        assert archive.testzip() is None
        assert {name: len(archive.read(name)) for name in archive.namelist()} == {
            "a.mp4": 3 * 2**20,
            "ü.mp4": 6,
        }


def test_results_of_one_name_get_numbers() -> None:
    assert unique_names(["a.mp4", "A.mp4", "b.mp4", "a.mp4"]) == ["a.mp4", "A-2.mp4", "b.mp4", "a-3.mp4"]


def test_the_time_of_jobs_follows_from_one_that_is_done(service: UiService, clip: Path) -> None:
    small = SourceFile(clip, 96, 64, 25.0, 0.44, False, ReadSettings(), str(clip), clip.name, 11)
    large = SourceFile(clip, 960, 640, 25.0, 10.0, False, ReadSettings(), "large", "large", 250)
    assert estimate(service.queue, [small, large], Choices()) == {"frames": 261, "seconds": None}
    found = estimate(service.queue, [large], Choices("scene", quality="best"), lambda *_: (0.5, (640, 960)))
    assert found == {"frames": 250, "seconds": pytest.approx(250 * 0.5, abs=3)}  # from a frame painted now
    full = Choices("scene", inference_size="full", quality="best")
    job = service.queue.submit("me", small, full)
    wait_until(lambda: service.queue.get("me", job.id).state == "done")
    report = {"frames": 10, "seconds": 1.0, "settings": {"inference_size": "96x64"}}
    (service.queue.jobs.folder(job) / REPORT).write_text(json.dumps(report))
    found = estimate(service.queue, [large], replace(full, start=2.0))
    assert found["frames"] == 200
    assert found["seconds"] == pytest.approx(200 * 0.1 * 100, rel=0.01)  # a hundred times the pixels


def test_an_image_job_sets_no_speed_and_effects_add_to_the_estimate(service, clip):
    source = SourceFile(clip, 96, 64, 25.0, 40.0, False, ReadSettings(), str(clip), clip.name, 1000)
    job = service.queue.submit("me", source, Choices())
    wait_until(lambda: service.queue.get("me", job.id).state == "done")
    report = {"frames": 1, "seconds": 3.0, "settings": {"inference_size": "96x64"}}
    (service.queue.jobs.folder(job) / REPORT).write_text(json.dumps(report))
    plain, with_sky = (
        estimate(service.queue, [source], choices, lambda *_: (0.1, (64, 96)))["seconds"]
        for choices in (Choices("scene"), Choices("scene", sky="day"))
    )
    assert plain == pytest.approx(100, abs=3) and plain < with_sky < 1.5 * plain


def test_the_estimate_follows_quality_and_size(service, clip):
    source = SourceFile(clip, 1920, 1080, 25.0, 40.0, False, ReadSettings(), str(clip), clip.name, 1000)
    job = service.queue.submit("me", replace(source, width=96, height=64), Choices(quality="best"))
    wait_until(lambda: service.queue.get("me", job.id).state == "done")
    report = {"frames": 1000, "seconds": 1.0, "settings": {"inference_size": "96x64"}}
    (service.queue.jobs.folder(job) / REPORT).write_text(json.dumps(report))
    best, standard, smaller, draft = (
        estimate(service.queue, [source], Choices(**values))["seconds"]
        for values in ({"quality": "best"}, {}, {"size": "720p"}, {"quality": "draft"})
    )
    assert best > standard > smaller > draft and draft < 0.4 * best

"""Nothing is lost by a wrong press, and nothing stays for ever."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest
from fake_children import Pretended, make_studio, wait_until

from scenivid.errors import InputError
from scenivid.ui.choices import Choices
from scenivid.ui.disk import Housekeeping
from scenivid.ui.service import UiService
from scenivid.ui.work.jobs import UiJob
from scenivid.ui.work.queue import UNDO_S

HOUR = 3600.0


def _brought(studio: UiService, clip: Path) -> str:
    name, part = studio.sources.begin_upload("me", "in.mkv")
    part.write_bytes(clip.read_bytes())
    return studio.sources.finish_upload("me", name, part).name


def _done(studio: UiService, name: str) -> UiJob:
    job = studio.queue.submit("me", studio.sources.find("me", name), Choices())
    wait_until(lambda: studio.queue.get("me", job.id).state == "done")
    return job


def test_a_removed_job_comes_back_with_its_result_and_its_number(studio: UiService, clip: Path) -> None:
    name = _brought(studio, clip)
    job = _done(studio, name)
    studio.queue.remove("me", job.id, undo=True)
    assert studio.queue.all("me") == [] and studio.disk("me")["spare"] > 0
    other = _done(studio, name)
    back = studio.queue.restore("me", job.id)
    assert (back.state, back.number, other.number) == ("done", 1, 2)
    assert (studio.queue.jobs.folder(back) / back.result).exists()
    with pytest.raises(InputError):
        studio.queue.restore("me", job.id)


def test_after_an_hour_a_removed_job_is_gone_and_so_is_its_upload(studio: UiService, clip: Path) -> None:
    name = _brought(studio, clip)
    job = _done(studio, name)
    upload = studio.sources.find("me", name).path
    keeping = Housekeeping(studio.place, studio.queue)
    studio.queue.remove("me", job.id, undo=True)
    keeping.tidy()
    assert studio.queue.jobs.folder(job).exists() and upload.exists()
    studio.queue._clock = lambda: time.time() + UNDO_S + 1
    keeping.tidy()
    assert not studio.queue.jobs.folder(job).exists()
    assert upload.exists()  # somebody may still look at it
    asked = upload.parent.stat().st_mtime
    os.utime(upload.parent, (asked, asked - HOUR))
    keeping.tidy()
    assert not upload.exists()


def test_an_upload_that_is_looked_at_or_used_stays(studio: UiService, clip: Path) -> None:
    used, looked_at, forgotten = (_brought(studio, clip) for _ in range(3))
    _done(studio, used)
    paths = [studio.sources.find("me", name).path for name in (used, looked_at, forgotten)]
    for path in paths:
        os.utime(path.parent, (0, 0))
    studio.sources.find("me", looked_at)
    Housekeeping(studio.place, studio.queue).tidy()
    assert [path.exists() for path in paths] == [True, True, False]


def test_room_is_made_without_touching_jobs_or_what_is_seen(studio: UiService, clip: Path) -> None:
    used, seen, spare = (_brought(studio, clip) for _ in range(3))
    _done(studio, used)
    before = studio.disk("me")
    after = studio.free_disk("me", [seen])
    assert before["uploads"] == 3 * clip.stat().st_size and after["uploads"] == 2 * clip.stat().st_size
    assert studio.sources.find("me", seen) and studio.sources.find("me", used)
    with pytest.raises(InputError):
        studio.sources.find("me", spare)


def test_what_was_removed_doesnt_come_back_with_the_next_server(
    studio: UiService, clip: Path, tmp_path: Path, children: Pretended
) -> None:
    job = _done(studio, _brought(studio, clip))
    studio.queue.remove("me", job.id, undo=True)
    assert make_studio(tmp_path, children).queue.all("me") == []

"""Nothing is lost by a wrong press, and nothing stays for ever."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest
from fake_children import FakeChildren, make_service, wait_until

from scenivid.engine.analysis.store import cache_prefix
from scenivid.errors import InputError
from scenivid.machine.compiled_cache import analysis_cache, cut_cache, matte_cache
from scenivid.ui.choices import Choices
from scenivid.ui.disk import Housekeeping, free_space, usage
from scenivid.ui.service import UiService
from scenivid.ui.work.jobs import UiJob
from scenivid.ui.work.queue import UNDO_S

HOUR = 3600.0


def _brought(service: UiService, clip: Path) -> str:
    name, part = service.sources.begin_upload("me", "in.mkv")
    part.write_bytes(clip.read_bytes())
    return service.sources.finish_upload("me", name, part).name


def _done(service: UiService, name: str) -> UiJob:
    job = service.queue.submit("me", service.sources.find("me", name), Choices())
    wait_until(lambda: service.queue.get("me", job.id).state == "done")
    return job


def test_a_removed_job_comes_back_with_its_result_and_its_number(service: UiService, clip: Path) -> None:
    name = _brought(service, clip)
    job = _done(service, name)
    service.queue.remove("me", job.id, undo=True)
    assert service.queue.all("me") == [] and usage(service.storage, service.queue, "me").spare > 0
    other = _done(service, name)
    back = service.queue.restore("me", job.id)
    assert (back.state, back.number, other.number) == ("done", 1, 2)
    assert (service.queue.jobs.folder(back) / back.result).exists()
    with pytest.raises(InputError):
        service.queue.restore("me", job.id)


def test_after_an_hour_a_removed_job_is_gone_and_so_is_its_upload(service: UiService, clip: Path) -> None:
    name = _brought(service, clip)
    job = _done(service, name)
    upload = service.sources.find("me", name).path
    housekeeping = Housekeeping(service.storage, service.queue)
    service.queue.remove("me", job.id, undo=True)
    housekeeping.clean_up()
    assert service.queue.jobs.folder(job).exists() and upload.exists()
    service.queue._clock = lambda: time.time() + UNDO_S + 1
    housekeeping.clean_up()
    assert not service.queue.jobs.folder(job).exists()
    assert upload.exists()  # somebody may still look at it
    asked = upload.parent.stat().st_mtime
    os.utime(upload.parent, (asked, asked - HOUR))
    housekeeping.clean_up()
    assert not upload.exists()


@pytest.mark.parametrize("how", ["deleted", "freed", "expired"])
def test_an_upload_takes_its_analysis_and_mattes_along(service: UiService, clip: Path, own_home, how) -> None:
    upload = service.sources.find("me", _brought(service, clip)).path
    caches = analysis_cache(), cut_cache(), matte_cache()
    for cache in caches:
        cache.write(f"{cache_prefix(upload)}entry", b"its own")
        cache.write("other-entry", b"that of another source")
    if how == "deleted":
        service.sources.drop_upload(upload)
    elif how == "freed":
        free_space(service.storage, service.queue, "me", [])
    else:
        os.utime(upload.parent, (0, 0))
        service.storage.delete_expired(set())
    assert [path.name for cache in caches for path in cache.folders[0].iterdir()] == ["other-entry"] * 3


def test_an_upload_that_is_viewed_or_used_is_kept(service: UiService, clip: Path) -> None:
    used, looked_at, forgotten = (_brought(service, clip) for _ in range(3))
    _done(service, used)
    paths = [service.sources.find("me", name).path for name in (used, looked_at, forgotten)]
    for path in paths:
        os.utime(path.parent, (0, 0))
    service.sources.find("me", looked_at)
    Housekeeping(service.storage, service.queue).clean_up()
    assert [path.exists() for path in paths] == [True, True, False]


def test_freeing_space_keeps_jobs_and_the_current_source(service: UiService, clip: Path) -> None:
    used, seen, spare = (_brought(service, clip) for _ in range(3))
    _done(service, used)
    before = vars(usage(service.storage, service.queue, "me"))
    after = vars(free_space(service.storage, service.queue, "me", [seen]))
    assert before["uploads"] == 3 * clip.stat().st_size and after["uploads"] == 2 * clip.stat().st_size
    assert service.sources.find("me", seen) and service.sources.find("me", used)
    with pytest.raises(InputError):
        service.sources.find("me", spare)


def test_what_was_removed_doesnt_come_back_with_the_next_server(
    service: UiService, clip: Path, tmp_path: Path, children: FakeChildren
) -> None:
    job = _done(service, _brought(service, clip))
    service.queue.remove("me", job.id, undo=True)
    assert make_service(tmp_path, children).queue.all("me") == []

"""The queue: order, turns, cancelling, resuming, and what survives the server."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest
from fake_children import FakeChildren, make_service, wait_until

from scenivid.engine import StylizeSettings
from scenivid.errors import ConfigError, InputError
from scenivid.ui.choices import Choices
from scenivid.ui.service import UiService
from scenivid.ui.sources import SourceFile
from scenivid.ui.work.jobs import UiJob, transition
from scenivid.ui.work.queue import MAX_QUEUED
from scenivid.video.reading.settings import ReadSettings


@pytest.fixture
def source(clip: Path) -> SourceFile:
    """A clip, as the API would call it."""
    return SourceFile(clip, 96, 64, 25.0, 0.44, False, ReadSettings(), str(clip), clip.name, 11)


def _state(service: UiService, job: UiJob) -> str:
    return service.queue.get(job.user, job.id).state


def test_a_job_is_a_run_that_can_be_resumed(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    job = service.queue.submit("me", source, Choices(strength=0.5))
    wait_until(lambda: _state(service, job) == "done")
    result = service.queue.jobs.folder(job) / "in-anime.mp4"
    assert [(values["source"], values["output"]) for values in children.values] == [
        (str(source.path), str(result))
    ]
    assert children.settings() == StylizeSettings("anime", 0.5, resume=True, device="cpu")
    assert job.command == (
        f"scenivid stylize {source.path} in-anime.mp4"
        " --style anime --strength 0.5 --consistency 0.7 --inference-size auto"
    )


def test_each_result_of_a_user_has_its_own_name(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    queue = make_service(tmp_path, children).queue
    jobs = [queue.submit(user, source, Choices("cel")) for user in ("other", "me", "me")]
    queue.remove("me", jobs[-1].id, undo=True)
    jobs.append(queue.submit("me", source, Choices("cel")))
    assert [job.result for job in jobs] == ["in-cel.mp4", "in-cel.mp4", "in-cel-2.mp4", "in-cel-3.mp4"]


def test_twenty_jobs_at_once_are_done_in_order_one_at_a_time(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    jobs = [service.queue.submit("me", source, Choices(start=index / 100)) for index in range(20)]
    children.wait_for(1)
    assert [_state(service, job) for job in jobs] == ["running"] + 19 * ["queued"]
    assert len({job.id for job in jobs}) == 20 and [job.number for job in jobs] == list(range(1, 21))
    children.go.set()
    wait_until(lambda: all(_state(service, job) == "done" for job in jobs))
    assert [Path(values["output"]).parent.name for values in children.values] == [job.id for job in jobs]


def test_users_take_turns_and_dont_see_each_other(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    many = [service.queue.submit("one", source, Choices()) for _ in range(3)]
    children.wait_for(1)
    late = service.queue.submit("other", source, Choices())
    children.go.set()
    wait_until(lambda: all(_state(service, job) == "done" for job in [*many, late]))
    assert Path(children.values[1]["output"]).parent.name == late.id
    assert [job.id for job in service.queue.all("other")] == [late.id]
    for does in (service.queue.get, service.queue.cancel, service.queue.resume, service.queue.remove):
        with pytest.raises(InputError, match="no job"):
            does("other", many[0].id)


def test_a_running_job_is_cancelled_and_resumed(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    job = service.queue.submit("me", source, Choices())
    children.wait_for(1)
    with pytest.raises(ConfigError, match="cancel it first"):
        service.queue.remove("me", job.id)
    service.queue.cancel("me", job.id)
    wait_until(lambda: _state(service, job) == "stopped")
    assert service.queue.get("me", job.id).progress == {"done": 1, "total": 2, "eta_seconds": 3.0}
    children.go.set()
    service.queue.resume("me", job.id)
    wait_until(lambda: _state(service, job) == "done")
    assert children.begun[0] == children.begun[1]
    with pytest.raises(ConfigError, match="is done"):
        service.queue.resume("me", job.id)


def test_a_waiting_job_is_cancelled_without_having_run(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    first, second = (service.queue.submit("me", source, Choices()) for _ in range(2))
    children.wait_for(1)
    assert service.queue.cancel("me", second.id).state == "stopped"
    children.go.set()
    wait_until(lambda: _state(service, first) == "done")
    assert len(children.begun) == 1
    service.queue.remove("me", second.id)
    assert [job.id for job in service.queue.all("me")] == [first.id]
    assert not service.queue.jobs.folder(second).exists()


def test_a_job_that_fails_says_why_without_this_machines_folders(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.error = f"{source.path}: damaged at 1 s"
    job = service.queue.submit("me", source, Choices())
    wait_until(lambda: _state(service, job) == "failed")
    assert service.queue.get("me", job.id).error == "in.mkv: damaged at 1 s"
    children.error = None
    service.queue.resume("me", job.id)
    wait_until(lambda: _state(service, job) == "done")


def test_running_jobs_are_resumed_by_the_next_server(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    before = make_service(tmp_path, children)
    before.queue.start()
    jobs = [before.queue.submit("me", source, Choices()) for _ in range(2)]
    children.wait_for(1)
    before.queue.close()
    children.go.set()
    after = make_service(tmp_path, children)
    assert [job.state for job in reversed(after.queue.all("me"))] == ["queued", "queued"]
    after.queue.start()
    wait_until(lambda: all(_state(after, job) == "done" for job in jobs))
    after.queue.close()
    assert [Path(values["output"]).parent.name for values in children.values] == [
        jobs[0].id,
        jobs[0].id,
        jobs[1].id,
    ]


def test_a_job_whose_end_the_killed_server_didnt_see_is_done(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    before = make_service(tmp_path, children)
    job = before.queue.submit("me", source, Choices())
    before.queue.jobs.save(transition(job, "running"))
    (before.queue.jobs.folder(job) / job.result).write_bytes(b"whole")
    after = make_service(tmp_path, children)
    assert _state(after, job) == "done"


def test_the_time_of_a_job_is_that_of_all_its_runs_without_the_pauses(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    queue = make_service(tmp_path, children).queue
    job = queue.submit("me", source, Choices())
    job = transition(transition(job, "running", started=100.0), "stopped", finished=107.0)
    job = transition(transition(job, "queued"), "stopped", finished=200.0)  # cancelled while it waited
    queue.jobs.save(transition(transition(job, "queued"), "running", started=300.0))
    queue.jobs.result(job).write_bytes(b"whole")
    (queue.jobs.folder(job) / "report.json").write_text('{"seconds": 1.0}')
    for path in queue.jobs.folder(job).iterdir():
        os.utime(path, (305, 305))
    queue = make_service(tmp_path, children).queue
    assert queue.jobs.as_json(queue.get("me", job.id))["seconds"] == 12


def test_a_damaged_record_is_left_alone_and_the_others_load(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    before = make_service(tmp_path, children)
    good, bad, foreign = (before.queue.submit("me", source, Choices()) for _ in range(3))
    (before.queue.jobs.folder(bad) / "job.json").write_text("{")
    (before.queue.jobs.folder(foreign) / "job.json").write_text('{"id": 3, "choices": {"x": 1}}')
    after = make_service(tmp_path, children)
    assert [job.id for job in after.queue.all("me")] == [good.id]
    assert before.queue.jobs.folder(bad).is_dir()


def test_a_finished_job_stays_when_its_style_goes(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    before = make_service(tmp_path, children)
    job = before.queue.submit("me", source, Choices("removed"))
    before.queue.jobs.save(transition(transition(job, "running"), "done"))
    assert _state(make_service(tmp_path, children), job) == "done"


def test_what_windows_left_of_a_removed_job_goes_with_the_next_server(
    tmp_path: Path, source: SourceFile, children: FakeChildren
) -> None:
    before = make_service(tmp_path, children)
    job = before.queue.submit("me", source, Choices())
    folder = before.queue.jobs.folder(job)
    (folder / "job.json").rename(folder / "being-played.mp4")
    assert make_service(tmp_path, children).queue.all("me") == [] and not folder.exists()


def test_the_queue_of_one_user_is_limited(
    service: UiService, source: SourceFile, children: FakeChildren
) -> None:
    children.go.clear()
    jobs = [service.queue.submit("me", source, Choices()) for _ in range(3)]
    for _ in range(MAX_QUEUED):
        job = replace(jobs[0], id=f"{len(service.queue._jobs):016x}", state="queued")
        service.queue._jobs[job.id] = job
    with pytest.raises(ConfigError, match="waiting already"):
        service.queue.submit("me", source, Choices())
    service.queue._jobs = {job.id: service.queue._jobs[job.id] for job in jobs}
    children.go.set()


def test_a_part_beyond_the_end_is_refused_at_once(service: UiService, source: SourceFile) -> None:
    with pytest.raises(ConfigError, match="beyond the end"):
        service.queue.submit("me", source, Choices(start=1.0))

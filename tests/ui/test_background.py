"""Errands of the page: nobody waits for what somebody else has asked for."""

from __future__ import annotations

from pathlib import Path

import pytest
from fake_children import FakeChildren, wait_until
from servers import h264_clip

from scenivid.ui.choices import Choices
from scenivid.ui.service import UiService
from scenivid.ui.work.background import ABANDON_S, BackgroundTasks


@pytest.fixture
def tasks(children: FakeChildren) -> object:
    """Errands by a clock that the test moves."""
    created = BackgroundTasks(children, lambda: created.now)
    created.now = 0.0
    created.start()
    yield created
    created.close()


def test_views_and_flicker_dont_wait_for_another_users_preview(
    tasks: BackgroundTasks, children: FakeChildren, tmp_path: Path
) -> None:
    children.go.clear()
    for user, kind in (("one", "moving"), ("other", "moving"), ("me", "views"), ("me", "flicker")):
        tasks.submit(user, kind, "x", tmp_path / user / kind, {})
    children.wait_for(4)
    late = [tasks.submit(user, "moving", "x", tmp_path, {}) for user in ("third", "fourth")]
    assert [tasks.get(task.user, task.id).before for task in late] == [0, 1]
    children.go.set()


def test_a_preview_of_a_closed_page_ends_and_leaves_nothing(
    tasks: BackgroundTasks, children: FakeChildren, tmp_path: Path
) -> None:
    children.go.clear()
    running, other = (tasks.submit(user, "moving", "x", tmp_path, {}, watched=True) for user in "ab")
    asked_by_a_program = tasks.submit("program", "moving", "x", tmp_path, {})
    children.wait_for(2)
    waiting = tasks.submit("c", "moving", "x", tmp_path, {}, watched=True)
    tasks.now = ABANDON_S - 1
    assert tasks.get("b", other.id).state == "running"
    tasks.now = ABANDON_S + 1
    children.tick()
    wait_until(lambda: tasks._tasks[running.id].state == "stopped")
    children.go.set()
    wait_until(lambda: tasks._tasks[asked_by_a_program.id].state == "done")
    wait_until(lambda: tasks._tasks[waiting.id].state == "stopped")
    wait_until(lambda: tasks._tasks[other.id].state == "done")
    assert not (tmp_path / running.id).exists()


def test_what_a_browser_plays_is_shown_without_any_work(
    service: UiService, children: FakeChildren, tmp_path: Path
) -> None:
    clip = h264_clip(service.sources.folders[0] / "in.mp4", frames=3)
    source = service.sources.find("me", "in.mp4")
    job = service.queue.submit("me", source, Choices(start=0.04))
    wait_until(lambda: service.queue.get("me", job.id).state == "done")
    (service.queue.jobs.folder(job) / job.result).write_bytes(clip.read_bytes())
    begun = len(children.begun)
    assert service.start_job_task("me", job.id, "views").state == "done"
    assert len(children.begun) == begun
    views = service.views(service.queue.get("me", job.id))
    assert {name: view["offset"] for name, view in views.items()} == {"source": 0.04, "result": 0.0}
    assert service.view("me", job.id, "source") == clip

"""A warm worker keeps its process between commands, and replaces it after anything that may have hurt it."""

import json
import shutil

import pytest
from servers import h264_clip, wait_for

from scenivid.ui.work import warm
from scenivid.ui.work.child import Child
from scenivid.ui.work.preview import count_frames

pytestmark = pytest.mark.slow


@pytest.fixture
def worker():
    worker = warm.WarmWorker("stylize", "moving")
    yield worker
    worker.close()


@pytest.fixture
def values(tmp_path):
    clip = h264_clip(tmp_path / "in.mp4", frames=480, size=(64, 48))
    return {
        "source": str(clip),
        "at": 0,
        "seconds": 20,
        "choices": {"style": "none"},
        "device": "cpu",
        "files": {},
    }


@pytest.fixture
def start(worker, values, tmp_path):
    def start(kind, **choices):
        shutil.rmtree(folder := tmp_path / "job", ignore_errors=True)
        folder.mkdir()
        job = {"output": str(folder / "out.mp4"), "still": False, "pictures": [], "updates": False}
        task = values | job | {"folder": str(tmp_path), "choices": {"style": "none", **choices}}
        return worker([kind, json.dumps(task)], tmp_path / "report", tmp_path / "log", tmp_path / "lock")

    return start


def test_one_process_serves_jobs_and_a_cancelled_preview_until_it_is_idle(
    worker, start, values, tmp_path, monkeypatch
):
    worker.warm_up("key", values | {"seconds": 0.1, "output": "x.mp4"})
    process = worker._process
    for seconds in 1, 2:
        assert start("stylize", duration=seconds).follow(print) == 0
        assert json.loads((tmp_path / "report").read_text())["frames"] == 24 * seconds
    preview = start("moving")
    assert preview.follow(lambda progress: preview.stop()) != 0
    assert count_frames(tmp_path)["without"] < 480
    assert worker._process is process and process.poll() is None
    monkeypatch.setattr(warm, "_IDLE_S", 0.01)
    assert start("stylize", duration=0.1).follow(print) == 0
    wait_for(lambda: process.poll() is not None)


def test_a_crash_or_an_error_fails_only_its_own_command(worker, start):
    assert start("moving").follow(lambda progress: worker._process.kill()) != 0
    failing = start("stylize", start=99)
    assert failing.follow(print) == 1 and "in.mp4" in failing.error
    assert start("stylize", duration=0.1).follow(print) == 0


def test_a_busy_worker_makes_nobody_wait(start):
    first, second = start("moving"), start("stylize", duration=0.1)
    assert isinstance(second, Child) and second.follow(print) == 0
    first.stop()
    assert first.follow(print) != 0

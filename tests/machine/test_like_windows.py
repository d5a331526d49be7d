"""Common tasks work under Windows' rules for files and processes, and leave no temporary files."""

from __future__ import annotations

import os
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from small_runs import make_clip, random_style

ROOT = Path(__file__).resolve().parents[2]
RULES = Path(__file__).with_name("like_windows")
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux, whose /proc lists open files")


def under_the_rules(folder: Path, program: str) -> str:
    """Run a program; what it prints."""
    environment = os.environ | {
        "PYTHONPATH": os.pathsep.join(map(str, [RULES, ROOT])),
        "SCENIVID_HOME": str(folder / "home"),
        "OMP_NUM_THREADS": "1",
    }
    done = subprocess.run(
        [sys.executable, "-c", textwrap.dedent(program)],
        cwd=folder, env=environment, capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr[-3000:]
    return done.stdout


def left_in(folder: Path) -> list[str]:
    """Names of files that only a run on its way may have."""
    unfinished = (".part", ".lock", ".work", ".claim")
    return [path.name for path in folder.rglob("*") if any(end in path.name for end in unfinished)]


@pytest.fixture
def location(tmp_path: Path) -> Path:
    """A folder with a clip and a style."""
    (tmp_path / "shots").mkdir()
    make_clip(tmp_path / "shots" / "in.mkv")
    random_style(tmp_path)
    return tmp_path


def test_the_rules_are_in_force(tmp_path: Path) -> None:
    under_the_rules(tmp_path, """
        import os
        from pathlib import Path

        path = Path("a.txt")
        with path.open("w"):
            for forbidden in (path.unlink, lambda: path.rename("b"), lambda: os.replace(path, "b")):
                try:
                    forbidden()
                except PermissionError:
                    continue
                raise AssertionError("an open file was taken away")
        with path.open("rb") as file:
            try:
                os.fsync(file)
            except OSError:
                pass
            else:
                raise AssertionError("a file was synced that can't be written")
        path.unlink()
    """)  # fmt: skip


@pytest.mark.slow
def test_files_folders_and_styles_are_written_completely(location: Path) -> None:
    under_the_rules(location, """
        from scenivid.cli import main

        def run(*words):
            try:
                main(words)
            except SystemExit as stop:
                assert not stop.code, words

        plain = ("--device", "cpu", "--engine", "torch")
        run("styles", "import", "random.safetensors", "--as", "mine")
        run("styles", "import", "random.safetensors", "--as", "mine")  # in place of the first
        run("styles", "export", "mine", "mine.onnx")
        for name in ("out.mp4", "out.y4m", "out.webp", "out.gif", "frames"):
            run("stylize", "shots/in.mkv", name, "--style", "mine", *plain)
        run("stylize", "shots/in.mkv", "out.mp4", "--style", "none", "--overwrite")
        run("batch", "shots", "batch", "--style", "mine", *plain)
        run("batch", "shots", "batch", "--style", "mine", *plain)
    """)  # fmt: skip
    assert {path.name for path in location.glob("out.*")} == {"out.mp4", "out.y4m", "out.webp", "out.gif"}
    assert (location / "batch" / "in.mkv").is_file() or (location / "batch" / "in.mp4").is_file()
    assert left_in(location) == []


@pytest.mark.slow
def test_a_stopped_run_leaves_only_its_resume_state(location: Path) -> None:
    said = under_the_rules(location, """
        from pathlib import Path
        from scenivid import StylizeSettings, stylize
        from scenivid.engine import session
        from scenivid.stages.shots import SegmentLengths

        session.segment_lengths = lambda rate: SegmentLengths(4)

        def stop(done, expected):
            if done >= 9:
                raise KeyboardInterrupt

        for name in "a.y4m", "a.webp", "b.mp4":
            try:
                stylize("shots/in.mkv", name, StylizeSettings("none"), stop)
            except KeyboardInterrupt:
                print(name, *sorted(path.name for path in Path().glob(".*")))
        stylize("shots/in.mkv", "b.mp4", StylizeSettings("none"))
        print(*sorted(path.name for path in Path().glob(".*")))
    """)  # fmt: skip
    assert said.splitlines() == ["a.y4m", "a.webp", "b.mp4 .b.mp4.work", ""]


@pytest.mark.slow
def test_web_ui_jobs_finish_stop_and_resume(location: Path) -> None:
    said = under_the_rules(location, """
        import threading
        from pathlib import Path
        from scenivid.ui.choices import Choices
        from scenivid.ui.storage import Storage
        from scenivid.ui.sources import Sources
        from scenivid.ui.work.jobs import JobStore
        from scenivid.ui.work.queue import Queue

        queue = Queue(JobStore(Storage(Path("window"))), device="cpu")
        source = Sources(queue.jobs._storage, (Path("shots").resolve(),)).find("me", "in.mkv")
        queue.start()

        def ended(job):
            with queue._changed:
                queue._changed.wait_for(lambda: queue._jobs[job.id].state not in ("queued", "running"), 120)
            return queue.get("me", job.id)

        done = ended(queue.submit("me", source, Choices("none")))
        print(done.state, done.error)
        stopped = queue.submit("me", source, Choices("none"))
        with queue._changed:
            queue._changed.wait_for(lambda: queue._jobs[stopped.id].state == "running", 120)
        queue.cancel("me", stopped.id)
        print(ended(stopped).state)
        print(ended(queue.resume("me", stopped.id)).state)
        queue.remove("me", done.id)
        queue.close()
    """)  # fmt: skip
    assert said.splitlines() == ["done None", "stopped", "done"]
    assert len([*(location / "window").glob("users/me/jobs/*")]) == 1 and left_in(location) == []

"""A video that a pool stylizes in parts has the same bytes as the output of a single run."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any, ClassVar

import pytest
from shots_clip import LENGTHS, make_video
from small_runs import Stop, random_settings

from scenivid.cluster.pool import InlinePool, MessageCallback, Task, WorkerContext, WorkerPool
from scenivid.cluster.processes import ProcessProvider
from scenivid.cluster.split import scan, stylize_in_parts
from scenivid.engine import StylizeSettings, stylize
from scenivid.engine import session as session
from scenivid.engine.resume.journal import segment_lengths
from scenivid.engine.resume.work_folder import has_unfinished_parts, work_folder
from scenivid.errors import InputError
from scenivid.stages.shots import SegmentLengths

FRAMES = sum(LENGTHS)
SEGMENT_LENGTHS = SegmentLengths(10, 6)


@pytest.fixture
def settings(tmp_path: Path) -> StylizeSettings:
    return random_settings(tmp_path)


@pytest.fixture(autouse=True)
def _short_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SEGMENT_LENGTHS)


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return make_video(tmp_path / "in.mp4")


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The output of a single run."""
    folder = tmp_path_factory.mktemp("whole")
    video = make_video(folder / "in.mp4")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(session, "segment_lengths", lambda rate: SEGMENT_LENGTHS)
        stylize(video, folder / "whole.mp4", random_settings(folder))
    return folder / "whole.mp4"


def same(one: Path, other: Path) -> bool:
    if one.is_file():
        return one.read_bytes() == other.read_bytes()
    names = sorted(path.name for path in one.iterdir())
    assert names == sorted(path.name for path in other.iterdir())
    return all((one / name).read_bytes() == (other / name).read_bytes() for name in names)


@pytest.mark.parametrize("suffix", [".gif", ".webp", ".y4m", ".png"])
def test_a_format_without_segments_is_written_by_one_worker_with_a_note(
    video: Path, settings: StylizeSettings, suffix: str
) -> None:
    settings = replace(settings, duration=Fraction(1, 100 if suffix == ".png" else 2))
    whole, alone = video.with_name(f"whole{suffix}"), video.with_name(f"alone{suffix}")
    stylize(video, whole, settings)
    report = stylize_in_parts(video, alone, settings, InlinePool())
    assert same(whole, alone) and not has_unfinished_parts(alone)
    assert any("processed by a single worker" in note for note in report.notes)


@pytest.mark.parametrize("suffix", [".mkv", ""])
def test_a_split_run_gives_the_same_bytes(video: Path, settings: StylizeSettings, suffix: str) -> None:
    whole, parts = video.with_name(f"whole{suffix}"), video.with_name(f"parts{suffix}")
    stylize(video, whole, settings)
    reported: list[int] = []
    report = stylize_in_parts(video, parts, settings, InlinePool(), lambda done, _: reported.append(done))
    assert same(whole, parts)
    assert report.frames == FRAMES == max(reported) and report.settings["parts"] == 3
    assert not work_folder(parts).exists()


def test_a_video_without_cuts_stays_one_part(video: Path, settings: StylizeSettings) -> None:
    settings = replace(settings, duration=Fraction(9, 25))
    stylize(video, video.with_name("whole.mp4"), settings)
    report = stylize_in_parts(video, video.with_name("parts.mp4"), settings, InlinePool())
    assert same(video.with_name("whole.mp4"), video.with_name("parts.mp4")) and report.settings["parts"] == 1


@pytest.mark.parametrize("stops", [(4,), (25, 40), (48,)])
def test_a_split_run_resumes_where_it_was_stopped(
    video: Path, whole: Path, settings: StylizeSettings, stops: tuple[int, ...]
) -> None:
    parts = video.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    for frame in stops:
        with pytest.raises(Stop):
            stylize_in_parts(video, parts, resuming, InlinePool(), stopping_at(frame))
    stylize_in_parts(video, parts, resuming, InlinePool())
    assert same(whole, parts)


def test_a_pool_resumes_a_single_run(video: Path, whole: Path, settings: StylizeSettings) -> None:
    parts = video.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    with pytest.raises(Stop):
        stylize(video, parts, resuming, stopping_at(22))
    reported: list[int] = []
    report = stylize_in_parts(video, parts, resuming, InlinePool(), lambda done, _: reported.append(done))
    assert same(whole, parts) and report.settings["parts"] == 2
    assert min(reported) >= 19


@pytest.mark.parametrize(("first", "second"), [(30, 22), (12, 30)])
def test_single_runs_and_pools_resume_each_other(
    video: Path, whole: Path, settings: StylizeSettings, first: int, second: int
) -> None:
    parts = video.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    with pytest.raises(Stop):
        stylize_in_parts(video, parts, resuming, InlinePool(), stopping_at(first))
    assert has_unfinished_parts(parts)
    with pytest.raises(Stop):
        stylize(video, parts, resuming, stopping_at(second))
    stylize_in_parts(video, parts, resuming, InlinePool())
    assert same(whole, parts)
    with pytest.raises(Stop):
        stylize_in_parts(video, video.with_name("again.mp4"), resuming, InlinePool(), stopping_at(first))
    stylize(video, video.with_name("again.mp4"), resuming)
    assert same(whole, video.with_name("again.mp4"))


def test_an_error_is_the_same_error_and_leaves_nothing(video: Path, settings: StylizeSettings) -> None:
    video.write_bytes(video.read_bytes()[: video.stat().st_size * 2 // 3])
    before = sorted(video.parent.iterdir())
    with pytest.raises(InputError, match=r"in\.mp4"), WorkerPool(ProcessProvider(1)) as pool:
        stylize_in_parts(video, video.with_name("out.mp4"), settings, pool)
    assert sorted(video.parent.iterdir()) == before


def test_a_retried_scan_starts_no_part_twice(
    video: Path, whole: Path, settings: StylizeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two workers at one part would write over each other."""
    deaths = [1, 2, 3]  # after so many messages

    def dying(context: WorkerContext, *rest: Any) -> Any:
        reported: list[object] = []

        def callback(message: object) -> None:
            context.send(message)
            reported.append(message)
            if deaths and len(reported) == deaths[0] + 1:
                deaths.pop(0)
                raise Death

        return scan(replace(context, send=callback), *rest)

    class Repeating(InlinePool):
        names: ClassVar[list[str]] = []

        def submit(self, task: Task, callback: MessageCallback | None = None) -> Future[Any]:
            self.names.append(task.name)
            while True:
                with suppress(Death):
                    return super().submit(task, callback)

    monkeypatch.setattr("scenivid.cluster.split.scan", dying)
    report = stylize_in_parts(video, video.with_name("parts.mp4"), settings, Repeating())
    assert not deaths and report.settings["parts"] == 3
    assert len(Repeating.names) == len(set(Repeating.names)) == 5  # the scan, three parts, joining them
    assert same(whole, video.with_name("parts.mp4"))


class Death(BaseException):
    """Simulates the death of a worker."""


@pytest.mark.slow
def test_two_processes_of_which_one_is_killed_give_the_same_bytes(video: Path) -> None:
    settings = StylizeSettings("aozora", device="cpu")  # no process has to import torch
    # The processes write segments of the usual length, so the single run must too.
    video = make_video(video.with_name("long.mp4"), times=5)
    whole, parts = video.with_name("whole.mp4"), video.with_name("parts.mp4")
    killed: list[int] = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(session, "segment_lengths", segment_lengths)
        stylize(video, whole, settings)
    with WorkerPool(ProcessProvider(2)) as pool:

        def kill_once(done: int, expected: int | None) -> None:
            if not killed and done > 60:
                worker = pool._workers[max(pool._busy)]
                killed.append(worker.process.pid)  # type: ignore[attr-defined]
                os.kill(killed[0], signal.SIGKILL)

        report = stylize_in_parts(video, parts, settings, pool, kill_once)
    assert killed and report.settings["parts"] > 2
    assert same(whole, parts)


def stopping_at(frame: int) -> Callable[[int, int | None], None]:
    def callback(done: int, expected: int | None) -> None:
        if done == frame:
            raise Stop

    return callback

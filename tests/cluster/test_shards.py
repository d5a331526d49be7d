"""Processes that share a batch through files: each job is done once, and a dead one's jobs are resumed."""

from __future__ import annotations

import errno
import os
import threading
import time
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from fake_jobs import frames, video
from shots_clip import make_video

from scenivid.batch import jobs as batch
from scenivid.batch import shards
from scenivid.batch.jobs import Result, find_jobs, run_jobs
from scenivid.batch.records import RECORDS_FOLDER, record_path
from scenivid.batch.shards import Claims, Shard, run_shard
from scenivid.engine import StylizeSettings
from scenivid.engine import session as session
from scenivid.engine.resume.work_folder import work_folder
from scenivid.errors import ConfigError, OutputError
from scenivid.stages.shots import SegmentLengths

SETTINGS = StylizeSettings(style="none", device="cpu")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    for name in ("a", "b", "c", "d"):
        video(tmp_path / "in" / f"{name}.mp4")
    frames(tmp_path / "in" / "e", "1.png", "2.png")
    return tmp_path / "in"


def test_a_shard_begins_with_its_own_jobs_and_continues_with_the_next_ones(
    folder: Path, tmp_path: Path
) -> None:
    jobs = find_jobs(folder, tmp_path / "out", SETTINGS)
    orders = ["".join(job.source.stem for job in Shard(number, 2).order(jobs)) for number in (1, 2)]
    assert orders == ["acebd", "bdace"]
    for wrong in ("0/2", "3/2", "1", "a/b", "1/0"):
        with pytest.raises(ConfigError, match="is not a valid shard"):
            Shard.parse(wrong)


def test_two_shards_do_every_job_once(folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    jobs = find_jobs(folder, tmp_path / "out", SETTINGS)
    results: list[list[Result]] = [[], []]

    def run(number: int) -> None:
        results[number - 1] += run_shard(jobs, Shard(number, 2), Claims(5))

    threads = [threading.Thread(target=run, args=(number,)) for number in (1, 2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    done = sorted(one.source.stem for some in results for one in some if one.status == "done")
    assert done == ["a", "b", "c", "d", "e"] and all(len(some) == 5 for some in results)
    left = {path.name for path in (tmp_path / "out" / RECORDS_FOLDER).iterdir() if path.suffix != ".json"}
    assert not left


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """This machine's clock, for the claims alone."""
    now = SimpleNamespace(seconds=1000.0)
    monkeypatch.setattr(shards, "time", SimpleNamespace(monotonic=lambda: now.seconds, sleep=time.sleep))
    return now


def _claimed_elsewhere(folder: Path) -> tuple[Path, Path]:
    """A job's record, and another machine's claim on it."""
    record = record_path(folder / RECORDS_FOLDER, folder / "a.mp4")
    record.parent.mkdir()
    claim = record.with_suffix(".claim.0")
    claim.write_text("elsewhere 1\n")
    return record, claim


def test_a_claim_keeps_others_away_until_it_expires(tmp_path: Path, clock: SimpleNamespace) -> None:
    record, _ = _claimed_elsewhere(tmp_path)
    for clock.seconds in (1000, 1059):
        with Claims(60)(record) as check:
            assert check is None
    clock.seconds = 1060
    with Claims(60)(record) as check:
        assert check is not None
        check()
        assert record.with_suffix(".claim.1").exists()
        record.with_suffix(".claim.2").write_text("elsewhere 2\n")  # ours has been taken for dead
        with pytest.raises(OutputError, match="taken over this job"):
            check()
    assert [path.name for path in record.parent.glob("*.claim.*")] == [f"{record.stem}.claim.2"]


@pytest.mark.parametrize("wrong_s", [-3600, 3600])
def test_a_holder_whose_clock_is_wrong_lives_as_long_as_it_touches_its_claim(
    tmp_path: Path, clock: SimpleNamespace, wrong_s: int
) -> None:
    record, claim = _claimed_elsewhere(tmp_path)
    for clock.seconds in range(1000, 1300, 50):
        os.utime(claim, (clock.seconds + wrong_s,) * 2)
        with Claims(60)(record) as check:
            assert check is None
    clock.seconds += 60
    with Claims(60)(record) as check:
        assert check is not None


def test_a_claim_whose_file_goes_stale_is_checked_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """What NFS says of a file that another client has removed."""
    record, claim = _claimed_elsewhere(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr(Path, "open", _stale)
        with Claims(60)(record) as check:
            assert check is None
    claim.unlink()
    with Claims(60)(record) as check:
        assert check is not None
        with monkeypatch.context() as patch:
            patch.setattr(Path, "iterdir", _stale)
            check()  # nobody can be seen to have taken it over


def _stale(*_: object) -> None:
    raise OSError(errno.ESTALE, "Stale file handle")


def test_a_living_claim_is_touched(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    record = record_path(tmp_path / RECORDS_FOLDER, tmp_path / "a.mp4")
    touched = threading.Event()
    monkeypatch.setattr(shards.os, "utime", lambda path: touched.set())
    with Claims(0.06)(record):
        assert touched.wait(30)


def test_the_job_of_a_dead_process_is_resumed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    (tmp_path / "in").mkdir()
    make_video(tmp_path / "in" / "video.mp4")
    settings = replace(SETTINGS, consistency=0.0)
    whole, parts = tmp_path / "whole", tmp_path / "parts"
    assert [one.status for one in run_jobs(find_jobs(tmp_path / "in", whole, settings))] == ["done"]
    (job,) = find_jobs(tmp_path / "in", parts, settings)

    class Killed(BaseException):
        """Nothing tidies up after it."""

    def dying(index: int, job: batch.Job) -> object:
        def callback(done: int, expected: int | None) -> None:
            if done == 25:
                raise Killed

        return callback

    with monkeypatch.context() as patch:
        patch.setattr("scenivid.machine.atomic.discard", lambda path: None)
        record = record_path(job.records or parts, job.output)
        now = batch.Fingerprint.of(job.source, settings, None)
        with pytest.raises(Killed):
            list(run_shard([job], Shard(1, 1), Claims(), dying))  # type: ignore[arg-type]
    batch.write_record(record, batch.JobRecord(begun=now))
    assert work_folder(job.output).is_dir()
    reported: list[int] = []
    (result,) = run_shard(
        [job], Shard(1, 1), Claims(), lambda *_: lambda done, expected: reported.append(done)
    )
    assert result.status == "done" and reported[0] == 21
    assert (whole / "video.mp4").read_bytes() == (parts / "video.mp4").read_bytes()

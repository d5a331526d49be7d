"""Repeated batches: which outputs count as done, locked jobs, and outputs that others have written."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import pytest
from fake_jobs import fake_engine, video

from scenivid.batch import jobs as batch
from scenivid.batch.jobs import Job, find_jobs, run_jobs
from scenivid.batch.records import record_path
from scenivid.engine import StylizeSettings, stylize
from scenivid.machine import locks

SETTINGS = StylizeSettings(style="none", device="cpu")


def test_done_means_from_this_source_with_these_settings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_engine(monkeypatch)
    source, out = tmp_path / "in", tmp_path / "out"
    source.mkdir()
    (source / "a.mp4").write_text("one")

    def again(settings: StylizeSettings = SETTINGS) -> tuple[str, str]:
        (result,) = run_jobs(find_jobs(source, out, settings))
        return result.status, result.message

    assert again() == ("done", "")
    assert again() == ("skipped", "already exists")
    assert again(replace(SETTINGS, batch=4, device="auto")) == ("skipped", "already exists")
    status, message = again(replace(SETTINGS, strength=0.5))
    assert status == "failed" and "strength was 1.0, is now 0.5" in message and "--overwrite" in message
    (source / "a.mp4").write_text("another")
    status, message = again()
    assert status == "failed" and "the source has changed" in message
    assert again(replace(SETTINGS, overwrite=True)) == ("done", "")
    assert again() == ("skipped", "already exists")
    (out / "a.mp4").write_text("somebody's own")
    assert again()[0] == "failed" and "changed since" in again()[1]
    (out / "a.mp4").unlink()
    assert again() == ("done", "")


def test_a_foreign_output_is_neither_replaced_nor_counted_as_done(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ran = fake_engine(monkeypatch)
    source, out = tmp_path / "in", tmp_path / "out"
    source.mkdir(), out.mkdir()
    (source / "a.mp4").write_text("one")
    (out / "a.mp4").write_text("holiday")
    (result,) = run_jobs(find_jobs(source, out, SETTINGS))
    assert result.status == "failed" and "not made by this batch" in result.message and not ran
    assert (out / "a.mp4").read_text() == "holiday"


def test_a_complete_output_without_a_record_is_skipped_with_a_note(tmp_path: Path) -> None:
    for name in ("a.mp4", "b.mkv", "c.mp4"):
        video(tmp_path / "in" / name)
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)
    assert [result.status for result in run_jobs(jobs)] == ["done"] * 3
    shutil.rmtree(tmp_path / "out" / ".scenivid")
    part = replace(SETTINGS, overwrite=True, duration=Fraction(1, 25))
    stylize(jobs[2].source, jobs[2].output, part)
    *whole, short = run_jobs(jobs)
    assert [result.status for result in whole] == ["skipped", "skipped"]
    assert all("pass --overwrite to redo it" in result.message for result in whole)
    assert short.status == "failed" and "not made by this batch" in short.message


def test_a_job_killed_after_its_output_got_its_name_is_done(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source, out = tmp_path / "in", tmp_path / "out"
    source.mkdir()
    (source / "a.mp4").write_text("one")
    ran = fake_engine(monkeypatch)
    jobs = find_jobs(source, out, SETTINGS)
    write, calls = batch.write_record, []

    def killed(path: Path, record: object) -> None:
        calls.append(record)
        if len(calls) > 1:
            raise KeyboardInterrupt
        write(path, record)  # type: ignore[arg-type]

    monkeypatch.setattr(batch, "write_record", killed)
    with pytest.raises(KeyboardInterrupt):
        list(run_jobs(jobs))
    monkeypatch.setattr(batch, "write_record", write)
    (result,) = run_jobs(jobs)
    assert result.status == "skipped" and len(ran) == 1


def test_two_batches_over_one_tree_share_the_work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ran = fake_engine(monkeypatch)
    (tmp_path / "in").mkdir()
    for name in ("a.mp4", "b.mp4", "c.mp4"):
        (tmp_path / "in" / name).write_text(name)
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)
    first, second = run_jobs(jobs), run_jobs(jobs)
    with locks.hold(_lock(jobs[0])):
        results = [next(second)]  # b: a is held by somebody else
    results += [next(first), *second, *first]  # once the lock is gone, what was held is looked at again
    assert sorted(ran) == [job.source for job in jobs]
    assert sorted(r.status for r in results) == ["done"] * 3 + ["skipped"] * 3


def test_a_job_that_another_run_has_locked_is_skipped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ran = fake_engine(monkeypatch)
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "a.mp4").write_text("a")
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)
    with locks.hold(_lock(jobs[0])) as mine:
        assert mine
        (result,) = run_jobs(jobs)
    assert (result.status, result.message) == ("skipped", "another run is processing it") and not ran
    assert not _lock(jobs[0]).exists()


def test_a_damaged_record_fails_its_job_until_it_is_overwritten(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_engine(monkeypatch)
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "a.mp4").write_text("a")
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)
    list(run_jobs(jobs))
    record = _lock(jobs[0]).with_suffix(".json")
    assert json.loads(record.read_text())["done"]
    for text in ("", "{", "[" * 100_000, '{"done": 3}', '{"what": 1}'):
        record.write_text(text)
        (result,) = run_jobs(jobs)
        assert result.status == "failed" and "is damaged: pass --overwrite" in result.message
        assert record.read_text() == text
    (result,) = run_jobs(find_jobs(tmp_path / "in", tmp_path / "out", replace(SETTINGS, overwrite=True)))
    assert result.status == "done" and json.loads(record.read_text())["done"]


def _lock(job: Job) -> Path:
    assert job.records is not None
    return record_path(job.records, job.output).with_suffix(".lock")

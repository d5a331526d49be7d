"""An automatic setting has the same value in all jobs of a batch."""

from __future__ import annotations

import threading
from dataclasses import replace
from pathlib import Path

import pytest
from small_runs import make_clip

from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.batch.records import RECORDS_FOLDER
from scenivid.engine import StylizeSettings
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.journal import Journal
from scenivid.engine.shared_choices import share_choice


def test_the_first_choice_applies_to_all(tmp_path: Path) -> None:
    folder = tmp_path / "new"
    assert share_choice(folder, "engine", "onnx") == "onnx"
    assert share_choice(folder, "engine", "torch") == "onnx"
    assert share_choice(folder, "flow", "dis") == "dis"
    assert share_choice(None, "engine", "torch") == "torch"
    assert [path.suffix for path in folder.iterdir()] == [".json"] * 2


def test_simultaneous_choices_give_one_value(tmp_path: Path) -> None:
    start, results = threading.Barrier(8), []

    def choose(number: int) -> None:
        start.wait()
        results.append(share_choice(tmp_path, "engine", str(number)))

    threads = [threading.Thread(target=choose, args=(number,)) for number in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(results) == 8 and len(set(results)) == 1


def test_without_a_writable_folder_each_job_chooses(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    assert share_choice(tmp_path / "file", "engine", "torch") == "torch"


def test_a_batch_uses_the_engine_and_precision_of_its_first_job(
    tmp_path: Path, style: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "in").mkdir()
    for name in ("a", "b"):
        make_clip(tmp_path / "in" / f"{name}.mkv")
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", StylizeSettings(style=style, device="cpu"))
    share_choice(tmp_path / "out" / RECORDS_FOLDER, f"engine of {style} at 96x64", "torch")
    share_choice(tmp_path / "out" / RECORDS_FOLDER, f"precision of {style}", "fp32")
    engines = []
    real = ModelCache.compile

    def spy(*arguments: object) -> object:
        compiled = real(*arguments)  # type: ignore[arg-type]
        engines.append((compiled.engine, compiled.precision))  # type: ignore[attr-defined]
        return compiled

    monkeypatch.setattr(ModelCache, "compile", spy)
    assert [job.status for job in run_jobs(jobs)] == ["done", "done"]
    assert engines == [("torch", "fp32")] * 2


def test_precision_and_tile_are_pinned_for_a_resumed_run(tmp_path: Path) -> None:
    resolved = {"engine": "torch", "precision": "bf16", "tile": 512}
    work = Journal(tmp_path, Fingerprint("a", "b", {}), resolved=resolved)
    pinned = work.pin(StylizeSettings())
    assert (pinned.engine, pinned.precision, pinned.tile) == ("torch", "bf16", 512)
    work.resolved = {"engine": "own", "precision": "own"}
    assert work.pin(StylizeSettings()) == StylizeSettings(tone_map="standard")
    assert work.pin(replace(StylizeSettings(), precision="fp32")).precision == "fp32"

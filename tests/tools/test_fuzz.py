"""The fuzzer: its cases are reproducible, and it detects each kind of failure."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from types import ModuleType

import pytest
from scripts import ROOT, load_script
from systems import windows_lacks

pytestmark = windows_lacks("fork")


@pytest.fixture
def fuzz(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """eval/fuzz.py."""
    pytest.importorskip("onnx")
    monkeypatch.syspath_prepend(str(ROOT / "eval"))
    return load_script("eval/fuzz.py")


@pytest.mark.torch
def test_cases_follow_from_the_seed_alone(fuzz: ModuleType, tmp_path: Path) -> None:
    cases = sys.modules["fuzz_cases"]
    valid = cases.valid_files(tmp_path)
    assert max(len(file.data) for file in valid) < 300_000
    first = [cases.case(valid, 1, index) for index in range(60)]
    assert first == [cases.case(valid, 1, index) for index in range(60)]
    assert first != [cases.case(valid, 2, index) for index in range(60)]
    assert {sample.kind for sample in first} == {"video", "still", "weights", "network"}


@pytest.mark.parametrize(
    ("does", "finding"),
    [
        ("pass", ""),
        ("raise ValueError('odd')", "traceback"),
        ("os.kill(os.getpid(), 10)", "signal 10"),
        ("time.sleep(60)", "hang"),
        ("(Path(words[1]).parent / 'rest.part').touch()", "left over: out.png, rest.part"),
        ("sys.exit(3)", "status 3"),
        ("sys.exit(1)", "no error said"),
    ],
)
@pytest.mark.torch
def test_each_kind_of_failure_is_detected(
    does: str, finding: str, fuzz: ModuleType, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def command(arguments: list[str]) -> None:
        exec("import os, sys, time\nfrom pathlib import Path\n" + does, {"words": arguments})
        sys.exit(0)

    monkeypatch.setattr(fuzz, "command_line", command)
    sample = fuzz.Case("a.png", "still", b"x", 1, "flipped")
    assert (
        fuzz.run_case(sample, tmp_path / "case", patience=0.5 if finding == "hang" else 60).finding == finding
    )
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_corrupted_files_are_read_or_refused(fuzz: ModuleType, tmp_path: Path) -> None:
    """In a process of its own: torch's threads, which other tests have begun, don't survive a fork."""
    command = [sys.executable, str(ROOT / "eval" / "fuzz.py"), "--cases", "24", "--seed", "7"]
    done = subprocess.run([*command, "--out", str(tmp_path)], capture_output=True, text=True, check=False)
    *_, last = done.stdout.splitlines() or [done.stderr]
    assert last.startswith("24 cases, seed 7"), done.stdout + done.stderr
    for never in ("signal", "hang", "traceback", "left over", "status", "no error said", "without a word"):
        assert never not in done.stdout, done.stdout


@pytest.mark.torch
def test_tags_that_are_not_utf_8_do_not_count_as_lost_frames(fuzz: ModuleType, tmp_path: Path) -> None:
    path = tmp_path / "in.mp4"
    path.write_bytes((ROOT / "examples" / "clip.mp4").read_bytes())
    frames = fuzz._announced(str(path))
    assert b"VideoHandler" in path.read_bytes()
    path.write_bytes(path.read_bytes().replace(b"VideoHandler", b"\xff" * 12))
    assert fuzz._announced(str(path)) == frames < 1000

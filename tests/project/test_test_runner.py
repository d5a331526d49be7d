"""`make check` and `make test` run the right tests, and hide no failure."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from unittest.mock import Mock

import pytest
from durations import ALWAYS_QUICK, Record, select_slow
from parts import TESTS, Part, run_without_fork, split

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
MIXED = """
import pytest

@pytest.mark.torch
def test_marked(): import torch
def test_accidental_import(): import torch
def test_wrong(): assert False
def test_right(): pass
def test_listed(): pass
"""
COSTLY_FIXTURE = """
import subprocess, sys, pytest

@pytest.fixture(scope="module")
def costly():
    command = [sys.executable, "-c", "import time\\nwhile time.process_time() < 0.3: pass"]
    subprocess.run(command)
    with subprocess.Popen(command):  # like a server, it is reaped after the last test
        yield

def test_first(costly): pass
def test_second(costly): pass
"""


def _run_suite(root: Path, files: dict[str, str], *arguments: str) -> tuple[int, str]:
    """Run a copy of the runner on `files`, and return its exit status and its last line."""
    support = {
        "../pytest.ini": "[pytest]\nmarkers =\n slow\n torch",
        "conftest.py": "pytest_plugins = ['tiers']",
        "torch.py": "",
        "slow_tests.txt": "tests/a/test_a.py::test_listed\ntests/test_gone.py::test_gone",
    }
    for name, text in (support | files).items():
        (root / "tests" / name).parent.mkdir(parents=True, exist_ok=True)
        (root / "tests" / name).write_text(text)
    for name in "parts.py", "tiers.py", "durations.py", "skips.py":
        shutil.copy(TESTS / name, root / "tests")
    command = [sys.executable, "tests/parts.py", "tests", *arguments]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True)
    assert not done.stderr
    return done.returncode, done.stdout.splitlines()[-1]


@needs_fork
@pytest.mark.parametrize(
    ("options", "total"),
    [
        ([], "4 passed, 2 failed"),
        (["--tier=quick"], "1 passed, 2 failed"),
        (["--tier=torch"], "2 passed, 0 failed"),
        (["--tier=slow"], "1 passed, 0 failed"),
    ],
)
def test_each_test_runs_in_one_tier_and_an_accidental_import_fails(
    tmp_path: Path, options: list[str], total: str
):
    files = {"a/test_a.py": MIXED, "b/test_b.py": "import torch\ndef test_tensor(): pass"}
    status, line = _run_suite(tmp_path, files, *options)
    assert status == ("0 failed" not in total) and line.startswith(f"Total: {total}")


@needs_fork
@pytest.mark.parametrize(("reason", "status"), [("needs a CUDA device", 0), ("no browser here", 1)])
def test_ci_fails_on_an_unexpected_skip(tmp_path, reason, status):
    text = f"import pytest\ndef test_right(): pass\ndef test_skipped(): pytest.skip({reason!r})"
    assert _run_suite(tmp_path, {"b/test_b.py": text}, "--strict-skips")[0] == status


@pytest.mark.parametrize(("codes", "status"), [((0, 5), 0), ((0, 1), 1), ((5, 5), 1)])
def test_without_fork_pytest_runs_each_part(monkeypatch, codes, status):
    monkeypatch.setattr(subprocess, "call", call := Mock(side_effect=codes))
    assert run_without_fork({Part("quick", "a"): ["a.py"], Part("slow", "a"): ["a.py"]}) == status
    assert call.call_args.args[0][1:] == ["-m", "pytest", "--tier=slow", "a.py"]


@needs_fork
@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("import os\ndef test_crash(): os.kill(os.getpid(), 9)", "a (quick), exit status -9"),
        ("import misspelled", "a (quick), exit status 2"),
        ("import torch", "no test ran"),
    ],
)
def test_a_run_without_results_fails(tmp_path: Path, text: str, problem: str):
    status, line = _run_suite(tmp_path, {"a/test_a.py": text}, "--tier=quick")
    assert status == 1 and line.endswith(problem)


@needs_fork
def test_the_users_of_a_fixture_share_the_time_of_its_child_process(tmp_path: Path):
    status, _ = _run_suite(tmp_path, {"a/test_a.py": COSTLY_FIXTURE})
    records = json.loads((tmp_path / "build" / "tests" / "quick" / "a.json").read_text())
    assert status == 0 and [record["seconds"] for record in records] == pytest.approx([0.3] * 2, abs=0.1)


def test_every_file_is_in_a_part_and_in_no_tier_twice():
    files = Counter((part.tier, Path(file)) for part, tests in split([TESTS]).items() for file in tests)
    assert set(files.values()) == {1}
    assert {file for _, file in files} == set(TESTS.rglob("test_*.py"))


def test_file_names_are_unique():
    """pytest can't collect two files of one name in one process."""
    counts = Counter(path.name for path in TESTS.rglob("test_*.py"))
    assert [name for name, count in counts.items() if count > 1] == []


def test_renewed_marks_follow_measurements_and_drop_deleted_tests(request: pytest.FixtureRequest):
    skipped = request.node.nodeid
    records = [
        Record("a.py::slow[1]", seconds=0.5),
        Record("a.py::slow[2]", seconds=9),
        Record("a.py::fast", seconds=0.1),
        Record(f"{ALWAYS_QUICK[0]}::costly", seconds=9),
        Record(skipped, "skipped"),
    ]
    assert select_slow(records, {"a.py::fast", skipped, f"{skipped}_deleted"}) == {"a.py::slow", skipped}

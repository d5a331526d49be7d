"""`make check` and `make test` run the right tests, and hide no failure."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tomllib
from collections import Counter
from pathlib import Path

import front_ends
import pytest
from durations import ALWAYS_QUICK, Record, select_slow
from systems import windows_lacks

TESTS = Path(__file__).resolve().parents[1]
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
WARNINGS = """
from warnings import warn

def test_dependency(): warn("use another name", DeprecationWarning)
def test_future(): warn("the default will change", FutureWarning)
def test_other_category(): warn("Note:\\nthis is deprecated")
def test_overflow(): warn("overflow", RuntimeWarning)
"""
BROWSER_TESTS = """
import os, pytest

pytestmark = pytest.mark.slow

@pytest.fixture
def browser(): pass
@pytest.fixture
def built(): pass

def test_page(browser, built): exec(os.environ.get("BROWSER_TEST", ""))
def test_server(): pass
"""


def _run_suite(root: Path, files: dict[str, str], *arguments: str) -> tuple[int, str]:
    """Run pytest with a copy of the plugins on `files`, and return its exit status and its output."""
    support = {
        "../pytest.ini": "[pytest]\naddopts = -q -p xdist.plugin -n auto --maxprocesses 2\n"
        "markers =\n slow\n torch",
        "conftest.py": "pytest_plugins = ['front_ends', 'tiers', 'skips', 'workers']",
        "torch.py": "",
        "slow_tests.txt": "tests/a/test_a.py::test_listed\ntests/test_gone.py::test_gone",
    }
    for name, text in (support | files).items():
        (root / "tests" / name).parent.mkdir(parents=True, exist_ok=True)
        (root / "tests" / name).write_text(text)
    for name in "workers.py", "scheduler.py", "tiers.py", "durations.py", "skips.py", "front_ends.py":
        shutil.copy(TESTS / name, root / "tests")
    command = [sys.executable, "-m", "pytest", *arguments]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    done = subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "total", "has_workers"),
    [
        ("", "2 failed, 3 passed", True),
        ("--tier=slow", "1 passed", True),
        ("--tier=quick --tier=torch tests/b/test_b.py::test_tensor", "1 passed", True),
        ("--quick tests/a/test_a.py tests/b/test_b.py", "2 failed, 1 passed", False),
        ("tests/a/test_a.py", "1 failed, 4 passed", False),
    ],
)
def test_each_test_runs_in_one_tier_and_an_accidental_import_fails(tmp_path, arguments, total, has_workers):
    files = {"a/test_a.py": MIXED, "b/test_b.py": "import torch\ndef test_tensor(): pass"}
    status, output = _run_suite(tmp_path, files, *arguments.split())
    assert status == ("failed" in total) and output.splitlines()[-1].startswith(total), output
    assert (tmp_path / "build" / "durations.json").exists() == has_workers


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "status", "message"),
    [
        ("def test_skip(): pytest.skip('needs a CUDA device')", 0, "1 passed, 1 skipped"),
        ("def test_skip(): pytest.skip('no browser here')", 1, "UNEXPECTED SKIP"),
        ("pytest.importorskip('misspelled')", 1, "UNEXPECTED SKIP"),
        ("def test_name(): raise OSError(chr(0xDCE9))", 1, "1 failed, 1 passed"),
        ("import misspelled", 1, "1 passed, 1 error"),
        ("def test_crash(): os._exit(9)\ndef test_next(): import torch", 1, "2 failed, 1 passed"),
        ("os._exit(9)", 1, "maximum crashed workers"),
    ],
)
def test_an_unexpected_skip_an_error_or_a_crash_fails_the_run(tmp_path, text, status, message):
    files = {"b/test_b.py": f"import os, pytest\n{text}", "c/test_c.py": "def test_right(): pass"}
    found, output = _run_suite(tmp_path, files, "--strict-skips", "--max-worker-restart=1", "-v")
    assert found == status and message in output, output


@pytest.mark.slow
@pytest.mark.parametrize(("option", "total"), [("-v", "1 failed, 3 passed"), ("-Werror", "4 failed")])
def test_a_deprecation_in_a_dependency_fails_only_with_the_option_of_ci(tmp_path, option, total):
    settings = tomllib.loads((TESTS.parent / "pyproject.toml").read_text("utf-8"))["tool"]["pytest"]
    filters = "\n".join(settings["ini_options"]["filterwarnings"])
    _, output = _run_suite(tmp_path, {"test_a.py": WARNINGS}, "-n0", f"-ofilterwarnings={filters}", option)
    assert total in output and "FAILED tests/test_a.py::test_overflow" in output, output


@pytest.mark.slow
def test_a_run_without_tests_fails(tmp_path):
    status, _ = _run_suite(tmp_path, {"a/test_a.py": "import torch"}, "--quick")
    assert status == pytest.ExitCode.NO_TESTS_COLLECTED


@pytest.mark.slow
def test_browser_tests_are_left_out_only_after_a_complete_pass_with_the_same_files(tmp_path):
    files = {"ui/test_ui.py": BROWSER_TESTS, "web/test_web.py": BROWSER_TESTS, "../.gitignore": "*.pyc"}
    files["../pytest.ini"] = "[pytest]\naddopts = -q -p xdist.plugin -n0\nmarkers = slow"

    def run_ci():
        return _run_suite(tmp_path, files, "--tier=slow", "--changed-front-ends")[1]

    def record(code=""):
        environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "BROWSER_TEST": code}
        subprocess.run([sys.executable, "tests/front_ends.py"], cwd=tmp_path, env=environment)
        return (tmp_path / "tests" / "front_ends.json").exists()

    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    assert "4 passed in" in run_ci()
    assert not record("assert False")
    assert not record("pytest.skip('needs the face models')")
    assert not record("open('constraints.txt', 'w').close()")
    assert record()
    assert "2 passed, 2 deselected" in (output := run_ci()) and output.count("NOT RUN") == 2
    files["../scenivid/ui/new.py"] = ""
    assert "3 passed, 1 deselected" in run_ci()
    (tmp_path / ".git").rename(tmp_path / "no git")
    assert "4 passed in" in run_ci()


def test_the_sources_of_each_front_end_exist():
    own = (path for one in front_ends.FRONT_ENDS.values() for path in (one.folder, *one.sources))
    paths = *own, *front_ends._COMMON_SOURCES, front_ends.ALWAYS_RUN
    assert [path for path in paths if not any(front_ends.ROOT.glob(path))] == []


@windows_lacks("times of child processes")
def test_the_users_of_a_fixture_share_the_time_of_its_child_process(tmp_path: Path):
    status, _ = _run_suite(tmp_path, {"a/test_a.py": COSTLY_FIXTURE})
    records = json.loads((tmp_path / "build" / "durations.json").read_text())
    assert status == 0 and [record["seconds"] for record in records] == pytest.approx([0.3] * 2, abs=0.1)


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

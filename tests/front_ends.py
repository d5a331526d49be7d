"""The pytest plugin with which CI leaves out the browser tests of a front end that hasn't changed.

As a script, it runs those of each front end that has changed. If all pass, it stores a fingerprint of the
front end's files in `front_ends.json`. Without a matching fingerprint, for whatever reason, the tests run.
"""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import sys
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
PASSES = ROOT / "tests" / "front_ends.json"
"""The fingerprint with which each front end last passed. Only this script writes it."""
ALWAYS_RUN = "tests/ui/test_journeys.py"
"""It notices whether a change elsewhere has broken the web UI as a whole."""
_COMMON_SOURCES = (
    "pyproject.toml",  # it has the version, so everything runs for each release
    "constraints.txt",
    "scenivid/options.py",
    "scenivid/styles/presets",
    "web",
)


@dataclass(frozen=True)
class FrontEnd:
    """Its browser tests are the slow ones in `folder` that use `fixture`."""

    folder: str
    fixture: str
    sources: tuple[str, ...]
    """The files and folders of its code, besides `folder` and `_COMMON_SOURCES`."""

    def has_test(self, item: pytest.Item) -> bool:
        is_inside = item.nodeid.startswith(f"{self.folder}/") and not item.nodeid.startswith(ALWAYS_RUN)
        return is_inside and self.fixture in item.fixturenames and bool(item.get_closest_marker("slow"))

    def fingerprint(self) -> str | None:
        """A hash of the names and contents of its files, committed or not. None if git can't list them."""
        paths = self.folder, *_COMMON_SOURCES, *self.sources
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *paths]
        with suppress(OSError, subprocess.CalledProcessError):
            listing = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout
            files = {os.fsdecode(name) for name in listing.split(b"\0") if name}
            digests = {name: _hash((ROOT / name).read_bytes()) for name in files if (ROOT / name).exists()}
            return _hash(json.dumps(digests, sort_keys=True).encode()) if digests else None
        return None


FRONT_ENDS = {
    "web UI": FrontEnd("tests/ui", "browser", ("scenivid/ui", "scenivid/notes.py")),
    # It repeats this Python code in TypeScript, and its tests compare the results.
    "browser app": FrontEnd(
        "tests/web",
        "built",
        (
            "scenivid/imaging/ink.py",
            "scenivid/stages/deflicker",
            "scenivid/stages/finish",
            "scenivid/styles",
            "scenivid/ui/static",
            "scenivid/video/tonemap*",
        ),
    ),
}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--changed-front-ends",
        action="store_true",
        help="leave out the browser tests of a front end that has passed them with its present files",
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "front_end: a browser test, as front_ends.py defines them")


@pytest.hookimpl(tryfirst=True)  # before `-m` reads the marks
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for name, front_end in FRONT_ENDS.items():
        tests = list(filter(front_end.has_test, items))
        for item in tests:
            item.add_marker("front_end")
        if config.option.changed_front_ends and name in find_unchanged():
            config.hook.pytest_deselected(items=tests)
            items[:] = [item for item in items if not front_end.has_test(item)]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    for name in find_unchanged() if config.option.changed_front_ends else ():
        terminalreporter.write_line(f"NOT RUN: the browser tests of the {name}, unchanged since they passed")


@cache
def find_unchanged() -> list[str]:
    """The names of the front ends that have passed with their present files."""
    passes = _read_passes()
    return [
        name for name, one in FRONT_ENDS.items() if passes.get(name) and passes[name] == one.fingerprint()
    ]


def main() -> None:
    """Run the browser tests of the changed front ends, and record a complete pass."""
    changed = {name: one for name, one in FRONT_ENDS.items() if name not in find_unchanged()}
    if not changed:
        print("No front end has changed since it passed")  # noqa: T201
        return
    before = {name: one.fingerprint() for name, one in changed.items()}
    command = [sys.executable, "-m", "pytest", "--tier=slow", "-m", "front_end", "--strict-skips", "-Werror"]
    # Nothing may deselect a test, skip it for want of a model, or replace the app that is built.
    environment = os.environ | {"PYTEST_ADDOPTS": "", "SCENIVID_NEVER_SKIP": "models|weights"}
    environment.pop("SCENIVID_PAGE", None)
    folders = [one.folder for one in changed.values()]
    if status := subprocess.run([*command, *folders], cwd=ROOT, env=environment).returncode:
        sys.exit(status)
    if before != {name: one.fingerprint() for name, one in changed.items()}:
        sys.exit("files have changed while the tests ran, so nothing is recorded")
    PASSES.write_text(json.dumps(_read_passes() | before, indent=2, sort_keys=True) + "\n", "utf-8")
    print(f"Commit {PASSES.relative_to(ROOT)}, so that CI leaves these tests out")  # noqa: T201


def _read_passes() -> dict[str, str | None]:
    with suppress(OSError, TypeError, ValueError):  # such as the marks of a merge conflict
        return dict(json.loads(PASSES.read_text("utf-8")))
    return {}


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


if __name__ == "__main__":
    main()

"""Measures the processor time of tests. As a script, renews `slow_tests.txt` from the last run's records."""

from __future__ import annotations

import json
import os
import sys
from collections import Counter, defaultdict
from collections.abc import Generator, Iterable
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from statistics import fmean

import pytest

ROOT = Path(__file__).resolve().parents[1]
RECORDS = ROOT / "build" / "durations.json"
"""The latest record of each test that a worker has run."""
SLOW_TESTS = ROOT / "tests" / "slow_tests.txt"
SLOW_SECONDS = 0.6
"""A test function is slow if its cases average more processor time on a 2 GHz Xeon."""
END_TO_END = "tests/end_to_end/"
ALWAYS_QUICK = (
    "tests/effects/test_drawing_wiring.py",
    "tests/engine/resume/test_resume.py",
    "tests/engine/shots/test_update.py::test_an_update_copies_the_other_shots_and_equals_a_fresh_render",
    "tests/project/test_release_snapshots.py::test_no_option_name_parameter_or_route_has_gone",
    "tests/stages/test_deflicker.py",
    "tests/stages/test_gpu_memory.py::test_raft_stays_within_the_limits_of_cudnn_on_square_frames",
    "tests/stages/test_gpu_memory.py::test_the_default_at_4k_fits_8_gb",
    "tests/test_layers.py",
    "tests/training/test_cuda_programs.py::test_deeplab_takes_images_from_the_host",
    "tests/training/test_cuda_programs.py::test_pairs_are_generated_and_selected",
)
"""Files and functions that `make test` runs whatever they cost, unless a case is marked `slow` by hand.

They guard the central properties, or faults that no cheaper test notices.
"""


@dataclass
class Record:
    """The result of one test, or of a file that couldn't be collected."""

    test: str
    """The node ID."""
    outcome: str = "passed"
    """One of passed, skipped and failed."""
    seconds: float = 0.0
    """Processor time, including that of finished child processes and an equal share of shared fixtures."""


class Recorder:
    """A pytest plugin that makes a `Record` for each test of a worker."""

    def __init__(self) -> None:
        self._records: dict[str, Record] = {}
        self._shared_seconds: Counter[tuple[str, str]] = Counter()
        """Setup and teardown time by fixture name and by the ID of the module or session that shares it."""

    def pytest_runtest_logreport(self, report: pytest.TestReport | pytest.CollectReport) -> None:
        if not report.passed:
            record = self._records.setdefault(report.nodeid, Record(report.nodeid))
            if record.outcome != "failed":
                record.outcome = report.outcome

    pytest_collectreport = pytest_runtest_logreport

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, request: pytest.FixtureRequest) -> Generator[None, object, object]:
        if request.scope == "function":
            return (yield)
        starts: list[float] = []

        def begin() -> None:
            starts.append(self._unshared_seconds())

        def end() -> None:
            if starts:  # a fixture whose setup has failed has no teardown
                seconds = self._unshared_seconds() - starts.pop()
                self._shared_seconds[request.fixturename, request.node.nodeid] += seconds

        # A server's time is reported only when it ends. Finalizers run in reverse, around the teardown.
        request.addfinalizer(end)
        begin()
        try:
            value = yield
        finally:
            end()
        request.addfinalizer(begin)
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        start = self._unshared_seconds()
        result = yield
        self._records.setdefault(item.nodeid, Record(item.nodeid)).seconds = self._unshared_seconds() - start
        return result

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        finished = [item for item in session.items if item.nodeid in self._records]
        for (name, scope), seconds in self._shared_seconds.items():
            users = [item for item in finished if name in item.fixturenames and item.nodeid.startswith(scope)]
            for item in users:
                self._records[item.nodeid].seconds += seconds / len(users)
        session.config.workeroutput["records"] = list(map(asdict, self._records.values()))

    def _unshared_seconds(self) -> float:
        """Unlike wall time, processor time hardly depends on what else the machine runs."""
        return sum(os.times()[:4]) - self._shared_seconds.total()


def read_records() -> list[Record]:
    """The stored records."""
    return [Record(**fields) for fields in json.loads(RECORDS.read_text("utf-8"))] if RECORDS.exists() else []


def store_records(records: list[dict]) -> None:
    """Add the records of a worker, in place of earlier ones of the same tests."""
    latest = {fields["test"]: fields for fields in (*map(asdict, read_records()), *records)}
    RECORDS.parent.mkdir(exist_ok=True)
    RECORDS.write_text(json.dumps(list(latest.values())), "utf-8")


def function_id(node_id: str) -> str:
    """A node ID without its parameters."""
    return node_id.partition("[")[0]


@cache
def read_slow_tests() -> set[str]:
    """The IDs of the test functions that were measured as slow."""
    return {line for line in SLOW_TESTS.read_text("utf-8").splitlines() if not line.startswith("#")}


def select_slow(records: Iterable[Record], previous: set[str]) -> set[str]:
    """The IDs of the slow functions. One without a passed case keeps its previous mark, if it exists."""
    cases = defaultdict(list)
    for record in records:
        if record.outcome == "passed":
            cases[function_id(record.test)].append(record.seconds)
    measured = {function for function, seconds in cases.items() if fmean(seconds) > SLOW_SECONDS}
    slow = measured | set(filter(_exists, previous.difference(cases)))
    return {function for function in slow if not function.startswith((*ALWAYS_QUICK, END_TO_END))}


def main() -> None:
    """Rewrite the list of slow tests."""
    if not (records := read_records()):
        sys.exit("no durations are recorded: run `make test-all` first")
    slow = sorted(filter(_exists, select_slow(records, read_slow_tests())))
    SLOW_TESTS.write_text("\n".join(["# Generated by `make slow-marks`.", *slow, ""]), "utf-8")
    print(f"{SLOW_TESTS.relative_to(ROOT)} lists {len(slow)} test functions")


def _exists(function: str) -> bool:
    file, *_, name = function.split("::")
    return (ROOT / file).is_file() and f"def {name}(" in (ROOT / file).read_text("utf-8")


if __name__ == "__main__":
    main()

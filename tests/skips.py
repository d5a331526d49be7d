"""The pytest plugin that fails a run for an unexpected skip, such as for a missing package or browser."""

import os
import re

import pytest

_EXPECTED = [
    "CUDA device|has a GPU|no NVENC|no IPv6|root may",  # the machine
    "needs the face models|weights are not",  # a model that couldn't be downloaded
    "optional test data",
    "set SCENIVID_|older than this Python",  # tests that run only on request
    "only Windows has|Windows has no|needs Linux",  # the subject exists on some systems
    "could not import '(ray|diffusers|transformers)'",  # extras that have a job of their own
]


def pytest_addoption(parser):
    is_strict = bool(os.environ.get("STRICT_SKIPS"))
    parser.addoption(
        "--strict-skips",
        action="store_true",
        default=is_strict,
        help="fail for a skip that is not in skips.py",
    )


def pytest_sessionfinish(session):
    if session.exitstatus == pytest.ExitCode.OK and _unexpected_skips(session.config):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter, config):
    for report in _unexpected_skips(config):
        terminalreporter.write_line(f"UNEXPECTED SKIP {report.nodeid} - {report.longrepr[2]}", red=True)


def _unexpected_skips(config):
    if not config.option.strict_skips or hasattr(config, "workerinput"):
        return []
    skips = config.pluginmanager.get_plugin("terminalreporter").stats.get("skipped", [])
    return [report for report in skips if not _is_expected(report.longrepr[2])]


def _is_expected(reason):
    """A job that provides one of these things names it in SCENIVID_NEVER_SKIP, a regular expression."""
    provided = os.environ.get("SCENIVID_NEVER_SKIP")
    return bool(re.search("|".join(_EXPECTED), reason)) and not (provided and re.search(provided, reason))

"""The pytest plugin behind `make check`: `--quick` leaves out slow tests and those that import PyTorch."""

from __future__ import annotations

import sys
from collections.abc import Generator
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType

import pytest
from durations import function_id, read_slow_tests

NEEDS_TORCH = "needs PyTorch, which --quick doesn't load"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--quick", action="store_true", help="leave out slow tests and those that need PyTorch")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.quick:
        assert "torch" not in sys.modules, "a conftest.py or a plugin has imported torch"
        blocker = _TorchBlocker()
        sys.meta_path.insert(0, blocker)
        config.pluginmanager.register(blocker)
        chosen = config.option.markexpr
        config.option.markexpr = f"({chosen}) and not slow" if chosen else "not slow"


@pytest.hookimpl(tryfirst=True)  # before `-m` reads the marks
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    slow = read_slow_tests()
    for item in items:
        if function_id(item.nodeid) in slow:
            item.add_marker(pytest.mark.slow)


class _TorchBlocker(Loader):
    """Makes `import torch` fail, and reports a file or a test that fails after such an import as skipped.

    The import can't call `pytest.skip`, since it may run in a thread that passes on only ordinary errors.
    """

    def __init__(self) -> None:
        self._was_imported = False

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name == "torch" else None

    def exec_module(self, module: ModuleType) -> None:
        self._was_imported = True
        raise ModuleNotFoundError(NEEDS_TORCH, name="torch")

    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(
        self, collector: pytest.Collector
    ) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
        self._was_imported = False
        report = yield
        if report.failed and self._was_imported:
            report.outcome, report.longrepr = "skipped", (str(collector.path), 1, NEEDS_TORCH)
        return report

    def pytest_runtest_logstart(self) -> None:
        self._was_imported = False

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_setup(self) -> Generator[None, None, None]:
        try:
            yield
        except (Exception, pytest.fail.Exception) as error:
            if self._was_imported:
                error.add_note(NEEDS_TORCH)  # a shared fixture raises the same error again for later tests
            if NEEDS_TORCH in getattr(error, "__notes__", ()):
                pytest.skip(NEEDS_TORCH)
            raise

    pytest_runtest_call = pytest_runtest_setup

"""The pytest plugin that sets up the workers of pytest-xdist. The quick tier has its own, without PyTorch."""

import os
from pathlib import Path

import psutil
import pytest
from durations import Recorder, store_records
from scheduler import FolderScheduler
from tiers import names_tests, selected_tiers

WORKER_BYTES = 3 * 10**9
"""The memory that a worker may need."""
MAX_WORKERS = 8
"""More would only wait for the longest folder."""


def pytest_xdist_auto_num_workers(config):
    """No workers for named tests, unless `--tier` is given with a folder, or several times."""
    chosen = config.option.tier
    has_folder = any(Path(path.partition("::")[0]).is_dir() for path in config.args)
    if names_tests(config) and not (len(chosen) > 1 or (chosen and has_folder)):
        return 0
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    tiers = selected_tiers(config)
    # The quick tier's workers and the others can't take over from each other, and slow tests often wait.
    spare = 2 if tiers > {"quick"} else len(tiers & {"quick", "slow"})
    return max(2, min(cores + spare, MAX_WORKERS, psutil.virtual_memory().available // WORKER_BYTES))


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder())
    elif config.option.numprocesses and not config.option.collectonly:
        config.pluginmanager.register(_Controller(config))


@pytest.hookimpl(wrapper=True)
def pytest_report_to_serializable():
    """A worker dies if it has to send text that isn't UTF-8, such as an undecodable file name in a log."""
    return _escape_surrogates((yield))


def _escape_surrogates(value):
    if isinstance(value, str):
        return value.encode(errors="backslashreplace").decode()
    if isinstance(value, dict):
        return {key: _escape_surrogates(item) for key, item in value.items()}
    return type(value)(map(_escape_surrogates, value)) if type(value) in (list, tuple) else value


class _Controller:
    """Gives each worker its tiers, and gathers their durations."""

    def __init__(self, config):
        self._plugins = config.pluginmanager
        self._vacancies = _divide(selected_tiers(config), len(config.option.tx))
        """The tiers of each worker that has yet to start."""

    def pytest_xdist_make_scheduler(self, config):
        return FolderScheduler(self._plugins.get_plugin("session"), len(config.option.tx))

    def pytest_configure_node(self, node):
        node.workerinput["tiers"] = self._vacancies.pop()

    def pytest_testnodedown(self, node, error):
        if error:
            self._vacancies.append(node.workerinput["tiers"])
            self._plugins.get_plugin("session").testsfailed += 1  # xdist counts only crashes within a test
        else:
            store_records(node.workeroutput.get("records", []))

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report):
        """Name a failure at once, since the summary may be many minutes away."""
        if report.failed:
            self._plugins.get_plugin("terminalreporter").write(f" {report.nodeid}\n", flush=True)


def _divide(tiers, workers):
    others = tiers - {"quick"}
    if workers == 1 or others in (tiers, set()):
        return [tiers] * workers
    quick = max(1, workers // (3 if "slow" in tiers else 2))  # it is half of `make test`
    return [{"quick"}] * quick + [others] * (workers - quick)

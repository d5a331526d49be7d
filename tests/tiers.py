"""The pytest plugin that selects tiers of the tests. Each test is in exactly one.

end-to-end   tests/end_to_end, whatever it costs; without PyTorch installed, only the tests that need none
slow         marked `slow`, or listed in slow_tests.txt
torch        marked `torch`, or in a file that imports torch at its top
quick        all others; `import torch` fails in them, as in the base installation

Without `--tier`, the slow tier runs only if a path, `-k` or `-m` names the tests.
conftest.py imports this module before pytest can rewrite its assertions, hence PYTEST_DONT_REWRITE.
"""

from __future__ import annotations

import re
import sys
from functools import cache
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

import pytest
from durations import END_TO_END, ROOT, function_id, read_slow_tests

TIERS = "end-to-end", "quick", "torch", "slow"
HAS_TORCH = find_spec("torch") is not None
_TORCH_FILE = re.compile(r"^((import|from) torch|pytestmark = .*mark\.torch)", re.MULTILINE)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", action="append", default=[], choices=TIERS, help="run this tier; repeatable")
    parser.addoption(
        "--quick", action="append_const", const="quick", dest="tier", default=[], help="--tier quick"
    )


def names_tests(config: pytest.Config) -> bool:
    """Whether the command line selects tests by a path, a keyword or a mark."""
    return bool(config.option.file_or_dir or config.option.keyword or config.option.markexpr)


def selected_tiers(config: pytest.Config) -> set[str]:
    """The tiers that this process runs."""
    default = TIERS if names_tests(config) else set(TIERS) - {"slow"}
    return set(getattr(config, "workerinput", {}).get("tiers") or config.option.tier or default)


def pytest_configure(config: pytest.Config) -> None:
    if selected_tiers(config) == {"quick"}:
        assert "torch" not in sys.modules, "a conftest.py or a plugin has imported torch"
        sys.meta_path.insert(0, _TorchBlocker())


def pytest_collection(session: pytest.Session) -> None:
    """Drop the named files of other tiers, for which pytest doesn't ask `pytest_ignore_collect`."""
    config = session.config
    files = {name: Path(name.partition("::")[0]).resolve() for name in config.args}
    config.args[:] = [name for name, file in files.items() if not pytest_ignore_collect(file, config)]


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    is_test = collection_path.match("test_*.py") and collection_path.is_file()
    if is_test and not selected_tiers(config) & possible_tiers(collection_path):
        return True
    return None


@pytest.hookimpl(tryfirst=True)  # before `-m` reads the marks
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        if function_id(item.nodeid) in read_slow_tests():
            item.add_marker(pytest.mark.slow)
        if _tier_of(item) not in possible_tiers(item.path):
            raise pytest.UsageError(f"no tier would run {item.nodeid}: write its marks in its own file")
    tiers = selected_tiers(config)
    config.hook.pytest_deselected(items=[item for item in items if _tier_of(item) not in tiers])
    items[:] = [item for item in items if _tier_of(item) in tiers]


@cache
def possible_tiers(file: Path) -> set[str]:
    """The tiers that may have tests in a file. It is only read, because importing it may need PyTorch."""
    name = file.relative_to(ROOT).as_posix()
    default = "end-to-end" if name.startswith(END_TO_END) else "quick"
    if default == "end-to-end" and HAS_TORCH:
        return {default}
    text = file.read_text("utf-8")
    tiers = {"torch" if _TORCH_FILE.search(text) else default, *re.findall(r"mark\.(torch|slow)\b", text)}
    is_listed = any(test.startswith(name) for test in read_slow_tests())
    return tiers | {"slow"} if is_listed else tiers


def _tier_of(item: pytest.Item) -> str:
    tiers = possible_tiers(item.path)
    if "end-to-end" in tiers:
        return "torch" if "torch" in tiers and item.get_closest_marker("torch") else "end-to-end"
    if item.get_closest_marker("slow"):
        return "slow"
    return "torch" if item.get_closest_marker("torch") or "quick" not in tiers else "quick"


class _TorchBlocker(Loader):
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name == "torch" else None

    def exec_module(self, module: ModuleType) -> None:
        raise ModuleNotFoundError("if this test needs PyTorch, add @pytest.mark.torch", name="torch")

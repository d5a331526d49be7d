"""The pytest plugin that selects one tier of the tests. Each test is in exactly one.

end-to-end   tests/end_to_end, whatever it costs
slow         marked `slow`, or listed in slow_tests.txt
torch        marked `torch`, or in a file that imports torch at its top
quick        all others; `import torch` fails in them, as in the base installation

The runner imports this module before pytest can rewrite its assertions, hence PYTEST_DONT_REWRITE.
"""

from __future__ import annotations

import re
import sys
from functools import cache
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType

import pytest
from durations import END_TO_END, ROOT, function_id, read_slow_tests

TIERS = "end-to-end", "quick", "torch", "slow"
_TORCH_FILE = re.compile(r"^((import|from) torch|pytestmark = .*mark\.torch)", re.MULTILINE)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=TIERS, help="run only the tests of this tier")
    parser.addoption("--quick", action="store_const", const="quick", dest="tier", help="--tier quick")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.tier == "quick":
        assert "torch" not in sys.modules, "a conftest.py or a plugin has imported torch"
        sys.meta_path.insert(0, _TorchBlocker())


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    tier = config.option.tier
    if tier and collection_path.match("test_*.py") and tier not in possible_tiers(collection_path):
        return True
    return None


@pytest.hookimpl(tryfirst=True)  # before `-m` reads the marks
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        if function_id(item.nodeid) in read_slow_tests():
            item.add_marker(pytest.mark.slow)
        if _tier_of(item) not in possible_tiers(item.path):
            raise pytest.UsageError(f"no tier would run {item.nodeid}: write its marks in its own file")
    if tier := config.option.tier:
        config.hook.pytest_deselected(items=[item for item in items if _tier_of(item) != tier])
        items[:] = [item for item in items if _tier_of(item) == tier]


@cache
def possible_tiers(file: Path) -> set[str]:
    """The tiers that may have tests in a file. It is only read, because importing it may need PyTorch."""
    name = file.relative_to(ROOT).as_posix()
    if name.startswith(END_TO_END):
        return {"end-to-end"}
    text = file.read_text("utf-8")
    tiers = {"torch" if _TORCH_FILE.search(text) else "quick", *re.findall(r"mark\.(torch|slow)\b", text)}
    is_listed = any(test.startswith(name) for test in read_slow_tests())
    return tiers | {"slow"} if is_listed else tiers


def _tier_of(item: pytest.Item) -> str:
    tiers = possible_tiers(item.path)
    if "end-to-end" in tiers:
        return "end-to-end"
    if item.get_closest_marker("slow"):
        return "slow"
    return "torch" if item.get_closest_marker("torch") or "quick" not in tiers else "quick"


class _TorchBlocker(Loader):
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name == "torch" else None

    def exec_module(self, module: ModuleType) -> None:
        raise ModuleNotFoundError("if this test needs PyTorch, add @pytest.mark.torch", name="torch")

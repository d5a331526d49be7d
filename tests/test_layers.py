"""Imports point one way, nothing goes in circles, and a large dependency enters at one place."""

from __future__ import annotations

import ast
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

PACKAGE = Path(__file__).resolve().parents[1] / "scenivid"
LEVEL = {
    "errors": 0,
    "notes": 0,
    "renamed": 0,
    "progress": 1,
    "reports": 1,
    "imaging": 1,
    "machine": 1,
    "pixels": 1,
    "video": 2,
    "weights": 2,
    "motion": 3,
    "perception": 3,
    "anime": 3.5,
    "options": 4,
    "styles": 4,
    "effects": 4,
    "keyframe_rendering": 4.5,
    "objects": 4.5,
    "stages": 5,
    "engine": 6,
    "keyframes": 6,
    "similarity": 7,
    "exports": 7,
    "style_tools": 7,
    "training": 7,
    "evaluation": 7,
    "batch": 7,
    "live": 7,
    "dispatch": 7,
    "cluster": 7,
    "ui": 8,
    "training.learn": 8,
    "cli": 8.5,
    "__main__": 9,
}
"""A package may import from its own level and from those below."""
APART = {("training", "evaluation"), ("training", "keyframes"), ("styles", "motion")}
"""Neither knows the other."""
ONLY_IN = {
    "click": ("cli/",),
    "decord": ("video/reading/decord_child.py",),
    "fastapi": ("ui/api/", "ui/server.py"),
    "jinja2": ("reports.py",),
    "uvicorn": ("machine/serving.py",),
    "numba": ("imaging/jit/kernels.py", "imaging/jit/compiler.py", "imaging/jit/dispatcher.py"),
    "rich": ("cli/terminal.py", "cli/progress.py"),  # where everything foreign is escaped
    "ray": ("cluster/ray_workers.py",),
    "torchvision": ("motion/raft.py", "similarity/", "training/"),
}


def _imports(path: Path) -> set[str]:
    """Full names of what a file imports, wherever in it; for `from scenivid.x import y` also scenivid.x.y."""
    found: set[str] = set()
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, f"{path}: relative import"
            inner = {f"{node.module}.{alias.name}" for alias in node.names}
            found |= inner
            if not all(_is_module(name) for name in inner):
                found.add(node.module or "")
    return found


def _is_module(name: str) -> bool:
    place = PACKAGE.parent / name.replace(".", "/")
    return place.with_suffix(".py").is_file() or (place / "__init__.py").is_file()


@pytest.fixture(scope="module")
def imports() -> dict[str, set[str]]:
    """What each file of the package imports; the public names of scenivid/__init__.py don't count."""
    return {
        path.relative_to(PACKAGE).as_posix(): _imports(path)
        for path in sorted(PACKAGE.rglob("*.py"))
        if path != PACKAGE / "__init__.py"
    }


def _package(name: str) -> str:
    parts = name.replace("/", ".").split(".")
    return inner if (inner := ".".join(parts[:2])) in LEVEL else parts[0]


def test_imports_point_down(imports: dict[str, set[str]]) -> None:
    wrong = []
    for place, names in imports.items():
        for name in sorted(names):
            if not name.startswith("scenivid.") or (package := _package(place)) == (
                other := _package(name.removeprefix("scenivid."))
            ):
                continue
            if LEVEL[other] > LEVEL[package] or {(package, other), (other, package)} & APART:
                wrong.append(f"{place} imports {name}")
    assert not wrong


def test_no_import_goes_in_a_circle(imports: dict[str, set[str]]) -> None:
    module = {
        "scenivid." + place.removesuffix(".py").removesuffix("/__init__").replace("/", "."): place
        for place in imports
    }
    graph = {place: {module[name] for name in names if name in module} for place, names in imports.items()}
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        pytest.fail(" imports ".join(reversed(error.args[1])))


def test_a_large_dependency_enters_at_one_place(imports: dict[str, set[str]]) -> None:
    wrong = [
        f"{place} imports {name}"
        for place, names in imports.items()
        for name in sorted(names)
        if (allowed := ONLY_IN.get(name.split(".")[0])) and not place.startswith(allowed)
    ]
    assert not wrong


def test_nothing_current_imports_a_legacy_model(imports: dict[str, set[str]]) -> None:
    wrong = [
        f"{place} imports {name}"
        for place, names in imports.items()
        for name in sorted(names)
        if name.startswith("scenivid.styles.legacy") and not place.startswith("styles/legacy/")
    ]
    assert not wrong

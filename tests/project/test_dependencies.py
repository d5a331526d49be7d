"""What is installed is what is imported: no more, no less, and only on the path that uses it."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterable, Mapping
from functools import cache
from importlib import metadata
from itertools import chain
from pathlib import Path

import pytest
from packaging.requirements import Requirement

ROOT = Path(__file__).resolve().parents[2]
ROOMS = {"train": ("training", "similarity"), "eval": ("evaluation", "similarity"), "onnx": ("styles",),
         "torch": ("",), "pairs": ("training",), "cluster": ("cluster",),
         "objects": ("objects",)}  # fmt: skip
"""The rooms of the package whose code may use an extra."""
TOOLS = {"ruff", "mypy", "setuptools", "httpx2", "pytest-xdist"}
"""Commands, plug-ins, and what others import."""
NOT_FOR_DIS = {
    "torchvision",
    "scenedetect",
    "open_clip",
    "timm",
    "lpips",
    "matplotlib",
    "decord",
    "onnxruntime",
    "openvino",
}


def _normal(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _declared() -> dict[str, set[str]]:
    """Distributions by extra; "" is the base."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    lists = {"": project["dependencies"], **project["optional-dependencies"]}
    return {
        extra: {_normal(re.split(r"[^\w.-]", entry, maxsplit=1)[0]) for entry in entries} - {"scenivid"}
        for extra, entries in lists.items()
    }


@cache
def _distributions() -> Mapping[str, list[str]]:
    return metadata.packages_distributions()


@cache
def _imported(path: Path) -> set[str]:
    """Distributions that a file imports."""
    known, found = _distributions(), set()
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        names = [alias.name for alias in node.names] if isinstance(node, ast.Import) else []
        if isinstance(node, ast.ImportFrom):
            names = [node.module or ""]
        for name in names:
            top = "tensorboard" if name == "torch.utils.tensorboard" else name.split(".")[0]
            if top not in sys.stdlib_module_names and top != "scenivid":
                found.add(_normal(known.get(top, [top])[0]))
    return found


def _used(paths: Iterable[Path]) -> set[str]:
    """Distributions that files import."""
    return set().union(*map(_imported, paths))


def _files(*rooms: str) -> list[Path]:
    return [path for room in rooms for path in (ROOT / "scenivid" / room).rglob("*.py")]


def test_every_import_of_the_package_is_declared_where_it_is_used() -> None:
    declared, wrong = _declared(), []
    for path in sorted((ROOT / "scenivid").rglob("*.py")):
        room = path.relative_to(ROOT / "scenivid").parts[0]
        allowed = declared[""].union(
            *(declared[extra] for extra, rooms in ROOMS.items() if {room, ""} & {*rooms})
        )
        wrong += [f"{path.name} imports {name}" for name in _imported(path) if name not in allowed]
    assert not wrong


def test_every_extra_holds_only_what_its_code_imports() -> None:
    declared = _declared()
    special = {path for rooms in ROOMS.values() for path in _files(*rooms)}
    base = _used(path for path in (ROOT / "scenivid").rglob("*.py"))
    assert declared[""] - {"pip"} <= base  # pip runs as a command
    for extra, rooms in ROOMS.items():
        assert declared[extra] <= _used(_files(*rooms)), extra
    assert declared["ffmpeg"] <= _used((ROOT / "integrations" / "ffmpeg").rglob("*.py"))
    own = [path for folder in ("tests", "train", "eval") for path in (ROOT / folder).rglob("*.py")]
    assert (declared["test"] | declared["dev"]) - TOOLS <= _used(own)
    assert special, "the rooms of the extras are empty"


def test_stylizing_with_dis_loads_nothing_that_it_doesnt_use(tmp_path: Path) -> None:
    """Seconds and hundreds of megabytes: torchvision alone takes 2 s to import."""
    code = (
        "import sys\nfrom scenivid.cli import _run\n"
        f"assert _run(['stylize', 'scenivid/training/learn/example.mp4', {str(tmp_path / 'out.mp4')!r},"
        " '--duration', '0.08', '--style', 'aozora',"
        " '--inference-size', '128', '--decoder', 'pyav', '--flow', 'dis',"
        " '--device', 'cpu', '--engine', 'torch'],"
        " debug=True) == 0\n"
        "print(*sys.modules)"
    )
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert not NOT_FOR_DIS & set(done.stdout.split())


@pytest.mark.parametrize("words", [["--help"], ["stylize", "--help"], ["styles", "--help"]], ids=" ".join)
def test_help_loads_nothing_large(words: list[str]) -> None:
    code = "import sys; from scenivid.cli import _run; _run(sys.argv[1:], debug=True); print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code, *words], capture_output=True, text=True, check=True)
    assert "Usage:" in done.stdout and not {"torch", "cv2", "av"} & set(done.stdout.split())


@pytest.mark.parametrize(
    ("name", "too_old", "enough"),
    [("torch", "2.9.1", "2.10.0"), ("ray", "2.23.0", "2.40.0")],
)
def test_versions_that_lack_what_we_count_on_are_not_installed(name: str, too_old: str, enough: str) -> None:
    """A safe `weights_only`, `ActorUnavailableError`."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    lines = [*project["dependencies"], *chain(*project["optional-dependencies"].values())]
    bounds = [found.specifier for line in lines if (found := Requirement(line)).name == name]
    assert bounds and all(too_old not in one and enough in one for one in bounds)

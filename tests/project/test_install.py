"""The wheel: what is in it, and that it stylizes where nothing but the base's dependencies is installed.

Those are not downloaded again: the new environment sees copies of exactly what the wheel asks for, and of
what that asks for in turn.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import venv
import zipfile
from importlib import metadata
from pathlib import Path

import pytest
from base_installation import link_requirements

ROOT = Path(__file__).resolve().parents[2]
LARGEST = 23_900_000
"""Bytes: the styles with their earlier versions, RAFT, the two segmenters (3 MB each), the models of people's
colours and accessories (1 MB each), the overlay matte (0.3 MB), the source StyleGAN2 (1.5 MB),
the decoder of the scene model (0.2 MB), its decoder for the sky (0.1 MB), and the code."""


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Built from a copy, in which an earlier build has left a module behind."""
    source = tmp_path_factory.mktemp("source") / "scenivid"
    shutil.copytree(ROOT / "scenivid", source / "scenivid", ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "setup.py", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, source)
    (source / "build/lib/scenivid").mkdir(parents=True)
    (source / "build/lib/scenivid/removed.py").touch()
    words = ["wheel", "--quiet", "--no-deps", "--no-build-isolation", "--wheel-dir", str(source), str(source)]
    _succeed([sys.executable, "-m", "pip", *words])
    (built,) = source.glob("*.whl")
    return built


def _succeed(words: list[str], folder: Path = ROOT) -> str:
    done = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.slow
def test_the_wheel_holds_the_package_and_no_tools_of_developers(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        names = {name for name in archive.namelist() if ".dist-info/" not in name}
    expected = {
        path.relative_to(ROOT).as_posix()
        for path in (ROOT / "scenivid").rglob("*")
        if path.suffix
        in (".py", ".safetensors", ".md", ".html", ".toml", ".js", ".json", ".css", ".png", ".mp4")
        or path.name in ("py.typed", "__init__.pyi", "record.txt")
        or (path.parent.name == "static" and path.is_file())
    }
    assert names == expected
    assert wheel.stat().st_size < LARGEST


@pytest.mark.slow
def test_the_base_alone_stylizes_a_clip(wheel: Path, tmp_path: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        name = next(name for name in archive.namelist() if name.endswith(".dist-info/METADATA"))
        asked = metadata.PathDistribution(zipfile.Path(archive, name.removesuffix("METADATA"))).requires or []
    home = tmp_path / "environment"
    venv.create(home, symlinks=True)
    (tmp_path / "linked").mkdir()
    link_requirements(asked, tmp_path / "linked")
    (packages,) = home.glob("lib/python*/site-packages")
    (packages / "linked.pth").write_text(str(tmp_path / "linked"))
    python = str(home / "bin" / "python")
    _succeed([sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-deps", str(wheel)])

    names = ["open_clip", "timm", "onnx", "pytest"]  # here, but not in the base
    code = f"import importlib.util as u; print([n for n in {names} if u.find_spec(n)])"
    assert _succeed([python, "-c", code], tmp_path).strip() == "[]"
    command = str(home / "bin" / "scenivid")
    _succeed([command, "demo"], tmp_path)
    words = ["examples/clip.mp4", "out.mp4", "--duration", "0.2", "--json"]
    said = _succeed([command, *words], tmp_path)
    assert json.loads(said.splitlines()[-1])["frames"] == 5 and (tmp_path / "out.mp4").stat().st_size > 1000
    assert "extra train" in _succeed([command, "doctor"], tmp_path)

    # Any file left here would make the folder a namespace package, which hides an editable installation.
    _succeed([sys.executable, "-m", "pip", "--python", python, "uninstall", "--quiet", "--yes", "scenivid"])
    assert not (packages / "scenivid").exists()

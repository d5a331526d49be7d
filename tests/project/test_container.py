"""The Dockerfile: what it copies exists, what it installs is declared, and its Python lines run.

The GitHub workflow builds the image itself.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

from scenivid.weights.wheel import FACES

ROOT = Path(__file__).resolve().parents[2]
TEXT = (ROOT / "Dockerfile").read_text("utf-8")


def test_what_is_copied_is_in_the_repository_and_not_ignored() -> None:
    kept = {
        line[1:] for line in (ROOT / ".dockerignore").read_text("utf-8").splitlines() if line.startswith("!")
    }
    copied = [word for line in re.findall(r"^COPY (?!--)(.*)$", TEXT, re.M) for word in line.split()[:-1]]
    assert {"pyproject.toml", "scenivid", "constraints.txt"} <= set(copied)
    assert set(copied) == kept and all((ROOT / name).exists() for name in copied)


def test_the_extras_are_known_and_the_python_is_allowed() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    found = re.search(r"^ARG EXTRAS=(.*)$", TEXT, re.M)
    assert found is not None and set(found[1].split(",")) <= project["optional-dependencies"].keys()
    python = re.search(r"^ARG PYTHON=3\.(\d+)$", TEXT, re.M)
    assert python is not None and int(python[1]) >= 10


def test_nothing_runs_as_root_in_the_end() -> None:
    last = TEXT[TEXT.rindex("FROM ") :]
    assert last.index("USER scenivid") < last.index("ENTRYPOINT")


def test_its_python_line_bundles_the_face_models_into_the_package(tmp_path: Path) -> None:
    """Runs on a copy of the package, whose checksums are those of stand-ins in the cache."""
    ((home, code),) = re.findall(r'SCENIVID_HOME=(\S+) python -c "(.*)"', TEXT)
    assert f"rm -r {home} " in TEXT
    large = shutil.ignore_patterns("*.safetensors", "*.mp4", "__pycache__")
    weights = shutil.copytree(ROOT / "scenivid", tmp_path / "scenivid", ignore=large) / "weights"
    cached = tmp_path / "cache" / "weights" / FACES.folder.name
    cached.mkdir(parents=True)
    source = (weights / "wheel.py").read_text("utf-8")
    for name, digest in FACES.files.items():
        (cached / Path(name).name).write_text(name)
        source = source.replace(digest, hashlib.sha256(name.encode()).hexdigest())
    (weights / "wheel.py").write_text(source)
    environment = os.environ | {"SCENIVID_HOME": str(tmp_path / "cache"), "HF_HUB_OFFLINE": "1"}
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, env=environment, check=True)
    shutil.rmtree(tmp_path / "cache")
    fetch = [sys.executable, "-m", "scenivid", "weights", "fetch", "faces"]
    found = subprocess.check_output(fetch, cwd=tmp_path, env=environment, text=True)
    assert str(weights / "bundled") in found

"""A virtual environment with the packages of `pip install .` and no others, made of links."""

import json
import os
import re
import subprocess
import tomllib
import venv
from importlib.metadata import distribution
from pathlib import Path

import imageio_ffmpeg
import pytest
from packaging.requirements import Requirement

ROOT = Path(__file__).resolve().parents[1]
NEEDS_MORE = re.compile(r"^(train|styles (learn|export)|eval images|weights fetch) |runs/|raft|torch")
"""Matches the examples that need an extra or a download, or the result of one that does."""


def create_base_installation(folder):
    """Return the variables with which `python` and `scenivid` run in it, offline and with their own home."""
    if os.name == "nt":
        pytest.skip("needs symbolic links")
    venv.create(folder, symlinks=True)
    (packages,) = folder.glob("lib/*/site-packages")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    link_requirements(project["dependencies"], packages)
    (folder / "bin" / "ffmpeg").symlink_to(imageio_ffmpeg.get_ffmpeg_exe())
    (folder / "bin" / "scenivid").write_text('#!/bin/sh\nexec python -m scenivid "$@"\n')
    (folder / "bin" / "scenivid").chmod(0o755)
    return os.environ | {
        "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
        "PYTHONPATH": f"{ROOT}:{ROOT / 'tests'}",
        "HOME": str(folder),
        "SCENIVID_HOME": str(folder / "home"),
        "TORCH_HOME": str(folder / "torch"),
        "HF_HUB_OFFLINE": "1",
    }


def run_examples(jobs, environment):
    """The results of project/base_runner.py."""
    runner = ["python", str(ROOT / "tests" / "project" / "base_runner.py")]
    text = json.dumps(jobs, default=str)
    done = subprocess.run(runner, input=text, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def link_requirements(requirements, packages):
    """Link the installed distributions that these require, directly or not, into a folder; no extras."""
    waiting = list(requirements)
    linked = set()
    while waiting:
        required = Requirement(waiting.pop())
        if required.name in linked or (required.marker and not required.marker.evaluate({"extra": ""})):
            continue
        linked.add(required.name)
        package = distribution(required.name)
        waiting += package.requires or ()
        for entry in {file.parts[0] for file in package.files or ()} - {"..", "__pycache__"}:
            if not (packages / entry).exists():
                (packages / entry).symlink_to(str(package.locate_file(entry)))

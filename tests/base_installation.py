"""A virtual environment with the packages of `pip install .` and no others, made of links."""

import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tomllib
import venv
from importlib.metadata import distribution
from pathlib import Path

import imageio_ffmpeg
import pytest
from packaging.requirements import Requirement
from tiers import HAS_TORCH

ROOT = Path(__file__).resolve().parents[1]
NEEDS_MORE = re.compile(r"^(train|styles (learn|export)|eval images|weights fetch) |runs/|raft|torch")
"""Matches the examples that need an extra or a download, or the result of one that does."""


def create_base_installation(folder):
    """Return the variables with which `python` and `scenivid` run in it, offline and with their own home."""
    programs = _link_environment(folder) if os.name != "nt" else _find_own_environment()
    return os.environ | {
        "PATH": os.pathsep.join([str(programs), os.environ["PATH"]]),
        "PYTHONPATH": os.pathsep.join([str(ROOT), str(ROOT / "tests")]),
        "HOME": str(folder),
        "SCENIVID_HOME": str(folder / "home"),
        "TORCH_HOME": str(folder / "torch"),
        "HF_HUB_OFFLINE": "1",
    }


def find_program(name, environment):
    """Windows would search the PATH of this process, and not that of the environment."""
    return shutil.which(name, path=environment["PATH"])


def _find_own_environment():
    """Links need a privilege on Windows, so the tests' own installation serves there."""
    if HAS_TORCH:
        pytest.skip("needs an installation without PyTorch")
    return os.pathsep.join([sysconfig.get_path("scripts"), str(Path(sys.executable).parent)])


def _link_environment(folder):
    venv.create(folder, symlinks=True)
    (packages,) = folder.glob("lib/*/site-packages")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    link_requirements(project["dependencies"], packages)
    (folder / "bin" / "ffmpeg").symlink_to(imageio_ffmpeg.get_ffmpeg_exe())
    (folder / "bin" / "scenivid").write_text('#!/bin/sh\nexec python -m scenivid "$@"\n')
    (folder / "bin" / "scenivid").chmod(0o755)
    return folder / "bin"


def run_examples(jobs, environment):
    """The results of project/base_runner.py."""
    runner = [find_program("python", environment), str(ROOT / "tests" / "project" / "base_runner.py")]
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

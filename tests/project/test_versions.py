"""The base with the lowest and with the newest versions that pyproject.toml allows."""

from __future__ import annotations

import os
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

import pytest
from packaging.requirements import Requirement

ROOT = Path(__file__).resolve().parents[2]
DAY = f"""
stylize {ROOT}/scenivid/training/learn/example.mp4 in.mp4 --style none --duration 0.12
stylize in.mp4 out.mp4 --paint 128
stylize in.mp4 frames/ --paint 128
stylize frames/000001.png photo.webp --style cel
compare in.mp4 out.mp4 beside.mp4
eval flicker --source in.mp4 --styled out.mp4 --report report/
""".strip().splitlines()


def _wanted(**platform: str) -> list[Requirement]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    found = [Requirement(entry) for entry in project["dependencies"]]
    return [one for one in found if one.marker is None or one.marker.evaluate(platform)]


def _lowest(requirement: Requirement) -> str:
    """The first release that is allowed, with its corrections: 'av>=18,<20' is 'av==18.0.*'."""
    (least,) = (part.version for part in requirement.specifier if part.operator == ">=")
    parts = [*least.split("."), "0"][: max(2, least.count(".") + 1)]
    return f"{requirement.name}=={'.'.join(parts)}{'.*' if len(parts) == 2 else ''}"


@pytest.mark.slow
@pytest.mark.skipif(
    "SCENIVID_TRY_VERSIONS" not in os.environ, reason="installs 1.2 GB: set SCENIVID_TRY_VERSIONS"
)
@pytest.mark.parametrize("end", ["lowest", "newest"])
def test_both_ends_of_what_is_allowed_do_a_days_work(end: str, tmp_path: Path) -> None:
    if end == "lowest" and sys.version_info >= (3, 13):
        pytest.skip("the lowest versions are older than this Python")
    home = tmp_path / "environment"
    venv.create(home, symlinks=True)
    python = home / ("Scripts" if os.name == "nt" else "bin") / "python"
    names = [_lowest(one) if end == "lowest" else f"{one.name}{one.specifier}" for one in _wanted()]
    words = ["--python", str(python), "install", "--quiet", "--no-compile", *names]
    subprocess.run([sys.executable, "-m", "pip", *words], check=True)
    for line in DAY:
        done = subprocess.run(
            [python, "-W", "error::DeprecationWarning:scenivid", "-m", "scenivid", *line.split()],
            cwd=tmp_path,
            env=os.environ | {"PYTHONPATH": str(ROOT)},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{line}: {done.stderr[-1500:]}"


@pytest.mark.parametrize(("machine", "newest"), [("x86_64", "0.62.1"), ("arm64", "0.63.0")])
def test_a_mac_gets_a_numba_that_has_a_wheel(machine: str, newest: str) -> None:
    wanted = [one for one in _wanted(sys_platform="darwin", platform_machine=machine) if one.name == "numba"]
    assert max(v for v in ("0.62.1", "0.63.0") if all(v in one.specifier for one in wanted)) == newest


@pytest.mark.parametrize(("platform", "newest"), [("darwin", "5.0.0.93"), ("linux", "5.1.0.95")])
def test_macos_14_gets_an_opencv_that_has_a_wheel(platform: str, newest: str) -> None:
    wanted = [one for one in _wanted(sys_platform=platform) if one.name == "opencv-python-headless"]
    assert max(v for v in ("5.0.0.93", "5.1.0.95") if all(v in one.specifier for one in wanted)) == newest

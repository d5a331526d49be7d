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

from scenivid.errors import is_user_error

ROOT = Path(__file__).resolve().parents[2]
DAY = f"""
stylize {ROOT}/scenivid/training/learn/example.mp4 in.mp4 --style none --duration 0.12
stylize in.mp4 out.mp4 --inference-size 128
stylize in.mp4 frames/ --inference-size 128
stylize frames/000001.png photo.webp --style cel
compare in.mp4 out.mp4 beside.mp4
eval flicker --source in.mp4 --styled out.mp4 --report report/
""".strip().splitlines()
GUARD = r"""
import warnings
warnings.filterwarnings("error", category=DeprecationWarning, module=r"scenivid(\.|$)")
"""
"""Makes our use of anything deprecated an error. A `-W` option can't, because it matches no submodule."""


def _wanted(**platform: str) -> list[Requirement]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    found = [Requirement(entry) for entry in project["dependencies"]]
    return [one for one in found if one.marker is None or one.marker.evaluate(platform)]


def _lowest(requirement: Requirement) -> str:
    """The first release that is allowed, with its corrections: 'numpy>=2,<3' is 'numpy==2.0.*'."""
    (least,) = (part.version for part in requirement.specifier if part.operator == ">=")
    parts = [*least.split("."), "0"][: max(2, least.count(".") + 1)]
    return f"{requirement.name}=={'.'.join(parts)}{'.*' if len(parts) == 2 else ''}"


def _run_guarded(command: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    """Run Python with `GUARD`, which its child processes inherit."""
    (folder / "sitecustomize.py").write_text(GUARD)
    environment = os.environ | {"PYTHONPATH": f"{ROOT}{os.pathsep}{folder}"}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("module", "status"), [("scenivid", 1), ("scenivid.video.open", 1), ("scenivid_plugin", 0), ("numba", 0)]
)
def test_the_guard_covers_our_modules_and_no_others(module: str, status: int, tmp_path: Path) -> None:
    code = f"import warnings; __name__ = {module!r}; warnings.warn('old', DeprecationWarning)"
    done = _run_guarded([sys.executable, "-c", code], tmp_path)
    assert (done.returncode, "DeprecationWarning: old" in done.stderr) == (status, bool(status))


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
        done = _run_guarded([str(python), "-m", "scenivid", *line.split()], tmp_path)
        assert done.returncode == 0, f"{line}: {done.stderr[-1500:]}"


@pytest.mark.parametrize("version", ["18.0.0", "18.1.0"])
def test_a_pyav_that_crashes_on_side_data_is_not_allowed(version: str) -> None:
    assert not any(version in one.specifier for one in _wanted() if one.name == "av")


def test_a_version_conflict_names_its_remedy(tmp_path: Path) -> None:
    (tmp_path / "numba.py").write_text("raise ImportError('Numba needs NumPy 2.5 or less. Got NumPy 2.6.')")
    done = _run_guarded([sys.executable, "-m", "scenivid", *DAY[0].split()], tmp_path)
    assert done.returncode == 1 and "a fault of scenivid" not in done.stderr
    assert "Got NumPy 2.6." in done.stderr and "`pip install .`" in done.stderr


def test_a_wrong_import_within_the_package_is_our_fault() -> None:
    assert not is_user_error(ImportError("cannot import name 'gone'", name="scenivid.video"))


@pytest.mark.parametrize(("machine", "newest"), [("x86_64", "0.62.1"), ("arm64", "0.63.0")])
def test_a_mac_gets_a_numba_that_has_a_wheel(machine: str, newest: str) -> None:
    wanted = [one for one in _wanted(sys_platform="darwin", platform_machine=machine) if one.name == "numba"]
    assert max(v for v in ("0.62.1", "0.63.0") if all(v in one.specifier for one in wanted)) == newest


@pytest.mark.parametrize(("platform", "newest"), [("darwin", "5.0.0.93"), ("linux", "5.1.0.95")])
def test_macos_14_gets_an_opencv_that_has_a_wheel(platform: str, newest: str) -> None:
    wanted = [one for one in _wanted(sys_platform=platform) if one.name == "opencv-python-headless"]
    assert max(v for v in ("5.0.0.93", "5.1.0.95") if all(v in one.specifier for one in wanted)) == newest

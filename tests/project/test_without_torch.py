"""What people do on a CPU works where torch isn't installed; the rest says in one line how to get it."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CLIP = str(ROOT / "scenivid" / "learn" / "example.mp4")
ABSENT = """
import json, sys
from importlib.machinery import PathFinder

class Without(PathFinder):
    @classmethod
    def find_spec(cls, name, path=None, target=None):
        gone = name.split(".")[0] in ("torch", "torchvision", "decord")
        return None if gone else super().find_spec(name, path, target)

sys.meta_path[sys.meta_path.index(PathFinder)] = Without
"""
COMMANDS = f"""
stylize {CLIP} in.mp4 --style none --duration 0.12
stylize in.mp4 out.mp4 --paint 128 --guard on
stylize in.mp4 out.gif --paint 128
stylize out.gif again.webp --paint 128
stylize in.mp4 frames/ --like {ROOT}/docs/pictures/strip.jpg --paint 128
stylize frames/ folder.mp4 --style none
stylize frames/000001.png photo.jpg
stylize frames/000001.png photo-like.png --style none --like photo.jpg
batch frames/ made/ --as pictures --paint 128
compare in.mp4 out.mp4 beside.mp4
bench --quick --style none --repeats 1
styles list
styles info cel
styles sheet photo.jpg sheet.jpg --style cel --width 64
eval flicker --source in.mp4 --styled out.mp4
probe in.mp4
frame in.mp4 --at 0.05 frame.png
stylize in.mp4 like.mp4 --painted photo-like.png
frame in.mp4 --suggest 1 some/
weights list
""".strip().splitlines()
"""One after the other, in one folder."""
NEEDY = """
stylize in.mp4 x.mp4 --device cuda
stylize in.mp4 x.mp4 --engine torch
stylize in.mp4 x.mp4 --flow raft-small
styles export cel cel.onnx
styles learn --pairs photo.jpg photo.jpg --name mine
train lite --dry-run
""".strip().splitlines()


def _run(code: str, folder: Path) -> str:
    done = subprocess.run(
        [sys.executable, "-c", ABSENT + code], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-1000:] + done.stderr[-3000:]
    return done.stdout


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Holds a clip of a few frames, and what the commands have made of it."""
    place = tmp_path_factory.mktemp("without")
    code = f"""
from scenivid.cli import _run
from scenivid.engine.bench import measure
measure.SIZES = ((64, 96),)
for line in {COMMANDS!r}:
    assert _run(line.split(), debug=True) == 0, line
assert "torch" not in sys.modules
"""
    _run(code, place)
    return place


def test_every_command_for_a_cpu_works(folder: Path) -> None:
    made = {"out.mp4", "out.gif", "again.webp", "folder.mp4", "photo.jpg", "photo-like.png", "sheet.jpg"}
    assert made <= {path.name for path in folder.iterdir()}
    assert len(list((folder / "made").glob("*.png"))) == len(list((folder / "frames").glob("*.png"))) == 3


def test_frames_come_to_a_program_as_arrays(folder: Path) -> None:
    code = """
import scenivid
frames = scenivid.frames("in.mp4", scenivid.StylizeSettings(paint=128))
print(json.dumps([list(frame.pixels.shape) for frame in frames]))
"""
    shapes = json.loads(_run(code, folder))
    assert len(shapes) == 3 and shapes[0][2] == 3


def test_the_doctor_finds_nothing_to_mend(folder: Path) -> None:
    code = """
from scenivid import doctor
doctor._packages = lambda thorough: []  # those of this environment, which may need torch
print(json.dumps([f"{one.subject}: {one.text}" for one in doctor.examine() if not one.good]))
"""
    assert json.loads(_run(code, folder)) == []


@pytest.fixture(scope="module")
def refusals(folder: Path) -> dict[str, list[str]]:
    """What each command that needs torch says."""
    code = f"""
import contextlib, io
from scenivid.cli import _run
said = {{}}
for line in {NEEDY!r}:
    with contextlib.redirect_stderr(io.StringIO()) as told:
        assert _run(line.split(), debug=False) == 1, line
    said[line] = told.getvalue().strip().splitlines()
print(json.dumps(said))
"""
    said: dict[str, list[str]] = json.loads(_run(code, folder))
    return said


@pytest.mark.parametrize("command", NEEDY)
def test_what_needs_torch_says_what_brings_it(refusals: dict[str, list[str]], command: str) -> None:
    (line,) = refusals[command]
    assert line.startswith("this needs torch") and 'pip install "scenivid[' in line

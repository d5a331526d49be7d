"""Programs that were written against the release of December 2026 go on working.

They rely on attributes, and on keys of JSON and recipes. test_release_snapshots.py checks names and options.
"""

from __future__ import annotations

import inspect
import json
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest
from small_runs import make_clip

import scenivid
from scenivid.cli import main
from scenivid.training.recipe import load_recipe

KEYS = {
    "probe in.mkv": "width height frames duration codec audio",
    "stylize in.mkv out.mp4 --style none": """frames seconds fps output stages settings notes frames_expected
        frames_lost""",
    "batch shots made --style none": "jobs",
}


ATTRIBUTES = {
    "VideoInfo": """path width height frames rate_hz duration bit_depth chroma codec container color audio
        subtitles alpha""",
    "Report": "frames seconds fps output stages settings notes frames_expected frames_lost",
    "StyledFrame": "pixels pts",
    "Result": "as_json status",
    "VideoWriter": "dtype write",
    "FlickerReport": "frames table",
}
RECIPES = {
    "stylegan": "images=a run.steps=9 run.seed=1 gan.batch=2 gan.ema=0.99 gan.precision=fp32 start=none",
    "lite": "photos=a paintings=a teacher=none batch=2 ema=0.9 precision=fp32 learning_rate=0.001 workers=1",
    "translator": "photos=a pairs=a precision=fp32 run.steps=9",
    "flow": "photos=a start=none batch=2 ema=0.9 updates=4",
}


def run(capsys: pytest.CaptureFixture[str], *words: str) -> str:
    """What a command prints."""
    with pytest.raises(SystemExit) as stopped:
        main(words)
    assert not stopped.value.code
    return capsys.readouterr().out


@pytest.mark.parametrize("name", ATTRIBUTES)
def test_no_attribute_of_a_result_has_gone(name: str) -> None:
    kind = getattr(scenivid, name)
    assert set(ATTRIBUTES[name].split()) <= {*dir(kind), *inspect.signature(kind).parameters}


def test_models_is_still_a_name_of_styles(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(capsys, "models", "list", "--json") == run(capsys, "styles", "list", "--json")


def test_no_key_of_json_has_gone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    (tmp_path / "shots").mkdir()
    make_clip(tmp_path / "in.mkv")
    make_clip(tmp_path / "shots" / "in.mkv")
    for command, keys in KEYS.items():
        values = json.loads(run(capsys, *command.split(), "--json").splitlines()[-1])
        assert set(keys.split()) <= values.keys()
    assert {"source", "output", "status", "message", "frames", "seconds"} <= values["jobs"][0].keys()


def test_the_module_of_frames_stands_beside_the_function() -> None:
    code = (
        "from scenivid.frames import to_float, to_pixels; import scenivid; assert callable(scenivid.frames)"
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


@pytest.mark.parametrize("program", RECIPES)
@pytest.mark.torch
def test_recipes_are_read_by_the_modules_of_their_programs(program: str) -> None:
    """Where the programs of training lay, each with its recipe and what runs it."""
    with pytest.deprecated_call():
        module = import_module(f"scenivid.training.programs.{program}")
    assert callable(module.run)
    load_recipe(module.Recipe, None, RECIPES[program].split())

"""Renamed commands and options work under both names, wherever a name is accepted."""

from __future__ import annotations

import os
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from scenivid import StylizeSettings
from scenivid.cli import main

OPTIONS = [
    *((command, "inference-size", "paint") for command in ("stylize", "batch", "live", "frame", "bench")),
    *((command, "interpolate", "key-frames") for command in ("stylize", "batch", "live")),
    ("compare", "vertical", "upright"),
]
ARGUMENT_COUNTS = {"stylize": 2, "batch": 2, "live": 1, "frame": 1, "bench": 0, "compare": 3, "deflicker": 3}
VALUES = {"paint": 128, "key-frames": 2, "upright": True}


@pytest.fixture(autouse=True)
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in [name for name in os.environ if name.startswith("SCENIVID_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    return tmp_path / "config.toml"


def _run(*arguments: str) -> None:
    with pytest.raises(SystemExit) as stopped:
        main(arguments)
    assert stopped.value.code == 0


def _parse(command: str, *options: str, typed_as: str | None = None) -> dict[str, Any]:
    """Return the parameters that a command would be called with."""
    parameters: dict[str, Any] = {}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            import_module(f"scenivid.cli.commands.{command}").command, "callback", parameters.update
        )
        _run(typed_as or command, *["file"] * ARGUMENT_COUNTS[command], *options)
    return parameters


@pytest.mark.parametrize(("command", "new", "old"), OPTIONS)
def test_both_names_of_an_option_work_everywhere_without_a_warning(
    command: str, new: str, old: str, config: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    parameter, value = old.replace("-", "_"), VALUES[old]
    text = str(value).lower()
    for name in (new, old):
        assert _parse(command, f"--{name}", *([] if value is True else [text]))[parameter] == value
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(f"SCENIVID_{command}_{name}".upper().replace("-", "_"), text)
            assert _parse(command)[parameter] == value
        config.write_text(f"[{command}]\n{name} = {text}\n")
        assert _parse(command)[parameter] == value
        config.unlink()
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(("command", "new", "old"), OPTIONS)
def test_help_shows_the_former_name_second(
    command: str, new: str, old: str, capsys: pytest.CaptureFixture[str]
) -> None:
    _run(command, "--help")
    assert f"--{new}, --{old}" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(("first", "second"), [("inference_size", "paint"), ("paint", "inference_size")])
def test_precedence_does_not_depend_on_the_spelling(
    first: str, second: str, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config.write_text(f"{first} = 100\n[batch]\n{second} = 200\n")
    assert (_parse("stylize")["paint"], _parse("batch")["paint"]) == (100, 200)
    monkeypatch.setenv(f"SCENIVID_{first.upper()}", "300")
    monkeypatch.setenv(f"SCENIVID_BATCH_{second.upper()}", "400")
    assert (_parse("stylize")["paint"], _parse("batch")["paint"]) == (300, 400)


@pytest.mark.parametrize("typed_as", ["deflicker", "steady"])
@pytest.mark.parametrize("name", ["deflicker", "steady"])
def test_steady_is_deflicker(
    typed_as: str,
    name: str,
    config: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    config.write_text(f"max-pixels = 30\n[{name}]\nconsistency = 0.25\n")
    monkeypatch.setenv(f"SCENIVID_{name.upper()}_UNCHECKED", "1")
    parameters = _parse("deflicker", typed_as=typed_as)
    assert (parameters["max_pixels"], parameters["consistency"], parameters["unchecked"]) == (30, 0.25, True)
    assert capsys.readouterr().err == ""


def test_the_list_of_commands_shows_both_names(capsys: pytest.CaptureFixture[str]) -> None:
    _run("--help")
    assert "deflicker, steady" in capsys.readouterr().out


@pytest.mark.parametrize("key", ["inference-size", "inference_size", "paint"])
def test_a_style_file_takes_the_inference_size_under_both_names(key: str, tmp_path: Path) -> None:
    (style := tmp_path / "small.toml").write_text(f'base = "cel"\n{key} = 128\n')
    assert StylizeSettings(style=str(style)).paint == 128

"""Defaults: the command line above the environment above config.toml; one clear line for what is wrong."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import unicodedata
from fractions import Fraction
from pathlib import Path
from typing import Any

import pytest
from systems import IS_WINDOWS, windows_lacks

from scenivid.cli import COMMANDS, main
from scenivid.cli.config import read_defaults
from scenivid.errors import ConfigError
from scenivid.machine import paths
from scenivid.styles.install import models_dir

Options = dict[str, Any]


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in [name for name in os.environ if name.startswith("SCENIVID_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    return tmp_path


@pytest.fixture
def parsed(home: Path, monkeypatch: pytest.MonkeyPatch) -> Options:
    """The parameters that `stylize` and `batch` receive; the commands themselves do not run."""
    from scenivid.cli.commands import batch, stylize

    values: Options = {}
    for module in (stylize, batch):
        monkeypatch.setattr(module.command, "callback", lambda **options: values.update(options))
    return values


def _run(*words: str) -> int:
    with pytest.raises(SystemExit) as stopped:
        main(words)
    code = stopped.value.code
    assert isinstance(code, int)
    return code


def test_the_command_line_is_above_the_environment_above_the_file(
    home: Path, parsed: Options, monkeypatch: pytest.MonkeyPatch
) -> None:
    (home / "config.toml").write_text('style = "file"\nstrength = 0.5\ncrf = 20\npaint = "full"\n')
    monkeypatch.setenv("SCENIVID_STYLE", "environment")
    monkeypatch.setenv("SCENIVID_STRENGTH", "0.25")
    assert _run("stylize", "a.mp4", "b.mp4", "--style", "flag") == 0
    assert (parsed["style"], parsed["strength"], parsed["crf"], parsed["inference_size"]) == (
        "flag",
        0.25,
        20.0,
        "full",
    )
    assert parsed["consistency"] == 0.7  # the default


def test_a_table_applies_to_its_command_and_overrides_top_level_keys(home: Path, parsed: Options) -> None:
    (home / "config.toml").write_text(
        'style = "all"\n[batch]\nstyle = "batch"\nas = "pictures"\noverwrite = true\non-error = "skip"\n'
    )
    _run("stylize", "a.mp4", "b.mp4")
    assert parsed["style"] == "all" and parsed["overwrite"] is False
    _run("batch", "a", "b")
    assert (parsed["style"], parsed["overwrite"], parsed["kind"]) == ("batch", True, "pictures")
    assert parsed["on_error"] == "skip"


def test_a_variable_may_name_its_command(parsed: Options, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SCENIVID_BATCH_STYLE", "one")
    monkeypatch.setenv("SCENIVID_STYLE", "two")
    monkeypatch.setenv("SCENIVID_BATCH_JSON", "1")
    _run("batch", "a", "b")
    assert (parsed["style"], parsed["as_json"]) == ("one", True)
    _run("stylize", "a", "b")
    assert (parsed["style"], parsed["as_json"]) == ("two", False)


def test_options_of_a_command_in_a_group(home: Path, monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    (home / "config.toml").write_text("[eval.flicker]\njson = true\n[weights.list]\njson = true\n")
    assert _run("weights", "list") == 0 and json.loads(capsys.readouterr().out)
    monkeypatch.setenv("SCENIVID_LIST_JSON", "no")
    assert _run("weights", "list") == 0 and not capsys.readouterr().out.startswith(("{", "["))


def test_a_shared_option_can_be_a_top_level_key(home: Path, parsed: Options) -> None:
    (home / "config.toml").write_text(
        'style = "cel"\nstrength = 1\nbatch = 2\ntile = "none"\nfps = 23.976\nquiet = true\n'
        'flow = "raft-small"\nflow_weights = "raft.pth"\n'
    )
    assert _run("stylize", "-", "b.mp4") == 0
    assert (parsed["batch"], parsed["fps"]) == (2, Fraction("23.976"))
    assert parsed["flow_weights"] == Path("raft.pth")


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("stlye = 1", "unknown 'stlye'; did you mean style?"),
        ("start = 5", "unknown 'start'"),
        ("[stylise]\ncrf = 1", "did you mean stylize?"),
        ("[batch]\noverwrit = true", "did you mean batch.overwrite?"),
        ("[eval.flicke]\njson = true", "did you mean eval.flicker?"),
        ("strength = 3", "strength = 3: 3.0 is not in the range"),
        ('overwrite = "yes"', "overwrite = 'yes': expected true or false"),
        ("style = true", "expected one value"),
        ("style = []", "expected one value"),
        ('style = ""', "write none for no style"),
        ('on-error = "panic"', "on-error = 'panic': 'panic' is not one of"),
        ("strength = ", "not valid TOML"),
        ("batch = 4\n[batch]\ncrf = 1", "not valid TOML"),
        ("ui = 5", "unknown 'ui'"),
    ],
)  # fmt: skip
def test_what_is_wrong_in_the_file_is_one_line_that_names_it(
    home: Path, text: str, says: str, capsys: pytest.CaptureFixture[str]
) -> None:
    (home / "config.toml").write_text(text)
    assert _run("probe", "a.mp4") == 1
    error = capsys.readouterr().err
    assert says in error and str(home / "config.toml") in error and error.count("\n") == 1


def test_help_is_there_even_where_the_file_is_broken(home: Path) -> None:
    (home / "config.toml").write_text("nonsense")
    assert _run("stylize", "--help") == 0


def test_a_file_that_can_not_be_read_is_one_line(home: Path) -> None:
    (home / "config.toml").mkdir()
    with pytest.raises(ConfigError, match="can't be read"):
        read_defaults(COMMANDS)


def test_a_bad_variable_is_named(
    parsed: Options, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("SCENIVID_STRENGTH", "7")
    assert _run("stylize", "a", "b") == 2
    assert "SCENIVID_STRENGTH" in capsys.readouterr().err
    assert _run("stylize", "a", "b", "--strength", "1") == _run("stylize", "--help") == 0


def test_a_variable_holds_several_values_of_a_repeatable_option(parsed: Options, monkeypatch) -> None:
    monkeypatch.setenv("SCENIVID_STYLIZE_PAINTED", f"my frames{os.pathsep}b.png")
    monkeypatch.setenv("SCENIVID_STYLIZE_KEEP_FACE", "1%,2% 3%,4%")
    assert _run("stylize", "a", "b") == 0
    assert parsed["painted"] == (Path("my frames"), Path("b.png"))
    assert parsed["keep_face"] == ("1%,2%", "3%,4%")


def test_scenivid_home_overrides_xdg_which_overrides_the_defaults(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SCENIVID_HOME", raising=False)
    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    if sys.platform == "linux":
        assert paths.cache_dir() == tmp_path / ".cache" / "scenivid"
        assert paths.config_file() == tmp_path / ".config" / "scenivid" / "config.toml"
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "c"))
        monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "f"))
        assert paths.cache_dir() == tmp_path / "c" / "scenivid"
        assert paths.config_file() == tmp_path / "f" / "scenivid" / "config.toml"
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "all"))
    assert paths.cache_dir() == tmp_path / "all" == paths.config_file().parent
    assert models_dir() == tmp_path / "all" / "models"


@pytest.mark.parametrize("shell", [pytest.param("bash", marks=windows_lacks("bash")), "zsh", "fish"])
def test_shells_get_a_completion_script(shell: str, home: Path) -> None:
    (home / "config.toml").write_text("nonsense")  # is nobody's business here
    code = "from scenivid.cli import main; main()"
    environment = {**os.environ, "_SCENIVID_COMPLETE": f"{shell}_source"}
    done = subprocess.run(
        [sys.executable, "-c", code], env=environment, capture_output=True, text=True, check=True
    )
    assert "_SCENIVID_COMPLETE" in done.stdout and not done.stderr


def test_a_file_is_found_whatever_the_form_of_its_accents(home: Path, parsed: Options) -> None:
    stored, typed = (home / unicodedata.normalize(form, "é.cube") for form in ("NFD", "NFC"))
    stored.touch()
    (home / "config.toml").write_text(f"lut = {str(typed)!r}\n", encoding="utf-8")
    assert _run("stylize", "a.mp4", "b.mp4") == 0 and parsed["lut"].samefile(stored)
    (home / "config.toml").unlink()
    assert _run("stylize", "a.mp4", "b.mp4", "--lut", str(typed)) == 0 and parsed["lut"].samefile(stored)


@pytest.mark.parametrize("nowhere", [os.devnull, "/proc/1/nobody"])
def test_a_home_that_is_no_folder_holds_no_defaults(nowhere: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SCENIVID_HOME", nowhere)
    assert read_defaults(COMMANDS).values == {}


def test_a_user_without_a_home_gets_one(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def nobody() -> None:
        raise RuntimeError("Could not determine home directory.")

    for name in "SCENIVID_HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", "")
    monkeypatch.setattr(Path, "home", nobody)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("USERPROFILE", "")
    folders = [paths.config_file(), paths.cache_dir()]
    if IS_WINDOWS:  # which knows those folders without a home
        folders = [Path("~").expanduser()]
    assert all(folder.is_relative_to(tmp_path) for folder in folders)


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        (r'lut = "C:\Users\Sam\warm.cube"', "put a path with backslashes in single quotes"),
        (r'lut = "D:\new\test.cube"', 'lut = "D:/new/test.cube"'),
        (r'lut = "looks\night.cube"', r"write lut = 'looks\night.cube'"),
        (r"lut = C:\looks\warm.cube", "put a path with backslashes in single quotes"),
        ("crf = 20\r\nstyle = cel  # flat\r\nink = 1\r\n", "at line 2, column 9"),
        ("style = \u201ccel\u201d", "at line 1, column 9"),
    ],
)
def test_a_typing_mistake_is_located_or_corrected(home, capsys, typed, advice):
    (home / "config.toml").write_bytes(typed.encode())
    assert _run("styles", "list") == 1
    assert advice in " ".join(capsys.readouterr().err.split())


def test_a_tilde_stands_for_the_home_folder(home, parsed, monkeypatch):
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("USERPROFILE", str(home))
    (home / "config.toml").write_text('lut = "~/warm.cube"\nstyle = "~/mine.onnx"')
    assert _run("stylize", "in.mp4", "out.mp4", "--like=~/like.png") == 0
    assert (parsed["lut"], parsed["like"]) == (home / "warm.cube", home / "like.png")
    assert parsed["style"] == str(home / "mine.onnx")


def test_a_file_that_notepad_has_misnamed_is_pointed_out(home, parsed, capsys):
    from scenivid.cli.doctor.installation import _defaults

    (home / "config.toml.txt").write_text('style = "cel"')
    assert _run("stylize", "in.mp4", "out.mp4") == 0
    assert "config.toml.txt is not read" in " ".join(capsys.readouterr().err.split())
    good, text = _defaults()
    assert not good and "config.toml.txt" in text

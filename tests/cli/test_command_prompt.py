"""Windows' Command Prompt has its own quoting, and leaves wildcards to the program."""

import json
import subprocess
import sys

import pytest
from systems import only_windows_has

from scenivid.cli import main
from scenivid.machine.shell import format_command

on_windows = only_windows_has("the Command Prompt")
QUOTED = {
    "C:\\out.mp4": "C:\\out.mp4",
    "it's (a) & ^b.mp4": '"it\'s (a) & ^b.mp4"',
    "my frames\\": '"my frames\\\\"',
    "72%,33%": '"72%,33%"',
    "frames/%04d.png": '"frames/%04d.png"',
    "a %PATH% b.mp4": '"a "%"PATH% b.mp4"',
    '12" & more': '"12"" & more"',
}


def refusal(words, capsys):
    with pytest.raises(SystemExit) as end:
        main(words)
    assert end.value.code
    return capsys.readouterr().err.splitlines()[-1]


@pytest.mark.parametrize("word", QUOTED)
def test_a_word_is_quoted_for_it(word, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        command = format_command([word])
    assert command == f"scenivid {QUOTED[word]}"


@on_windows
def test_a_copied_command_arrives_unchanged(tmp_path):
    (tmp_path / "echo.py").write_text("import json, sys; print(json.dumps(sys.argv[1:]))")
    line = format_command(QUOTED).replace("scenivid", f'"{sys.executable}" echo.py', 1)
    printed = subprocess.check_output(f'cmd /s /c "{line}"', cwd=tmp_path)
    assert json.loads(printed) == list(QUOTED)


@on_windows
@pytest.mark.parametrize(
    "words",
    [
        ["stylize", 'my frames" out.mp4'],
        ["stylize", "in.mp4", 'my frames"'],
        ["batch", 'my frames" my', 'results"'],
        ["ui", "--folder", 'my frames"'],
    ],
)
def test_a_backslash_before_the_closing_quote_is_explained(words, capsys):
    assert 'backslash before the closing quote: write "my frames"' in refusal(words, capsys)


@pytest.mark.parametrize(
    ("pattern", "message"),
    [("i*.mp4", "matches in.mp4: name one video"), ("?n.*", "scenivid batch"), ("*.mov", "no file matches")],
)
def test_a_pattern_for_videos_is_explained(pattern, message, tmp_path, capsys):
    (tmp_path / "in.mp4").touch()
    assert message in refusal(["stylize", str(tmp_path / pattern), str(tmp_path / "out.mp4")], capsys)

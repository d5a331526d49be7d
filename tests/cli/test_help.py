"""The help: options of long commands appear below headings, each once."""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module

import click
import pytest

from scenivid.cli import COMMANDS, main
from scenivid.cli.command import Command

_MANY = 12
"""Options that are still found in one list."""


def _commands(command: click.Command) -> Iterator[Command]:
    if isinstance(command, click.Group):
        for inner in command.commands.values():
            yield from _commands(inner)
    else:
        assert isinstance(command, Command)
        yield command


@pytest.mark.parametrize("name", COMMANDS)
def test_options_of_long_commands_appear_once_below_a_heading(name: str) -> None:
    for command in _commands(import_module(f"scenivid.cli.commands.{name}").command):
        context = click.Context(command, info_name=name)
        shown = [option for option in command.get_params(context) if isinstance(option, click.Option)]
        reported = [option.get_help_record(context) for option in shown if not option.hidden]
        sections = command.sections(context)
        assert sorted(row for _, rows in sections for row in rows) == sorted(row for row in reported if row)
        assert len(reported) <= _MANY or "Options" not in dict(sections)


def _printed(capsys, *words):
    with pytest.raises(SystemExit) as stopped:
        main(words)
    assert not stopped.value.code
    return capsys.readouterr().out


@pytest.mark.parametrize("name", ["stylize", "batch", "deflicker", "live"])
def test_help_is_short_and_help_all_explains_the_rest(name, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    short, full = _printed(capsys, name, "--help"), _printed(capsys, name, "--help-all")
    assert len(short.splitlines()) <= 70
    assert short.index("Example") < short.index("Common options")
    assert "--max-pixels" in short and "--max-pixels INTEGER" not in short
    assert "--max-pixels INTEGER" in full
    assert name not in ("stylize", "batch") or "--quality draft|standard|best" in short.replace("[", "")

"""Write cli.md, the page of all commands and options, from what `--help` says: `python docs/cli.py`."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import click

from scenivid.cli import COMMANDS
from scenivid.cli.command import Command

PAGE = Path(__file__).with_suffix(".md")
_HEAD = """# Command-line reference
<!-- Generated from the commands' help: edit that, then run `python docs/cli.py`. -->
This page lists what `scenivid COMMAND --help-all` prints; `--help` adds examples. Options can also be set in
a [configuration file or the environment](configuration.md). Every command accepts `-h, --help`, `--help-all`,
`-v, --verbose` (print more details) and `--debug` (show the traceback of an error)."""
_EVERYWHERE = {"-h, --help", "--help", "--help-all", "-v, --verbose", "--debug"}
_REFERENCE = "stylize"
"""The command whose options others share."""

Row = tuple[str, str]


def page() -> str:
    """Return the Markdown of the page."""
    commands = {
        name: command
        for first in COMMANDS
        for name, command in _leaves(first, import_module(f"scenivid.cli.commands.{first}").command)
    }
    model = [row for _, rows in _options(_REFERENCE, commands[_REFERENCE]) for row in rows]
    lines = [_HEAD]
    for name, command in commands.items():
        lines += _section(name, command, [] if name == _REFERENCE else model)
    return "\n".join(lines) + "\n"


def _leaves(name: str, command: click.Command) -> Iterator[tuple[str, Command]]:
    """Yield the command, or the subcommands of a group, each with its full name."""
    if isinstance(command, click.Group):
        for word, inner in command.commands.items():
            yield from _leaves(f"{name} {word}", inner)
    elif isinstance(command, Command):
        yield name, command


def _options(name: str, command: Command) -> list[tuple[str, list[Row]]]:
    sections = command.sections(click.Context(command, info_name=name))
    return [(title, [row for row in rows if row[0] not in _EVERYWHERE]) for title, rows in sections]


def _section(name: str, command: Command, model: list[Row]) -> Iterator[str]:
    usage = " ".join(command.collect_usage_pieces(click.Context(command, info_name=name)))
    yield f"\n## {name}\n`scenivid {name} {usage}`\n\n{inspect.cleandoc(command.help or '')}"
    sections = _options(name, command)
    same = [row for _, rows in sections for row in rows if row in model]
    if any(rows for _, rows in sections):
        yield ""
    for title, rows in sections:
        if rows and name == _REFERENCE:
            yield f"- **{title}**"
        indent = "    " if name == _REFERENCE else ""
        for term, text in (row for row in rows if row not in same):  # "[default: 1] [x>0]" would be a link
            yield f"{indent}- `{term}`: {' '.join(text.split()).replace('] [', '; ')}"
    if same:
        yield _shared_options(same, model)


def _shared_options(same: list[Row], model: list[Row]) -> str:
    """Name the options that a command shares with the reference, or the few that it lacks."""
    link = f"[{_REFERENCE}](#{_REFERENCE})"
    others = [row for row in model if row not in same]
    if len(others) < len(same) / 2:
        return f"- All options of {link} except {_names(others)}"
    return f"- As for {link}: {_names(same)}"


def _names(rows: list[Row]) -> str:
    return ", ".join(f"`{term.split()[0].strip(',')}`" for term, _ in rows)


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")

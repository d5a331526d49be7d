"""Resolves a `scenivid stylize` command line without running it, for the previews of the web UI's jobs."""

from __future__ import annotations

from collections.abc import Sequence

import click

from scenivid.cli import COMMANDS
from scenivid.cli.applicability import IGNORED
from scenivid.cli.command import Command
from scenivid.cli.commands.stylize import build_settings, command
from scenivid.cli.config import read_defaults
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError

_NOT_SETTINGS = ("source", "output", "as_json", "workers", "ray", "painted", "propagation")
"""The parameters that the command itself acts on."""
_PARSER = Command(
    command.name,
    params=[one for one in command.params if one.expose_value],  # the others would configure the logging
    callback=lambda **values: build_settings({name: values[name] for name in values.keys() - _NOT_SETTINGS}),
    rules=command.rules,
)


def resolve_settings(arguments: Sequence[str]) -> StylizeSettings:
    """Return the settings of `scenivid stylize ARGUMENTS`, with config.toml and the environment.

    Raises:
        ConfigError: an argument or one of those defaults is invalid.
    """
    defaults = read_defaults(COMMANDS).get("stylize")
    try:
        context = _PARSER.make_context("stylize", list(arguments), default_map=defaults)
    except click.UsageError as exc:
        raise ConfigError(exc.format_message()) from exc
    context.meta[IGNORED] = set(context.params)  # the job notes them
    with context:
        settings: StylizeSettings = _PARSER.invoke(context)
    return settings

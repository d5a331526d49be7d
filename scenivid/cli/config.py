"""Checks config.toml against all commands, so that a mistake in it is reported whichever of them runs."""

from __future__ import annotations

import logging
from collections.abc import Collection
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import click

from scenivid.cli.command import Command
from scenivid.engine.configuration import Configuration
from scenivid.errors import ConfigError
from scenivid.machine.paths import misnamed_config

_log = logging.getLogger(__name__)


def read_defaults(names: Collection[str], path: Path | None = None) -> Configuration:
    """Return the configuration for the commands in `names`, from `path` or else the user's own file.

    Raises:
        ConfigError: the file exists but can't be read, or has an unknown option or an invalid value.
    """
    configuration = Configuration.read(path)
    if not configuration.values:
        if not configuration.path.exists() and (advice := misnamed_config(configuration.path)):
            _log.warning("%s", advice)
        return configuration
    file = replace(configuration, environment={})
    file.check_keys((), [key for key, value in file.values.items() if isinstance(value, dict)], names)
    for name in names:
        _check_table(file, [name], import_module(f"scenivid.cli.commands.{name}").command)
    return configuration


def _check_table(file: Configuration, names: list[str], command: Command | click.Group) -> None:
    if isinstance(command, Command):
        for convert in command.find_defaults(file, names).values():
            convert()
        return
    table = file.table(names)
    file.check_keys(names, table, command.commands)
    for name, subcommand in command.commands.items():
        if not isinstance(table.get(name, {}), dict):
            group = names[0]
            raise ConfigError(
                f"{file.path}: {group} {name} is a command: put its options under [{group}.{name}]"
            )
        assert isinstance(subcommand, Command)
        _check_table(file, [*names, name], subcommand)

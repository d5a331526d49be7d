"""Reads the user's defaults from config.toml; the command line and the environment take precedence.

style = "cel"            # for every command that stylizes
strength = 0.8

[ui]                     # for one command
port = 7000

[eval.flicker]           # for a command of a group
json = true
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

import click

from scenivid.cli.command import option_name
from scenivid.cli.options import SHARED
from scenivid.engine.configuration import read_config, unknown_key
from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home
from scenivid.machine.paths import config_file, misnamed_config
from scenivid.options import EMPTY_STYLE
from scenivid.renamed import rename_keys

_log = logging.getLogger(__name__)


def read_defaults(names: Mapping[str, object], path: Path | None = None) -> dict[str, Any]:
    """Return click's `default_map` for the commands in `names`, from `path` or else the user's own file.

    Raises:
        ConfigError: the file exists but can't be read, or has an unknown option or an invalid value.
    """
    path = path or config_file()
    if (values := read_config(path)) is None:
        if advice := misnamed_config(path):
            _log.warning("%s", advice)
        return {}
    commands = {name: import_module(f"scenivid.cli.commands.{name}").command for name in names}
    top_level = {_dashed(key): value for key, value in values.items() if not isinstance(value, dict)}
    for key in top_level:
        if key not in SHARED:
            raise unknown_key(path, key, [*SHARED, *names])
    tables = {key: value for key, value in values.items() if isinstance(value, dict)}
    for key in tables:
        if key not in names:
            raise unknown_key(path, key, names)
    return {
        name: _command_defaults(path, name, command, top_level, tables.get(name, {}))
        for name, command in commands.items()
    }


def _command_defaults(
    path: Path, name: str, command: click.Command, top_level: Mapping[str, Any], table: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the defaults of one command or group, from the top-level keys and the command's own table."""
    if isinstance(command, click.Group):
        defaults = {}
        for sub, subcommand in command.commands.items():
            subtable = table.get(sub, {})
            if not isinstance(subtable, dict):
                raise ConfigError(f"{path}: {name} {sub} is a command: put its options under [{name}.{sub}]")
            defaults[sub] = _command_defaults(path, f"{name}.{sub}", subcommand, top_level, subtable)
        for key in table.keys() - defaults.keys():
            raise unknown_key(path, f"{name}.{key}", [f"{name}.{sub}" for sub in defaults])
        return defaults
    options = {option_name(option): option for option in command.params if isinstance(option, click.Option)}
    command_values = {_dashed(key): value for key, value in rename_keys(table).items()}
    for key in command_values:
        if key not in options:
            raise unknown_key(path, f"{name}.{key}", [f"{name}.{each}" for each in options])
    # A command may have an unrelated option with the name of a shared one.
    shared = {key: value for key, value in top_level.items() if getattr(options.get(key), "shared", False)}
    return {
        options[key].name or "": _validate(path, options[key], key, value)
        for key, value in (shared | command_values).items()
    }


def _validate(path: Path, option: click.Option, name: str, value: Any) -> Any:
    """Check the TOML value of the key `name`, and convert it to the form of a command-line argument."""
    if option.is_flag:
        if not isinstance(value, bool):
            raise ConfigError(f"{path}: {name} = {value!r}: expected true or false")
        return value
    many = option.multiple or option.nargs != 1
    words = [expand_home(str(word)) for word in (value if isinstance(value, list) else [value])]
    if isinstance(value, bool | dict) or not words or (not many and isinstance(value, list)):
        raise ConfigError(f"{path}: {name} = {value!r}: expected {'a list' if many else 'one value'}")
    if name == "style" and not words[0].strip():
        raise ConfigError(f"{path}: {EMPTY_STYLE}")
    argument: Any = words if many else words[0]
    try:
        option.type_cast_value(click.Context(click.Command(name), resilient_parsing=True), argument)
    except click.UsageError as exc:
        raise ConfigError(f"{path}: {name} = {value!r}: {exc.message}") from exc
    return argument


def _dashed(key: str) -> str:
    return key.replace("_", "-")

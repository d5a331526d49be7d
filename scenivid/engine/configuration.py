"""Looks up the user's defaults in the environment and in config.toml, for every command and the web UI.

style = "cel"            # for every command that stylizes

[eval.flicker]           # for one command
json = true
"""

from __future__ import annotations

import difflib
import os
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

from scenivid.engine.applicability import FILE_RULES, STYLE_RULES, Arguments
from scenivid.engine.command_options import COMMAND_OPTIONS, CommandOption
from scenivid.engine.keywords import convert_time
from scenivid.engine.shots.entries import errors_at
from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home, resolve_unicode_form
from scenivid.machine.paths import config_file
from scenivid.machine.toml import read_toml
from scenivid.options import EMPTY_STYLE, SettingsFields
from scenivid.renamed import RENAMED_COMMANDS, rename_keys, without_removed_keys
from scenivid.styles.onnx.options import OnnxOptions

_ONNX_FIELDS = {f"onnx_{name}": name for name in ("layout", "output_range", "channels", "tensorrt")}
_ONNX_FIELDS["onnx_range"] = "value_range"
_SETTINGS = COMMAND_OPTIONS.keys() & {*_ONNX_FIELDS, *(item.name for item in fields(SettingsFields))}
_KEYS = {name.replace("_", "-"): option for name, option in COMMAND_OPTIONS.items()}
_FLAG_WORDS = dict.fromkeys(("1", "true", "t", "yes", "y", "on"), True)
_FLAG_WORDS |= dict.fromkeys(("0", "false", "f", "no", "n", "off"), False)


@dataclass(frozen=True)
class Default:
    """The value that the user has configured for an option."""

    key: str
    option: CommandOption
    value: Any
    origin: str
    """The variable or the file."""

    def as_argument(self) -> Any:
        """The value as on a command line: a flag, a text or a list of texts. Raises `ConfigError`."""
        value, repeats = self.value, self.option.repeats
        if self.option.kind == "flag":
            if not isinstance(value, bool):
                raise self.error("expected true or false")
            return value
        texts = [expand_home(str(item)) for item in (value if isinstance(value, list) else [value])]
        if isinstance(value, bool | dict) or not texts or (isinstance(value, list) and not repeats):
            raise self.error("expected a list" if repeats else "expected one value")
        if self.key == "style" and not texts[0].strip():
            raise ConfigError(f"{self.origin}: {EMPTY_STYLE}")
        return texts if repeats else texts[0]

    def error(self, reason: str) -> ConfigError:
        return ConfigError(f"{self.origin}: {self.key} = {self.value!r}: {reason}")


@dataclass(frozen=True)
class Configuration:
    """The environment, above the contents of config.toml."""

    path: Path = field(default_factory=config_file)
    values: Mapping[str, Any] = field(default_factory=dict)
    """The file's keys and tables, with today's names and with dashes."""
    environment: Mapping[str, str] = field(default_factory=os.environ.copy)

    @classmethod
    def read(cls, path: Path | None = None) -> Configuration:
        """Read `path` or else the user's own file, which may be missing.

        Raises:
            ConfigError: it can't be read, or has an unknown top-level key.
        """
        path = path or config_file()
        configuration = cls(path, _read_tables(path))
        top_level = [key for key, value in configuration.values.items() if not isinstance(value, dict)]
        configuration.check_keys((), top_level, [key for key in _KEYS if _KEYS[key].is_shared])
        return configuration

    def look_up(self, command: Sequence[str], options: Mapping[str, CommandOption]) -> dict[str, Default]:
        """Find the defaults of a command such as ("eval", "flicker"), whose `options` are given by key.

        Precedence: SCENIVID_FLICKER_KEY, SCENIVID_KEY, the command's table, the top level.

        Raises:
            ConfigError: the command's table has an unknown key.
        """
        table = self.table(command)
        self.check_keys(command, table, options)
        top_level = {key: value for key, value in self.values.items() if not isinstance(value, dict)}
        defaults = {}
        for key, option in options.items():
            names = [f"{command[-1]}_{key}", key] if option.is_shared else [f"{command[-1]}_{key}"]
            variables = (f"SCENIVID_{name}".upper().replace("-", "_") for name in names)
            if variable := next(filter(self.environment.get, variables), None):
                value = _read_variable(option, self.environment[variable])
                defaults[key] = Default(key, option, value, variable)
            elif key in table or (option.is_shared and key in top_level):
                defaults[key] = Default(key, option, table.get(key, top_level.get(key)), str(self.path))
        return defaults

    def table(self, command: Sequence[str]) -> Mapping[str, Any]:
        """The table of a command or a group; empty if there is none."""
        table = self.values
        for name in command:
            table = table[name] if isinstance(table.get(name), dict) else {}
        return table

    def check_keys(self, command: Sequence[str], keys: Collection[str], known: Collection[str]) -> None:
        """Raise `ConfigError` for an unknown key in the table of `command`, and suggest a known one."""
        prefix = "".join(f"{name}." for name in command)
        for key in keys:
            if key not in known:
                matches = difflib.get_close_matches(key, list(known), n=1)
                valid = ", ".join(prefix + name for name in sorted(known))
                hint = f"did you mean {prefix}{matches[0]}?" if matches else f"valid keys: {valid}"
                raise ConfigError(f"{self.path}: unknown {prefix + key!r}; {hint}")


def read_configured(names: Collection[str]) -> dict[str, Any]:
    """The configured values of some `COMMAND_OPTIONS`; `ConfigError` names the origin of an invalid one."""
    defaults = Configuration.read().look_up(["stylize"], _KEYS)
    by_name = {key.replace("-", "_"): default for key, default in defaults.items()}
    return {name: _parse(default) for name, default in by_name.items() if name in names}


def add_configured(options: Mapping[str, Any], source: Path, output: Path) -> dict[str, Any]:
    """Add the configured settings that apply to a run with these files."""
    configured = read_configured(_SETTINGS - options.keys())
    given = {**configured, **options}
    defaults = {name: COMMAND_OPTIONS[name].default for name in _SETTINGS}
    arguments = Arguments(defaults | given | {"source": source, "output": output}, given)
    unset = {name: defaults[name] for name in configured}
    ignored = arguments.reset_inapplicable(FILE_RULES, unset)
    ignored |= arguments.reset_inapplicable(STYLE_RULES, unset)
    return group_onnx_options(given | ignored)


def group_onnx_options(values: Mapping[str, Any]) -> dict[str, Any]:
    """Replace the values of the `--onnx-*` options by the setting `onnx`."""
    onnx = {field: values[name] for name, field in _ONNX_FIELDS.items() if values.get(name) is not None}
    return {name: values[name] for name in values.keys() - _ONNX_FIELDS} | {"onnx": OnnxOptions(**onnx)}


def _read_tables(path: Path) -> dict[str, Any]:
    try:
        values = _respell(read_toml(path))
    except OSError as exc:
        if not os.path.lexists(path):  # also if the folder is inaccessible: HOME=/root, HOME=/dev/null
            return {}
        raise ConfigError(f"{path} can't be read: {exc.strerror or exc}") from exc
    for former, current in RENAMED_COMMANDS.items():  # a current table overrides its former one
        if isinstance(values.get(former), dict) and isinstance(values.get(current, {}), dict):
            values[current] = values.pop(former) | values.get(current, {})
    if isinstance(values.get("stylize"), dict):
        values["stylize"] = without_removed_keys(values["stylize"])
    return values


def _respell(table: Mapping[str, Any]) -> dict[str, Any]:
    return {
        key.replace("_", "-"): _respell(value) if isinstance(value, dict) else value
        for key, value in rename_keys(table).items()
    }


def _read_variable(option: CommandOption, text: str) -> object:
    if option.kind == "flag":
        return _FLAG_WORDS.get(text.strip().lower(), text)
    if option.repeats:
        return text.split(os.pathsep if option.kind == "path" else None)
    return text


def _parse(default: Default) -> Any:
    argument, key, option = default.as_argument(), default.key, default.option
    with errors_at(default.origin):
        if option.kind in ("file", "path"):
            return resolve_unicode_form(Path(argument))
        if option.kind == "time":
            return convert_time(key, argument)
        with suppress(ValueError):  # else it must be one of the option's words
            argument = float(argument) if option.is_numeric else argument
        return option.check(key, argument)

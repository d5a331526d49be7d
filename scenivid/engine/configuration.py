"""Reads the user's defaults from config.toml and the environment, for the settings of a run."""

from __future__ import annotations

import difflib
import os
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from scenivid.engine.applicability import FILE_RULES, STYLE_RULES, Arguments
from scenivid.engine.keywords import check_toml_flag, convert_time
from scenivid.engine.shots.entries import errors_at
from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home, resolve_unicode_form
from scenivid.machine.paths import config_file
from scenivid.machine.toml import read_toml
from scenivid.options import OPTIONS, SettingsFields
from scenivid.renamed import RENAMED_COMMANDS, rename_keys, without_removed_keys
from scenivid.styles.onnx.options import OnnxOptions

SINGLE_VIDEO = ("start", "duration", "end", "stream", "keep_face", "shots", "update")
"""The settings that `batch` doesn't share with `stylize`, so that no top-level key sets them."""
_ONNX_FIELDS = {f"onnx_{name}": name for name in ("layout", "output_range", "channels", "tensorrt")}
_ONNX_FIELDS["onnx_range"] = "value_range"
_KINDS = {name: option.kind for name, option in OPTIONS.items()} | dict.fromkeys(_ONNX_FIELDS, "text")
_KINDS |= dict.fromkeys(("character", "keep_face"), "list") | {"shots": "file"}
_KINDS |= dict.fromkeys(("serial", "update", "onnx_tensorrt"), "flag")
_COMMAND_KEYS = {"painted", "propagation", "workers", "ray"}
_COMMAND_KEYS |= {"json", "progress", "quiet", "verbose", "debug", "log_file"}
STYLIZE_KEYS = {name.replace("_", "-") for name in _KINDS.keys() | _COMMAND_KEYS}
"""The options of `scenivid stylize`: the settings, and those on which the command itself acts."""
_FLAG_WORDS = dict.fromkeys(("1", "true", "t", "yes", "y", "on"), True)
_FLAG_WORDS |= dict.fromkeys(("0", "false", "f", "no", "n", "off"), False)


def read_config(path: Path) -> dict[str, Any] | None:
    """Return the file's keys and tables with today's names; None if it is missing, or `ConfigError`."""
    try:
        values = rename_keys(read_toml(path))
    except OSError as exc:
        if not os.path.lexists(path):  # also if the folder is inaccessible: HOME=/root, HOME=/dev/null
            return None
        raise ConfigError(f"{path} can't be read: {exc.strerror or exc}") from exc
    for former, current in RENAMED_COMMANDS.items():  # a current table overrides its former one
        if isinstance(values.get(former), dict) and isinstance(values.get(current, {}), dict):
            values[current] = values.pop(former) | values.get(current, {})
    if isinstance(values.get("stylize"), dict):
        values["stylize"] = without_removed_keys(values["stylize"])
    return values


def unknown_key(path: Path, key: str, known: Collection[str]) -> ConfigError:
    """The error for a key of config.toml, which suggests a known one."""
    matches = difflib.get_close_matches(key, list(known), n=1)
    hint = f"did you mean {matches[0]}?" if matches else f"valid keys: {', '.join(sorted(known))}"
    return ConfigError(f"{path}: unknown {key!r}; {hint}")


def environment_names(command: str, option: str, is_shared: bool) -> list[str]:
    """Return the variables that set an option, by precedence: SCENIVID_BATCH_STYLE, then SCENIVID_STYLE."""
    prefixes = [f"SCENIVID_{command}", "SCENIVID"] if is_shared else [f"SCENIVID_{command}"]
    return [f"{prefix}_{option}".upper().replace("-", "_") for prefix in prefixes]


def add_configured(options: Mapping[str, Any], source: Path, output: Path) -> dict[str, Any]:
    """Add the defaults for `stylize` that apply; `ConfigError` names the origin of an invalid one."""
    path = config_file()
    top_level = read_config(path) or {}
    table = top_level.get("stylize")
    keys = [*top_level.items(), *rename_keys(table if isinstance(table, dict) else {}).items()]
    stored = {key.replace("-", "_"): value for key, value in keys if not isinstance(value, dict)}
    if unknown := {name.replace("_", "-") for name in stored} - STYLIZE_KEYS:
        raise unknown_key(path, min(unknown), STYLIZE_KEYS)
    configured = {}
    for name in _KINDS.keys() - options.keys():
        variables = environment_names("stylize", name, name not in SINGLE_VIDEO)
        variable = next(filter(os.environ.get, variables), None)
        if variable or name in stored:
            with errors_at(variable or str(path)):
                configured[name] = _parse(name, os.environ[variable] if variable else stored[name])
    given = {**configured, **options}
    defaults = {name: getattr(SettingsFields, name, None) for name in _KINDS}
    arguments = Arguments(defaults | given | {"source": source, "output": output}, given)
    unset = {name: defaults[name] for name in configured}
    ignored = arguments.reset_inapplicable(FILE_RULES, unset)
    ignored |= arguments.reset_inapplicable(STYLE_RULES, unset)
    return group_onnx_options(given | ignored)


def group_onnx_options(values: Mapping[str, Any]) -> dict[str, Any]:
    """Replace the values of the `--onnx-*` options by the setting `onnx`."""
    onnx = {field: values[name] for name, field in _ONNX_FIELDS.items() if values.get(name) is not None}
    return {name: values[name] for name in values.keys() - _ONNX_FIELDS} | {"onnx": OnnxOptions(**onnx)}


def _parse(name: str, value: object) -> Any:
    """Convert the text of a variable, or a value of config.toml."""
    kind, text = _KINDS[name], expand_home(str(value))
    match kind:
        case "flag":
            return check_toml_flag(name, _FLAG_WORDS.get(text.strip().lower(), value))
        case "list":
            return value if isinstance(value, list) else text.split()
        case "file" | "path":
            return resolve_unicode_form(Path(text))
        case "time":
            return convert_time(name, text)
        case "number" | "integer":
            with suppress(ValueError):  # else it must be one of the option's words
                return OPTIONS[name].check(name, float(text))
    return OPTIONS[name].check(name, text) if name in OPTIONS else text

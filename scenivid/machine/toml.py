"""Reads and writes TOML files."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.text import read_text

_ESCAPED = str.maketrans({"\b": r"\b", "\t": r"\t", "\n": r"\n", "\f": r"\f", "\r": r"\r"})
_WINDOWS_PATH = re.compile(r"[A-Za-z]:|\.{1,2}[\b\t\n\f\r]|\\|.*\.\w{2,12}\Z", re.DOTALL)
"""Matches a string that begins like a path or ends with a file suffix."""


def read_toml(path: Path) -> dict[str, Any]:
    """Parse a TOML file.

    Raises:
        ConfigError: it isn't UTF-8 or TOML, or the backslashes of a path were read as escapes.
        OSError: it can't be read.
    """
    text = read_text(path)
    try:
        values = tomllib.loads(text)
    except (ValueError, RecursionError) as exc:  # also a huge number, or endless brackets
        advice = "; put a path with backslashes in single quotes" if "\\" in text else ""
        raise ConfigError(f"{path} is not valid TOML: {exc}{advice}") from exc
    for key, value in _strings(values):
        typed = value.translate(_ESCAPED)
        if typed != value and not value.endswith("\n") and _WINDOWS_PATH.match(value):
            raise ConfigError(f"{path}: {_path_advice(key, typed)}")
    return values


def format_toml(values: Mapping[str, Any]) -> str:
    """Write a TOML document. TOML has no None, so that becomes the word none, as in recipes."""
    import tomli_w  # not needed to start the command line

    return tomli_w.dumps(_spell_none(values))


def _spell_none(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _spell_none(item) for key, item in value.items()}
    return "none" if value is None else value


def _path_advice(key: str, typed: str) -> str:
    slashes = typed.replace("\\", "/")
    return f"a backslash in double quotes starts an escape: write {key} = '{typed}' or {key} = \"{slashes}\""


def _strings(values: dict[str, Any]) -> Iterator[tuple[str, str]]:
    for key, value in values.items():
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, dict):
                yield from _strings(item)
            elif isinstance(item, str):
                yield key, item

"""Reads TOML files, with advice for the usual mistakes of their authors, and writes them."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.text import read_text

_ASSIGNMENT = re.compile(r"\s*([\w.-]+)\s*([=:])\s*(.*?)\s*(?:\s#.*)?")
_QUOTES = "\"'“”„‘’‚«»`´"
_ODD_SPACES = re.compile("[\u00a0\u2000-\u200b\u202f\u3000]")
_ESCAPED = str.maketrans({"\b": r"\b", "\t": r"\t", "\n": r"\n", "\f": r"\f", "\r": r"\r"})
_WINDOWS_PATH = re.compile(r"[A-Za-z]:|\.{1,2}[\b\t\n\f\r]|\\|.*\.\w{2,12}\Z", re.DOTALL)
"""Matches a string that begins like a path or ends with a file suffix."""


def read_toml(path: Path) -> dict[str, Any]:
    """Parse a TOML file.

    Raises:
        ConfigError: it isn't UTF-8 or TOML, or the backslashes of a path were read as escapes; the message
            says what to write instead.
        OSError: it can't be read.
    """
    text = read_text(path)
    try:
        values = tomllib.loads(text)
    except tomllib.TOMLDecodeError as exc:
        match = re.search(r"at line (\d+)", str(exc))
        lines = text.rstrip("\r\n").split("\n")
        advice = _advice(lines[min(int(match[1]), len(lines)) - 1 if match else -1])
        raise ConfigError(f"{path} is not valid TOML: {exc}{f'; {advice}' if advice else ''}") from exc
    except (ValueError, RecursionError) as exc:  # a huge number, or endless brackets
        raise ConfigError(f"{path} is not valid TOML: {exc}") from exc
    for key, value in _strings(values):
        typed = value.translate(_ESCAPED)
        if typed != value and not value.endswith("\n") and _WINDOWS_PATH.match(value):
            raise ConfigError(f"{path}: {_path_advice(key, typed)}")
    return values


def format_toml(values: Mapping[str, Any], inline: str | None = None) -> str:
    """Write a TOML document. The tables inside the one that `inline` names take one line each."""

    def lines(table: Mapping[str, Any], name: str) -> Iterator[str]:
        tables = {key: value for key, value in table.items() if isinstance(value, dict) and name != inline}
        if name and (len(tables) < len(table) or not table):
            yield f"\n[{name}]"
        yield from (f"{key} = {toml_value(value)}" for key, value in table.items() if key not in tables)
        for key, value in tables.items():
            yield from lines(value, f"{name}.{key}".lstrip("."))

    return "\n".join(lines(values, "")).strip() + "\n"


def toml_value(value: object) -> str:
    """Write one value. TOML has no None, so that becomes the word none, as in recipes."""
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {toml_value(item)}" for key, item in value.items()) + " }"
    # JSON's numbers, strings and arrays are valid TOML.
    return json.dumps("none" if value is None else value, ensure_ascii=False)


def _advice(line: str) -> str:
    """How to correct a line that isn't TOML; empty where that isn't known."""
    plain = _ODD_SPACES.sub(" ", line)
    match = _ASSIGNMENT.fullmatch(plain)
    if match is None:
        return ""
    key, sign, value = match.groups()
    unquoted = value.strip(_QUOTES)
    if "\\" in unquoted:
        return _path_advice(key, unquoted)
    if unquoted.lower() in ("true", "false", "yes", "no") and unquoted == value:
        corrected = str(unquoted.lower() in ("true", "yes")).lower()
    elif re.fullmatch(r"\d*[.,]?\d+", value):
        corrected = re.sub(r"^\.", "0.", value.replace(",", "."))
    elif unquoted and unquoted[0] not in "[{":
        corrected = f'"{unquoted}"'
    else:
        return ""
    if plain != line:
        return f"the line has a no-break space: type it again as {key} = {corrected}"
    quotes = " with straight quotes" if corrected[0] == '"' and value[0] not in "\"'" else ""
    return f"write {key} = {corrected}{quotes}" if (sign, value) != ("=", corrected) else ""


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

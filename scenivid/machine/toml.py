"""TOML files that people type, with advice for the usual mistakes."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.text import read_text

_ASSIGNMENT = re.compile(r"\s*([\w.-]+)\s*([=:])\s*(.*?)\s*(?:\s#.*)?")
_QUOTES = "\"'“”„‘’‚«»`´"
_ODD_SPACES = re.compile("[\u00a0\u2000-\u200b\u202f\u3000]")
_ESCAPED = str.maketrans({"\b": r"\b", "\t": r"\t", "\n": r"\n", "\f": r"\f", "\r": r"\r"})
_WINDOWS_PATH = re.compile(r"[A-Za-z]:|\.{1,2}[\b\t\n\f\r]|\\|.*\.\w{2,12}\Z", re.DOTALL)
"""Begins like a path or ends with a suffix."""


def read_toml(path: Path) -> dict[str, Any]:
    """The values in a file.

    Raises:
        ConfigError: it isn't UTF-8 or TOML, or the backslashes of a path were read as escapes; the message
            says what to write instead.
        OSError: it can't be read.
    """
    text = read_text(path)
    try:
        values = tomllib.loads(text)
    except tomllib.TOMLDecodeError as exc:
        found = re.search(r"at line (\d+)", str(exc))
        lines = text.rstrip("\r\n").split("\n")
        advice = _advice(lines[min(int(found[1]), len(lines)) - 1 if found else -1])
        raise ConfigError(f"{path} is not valid TOML: {exc}{f'; {advice}' if advice else ''}") from exc
    except (ValueError, RecursionError) as exc:  # a huge number, or endless brackets
        raise ConfigError(f"{path} is not valid TOML: {exc}") from exc
    for key, value in _strings(values):
        typed = value.translate(_ESCAPED)
        if typed != value and not value.endswith("\n") and _WINDOWS_PATH.match(value):
            raise ConfigError(f"{path}: {_path_advice(key, typed)}")
    return values


def _advice(line: str) -> str:
    """How to correct a line that isn't TOML; empty where that isn't known."""
    plain = _ODD_SPACES.sub(" ", line)
    found = _ASSIGNMENT.fullmatch(plain)
    if found is None:
        return ""
    key, sign, value = found.groups()
    bare = value.strip(_QUOTES)
    if "\\" in bare:
        return _path_advice(key, bare)
    if bare.lower() in ("true", "false", "yes", "no") and bare == value:
        right = str(bare.lower() in ("true", "yes")).lower()
    elif re.fullmatch(r"\d*[.,]?\d+", value):
        right = re.sub(r"^\.", "0.", value.replace(",", "."))
    elif bare and bare[0] not in "[{":
        right = f'"{bare}"'
    else:
        return ""
    if plain != line:
        return f"the line has a no-break space: type it again as {key} = {right}"
    quotes = " with straight quotes" if right[0] == '"' and value[0] not in "\"'" else ""
    return f"write {key} = {right}{quotes}" if (sign, value) != ("=", right) else ""


def _path_advice(key: str, typed: str) -> str:
    slashes = typed.replace("\\", "/")
    return f"a backslash in double quotes starts an escape: write {key} = '{typed}' or {key} = \"{slashes}\""


def _strings(values: dict[str, Any]) -> Iterator[tuple[str, str]]:
    for key, value in values.items():
        for one in value if isinstance(value, list) else [value]:
            if isinstance(one, dict):
                yield from _strings(one)
            elif isinstance(one, str):
                yield key, one

"""Command-line options as keywords of the Python API: their names, values and spelling in errors."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from fractions import Fraction
from typing import Any

from scenivid.errors import ConfigError, ScenividError
from scenivid.machine.arguments import is_number
from scenivid.machine.times import FORMS, check_span, parse_time
from scenivid.options import OPTIONS

_OTHER_KEYWORDS = {
    "character": "character",
    "keep_face": "keep_face",
    "object": "object",
    "onnx_*": "onnx",
    "onnx_tensorrt": "onnx.tensorrt",
    "painted_fps": "painted_fps",
    "quick": "quick=True",
    "shots": "shots",
    "unchecked": "unchecked=True",
    "update": "update=True",
}
"""The flags that errors mention besides `OPTIONS`, and their spelling in Python."""
_FLAG = re.compile(
    r"""
    `[^`]*`                                             # a quoted command keeps its flags
    | (?<![^\s(]) --(?P<name>[a-z*-]++) (?![./\\]?\w)   # a flag, but no part of a path
      (?:\ (?P<value>\w+(?:[.-]\w+)*))?
    """,
    re.VERBOSE,
)


def check_keywords(names: Iterable[str], known: Sequence[str], owner: str) -> None:
    """Raise `TypeError` for a name that isn't among the `known` fields of the class `owner`."""
    for name in names:
        if name not in known:
            similar = get_close_matches(name, known, n=1, cutoff=0.75)
            advice = f"did you mean {similar[0]}?" if similar else f"use the fields of {owner}"
            raise TypeError(f"unknown setting {name!r}; {advice}")


def convert_times(settings: Any) -> None:
    """Parse and check the `start`, `duration` and `end` of a frozen dataclass, raising `ConfigError`."""
    for name in "start", "duration", "end":
        if (value := getattr(settings, name)) is not None:
            object.__setattr__(settings, name, convert_time(name, value))
    check_span(settings.duration, settings.end)


def check_toml_value(name: str, value: Any) -> Any:
    """Validate an option in a TOML file, with specific messages for values that are wrongly quoted."""
    key = name.replace("_", "-")
    if OPTIONS[name].kind == "flag":
        check_toml_flag(key, value)
    if isinstance(value, str) and OPTIONS[name].is_numeric and value.replace(".", "", 1).isdecimal():
        raise ConfigError(f"write {key} = {value} without quotes")
    return OPTIONS[name].check(key, value)


def check_toml_flag(key: str, value: object) -> bool:
    if not isinstance(value, bool):
        raise ConfigError(f"{key} must be true or false, without quotes, got {value!r}")
    return value


def convert_time(name: str, value: object) -> Any:
    """Parse and check the value of the keyword `name`, raising `ConfigError`."""
    time = parse_time(value) if isinstance(value, str) else value
    if time is None:
        raise ConfigError(f"{name} must be {FORMS}, got {value!r}")
    return OPTIONS["start"].check(name, time)


def convert_rates(settings: Any) -> None:
    """Convert the frame rates of a frozen dataclass from text or numbers, raising `ConfigError`."""
    for name in "fps", "painted_fps":
        if isinstance(value := getattr(settings, name), str) or is_number(value):
            try:
                object.__setattr__(settings, name, Fraction(str(value)))  # 29.97 is no binary fraction
            except (ValueError, ZeroDivisionError) as exc:
                raise ConfigError(f'{name} must be a rate such as 25 or "30000/1001", got {value!r}') from exc


@contextmanager
def keywords_in_errors() -> Iterator[None]:
    """Respell the flags in a `ScenividError`: `--on-error skip` becomes `on_error="skip"`."""
    try:
        yield
    except ScenividError as error:
        error.args = (_FLAG.sub(_spell_keyword, str(error)),)
        raise


def _spell_keyword(match: re.Match[str]) -> str:
    name = (match["name"] or "").replace("-", "_")
    value = match["value"] or ""
    if name in _OTHER_KEYWORDS:
        return f"{_OTHER_KEYWORDS[name]} {value}".rstrip()
    if (option := OPTIONS.get(name)) is None:
        return match[0]
    if value in option.choices:
        return f'{name}="{value}"'
    if option.is_numeric and value[:1].isdigit():
        return f"{name}={value}"
    keyword = f"{name}=True" if option.kind == "flag" else name
    return f"{keyword} {value}".rstrip()

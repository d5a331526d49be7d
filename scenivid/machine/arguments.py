"""Refuses arguments of the Python API that would be misread silently, as the text "False" is true.

Any other value is left to the code that uses it, so that duck typing works.
"""

from __future__ import annotations

import reprlib
from dataclasses import fields
from numbers import Real
from pathlib import Path
from typing import Any

from scenivid.errors import ArgumentTypeError


def check_flags(**flags: object) -> None:
    """Raise `ArgumentTypeError` unless each value is a bool, 0, 1 or None. NumPy scalars count too."""
    for name, value in flags.items():
        if value not in (None, 0, 1):
            raise ArgumentTypeError(f"{name} must be a bool, got {describe_value(value)}")


def convert_flag_fields(settings: object, owner: type[Any]) -> None:
    """Check the flags that the frozen dataclass `owner` declares, and store them as bools, as JSON needs."""
    flags = {one.name: getattr(settings, one.name) for one in fields(owner) if isinstance(one.default, bool)}
    check_flags(**flags)
    for name, value in flags.items():
        object.__setattr__(settings, name, bool(value))


def convert_path_fields(settings: object, owner: type[Any]) -> None:
    """Convert the fields that the frozen dataclass `owner` declares as `Path`, unless they are empty."""
    for item in fields(owner):
        if item.type in ("Path", "Path | None") and (path := getattr(settings, item.name)):
            object.__setattr__(settings, item.name, Path(path))


def check_collection(name: str, value: object) -> None:
    """Raise `ArgumentTypeError` for a single text, whose letters would be read as the items."""
    if isinstance(value, str):
        raise ArgumentTypeError(f"{name} must be a list, got {describe_value(value)}")


def describe_value(value: object) -> str:
    """A value and its type, for an error message."""
    return "None" if value is None else f"{reprlib.repr(value)} of type {type(value).__name__}"


def is_number(value: object) -> bool:
    """Whether a value is a real number, and not a bool."""
    return isinstance(value, Real) and not isinstance(value, bool)

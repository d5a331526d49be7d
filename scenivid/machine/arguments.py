"""Checks the arguments of the Python API against their annotations.

A value of another type is often accepted silently: the text "False" is true. Related types are valid, such as
a NumPy scalar, 0 or 1 for a bool, an int for a float, and a str for a Path. Ranges are checked elsewhere.
"""

from __future__ import annotations

import ast
import reprlib
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, fields, is_dataclass
from functools import cache, wraps
from inspect import signature
from math import isinf
from numbers import Real
from os import PathLike
from typing import Any, ParamSpec, TypeVar, get_origin

from scenivid.errors import ArgumentTypeError

P = ParamSpec("P")
T = TypeVar("T")


def check_arguments(function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function so that it calls `check_type` for each of its arguments."""
    names = list(signature(function).parameters)

    @wraps(function)
    def checked(*args: P.args, **kwargs: P.kwargs) -> T:
        for name, value in (*zip(names, args, strict=False), *kwargs.items()):
            check_type(name, value, function.__annotations__.get(name, "Any"), function.__module__)
        return function(*args, **kwargs)

    return checked


def check_fields(settings: object, owner: type[Any], **annotations: str) -> None:
    """Call `check_type` for the fields that the dataclass `owner` declares. `annotations` replace theirs."""
    for item in fields(owner):
        annotation = annotations.get(item.name, str(item.type))
        check_type(item.name, getattr(settings, item.name), annotation, owner.__module__)


def check_type(name: str, value: Any, annotation: str, module: str = __name__) -> None:
    """Raise `ArgumentTypeError` unless the value fits an annotation of `module`, or that is unknown."""
    kinds = _parse_union(annotation, module)
    plain = value.item() if getattr(value, "ndim", None) == 0 else value
    if kinds and not any(kind.accepts(plain) for kind in kinds):
        expected = " or ".join(dict.fromkeys(kind.noun for kind in kinds))
        advice = '; name a style as style="anime"' if "StylizeSettings" in annotation else ""
        raise ArgumentTypeError(f"{name} must be {expected}, got {describe_value(value)}{advice}")


def describe_value(value: object) -> str:
    """A value and its type, for an error message."""
    return "None" if value is None else f"{reprlib.repr(value)} of type {type(value).__name__}"


def is_number(value: object) -> bool:
    """Whether a value is a real number, and not a bool."""
    return isinstance(value, Real) and not isinstance(value, bool)


@dataclass(frozen=True)
class _Kind:
    noun: str
    accepts: Callable[[Any], bool]


_TEXT = _Kind("a str", lambda value: isinstance(value, str | PathLike))
_NUMBER = _Kind("a number", is_number)
_COLLECTION = _Kind(
    "a list", lambda value: isinstance(value, Iterable) and not isinstance(value, str | Mapping)
)
_FUNCTION = _Kind("a function", callable)
_KINDS = {
    "None": _Kind(
        "None", lambda value: value is None or value is False or (type(value) is dict and not value)
    ),
    "bool": _Kind("a bool", lambda value: value is None or (isinstance(value, Real) and value in (0, 1))),
    "int": _Kind("an int", lambda value: is_number(value) and (isinf(value) or value % 1 == 0)),
    "float": _NUMBER,
    "Fraction": _NUMBER,
    "str": _TEXT,
    "Literal": _TEXT,
    "Path": _Kind("a path", _TEXT.accepts),
    "list": _COLLECTION,
    "tuple": _COLLECTION,
    "Sequence": _COLLECTION,
    "Iterable": _COLLECTION,
    "Callable": _FUNCTION,
    "Stylizer": _Kind(
        "a Stylizer instance", lambda value: hasattr(value, "card") and not isinstance(value, type)
    ),
}
"""By the name in an annotation. Callers also pass False and {} for None, and None for False."""


@cache
def _parse_union(annotation: str, module: str) -> tuple[_Kind, ...]:
    """The members of an annotation, or none if any of them is unknown."""
    kinds = []
    for name in _member_names(ast.parse(annotation, mode="eval").body):
        if (kind := _KINDS.get(name) or _kind_of(getattr(sys.modules[module], name, None))) is None:
            return ()
        kinds.append(kind)
    return tuple(kinds)


def _member_names(node: ast.expr) -> list[str]:
    if isinstance(node, ast.BinOp):
        return _member_names(node.left) + _member_names(node.right)
    return [ast.unparse(node.value if isinstance(node, ast.Subscript) else node)]


def _kind_of(definition: object) -> _Kind | None:
    """The kind of a dataclass or of an alias for functions."""
    if isinstance(definition, type) and is_dataclass(definition):
        return _Kind(definition.__name__, lambda value: isinstance(value, definition))
    return _FUNCTION if get_origin(definition) is Callable else None

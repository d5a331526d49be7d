"""Serializes a recipe as a plain dict or as TOML, and compares it with the recipe saved by an earlier run."""

from __future__ import annotations

import dataclasses
import json
import typing
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar, get_args

from scenivid.machine.toml import format_toml, read_toml
from scenivid.training.recipe import build_recipe

R = TypeVar("R")


def to_dict(recipe: Any) -> dict[str, Any]:
    """Convert a recipe to a nested dict of bool, int, float, str, list and None."""
    return dict(json.loads(json.dumps(dataclasses.asdict(recipe), default=Path.as_posix)))


def to_toml(recipe: Any) -> str:
    """Serialize a recipe as TOML text that `load_recipe` reads back unchanged."""
    return format_toml(to_dict(recipe))


def differences(recipe: Any, saved: Mapping[str, Any]) -> list[str]:
    """Compare `recipe` with an earlier run's `to_dict`, ignoring `changeable` fields and `reductions`.

    Returns:
        Sentences such as "learning_rate was 0.0002, is now 0.001"; empty if the run can be resumed.
    """
    current = _flatten(to_dict(recipe))
    old = _flatten(saved)
    for key, value in _flatten(to_dict(type(recipe)())).items():
        # A key that the saved recipe lacks had its default, unless it is part of an optional table.
        if not any(
            f"{saved_key}.".startswith(f"{key}.") or key.startswith(f"{saved_key}.") for saved_key in old
        ):
            old[key] = value
    ignored = _keys(type(recipe), _is_changeable) | reductions(recipe, saved).keys()
    return [
        f"{key} was {old.get(key, 'not set')!r}, is now {current.get(key, 'not set')!r}"
        for key in sorted(current.keys() | old.keys())
        if key not in ignored and current.get(key, "not set") != old.get(key, "not set")
    ]


def reductions(recipe: Any, saved: Mapping[str, Any]) -> dict[str, int]:
    """Return the `reducible` settings that are lower in `recipe` than in an earlier run's `to_dict`."""
    current, old = _flatten(to_dict(recipe)), _flatten(saved)
    keys = _keys(type(recipe), lambda field, _: bool(field.metadata.get("reducible")))
    return {key: current[key] for key in sorted(keys & old.keys()) if current[key] < old[key]}


def with_saved_settings(recipe: R, folder: Path) -> R:
    """Return any recipe saved in `folder`, with `recipe`'s paths, `changeable` fields and `reductions`.

    Raises:
        ConfigError: the run's recipe.toml can't be read.
    """
    if not (saved := folder / "recipe.toml").is_file():
        return recipe
    current = _flatten(to_dict(recipe))
    overridable = _keys(
        type(recipe), lambda field, hint: _is_changeable(field, hint) or Path in (hint, *get_args(hint))
    )
    overridable.update(reductions(recipe, read_toml(saved)))
    return build_recipe(type(recipe), saved, [(key, current[key]) for key in current if key in overridable])


def _flatten(values: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    flat: dict[str, Any] = {}
    for key, value in values.items():
        flat |= _flatten(value, f"{prefix}{key}.") if isinstance(value, Mapping) else {prefix + key: value}
    return flat


def _is_changeable(field: dataclasses.Field[Any], hint: Any) -> bool:
    return bool(field.metadata.get("changeable"))


def _keys(cls: Any, predicate: Callable[[dataclasses.Field[Any], Any], bool], prefix: str = "") -> set[str]:
    """Return the dotted keys of the fields for which `predicate(field, type)` is true."""
    hints, keys = typing.get_type_hints(cls), set()
    for field in dataclasses.fields(cls):
        if dataclasses.is_dataclass(hint := hints[field.name]):
            inner = (lambda *_: True) if predicate(field, hint) else predicate  # selects the entire table
            keys |= _keys(hint, inner, f"{prefix}{field.name}.")
        elif predicate(field, hint):
            keys.add(prefix + field.name)
    return keys

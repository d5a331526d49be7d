"""Loads recipes. A frozen dataclass holds the defaults, and a TOML file and `--set` override them.

Only the fields that a program declares can be set:

    @dataclass(frozen=True)
    class Recipe:
        program: Literal["translator"] = "translator"    # which `scenivid train X` the file is for
        run: RunSettings = field(default_factory=RunSettings)   # steps, seed, logging: as in every program
        photos: Path = Path("data/open/photos")
        learning_rate: float = 2e-4
        augment: Augment = field(default_factory=Augment)       # nested dataclasses are TOML tables
        workers: int = changeable(2)                            # may change on resume

    recipe = load_recipe(Recipe, Path("tiny.toml"), ["run.steps=500", "augment.flip=false"])

Supported types: bool, int, float, str, Path, Literal, tuple[X, ...], X | None and dataclasses of these.
TOML has no null, so write "none" for an optional value. A leading `~/` is the home folder.
"""

from __future__ import annotations

import dataclasses
import math
import reprlib
import tomllib
import typing
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

import pydantic

from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home, resolve_unicode_form
from scenivid.machine.toml import read_toml
from scenivid.training.recipe_migration import migrate_recipe

R = TypeVar("R")
_MAX_INT = 2**63 - 1
"""TOML's largest integer, the upper limit of keys that have no other."""
_MIN_POSITIVE = 1e-12
"""Lower limit of values that must be above 0."""
_COUNTS = (
    "accumulate batch calibration_pairs candidates critic crop direction_images discriminator_layers "
    "discriminator_width epochs features_side height images log_every patches path_every perceptual_crops "
    "places r1_every side size steps style_dim twins updates views width"
)
_NATURALS = "adversarial_from every frozen_d_layers sample_every swap_below trained_blocks warmup"
_FRACTIONS = "best_share betas ema false_accept mixing strengths"
_LIMITS: dict[str, tuple[float, float]] = {
    **dict.fromkeys(_COUNTS.split(), (1, 2**31 - 1)),
    **dict.fromkeys(_NATURALS.split(), (0, 2**31 - 1)),
    **dict.fromkeys(_FRACTIONS.split(), (0, 1)),
    "batch": (1, 65_536),
    "workers": (0, 1024),
    "seed": (0, _MAX_INT),
    "learning_rate": (_MIN_POSITIVE, 10),
    "temperature": (_MIN_POSITIVE, _MAX_INT),
    "weight_decay": (0, _MAX_INT),
    "zoom_min": (_MIN_POSITIVE, _MAX_INT),
    "zoom_max": (_MIN_POSITIVE, _MAX_INT),
}
"""Minimum and maximum of a key, by its name. A name has the same meaning in every recipe."""
_EXPECTATIONS = {
    "dataclass_exact_type": "a table",
    "is_instance_of": "a path",
    "missing": "a longer list",
    "too_long": "a shorter list",
    "tuple_type": "a list",
}
"""Replacements for those of pydantic's messages that speak of Python's types."""


def changeable(default: Any) -> Any:
    """Declare a field that may change when a run is resumed, since it doesn't alter what is learned."""
    return dataclasses.field(default=default, metadata={"changeable": True})


def reducible(default: int) -> Any:
    """Declare a batch size, which may be lowered so that a run that ran out of memory can be resumed."""
    return dataclasses.field(default=default, metadata={"reducible": True})


@dataclass(frozen=True)
class RunSettings:
    """Settings that all training programs share."""

    steps: int = changeable(1000)
    """Total number of optimiser steps, including those before a resume."""
    seed: int = 0
    """Seed from which all random numbers are derived."""
    checkpoint_minutes: float = changeable(10.0)
    log_every: int = changeable(50)
    """Steps between two lines of log.jsonl; each line holds the means since the line before."""
    sample_every: int = changeable(500)
    """Steps between two PNG sample grids; 0 = none."""
    tensorboard: bool = changeable(True)
    """Whether to write TensorBoard events too, where tensorboard is installed."""

    def __post_init__(self) -> None:
        if self.steps < 1 or self.log_every < 1 or self.sample_every < 0 or self.checkpoint_minutes < 0:
            raise ConfigError(
                "run: steps and log_every must be at least 1, sample_every and checkpoint_minutes at least 0"
            )


def load_recipe(cls: type[R], path: Path | None, overrides: Sequence[str] = ()) -> R:
    """Build a recipe from the defaults of `cls`, overridden by the TOML file and then by each
    `key.sub=value`.

    Args:
        cls: a frozen dataclass; every field has a default.
        path: TOML file; None = defaults only.
        overrides: values in TOML notation; a bare word is taken as a string.

    Raises:
        ConfigError: unreadable file, another program's recipe, unknown key (the message lists the known
            ones), wrong type, or a value that the dataclass's `__post_init__` rejects.
    """
    return build_recipe(cls, path, map(_parse_override, overrides))


def build_recipe(cls: type[R], path: Path | None, overrides: Iterable[tuple[str, Any]]) -> R:
    """Like `load_recipe`, with each override as a dotted key and its value."""
    values = {} if path is None else _read(path, getattr(cls, "program", None))
    for key, value in overrides:
        for name in reversed(key.split(".")):
            value = {name: value}
        _merge(values, value)
    recipe: R = _build(cls, values, "")
    return recipe


def _read(path: Path, program: str | None) -> dict[str, Any]:
    try:
        values = read_toml(path)
    except OSError as exc:
        raise ConfigError(f"recipe {path} can't be read: {exc}") from exc
    if program is not None and values.get("program", program) != program:
        raise ConfigError(f"{path} is a recipe of `scenivid train {values['program']}`, not of {program}")
    migrate_recipe(program, values)
    return values


def _merge(values: dict[str, Any], overrides: Mapping[str, Any]) -> None:
    for name, value in overrides.items():
        existing = values.get(name)
        if isinstance(existing, dict) and isinstance(value, dict):
            _merge(existing, value)
        else:
            values[name] = value


def _parse_override(override: str) -> tuple[str, Any]:
    key, equals, text = (part.strip() for part in override.partition("="))
    if not equals or not key:
        raise ConfigError(f"--set needs key=value, got {override!r}")
    try:
        return key, tomllib.loads(f"value = {text}")["value"]
    except (ValueError, RecursionError):
        return key, text


def _build(cls: type[Any], values: Mapping[str, Any], prefix: str, default: Any = None) -> Any:
    """Build an instance of `cls`. Keys that `values` omits are taken from `default`, if it is given."""
    hints = typing.get_type_hints(cls)
    fields = {field.name: getattr(default, field.name, _default(field)) for field in dataclasses.fields(cls)}
    if unknown := [prefix + name for name in sorted(values.keys() - fields.keys())]:
        raise ConfigError(f"unknown recipe key {', '.join(unknown)}; valid keys: {', '.join(fields)}")
    for name, value in values.items():
        converted = _from_toml(hints[name], value, prefix + name, fields[name])
        try:
            fields[name] = pydantic.TypeAdapter(hints[name]).validate_python(converted, strict=True)
        except pydantic.ValidationError as exc:
            raise _value_error(prefix + name, _expectation(exc), value) from exc
    try:
        return cls(**fields)
    except (TypeError, ValueError) as exc:
        raise ConfigError(f"recipe {prefix.rstrip('.') or cls.__name__}: {exc}") from exc


def _default(field: dataclasses.Field[Any]) -> Any:
    return field.default if field.default_factory is dataclasses.MISSING else field.default_factory()


def _from_toml(hint: Any, value: Any, key: str, default: Any = None) -> Any:
    """Convert a value to the types that TOML lacks: None, tuples, paths and dataclasses."""
    options = hint, *typing.get_args(hint)
    table = next(filter(dataclasses.is_dataclass, options), None)
    if value == "none" and type(None) in options:
        return None
    if isinstance(value, list):
        return tuple(_from_toml(hint, item, f"{key}[{index}]") for index, item in enumerate(value))
    if isinstance(value, dict) and isinstance(table, type):
        return _build(table, value, f"{key}.", default)
    if isinstance(value, str) and Path in options and "\0" not in value:
        return resolve_unicode_form(Path(expand_home(value)))
    if isinstance(value, str):  # some keys, such as `teacher`, take a name or a path
        return expand_home(value)
    return _check_range(value, key) if isinstance(value, int | float) else value


def _expectation(error: pydantic.ValidationError) -> str:
    """What pydantic has expected, in the terms of TOML."""
    first = error.errors()[0]
    return _EXPECTATIONS.get(first["type"], first["msg"].removeprefix("Input should be "))


def _check_range(value: float, key: str) -> float:
    """Return `value` if it is within the limits for its key's name, or raise a ConfigError."""
    if isinstance(value, float) and not math.isfinite(value):
        raise _value_error(key, "a finite number", value)
    name = key.rpartition(".")[2].partition("[")[0]
    table = key.rpartition(".")[0].rpartition(".")[2]
    low, high = _LIMITS.get(name, (0, _MAX_INT) if table == "weights" else (-_MAX_INT, _MAX_INT))
    if not low <= value <= high:
        raise _value_error(key, f"at least {low}" if value < low else f"at most {high}", value)
    return value


def _value_error(key: str, expected: str, value: Any) -> ConfigError:
    return ConfigError(f"recipe key {key} must be {expected}, got {reprlib.repr(value)}")

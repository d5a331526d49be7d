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
import logging
import math
import reprlib
import tomllib
import types
import typing
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, TypeVar

from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home, resolve_unicode_form
from scenivid.machine.toml import read_toml
from scenivid.training.legacy_keys import upgrade_keys

_log = logging.getLogger(__name__)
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
_NATURALS = (
    "adversarial_from balance_from every frozen_d_layers reach sample_every swap_below trained_blocks warmup"
)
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
    values: dict[str, Any] = {}
    if path is not None:
        try:
            values = read_toml(path)
        except OSError as exc:
            raise ConfigError(f"recipe {path} can't be read: {exc}") from exc
    program = getattr(cls, "program", None)
    if program is not None and values.get("program", program) != program:
        # train/recipes/aozora.toml was a recipe of `train lite`, which is now lite-aozora.toml.
        if (
            program == "lite"
            and path is not None
            and (renamed := path.with_name(f"lite-{path.name}")).is_file()
        ):
            _log.warning("%s is a recipe of `scenivid train %s`: using %s", path, values["program"], renamed)
            return load_recipe(cls, renamed, overrides)
        raise ConfigError(f"{path} is a recipe of `scenivid train {values['program']}`, not of {program}")
    upgrade_keys(program, values)
    overridden: dict[str, Any] = {}
    for override in overrides:
        _parse_override(overridden, override)
    upgrade_keys(program, overridden)
    _merge(values, overridden)
    recipe: R = _build(cls, values, "")
    return recipe


def _merge(values: dict[str, Any], overrides: Mapping[str, Any]) -> None:
    for name, value in overrides.items():
        existing = values.get(name)
        if isinstance(existing, dict) and isinstance(value, dict):
            _merge(existing, value)
        else:
            values[name] = value


def _parse_override(values: dict[str, Any], override: str) -> None:
    key, equals, text = override.partition("=")
    if not equals or not key.strip():
        raise ConfigError(f"--set needs key=value, got {override!r}")
    try:
        value = tomllib.loads(f"value = {text.strip()}")["value"]
    except (ValueError, RecursionError):
        value = text.strip()
    *tables, name = key.strip().split(".")
    for table in tables:
        inner = values.setdefault(table, {})
        if not isinstance(inner, dict):
            raise ConfigError(f"--set {key}: {table} is a single value, not a table")
        values = inner
    values[name] = value


def _build(cls: type[Any], values: Mapping[str, Any], prefix: str, default: Any = None) -> Any:
    """Build an instance of `cls`. Keys that `values` omits are taken from `default`, if it is given."""
    hints = typing.get_type_hints(cls)
    known = [field.name for field in dataclasses.fields(cls)]
    unknown = sorted(values.keys() - set(known))
    if unknown:
        raise ConfigError(
            f"unknown recipe key {', '.join(prefix + name for name in unknown)}; valid keys: "
            f"{', '.join(known)}"
        )
    field_defaults = _defaults(cls) if default is None else vars(default)
    converted = {
        name: _convert(hints[name], value, prefix + name, field_defaults.get(name))
        for name, value in values.items()
    }
    try:
        return cls(**converted) if default is None else dataclasses.replace(default, **converted)
    except (TypeError, ValueError) as exc:
        raise ConfigError(f"recipe {prefix.rstrip('.') or cls.__name__}: {exc}") from exc


def _defaults(cls: type[Any]) -> dict[str, Any]:
    return {
        field.name: field.default if field.default_factory is dataclasses.MISSING else field.default_factory()
        for field in dataclasses.fields(cls)
    }


def _convert(hint: Any, value: Any, key: str, default: Any = None) -> Any:
    origin, inner = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType):
        if type(None) in inner and (value is None or value == "none"):
            return None
        rest = [option for option in inner if option is not type(None)]
        if len(rest) == 1:
            return _convert(rest[0], value, key, default)
        for option in rest:
            try:
                return _convert(option, value, key)
            except ConfigError:
                continue
        raise _value_error(key, " or ".join(_type_name(option) for option in rest), value)
    if origin is Literal:
        if value not in inner:
            raise _value_error(key, "one of " + ", ".join(map(repr, inner)), value)
        return value
    if origin is tuple:
        if not isinstance(value, list | tuple):
            raise _value_error(key, "a list", value)
        return tuple(_convert(inner[0], item, f"{key}[{i}]") for i, item in enumerate(value))
    if dataclasses.is_dataclass(hint):
        if not isinstance(value, Mapping):
            raise _value_error(key, "a table", value)
        cls = typing.cast(type[Any], hint)
        return _build(cls, value, key + ".", default if isinstance(default, cls) else None)
    return _convert_scalar(hint, value, key)


def _convert_scalar(hint: Any, value: Any, key: str) -> Any:
    if isinstance(value, str):  # some keys, such as `teacher`, take a name or a path
        value = expand_home(value)
    is_integer = isinstance(value, int) and not isinstance(value, bool)
    if hint is float and (is_integer or isinstance(value, float)):
        return float(_check_range(value, key))
    if hint is Path and isinstance(value, str) and "\0" not in value:
        return resolve_unicode_form(Path(value))
    if hint is int and is_integer:
        return _check_range(value, key)
    if hint in (bool, str) and isinstance(value, hint):
        return value
    raise _value_error(key, _type_name(hint), value)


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


def _type_name(hint: Any) -> str:
    return getattr(hint, "__name__", str(hint))

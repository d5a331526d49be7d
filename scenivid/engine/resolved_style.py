"""What a style means for a run: its model, its defaults for options, its colour grade and its textures."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from typing import TYPE_CHECKING, Any

from scenivid.effects.textures.parameters import TEXTURES, Textures
from scenivid.errors import ConfigError
from scenivid.styles.style_file import OPTION_KEYS, StyleFile, check_keys

if TYPE_CHECKING:
    from scenivid.styles.colour_grade import ColourGrade

STYLE_OPTIONS = tuple(key.replace("-", "_") for key in OPTION_KEYS)
"""The fields of `StylizeSettings` that a style file can set."""


@dataclass(frozen=True)
class ResolvedStyle:
    """A style as it was when the settings were made: editing its files later doesn't affect the run."""

    style: str
    """The name or path that was given."""
    file: StyleFile = field(hash=False)
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """The style's values for some of `STYLE_OPTIONS`."""
    grade: ColourGrade | None = None
    """None leaves the model's colours as they are."""
    textures: Textures = Textures()
    inherited: Mapping[str, Any] = field(default_factory=dict, compare=False)
    """The `STYLE_OPTIONS` that the caller left to the style, with the values that they got."""


def resolve_style(style: str, check: Callable[[str, Any], None]) -> ResolvedStyle:
    """Read and check a style. A name that isn't known is reported later, when its model is loaded.

    Args:
        check: raises `ConfigError` if an option can't have a value.

    Raises:
        ConfigError: the style file, one of its bases or its LUT is wrong.
    """
    from scenivid.styles.paths import resolve_style_file

    file = resolve_style_file(style)
    if file.path is None:
        return ResolvedStyle(style, file)
    from scenivid.styles.colour_grade import parse_grade
    from scenivid.styles.zoo import model_values

    try:
        own = model_values(file.base)
        options = {}
        for key, name in zip(OPTION_KEYS, STYLE_OPTIONS, strict=True):
            # What only repeats the model card is left out, so that such a file is the model itself.
            if key in file.values and file.values[key] != own.get(key):
                check(name, value := file.values[key])
                options[name] = _typed(name, value)
        grade = parse_grade(file.values, own.get("grade", {}))
        return ResolvedStyle(style, file, options, grade, _textures(file.values.get("textures", {})))
    except ConfigError as exc:
        raise ConfigError(f"{file.path}: {exc}") from exc


def _typed(name: str, value: Any) -> Any:
    """A number as the command line gives it, whether the file says 1 or 1.0."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return value
    return int(value) if name == "paint" else float(value)


def _textures(tables: object) -> Textures:
    found: dict[str, Any] = {}
    for name, table in check_keys(tables, TEXTURES, "textures").items():
        names = {one.name.replace("_", "-"): one.name for one in fields(TEXTURES[name])}
        values = check_keys({} if table is True else table, names, f"textures.{name}")
        found[name] = TEXTURES[name](**{names[key]: value for key, value in values.items()})
    return Textures(**found)

"""Resolves a style name or file to its model, option defaults, colour grade and textures."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from typing import TYPE_CHECKING, Any

from scenivid.effects.textures.parameters import TEXTURES, Textures
from scenivid.errors import ConfigError
from scenivid.options import DEFAULT_STYLE, STYLE_FILES, options_used_in
from scenivid.styles.style_file import OPTION_KEYS, StyleFile, check_keys

if TYPE_CHECKING:
    from scenivid.styles.colour_grade import ColourGrade

STYLE_OPTIONS = options_used_in(STYLE_FILES)
"""The fields of `StylizeSettings` that a style file can set."""


@dataclass(frozen=True)
class ResolvedStyle:
    """A snapshot of a style, taken when the settings are created, so that later edits don't affect a run."""

    style: str
    """The name or path that was given."""
    file: StyleFile = field(hash=False)
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """The style's values for some of `STYLE_OPTIONS`."""
    grade: ColourGrade | None = None
    """None leaves the model's colours as they are."""
    textures: Textures = Textures()
    inherited: Mapping[str, Any] = field(default_factory=dict, compare=False)
    """The `STYLE_OPTIONS` that the caller did not set, with the values that they got from the style."""
    is_default: bool = field(default=False, compare=False)
    """Whether the caller named no style."""
    optional: frozenset[str] = field(default=frozenset(), compare=False)
    """The effects that the user didn't ask for by choosing this style; see `Effects.optional`."""
    keyframe_s: float = field(default=0.0, compare=False)
    """Seconds that it took to make a style of painted keyframes; see `Report.keyframe_seconds`."""


def resolve_style(style: str, check: Callable[[str, Any], Any]) -> ResolvedStyle:
    """Read and validate a style. An unknown name is reported only later, when its model is loaded.

    Args:
        check: maps the name and value of an option to the converted value, or raises `ConfigError`.

    Raises:
        ConfigError: the style file, one of its bases or its LUT is invalid.
    """
    from scenivid.styles.paths import resolve_style_file
    from scenivid.styles.presets import built_in
    from scenivid.styles.zoo import drawn_card, model_values, style_grade

    file = resolve_style_file(style)
    card = drawn_card(file.base)
    if file.path is None and card is None:
        return ResolvedStyle(style, file)
    values = {**(card.drawing_options if card else {}), **file.values}
    try:
        card_values = model_values(file.base)
        options = {}
        for key, name in zip(OPTION_KEYS, STYLE_OPTIONS, strict=True):
            # Values that repeat the model card are omitted, so that such a file is equivalent to its model.
            if key in values and values[key] != card_values.get(key):
                options[name] = check(name, values[key])
        grade = style_grade(file)
        textures = _parse_textures(file.values.get("textures", {}))
        optional = (
            file.values if file.path == built_in()[DEFAULT_STYLE] else values.keys() - file.values.keys()
        )
        return ResolvedStyle(style, file, options, grade, textures, optional=frozenset(optional))
    except ConfigError as exc:
        raise ConfigError(f"{file.path or style}: {exc}") from exc


def _parse_textures(tables: object) -> Textures:
    textures: dict[str, Any] = {}
    for name, table in check_keys(tables, TEXTURES, "textures").items():
        names = {item.name.replace("_", "-"): item.name for item in fields(TEXTURES[name])}
        values = check_keys({} if table is True else table, names, f"textures.{name}")
        textures[name] = TEXTURES[name](**{names[key]: value for key, value in values.items()})
    return Textures(**textures)

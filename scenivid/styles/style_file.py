"""Style files: TOML that names a base and overrides some of its values.

    base = "cel"        # a name, another style file, or a weights file
    ink = 0.5
    lut = "warm.cube"

    [grade]
    saturation = 1.2

This module follows the chain of bases, confines paths to the file's folder, and prints the result.
`styles.colour_grade` interprets the grade and the LUT, and `engine.resolved_style` the options and textures.
"""

from __future__ import annotations

import difflib
import os
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path, PureWindowsPath
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.machine.paths import misnamed_config
from scenivid.machine.toml import format_toml, read_toml
from scenivid.options import STYLE_FILES, options_used_in
from scenivid.renamed import current_key

OPTION_KEYS = tuple(name.replace("_", "-") for name in options_used_in(STYLE_FILES))
"""The command-line options that describe a style, rather than a source, an output or a machine."""
KEYS = ("description", "base", *OPTION_KEYS, "lut", "grade", "textures")
SKIES = ("keep", "auto", "day", "dusk", "night")
"""Values of `sky` that aren't file names."""
_FILE_KEYS = ("like", "style-image", "sky", "lut")
REMOVABLE = (*_FILE_KEYS, "only", "twos", "faces", "grade", "textures")
"""Top-level keys that `false` removes from a base; the others are given a neutral value instead."""
_WEIGHTS_SUFFIXES = (".safetensors", ".onnx")
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f]")
_MAX_BYTES = 2**16
"""Size limit of a style file; the built-in ones have fewer than 2000 bytes."""
_MAX_CHAIN_LENGTH = 16
Lookup = Callable[[str], list[Path]]
"""Finds the style files of a name, by precedence; none if the name is only that of a model, or unknown."""


@dataclass(frozen=True)
class StyleFile:
    """A style file, merged with all its bases."""

    base: str
    """The model at the end of the chain: a name, the path of a weights file, or 'none'."""
    description: str = ""
    values: Mapping[str, Any] = field(default_factory=dict)
    """All other keys. Files are absolute paths, and tables are dicts."""
    path: Path | None = None
    """None for a model that has no style file."""

    @property
    def sky(self) -> str | Path:
        sky: str | Path = self.values.get("sky", "keep")
        return sky

    @property
    def glow(self) -> float:
        return float(self.values.get("glow", 0.0))

    @property
    def faces(self) -> str:
        return str(self.values.get("faces", "keep"))


def is_style_file(name: str) -> bool:
    """Whether a value of `--style` or `base` names a style file."""
    return name.lower().endswith(".toml")


def read_style(path: Path, lookup: Lookup, children: tuple[Path, ...] = ()) -> StyleFile:
    """Read a style file and its bases.

    Args:
        children: the files that are being read and build on this one.

    Raises:
        ConfigError: a file can't be read, has an unknown key or a path that leaves its folder, or the bases
            form a cycle.
    """
    real = Path(os.path.realpath(path))
    if real in children:
        cycle = " -> ".join(file.name for file in (*children[children.index(real) :], real))
        raise ConfigError(f"{path}: a style can't be its own base ({cycle})")
    if len(children) >= _MAX_CHAIN_LENGTH:
        raise ConfigError(f"{children[0]}: more than {_MAX_CHAIN_LENGTH} style files build on each other")
    overrides = _read_keys(path)
    base, description = overrides.pop("base"), overrides.pop("description", "")
    for key in _FILE_KEYS:
        value = overrides.get(key, False)
        if key == "sky" and isinstance(value, str) and value.lower() in SKIES:
            overrides[key] = value.lower()
        elif value is not False:
            overrides[key] = _confined_path(path, key, value)
    base_file: Path | None = None
    if is_style_file(base):
        base_file = _confined_path(path, "base", base)
    elif base.lower().endswith(_WEIGHTS_SUFFIXES):
        base = str(_confined_path(path, "base", base))
    elif not base.replace("-", "").replace("_", "").isalnum():
        raise ConfigError(f"{path}: base must be a style's name, or a .toml, .safetensors or .onnx file")
    else:  # a file's own name refers to what it shadows, such as the model cel in cel.toml
        base_file = next((file for file in lookup(base) if Path(os.path.realpath(file)) != real), None)
    parent = StyleFile(base) if base_file is None else read_style(base_file, lookup, (*children, real))
    return StyleFile(parent.base, " ".join(description.split()), _merge(parent.values, overrides), path)


def check_keys(table: object, known: Collection[str], where: str = "") -> Mapping[str, Any]:
    """Return `table` if it is a TOML table with only known keys.

    Args:
        where: its dotted name; empty for the top level.

    Raises:
        ConfigError: it isn't; the message lists the known keys.
    """
    if not isinstance(table, Mapping):
        raise ConfigError(f"{where} must be a table: write [{where}], with some of {', '.join(known)} below")
    for key in table:
        if key not in known:
            close = difflib.get_close_matches(key, known, n=1)
            hint = f"did you mean {close[0]}? " if close else ""
            if where and key in KEYS:
                hint = f"{key} belongs above the first [table]; "
            location = f" in [{where}]" if where else ""
            raise ConfigError(f"unknown key {key!r}{location}; {hint}known keys: {', '.join(known)}")
    return table


def as_toml(values: Mapping[str, Any]) -> str:
    """Format values as a style file. Paths must already be relative."""
    return format_toml({key: values[key] for key in KEYS if key in values})


def _read_keys(path: Path) -> dict[str, Any]:
    """Read and validate one file, without its bases. Keys are normalised to the spelling of `KEYS`."""
    try:
        if not path.is_file():
            raise ConfigError("; ".join(filter(None, (f"{path}: no such style file", misnamed_config(path)))))
        if path.stat().st_size > _MAX_BYTES:
            raise ConfigError(f"{path} is not a style file: it is larger than {_MAX_BYTES // 1024} KB")
        values = read_toml(path)
    except OSError as exc:
        raise ConfigError(f"{path} can't be read: {exc.strerror or exc}") from exc
    try:
        overrides = _normalise_keys(values)
        if (
            "style" in overrides and "base" not in overrides
        ):  # as in config.toml, and in the web UI's earlier presets
            overrides["base"] = overrides.pop("style")
        check_keys(overrides, KEYS)
    except ConfigError as exc:
        raise ConfigError(f"{path}: {exc}") from exc
    if not isinstance(overrides.get("base"), str):
        raise ConfigError(f'{path}: a style file must name its base in the first lines, such as base = "cel"')
    description = overrides.get("description", "")
    if not isinstance(description, str) or _CONTROL.search(" ".join(description.split())):
        raise ConfigError(f"{path}: description must be printable text in quotes")
    return overrides


def _normalise_keys(table: Mapping[str, Any], depth: int = 0) -> dict[str, Any]:
    normalised = {}
    for key, value in table.items():
        name = (key.lower() if depth else current_key(key.lower())).replace("_", "-")
        if name in normalised:
            raise ConfigError(f"{name} is set twice")
        if isinstance(value, dict) and depth > 3:
            raise ConfigError(f"{name} is nested too deeply")
        normalised[name] = _normalise_keys(value, depth + 1) if isinstance(value, dict) else value
    return normalised


def _confined_path(path: Path, key: str, value: object) -> Path:
    """Resolve the file name in a key. It must be inside the style file's folder, after following links."""
    if not isinstance(value, str) or not value or _CONTROL.search(value):
        raise ConfigError(f"{path}: {key} must be a file name in quotes, got {value!r}")
    name = PureWindowsPath(value)  # it knows the separators and roots of every system
    folder = Path(os.path.realpath(path)).parent
    outside = bool(name.anchor) or ".." in name.parts
    file = folder if outside else Path(os.path.realpath(resolve_unicode_form(folder.joinpath(*name.parts))))
    if outside or not file.is_relative_to(folder):
        raise ConfigError(
            f"{path}: {key} = {value!r} is outside the style file's folder; copy the file into that folder"
            " and give its relative path"
        )
    if not os.path.isfile(file):  # noqa: PTH113 (Path.is_file raises for a name that is too long)
        hint = f"; or use one of {', '.join(SKIES)}" if key == "sky" else ""
        raise ConfigError(f"{path}: {key} = {value!r}: no such file in {folder}{hint}")
    return file


def _merge(base: Mapping[str, Any], overrides: Mapping[str, Any], nested: bool = False) -> dict[str, Any]:
    """Override the base's values. Tables are merged key by key, and `false` removes a key."""
    merged = dict(base)
    for key, value in overrides.items():
        if value is False and (nested or key in REMOVABLE):
            merged.pop(key, None)
        elif isinstance(value, dict):
            inherited = merged.get(key)
            merged[key] = _merge(inherited if isinstance(inherited, dict) else {}, value, True)
        else:
            merged[key] = value
    return merged

"""Validates and normalises the names of styles, and locates the downloads of published ones."""

from __future__ import annotations

import os
import re
from pathlib import Path

from scenivid.errors import ArgumentTypeError, ConfigError
from scenivid.machine.arguments import describe_value
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.machine.paths import is_reserved_name
from scenivid.options import EMPTY_STYLE
from scenivid.styles.paths import built_in_dir, earlier_versions_dir, installed_file, models_dir, style_files
from scenivid.weights.catalogue import SHINKAI
from scenivid.weights.entry import PublishedWeights

PUBLISHED_STYLES = (SHINKAI,)
"""The entries of the catalogue that are styles."""
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,63}")


def canonical_name(style: object) -> str:
    """Normalise a `--style` value: `CEL` becomes cel, and a path gets the Unicode form that it has on disk.

    An unknown name is returned unchanged, and an empty one, or anything but a text or a path, raises
    `ConfigError`.
    """
    name_or_path = os.fspath(style) if isinstance(style, os.PathLike) else style
    if not isinstance(name_or_path, str):
        valid = 'a name from `scenivid styles list`, the path of a style, or "none" for no style'
        raise ArgumentTypeError(f"style must be {valid}, got {describe_value(style)}")
    if not name_or_path.strip():
        raise ConfigError(EMPTY_STYLE)
    if name_or_path == "none" or (name_or_path.islower() and style_files(name_or_path)):
        return name_or_path
    if (path := resolve_unicode_form(Path(name_or_path))).is_file():
        return name_or_path if name_or_path.islower() and path == Path(name_or_path) else str(path)
    folders = (built_in_dir(), earlier_versions_dir(), models_dir())
    known = ["none", *(path.stem for folder in folders for path in folder.glob("*.safetensors"))]
    known += [*style_files(), *(entry.name for entry in PUBLISHED_STYLES)]
    matches = [name for name in known if name.lower() == name_or_path.lower()]
    return name_or_path if name_or_path in matches or not matches else matches[0]


def download_path(entry: PublishedWeights) -> Path:
    """The local path of a third-party weights file, which is also where a manual download belongs."""
    return installed_file(entry.file) if entry in PUBLISHED_STYLES else entry.path


def is_downloaded(entry: PublishedWeights) -> bool:
    if entry not in PUBLISHED_STYLES:
        return entry.is_cached
    return download_path(entry).is_file() or installed_file(f"{entry.name}.safetensors").is_file()


def is_valid_name(name: str) -> bool:
    """Whether a model may have this name, which then can't be mistaken for a path or for no style."""
    return bool(_NAME.fullmatch(name)) and name != "none"


def check_name(name: str) -> str:
    """Return `name` if it is a portable file name that stays in the models folder; else raise ConfigError."""
    if not is_valid_name(name):
        raise ConfigError(f"{name!r} is not a valid model name; use letters, digits, - and _ (`--as NAME`)")
    if is_reserved_name(name):
        raise ConfigError(
            f"{name!r} is not a valid model name: Windows reserves it for a device; use another"
        )
    return name

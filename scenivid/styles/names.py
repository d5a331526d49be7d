"""The styles in the catalogue, where their files are kept, and which names a style may have."""

from __future__ import annotations

import re
from pathlib import Path

from scenivid.errors import ConfigError
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.machine.paths import is_reserved_name
from scenivid.styles.paths import built_in_dir, earlier_versions_dir, installed_file, model_dirs, style_files
from scenivid.weights.catalogue import SHINKAI
from scenivid.weights.entry import PublishedWeights

PUBLISHED_STYLES = (SHINKAI,)
"""The entries of the catalogue that are styles."""
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,63}")


def canonical_name(name_or_path: str) -> str:
    """The name of a style as it is kept, whatever its case: `CEL` is cel; a file's, as it is stored.

    What isn't known stays as it is.
    """
    if name_or_path == "none" or (name_or_path.islower() and name_or_path in style_files()):
        return name_or_path
    if (path := resolve_unicode_form(Path(name_or_path))).is_file():
        return name_or_path if name_or_path.islower() and path == Path(name_or_path) else str(path)
    folders = (built_in_dir(), earlier_versions_dir(), *model_dirs())
    known = ["none", *(path.stem for folder in folders for path in folder.glob("*.safetensors"))]
    known += [*style_files(), *(entry.name for entry in PUBLISHED_STYLES)]
    same = [name for name in known if name.lower() == name_or_path.lower()]
    return name_or_path if name_or_path in same or not same else same[0]


def download_path(entry: PublishedWeights) -> Path:
    """Where a file of the catalogue belongs, also if it is downloaded by hand."""
    return installed_file(entry.file) if entry in PUBLISHED_STYLES else entry.path


def is_downloaded(entry: PublishedWeights) -> bool:
    """Whether an entry's file is on this machine already."""
    if entry not in PUBLISHED_STYLES:
        return entry.is_cached
    return download_path(entry).is_file() or installed_file(f"{entry.name}.safetensors").is_file()


def check_name(name: str) -> str:
    """`name`, if it can be a file name anywhere and can't leave the models folder.

    Raises:
        ConfigError: It can't.
    """
    if not _NAME.fullmatch(name) or name == "none":
        raise ConfigError(f"{name!r} is not a valid model name; use letters, digits, - and _ (`--as NAME`)")
    if is_reserved_name(name):
        raise ConfigError(
            f"{name!r} is not a valid model name: Windows reserves it for a device; use another"
        )
    return name

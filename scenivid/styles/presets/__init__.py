"""The built-in styles, one style file each (see `styles.style_file`). A new file here is a new style."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from scenivid.styles.style_file import StyleFile, read_style


def built_in() -> Mapping[str, Path]:
    """The file of each built-in style, by name."""
    return {file.stem: file for file in sorted(Path(__file__).parent.glob("*.toml"))}


def presets() -> Mapping[str, StyleFile]:
    """The built-in styles that have no model of their own, by name."""
    files = built_in()
    styles = {name: read_style(file, lambda base: [files[base]]) for name, file in files.items()}
    return {name: style for name, style in styles.items() if style.base != name}

"""Built-in styles that combine another style's weights with compositing options; one TOML file each."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path


@dataclass(frozen=True)
class Preset:
    """A base style and defaults for options, under the options' names."""

    base: str
    """The built-in style whose weights are used."""
    description: str = ""
    sky: str = "keep"
    glow: float = 0.0
    faces: str = "keep"


@cache
def presets() -> Mapping[str, Preset]:
    """All presets by name."""
    files = sorted(Path(__file__).parent.glob("*.toml"))
    return {file.stem: Preset(**tomllib.loads(file.read_text(encoding="utf-8"))) for file in files}

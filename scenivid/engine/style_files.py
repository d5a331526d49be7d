"""Prints, saves and installs the look of some settings as a style file."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic
from scenivid.styles.card import check_safetensors
from scenivid.styles.names import check_name
from scenivid.styles.paths import built_in_dir, models_dir, resolve_style_file
from scenivid.styles.style_file import OPTION_KEYS, REMOVABLE, as_toml, is_style_file
from scenivid.styles.zoo import find, model_values


def style_text(settings: StylizeSettings, description: str = "") -> str:
    """The look of `settings` as a style file, with every value of the style spelled out.

    The text runs from any folder if the style is built in or installed. Otherwise its paths are relative to
    the folder of the style's own file, and files from elsewhere appear by their names.

    Raises:
        ConfigError: there is no such style.
    """
    values, style = _values(settings, description), settings.look.file
    if style.path is not None and not is_style_file(settings.style):
        # The files of an installed style are out of reach from other folders, but can be inherited.
        own = {**style.values, "base": Path(style.base)}
        inherited = {
            key for key, value in values.items() if isinstance(value, Path) and value == own.get(key)
        }
        if inherited:
            values = {key: values[key] for key in values.keys() - inherited} | {"base": settings.style}
    folder = Path(os.path.realpath(style.path or ".")).parent if style.path else None

    def relative(key: str, file: Path) -> str:
        return file.relative_to(folder).as_posix() if folder and file.is_relative_to(folder) else file.name

    return as_toml(_with_files(values, relative))


def save_style(path: Path | str, settings: StylizeSettings, description: str = "") -> None:
    """Write the look of `settings` as a style file, replacing any file at `path`.

    Images, LUTs and weights that lie outside its folder are copied into a folder NAME.files next to it.

    Raises:
        ConfigError: there is no such style, or `path` doesn't end in .toml.
        OutputError: a file can't be copied or written.
    """
    path = Path(path)
    if not is_style_file(path.name):
        raise ConfigError(f"{path}: the name of a style file must end in .toml")
    folder = Path(os.path.realpath(path.parent))

    def copied(key: str, file: Path) -> str:
        file = Path(os.path.realpath(file))
        if not file.is_relative_to(folder):
            copy = folder / f"{path.stem}.files" / f"{key}{file.suffix}"
            copy.parent.mkdir(exist_ok=True)
            with file.open("rb") as source, atomic.atomic_write(copy) as part, part.open("wb") as target:
                shutil.copyfileobj(source, target)
            file = copy
        return file.relative_to(folder).as_posix()

    values = _values(settings, description)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        text = as_toml(_with_files(values, copied))
        with atomic.atomic_write(path) as part:
            part.write_text(text, encoding="utf-8")
    except OSError as exc:
        raise OutputError(f"{path} can't be saved: {exc.filename}: {exc.strerror or exc}") from exc


def install_style(path: Path, name: str | None = None) -> str:
    """Copy a style file and the files that it uses into the models folder; returns its name for `--style`.

    Raises:
        ConfigError: the file is wrong, or the name is invalid or that of a built-in model.
        OutputError: the models folder can't be written.
    """
    name = check_name(name or "-".join(path.stem.split()))
    if (built_in_dir() / f"{name.lower()}.safetensors").is_file():
        raise ConfigError(f"{name} is a built-in style: choose another name with --as NAME")
    save_style(models_dir() / f"{name}.toml", StylizeSettings(str(path)))
    return name


def _values(settings: StylizeSettings, description: str) -> dict[str, Any]:
    """The keys of a file that builds directly on the model; files are paths."""
    look, model = settings.look, settings.model
    base: str | Path = model
    if Path(model).suffix or Path(model).exists():
        base = Path(model) if model.lower().endswith(".onnx") else find(model)
        if not base.is_file():
            raise ConfigError(f"{model}: no such file")
        if base.suffix.lower() != ".onnx":
            check_safetensors(base)
    values = _overlaid(model_values(model), look.file.values) | {"base": base}
    for key, name in zip(OPTION_KEYS, STYLE_OPTIONS, strict=True):
        value = getattr(settings, name)
        if value != getattr(StylizeSettings, name):
            values[key] = Path(value) if key in ("like", "style-image") else value
        elif key in values and value is not None:
            values[key] = value
    textures = {
        name: {key.replace("_", "-"): value for key, value in table.items()}
        for name, table in asdict(look.textures).items()
        if table is not None
    }
    values |= {"textures": textures} if textures else {}
    if isinstance(base, str):  # the name may lead to a style file with values that this look has removed
        values = _overlaid(_removed(resolve_style_file(base).values), values)
    description = " ".join(description.split()) or look.file.description
    return values | ({"description": description} if description else {})


def _overlaid(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    found = dict(below)
    for key, value in above.items():
        both = isinstance(value, dict) and isinstance(found.get(key), dict)
        found[key] = _overlaid(found[key], value) if both else value
    return found


def _removed(values: Mapping[str, Any]) -> dict[str, Any]:
    """What takes a style file's files and textures away again."""
    found: dict[str, Any] = {key: False for key in REMOVABLE if key in values and key != "grade"}
    return found | ({"textures": dict.fromkeys(values["textures"], False)} if "textures" in values else {})


def _with_files(values: Mapping[str, Any], name: Callable[[str, Path], str]) -> dict[str, Any]:
    return {key: name(key, value) if isinstance(value, Path) else value for key, value in values.items()}

"""Prints, saves and installs the style options of a `StylizeSettings` as a style file."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import CheckpointError, ConfigError, OutputError
from scenivid.machine import atomic
from scenivid.styles.card import check_safetensors
from scenivid.styles.names import check_name
from scenivid.styles.paths import built_in_dir, models_dir, names_file, resolve_style_file
from scenivid.styles.plugins import find_plugin
from scenivid.styles.style_file import OPTION_KEYS, REMOVABLE, as_toml, is_style_file
from scenivid.styles.zoo import find, load_style, model_values


def style_text(settings: StylizeSettings, description: str = "") -> str:
    """Return the style options of `settings` as the text of a style file, with every value spelled out.

    The text works in any folder if the style is built in or installed. Otherwise its paths are relative to
    the folder of the style's own file, and files outside that folder appear by name only.

    Raises:
        ConfigError: there is no such style.
    """
    values, style = _style_values(settings, description), settings.look.file
    if style.path is not None and not is_style_file(settings.style):
        # The files of an installed style can't be referenced from other folders, but can be inherited.
        own = {**style.values, "base": Path(style.base)}
        inherited = {key for key in values if isinstance(values[key], Path) and values[key] == own.get(key)}
        if inherited:
            values = {key: values[key] for key in values.keys() - inherited} | {"base": settings.style}
    folder = Path(os.path.realpath(style.path)).parent if style.path else None

    def relative(key: str, file: Path) -> str:
        return file.relative_to(folder).as_posix() if folder and file.is_relative_to(folder) else file.name

    return as_toml(_map_paths(values, relative))


def save_style(path: Path | str, settings: StylizeSettings, description: str = "") -> None:
    """Write the style options of `settings` as a style file, replacing any file at `path`.

    Images, LUTs and weights outside its folder are copied into a folder NAME.files next to it.

    Raises:
        ConfigError: there is no such style, or `path` doesn't end in .toml.
        OutputError: a file can't be copied or written.
    """
    path = Path(path)
    if not is_style_file(path.name):
        raise ConfigError(f"{path}: the name of a style file must end in .toml")
    folder = Path(os.path.realpath(path.parent))

    def copy_in(key: str, file: Path) -> str:
        file = Path(os.path.realpath(file))
        if not file.is_relative_to(folder):
            copy = folder / f"{path.stem}.files" / f"{key}{file.suffix}"
            copy.parent.mkdir(exist_ok=True)
            with file.open("rb") as source, atomic.atomic_write(copy) as part, part.open("wb") as target:
                shutil.copyfileobj(source, target)
            file = copy
        return file.relative_to(folder).as_posix()

    values = _style_values(settings, description)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        text = as_toml(_map_paths(values, copy_in))
        atomic.write_file(path, text)
    except OSError as exc:
        raise OutputError(f"{path} can't be saved: {exc.filename}: {exc.strerror or exc}") from exc


def install_style(path: Path, name: str | None = None) -> str:
    """Copy an ONNX model, or a style file and its files, into the models folder; return the style's name.

    Raises:
        ConfigError: the file is invalid, or the name is invalid or that of a built-in model.
        CheckpointError: the ONNX model doesn't work, or needs other files.
        OutputError: the models folder can't be written.
    """
    name = check_name(name or "-".join(path.stem.split()))
    if (built_in_dir() / f"{name.lower()}.safetensors").is_file():
        raise ConfigError(f"{name} is a built-in style: choose another name with --as NAME")
    if path.suffix.lower() == ".onnx":
        _check_onnx(path)
    save_style(models_dir() / f"{name}.toml", StylizeSettings(str(path)))
    return name


def _check_onnx(path: Path) -> None:
    """Check that the model runs without its folder, which may hold its weights or its style predictor."""
    with suppress(ConfigError):  # a style image is given with each run
        load_style(str(path))
    with TemporaryDirectory() as folder, suppress(ConfigError):
        try:
            load_style(str(shutil.copyfile(path, Path(folder, path.name))))
        except CheckpointError as exc:
            raise CheckpointError(
                f"{path} needs other files in its folder: use it there, with --style"
            ) from exc


def _style_values(settings: StylizeSettings, description: str) -> dict[str, Any]:
    """Return the keys and values of a style file whose base is the model itself; files are `Path` values."""
    style, model = settings.look, settings.model
    base: str | Path = model
    if (Path(model).suffix or Path(model).is_dir() or names_file(model)) and not find_plugin(model):
        base = Path(model) if model.lower().endswith(".onnx") else find(model)
        if not base.is_file():
            raise ConfigError(f"{model}: no such file")
        if base.suffix.lower() != ".onnx":
            check_safetensors(base)
    values = _deep_merge(model_values(model), style.file.values) | {"base": base}
    for key, name in zip(OPTION_KEYS, STYLE_OPTIONS, strict=True):
        value = getattr(settings, name)
        if value != getattr(StylizeSettings, name):
            values[key] = Path(value) if key in ("like", "style-image") else value
        elif (key in values or name in style.options) and value is not None:
            values[key] = value
    textures = {
        name: {key.replace("_", "-"): value for key, value in table.items()}
        for name, table in asdict(style.textures).items()
        if table is not None
    }
    values |= {"textures": textures} if textures else {}
    if isinstance(base, str):  # the name may refer to a style file with values that this style has removed
        values = _deep_merge(_removals(resolve_style_file(base).values), values)
    description = " ".join(description.split()) or style.file.description
    return values | ({"description": description} if description else {})


def _deep_merge(base: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(base)
    for key, value in overrides.items():
        nested = isinstance(value, dict) and isinstance(merged.get(key), dict)
        merged[key] = _deep_merge(merged[key], value) if nested else value
    return merged


def _removals(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that switch off the files and textures that a base style file sets."""
    removals: dict[str, Any] = {key: False for key in REMOVABLE if key in values and key != "grade"}
    return removals | ({"textures": dict.fromkeys(values["textures"], False)} if "textures" in values else {})


def _map_paths(values: Mapping[str, Any], to_text: Callable[[str, Path], str]) -> dict[str, Any]:
    return {key: to_text(key, value) if isinstance(value, Path) else value for key, value in values.items()}

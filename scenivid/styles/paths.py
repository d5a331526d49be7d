"""Locates the weights and style files of built-in and installed styles."""

from __future__ import annotations

from pathlib import Path

from scenivid import weights
from scenivid.errors import CheckpointError
from scenivid.machine import paths
from scenivid.styles.migration import move_out_of_cache
from scenivid.styles.presets import built_in
from scenivid.styles.style_file import StyleFile, is_style_file, read_style


def models_dir() -> Path:
    """The folder in which learned, imported and downloaded styles are installed."""
    folder = paths.data_dir() / "models"
    move_out_of_cache(folder)
    return folder


def installed_file(filename: str) -> Path:
    """The path of an installed file, or the path at which it would be installed."""
    return models_dir() / filename


def installed_files(suffix: str) -> list[Path]:
    """The installed files with this suffix."""
    return sorted(models_dir().glob(f"*{suffix}"))


def built_in_dir() -> Path:
    """The folder of the weights that come with the package."""
    return Path(weights.__path__[0])


def earlier_versions_dir() -> Path:
    """The folder of the earlier model versions of built-in styles: `aozora-1` is the first `aozora`."""
    return built_in_dir() / "earlier"


def earlier_versions(style: str | None = None) -> list[str]:
    """Names of the earlier model versions of one built-in style, or of all. They remain usable."""
    names = [path.stem for path in sorted(earlier_versions_dir().glob("*.safetensors"))]
    return [name for name in names if style in (None, name.rpartition("-")[0])]


def resolve_lite_path(path: Path) -> Path:
    """Map the repository path of a built-in lite model, as recipes and checkpoints store it, to its file.

    `scenivid/weights/aozora.safetensors` means `aozora-1`, since the current `aozora` isn't a lite model.
    """
    folders = path.absolute().parent.parts
    if folders[-2:] == ("scenivid", "weights"):
        version = f"{path.stem}-1"
    elif folders[-3:] == ("scenivid", "weights", "earlier"):
        version = path.stem
    else:
        return path
    return earlier_versions_dir() / f"{version}.safetensors" if version in earlier_versions() else path


def find_local(name_or_path: str) -> Path | None:
    """The weights file of a style; None if it isn't on this machine. Raises like `resolve_style_file`."""
    return find_weights(resolve_style_file(name_or_path).base)


def resolve_style_file(style: str) -> StyleFile:
    """Read the style file for a name or a path. A model without one gets a `StyleFile` that changes nothing.

    Raises:
        ConfigError: the file or one of its bases is missing or wrong.
    """
    if is_style_file(style):
        return read_style(Path(style), _files_named)
    files = _files_named(style)
    if not files or names_file(style):
        return StyleFile(style)
    if files[0].parent != models_dir() and find_weights(style) not in (None, _built_in_weights(style)):
        return StyleFile(style)  # the folder of a training run
    return read_style(files[0], _files_named)


def names_file(style: str) -> bool:
    """Whether `style` means an existing file. One that is named like a style must contain weights."""
    if not Path(style).is_file():
        return False
    if not (_files_named(style) or _named_weights(style)):
        return True
    from scenivid.styles.card import check_safetensors

    try:
        check_safetensors(Path(style))
    except CheckpointError:
        return False
    return True


def unshadow_preset(name: str) -> str:
    """Return a built-in style's name, or its file if weights in the current folder have taken that name."""
    is_shadowed = names_file(name) or style_in_run_folder(Path(name))
    return str(built_in()[name]) if is_shadowed else name


def style_files(only: str | None = None) -> dict[str, Path]:
    """The style file of every built-in or installed style that has one, or `only` of one, by name."""
    names = [*built_in(), *(file.stem for file in installed_files(".toml"))]
    return {name: files[0] for name in names if only in (None, name) and (files := _files_named(name))}


def _files_named(name: str) -> list[Path]:
    """The style files of a name, ignoring case. Installed files come first, but can't override built-in
    models."""
    installed = [file for file in installed_files(".toml") if file.stem.lower() == name.lower()]
    shipped = [file for stem, file in built_in().items() if stem == name.lower()]
    if name.lower() == "none" or not (installed or shipped):
        return []
    if _built_in_weights(name.lower()).is_file():
        return shipped
    return installed if installed_file(f"{name}.safetensors").is_file() else installed + shipped


def _built_in_weights(name: str) -> Path:
    return built_in_dir() / f"{name}.safetensors"


def find_weights(name_or_path: str) -> Path | None:
    """Like `find_local`, for a name or path that doesn't refer to a style file."""
    if names_file(name_or_path):
        return Path(name_or_path)
    return _named_weights(name_or_path) or style_in_run_folder(Path(name_or_path))


def _named_weights(name: str) -> Path | None:
    folders = (built_in_dir(), earlier_versions_dir(), models_dir())
    paths = (folder / f"{name}.safetensors" for folder in folders)
    return next((path for path in paths if path.is_file()), None)


def style_in_run_folder(folder: Path) -> Path | None:
    """The weights file in a training run's folder; None unless there is exactly one."""
    styles = list(folder.glob("*.safetensors"))
    return styles[0] if len(styles) == 1 else None

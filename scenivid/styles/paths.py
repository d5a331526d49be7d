"""Folders in which styles are kept on this machine."""

from __future__ import annotations

from pathlib import Path

from scenivid import weights
from scenivid.machine import paths
from scenivid.styles.presets import built_in
from scenivid.styles.style_file import StyleFile, is_style_file, read_style


def models_dir() -> Path:
    """Where learned, imported and downloaded styles are written."""
    return paths.data_dir() / "models"


def model_dirs() -> list[Path]:
    """The folders of installed styles, by precedence. Earlier releases installed them in the cache."""
    return list(dict.fromkeys([models_dir(), paths.cache_dir() / "models"]))


def installed_file(filename: str) -> Path:
    """An installed file, or where it belongs if there is none."""
    paths = [folder / filename for folder in model_dirs()]
    return next((path for path in paths if path.is_file()), paths[0])


def installed_files(suffix: str) -> list[Path]:
    """The installed files with this suffix, without those that a file of the same name hides."""
    found: list[Path] = []
    for folder in model_dirs():
        taken = {file.name.lower() for file in found}
        found += [file for file in sorted(folder.glob(f"*{suffix}")) if file.name.lower() not in taken]
    return found


def built_in_dir() -> Path:
    """Where the styles lie that come with the package."""
    return Path(weights.__path__[0])


def earlier_versions_dir() -> Path:
    """Folder of the earlier editions of embedded styles: `aozora-1` is the first `aozora`."""
    return built_in_dir() / "earlier"


def earlier_versions(style: str | None = None) -> list[str]:
    """Names of the earlier editions of an embedded style, or of all of them; they can still be used."""
    names = [path.stem for path in sorted(earlier_versions_dir().glob("*.safetensors"))]
    return [name for name in names if style in (None, name.rpartition("-")[0])]


def resolve_lite_path(path: Path) -> Path:
    """Where a lite network lies today that records and recipes name by its place in the repository.

    `scenivid/weights/aozora.safetensors` is `aozora-1` since that name has gone to another kind of network.
    """
    folders = path.absolute().parent.parts
    if folders[-2:] == ("scenivid", "weights"):
        edition = f"{path.stem}-1"
    elif folders[-3:] == ("scenivid", "weights", "earlier"):
        edition = path.stem
    else:
        return path
    return earlier_versions_dir() / f"{edition}.safetensors" if edition in earlier_versions() else path


def find_local(name_or_path: str) -> Path | None:
    """The weights of a style, or None if they aren't on this machine; nothing is downloaded.

    Raises:
        ConfigError: as `resolve_style_file`.
    """
    return _find_weights(resolve_style_file(name_or_path).base)


def resolve_style_file(style: str) -> StyleFile:
    """The style file of a name or a path; for a model without one, a value that changes nothing.

    Raises:
        ConfigError: the file or one of its bases is missing or wrong.
    """
    if is_style_file(style):
        return read_style(Path(style), _files_named)
    files = _files_named(style)
    if not files or Path(style).is_file():
        return StyleFile(style)
    if files[0].parent not in model_dirs() and _find_weights(style) not in (None, _built_in_weights(style)):
        return StyleFile(style)  # the folder of a training run
    return read_style(files[0], _files_named)


def style_files() -> dict[str, Path]:
    """The style file of every built-in or installed style that has one, by name."""
    names = [*built_in(), *(file.stem for file in installed_files(".toml"))]
    return {name: files[0] for name in names if (files := _files_named(name))}


def _files_named(name: str) -> list[Path]:
    """The style files of a name in any case. Installed styles hide built-in ones, except the models."""
    own = [file for file in installed_files(".toml") if file.stem.lower() == name.lower()]
    ours = [file for stem, file in built_in().items() if stem == name.lower()]
    if name.lower() == "none" or not (own or ours):
        return []
    if _built_in_weights(name.lower()).is_file():
        return ours
    return own if installed_file(f"{name}.safetensors").is_file() else own + ours


def _built_in_weights(name: str) -> Path:
    return built_in_dir() / f"{name}.safetensors"


def _find_weights(name_or_path: str) -> Path | None:
    folders = (built_in_dir(), earlier_versions_dir(), *model_dirs())
    paths = (Path(name_or_path), *(folder / f"{name_or_path}.safetensors" for folder in folders))
    return next((path for path in paths if path.is_file()), None) or style_in_run_folder(Path(name_or_path))


def style_in_run_folder(folder: Path) -> Path | None:
    """The style in the folder of a training; None if there isn't one, or more than one."""
    styles = list(folder.glob("*.safetensors"))
    return styles[0] if len(styles) == 1 else None

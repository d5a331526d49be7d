"""Folders in which styles are kept on this machine."""

from __future__ import annotations

from pathlib import Path

from scenivid import weights
from scenivid.machine import places
from scenivid.styles.presets import Preset, presets


def models_dir() -> Path:
    """Where imported and downloaded models are kept."""
    return places.cache_dir() / "models"


def embedded_dir() -> Path:
    """Where the styles lie that come with the package."""
    return Path(weights.__path__[0])


def earlier_dir() -> Path:
    """Folder of the earlier editions of embedded styles: `aozora-1` is the first `aozora`."""
    return embedded_dir() / "earlier"


def earlier_editions(style: str | None = None) -> list[str]:
    """Names of the earlier editions of an embedded style, or of all of them; they can still be used."""
    names = [path.stem for path in sorted(earlier_dir().glob("*.safetensors"))]
    return [name for name in names if style in (None, name.rpartition("-")[0])]


def lite_network(path: Path) -> Path:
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
    return earlier_dir() / f"{edition}.safetensors" if edition in earlier_editions() else path


def find_here(name_or_path: str) -> Path | None:
    """The file of a style, or None if it isn't on this machine; nothing is downloaded."""
    return _own_file(preset_of(name_or_path).base)


def preset_of(style: str) -> Preset:
    """The preset of that name; for any other style, one that changes nothing.

    A user's own style takes precedence over a preset of the same name.
    """
    return presets()[style] if style in presets() and _own_file(style) is None else Preset(style)


def _own_file(name_or_path: str) -> Path | None:
    folders = (embedded_dir(), earlier_dir(), models_dir())
    paths = (Path(name_or_path), *(folder / f"{name_or_path}.safetensors" for folder in folders))
    return next((path for path in paths if path.is_file()), None) or in_run(Path(name_or_path))


def in_run(folder: Path) -> Path | None:
    """The style in the folder of a training; None if there isn't one, or more than one."""
    styles = list(folder.glob("*.safetensors"))
    return styles[0] if len(styles) == 1 else None

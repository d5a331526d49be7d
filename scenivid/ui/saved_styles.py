"""Styles that users save in the web UI: a set of options with a thumbnail.

<home>/users/<user>/looks/<id>.toml     options of `scenivid stylize`, as in config.toml
                          <id>.jpg      the thumbnail
                          <id>.sky      the upload name of its sky, if any; the TOML has the file's name
                          <id>.like     the same for its reference image
                          <id>.removed  the TOML of the style that was deleted last, which can be restored
"""

from __future__ import annotations

import logging
import tomllib
from dataclasses import dataclass, field, fields
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError, join_names
from scenivid.machine import atomic
from scenivid.machine.toml import format_toml
from scenivid.renamed import rename_keys
from scenivid.style_tools.style_files import save_style
from scenivid.ui.archive import stream_zip
from scenivid.ui.choices import STYLE_OPTIONS, Choices, Files
from scenivid.ui.sources import Sources
from scenivid.ui.storage import Storage, clean_name, is_id, new_id

_MAX_STYLES = 100
"""Limit for each user."""
_MAX_NAME_LENGTH = 60
"""Characters of a saved style's name; the rest is cut off."""
_FILE_OPTIONS = ("sky", "like")
"""The options of a saved style that can be uploads."""
_REMOVED = ".removed"
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class SavedStyle:
    """A user's saved style, with the files of the options that are uploads."""

    id: str
    name: str
    choices: Choices
    files: Files = field(default_factory=dict)

    def as_json(self) -> dict[str, Any]:
        address = f"/api/looks/{self.id}"
        command = self.choices.command("videos", "stylized", False, self.files)
        return {
            "id": self.id, "name": self.name, "look": _explicit_options(self.choices),
            "command": command.replace("scenivid stylize", "scenivid batch", 1),
            "picture": f"{address}/picture", "file": f"{address}/file", "style_file": f"{address}/style",
        }  # fmt: skip


def save(storage: Storage, user: str, name: str, choices: Choices, thumbnail: bytes) -> SavedStyle:
    """Save a style with its JPEG thumbnail.

    Raises:
        ConfigError: it has painted keyframes, its name is not printable, or the user has too many styles.
    """
    if choices.painted:
        raise ConfigError("painted keyframes belong to one video and can't be saved in a style")
    name = " ".join(name.split())[:_MAX_NAME_LENGTH] or choices.style
    if not name.isprintable():
        raise ConfigError("a saved style's name must be printable")
    if len(load_all(storage, user)) >= _MAX_STYLES:
        raise ConfigError(f"{_MAX_STYLES} styles are saved already: delete some first")
    style = SavedStyle(new_id(), name, choices, _files(storage, user, choices))
    file = storage.saved_styles(user) / f"{style.id}.toml"
    file.with_suffix(".jpg").write_bytes(thumbnail)
    for option in style.files:
        file.with_suffix(f".{option}").write_text(choices.uploads[option], encoding="utf-8")
    values = _explicit_options(choices) | {option: path.name for option, path in style.files.items()}
    atomic.write_file(file, f"# {name}\n{format_toml(values)}")
    return style


def load_all(storage: Storage, user: str) -> list[SavedStyle]:
    """Load a user's saved styles, newest first. Unreadable ones are logged and left on disk."""
    files = sorted(storage.saved_styles(user).glob("*.toml"), key=lambda file: -file.stat().st_mtime_ns)
    styles = []
    for file in files:
        try:
            styles.append(_read(storage, user, file))
        except (OSError, ValueError, TypeError, ConfigError, InputError) as exc:
            _log.warning("the saved style %s is skipped: %s", file, exc)
    return styles


def upload_records(storage: Storage, user: str) -> list[Path]:
    """The files that name the uploads of a user's saved styles, whether or not those can be read."""
    return [file for option in _FILE_OPTIONS for file in storage.saved_styles(user).glob(f"*.{option}")]


def file_of(storage: Storage, user: str, style_id: str, suffix: str) -> Path:
    """Return a saved style's options (`.toml`) or thumbnail (`.jpg`); raise `InputError` if it is unknown."""
    file = storage.saved_styles(user) / f"{style_id}{suffix}"
    if not is_id(style_id) or not file.is_file():
        raise InputError(f"no saved style {style_id!r}")
    return file


def style_download(storage: Storage, user: str, style_id: str) -> tuple[str, bytes]:
    """The name and content of a saved style as a style file, or as a ZIP archive if it needs other files.

    Raises:
        InputError: no such saved style.
        ConfigError: its style is no longer installed.
    """
    style = _read(storage, user, file_of(storage, user, style_id, ".toml"))
    name = Path(clean_name(f"{style.name.replace('/', '-')}.toml"))
    settings = StylizeSettings(**{**_explicit_options(style.choices), **style.files})  # without config.toml
    with TemporaryDirectory() as folder:
        save_style(folder / name, settings, style.name)
        paths = sorted(path for path in Path(folder).rglob("*") if path.is_file())
        if len(paths) == 1:
            return paths[0].name, paths[0].read_bytes()
        members = [(path.relative_to(folder).as_posix(), path) for path in paths]
        return f"{name.stem}.zip", b"".join(stream_zip(members))


def delete(storage: Storage, user: str, style_id: str, undo: bool = False) -> None:
    """Delete a saved style, or raise `InputError`. With `undo`, it can be restored until the next `purge`."""
    file = file_of(storage, user, style_id, ".toml")
    purge(storage, user)
    file.rename(file.with_suffix(_REMOVED))
    if not undo:
        purge(storage, user)


def restore(storage: Storage, user: str, style_id: str) -> SavedStyle:
    """Restore the style that was deleted last; raise `InputError` for any other."""
    file = file_of(storage, user, style_id, _REMOVED)
    return _read(storage, user, file.rename(file.with_suffix(".toml")))


def purge(storage: Storage, user: str) -> None:
    """Delete for good the style that could still be restored."""
    for removed in storage.saved_styles(user).glob(f"*{_REMOVED}"):
        for file in removed.parent.glob(f"{removed.stem}.*"):
            file.unlink(missing_ok=True)


def _files(storage: Storage, user: str, choices: Choices) -> Files:
    uploads = choices.uploads
    return {name: Sources(storage).uploaded(user, uploads[name]) for name in _FILE_OPTIONS if name in uploads}


def _read(storage: Storage, user: str, file: Path) -> SavedStyle:
    text = file.read_text(encoding="utf-8")
    stored = rename_keys(tomllib.loads(text))
    known = {field.name for field in fields(Choices)}
    if unknown := sorted(stored.keys() - known):
        _log.warning("%s: unknown keys are ignored: %s", file, join_names(unknown, 5))
    values = {key: value for key, value in stored.items() if key in known}
    for option in _FILE_OPTIONS:
        if file.with_suffix(f".{option}").is_file():
            values[option] = file.with_suffix(f".{option}").read_text(encoding="utf-8")
    choices = Choices(**values)
    name = text.partition("\n")[0].removeprefix("# ")
    return SavedStyle(file.stem, name, choices, _files(storage, user, choices))


def _explicit_options(choices: Choices) -> dict[str, Any]:
    """Return the style options that were set, without those left to the base style."""
    return {name: value for name in STYLE_OPTIONS if (value := getattr(choices, name)) is not None}

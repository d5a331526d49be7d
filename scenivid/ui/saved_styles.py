"""Looks that people keep: a style and its dials, with a picture of their own frame.

<home>/users/<user>/looks/<id>.toml     options of `scenivid stylize`, as in config.toml
                          <id>.jpg      the picture
                          <id>.sky      the upload that is its sky, if any; the TOML has that file's name
                          <id>.like     the same for its reference image
"""

from __future__ import annotations

import contextlib
import json
import tomllib
from dataclasses import dataclass, field, fields
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.engine.style_files import save_style
from scenivid.errors import ConfigError, InputError
from scenivid.machine import atomic
from scenivid.ui.archive import stream_zip
from scenivid.ui.choices import NO_FILES, STYLE_OPTIONS, Choices, Files
from scenivid.ui.sources import Sources
from scenivid.ui.storage import Storage, clean_name, is_id, new_id

_MAX_STYLES = 100
"""Looks that a user can keep."""
_MAX_NAME_LENGTH = 60
"""Characters of a saved style's name; the rest is cut off."""
_FILE_OPTIONS = ("sky", "like")
"""The options of a saved style that can be uploads."""


@dataclass(frozen=True)
class SavedStyle:
    """A look that somebody keeps."""

    id: str
    name: str
    choices: Choices
    files: Files = field(default_factory=dict)

    def as_json(self) -> dict[str, Any]:
        """Plain values, for the API."""
        address = f"/api/looks/{self.id}"
        return {
            "id": self.id, "name": self.name, "look": _explicit_options(self.choices),
            "command": batch_command(self.choices, self.files),
            "picture": f"{address}/picture", "file": f"{address}/file", "style_file": f"{address}/style",
        }  # fmt: skip


def batch_command(choices: Choices, files: Files = NO_FILES) -> str:
    """The command line that gives a folder of films this look."""
    return choices.command("videos", "stylized", False, files).replace(
        "scenivid stylize", "scenivid batch", 1
    )


def save(place: Storage, user: str, name: str, choices: Choices, picture: bytes) -> SavedStyle:
    """Keep a look.

    Raises:
        ConfigError: there are too many, or the name is none.
    """
    if choices.painted:
        raise ConfigError("painted keyframes belong to one video and can't be saved in a style")
    name = " ".join(name.split())[:_MAX_NAME_LENGTH] or choices.style
    if not name.isprintable():
        raise ConfigError("a saved style's name must be printable")
    if len(load_all(place, user)) >= _MAX_STYLES:
        raise ConfigError(f"{_MAX_STYLES} styles are saved already: delete some first")
    look = SavedStyle(new_id(), name, choices, _files(place, user, choices))
    file = place.looks(user) / f"{look.id}.toml"
    file.with_suffix(".jpg").write_bytes(picture)
    for option in look.files:
        file.with_suffix(f".{option}").write_text(choices.uploads[option], encoding="utf-8")
    values = _explicit_options(choices) | {option: path.name for option, path in look.files.items()}
    lines = [f"{key} = {json.dumps(value, ensure_ascii=False)}" for key, value in values.items()]
    with atomic.atomic_write(file) as part:
        part.write_text("\n".join([f"# {name}", *lines, ""]), encoding="utf-8")
    return look


def load_all(place: Storage, user: str) -> list[SavedStyle]:
    """All of a user's looks, the last one first. What can't be read is passed over."""
    files = sorted(place.looks(user).glob("*.toml"), key=lambda file: -file.stat().st_mtime_ns)
    found = []
    for file in files:
        with contextlib.suppress(OSError, ValueError, TypeError, ConfigError, InputError):
            found.append(_read(place, user, file))
    return found


def file_of(place: Storage, user: str, number: str, suffix: str) -> Path:
    """Where a look (`.toml`) or its picture (`.jpg`) lies.

    Raises:
        InputError: no such look.
    """
    file = place.looks(user) / f"{number}{suffix}"
    if not is_id(number) or not file.is_file():
        raise InputError(f"no saved style {number!r}")
    return file


def style_download(place: Storage, user: str, number: str) -> tuple[str, bytes]:
    """The name and content of a saved style as a style file, or as a ZIP archive if it needs other files.

    Raises:
        InputError: no such saved style.
        ConfigError: its style is no longer installed.
    """
    look = _read(place, user, file_of(place, user, number, ".toml"))
    name = Path(clean_name(f"{look.name.replace('/', '-')}.toml"))
    with TemporaryDirectory() as folder:
        save_style(folder / name, look.choices.settings(files=look.files), look.name)
        paths = sorted(path for path in Path(folder).rglob("*") if path.is_file())
        if len(paths) == 1:
            return paths[0].name, paths[0].read_bytes()
        members = [(path.relative_to(folder).as_posix(), path) for path in paths]
        return f"{name.stem}.zip", b"".join(stream_zip(members))


def delete(place: Storage, user: str, number: str) -> None:
    """Remove a look.

    Raises:
        InputError: no such look.
    """
    file_of(place, user, number, ".toml").unlink()
    for suffix in ".jpg", *(f".{option}" for option in _FILE_OPTIONS):
        (place.looks(user) / f"{number}{suffix}").unlink(missing_ok=True)


def _files(place: Storage, user: str, choices: Choices) -> Files:
    uploads = choices.uploads
    return {name: Sources(place).uploaded(user, uploads[name]) for name in _FILE_OPTIONS if name in uploads}


def _read(place: Storage, user: str, file: Path) -> SavedStyle:
    text = file.read_text(encoding="utf-8")
    known = {field.name for field in fields(Choices)}
    values = {key: value for key, value in tomllib.loads(text).items() if key in known}
    for option in _FILE_OPTIONS:
        if file.with_suffix(f".{option}").is_file():
            values[option] = file.with_suffix(f".{option}").read_text(encoding="utf-8")
    choices = Choices(**values)
    return SavedStyle(
        file.stem, text.partition("\n")[0].removeprefix("# "), choices, _files(place, user, choices)
    )


def _explicit_options(choices: Choices) -> dict[str, Any]:
    """What was set; what a style decides itself is left out."""
    return {name: value for name in STYLE_OPTIONS if (value := getattr(choices, name)) is not None}

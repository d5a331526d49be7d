"""The field `shots` of a job: the entries of `--shots`, with uploads in place of files."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from scenivid.engine.shots.entries import read_entries
from scenivid.machine.toml import format_toml
from scenivid.styles.paths import names_file

SHOTS_FILE = "shots.toml"
"""The file that a job's equivalent command reads."""
_LISTS = "keep_face", "character", "object", "painted"
"""The options for which null is an empty list. For a file, it is the word none."""
Entries = tuple[Mapping[str, Any], ...]


def check_entries(shots: Entries) -> Entries | None:
    """Validate entries as the command line does, raising `ConfigError`, and spell keys with underscores."""
    read_entries(shots)
    return tuple({key.replace("-", "_"): value for key, value in entry.items()} for entry in shots) or None


def upload_key(index: int, option: str) -> str:
    """The key of an entry's upload among the files of its job."""
    return f"shots.{index}.{option}"


def with_files(entries: Entries, files: Mapping[str, Path]) -> list[dict[str, Any]]:
    """The entries with `files` in place of the uploads, and with the full path of a configured style file."""
    resolved = []
    for index, entry in enumerate(entries):
        values: dict[str, Any] = {
            name: files.get(upload_key(index, name), value) for name, value in entry.items()
        }
        if painted := entry.get("painted"):
            images = (files.get(upload_key(index, f"painted.{number}")) for number in range(len(painted)))
            values["painted"] = [_with_file(*pair) for pair in zip(painted, images, strict=True)]
        if names_file(entry.get("style", "")):
            values["style"] = Path(entry["style"]).absolute()
        resolved.append(values)
    return resolved


def format_shots(entries: Entries, files: Mapping[str, Path]) -> str:
    """The text of `SHOTS_FILE`."""
    tables = (
        {name.replace("_", "-"): _as_toml(name, value) for name, value in entry.items()}
        for entry in with_files(entries, files)
    )
    return "\n".join(f"[[shot]]\n{format_toml(table)}" for table in tables)


def _with_file(keyframe: str, file: Path | None) -> str:
    """Replace the upload in `NAME[@TIME]`."""
    name, *time = keyframe.partition("@")
    return "".join([str(file or name), *time])


def _as_toml(name: str, value: object) -> object:
    if value is None and name in _LISTS:
        return []
    return str(value) if isinstance(value, Path) else value

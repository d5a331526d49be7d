"""The field `shots` of a job: the entries of `--shots`, with uploads in place of files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from scenivid.engine.shots.entries import read_entries
from scenivid.errors import ConfigError
from scenivid.machine.toml import format_toml
from scenivid.styles.paths import names_file

SHOTS_FILE = "shots.toml"
"""The file in a job's folder that its command line reads."""
_LISTS = "keep_face", "character"
"""The options for which null is an empty list. For a file, it is the word none."""
Entries = Sequence[Mapping[str, Any]]


def check_entries(shots: object) -> tuple[dict[str, Any], ...] | None:
    """Validate entries as the command line does, and spell their keys with underscores.

    Raises:
        ConfigError: one is invalid, or `shots` is no list. Text would name a file of the server.
    """
    if not isinstance(shots, list | tuple):
        raise ConfigError(f'shots must be a list such as [{{"at": 4.9, "style": "scene"}}], got {shots!r}')
    read_entries(shots)
    return tuple({key.replace("-", "_"): value for key, value in entry.items()} for entry in shots) or None


def upload_key(index: int, option: str) -> str:
    """The key of an entry's upload among the files of its job."""
    return f"shots.{index}.{option}"


def format_shots(entries: Entries, files: Mapping[str, Path]) -> str:
    """The text of `SHOTS_FILE`, with `files` in place of the uploads."""
    tables = []
    for index, entry in enumerate(entries):
        values = {name: files.get(upload_key(index, name), value) for name, value in entry.items()}
        if names_file(entry.get("style", "")):  # a configured one, which isn't relative to the job's folder
            values["style"] = Path(entry["style"]).absolute()
        tables.append({name.replace("_", "-"): _as_toml(name, value) for name, value in values.items()})
    return "\n".join(f"[[shot]]\n{format_toml(table)}" for table in tables)


def _as_toml(name: str, value: object) -> object:
    if value is None and name in _LISTS:
        return []
    return str(value) if isinstance(value, Path) else value

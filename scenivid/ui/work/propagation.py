"""What painted frames make of their film: noted, so that each of its frames can be shown."""

from __future__ import annotations

import hashlib
import json
import shutil
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.keyframes.rendering.coverage import read_keyframes
from scenivid.machine.paths import cache_dir
from scenivid.ui.archive import unique_names
from scenivid.ui.choices import NO_FILES, Choices, Files

_NOTES = "notes.json"


def copy_keyframes(pictures: Sequence[Path], folder: Path) -> None:
    """Copy pictures into one folder, as `--painted` wants them; without any, nothing happens."""
    for name, path in zip(unique_names([path.name for path in pictures]), pictures, strict=True):
        folder.mkdir(exist_ok=True)
        if not (folder / name).exists():
            shutil.copyfile(path, folder / name)


def propagation_file(source: Path, choices: Choices) -> Path:
    """File that notes where painted frames of a film are carried to."""
    state = source.stat()
    wanted = [str(source), state.st_mtime_ns, state.st_size, choices.painted]
    return _file(f"window-{hashlib.sha256(json.dumps(wanted).encode()).hexdigest()[:24]}")


def is_propagated(stem: str) -> bool:
    """Whether there is a `propagation_file` of this name: stills and previews can be shown."""
    return _file(stem).is_file()


def keyframe_coverage(stem: str) -> dict[str, Any] | None:
    """For the `propagation_file` of this name: where the keyframes are, and where the next one is needed."""
    try:
        found = read_keyframes(Path(json.loads(_file(stem).read_text(encoding="utf-8"))["carried"]))
    except (OSError, ValueError, KeyError, TypeError):
        return None
    return found.as_json() if found else None


def _file(stem: str) -> Path:
    return cache_dir() / "painted" / f"{stem}.json"


def engine_settings(source: Path, choices: Choices, device: str, files: Files = NO_FILES) -> StylizeSettings:
    """`choices` for the engine, with what is known of painted frames if there are any.

    Raises:
        ConfigError: nothing is known of them.
    """
    plain = choices.settings(device, files)
    if not choices.painted:
        return plain
    try:
        held = json.loads(propagation_file(source, choices).read_text(encoding="utf-8"))
        style, carried = Path(held["style"]), Path(held["carried"])
    except (OSError, ValueError, KeyError, TypeError):
        style = carried = Path()
    if not (style.is_file() and carried.is_file()):
        raise ConfigError("these keyframes have not been propagated yet: call POST /api/painted first")
    return replace(plain, style=str(style), carried=carried)


def note_down(lines: Sequence[str], folder: Path) -> None:
    """Save what is said of painted frames."""
    (folder / _NOTES).write_text(json.dumps(lines), encoding="utf-8")


def read_notes(folder: Path) -> list[str]:
    """What is said of painted frames so far."""
    try:
        return [str(line) for line in json.loads((folder / _NOTES).read_text(encoding="utf-8"))]
    except (OSError, ValueError, TypeError):
        return []

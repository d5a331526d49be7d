"""The record that every run leaves, with which `--update` recognizes its output and finds its shots.

Records are kept in the user's state folder, under digests of the output's content and of its path, so they
change no output and follow one that is renamed. They hold only digests, frame numbers and timestamps.
"""

from __future__ import annotations

import hashlib
import json
import logging
import os
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from importlib import metadata
from math import ceil
from pathlib import Path
from typing import Any

import av

from scenivid.engine.resume.fingerprint import DRAWING_VERSION, Fingerprint, digest_json
from scenivid.engine.resume.journal import Boundary, ShotStart
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import OutputError, ScenividError, join_names
from scenivid.machine import atomic
from scenivid.machine.paths import private_dir
from scenivid.options import LOOK_OPTIONS, OPTIONS
from scenivid.video.digests import list_images, stat_digest
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.patterns import is_numbered

_PENDING_FILE = "record.json"
_BLOCKS = 16
_MIN_BLOCK_BYTES = 1024
"""A file is hashed in blocks, so that it is still recognized after some have changed."""
_READ_BYTES = 2**20
_NAMED_FRAMES = 20
_KEPT_S = 365 * 86400
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Record:
    """How an output was rendered."""

    look: str
    """`digest_look` of the run's settings."""
    resolved: Mapping[str, str]
    """The result of `digest_resolved`."""
    shots: Sequence[ShotStart]
    """Empty if they can't be copied."""
    looks: Sequence[str]
    """A digest of the settings of each shot."""
    end: Boundary
    effects: Sequence[str] = ()
    """As in `Report`."""
    names: Sequence[str] = field(default=(), compare=False)
    """The files of an image sequence. The kept record has only digests of them."""

    def leave_in(self, work_folder: Path) -> None:
        """Hand the record to `keep_record`, which may run on another machine."""
        with suppress(OSError):  # the output is complete
            atomic.write_json(work_folder / _PENDING_FILE, asdict(self))


@dataclass(frozen=True)
class EarlierOutput:
    """What `--update` replaces."""

    path: Path
    state: str | None
    """Its `stat_digest` at the start of the run; None if it doesn't exist."""
    record: Record | None = None
    obstacle: str = ""
    """Why there is no record from which shots can be copied."""

    def check_unchanged(self) -> None:
        if self.state is not None and self.path.exists() and stat_digest(self.path) != self.state:
            raise OutputError(f"{self.path} was changed by another program during this run: it was kept")


def find_earlier(
    source: Path, output: Path, target: Path, settings: StylizeSettings, fingerprint: Fingerprint
) -> EarlierOutput | None:
    """Identify the output that a run with `--update` replaces; None without that option.

    Args:
        target: the path to write, as `check_output` returns it.

    Raises:
        OutputError: scenivid hasn't written it or it has retouched frames, and `--overwrite` isn't set.
    """
    if not settings.update:
        return None
    if not target.exists() or (target.is_dir() and not list_images(target)):
        return EarlierOutput(target, None, obstacle="there is no earlier output")
    with atomic.output_errors(target):
        state, blocks = stat_digest(target), _digest_blocks(target)
        run = _describe_run(source, output, fingerprint)
        if (stored := _load_same_run(target, blocks, run) or _load(blocks)) is not None:
            obstacle = _find_change(stored, run)
        elif not settings.overwrite and (retouched := _find_retouched(target, blocks)):
            raise OutputError(
                f"{output} can't be updated, because that would replace retouched images"
                f" ({join_names(retouched, _NAMED_FRAMES)}): move them away, or pass --overwrite"
            )
        elif _is_changed_output(target, blocks):
            obstacle = "the output has changed"
        elif settings.overwrite:
            obstacle = "scenivid has no record of the output"
        else:
            raise OutputError(
                f"{output} can't be updated, because scenivid has no record of writing it on this computer:"
                " pass --overwrite to replace it, or choose another name"
            )
    if fingerprint.has_foreign_code and not (obstacle or settings.resume):
        obstacle = "the code of the model may have changed (--resume says that it hasn't)"
    if stored is None or obstacle:
        return EarlierOutput(target, state, obstacle=obstacle)
    try:
        values = stored["record"]
        shots = [ShotStart.from_json(start) for start in values["shots"]]
        return EarlierOutput(
            target, state, Record(**values | {"shots": shots, "end": Boundary(**values["end"])})
        )
    except (KeyError, TypeError, AttributeError):
        return EarlierOutput(target, state, obstacle="its record is damaged")


def keep_record(
    work_folder: Path, source: Path, output: Path, target: Path, fingerprint: Fingerprint
) -> None:
    """Store the record of a finished output. A failure costs only the next update, so it is merely logged."""
    try:
        record = json.loads((work_folder / _PENDING_FILE).read_text(encoding="utf-8"))
        blocks = _digest_blocks(target, names=record.pop("names"))
        size = target.stat().st_size
        stored = _describe_run(source, output, fingerprint) | {
            "blocks": blocks,
            "size": size,
            "record": record,
        }
        for key in blocks, _path_key(target):
            path = _record_file(key)
            path.parent.mkdir(parents=True, exist_ok=True)
            atomic.write_json(path, stored)
            for other in path.parent.iterdir():
                if other.stat().st_mtime < time.time() - _KEPT_S:
                    other.unlink()
    except (OSError, ScenividError) as error:
        _log.debug("the record for --update was not kept: %s", error)


def digest_resolved(resolved: Mapping[str, Any]) -> dict[str, str]:
    """Digest each automatic choice but the batch size, which follows the free memory."""
    return {name: digest_json(value) for name, value in resolved.items() if name != "batch"}


def list_changes(before: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    """The names whose digests differ."""
    return sorted(name for name in before.keys() | now.keys() if before.get(name) != now.get(name))


def _describe_run(source: Path, output: Path, fingerprint: Fingerprint) -> dict[str, Any]:
    """All that must stay the same for any shot to be copied."""
    whole_file = OPTIONS.keys() - {*LOOK_OPTIONS, "audio"}
    is_unchanged = stat_digest(source) == fingerprint.state  # it may have changed during the run
    versions = [one.version for one in metadata.distributions(name="scenivid")]  # a mere checkout has none
    return {
        "version": [*versions[:1], DRAWING_VERSION, av.__version__],
        "source": is_unchanged and (fingerprint.content or fingerprint.stamp),
        "format": digest_json(output.name if is_numbered(output) else output.suffix.lower()),
        "options": {name: digest_json(fingerprint.settings.get(name)) for name in whole_file},
    }


def _find_change(stored: Mapping[str, Any], current: Mapping[str, Any]) -> str:
    if stored.get("version") != current["version"]:
        return "another version of scenivid or PyAV has written the output"
    for key in "source", "format":
        if stored.get(key) != current[key]:
            return f"the {key} has changed"
    if names := list_changes(stored.get("options", {}), current["options"]):
        return f"--{names[0].replace('_', '-')} has changed"
    return ""


def _load_same_run(target: Path, blocks: Mapping[str, str], run: Mapping[str, Any]) -> dict[str, Any] | None:
    """The record of a folder that has all its frames. The same run leaves any other images there alone."""
    stored = _load(_path_key(target)) or {}
    written = stored.get("blocks")
    is_intact = target.is_dir() and isinstance(written, dict) and written.items() <= blocks.items()
    return stored if is_intact and not _find_change(stored, run) else None


def _find_retouched(target: Path, blocks: Mapping[str, str]) -> list[str]:
    """The names of the frames, or of the single image, that differ from what scenivid wrote at this path."""
    written = (_load(_path_key(target)) or {}).get("blocks")
    if not isinstance(written, dict):
        return []
    if target.is_file():
        return [target.name] if target.suffix.lower() in STILL_SUFFIXES and blocks != written else []
    keys = {entry.name: digest_json(entry.name) for entry in list_images(target)}
    return sorted(name for name, key in keys.items() if key in written and written[key] != blocks.get(key))


def _is_changed_output(target: Path, blocks: Mapping[str, str]) -> bool:
    """Whether at least half of the output is what scenivid wrote there, and a folder has no other frames."""
    stored = _load(_path_key(target)) or {}
    written, size = stored.get("blocks"), stored.get("size")
    if not isinstance(written, dict) or not isinstance(size, int):
        return False
    if target.is_file():
        blocks = _digest_blocks(target, size)
    elif not blocks.keys() <= written.keys():
        return False
    matches = len(blocks.items() & written.items())
    return matches > 0 and 2 * matches >= min(len(blocks), len(written))


def _digest_blocks(target: Path, size: int | None = None, names: Iterable[str] = ()) -> dict[str, str]:
    """Digest each frame of a folder, or only `names`; or each block of a file, split as one of this size."""
    if target.is_dir():
        names = names or [entry.name for entry in list_images(target)]
        return {digest_json(name): _digest_frame(target / name) for name in names}
    length = max(_MIN_BLOCK_BYTES, ceil((size or target.stat().st_size) / _BLOCKS))
    blocks = {}
    with target.open("rb") as file:
        for start in range(0, target.stat().st_size, length):
            digest = hashlib.sha256()
            for offset in range(0, length, _READ_BYTES):
                digest.update(file.read(min(_READ_BYTES, length - offset)))
            blocks[str(start)] = digest.hexdigest()[:20]
    return blocks


def _digest_frame(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()[:20]


def _path_key(target: Path) -> str:
    return os.fspath(target.resolve())


def _record_file(key: object) -> Path:
    name = digest_json(key)
    return private_dir("renders") / name[:2] / f"{name}.json"  # small folders are quick to prune


def _load(key: object) -> dict[str, Any] | None:
    try:
        values = json.loads(_record_file(key).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return None
    return values if isinstance(values, dict) else None

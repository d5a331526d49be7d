"""The sources that the web UI may read: uploads, and files under the folders given with --folder."""

from __future__ import annotations

import contextlib
import shutil
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from scenivid.engine.preview.footage import Footage
from scenivid.errors import ConfigError, InputError
from scenivid.machine.paths import cached_by_file
from scenivid.ui.choices import Choices
from scenivid.ui.storage import UPLOAD, Storage, clean_name, delete_upload, is_id, new_id
from scenivid.video.info import VideoInfo
from scenivid.video.open import probe
from scenivid.video.poster import poster_time
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.transparency import is_transparent

PART = ".part"
_HEIF_SUFFIXES = (".heic", ".heif", ".avif")
"""Suffixes of images that are decoded as one-frame videos."""
_DEFAULT_READING = ReadSettings()


@dataclass(frozen=True)
class SourceFile(Footage):
    """A video, image or image sequence, with the properties that the front end needs."""

    name: str
    """Its name in the API: `upload:<id>`, or its path."""
    title: str
    """The file's name, for display."""
    frames: int | None
    hdr: bool = False
    transparent: bool = False
    """Whether it is a video with transparency."""

    @classmethod
    def from_info(
        cls, name: str, path: Path, info: VideoInfo, reading: ReadSettings = _DEFAULT_READING
    ) -> SourceFile:
        photograph = info.frames == 1 and path.suffix.lower() in _HEIF_SUFFIXES
        still = path.is_file() and (len(info.names) == 1 or photograph)
        duration = None if still or info.duration is None else float(info.duration)
        size, rate_hz = (info.width, info.height), float(info.rate_hz)
        return cls(
            path, *size, rate_hz, duration, still, reading, name, path.name, info.frames, info.color.hdr,
            transparent=not still and is_transparent(info),
        )  # fmt: skip

    def with_format(self, choices: Choices) -> Choices:
        """Return `choices` with a format that keeps the transparency, unless they name one."""
        if choices.format is not None or not (
            self.transparent or (choices.outside == "transparent" and not self.still)
        ):
            return choices
        return replace(choices, format="mov-prores" if self.hdr and choices.hdr == "keep" else "webm")

    def check_start(self, start: float | None) -> None:
        """Raise `ConfigError` if a range would begin after the last frame."""
        if self.duration is not None and (start or 0) >= self.duration:
            raise ConfigError(f"start is beyond the end of {self.title} ({self.duration:.1f} s)")

    def find_poster_time(self) -> float:
        """As `poster_at`, and 0 for an image."""
        return 0.0 if self.still else poster_at(self.path, self.reading)

    def as_json(self) -> dict[str, Any]:
        """Serialize for the API, without the server's path."""
        values = asdict(self)
        del values["path"], values["reading"]
        return values | {"poster": self.find_poster_time()}


@dataclass(frozen=True)
class Sources:
    """Resolves the source names of the API to files."""

    storage: Storage
    folders: tuple[Path, ...] = ()
    """Files below these may be named by their path."""

    def find(self, user: str, name: str, choices: Choices | None = None) -> SourceFile:
        """Find and probe a source; with `choices`, it is read as their job would read it.

        Raises:
            InputError: it doesn't exist, is outside the folders, or is neither a video nor an image.
            ConfigError: config.toml or an environment variable is invalid.
        """
        path = self.uploaded(user, name) if name.startswith(UPLOAD) else self._resolve_path(name)
        reading = _DEFAULT_READING if choices is None else choices.resolve_reading(path)
        try:  # only a frame rate changes the description
            info = cached_probe(path, reading) if reading.rate_hz else cached_probe(path)
        except FileNotFoundError as exc:
            raise InputError(f"{path.name} no longer exists") from exc
        except InputError as exc:
            raise InputError(str(exc).replace(f"{path}", path.name)) from exc
        return SourceFile.from_info(name, path, info, reading)

    def begin_upload(self, user: str, name: str) -> tuple[str, Path]:
        """Return a new upload's name and the partial file to write; call `finish_upload` afterwards."""
        upload_id = new_id()
        folder = self.storage.uploads(user) / upload_id
        folder.mkdir()
        return f"{UPLOAD}{upload_id}", folder / f"{clean_name(name)}{PART}"

    def finish_upload(self, user: str, name: str, part: Path) -> SourceFile:
        """Rename a complete upload and probe it.

        Raises:
            InputError: it is neither a video nor an image, and has been deleted.
        """
        try:
            part.replace(part.with_name(part.name.removesuffix(PART)))
            return self.find(user, name)
        except BaseException:
            self.drop_upload(part)
            raise

    def add_upload(self, user: str, file: Path) -> SourceFile:
        """Copy a file that the server has made into a user's uploads."""
        name, part = self.begin_upload(user, file.name)
        shutil.copyfile(file, part)
        return self.finish_upload(user, name, part)

    def drop_upload(self, part: Path) -> None:
        """Delete an upload, complete or not."""
        delete_upload(part.parent)

    def uploaded(self, user: str, name: str) -> Path:
        """Return the file of a complete upload; raise `InputError` if there is none of this name."""
        upload_id = name.removeprefix(UPLOAD)
        if is_id(upload_id):
            with contextlib.suppress(OSError):
                for path in (self.storage.uploads(user) / upload_id).iterdir():
                    if not path.name.endswith(PART):
                        self.storage.touch(path)
                        return path
        raise InputError(f"no upload {name!r}: upload the file first")

    def _resolve_path(self, name: str) -> Path:
        if not self.folders:
            raise InputError("the server was started without --folder: upload the file instead")
        if not name or "\0" in name:
            raise InputError("enter a file name")
        try:
            path = Path(name)
            if not path.is_absolute():
                path = self.folders[0] / path
            path = path.resolve(strict=True)
            inside = any(path.is_relative_to(folder) for folder in self.folders)
        except (OSError, RuntimeError, ValueError):
            inside = False
        if not inside:  # one message for both cases, so that it doesn't reveal which files exist
            allowed = ", ".join(str(folder) for folder in self.folders)
            raise InputError(f"{name}: no such file in {allowed}")
        if not (path.is_file() or path.is_dir()):
            raise InputError(f"{name}: neither a file nor a folder")
        return path


cached_probe = cached_by_file(probe)
"""Every move of a slider asks for it again."""


@cached_by_file
def poster_at(path: Path, reading: ReadSettings = _DEFAULT_READING) -> float:
    """Return the time in seconds of a frame that is not blank, which is the default for previews."""
    try:
        return float(poster_time(path, reading))
    except InputError:  # reported when the frame itself is requested
        return 0.0


def resolve_folders(folders: Sequence[Path]) -> tuple[Path, ...]:
    """Resolve symbolic links in the folders; raise `InputError` if one doesn't exist."""
    for folder in folders:
        if not folder.is_dir():
            raise InputError(f"{folder}: no such folder")
    return tuple(folder.resolve() for folder in folders)

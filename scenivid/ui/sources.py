"""What may be stylized: files that were brought, and files below the folders named at start."""

from __future__ import annotations

import contextlib
import shutil
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

from scenivid.errors import InputError
from scenivid.ui.storage import UPLOAD, Storage, clean_name, is_id, new_id
from scenivid.ui.uploads import PART
from scenivid.video.info import VideoInfo
from scenivid.video.open import probe
from scenivid.video.poster import poster_time

_HEIF_SUFFIXES = (".heic", ".heif", ".avif")
"""Suffixes of pictures that are read as videos are."""


@dataclass(frozen=True)
class SourceFile:
    """Something that can be stylized."""

    name: str
    """How the API calls it: `upload:<id>`, or its path."""
    path: Path
    title: str
    """The file's name, for display."""
    width: int
    height: int
    rate_hz: float
    frames: int | None
    duration: float | None
    """Seconds."""
    still: bool
    """A picture: one frame, without a length."""
    hdr: bool = False

    def as_json(self) -> dict[str, Any]:
        """Plain values, for the API. Where it lies isn't said."""
        values = asdict(self)
        del values["path"]
        return values | {"poster": 0.0 if self.still else poster_at(self.path)}


@dataclass(frozen=True)
class Sources:
    """Everything that a user may name."""

    place: Storage
    folders: tuple[Path, ...] = ()
    """Files below these may be named by their path."""

    def find(self, user: str, name: str) -> SourceFile:
        """The source of this name.

        Raises:
            InputError: no such thing, not below the folders, or no video and no picture.
        """
        path = self.uploaded(user, name) if name.startswith(UPLOAD) else self._named(name)
        try:
            info = cached_probe(path)
        except FileNotFoundError as exc:
            raise InputError(f"{path.name} no longer exists") from exc
        except InputError as exc:
            raise InputError(str(exc).replace(f"{path}", path.name)) from exc
        return describe_source(name, path, info)

    def begin_upload(self, user: str, name: str) -> tuple[str, Path]:
        """A name for the API, and the file to fill; `finish_upload` comes after."""
        number = new_id()
        folder = self.place.uploads(user) / number
        folder.mkdir()
        return f"{UPLOAD}{number}", folder / f"{clean_name(name)}{PART}"

    def finish_upload(self, user: str, name: str, part: Path) -> SourceFile:
        """The file is whole: what is it?

        Raises:
            InputError: neither a video nor a picture; nothing of it is kept.
        """
        try:
            part.replace(part.with_name(part.name.removesuffix(PART)))
            return self.find(user, name)
        except BaseException:
            self.drop_upload(part)
            raise

    def drop_upload(self, part: Path) -> None:
        """Forget what came of a file so far."""
        shutil.rmtree(part.parent, ignore_errors=True)

    def uploaded(self, user: str, name: str) -> Path:
        """The file of an upload.

        Raises:
            InputError: there is none of this name.
        """
        number = name.removeprefix(UPLOAD)
        if is_id(number):
            with contextlib.suppress(OSError):
                for path in (self.place.uploads(user) / number).iterdir():
                    if not path.name.endswith(PART):
                        self.place.touch(path)
                        return path
        raise InputError(f"no upload {name!r}: upload the file first")

    def _named(self, name: str) -> Path:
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
        if not inside:  # the same for what isn't there: nobody learns which files there are
            places = ", ".join(str(folder) for folder in self.folders)
            raise InputError(f"{name}: no such file in {places}")
        if not (path.is_file() or path.is_dir()):
            raise InputError(f"{name}: neither a file nor a folder")
        return path


def cached_probe(path: Path) -> VideoInfo:
    """What `probe` says, asked once as long as the file is the same: every move of a dial asks.

    Raises:
        FileNotFoundError: it is gone.
        InputError: neither a video nor a picture.
    """
    state = path.stat()
    return _cached_probe(path, state.st_mtime_ns, state.st_size)


@lru_cache(maxsize=64)
def _cached_probe(path: Path, changed_ns: int, size: int) -> VideoInfo:
    return probe(path)


def poster_at(path: Path) -> float:
    """Seconds at which a film shows something: the moment that is seen where no other is asked for."""
    state = path.stat()
    return _poster_at(path, state.st_mtime_ns, state.st_size)


@lru_cache(maxsize=64)
def _poster_at(path: Path, changed_ns: int, size: int) -> float:
    try:
        return float(poster_time(path))
    except InputError:  # whoever wants to see the frame is told
        return 0.0


def resolve_folders(folders: Sequence[Path]) -> tuple[Path, ...]:
    """The folders as they really are.

    Raises:
        InputError: one isn't there.
    """
    for folder in folders:
        if not folder.is_dir():
            raise InputError(f"{folder}: no such folder")
    return tuple(folder.resolve() for folder in folders)


def describe_source(name: str, path: Path, info: VideoInfo) -> SourceFile:
    """What the page needs to know of a source."""
    photograph = info.frames == 1 and path.suffix.lower() in _HEIF_SUFFIXES
    still = path.is_file() and (len(info.names) == 1 or photograph)
    return SourceFile(
        name,
        path,
        path.name,
        info.width,
        info.height,
        float(info.rate_hz),
        info.frames,
        None if still or info.duration is None else float(info.duration),
        still,
        info.color.hdr,
    )

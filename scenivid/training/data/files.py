"""Lists the files of training data, in folder trees and WebDataset shards (.tar)."""

from __future__ import annotations

import tarfile
from collections import defaultdict, deque
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import IO, cast

from scenivid.errors import DataError, join_names
from scenivid.machine import cloud
from scenivid.machine.hidden import is_hidden
from scenivid.video.formats import STILL_SUFFIXES

HEIC_SUFFIXES = (".heic", ".heif")
PHOTO_SUFFIXES = frozenset((*STILL_SUFFIXES, *HEIC_SUFFIXES, ".avif", ".jp2"))
_METADATA_SUFFIXES = frozenset((".json", ".jsonl", ".html", ".toml", ".ini", ".db"))
"""Suffixes of files that describe a data set or a folder: skipped without a warning."""
_RUN_FILES = ("chain.json", "log.jsonl")
"""Files that mark the output of a training run, which must not learn from its own samples."""
_MAX_NAMED = 3
"""Skipped files that are named for each reason."""


@dataclass(frozen=True)
class ImageEntry:
    """One image: a file, or a member of a tar file."""

    path: Path
    """The image, or the tar file that holds it."""
    name: str
    """Path below the folder (or inside the tar file), with forward slashes."""
    offset: int | None = None
    """Position where its bytes begin in the tar file; None for a plain file."""
    size: int = 0

    @contextmanager
    def open(self) -> Iterator[IO[bytes]]:
        """Open the encoded image as a seekable file, without reading all of it."""
        if self.offset is None:
            with self.path.open("rb") as file:
                yield file
            return
        member = tarfile.TarInfo(self.name)  # a lookup by name would scan the entire archive
        member.offset_data, member.size = self.offset, self.size
        with tarfile.open(self.path, "r:") as shard:
            yield cast(IO[bytes], shard.extractfile(member))

    def read(self) -> bytes:
        """Read the encoded bytes."""
        with self.open() as file:
            return file.read()

    @property
    def key(self) -> str:
        """The name without its suffix, which the two images of a pair share."""
        return str(PurePosixPath(self.name).with_suffix(""))

    @property
    def suffix(self) -> str:
        """The suffix of the name, in lower case."""
        return PurePosixPath(self.name).suffix.lower()

    @property
    def folder(self) -> Path:
        """The folder that `name` is relative to, or that holds the tar file."""
        return self.path.parents[self.name.count("/") if self.offset is None else 0]


class SkippedFiles:
    """The names of skipped files, by reason. Its text is "2 animated: a.gif, b.gif; 1 unreadable: c"."""

    def __init__(self) -> None:
        self._names: dict[str, list[str]] = defaultdict(list)

    def add(self, name: str, reason: str) -> None:
        self._names[reason].append(name)

    def __len__(self) -> int:
        return sum(map(len, self._names.values()))

    def __str__(self) -> str:
        groups = self._names.items()
        return "; ".join(f"{len(names)} {why}: {join_names(names, _MAX_NAMED)}" for why, names in groups)


def list_files(location: Path) -> tuple[list[ImageEntry], SkippedFiles]:
    """List the files below a folder and inside its tar files, sorted. A file lists itself.

    Links are followed, and each folder is listed once. Hidden files and metadata are left out silently.

    Raises:
        DataError: a *.tar file is not an uncompressed tar archive.
    """
    skipped = SkippedFiles()
    if location.is_file():
        root, paths = location.parent, [location]
    else:
        root, paths = location, sorted(_walk(location, skipped))
    entries: list[ImageEntry] = []
    for path in paths:
        if path.suffix == ".tar":
            entries += _members(path)
        else:
            entries.append(ImageEntry(path, path.relative_to(root).as_posix()))
    return [entry for entry in entries if entry.suffix not in _METADATA_SUFFIXES], skipped


def _walk(root: Path, skipped: SkippedFiles) -> Iterator[Path]:
    def skip(path: Path, reason: str) -> None:
        skipped.add(path.relative_to(root).as_posix(), reason)

    pending, visited = deque([root]), set(root.resolve().parents)
    while pending:
        path = pending.popleft()
        try:
            if path.is_file():
                yield path
            elif path.is_dir() and path.resolve() in visited:
                skip(path, "already included")
            elif path != root and any((path / name).is_file() for name in _RUN_FILES):
                skip(path, "training output")
            else:
                children = sorted(child for child in path.iterdir() if not is_hidden(child))
                visited.add(path.resolve())
                # Links come last, so that a folder keeps its own name if a link leads to it as well.
                pending.extendleft(child for child in children if not child.is_symlink())
                pending.extend(child for child in children if child.is_symlink())
                for name in cloud.undownloaded_files(path):
                    skip(path / name, "not downloaded from cloud storage")
        except OSError:  # no permission, or a broken link
            skip(path, "unreadable")


def _members(path: Path) -> Iterator[ImageEntry]:
    try:
        with tarfile.open(path, "r:") as shard:
            for member in shard:
                if member.isfile():
                    yield ImageEntry(path, member.name, member.offset_data, member.size)
    except tarfile.TarError as exc:
        raise DataError(f"{path} is not an uncompressed tar file: {exc}") from exc

"""Finds, validates and decodes training images in folder trees and WebDataset shards (.tar)."""

from __future__ import annotations

import logging
import tarfile
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, cast

from PIL import Image

from scenivid.errors import DataError
from scenivid.video.reading.images.profiles import DECODE_ERRORS, decode_srgb

_log = logging.getLogger(__name__)

_METADATA_SUFFIXES = frozenset((".json", ".jsonl", ".html", ".toml"))
"""Suffixes of files that describe a data set: skipped without a warning."""
_DECODE_ERRORS = (*DECODE_ERRORS, tarfile.TarError)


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


def scan(folder: Path, min_side: int = 32) -> tuple[ImageEntry, ...]:
    """List the usable images below `folder`, including those inside *.tar files, sorted by name.

    Only headers are read. Files that are not images, are animated or have a side below `min_side` pixels are
    skipped. One warning counts them, and those that need conversion (CMYK, 16-bit, transparent).

    Raises:
        DataError: the folder doesn't exist, or contains no usable image.
    """
    if not folder.is_dir():
        raise DataError(f"{folder} is not a folder; it should contain the training images")
    candidates = [
        entry for entry in list_files(folder) if PurePosixPath(entry.name).suffix not in _METADATA_SUFFIXES
    ]
    with ThreadPoolExecutor(8) as pool:
        verdicts = list(pool.map(partial(_inspect, min_side=min_side), candidates))
    usable = tuple(entry for entry, (skip, _) in zip(candidates, verdicts, strict=True) if skip is None)
    skipped = Counter(skip for skip, _ in verdicts if skip is not None)
    converted = Counter(
        conversion for skip, conversion in verdicts if skip is None and conversion is not None
    )
    if not usable:
        raise DataError(f"{folder} contains no usable image ({_summary(skipped) or 'it is empty'})")
    if skipped or converted:
        groups = {"skipped": skipped, "converted to 8-bit RGB": converted}
        notes = [
            f"{counts.total()} {label} ({_summary(counts)})" for label, counts in groups.items() if counts
        ]
        _log.warning("%s: %d images used, %s", folder, len(usable), ", ".join(notes))
    return usable


def list_files(folder: Path) -> Iterator[ImageEntry]:
    """All files below `folder` and inside its tar files, sorted, hidden ones left out.

    Raises:
        DataError: a *.tar file is not an uncompressed tar archive.
    """
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder).as_posix()
        if any(part.startswith(".") for part in name.split("/")) or not path.is_file():
            continue
        if path.suffix == ".tar":
            yield from _members(path)
        else:
            yield ImageEntry(path, name)


def decode(entry: ImageEntry) -> Image.Image:
    """Decode an image to 8-bit sRGB, applying its EXIF orientation and compositing it over white.

    Raises:
        DataError: the bytes can't be decoded.
    """
    try:
        return decode_srgb(entry.read())
    except _DECODE_ERRORS as exc:
        raise DataError(f"{entry.path} ({entry.name}) can't be decoded: {exc}") from exc


def _members(path: Path) -> Iterator[ImageEntry]:
    try:
        with tarfile.open(path, "r:") as shard:
            for member in shard:
                if member.isfile():
                    yield ImageEntry(path, member.name, member.offset_data, member.size)
    except tarfile.TarError as exc:
        raise DataError(f"{path} is not an uncompressed tar file: {exc}") from exc


def _inspect(entry: ImageEntry, min_side: int) -> tuple[str | None, str | None]:
    """Return the reason to skip an image, or None, and the conversion it needs, or None, from its header."""
    try:
        with entry.open() as file, Image.open(file) as image:
            if getattr(image, "is_animated", False) and image.format != "MPO":
                return "animated", None
            if min(image.size) < min_side:
                return f"smaller than {min_side} px", None
            if image.mode == "CMYK":
                return None, "CMYK"
            if image.mode.startswith("I"):
                return None, "16-bit"
            return None, "transparent" if image.has_transparency_data else None
    except _DECODE_ERRORS:
        return "not an image", None


def _summary(counts: Counter[str]) -> str:
    return ", ".join(f"{number} {reason}" for reason, number in counts.most_common())

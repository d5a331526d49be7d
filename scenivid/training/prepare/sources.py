"""Finds the videos and photographs that a data set is built from."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, count
from pathlib import Path

from scenivid.errors import ConfigError, DataError
from scenivid.machine.text import read_json
from scenivid.training.data.files import PHOTO_SUFFIXES, ImageEntry, list_files
from scenivid.video.formats import VIDEO_SUFFIXES

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class DatasetSource:
    """One video or one photograph."""

    name: str
    """Unique prefix of the names of its images, with forward slashes."""
    entry: ImageEntry
    """Its file; a photograph may be inside a tar file."""

    @property
    def is_video(self) -> bool:
        return self.entry.suffix not in PHOTO_SUFFIXES

    @property
    def key(self) -> str:
        """Identifies the source across runs: its resolved path, and its name inside a tar file."""
        location = self.entry.path.resolve().as_posix()
        return location if self.entry.offset is None else f"{location}!{self.entry.name}"

    @property
    def bytes(self) -> int:
        """File size in bytes; 0 if the file no longer exists."""
        if self.entry.offset is not None:
            return self.entry.size
        try:
            return self.entry.path.stat().st_size
        except OSError:
            return 0


def find_sources(inputs: Sequence[Path], known: Mapping[str, str], exclude: Path) -> list[DatasetSource]:
    """Find the videos and photographs in the files and folders `inputs`, by suffix and in order.

    Args:
        known: names by key from an earlier run; those sources keep them.
        exclude: the output folder, which is skipped.

    Raises:
        DataError: an input doesn't exist, or there are no sources.
    """
    taken, sources = set(known.values()), dict[str, DatasetSource]()
    for location in inputs:
        for entry in _media_entries(location, exclude):
            key = DatasetSource("", entry).key
            if key not in sources:
                sources[key] = DatasetSource(known.get(key) or _unique_name(entry.name, taken), entry)
                taken.add(sources[key].name)
    if not sources:
        locations = ", ".join(map(str, inputs)) or "no inputs"
        raise DataError(f"no videos or photographs in {locations}: give files, or folders of them")
    return list(sources.values())


def read_frame_list(path: Path) -> dict[str, tuple[int, ...]]:
    """Read and sort a JSON list of frames, {"video's name without suffix": [frame numbers from 0]}.

    This is the layout of Scenimefy's published list.

    Raises:
        ConfigError: it can't be read, or has another layout.
    """
    try:
        listed = read_json(path)
    except OSError as exc:
        raise ConfigError(f"the list of frames {path} can't be read: {exc.strerror or exc}") from exc
    valid = isinstance(listed, dict) and all(
        isinstance(numbers, list)
        and all(isinstance(n, int) and not isinstance(n, bool) and n >= 0 for n in numbers)
        for numbers in listed.values()
    )
    if not valid or not listed:
        raise ConfigError(
            f'{path} is not a list of frames: expected {{"name of a video": [numbers from 0], …}}'
        )
    return {name: tuple(sorted(set(numbers))) for name, numbers in listed.items()}


def _media_entries(location: Path, exclude: Path) -> Iterator[ImageEntry]:
    if not location.exists():
        raise DataError(f"{location} doesn't exist: give videos, photographs or folders of them")
    entries, skipped = list_files(location)
    if location.is_file():
        yield from entries
        return
    out = exclude.resolve()
    for entry in entries:
        if out in entry.path.resolve().parents:
            continue
        if entry.suffix in VIDEO_SUFFIXES | PHOTO_SUFFIXES:
            yield entry
        else:
            skipped.add(entry.name, "not a video or photograph")
    if skipped:
        _log.warning("%s: %d skipped (%s)", location, len(skipped), skipped)


def _unique_name(name: str, taken: set[str]) -> str:
    """The name without its suffix; if that is taken, with the file type or a number appended."""
    path = Path(name)
    stem = path.stem.replace(".", "_")  # WebDataset's keys end at the first dot
    plain = path.with_name(stem).as_posix()
    endings = chain(("", f"-{path.suffix[1:].lower()}"), (f"-{number}" for number in count(2)))
    return next(plain + ending for ending in endings if plain + ending not in taken)

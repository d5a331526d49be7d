"""Finds the videos, image sequences and single images in a folder tree, and names their outputs."""

from __future__ import annotations

import logging
import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, count, pairwise
from pathlib import Path
from typing import Literal

from scenivid.batch.records import RECORDS_FOLDER, record_path
from scenivid.errors import ConfigError, InputError, join_names
from scenivid.machine import cloud
from scenivid.machine.hidden import is_hidden
from scenivid.video.container import open_container, video_stream
from scenivid.video.dated_names import MAX_NUMBER_STEP
from scenivid.video.formats import ANIMATED_CODECS, STILL_SUFFIXES, VIDEO_SUFFIXES
from scenivid.video.headers.animation import read_header
from scenivid.video.image_order import find_wrap, has_signed_numbers, is_time_lapse, read_names
from scenivid.video.open import probe
from scenivid.video.reading.images.stills import frame_paths, read_image_size
from scenivid.video.sequences import describe_sequences, find_sequences

_IS_RAW, _UNREADABLE = "a camera raw file: convert it first", "can't be read"
_log = logging.getLogger(__name__)
KINDS = ("auto", "frames", "pictures")
_ANIMATED = frozenset((".gif", ".apng"))
_READ_ONLY = frozenset((".heic", ".heif", ".avif"))
"""Photo formats that are never treated as frames of a sequence, and are written as PNG."""
_WRITABLE = frozenset((".mp4", ".mov", ".mkv", ".webm", *_ANIMATED))
"""Video formats that the output keeps; any other becomes .mp4."""
_AMBIGUOUS = frozenset((".ts", ".mts"))
"""Suffixes of both MPEG transport streams and TypeScript sources."""
_PROXIES = frozenset((".lrv", ".lrf", ".thm"))
"""Low-resolution copies that cameras store next to their recordings."""
_RAW = frozenset(
    (".3fr", ".arw", ".cr2", ".cr3", ".dng", ".nef", ".nrw", ".orf", ".pef", ".raf", ".rw2", ".srw")
)
"""Camera raw formats, of which only the small embedded preview could be read."""
_NUMBERED = re.compile(r"(.*?)(\d+)(\D*)", re.DOTALL)
_SIZE_SAMPLES = 200
"""How many evenly spread images of a folder have their sizes compared: enough to notice a mixed folder."""
_MAX_LISTED = 5
"""Largest number of names that one log message lists."""
_HEADER_BYTES = 512
_SIGNATURES = (b"\xff\xd8\xff", b"\x89PNG", b"GIF8", b"\x1a\x45\xdf\xa3", b"FLV\x01", b"OggS", b"\0\0\1\xba")
"""First bytes of image and video files; MP4, AVI and WebP have their signatures at an offset."""


@dataclass(frozen=True)
class BatchSource:
    """A file or folder to stylize. An "image" may be still or animated."""

    path: Path
    kind: Literal["video", "image", "sequence"] = "video"


@dataclass(frozen=True)
class SkippedPath:
    """A file or folder that a batch has skipped, with the reason."""

    path: Path
    why: str


def find_sources(source: Path, output: Path, kind: str) -> tuple[list[BatchSource], list[SkippedPath]]:
    """Find every video, image sequence and image under `source`, in order, and log and return the rest.

    A file is classified by its suffix if that is a known one, and by its content otherwise. The images in a
    folder are a sequence if they are numbered or dated at regular intervals, have the same size, and don't
    look like a camera's photos among its videos. Links are followed. Hidden and system files and folders, and
    `output` itself, are ignored.

    Args:
        kind: 'frames' treats images as sequences, 'pictures' as separate images; 'auto' decides as above.

    Raises:
        ConfigError: `kind` is unknown.
    """
    if kind not in KINDS:
        raise ConfigError(f"as must be one of {', '.join(KINDS)}, got {kind!r}")
    scanner = _Scanner(kind)
    sources = list(scanner.walk(source, output))
    scanner.log(source)
    return sources, scanner.skipped


class _Scanner:
    """Walks a folder tree, and collects what the user should be told about it."""

    def __init__(self, kind: str) -> None:
        self.skipped: list[SkippedPath] = []
        self._kind = kind
        self._non_sequences: dict[str, dict[str, int]] = defaultdict(dict)
        """For each reason why images are not a sequence, the number of images in each such folder."""

    def walk(self, source: Path, output: Path) -> Iterator[BatchSource]:
        excluded, root = output.resolve(), source.resolve()
        visited = {root, *root.parents}
        unreadable: list[str] = []
        walk = os.walk(source, onerror=lambda error: unreadable.append(error.filename), followlinks=True)
        for current, subfolders, files in walk:
            folder = Path(current)
            visible = sorted(name for name in subfolders if not is_hidden(folder / name))
            subfolders.clear()
            for name in sorted(visible, key=lambda name: (folder / name).is_symlink()):  # real folders first
                target = (folder / name).resolve()
                if target in visited:
                    reason = "a link to a folder that is already included"
                    self.skipped.append(SkippedPath(folder / name, reason))
                elif target != excluded:
                    subfolders.append(name)
                visited.add(target)
            absent = sorted({cloud.placeholder_target(name) or name for name in files} - set(files))
            self.skipped += [SkippedPath(folder / name, cloud.NOT_DOWNLOADED) for name in absent]
            present = [
                name for name in files if not is_hidden(folder / name) and not cloud.placeholder_target(name)
            ]
            yield from self._scan_folder(folder, present)
        yield from (BatchSource(Path(name)) for name in unreadable)  # running these jobs reports the error

    def log(self, source: Path) -> None:
        """Log one line for each reason why images are processed separately, or files were skipped."""
        for reason, counts in self._non_sequences.items():
            _log.info(
                "%s: %d images are processed separately because %s (--as frames treats them as an image "
                "sequence)",
                join_names(list(counts), _MAX_LISTED),
                sum(counts.values()),
                reason,
            )
        for reason in dict.fromkeys(item.why for item in self.skipped):
            names = [str(item.path.relative_to(source)) for item in self.skipped if item.why == reason]
            level = (
                logging.WARNING
                if reason.startswith((cloud.NOT_DOWNLOADED, _IS_RAW, _UNREADABLE))
                else logging.INFO
            )
            _log.log(level, "skipped (%s): %s", reason, join_names(names, _MAX_LISTED))

    def _scan_folder(self, folder: Path, files: list[str]) -> Iterator[BatchSource]:
        videos: list[str] = []
        standalone: list[str] = []
        stills: list[str] = []
        unknown: list[str] = []
        for name in sorted(files):
            suffix = os.path.splitext(name)[1].lower()  # noqa: PTH122 (faster)
            if suffix in VIDEO_SUFFIXES and not (suffix in _AMBIGUOUS and _is_text_file(folder / name)):
                videos.append(name)
            elif suffix in _ANIMATED or suffix in _READ_ONLY:
                standalone.append(name)
            elif suffix in STILL_SUFFIXES:
                stills.append(name)
            else:
                unknown.append(name)
        sniffed_images: list[str] = []
        for name in unknown:
            source = _sniff(folder / name, has_videos=bool(videos))
            if isinstance(source, SkippedPath):
                self.skipped.append(source)
            else:
                (videos if source.kind == "video" else sniffed_images).append(name)
        yield from (BatchSource(folder / name) for name in sorted(videos))
        yield from (BatchSource(folder / name, "image") for name in sorted(standalone + sniffed_images))
        if not stills:
            return
        others = videos + standalone
        if self._kind == "frames" or (self._kind == "auto" and self._is_sequence(folder, stills, others)):
            yield BatchSource(folder, "sequence")
        else:
            yield from (BatchSource(path, "image") for path in frame_paths(folder))

    def _is_sequence(self, folder: Path, names: Sequence[str], others: Sequence[str]) -> bool:
        """Whether the images are the frames of one video. If several are not, the reason is recorded."""
        is_dated = is_time_lapse(names) and find_sequences(names) == [list(names)]
        if not is_dated and not is_numbered_sequence(names):
            reason = "their names are not numbered consecutively"
            if len(sequences := find_sequences(names)) > 1:
                reason = f"they are {describe_sequences(sequences)}"
        elif others and _is_camera_roll(names, others):
            reason = "they are numbered like a camera's photos among its other files"
        elif _sizes_differ([folder / name for name in names]):
            reason = "their sizes differ"
        else:
            return True
        if len(names) > 1:
            self._non_sequences[reason][str(folder)] = len(names)
        return False


def _sniff(path: Path, has_videos: bool) -> BatchSource | SkippedPath:
    """Classify a file with an unusual suffix by its content; `has_videos` says if its folder has videos."""
    suffix = path.suffix.lower()
    if suffix in _RAW:
        return SkippedPath(path, _IS_RAW)
    if suffix in _PROXIES and has_videos:
        return SkippedPath(path, "a camera's low-resolution proxy file")
    try:
        return _classify_content(path) if path.is_file() else SkippedPath(path, "not a regular file")
    except OSError as exc:
        return SkippedPath(path, f"{_UNREADABLE} ({exc.strerror})")


def _classify_content(path: Path) -> BatchSource | SkippedPath:
    """Recognise even a damaged file: cameras and players use many suffixes. `OSError` if it is unreadable."""
    with path.open("rb") as file:
        head = file.read(_HEADER_BYTES)
    if _is_text(head):
        return SkippedPath(path, "text" if head else "an empty file")
    unrecognised = SkippedPath(path, "neither a video nor an image")
    try:
        with open_container(path) as container:
            try:
                video_stream(container, path)
            except InputError:
                kinds = {stream.type for stream in container.streams}
                return SkippedPath(path, "audio only") if "audio" in kinds else unrecognised
        info = probe(path)
    except InputError:
        if head.startswith(_SIGNATURES) or head[4:8] == b"ftyp" or head[8:12] in (b"AVI ", b"WEBP"):
            return BatchSource(path, "image" if head.startswith(_SIGNATURES[:2]) else "video")
        return unrecognised
    still = info.container.endswith("_pipe") or info.container in ("image2", "frames") or info.frames == 1
    return BatchSource(path, "image" if still or info.codec in ANIMATED_CODECS else "video")


def _is_text_file(path: Path) -> bool:
    head = read_header(path, _HEADER_BYTES)  # if it is unreadable, running the job reports the error
    return bool(head) and _is_text(head)


def _is_text(head: bytes) -> bool:
    """Whether `head` is the beginning of a text file; an empty file counts as one."""
    return all(byte >= 32 or byte in b"\t\n\r\f" for byte in head) and b"\xff" not in head


def is_numbered_sequence(names: Sequence[str]) -> bool:
    """Whether file names differ only in a frame number. A single name must be nothing but a number."""
    stems = [Path(name).stem for name in names]
    if len(stems) == 1:
        return stems[0].isdecimal()
    if has_signed_numbers(names):
        return True
    matches = [match for stem in stems if (match := _NUMBERED.fullmatch(stem))]
    if len(matches) < len(stems) or len({(match[1], match[3]) for match in matches}) > 1:
        return False
    counters = sorted((match[2] for match in matches), key=int)
    start = find_wrap(counters)
    period = 10 ** len(counters[-1])
    numbers = sorted(int(counter) + period * (index < start) for index, counter in enumerate(counters))
    steps = {after - before for before, after in pairwise(numbers)}
    is_clock = len({image.seconds for image in read_names(names) if image.date and image.date.has_clock}) > 1
    is_even = len(steps) == 1 and not is_clock
    return 0 not in steps and (is_even or numbers[-1] - numbers[0] <= MAX_NUMBER_STEP * len(numbers))


def _is_camera_roll(images: Sequence[str], others: Sequence[str]) -> bool:
    """Whether numbered images are photos, given the videos, animations and HEIC photos next to them.

    A camera numbers all its files with one counter. Its other files therefore leave gaps between the photos,
    or are named like them.
    """
    numbers = sorted(int(re.findall(r"\d+", Path(name).stem)[-1]) for name in images)
    is_evenly_spaced = is_time_lapse(images) or len({b - a for a, b in pairwise(numbers)}) == 1
    return not is_evenly_spaced or _mask_digits(images[0]) in map(_mask_digits, others)


def _mask_digits(name: str) -> str:
    """Turn IMG_0042.JPG into IMG_####."""
    return re.sub(r"\d", "#", Path(name).stem)


def _sizes_differ(paths: Sequence[Path]) -> bool:
    step = max(1, len(paths) // _SIZE_SAMPLES)
    sizes = {read_image_size(path) for path in [*paths[::step], paths[-1]]}
    return len(sizes - {None}) > 1


def outputs_for(sources: Sequence[BatchSource], source: Path, output: Path) -> list[Path]:
    """Return a unique output path for each source, mirroring its path under `source`.

    A file whose suffix changes to .mp4 or .png gets a longer name if the short one is taken. An image
    sequence whose folder holds other sources too is written to a subfolder named `frames`.
    """
    mirrored = [(item, output / item.path.relative_to(source)) for item in sources]
    folders_with_files = {target.parent for item, target in mirrored if item.kind != "sequence"}
    unchanged = {
        target
        for item, target in mirrored
        if (target not in folders_with_files if item.kind == "sequence" else _keeps_name(item))
    }
    folders = {target.parent for _, target in mirrored}
    taken = unchanged | folders | {parent for folder in folders for parent in folder.parents}
    targets = []
    for item, target in mirrored:
        if target not in unchanged:
            if item.kind == "sequence":
                target = free_path(target / "frames", "", taken)
            else:
                target = free_path(target, ".png" if item.kind == "image" else ".mp4", taken)
            taken.add(target)
        targets.append(target)
    return targets


def keep_separate_images(sources: Sequence[BatchSource], source: Path, output: Path) -> list[BatchSource]:
    """Replace each sequence by its images if an earlier run of the batch has written them separately."""
    kept: list[BatchSource] = []
    for item, target in zip(sources, outputs_for(sources, source, output), strict=True):
        mirror = output / item.path.relative_to(source)
        records = output / RECORDS_FOLDER
        is_new = item.kind == "sequence" and not record_path(records, target).exists()
        images = frame_paths(item.path) if is_new else []
        if any(record_path(records, mirror / image.name).exists() for image in images):
            kept += [BatchSource(image, "image") for image in images]
            _log.info(
                "%s: its frames stay separate images, as this batch began (--as frames deflickers them)",
                item.path,
            )
        else:
            kept.append(item)
    return kept


def free_path(path: Path, suffix: str, taken: set[Path]) -> Path:
    """For a.avi and the suffix .mp4, return the first of a.mp4, a.avi.mp4, a.avi.3.mp4, … that is free."""
    numbered = (path.with_name(f"{path.name}.{number}{suffix}") for number in count(3))
    candidates = chain([path.with_suffix(suffix), path.with_name(path.name + suffix)], numbered)
    return next(candidate for candidate in candidates if candidate not in taken)


def _keeps_name(item: BatchSource) -> bool:
    suffix = item.path.suffix.lower()
    if item.kind == "image":
        return suffix in STILL_SUFFIXES or suffix in _ANIMATED
    return suffix in _WRITABLE or item.path.is_dir()

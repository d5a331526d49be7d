"""Finds what a batch can stylize in a tree: videos, folders of frames, and single pictures."""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from scenivid.errors import ConfigError, join_names
from scenivid.machine import cloud
from scenivid.video.formats import VIDEO_SUFFIXES
from scenivid.video.kinds import FileKind, detect_kind, is_text
from scenivid.video.reading.images.stills import SUFFIXES as IMAGE_SUFFIXES
from scenivid.video.reading.images.stills import frame_paths, read_image_size
from scenivid.video.sequences import describe_sequences, find_sequences

_log = logging.getLogger(__name__)
KINDS = ("auto", "frames", "pictures")
_MOVING = frozenset((".gif", ".apng"))
"""Moving pictures: among stills they make a collection of pictures of these."""
_READ_ONLY = frozenset((".heic", ".heif", ".avif"))
"""Photographs that are never frames, and become PNG."""
_KEPT = frozenset((".mp4", ".mov", ".mkv", ".webm", *_MOVING))
"""Formats that we write as well; a video in any other becomes .mp4, a picture .png."""
_PROGRAMS = frozenset((".ts", ".mts"))
"""Videos, or programs in TypeScript."""
_PREVIEWS = frozenset((".lrv", ".lrf", ".thm"))
"""Small copies that cameras keep beside their recordings."""
_RAW = frozenset(
    (".3fr", ".arw", ".cr2", ".cr3", ".dng", ".nef", ".nrw", ".orf", ".pef", ".raf", ".rw2", ".srw")
)
"""Raw photographs: we could read only the small preview inside."""
_OF_THE_SYSTEM = frozenset(("desktop.ini", "thumbs.db", "ehthumbs.db", "icon\r"))
_NUMBERED = re.compile(r"(.*?)(\d+)(\D*)", re.DOTALL)
_LOOKED_AT = 200
"""Pictures of a folder whose sizes are compared, spread over all of it: enough to notice a mixed folder."""
_MOST_GAPS = 4
"""Numbers for each frame, on average, above which the numbers in names don't count frames."""
_NAMED = 5
"""Names listed in a message about files that were treated alike."""


@dataclass(frozen=True)
class BatchSource:
    """One thing to stylize."""

    path: Path
    picture: bool = False
    """Whether it is a single picture, still or moving, whose result is a picture."""
    frames: bool = False
    """Whether it is a folder of frames."""


@dataclass(frozen=True)
class SkippedPath:
    """A file or folder that is skipped."""

    path: Path
    why: str


def find_sources(
    source: Path, output: Path, kind: str = "auto", passed_over: list[SkippedPath] | None = None
) -> list[BatchSource]:
    """Every video, every folder of frames and every picture below `source`, in order.

    What a file is, its suffix says if that is a usual one, else its content. Pictures that lie together are
    frames if their names count up, their sizes are the same and no video lies beside them, else each is for
    itself. Links are followed. Hidden files and folders, and `output` itself, are left alone.

    Args:
        source: a folder.
        output: where results go.
        kind: 'frames' or 'pictures' says what pictures are; 'auto' looks.
        passed_over: gets what else there is; it is told of in any case.

    Raises:
        ConfigError: no such kind.
    """
    if kind not in KINDS:
        raise ConfigError(f"as must be one of {', '.join(KINDS)}, got {kind!r}")
    others: list[SkippedPath] = []
    apart: list[_Apart] = []
    found = list(_walk(source, output, kind, others, apart))
    _tell_apart(apart)
    _report_skipped(others, source)
    if passed_over is not None:
        passed_over += others
    return found


@dataclass(frozen=True)
class _Apart:
    """A folder whose pictures are no frames of one video."""

    folder: Path
    pictures: int
    why: str


def _walk(
    source: Path, output: Path, kind: str, others: list[SkippedPath], apart: list[_Apart]
) -> Iterator[BatchSource]:
    excluded, root = output.resolve(), source.resolve()
    seen = {root, *root.parents}
    unreadable: list[str] = []
    walk = os.walk(source, onerror=lambda error: unreadable.append(error.filename), followlinks=True)
    for folder, folders, files in walk:
        here = Path(folder)
        shown = sorted(name for name in folders if not name.startswith("."))
        folders[:] = []
        for name in sorted(shown, key=lambda name: (here / name).is_symlink()):  # what is linked to, first
            real = (here / name).resolve()
            if real in seen:
                others.append(SkippedPath(here / name, "a link to a folder that is already included"))
            elif real != excluded:
                folders.append(name)
            seen.add(real)
        absent = sorted({cloud.placeholder_target(name) or name for name in files} - set(files))
        others += [SkippedPath(here / name, cloud.NOT_DOWNLOADED) for name in absent]
        there = [name for name in files if not name.startswith(".") and not cloud.placeholder_target(name)]
        yield from _in_folder(here, there, kind, others, apart)
    yield from (BatchSource(Path(name)) for name in unreadable)  # running them says why


def _in_folder(
    here: Path, files: list[str], kind: str, others: list[SkippedPath], apart: list[_Apart]
) -> Iterator[BatchSource]:
    videos: list[str] = []
    alone: list[str] = []
    stills: list[str] = []
    unknown: list[str] = []
    odd: list[str] = []
    for name in sorted(files):
        suffix = os.path.splitext(name)[1].lower()  # noqa: PTH122 (quick)
        if suffix in VIDEO_SUFFIXES and not (suffix in _PROGRAMS and _is_program(here / name)):
            videos.append(name)
        elif suffix in _MOVING or suffix in _READ_ONLY:
            alone.append(name)
        elif suffix in IMAGE_SUFFIXES:
            stills.append(name)
        elif name.lower() not in _OF_THE_SYSTEM:
            unknown.append(name)
    for name in unknown:
        found = _look(here / name, bool(videos))
        if found.category == "other":
            others.append(SkippedPath(here / name, found.why))
        else:
            (videos if found.category == "video" else odd).append(name)
    yield from (BatchSource(here / name) for name in sorted(videos))
    yield from (BatchSource(here / name, picture=True) for name in sorted(alone + odd))
    if not stills:
        return
    if kind == "pictures" or (kind == "auto" and (videos or alone or _unrelated(here, stills, apart))):
        yield from (BatchSource(path, picture=True) for path in frame_paths(here))
    else:
        yield BatchSource(here, frames=True)


def _look(path: Path, beside_videos: bool) -> FileKind:
    suffix = path.suffix.lower()
    if suffix in _RAW:
        return FileKind("other", "a camera raw file: convert it first")
    if suffix in _PREVIEWS and beside_videos:
        return FileKind("other", "a camera's low-resolution proxy file")
    try:
        return detect_kind(path) if path.is_file() else FileKind("other", "not a regular file")
    except OSError as exc:
        return FileKind("other", f"can't be read ({exc.strerror})")


def _is_program(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            head = file.read(512)
    except OSError:
        return False  # running it says why
    return bool(head) and is_text(head)


def _report_skipped(others: Sequence[SkippedPath], source: Path) -> None:
    """A line for each reason."""
    reasons: dict[str, list[str]] = {}
    for one in others:
        reasons.setdefault(one.why, []).append(str(one.path.relative_to(source)))
    for why, names in reasons.items():
        level = logging.WARNING if why == cloud.NOT_DOWNLOADED else logging.INFO
        _log.log(level, "skipped (%s): %s", why, join_names(names, _NAMED))


def _tell_apart(apart: Sequence[_Apart]) -> None:
    """A line for each reason."""
    for why in dict.fromkeys(one.why for one in apart):
        alike = [one for one in apart if one.why == why]
        folders, count = (
            join_names([str(one.folder) for one in alike], _NAMED),
            sum(one.pictures for one in alike),
        )
        _log.info(
            "%s: %d images are processed separately because %s (--as frames treats them as an image "
            "sequence)",
            folders,
            count,
            why,
        )


def _unrelated(folder: Path, names: Sequence[str], apart: list[_Apart]) -> bool:
    """Whether pictures are no frames of one video; kept in `apart` where there are several."""
    why = ""
    if not is_numbered_sequence(names):
        several = find_sequences(names)
        why = (
            f"they are {describe_sequences(several)}"
            if several[1:]
            else "their names are not numbered consecutively"
        )
    elif _sizes_differ([folder / name for name in names]):
        why = "their sizes differ"
    if why and len(names) > 1:
        apart.append(_Apart(folder, len(names), why))
    return bool(why)


def is_numbered_sequence(names: Sequence[str]) -> bool:
    """Whether file names are the same but for a number that counts frames.

    One name does where it is nothing but a number.
    """
    stems = [Path(name).stem for name in names]
    if len(stems) == 1:
        return stems[0].isdecimal()
    parts = [_NUMBERED.fullmatch(stem) for stem in stems]
    found = [part for part in parts if part is not None]
    if len(found) < len(parts) or len({(part[1], part[3]) for part in found}) > 1:
        return False
    numbers = sorted(int(part[2]) for part in found)
    steps = {after - before for before, after in pairwise(numbers)}
    if 0 in steps:
        return False
    return len(steps) == 1 or numbers[-1] - numbers[0] <= _MOST_GAPS * len(numbers)


def _sizes_differ(paths: Sequence[Path]) -> bool:
    step = max(1, len(paths) // _LOOKED_AT)
    sizes = {read_image_size(path) for path in [*paths[::step], paths[-1]]}
    return len(sizes - {None}) > 1


def outputs_for(found: Sequence[BatchSource], source: Path, output: Path) -> list[Path]:
    """Mirrored names. What becomes .mp4 or .png gives way to what has that name already.

    Frames beside which other things lie get a folder of their own, `frames`.
    """
    mirrored = [output / one.path.relative_to(source) for one in found]
    beside = {target.parent for one, target in zip(found, mirrored, strict=True) if not one.frames}
    kept = {
        target
        for one, target in zip(found, mirrored, strict=True)
        if _keeps_name(one) and not (one.frames and target in beside)
    }
    folders = {target.parent for target in mirrored}
    taken = kept | folders | {parent for folder in folders for parent in folder.parents}
    targets = []
    for one, target in zip(found, mirrored, strict=True):
        if target not in kept:
            if one.frames:
                target, name, suffix = target / "frames", "frames", ""
            else:
                name, suffix = one.path.name, ".png" if one.picture else ".mp4"
            names = [target.with_suffix(suffix), target.with_name(name + suffix)]
            number = 2
            while names[0] in taken:
                names.pop(0)
                names += [] if names else [target.with_name(f"{name}.{number}{suffix}")]
                number += 1
            target = names[0]
            taken.add(target)
        targets.append(target)
    return targets


def _keeps_name(found: BatchSource) -> bool:
    suffix = found.path.suffix.lower()
    if found.picture:
        return suffix in IMAGE_SUFFIXES or suffix in _MOVING
    return suffix in _KEPT or found.frames or found.path.is_dir()

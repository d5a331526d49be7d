"""Lessons on disk: of photographs, of heads and of heaps."""

from __future__ import annotations

import logging
import zipfile
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

import cv2
import numpy as np
from rich.progress import track

from flattening.heads import drawn_head, known_faces, portrait
from flattening.patterns import heap
from flattening.teacher import Lesson, Pixels, lesson
from scenivid.machine.atomic import whole
from scenivid.training.data.images import Entry, decode, scan

_log = logging.getLogger(__name__)

SIDE = 304
"""Of a photograph's lesson, in pixels."""
HEAPS, HEADS = 32, 24
"""Lessons of leaves and pebbles; of drawn heads, and of each photographed one."""
_SHORTER = 320, 760
"""Shorter sides to which photographs are brought, but enlarged at most twice."""
Maker = Callable[[np.random.Generator], Lesson]


def write_lessons(photos: Path, folder: Path, portraits: Path | None = None) -> None:
    """Write KIND-NUMBER.npz; those that are there, and whole, stay.

    Args:
        portraits: the open data set's folder of painted heads.
    """
    entries = scan(photos, smallest=SIDE // 2 + 1)
    heads = [partial(drawn_head, side=192)] * HEADS
    heads += _portraits(entries, "photos", np.linspace(208, 352, HEADS).astype(int) // 2 * 2)
    if portraits is not None:
        heads += _portraits(scan(portraits), "portraits", [208])
    kinds: dict[str, list[Maker]] = {
        "head": heads,
        "heap": [partial(heap, side=160)] * HEAPS,
        "photo": [partial(_photograph, entry) for entry in entries],
    }
    folder.mkdir(parents=True, exist_ok=True)
    for kind, makers in kinds.items():
        for number, make in enumerate(track(makers, f"{kind} lessons")):
            path = folder / f"{kind}-{number:05d}.npz"
            if not _is_whole(path):
                made = make(np.random.default_rng((0, number)))
                with whole(path) as part, part.open("wb") as file:
                    np.savez(file, photo=made.photo, targets=made.targets)


def read_lessons(folder: Path, kind: str, look: int) -> list[Pixels]:
    """Those of one kind, each [H, W, 7]: the photograph, and its target in that one of `LOOKS`."""
    found = []
    for path in sorted(folder.glob(f"{kind}-*.npz")):
        with np.load(path) as held:
            found.append(np.dstack([held["photo"], held["targets"][look]]))
    return found


def _is_whole(path: Path) -> bool:
    if not path.exists():
        return False
    try:
        with zipfile.ZipFile(path) as held:
            if held.testzip() is None:
                return True
    except zipfile.BadZipFile:
        pass
    _log.warning("%s is damaged, and is painted again", path)
    return False


def _portraits(entries: list[Entry], folder: str, sides: Iterable[int]) -> list[Maker]:
    """A lesson of each side for each picture whose face is known."""
    faces, makers = known_faces(folder), list[Maker]()
    for entry in entries:
        if face := faces.get(entry.path.name):
            photo = np.asarray(decode(entry))
            makers += [partial(portrait, side=int(side), photo=photo, face=face) for side in sides]
    return makers


def _photograph(entry: Entry, random: np.random.Generator) -> Lesson:
    return lesson(_part(np.asarray(decode(entry)), random))


def _part(photo: Pixels, random: np.random.Generator) -> Pixels:
    """Of a few random squares at a random size, one with much in it."""
    short = min(photo.shape[:2])
    times = max(min(random.uniform(*_SHORTER), 2 * short), SIDE + 2) / short
    way = cv2.INTER_AREA if times < 1 else cv2.INTER_LANCZOS4
    photo = np.asarray(cv2.resize(photo, None, fx=times, fy=times, interpolation=way), np.uint8)
    parts = []
    for _ in range(3):
        top, left = (int(random.integers(length - SIDE + 1)) for length in photo.shape[:2])
        part = np.ascontiguousarray(photo[top : top + SIDE, left : left + SIDE])
        small = cv2.resize(part, None, fx=0.25, fy=0.25, interpolation=cv2.INTER_AREA)
        busy = np.abs(cv2.Laplacian(small, cv2.CV_32F)).mean()
        parts.append((min(busy, 14.0) + random.uniform(0, 6), part))
    return max(parts, key=lambda part: part[0])[1]

"""Generates training pairs up front and caches them: photographs, heads, and synthetic leaves or pebbles."""

from __future__ import annotations

import hashlib
import logging
import time
import zipfile
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

import cv2
import numpy as np
from PIL import ImageOps

from scenivid.errors import DataError
from scenivid.machine.atomic import atomic_write
from scenivid.training.data.datasets import find_pairs
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, report_skipped, scan
from scenivid.training.run.distributed import World
from scenivid.training.style.filters import Pixels
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.synthetic import clouds, clutter, known_faces, portrait, synthetic_head
from scenivid.training.style.teachers import NO_TEACHER, Teacher, make_pair

_log = logging.getLogger(__name__)

PairJob = Callable[[np.random.Generator], Pixels]
"""Makes one training pair: a photograph and its target, stacked as uint8 [H, W, 8]."""
_SHORT_SIDES = 320 / 720, 760 / 720
"""Range of the shorter side to which photographs are resized, relative to the inference size."""
_LINE_ART_ZOOM = 1.4
"""Factor on that range for line art, which must also find the soft contours of close-ups."""
_HEAD_SIDES = 0.12, 0.85
"""Range of a portrait's side for line art, relative to the inference size."""
_REPORT_S = 30.0
"""Seconds between two progress messages."""


def plan_pairs(recipe: Recipe, teacher: Teacher) -> tuple[dict[str, list[PairJob]], str]:
    """Return functions that each generate a training pair, by kind ("photo", "head", ...), and a cache key.

    Raises:
        DataError: a folder has no usable images.
    """
    if recipe.pairs is None:
        entries = scan(recipe.photos)
        entries = entries[:: -(-len(entries) // recipe.images)]
        photos: list[PairJob] = [partial(_photo_pair, teacher, entry, recipe) for entry in entries]
        photos *= recipe.views
    else:
        supplied = find_pairs(recipe.pairs)
        supplied = supplied[:: -(-len(supplied) // recipe.images)]
        entries = tuple(entry for pair in supplied for entry in pair)
        photos = [partial(_load_pair, *pair, recipe.paint) for pair in supplied]
    if recipe.distils:  # heads are only pasted in, and the anchor supplies their targets
        teacher = replace(NO_TEACHER, key=teacher.key)
    portraits = scan(recipe.portraits) if recipe.portraits else ()
    heads: list[PairJob] = [partial(synthetic_head, teacher, 192)] * recipe.heads
    if recipe.sketch is not None and portraits:
        portraits = portraits[:: -(-len(portraits) // recipe.heads)]
        heads = [partial(_head_pair, teacher, entry, recipe.paint) for entry in portraits]
    else:
        sides = np.linspace(208, 352, recipe.heads).astype(int) // 2 * 2
        heads += _portrait_jobs(teacher, entries, "photos", sides)
        heads += _portrait_jobs(teacher, portraits, "portraits", [208])
    cluttered: list[PairJob] = [] if recipe.distils else [partial(clutter, teacher, 160)] * recipe.clutter
    if recipe.sketch is not None:
        cluttered += [partial(clouds, teacher, 192)] * (3 * recipe.clutter)
    files = [(entry.name, entry.size or entry.path.stat().st_size) for entry in (*entries, *portraits)]
    key = teacher.key, files, recipe.size, recipe.paint, recipe.heads, recipe.run.seed
    jobs = {"head": heads, "clutter": cluttered, "photo": photos}
    return jobs, hashlib.sha256(repr(key).encode()).hexdigest()[:12]


def generate_pairs(
    jobs: Mapping[str, list[PairJob]], folder: Path, seed: int, world: World, until: float = float("inf")
) -> dict[str, list[Pixels]]:
    """Load all pairs by kind, after generating those that are missing from `folder`, or damaged.

    Args:
        world: the processes of a machine share the work.
        until: `time.monotonic()` after which only the first pair of each kind is generated.

    Raises:
        DataError: no image of a kind can be decoded. Single damaged images are skipped.
    """
    folder.mkdir(parents=True, exist_ok=True)
    # Kinds are interleaved, so that a set that is cut short keeps their proportions.
    order = sorted((n / len(group), kind, n) for kind, group in jobs.items() for n in range(len(group)))
    paths = {(kind, number): folder / f"{kind}-{number:05d}.npz" for _, kind, number in order}
    reported, failures = time.monotonic(), Counter[str]()
    for index, ((kind, number), path) in enumerate(paths.items()):
        now = time.monotonic()
        is_late = now > until and number > failures[kind]
        if index % world.local_size != world.local_rank or is_late or _is_intact(path):
            continue
        if now - reported > _REPORT_S:
            _log.info("generating training pair %d of %d", index + 1, len(paths))
            reported = now
        try:
            pair = jobs[kind][number](np.random.default_rng((seed, number)))
        except DataError as exc:
            report_skipped(exc)
            failures[kind] += 1
            continue
        with atomic_write(path) as part, part.open("wb") as file:
            np.savez(file, pair=pair)
    world.wait()
    pairs: dict[str, list[Pixels]] = {}
    for (kind, _), path in paths.items():
        if path.exists():
            with np.load(path) as stored:
                pairs.setdefault(kind, []).append(stored["pair"])
    if any(group and kind not in pairs for kind, group in jobs.items()):
        raise DataError("the training images can't be decoded: replace the damaged files")
    return pairs


def _is_intact(path: Path) -> bool:
    if not path.exists():
        return False
    try:
        with zipfile.ZipFile(path) as archive:
            if archive.testzip() is None:
                return True
    except zipfile.BadZipFile:
        pass
    _log.warning("%s is damaged and is generated again", path)
    return False


def _portrait_jobs(
    teacher: Teacher, entries: Iterable[ImageEntry], folder: str, sides: Iterable[int]
) -> list[PairJob]:
    """Return functions that each make a training pair of a head: one per size and image with a known face."""
    faces = known_faces(folder)
    known = [(entry, faces[entry.path.name]) for entry in entries if entry.path.name in faces]
    return [partial(portrait, teacher, int(side), entry, face) for entry, face in known for side in sides]


def _photo_pair(teacher: Teacher, entry: ImageEntry, recipe: Recipe, random: np.random.Generator) -> Pixels:
    size = recipe.paint if recipe.sketch is None else round(_LINE_ART_ZOOM * recipe.paint)
    return make_pair(teacher, _detailed_square(np.asarray(decode(entry)), recipe.size, size, random))


def _head_pair(
    teacher: Teacher, entry: ImageEntry, inference_size: int, random: np.random.Generator
) -> Pixels:
    """A whole portrait, at any size from a face in a crowd to a close-up."""
    side = 2 * round(inference_size * random.uniform(*_HEAD_SIDES) / 2)
    return make_pair(teacher, np.asarray(ImageOps.fit(decode(entry), (side, side))))


def _load_pair(source: ImageEntry, target: ImageEntry, inference_size: int, _: np.random.Generator) -> Pixels:
    """Load a pair that the user supplied, uncropped, at no more than the inference size."""
    before = decode(source)
    scale = min(1, inference_size / min(before.size))
    size = round(scale * before.width), round(scale * before.height)
    both = np.dstack([np.asarray(image.resize(size)) for image in (before, decode(target))])
    return np.pad(both, ((0, 0), (0, 0), (0, 2)))


def _detailed_square(photo: Pixels, side: int, inference_size: int, random: np.random.Generator) -> Pixels:
    """Crop one of a few random squares at a random scale, preferring those with detail."""
    short = min(photo.shape[:2])
    scale = max(min(inference_size * random.uniform(*_SHORT_SIDES), 2 * short), side + 2) / short
    method = cv2.INTER_AREA if scale < 1 else cv2.INTER_LANCZOS4
    photo = np.asarray(cv2.resize(photo, None, fx=scale, fy=scale, interpolation=method), np.uint8)
    squares = []
    for _ in range(3):
        top, left = (int(random.integers(length - side + 1)) for length in photo.shape[:2])
        square = np.ascontiguousarray(photo[top : top + side, left : left + side])
        small = cv2.resize(square, None, fx=0.25, fy=0.25, interpolation=cv2.INTER_AREA)
        detail = float(np.abs(cv2.Laplacian(small, cv2.CV_32F)).mean())
        squares.append((min(detail, 14.0) + random.uniform(0, 6), square))
    return max(squares, key=lambda scored: scored[0])[1]

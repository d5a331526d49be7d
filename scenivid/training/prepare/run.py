"""`scenivid train data`: builds a data set from videos and photographs.

It takes the sharpest frame of each shot, crops black bars, and drops dark, blank and blurred images, title
cards and near-duplicates. The rest is cut into squares that are small enough to load fast. Every other
program accepts `out` as a folder of images, and out/report.html shows what was dropped, and why.
"""

from __future__ import annotations

import json
import logging
import math
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import astuple, dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Literal

import numpy as np

from scenivid.errors import Cancelled, ConfigError, DataError, InputError, OutputError
from scenivid.imaging.letterbox import BarDetector
from scenivid.machine import locks
from scenivid.training.data.images import decode, report_skipped
from scenivid.training.prepare.crops import CropBox, Image, analysis_copy, crop_squares, find_content_box
from scenivid.training.prepare.filtering import (
    DuplicateIndex,
    Rules,
    Verdict,
    check_image,
    load_face_detector,
    perceptual_hash,
)
from scenivid.training.prepare.report import HTML_REPORT, write_report
from scenivid.training.prepare.shots import (
    ShotResumePoint,
    detect_shots,
    numbered_frames,
    open_skipping_errors,
)
from scenivid.training.prepare.sources import DatasetSource, find_sources, read_frame_list
from scenivid.training.prepare.store import JOURNAL, DatasetStore, ImageFormat, ImageRecord, SourceRecord
from scenivid.training.recipe import changeable
from scenivid.training.run.loop import Progress, capture_stop_signals
from scenivid.training.run.prerequisites import RequiredWeights, fetch_weights, report_missing_weights
from scenivid.training.run.saved_recipe import differences, to_dict
from scenivid.video.open import probe
from scenivid.video.reading.reader import VideoReader
from scenivid.weights.extras import YUNET

_log = logging.getLogger(__name__)
STATE_FILE = JOURNAL
"""File that marks a folder as holding a run."""
UNIT = "frames"
"""Unit of the progress bar; a photograph counts as one frame."""
_SETTINGS_FILE = ".recipe.json"


@dataclass(frozen=True)
class Recipe:
    """Settings of one data set."""

    program: Literal["data"] = "data"
    inputs: tuple[Path, ...] = changeable(())
    """Videos, photographs, and folders of them (also tar files of photographs)."""
    frames: Path | None = None
    """A JSON file {"video": [frame numbers]}: exactly these frames are taken, and only bars are cropped."""
    crops: int = 3
    """Maximum number of squares per frame; 0 = the whole frame, whatever its shape."""
    size: int = 320
    """Side of a square (the shorter side of a whole frame), in pixels; nothing is enlarged."""
    every_s: float = 0.0
    """A shot longer than this many seconds gives several frames; 0 = one per shot."""
    format: ImageFormat = "png"
    shard: int = 0
    """Images per WebDataset shard (.tar); 0 = plain files."""
    rules: Rules = Rules()
    faces_weights: Path | None = None
    """YuNet's file, where it can't be downloaded."""

    def __post_init__(self) -> None:
        if not 0 <= self.crops <= 9:
            raise ConfigError("crops must be between 0 and 9")
        if not 32 <= self.size <= 4096:
            raise ConfigError("size must be between 32 and 4096 pixels")
        if self.shard < 0 or self.every_s < 0:
            raise ConfigError("shard and every_s must not be negative")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Build or resume the data set, and return `out`.

    Raises:
        ConfigError: `out` holds a data set with other settings, or the list of frames is invalid.
        DataError: no sources, or nothing was kept.
        CheckpointError: faces are to be dropped, and YuNet can't be obtained.
        Cancelled: Ctrl-C or SIGTERM; the same command resumes.
    """
    if dry_run:
        report_missing_weights(weights_of(recipe))
        _plan(recipe, out, DatasetStore(out, recipe.format, recipe.shard))
        return out
    fetch_weights(weights_of(recipe))
    with locks.hold(out / ".lock") as locked, capture_stop_signals() as signals:
        if not locked:
            raise OutputError(f"another run is writing {out}: wait for it, or choose another --out")
        store = DatasetStore(out, recipe.format, recipe.shard)
        tasks = _plan(recipe, out, store)
        _check_settings(recipe, out)
        until = math.inf if minutes is None else time.monotonic() + 60 * minutes

        def stop() -> bool:
            return bool(signals) or time.monotonic() >= until

        finished = _process_sources(recipe, store, tasks, stop, progress)
        store.pack(last=True)
        counts = write_report(store, finished, to_dict(recipe))
    for line in counts.lines():
        _log.info("%s", line)
    if signals:
        raise Cancelled(f"stopped: run the same command to resume; see {out / HTML_REPORT}", 128 + signals[0])
    if finished and not counts.kept:
        raise DataError(f"nothing was kept; {out / HTML_REPORT} shows why: loosen the rules (--set rules.…)")
    return out


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """The third-party weights that the rules need."""
    return [(YUNET, recipe.faces_weights)] if recipe.rules.faces == "drop" else []


class DatasetBuilder:
    """Adds sources to a `DatasetStore`, one at a time.

    Args:
        stop: polled at each frame of a video.
        on_progress: called with the number of frames of the current video that have been read.
    """

    def __init__(
        self,
        recipe: Recipe,
        store: DatasetStore,
        stop: Callable[[], bool],
        on_progress: Callable[[int], None],
    ) -> None:
        self._recipe, self._store, self._stop, self._on_progress = recipe, store, stop, on_progress
        self._faces = load_face_detector(recipe.faces_weights) if recipe.rules.faces == "drop" else None
        self._duplicates = DuplicateIndex()
        for record in store.records:
            if record.print:
                self._duplicates.add(bytes.fromhex(record.print), record.images[0])

    def add_source(self, source: DatasetSource, numbers: Sequence[int] | None) -> bool:
        """Process what remains of a source, and return whether it is finished.

        Args:
            numbers: the frames to take; None takes the sharpest of each shot.
        """
        name, finished = source.name, self._store.finished_sources.get(source.key)
        if finished is not None:
            if source.bytes not in (0, finished.bytes):
                _log.warning(
                    "%s has changed since it was used; its images from the earlier version are kept", name
                )
            return True
        if not source.is_video:
            self._add_photograph(source)
            return True
        try:
            frames, notes = self._add_video(source, numbers)
        except InputError as exc:
            _log.warning("%s: %s", name, exc)
            self._store.add_record(ImageRecord(name, None, reason="unreadable", detail=str(exc)))
            frames, notes = 0, (str(exc),)
        if frames is not None:
            self._store.finish_source(SourceRecord(name, source.key, source.bytes, True, frames, notes))
        return frames is not None

    def _add_photograph(self, source: DatasetSource) -> None:
        try:
            image = np.asarray(decode(source.entry))
        except DataError as exc:
            report_skipped(exc)
            self._store.add_record(ImageRecord(source.name, None, reason="unreadable", detail=str(exc)))
        else:
            box = self._content_box(image, None, None)
            self._check_and_store(ImageRecord(source.name, None), image, box, 1.0)
        self._store.finish_source(SourceRecord(source.name, source.key, source.bytes, False))

    def _add_video(
        self, source: DatasetSource, numbers: Sequence[int] | None
    ) -> tuple[int | None, tuple[str, ...]]:
        """Return the number of frames, or None if stopped early, and the reader's warnings."""
        name, records, resume = source.name, self._store.records_of(source.name), None
        box = next((CropBox(*record.box) for record in reversed(records) if record.box), None)
        if numbers is None and records and records[-1].then:
            frame, read_from, seconds = records[-1].then
            resume = ShotResumePoint(frame, read_from, Fraction(seconds))
        with open_skipping_errors(source.entry.path, resume.seconds if resume else None) as reader:
            if numbers is not None:
                return self._add_listed_frames(name, set(numbers[len(records) :]), box, reader), reader.notes
            last = records[-1].span[1] if records else -1
            with closing(detect_shots(reader, resume, self._recipe.every_s, self._stop)) as shots:
                for shot in shots:
                    best, last = shot.best, shot.last
                    box = self._content_box(best.image, shot.bars, box)
                    point = shot.resume.frame, shot.resume.read_from, str(shot.resume.seconds)
                    record = ImageRecord(name, best.number, best.seconds, (shot.first, last), then=point)
                    self._check_and_store(record, best.image, box, float(reader.info.sample_aspect))
                    self._on_progress(last + 1)
            return None if self._stop() else last + 1, reader.notes

    def _add_listed_frames(
        self, name: str, numbers: set[int], box: CropBox | None, reader: VideoReader
    ) -> int | None:
        """Store exactly these frames, cropping their bars but applying no other rule."""
        count = 0
        for number, seconds, image in numbered_frames(reader):
            if self._stop():
                return None
            count = number + 1
            if number in numbers:
                small = analysis_copy(image)
                box = self._content_box(image, None, box)
                record = ImageRecord(name, number, float(seconds), (number, number))
                verdict = Verdict(None, perceptual_hash(small))
                self._store_crops(record, verdict, image, box, float(reader.info.sample_aspect), small)
        for number in sorted(n for n in numbers if n >= count):
            detail = f"the video has {count} frames"
            self._store.add_record(ImageRecord(name, number, reason="missing", detail=detail))
        return count

    def _content_box(self, image: Image, shot: BarDetector | None, previous: CropBox | None) -> CropBox:
        if self._recipe.rules.bars:
            return find_content_box(image, shot, previous)
        return CropBox(0, 0, image.shape[1], image.shape[0])

    def _check_and_store(self, record: ImageRecord, image: Image, box: CropBox, aspect: float) -> None:
        small = analysis_copy(box.crop(image), aspect)
        shorter = round(min(box.width * aspect, box.height))
        verdict = check_image(small, shorter, self._recipe.rules, self._duplicates, self._faces)
        self._store_crops(record, verdict, image, box, aspect, small)

    def _store_crops(
        self, record: ImageRecord, verdict: Verdict, image: Image, box: CropBox, aspect: float, small: Image
    ) -> None:
        record, crops = replace(record, reason=verdict.reason, detail=verdict.detail, box=astuple(box)), []
        if verdict.kept:
            crops = crop_squares(image, box, self._recipe.crops, self._recipe.size, aspect)
            stem = record.source if record.frame is None else f"{record.source}/frame_{record.frame}"
            names = tuple(f"{stem}_{i}" for i in range(len(crops)))
            record = replace(record, images=names, print=verdict.hash.hex())
            self._duplicates.add(verdict.hash, names[0])
        self._store.add(record, crops, small)
        self._store.pack(last=False)


@dataclass(frozen=True)
class _SourceTask:
    """A source, and the frames to take from it."""

    source: DatasetSource
    length: int
    """Number of frames according to the container; 1 for a photograph."""
    numbers: tuple[int, ...] | None
    """The frames to take; None takes the sharpest of each shot."""


def _process_sources(
    recipe: Recipe,
    store: DatasetStore,
    tasks: Sequence[_SourceTask],
    stop: Callable[[], bool],
    progress: Callable[[Progress], None] | None,
) -> bool:
    """Add the sources to the store, and return whether all of them were finished."""
    total, earlier, began = sum(task.length for task in tasks), 0, time.monotonic()

    def report(count: int) -> None:
        if progress is not None:
            done = min(earlier + count, total)
            rate = done / max(time.monotonic() - began, 1e-9)
            progress(Progress(done, total, {}, rate, (total - done) / max(rate, 1e-9)))

    builder = DatasetBuilder(recipe, store, stop, report)
    for task in tasks:
        if stop() or not builder.add_source(task.source, task.numbers):
            return False
        report(task.length)
        earlier += task.length
    return True


def _plan(recipe: Recipe, out: Path, store: DatasetStore) -> list[_SourceTask]:
    """Find the input videos and photographs, log a summary, and return one task for each."""
    known = {key: record.source for key, record in store.finished_sources.items()}
    sources = find_sources(recipe.inputs, known, out)
    if recipe.frames is None:
        tasks = [_SourceTask(source, _frame_count(source), None) for source in sources]
    else:
        tasks = _listed_tasks(sources, read_frame_list(recipe.frames))
    videos = [task.length for task in tasks if task.source.is_video]
    _log.info(
        "input: %d videos (about %d frames) and %d photographs; output: %s, as %s",
        len(videos), sum(videos), len(tasks) - len(videos),
        f"up to {recipe.crops} square crops of {recipe.size} px per frame" if recipe.crops
        else f"uncropped images of {recipe.size} px",
        f"shards of {recipe.shard} images" if recipe.shard else f".{recipe.format} files",
    )  # fmt: skip
    done = sum(task.source.key in store.finished_sources for task in tasks)
    if done:
        _log.info("%d of these inputs were already processed, and are skipped", done)
    return tasks


def _listed_tasks(sources: Sequence[DatasetSource], listed: dict[str, tuple[int, ...]]) -> list[_SourceTask]:
    """Select the videos that the list of frames names, and warn about missing ones."""
    videos = {Path(source.entry.name).stem: source for source in sources if source.is_video}
    missing = sorted(listed.keys() - videos.keys())
    if missing:
        _log.warning("the list of frames names videos that are not among the inputs: %s", ", ".join(missing))
    present = [name for name in listed if name in videos]
    if not present:
        raise DataError(f"none of the listed videos is among the inputs (such as {missing[0]}.mp4)")
    return [_SourceTask(videos[name], _frame_count(videos[name]), listed[name]) for name in present]


def _frame_count(source: DatasetSource) -> int:
    if not source.is_video:
        return 1
    try:
        info = probe(source.entry.path)
    except InputError:
        return 1
    if info.frames is not None:
        return info.frames
    return round((info.duration or Fraction(0)) * info.rate_hz) or 1


def _check_settings(recipe: Recipe, out: Path) -> None:
    """Record the settings, and refuse a folder that was built with others. Inputs may be added."""
    path = out / _SETTINGS_FILE
    if path.exists():
        changed = differences(recipe, json.loads(path.read_text(encoding="utf-8")))
        if changed:
            raise ConfigError(
                f"{out} contains a data set with different settings ({'; '.join(changed)}): choose another "
                "--out"
            )
    out.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(to_dict(recipe), indent=2) + "\n", encoding="utf-8")

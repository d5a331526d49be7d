"""From a source to rows and pictures: read, judge, cut, store."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import asdict
from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.errors import DataError, InputError
from scenivid.training.data.images import decode
from scenivid.training.prepare.alike import DuplicateIndex, PerceptualHash, perceptual_hash
from scenivid.training.prepare.bars import find_content_box, line_profile
from scenivid.training.prepare.crops import CropBox, Image, analysis_copy, full_box, luma
from scenivid.training.prepare.faces import load_face_detector
from scenivid.training.prepare.filtering import Rules, Verdict, check_image
from scenivid.training.prepare.shots import (
    ShotResumePoint,
    detect_shots,
    numbered_frames,
    open_skipping_errors,
)
from scenivid.training.prepare.sources import DatasetSource
from scenivid.training.prepare.squares import crop_squares
from scenivid.training.prepare.store import DatasetStore, ImageRecord, SourceRecord
from scenivid.video.reading.reader import VideoReader

_log = logging.getLogger(__name__)


class DatasetBuilder:
    """Takes sources one by one into a store."""

    def __init__(
        self,
        store: DatasetStore,
        rules: Rules,
        crops: int,
        size: int,
        every_s: float,
        faces_weights: Path | None = None,
    ) -> None:
        self._store, self._rules, self._crops, self._size = store, rules, crops, size
        self._every_s = every_s
        self._faces = load_face_detector(faces_weights) if rules.faces == "drop" else None
        self._seen = DuplicateIndex()
        for row in store.rows:
            if row.print:
                self._seen.add(PerceptualHash.parse(row.print), row.images[0])

    def take(
        self,
        source: DatasetSource,
        numbers: Sequence[int] | None,
        stop: Callable[[], bool],
        tell: Callable[[int], None],
    ) -> bool:
        """Do what is left to do of a source.

        Args:
            numbers: exactly these frames; None: the best of each shot.
            stop: asked at each frame.
            tell: told how many frames of the source were read.

        Returns:
            Whether the source is finished; False if `stop` said so.
        """
        end = self._store.ends.get(source.key)
        if end is not None:
            if source.bytes not in (0, end.bytes):
                _log.warning(
                    "%s has changed since it was used; its images from the earlier version are kept",
                    source.name,
                )
            return True
        if not source.film:
            self._photograph(source)
            return True
        try:
            read, notes = self._film(source, numbers, stop, tell)
        except InputError as exc:
            _log.warning("%s: %s", source.name, exc)
            self._store.miss(ImageRecord(source.name, None, reason="unreadable", detail=str(exc)))
            read, notes = 0, (str(exc),)
        if read is None:
            return False
        self._store.end(SourceRecord(source.name, source.key, source.bytes, True, read, notes))
        return True

    def _photograph(self, source: DatasetSource) -> None:
        try:
            image = np.asarray(decode(source.entry))
        except DataError as exc:
            self._store.miss(ImageRecord(source.name, None, reason="unreadable", detail=str(exc)))
        else:
            box = (
                find_content_box(image, line_profile(luma(analysis_copy(image))))
                if self._rules.bars
                else full_box(image)
            )
            self._judge(ImageRecord(source.name, None), image, box, 1.0)
        self._store.end(SourceRecord(source.name, source.key, source.bytes, False))

    def _film(
        self,
        source: DatasetSource,
        numbers: Sequence[int] | None,
        stop: Callable[[], bool],
        tell: Callable[[int], None],
    ) -> tuple[int | None, tuple[str, ...]]:
        """Frames of the film, None if it isn't finished; and what its reader had to say."""
        rows = self._store.rows_of(source.name)
        after = None
        before = next((CropBox(*row.box) for row in reversed(rows) if row.box), None)
        if numbers is None and rows and rows[-1].then:
            frame, again, seconds = rows[-1].then
            after = ShotResumePoint(frame, again, Fraction(seconds))
        with open_skipping_errors(source.entry.path, after.seconds if after is not None else None) as reader:
            if numbers is not None:
                return self._listed(source, numbers[len(rows) :], before, reader, stop), reader.notes
            aspect, last = float(reader.info.sample_aspect), rows[-1].span[1] if rows else -1
            with closing(detect_shots(reader, after, self._every_s, stop)) as found:
                for shot in found:
                    best = shot.best
                    box = full_box(best.image)
                    if self._rules.bars:
                        box = before = find_content_box(best.image, shot.dark, before)
                    then = (shot.then.frame, shot.then.again, str(shot.then.seconds))
                    row = ImageRecord(
                        source.name, best.number, best.seconds, (shot.first, shot.last), then=then
                    )
                    self._judge(row, best.image, box, aspect)
                    last = shot.last
                    tell(last + 1)
            return None if stop() else last + 1, reader.notes

    def _listed(
        self,
        source: DatasetSource,
        numbers: Sequence[int],
        before: CropBox | None,
        reader: VideoReader,
        stop: Callable[[], bool],
    ) -> int | None:
        """Take exactly these frames, and judge nothing but their bars."""
        wanted, count = set(numbers), 0
        for number, seconds, image in numbered_frames(reader):
            if stop():
                return None
            count = number + 1
            if number in wanted:
                small = analysis_copy(image)
                box = full_box(image)
                if self._rules.bars:
                    box = before = find_content_box(image, line_profile(luma(small)), before)
                row = ImageRecord(source.name, number, float(seconds), (number, number))
                verdict = Verdict(None, perceptual_hash(small))
                self._add(row, verdict, image, box, float(reader.info.sample_aspect), small)
        for number in sorted(n for n in wanted if n >= count):
            self._store.miss(
                ImageRecord(source.name, number, reason="missing", detail=f"the video has {count} frames")
            )
        return count

    def _judge(self, row: ImageRecord, image: Image, box: CropBox, aspect: float) -> None:
        part = box.of(image)
        small = analysis_copy(part, aspect)
        shorter = round(min(box.width * aspect, box.height))
        verdict = check_image(small, shorter, self._rules, self._seen, self._faces)
        self._add(row, verdict, image, box, aspect, small)

    def _add(
        self, row: ImageRecord, verdict: Verdict, image: Image, box: CropBox, aspect: float, small: Image
    ) -> None:
        pictures = crop_squares(image, box, self._crops, self._size, aspect) if verdict.kept else []
        stem = row.source if row.frame is None else f"{row.source}/frame_{row.frame}"
        names = tuple(f"{stem}_{i}" for i in range(len(pictures)))
        columns = {
            **asdict(row),
            "reason": verdict.reason,
            "detail": verdict.detail,
            "images": names,
            "print": verdict.found.text() if verdict.kept else "",
            "box": (box.left, box.top, box.width, box.height),
        }
        self._store.add(ImageRecord(**columns), pictures, small)
        if verdict.kept:
            self._seen.add(verdict.found, names[0])
        self._store.pack(last=False)

"""A data set on disk: its images or shards, and a journal of what was kept and dropped.

    out/images/NAME/frame_120_0.png …     or out/images/000000.tar …, with KEY.png and KEY.json
    out/frames.jsonl                      one line for each shot and photograph, one for each finished source
    out/.thumbs/000012.jpg                for the report

A journal line is written after the files that it lists, so a killed run repeats only unrecorded work.
"""

from __future__ import annotations

import io
import json
import os
import tarfile
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Literal

import cv2

from scenivid.errors import DataError
from scenivid.machine.atomic import atomic_write, write_file
from scenivid.training.prepare.crops import Image, analysis_copy, thumbnail

JOURNAL = "frames.jsonl"
VERSION = 1
"""Version of each line in the journal; one without it has version 1."""
_THUMBNAIL_SIDE = 200
"""Longer side of the report's thumbnails, in pixels."""
ImageFormat = Literal["png", "jpg", "webp"]
_ENCODER_FLAGS = {"png": [], "jpg": [cv2.IMWRITE_JPEG_QUALITY, 95], "webp": [cv2.IMWRITE_WEBP_QUALITY, 95]}


@dataclass(frozen=True)
class ImageRecord:
    """A line of frames.jsonl: whether a shot or photograph was kept, and why not. Fields are JSON keys."""

    source: str
    """The `DatasetSource.name`."""
    frame: int | None
    """Number of the frame that was checked, from 0; None for a photograph."""
    seconds: float = 0.0
    span: tuple[int, ...] = ()
    """First and last frame of the shot."""
    reason: str | None = None
    """Why it was dropped (`filtering.REASONS`); None if it was kept."""
    detail: str = ""
    images: tuple[str, ...] = ()
    """Names of its images, without their suffix."""
    print: str = ""
    """The `perceptual_hash` of a kept image, in hexadecimal."""
    box: tuple[int, ...] = ()
    """Left, top, width and height of what is inside the bars."""
    thumb: str = ""
    then: tuple[Any, ...] = ()
    """The fields of the `ShotResumePoint` after this shot."""


@dataclass(frozen=True)
class SourceRecord:
    """A line of frames.jsonl that marks an input video or photograph as completely processed."""

    source: str
    key: str
    bytes: int
    film: bool
    """Whether the source is a video."""
    frames: int = 0
    notes: tuple[str, ...] = ()


class DatasetStore:
    """The folder of a data set, new or resumed.

    Args:
        shard: images per tar file; 0 = plain files.

    Raises:
        DataError: the journal is damaged.
    """

    def __init__(self, out: Path, image_format: ImageFormat, shard: int) -> None:
        self.out, self.format, self.shard = out, image_format, shard
        self._image_folder = out / ("images" if not shard else ".unpacked")
        self.records: list[ImageRecord] = []
        self.finished_sources: dict[str, SourceRecord] = {}
        self._path = out / JOURNAL
        self._intact_bytes: int | None = None
        """Length of the journal without the partial line that a killed run has left, if any."""
        self._count = self._packed = 0
        if self._path.exists():
            self._read()

    def add(self, record: ImageRecord, images: Sequence[Image], thumb: Image) -> None:
        """Write a record's images and thumbnail, and then the record."""
        for name, image in zip(record.images, images, strict=True):
            write_file(self._image_folder / f"{name}.{self.format}", _encode(image, self.format))
        small = f"{len(self.records):06d}.jpg"
        thumb_path = self.out / ".thumbs" / small
        thumb_path.parent.mkdir(parents=True, exist_ok=True)
        thumb_path.write_bytes(_encode(thumbnail(analysis_copy(thumb), _THUMBNAIL_SIDE), "jpg", 80))
        self.add_record(replace(record, thumb=small))

    def add_record(self, record: ImageRecord) -> None:
        """Append a record to frames.jsonl without writing images, as for an unreadable or missing frame."""
        self._write({"row": asdict(record)})
        self._remember(record)

    def finish_source(self, source: SourceRecord) -> None:
        self._write({"end": asdict(source)})
        self.finished_sources[source.key] = source

    def records_of(self, source: str) -> list[ImageRecord]:
        return [record for record in self.records if record.source == source]

    def pack(self, last: bool) -> None:
        """Pack the images of each full shard into a tar file; with `last`, also the remainder."""
        if not self.shard or (not last and self._count - self._packed * self.shard < self.shard):
            return
        records = {name: record for record in self.records for name in record.images}
        names = list(records)
        for number in range(self._packed, -(-len(names) // self.shard)):
            part = names[number * self.shard : (number + 1) * self.shard]
            full = len(part) == self.shard
            if not full and not last:
                return
            path = self.out / "images" / f"{number:06d}.tar"
            files = [self._image_folder / f"{name}.{self.format}" for name in part]
            if all(file.exists() for file in files):
                with atomic_write(path) as tar:
                    _write_shard(tar, list(zip(part, files, strict=True)), records)
            elif not path.exists():
                raise DataError(f"images of {path} are missing: delete {self.out} and start again")
            if full:  # a partial shard may grow in a later run, so its images stay
                for file in files:
                    file.unlink(missing_ok=True)
                self._packed = number + 1

    def _remember(self, record: ImageRecord) -> None:
        self.records.append(record)
        self._count += len(record.images)

    def _write(self, entry: dict[str, Any]) -> None:
        self.out.mkdir(parents=True, exist_ok=True)
        if self._intact_bytes is not None:
            os.truncate(self._path, self._intact_bytes)
            self._intact_bytes = None
        with self._path.open("a", encoding="utf-8") as file:
            file.write(json.dumps({"version": VERSION, **entry}, ensure_ascii=False) + "\n")

    def _read(self) -> None:
        text = self._path.read_bytes()
        intact = text[: text.rfind(b"\n") + 1]  # a kill may leave half a line
        if len(intact) < len(text):
            self._intact_bytes = len(intact)
        for number, line in enumerate(intact.decode("utf-8").splitlines(), 1):
            try:
                entry = json.loads(line)
                if entry.get("version", 1) > VERSION:
                    raise DataError(f"{self._path} was written by a newer scenivid: update scenivid")
                if "end" in entry:
                    source = SourceRecord(**_lists_to_tuples(entry["end"]))
                    self.finished_sources[source.key] = source
                else:
                    self._remember(ImageRecord(**_lists_to_tuples(entry["row"])))
            except (ValueError, TypeError, KeyError) as exc:
                raise DataError(
                    f"{self._path} line {number} is damaged: choose another --out, or delete the folder"
                ) from exc


def _write_shard(path: Path, files: Sequence[tuple[str, Path]], records: dict[str, ImageRecord]) -> None:
    fits_ustar = all(len(name.encode()) < 90 and name.isascii() for name, _ in files)
    with tarfile.open(path, "w", format=tarfile.USTAR_FORMAT if fits_ustar else tarfile.PAX_FORMAT) as tar:
        for name, file in files:
            record = records[name]
            origin = {"source": record.source, "frame": record.frame, "seconds": record.seconds}
            for member, data in (
                (f"{name}{file.suffix}", file.read_bytes()),
                (f"{name}.json", json.dumps(origin, ensure_ascii=False).encode()),
            ):
                info = tarfile.TarInfo(member)
                info.size = len(data)
                tar.addfile(info, io.BytesIO(data))


def _encode(image: Image, image_format: ImageFormat, quality: int | None = None) -> bytes:
    flags = [cv2.IMWRITE_JPEG_QUALITY, quality] if quality is not None else _ENCODER_FLAGS[image_format]
    return bytes(cv2.imencode(f".{image_format}", cv2.cvtColor(image, cv2.COLOR_RGB2BGR), flags)[1].tobytes())


def _lists_to_tuples(entry: dict[str, Any]) -> dict[str, Any]:
    return {name: tuple(value) if isinstance(value, list) else value for name, value in entry.items()}

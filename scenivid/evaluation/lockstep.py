"""Reads a source and its stylized versions in lockstep, one frame of each at a time, in bounded memory."""

from __future__ import annotations

from collections.abc import Collection, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import islice, zip_longest
from math import isclose
from pathlib import Path

import cv2
import numpy as np

from scenivid.errors import DataError, count_noun
from scenivid.evaluation.warping import Frames
from scenivid.imaging.colour import LUMA_601
from scenivid.imaging.planes import Grey
from scenivid.motion.consistency import working_size
from scenivid.pixels import Clip
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_BATCH = 4
"""Frames decoded at a time from each video, which bounds memory."""
_SHAPE_TOLERANCE = 0.02
"""Relative difference between two aspect ratios that rounding the sides of a scaled video explains."""


@dataclass(frozen=True)
class Window:
    """The range of frames that is measured, and their size."""

    start: Fraction | None = None
    """Where the source begins, in seconds after its first frame; the others are read from their beginning."""
    duration: Fraction | None = None
    """Length of the part of the source, in seconds."""
    max_frames: int | None = None
    long_side: int | None = None
    """Frames whose longer side exceeds this many pixels are downscaled to it."""
    tone_map: str = "auto"
    """See `ReadSettings`."""


@dataclass(frozen=True, eq=False)
class FrameSet:
    """The frame at the same index in each of the V videos that are compared."""

    index: int
    """Frame number, counted from 0."""
    original: Clip
    """The source's frame as decoded (tone-mapped if HDR)."""
    frames: Frames
    """[V, 3, H, W], in the order in which the videos were given."""
    time_s: float
    """Seconds after the first frame of the last video."""

    @cached_property
    def grey(self) -> Grey:
        """The source's 8-bit luma, for DIS."""
        red, green, blue = (weight * plane for weight, plane in zip(LUMA_601, self.frames[0], strict=True))
        return np.asarray(cv2.convertScaleAbs(red + green + blue, alpha=255), np.uint8)


@contextmanager
def open_lockstep(videos: Sequence[Path], window: Window) -> Iterator[LockstepReader]:
    """Open a source, which is the first path, and its stylized versions, at the size of the smallest.

    Raises:
        InputError: a video can't be read.
        DataError: their frames differ in shape, or in number as far as that is known before they are read.
    """
    with ExitStack() as stack:
        reading = ReadSettings(tone_map=window.tone_map)
        readers = [stack.enter_context(open_video(videos[0], "auto", window.start, window.duration, reading))]
        first = readers[0].info
        readers += [
            stack.enter_context(open_video(path, how=reading.for_result_of(first))) for path in videos[1:]
        ]
        for reader in readers[1:]:
            if not _has_same_shape(first, reader.info):
                raise DataError(
                    f"{reader.info.path} is {reader.info.width}×{reader.info.height} but {first.path} is "
                    f"{first.width}×{first.height}: crop or scale them to the same aspect ratio"
                )
        counts = [(reader.frames, reader.info.path) for reader in readers if reader.frames is not None]
        shortest, longest = min(counts, default=(0, Path())), max(counts, default=(0, Path()))
        if shortest[0] < longest[0] and (window.max_frames is None or shortest[0] < window.max_frames):
            raise _length_error(shortest[1], shortest[0], f"{longest[1]} has {longest[0]}")
        yield LockstepReader(readers, window)


class LockstepReader:
    """Iterates over the frames of several videos. It raises `DataError` if one ends before the others."""

    def __init__(self, readers: Sequence[VideoReader], window: Window) -> None:
        self._readers, self._max_frames = readers, window.max_frames
        self.original_sizes = [(reader.info.height, reader.info.width) for reader in readers]
        """Height and width of each video."""
        heights, widths = zip(*self.original_sizes, strict=True)
        size = min(heights), min(widths)
        self.size = size if window.long_side is None else working_size(*size, window.long_side)
        """Height and width of the frames that it yields."""
        counts = [*(reader.info.frames for reader in readers[1:]), window.max_frames]
        self.expected = min((count for count in counts if count is not None), default=None)
        """Number of frames that it will yield, if the containers state it."""
        known = [reader.frames for reader in readers if reader.frames is not None]
        self.length = min(*known, window.max_frames or known[0]) if len(known) == len(readers) else None
        """The same, if the frames of all videos were counted when they were opened. A pipe's are not."""

    def __iter__(self) -> Iterator[FrameSet]:
        with ExitStack() as stack:
            streams = [stack.enter_context(closing(_single_frames(reader))) for reader in self._readers]
            for index, clips in enumerate(islice(zip_longest(*streams), self._max_frames)):
                if any(ended := [clip is None for clip in clips]):
                    shorter, longer = (self._readers[ended.index(flag)].info.path for flag in (True, False))
                    raise _length_error(shorter, index, f"{longer} is longer")
                yield self._join(index, clips)

    def select(self, indices: Collection[int]) -> Iterator[FrameSet]:
        """Yield only these frames, all of which must be below `length`."""
        streams = [reader.sdr_frames_at(indices) for reader in self._readers]
        for index, clips in zip(sorted(indices), zip(*streams, strict=True), strict=False):
            yield self._join(index, clips)

    def _join(self, index: int, clips: Sequence[Clip]) -> FrameSet:
        frames = np.empty((len(clips), 3, *self.size), np.float32)
        for clip, frame in zip(clips, frames, strict=True):
            unit = np.float32(1 / np.iinfo(clip.array.dtype).max)
            for plane, out in zip(clip.array[0], frame, strict=True):
                if plane.shape == self.size:
                    np.multiply(plane, unit, out=out)
                else:
                    cv2.resize(plane * unit, self.size[::-1], out, interpolation=cv2.INTER_AREA)
        return FrameSet(index, clips[0], frames, float(clips[-1].pts[0] - self._readers[-1].info.start))


def _has_same_shape(first: VideoInfo, second: VideoInfo) -> bool:
    """Whether the aspect ratios agree as stored or as displayed: `--size` gives square pixels."""
    stored = Fraction(first.width, first.height) / Fraction(second.width, second.height)
    displayed = stored * first.sample_aspect / second.sample_aspect
    return any(isclose(ratio, 1, rel_tol=_SHAPE_TOLERANCE) for ratio in (stored, displayed))


def _length_error(path: Path, count: int, contrast: str) -> DataError:
    return DataError(
        f"{path} ends after {count_noun(count, 'frame')} but {contrast}: "
        "they don't show the same frames; for a part of the source give --start and --duration"
    )


def _single_frames(reader: VideoReader) -> Generator[Clip, None, None]:
    for clip in reader.sdr_clips(_BATCH):
        for index in range(len(clip)):
            yield Clip(clip.array[index : index + 1], clip.pts[index : index + 1])

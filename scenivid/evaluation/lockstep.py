"""Several versions of one video, frame by frame and side by side, in bounded memory."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.errors import DataError, count_noun
from scenivid.evaluation.warping import Frames
from scenivid.pixels import Clip
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader

_BATCH = 4
"""Frames decoded at a time from each video, which bounds memory."""


@dataclass(frozen=True)
class Window:
    """Which frames are looked at, and how large."""

    start: Fraction | None = None
    """Where the source begins, in seconds after its first frame; the others are read from their beginning."""
    duration: Fraction | None = None
    """Seconds of the source."""
    max_frames: int | None = None
    """Stop after this many."""
    long_side: int | None = None
    """Shrink frames whose longer side exceeds this many pixels."""


@dataclass(frozen=True, eq=False)
class FrameSet:
    """One instant, in every video."""

    index: int
    """Number of the frame; the first is 0."""
    original: Clip
    """The source's frame as decoded (tone-mapped if HDR)."""
    frames: Frames
    """[V, 3, H, W], in the order the videos were named."""


@contextmanager
def open_lockstep(videos: Sequence[Path], window: Window) -> Iterator[LockstepReader]:
    """Open the source and its versions; the first path is the source.

    Raises:
        InputError: one can't be read.
        DataError: their frames differ in size, or in number as far as that is known before they are read.
    """
    with ExitStack() as stack:
        starts = [(window.start, window.duration)] + [(None, None)] * (len(videos) - 1)
        readers = [
            stack.enter_context(open_video(path, start=start, duration=duration))
            for path, (start, duration) in zip(videos, starts, strict=True)
        ]
        first = readers[0].info
        for reader in readers[1:]:
            if (reader.info.width, reader.info.height) != (first.width, first.height):
                raise DataError(
                    f"{reader.info.path} is {reader.info.width}×{reader.info.height} but {first.path} is "
                    f"{first.width}×{first.height}: flicker is measured on videos of the same size"
                )
        _check_lengths(readers, window.max_frames)
        yield LockstepReader(readers, window)


class LockstepReader:
    """Open readers that advance together."""

    def __init__(self, readers: Sequence[VideoReader], window: Window) -> None:
        self._readers, self._window = readers, window
        info = readers[0].info
        self.size = _fitted((info.height, info.width), window.long_side)
        """(H, W) of the frames handed out."""

    @property
    def expected(self) -> int | None:
        """Frames to come, as far as the containers tell."""
        counts = [reader.info.frames for reader in self._readers[1:]] + [self._window.max_frames]
        known = [count for count in counts if count is not None]
        return min(known) if known else None

    def __iter__(self) -> Iterator[FrameSet]:
        """Raises:
        DataError: one video ends before the others.
        """
        streams = [_frames(reader) for reader in self._readers]
        try:
            index = 0
            while index != self._window.max_frames:
                clips = [next(stream, None) for stream in streams]
                if all(clip is None for clip in clips):
                    return
                self._check(clips, index)
                present = [clip for clip in clips if clip is not None]
                yield FrameSet(index, present[0], np.stack([self._shrunk(clip) for clip in present]))
                index += 1
        finally:
            for stream in streams:
                stream.close()

    def _shrunk(self, clip: Clip) -> Frames:
        """The one frame of a clip, [3, H, W]."""
        height, width = self.size
        planes = [np.float32(1 / np.iinfo(plane.dtype).max) * plane for plane in clip.array[0]]
        if planes[0].shape != self.size:
            planes = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in planes]
        return np.stack(planes)

    def _check(self, clips: Sequence[Clip | None], index: int) -> None:
        ended = [reader.info.path for reader, clip in zip(self._readers, clips, strict=True) if clip is None]
        if ended:
            longer = next(
                r.info.path for r, clip in zip(self._readers, clips, strict=True) if clip is not None
            )
            raise _ended(ended[0], index, f"{longer} is longer")


def _check_lengths(readers: Sequence[VideoReader], most: int | None) -> None:
    counts = [(reader.frames, reader.info.path) for reader in readers if reader.frames is not None]
    shortest, longest = min(counts, default=(0, Path())), max(counts, default=(0, Path()))
    if shortest[0] < longest[0] and (most is None or shortest[0] < most):
        raise _ended(shortest[1], shortest[0], f"{longest[1]} has {longest[0]}")


def _ended(path: Path, count: int, other: str) -> DataError:
    return DataError(
        f"{path} ends after {count_noun(count, 'frame')} but {other}: "
        "they don't show the same frames; for a part of the source give --start and --duration"
    )


def _frames(reader: VideoReader) -> Generator[Clip, None, None]:
    for clip in reader.sdr_clips(_BATCH):
        for index in range(len(clip)):
            yield Clip(clip.array[index : index + 1], clip.pts[index : index + 1])


def _fitted(size: tuple[int, int], long_side: int | None) -> tuple[int, int]:
    if long_side is None or max(size) <= long_side:
        return size
    scale = long_side / max(size)
    return max(1, round(size[0] * scale)), max(1, round(size[1] * scale))

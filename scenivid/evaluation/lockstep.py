"""Reads a source and its stylized versions in lockstep, one frame of each at a time, in bounded memory."""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import islice, zip_longest
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.prestylized.agreement import PairingJudge
from scenivid.engine.prestylized.matching import MAX_MISSING_FRAMES, match_frames
from scenivid.engine.prestylized.reader import MAX_STEP, check_aspect_ratio
from scenivid.errors import DataError, InputError, count_noun
from scenivid.evaluation.warping import Flow, Frames, to_bitmap
from scenivid.imaging.colour import LUMA_601
from scenivid.imaging.planes import Grey, cv
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap, Clip
from scenivid.video.open import open_video
from scenivid.video.pairing import frame_times
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.images.stills import order_notes
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_BATCH = 4
"""Frames decoded at a time from each video, which bounds memory."""
_REDUCED_SIDE = 360
"""The shorter side of `FrameSet.reduced`, which makes the verdict independent of the resolution."""
_JITTER_S = 0.003
"""Difference between the durations of frames that rounded timestamps explain."""
CELL = 8
"""The sides of `FrameSet.reduced` are multiples of this."""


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
    order: str = "auto"
    """For both, see `ReadSettings`."""

    @property
    def reading(self) -> ReadSettings:
        return ReadSettings(tone_map=self.tone_map, order=self.order)


@dataclass(frozen=True, eq=False)
class FrameSet:
    """The frame at the same index in each of the V videos that are compared."""

    index: int
    """Frame number, counted from 0 among the frames that all videos have."""
    frames: Frames
    """[V, 3, H, W], in the order in which the videos were given."""
    time_s: float
    """Seconds after the first frame of the last video."""
    shot: int = 0
    """A number that changes at each of the source's scene cuts, even in a frame that is left out."""

    @cached_property
    def grey(self) -> Grey:
        """The source's 8-bit luma, for DIS."""
        red, green, blue = (weight * plane for weight, plane in zip(LUMA_601, self.frames[0], strict=True))
        return np.asarray(cv2.convertScaleAbs(red + green + blue, alpha=255), np.uint8)

    @cached_property
    def reduced(self) -> list[Bitmap]:
        """Each video's frame as uint8 RGB, [h, w, 3], at 360p or less."""
        height, width = self.frames.shape[2:]
        scale = min(1, _REDUCED_SIDE / min(height, width))
        size = [CELL * round(side * scale / CELL) for side in (width, height)]
        return [cv.resize(to_bitmap(frame), size, interpolation=cv2.INTER_AREA) for frame in self.frames]


FlowFunction = Callable[[FrameSet, FrameSet], Flow]
"""Returns the source's flow from one frame to another."""


def dis_flow(dis: Dis) -> FlowFunction:
    """Return the function that runs DIS on the source's luma."""
    return lambda first, second: dis.between(first.grey, second.grey)


@contextmanager
def open_lockstep(videos: Sequence[Path], window: Window) -> Iterator[LockstepReader]:
    """Open a source, which is the first path, and its stylized versions, at the size of the smallest.

    Shapes are checked and frames are matched as in `scenivid deflicker`.

    Raises:
        InputError: a video can't be read.
        DataError: their frames differ in shape, or a stylized version ends much too early.
    """
    with ExitStack() as stack:
        reading = window.reading
        readers = [stack.enter_context(open_video(videos[0], "auto", window.start, window.duration, reading))]
        first = readers[0].info
        readers += [
            stack.enter_context(open_video(path, how=reading.for_result_of(first))) for path in videos[1:]
        ]
        yield LockstepReader(readers, window)


class LockstepReader:
    """Iterates over the frames of several videos. It raises `DataError` if one ends unexpectedly."""

    def __init__(self, readers: Sequence[VideoReader], window: Window) -> None:
        self._readers, self._max_frames = readers, window.max_frames
        self._cuts = SourceAnalysis(readers[0], window.reading).watch()
        self.notes = order_notes(*(reader.info for reader in readers))
        """Messages for the user about the order of images, and about stretched and unmatched frames."""
        for reader in readers[1:]:
            try:
                self.notes += check_aspect_ratio(reader.info.path, reader.info, readers[0].info)
            except InputError as error:
                raise DataError(str(error)) from error
        self.original_sizes = [(reader.info.height, reader.info.width) for reader in readers]
        """Height and width of each video."""
        heights, widths = zip(*self.original_sizes, strict=True)
        size = min(heights), min(widths)
        self.size = size if window.long_side is None else working_size(*size, window.long_side)
        """Height and width of the frames that it yields."""
        counts = [*(reader.info.frames for reader in readers[1:]), window.max_frames]
        self.expected = min((count for count in counts if count is not None), default=None)
        """Number of frames that it will yield, if the containers state it."""
        self._numbers = numbers = self._match_frames(window)
        self.length = None if numbers is None else numbers.shape[1]
        """The same, if the frames of all videos were counted when they were opened. A pipe's are not."""
        self.rate_hz = float(readers[0].info.rate_hz)
        """The rate of the frames that it yields."""
        self.surplus = 0
        """Frames that the last video has left at the end, minus the source's, if they are few."""
        if numbers is not None:
            self.rate_hz *= numbers.shape[1] / int(numbers[0, -1] + 1)
            totals = [reader.frames if window.start else reader.info.frames for reader in readers]
            left = np.array([total or 0 for total in totals]) - numbers[:, -1]
            surplus = int(left[-1] - left[0])
            self.surplus = surplus if abs(surplus) <= MAX_MISSING_FRAMES else 0

    def __iter__(self) -> Iterator[FrameSet]:
        return self._read_pipes() if self.length is None else self.select(range(self.length))

    def select(self, indices: Collection[int]) -> Iterator[FrameSet]:
        """Yield only these frames, all of which must be below `length`."""
        assert self._numbers is not None
        ordered = sorted(indices)
        wanted = [set(numbers[ordered].tolist()) for numbers in self._numbers]
        streams = [one.sdr_frames_at(own) for one, own in zip(self._readers, wanted, strict=True)]
        shot, previous = 0, None
        for index in ordered:
            clips = []
            for reader, stream in zip(self._readers, streams, strict=True):
                if (clip := next(stream, None)) is None:
                    raise DataError(f"{reader.info.path} is damaged: frame {index} can't be read")
                clips.append(clip)
            frame = frame_index_at(self._readers[0], clips[0].pts[0])
            shot += previous is None or self._cuts.separate(previous, frame)
            previous = frame
            yield self._join(index, clips, shot)

    def _match_frames(self, window: Window) -> NDArray[np.int64] | None:
        """Return each video's numbers of the frames that all have, [V, length]; None if one is a pipe."""
        counts = [reader.frames for reader in self._readers if reader.frames is not None]
        if len(counts) < len(self._readers):
            return None
        numbers = np.array(
            [np.arange(counts[0]), *(self._match_result(one, window) for one in self._readers[1:])]
        )
        is_new = (np.diff(numbers, prepend=-1) > 0).all(0)
        return numbers[:, is_new][:, : window.max_frames]

    def _match_result(self, result: VideoReader, window: Window) -> NDArray[np.int64]:
        """Return the result's frame for each frame of the source."""
        source = self._readers[0]
        assert source.frames is not None and result.frames is not None
        source_times, times = frame_times(source), frame_times(result, max_step=MAX_STEP)
        is_complete = result.frames == source.frames == source.info.frames
        is_long_enough = window.max_frames is not None and result.frames >= window.max_frames
        if is_complete or is_long_enough or source_times is None or times is None:
            return np.minimum(np.arange(source.frames), result.frames - 1)
        first, _ = source_times.frame_range(window.start, window.duration)
        # At a constant rate, frames that were added or lost are a fault of the result, which `sync` reports.
        is_variable = np.ptp(np.diff(source_times.seconds, append=source_times.duration_s)) > _JITTER_S
        judge = PairingJudge(source.info, result.info, window.reading) if is_variable else None
        try:
            match = match_frames(source_times, first, first + source.frames, times, judge)
        except InputError as error:
            raise _length_error(
                result.info.path, result.frames, f"{source.info.path} has {source.frames}"
            ) from error
        matched = int(match.is_new.sum())
        if not matched == source.frames == result.frames:
            self.notes.append(
                f"{times.name} has {count_noun(result.frames, 'frame')}, and the source {source.frames}: "
                f"{matched} were matched {'by time' if match.by_time else 'one by one'} and measured"
            )
        return match.indices

    def _read_pipes(self) -> Iterator[FrameSet]:
        with ExitStack() as stack:
            streams = [stack.enter_context(closing(_single_frames(reader))) for reader in self._readers]
            rows = islice(zip_longest(*streams), self._max_frames)
            shot = 0
            for index, clips in enumerate(rows):
                if any(ended := [clip is None for clip in clips]):
                    shorter, longer = (self._readers[ended.index(flag)].info.path for flag in (True, False))
                    if next(islice(rows, MAX_MISSING_FRAMES - 1, None), None):
                        raise _length_error(shorter, index, f"{longer} is longer")
                    self.notes.append(f"{shorter} ends early, after {count_noun(index, 'frame')}")
                    return
                shot += self._cuts.begins_shot(clips[0].pts[0])
                yield self._join(index, clips, shot)

    def _join(self, index: int, clips: Sequence[Clip], shot: int) -> FrameSet:
        frames = np.empty((len(clips), 3, *self.size), np.float32)
        for clip, frame in zip(clips, frames, strict=True):
            unit = np.float32(1 / np.iinfo(clip.array.dtype).max)
            for plane, out in zip(clip.array[0], frame, strict=True):
                if plane.shape == self.size:
                    np.multiply(plane, unit, out=out)
                else:
                    cv2.resize(plane * unit, self.size[::-1], out, interpolation=cv2.INTER_AREA)
        time_s = float(clips[-1].pts[0] - self._readers[-1].info.start)
        return FrameSet(index, frames, time_s, shot)


def _length_error(path: Path, count: int, contrast: str) -> DataError:
    return DataError(
        f"{path} ends after {count_noun(count, 'frame')} but {contrast}: "
        "they don't show the same frames; for a part of the source give --start and --duration"
    )


def _single_frames(reader: VideoReader) -> Generator[Clip, None, None]:
    for clip in reader.sdr_clips(_BATCH):
        for index in range(len(clip)):
            yield Clip(clip.array[index : index + 1], clip.pts[index : index + 1])

"""Reading a few frames that are spread over a whole source."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from math import inf
from pathlib import Path

from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import VideoScan, open_scanned, open_video
from scenivid.video.random_access import SEEK_DISTANCE
from scenivid.video.reading.images.stills import images_reader
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


def spread_frames(source: VideoReader, count: int) -> list[int]:
    """The indices of a frame in each of `count` equal parts. In long parts, keyframes save the decoding."""
    assert source.info.frames is not None
    length = source.info.frames / count
    middles = [int((part + 0.5) * length) for part in range(count)]
    if (timeline := source.timeline) is None or length <= SEEK_DISTANCE:
        return middles
    chosen = []
    for middle in middles:
        keys = timeline.keys_before(timeline.pts[middle])
        key = bisect_left(timeline.pts, keys[-1]) if keys else 0
        chosen.append(key if middle - key < length / 2 else middle)
    return chosen


def read_frames(
    source: VideoReader,
    indices: Sequence[int],
    size: tuple[int, int],
    settings: ReadSettings,
    lut: Path | None,
) -> Generator[tuple[int, Clip], None, None]:
    """Yield each frame with its index, in SDR and at this size. Those that can't be read are left out.

    Args:
        source: any reader of a file or an image sequence. It may be closed, and its range doesn't matter.
        indices: increasing.
    """
    settings = replace(settings, on_error="skip", strict=False, keep_profiles=False)
    colour = ColourConversion(source.info, lut=lut)
    seeks = bool(source.info.names or (source.timeline and source.timeline.seeks))
    distance = 1 if source.info.names else SEEK_DISTANCE
    for run in _split_runs(indices, distance if seeks else inf):
        window = range(run[0] if seeks else 0, run[-1] + 1)
        with suppress(InputError), _open(source, window, settings) as reader:
            reader.size = size
            selected = {index - window.start for index in run}
            clips = reader.sdr_frames_at(selected)
            if colour.changes:
                clips = (
                    colour.before(clip) for index, clip in enumerate(reader.clips(1)) if index in selected
                )
            yield from zip(run, clips, strict=False)


def _split_runs(indices: Sequence[int], distance: float) -> Iterator[Sequence[int]]:
    """Split the indices at each gap that is longer than `distance`."""
    starts = [at for at, (last, index) in enumerate(pairwise(indices), 1) if index - last > distance]
    for start, stop in pairwise([0, *starts, len(indices)]):
        if start < stop:
            yield indices[start:stop]


def _open(source: VideoReader, frames: range, settings: ReadSettings) -> VideoReader:
    if source.info.names:
        return images_reader(source.info, frames, settings)
    if (timeline := source.timeline) is None:  # an animated WebP, which can't seek
        return open_video(source.info.path, how=settings)
    start = timeline.seconds(frames.start)
    duration = timeline.seconds(frames.stop - 1) - start + timeline.time_base
    return open_scanned(VideoScan(source.info, timeline), start, None, settings, duration)

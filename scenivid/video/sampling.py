"""Reading a few frames that are spread over a whole source."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from av.video.frame import VideoFrame

from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video
from scenivid.video.random_access import SEEK_DISTANCE, frame_index_at
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.stills import listed_images_reader
from scenivid.video.reading.pyav_reader import PyavSource, reader_from_frames
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


def spread_frames(source: VideoReader, count: int) -> list[int]:
    """The indices of a frame in each of `count` equal parts. In long parts, keyframes save the decoding."""
    assert source.info.frames is not None
    length = source.info.frames / count
    middles = [int((part + 0.5) * length) for part in range(count)]
    if (timeline := source.timeline) is None or length <= SEEK_DISTANCE:
        return middles
    keys = map(timeline.seek_index, middles)
    return [key if middle - key < length / 2 else middle for middle, key in zip(middles, keys, strict=True)]


def read_frames(
    source: VideoReader,
    indices: Sequence[int],
    size: tuple[int, int],
    settings: ReadSettings,
    lut: Path | None,
) -> Generator[tuple[int, Clip], None, None]:
    """Yield each frame with its index, in SDR and at this size. Those that can't be read are left out.

    One call decodes a video at most once, and doesn't list a folder. Another call begins again at a keyframe,
    which may be the first frame.

    Args:
        source: any reader of a file or an image sequence. It may be closed, and its range doesn't matter.
        indices: increasing.
    """
    if not indices:
        return
    settings = replace(settings, on_error="skip", strict=False, keep_profiles=False)
    colour = ColourConversion(source.info, lut=lut)
    wanted = set(indices)
    with suppress(InputError), _open(source, indices, settings) as reader:
        reader.size = size
        for clip in map(colour.before, reader.clips(1)) if colour.changes else reader.sdr_clips(1):
            index = frame_index_at(source, clip.pts[0])
            if index in wanted:
                yield index, clip
            if index >= indices[-1]:
                return


def should_seek(source: VideoReader, last: int, index: int) -> bool:
    """Whether seeking reaches frame `index` sooner than reading on from frame `last`."""
    if source.info.names:
        return index > last + 1
    timeline = source.timeline
    return timeline is not None and index > last + SEEK_DISTANCE and timeline.seek_index(index) > last + 1


def _open(source: VideoReader, indices: Sequence[int], settings: ReadSettings) -> VideoReader:
    """Open a reader of at least these frames."""
    info, timeline = source.info, source.timeline
    if info.names:
        return listed_images_reader(info, indices, settings)
    if timeline is None:  # an animated WebP, which can't seek
        return open_video(info.path, how=settings)
    video = PyavSource(info, timeline, settings)

    def decode(diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        for run in _split_at_seeks(source, indices):
            with suppress(InputError):
                for frame in video.frames(range(run[0], run[-1] + 1), diagnostics):
                    if bisect_right(timeline.pts, frame.pts or 0) - 1 in run:
                        yield frame

    reader = reader_from_frames(decode, info, "pyav", len(indices), ReadDiagnostics(info.path))
    reader.profile = source.profile
    return reader


def _split_at_seeks(source: VideoReader, indices: Sequence[int]) -> Iterator[Sequence[int]]:
    starts = [at for at, (last, index) in enumerate(pairwise(indices), 1) if should_seek(source, last, index)]
    return (indices[start:stop] for start, stop in pairwise([0, *starts, len(indices)]))

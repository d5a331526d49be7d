"""Supplies the chains of one pass with the frames of its source, and counts those frames in advance."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Generator
from contextlib import closing
from fractions import Fraction
from functools import partial

from scenivid.engine import green_screen
from scenivid.engine.chain import Chain
from scenivid.engine.request import Request
from scenivid.engine.resume.journal import Boundary
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.times import FrameStarts
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import frame_checksum
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.info import VideoInfo
from scenivid.video.pairing import frame_times
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader

AnyClip = Clip | StoredClip


class ClipSupply:
    """Reads on where the previous chain has stopped, and seeks past what needs no rendering."""

    def __init__(
        self,
        request: Request,
        chain: Chain,
        colour: ColourConversion,
        open_reader: Callable[[Fraction | None], VideoReader],
        boundary: Boundary | None,
        watch: Stopwatch,
    ) -> None:
        """Take over the request's reader, which is open at `boundary`, to read in the format of `chain`.

        Args:
            open_reader: opens the source again, at a frame's timestamp or at the beginning.
        """
        assert request.reader is not None
        self.reader = request.reader
        """It is replaced by seeking."""
        self._notes = request.notes
        self._changes_key_colour = (
            request.settings.changes_image and request.settings.outside != "transparent"
        )
        self._batch, self._stored = chain.batch, chain.stored
        self._colour, self._open_reader, self._watch = colour, open_reader, watch
        self._clips = self._read_from(boundary)
        self._unused: AnyClip | None = None
        """What the last chain has left of a clip."""

    def take(
        self, batch: int, frames: int, after: Fraction | None, last: int | None
    ) -> Generator[AnyClip, None, None]:
        """Yield at most this many frames, from after a timestamp up to the source's frame `last`."""
        while frames > 0 and (clip := self._unused or next(self._clips, None)):
            skipped = 0 if after is None else bisect_right(clip.pts, after)
            count = skipped or min(len(clip), batch, frames)
            if last is not None and not skipped:
                count = bisect_right(clip.pts, last, hi=count, key=partial(frame_index_at, self.reader))
            self._unused = clip.part(count, len(clip)) if count < len(clip) else None
            if skipped:
                self._colour.forget(clip.part(0, count))
            elif not count:
                return
            else:
                yield clip.part(0, count)
                frames -= count

    def seek(self, boundary: Boundary) -> None:
        """Continue near a later boundary, if the source allows that."""
        if boundary.seeks:
            self._clips.close()
            self._reopen(Fraction(boundary.last))
            self._clips, self._unused = self._read_from(boundary), None

    def close(self) -> None:
        with closing(self.reader):
            self._clips.close()

    def _reopen(self, seek_to: Fraction | None) -> None:
        size, watcher = self.reader.size, self.reader.watcher
        self._notes += self.reader.notes
        self.reader.close()
        self.reader = self._open_reader(seek_to)
        self.reader.size, self.reader.watcher = size, watcher

    def _read_from(self, boundary: Boundary | None) -> Generator[AnyClip, None, None]:
        """Yield the frames from a boundary on, or from an earlier point."""
        clips = self._decode()
        clip = next(clips, None)
        if boundary and boundary.seeks and not (clip and _begins_before(clip, boundary)):
            clips.close()  # seeking gave a different frame, so decode from the beginning instead
            self._reopen(None)
            clips = self._decode()
            clip = next(clips, None)
        with closing(clips):
            if clip is not None:
                yield clip
                yield from clips

    def _decode(self) -> Generator[AnyClip, None, None]:
        """Yield the reader's clips after tone mapping or a LUT, timing the wait as the stage "decode"."""
        clips = self._colour.read(self.reader, self._batch, self._stored)
        number = 0
        try:
            while True:
                with self._watch.stage("decode"):
                    clip = next(clips, None)
                if clip is None:
                    return
                if number % green_screen.INTERVAL < self._batch:
                    self._check_green_screen(clip)
                number += self._batch
                yield clip
        finally:
            if isinstance(clips, Generator):
                clips.close()

    def _check_green_screen(self, clip: AnyClip) -> None:
        is_unknown = self._changes_key_colour and green_screen.NOTE not in self._notes
        if is_unknown and green_screen.shows_key_colour(clip):
            self._notes.append(green_screen.NOTE)


def count_frames(reader: VideoReader, settings: StylizeSettings) -> int | None:
    """The number of frames in the run's range, by their timestamps. A pipe has only an estimate."""
    if (times := frame_times(reader)) is None:
        return expected_frames(reader.info, settings.start, settings.duration)
    return len(range(*times.frame_range(settings.start, settings.duration)))


def expected_frames(info: VideoInfo, start: Fraction | None, duration: Fraction | None) -> int | None:
    """Estimate the number of frames that a run will read; None if the container has no frame count."""
    if info.frames is None:
        return None
    return len(FrameStarts.at_rate(info.frames, info.rate_hz).window(start, duration))


def _begins_before(clip: AnyClip, boundary: Boundary) -> bool:
    """Whether a clip's first frame is the one that precedes a boundary, and was decoded the same way."""
    return clip.pts[0] == Fraction(boundary.last) and frame_checksum(clip.part(0, 1)) == boundary.mark

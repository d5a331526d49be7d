"""Writing a video file: frames are encoded in segments, then muxed with the source's other tracks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.container import OutputContainer
from av.error import FFmpegError
from av.video.stream import VideoStream

from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.machine.cores import keep_priority
from scenivid.notes import Note
from scenivid.pixels import Clip, StoredClip
from scenivid.video.colour_tags import ColourTags, apply_tags, output_tags
from scenivid.video.filters import FrameFilter
from scenivid.video.formats import ContainerFormat, video_time_base
from scenivid.video.info import VideoInfo
from scenivid.video.side_data import SideData
from scenivid.video.writing.encoding.encoders import Encoding
from scenivid.video.writing.encoding.frames import (
    FrameConverter,
    gif_palette_graph,
    quiet_encoders,
    stored_layout,
)
from scenivid.video.writing.interface import Publish, VideoWriter
from scenivid.video.writing.muxing import Muxer
from scenivid.video.writing.tracks.copied import TrimRange
from scenivid.video.writing.tracks.selection import TrackOptions
from scenivid.video.writing.tracks.tracks import SourceTracks
from scenivid.video.writing.video_track.segments import Segment, WorkDirectory
from scenivid.video.writing.video_track.stream_side_data import add_stream_with_side_data, supported_side_data
from scenivid.video.writing.video_track.track import DirectTrack, SegmentedTrack, TickCounter

_PRIMING = Fraction(1, 10)
"""Seconds by which audio may start before zero because of encoder delay, which players trim."""


class FileWriter(VideoWriter):
    """Writes a video file: encodes the frames and copies the source's other tracks. See `open_writer`."""

    def __init__(
        self,
        target: Path,
        info: VideoInfo,
        container: ContainerFormat,
        encoding: Encoding,
        publish: Publish,
        start: Fraction | None,
        duration: Fraction | None,
        work: WorkDirectory | None,
        track_options: TrackOptions,
    ) -> None:
        self._unit = unit = video_time_base(container, info.time_base)
        tags = output_tags(info.color, encoding.pix_fmt, encoding.codec.full_range)
        self.encoder = encoding.encoder
        self.depth = encoding.depth
        self.restartable = encoding.restartable
        self.stored = stored_layout(encoding, tags)
        self.notes = list(encoding.notes)
        self._target, self._info, self._container, self._publish = target, info, container, publish
        self._encoding, self._start, self._duration = encoding, start, duration
        self._finishes_output = work is None or work.whole
        self._convert = FrameConverter(encoding, tags, info.alpha)
        self._add_encoder = partial(
            _add_video_stream, info=info, container=container, encoding=encoding, tags=tags, unit=unit
        )
        self._palette = FrameFilter(partial(gif_palette_graph, time_base=unit))
        with ExitStack() as cleanup:
            self._tracks = SourceTracks(info, container, track_options)
            cleanup.callback(self._tracks.close)
            origin = self._origin(self._tracks)
            self._ticks = TickCounter(unit, container.tick, origin, info.rate_hz)
            if work is None:
                work = WorkDirectory(atomic.create_temp_folder(target))
                cleanup.callback(atomic.discard, work.folder)
            elif work.ticks is not None:
                self._ticks.restore(work.ticks)
            begin = info.start + start if start else None
            first = info.start if begin is None else begin
            end = None if duration is None else first + duration
            window = TrimRange(begin, end, Fraction(0) if origin is None else first - origin)
            self._muxer = Muxer(
                target, info, container, unit, self._tracks, window, self._add_video_track, work.folder
            )
            cleanup.callback(self._muxer.abandon)
            self._video: SegmentedTrack | DirectTrack
            if self.restartable:
                self._video = SegmentedTrack(
                    work.folder, work.pieces, self._add_encoder, container.muxer, self._ticks
                )
                cleanup.callback(self._video.abandon)
            else:
                self._video = DirectTrack(self._muxer.video_stream, self._ticks)
            self._cleanup = cleanup.pop_all()

    def write(self, clip: Clip | StoredClip) -> None:
        pixels = clip.luma if isinstance(clip, StoredClip) else clip.array
        size = (pixels.shape[-1], pixels.shape[-2])
        expected = self.stored if isinstance(clip, StoredClip) else np.dtype(self.depth)
        fits = clip.layout == self.stored if isinstance(clip, StoredClip) else pixels.dtype == self.depth
        if not fits or size != (self._info.width, self._info.height):
            raise ValueError(
                f"expected {expected} {self._info.width}x{self._info.height}, "
                f"got {clip.layout if isinstance(clip, StoredClip) else pixels.dtype} {size[0]}x{size[1]}"
            )
        frames = self._convert.clip_frames(clip)
        durations = clip.durations or (None,) * len(clip)
        for frame, pts, duration in zip(frames, clip.pts, durations, strict=True):
            with atomic.output_errors(self._target):
                if isinstance(self._video, SegmentedTrack):
                    self._video.encode(frame, pts, duration)
                    continue
                if self._ticks.first is None:
                    self._muxer.mux(self._tracks.begin(pts if self._start else None))
                converted = self._palette(frame) if self._encoding.pix_fmt == "pal8" else frame
                self._muxer.mux(self._video.encode(converted, pts, duration))
                self._muxer.mux(self._tracks.packets(pts, self._window()))

    @property
    def ticks(self) -> dict[str, Any]:
        return self._ticks.state()

    def skip(self, clip: Clip | StoredClip) -> None:
        assert isinstance(self._video, SegmentedTrack)
        for pts, duration in zip(clip.pts, clip.durations or (None,) * len(clip), strict=True):
            self._video.skip(pts, duration)

    def skip_to(self, frames: int, ticks: Mapping[str, Any]) -> None:
        self._ticks.restore(ticks)

    def copy(self, earlier: Path, times: Sequence[Fraction], ticks: Mapping[str, Any]) -> Segment:
        assert isinstance(self._video, SegmentedTrack)
        with atomic.output_errors(self._target):
            segment = self._video.copy(earlier, times)
        self._ticks.restore(ticks)  # for the duration of the last frame
        return segment

    def end_piece(self) -> Segment | None:
        if isinstance(self._video, DirectTrack):
            return None
        with atomic.output_errors(self._target):
            return self._video.end_segment()

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        with self._cleanup:
            if kind is None and self._finishes_output:
                self._finish()

    def _finish(self) -> None:
        ticks = self._ticks
        if ticks.first is None:
            raise OutputError(f"{self._target} can't be written: the source has no frames")
        if isinstance(self._video, SegmentedTrack):
            self.end_piece()
            self._video.abandon()  # Windows can't replace a file that is open
            self._join(self._video, ticks.first)
        else:
            self._muxer.mux(self._video.finish())
        self._muxer.mux(self._tracks.packets(None, self._window()))
        if not ticks.exact:
            tick = self._container.tick or self._unit
            self.notes.append(
                f"{self._container.suffix} {Note.TIMESTAMPS_ROUNDED} {float(tick * 1000):g} ms: timestamps "
                "are rounded to it"
            )
        self._muxer.finish(ticks.count, self._publish)
        self.notes += self._muxer.notes + self._tracks.notes

    def _join(self, segments: SegmentedTrack, first: Fraction) -> None:
        """Mux the packets of all segments, interleaved with the other tracks."""
        self._muxer.mux(self._tracks.begin(first if self._start else None))
        window = self._window()
        for packet in segments.packets(self._muxer.video_stream, self._container.exact_end):
            assert packet.dts is not None
            decode_time = packet.dts * self._unit + self._ticks.shift
            self._muxer.mux([packet])
            self._muxer.mux(self._tracks.packets(max(first, decode_time), window))

    def _origin(self, tracks: SourceTracks) -> Fraction | None:
        """When the first frame is shown in the output, in seconds; None to leave all times as they are."""
        start = self._info.start
        if self._container.from_zero:
            if start != 0:
                self.notes.append(
                    f"{self._container.suffix} starts at 0 s, but the source starts at {float(start):g} s"
                )
            return Fraction(0)
        if self._start:
            return max(start, Fraction(0))
        earliest = min(start, tracks.earliest)
        if start >= 0 and earliest >= -_PRIMING:
            return None
        self.notes.append(
            f"{Note.TIMESTAMPS_SHIFTED} by {float(-earliest):g} s: the source starts before 0, which "
            f"{self._container.suffix} can't store"
        )
        return start - earliest

    def _window(self) -> TrimRange:
        """The range of the source that is written, measured from the actual first frame."""
        first, shift = self._ticks.first, self._ticks.shift
        assert first is not None
        origin = first if self._start else self._info.start
        end = None if self._duration is None else origin + self._duration
        return TrimRange(first if self._start else None, end, shift)

    def _add_video_track(self, output: OutputContainer) -> VideoStream:
        """Add the video stream to the final output, with its side data and tags."""
        source, container = self._info.side_data, self._container
        side_data = supported_side_data(source, container) if self.restartable else SideData()
        omitted = ", ".join(source.without(side_data))
        if omitted and not container.from_zero:  # else the tracks' notes name them
            self.notes.append(f"side data omitted: {omitted} can't be stored in {container.suffix}")
        add_encoder = partial(self._add_encoder, idle=self.restartable)
        timecode = self._tracks.timecode(self._start or Fraction(0))
        # The mov muxer counts a timecode at the stream's rate, and has no other use for that.
        rate_hz = None
        if timecode and timecode.rate_hz != self._info.rate_hz and container.exact_end and self.restartable:
            rate_hz = timecode.rate_hz
        stream = add_stream_with_side_data(output, add_encoder, self._encoding.codec, side_data, rate_hz)
        stream.metadata.update(self._tracks.video_metadata(timecode))
        return stream


def _add_video_stream(
    output: OutputContainer,
    info: VideoInfo,
    container: ContainerFormat,
    encoding: Encoding,
    tags: ColourTags,
    unit: Fraction,
    idle: bool = False,
) -> VideoStream:
    """Add the video stream to `output` and open its encoder.

    Args:
        idle: the encoder only supplies the stream header, and encodes no frames.
    """
    rate = info.rate_hz if info.rate_hz > 0 else Fraction(25)
    stream = output.add_stream(encoding.encoder, rate=rate, options=encoding.options, time_base=unit)
    assert isinstance(stream, VideoStream)
    context = stream.codec_context
    context.width, context.height, context.pix_fmt = info.width, info.height, encoding.pix_fmt
    context.sample_aspect_ratio = info.sample_aspect
    context.thread_type = av.codec.context.ThreadType.AUTO  # PyAV's default makes x264 cut frames into slices
    context.thread_count = encoding.threads
    if idle and encoding.encoder == "libx264":  # a thread holds 8 MB at 3840×2160; x265 notes their number
        context.thread_count = 1
    if encoding.codec.mov_tag is not None and container.exact_end:
        context.codec_tag = encoding.codec.mov_tag
    apply_tags(context, tags)
    try:
        with quiet_encoders(), keep_priority():
            context.open()
    except FFmpegError as exc:
        raise OutputError(
            f"{encoding.encoder} can't encode {info.width}x{info.height} as {encoding.pix_fmt}: "
            "try another --codec"
        ) from exc
    return stream

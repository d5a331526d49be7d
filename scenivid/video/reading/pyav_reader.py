"""Reading through PyAV, which supports every format, bit depth and matrix, with exact timestamps."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Container, Generator, Iterator
from dataclasses import dataclass
from fractions import Fraction

from av.container import InputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.pixels import Clip, StoredClip
from scenivid.video.container import decoder_options, open_container
from scenivid.video.info import VideoInfo
from scenivid.video.reading.clips import (
    frames_to_clips,
    frames_to_sdr_clips,
    frames_to_stored_clips,
    supports_stored_clips,
)
from scenivid.video.reading.decoding import decode, decoder_threads, deinterlace_frames
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.reader import VideoReader, thumbnail_info, thumbnail_size
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.reading.timestamps.decoded import decode_timeline
from scenivid.video.reading.timestamps.timeline import Timeline, advise_duration, format_seconds


@dataclass(frozen=True)
class PyavSource:
    """A video file whose frame timestamps are known, so that PyAV can decode any range of its frames."""

    info: VideoInfo
    timeline: Timeline
    settings: ReadSettings
    start: Fraction | None = None
    """Seconds from which an advised `--duration` counts."""

    def frames(self, window: range, diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        """Decode the frames `window`, deinterlaced if the settings say so."""
        frames = report_concealed(self._timed_frames(window, diagnostics), self.info, diagnostics)
        return deinterlace_frames(frames, diagnostics, self.settings.deinterlace == "auto")

    def clips(self, window: range, batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        """The frames `window` as RGB clips."""
        return frames_to_clips(self.frames(window, diagnostics), self.info, batch, diagnostics)

    def _timed_frames(self, window: range, diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        """Decode the frames whose indices are in `window`, set their pts, and report any that are lost."""
        info, timeline, index = self.info, self.timeline, window.start
        if timeline.from_decoding:
            for frame in self._decode_by_index(timeline, window):
                index += 1
                yield frame
            if index < window.stop:
                self._report_lost(index, window.stop - index, diagnostics)
            return
        index = yield from self._decode_by_pts(window)
        if index >= window.stop:
            return
        # A frame is missing. A full decode shows whether it is lost or only had a wrong timestamp.
        actual = decode_timeline(info.path, info.stream_index, info.rate_hz, timeline.clock)
        if len(actual) == len(timeline):
            yield from self._decode_by_index(timeline, range(index, window.stop))
            return
        self._report_lost(index, max(1, len(timeline) - len(actual)), diagnostics)
        first = bisect_right(actual.pts, timeline.pts[index - 1]) if index > window.start else window.start
        last = bisect_right(actual.pts, timeline.pts[window.stop - 1])
        yield from self._decode_by_index(actual, range(first, last))

    def _report_lost(self, index: int, lost: int, diagnostics: ReadDiagnostics) -> None:
        at = format_seconds(self.timeline.seconds(index))
        text = f"frame {index + 1} of {len(self.timeline)} (at {at} s) can't be decoded"
        if self.settings.on_error == "stop":
            advice = advise_duration(self.timeline.seconds(index), self.start)
            raise InputError(
                f"{self.info.path}: damaged: {text}; the {index} before it can"
                f" ({advice and f'{advice}, or '}pass over it with --on-error skip)"
            )
        diagnostics.damage(text + (f", and {lost - 1} more" if lost > 1 else ""), lost)

    def _decode_by_pts(self, window: range) -> Generator[VideoFrame, None, int]:
        """Yield frames while they have the expected pts; return the index of the first frame not yielded."""
        timeline, index = self.timeline, window.start
        first, last = timeline.pts[window.start], timeline.pts[window.stop - 1]
        packet_times = set(timeline.pts)
        seek = len(timeline.keys_before(first)) > 1 and not timeline.clock.discontinuities
        with open_container(self.info.path, skip_decode=True) as container:
            stream = self._prepare_stream(container)
            if len(window) == 1:
                stream.codec_context.thread_type = "SLICE"  # frame threads would decode those after it too
            for frame in self._seek(container, stream, first) if seek else self._decode(container, stream):
                if frame.pts is None or frame.pts < first:
                    continue
                if frame.pts > timeline.pts[index] and frame.pts in packet_times:
                    return index  # one before it was lost
                frame.pts = timeline.pts[index]
                yield frame
                index += 1
                if index == window.stop or frame.pts >= last:
                    return window.stop
        return index

    def _decode_by_index(self, timeline: Timeline, window: range) -> Iterator[VideoFrame]:
        """Decode from the start, and give each frame the timestamp of its index in `timeline`."""
        if not window:
            return
        with open_container(self.info.path) as container:
            # The same packets fail as when they were counted.
            for index, frame in enumerate(self._decode(container, self._prepare_stream(container))):
                if index >= window.start:
                    frame.pts = timeline.pts[index]
                    if not frame.duration:
                        frame.duration = timeline.durations[index]
                    yield frame
                if index + 1 >= window.stop:
                    return

    def _prepare_stream(self, container: InputContainer) -> VideoStream:
        stream = container.streams[self.info.stream_index]
        assert isinstance(stream, VideoStream)
        stream.codec_context.thread_type = "AUTO"
        stream.codec_context.thread_count = decoder_threads()
        stream.codec_context.options = decoder_options(stream, self.settings.max_pixels)
        return stream

    def _decode(
        self, container: InputContainer, stream: VideoStream, key: int | None = None
    ) -> Iterator[VideoFrame]:
        clock, cut_packet = self.timeline.clock, self.timeline.cut_packet
        return decode(container, stream, self.info.path, clock, lambda: None, key, cut_packet)

    def _seek(self, container: InputContainer, stream: VideoStream, first: int) -> Iterator[VideoFrame]:
        """Decode from the last keyframe at or before the timestamp `first`."""
        keys = self.timeline.keys_before(first)
        # Demuxers seek by dts, which may lead into the next GOP: then demux from an earlier one.
        for earlier in (keys[-1], keys[max(0, len(keys) - 4)], keys[0]):
            container.seek(earlier, stream=stream)
            frames = self._decode(container, stream, keys[-1])
            head = next(frames, None)
            if head is not None and head.pts is not None and head.pts <= first:
                yield head
                yield from frames
                return


def reader_from_frames(
    frames: Callable[[ReadDiagnostics], Iterator[VideoFrame]],
    info: VideoInfo,
    decoder: str,
    count: int | None,
    initial: ReadDiagnostics,
    seeks: bool = False,
) -> VideoReader:
    """Wrap a source of decoded frames in a `VideoReader`, which describes the other arguments."""

    def to_thumbnails(decoded: Iterator[VideoFrame]) -> Iterator[Clip]:
        unreported = ReadDiagnostics(info.path)
        return frames_to_sdr_clips(decoded, thumbnail_info(info), 1, unreported, thumbnail_size(info))

    def watched(diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        return reader.show_to_watcher(frames(diagnostics), to_thumbnails)

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        return frames_to_clips(watched(diagnostics), info, batch, diagnostics, reader.size)

    def produce_sdr(
        batch: int, diagnostics: ReadDiagnostics, selected: Container[int] | None = None
    ) -> Generator[Clip, None, None]:
        wanted = (one for n, one in enumerate(watched(diagnostics)) if selected is None or n in selected)
        return frames_to_sdr_clips(wanted, info, batch, diagnostics, reader.size)

    def produce_stored(batch: int, diagnostics: ReadDiagnostics) -> Generator[StoredClip, None, None]:
        return frames_to_stored_clips(watched(diagnostics), info, batch, diagnostics, reader.size)

    stored = produce_stored if supports_stored_clips(info) else None
    reader = VideoReader(info, decoder, count, produce, initial, initial.strict, stored, seeks)
    reader.produce_selected = produce_sdr
    return reader


def report_concealed(
    frames: Iterator[VideoFrame], info: VideoInfo, diagnostics: ReadDiagnostics
) -> Iterator[VideoFrame]:
    """Pass frames through, and report those after the first keyframe in which errors were concealed."""
    concealed, first, saw_keyframe = 0, 0.0, False
    for frame in frames:
        saw_keyframe = saw_keyframe or frame.key_frame
        if saw_keyframe and frame.is_corrupt:
            concealed += 1
            if concealed == 1:
                first = float((frame.pts or 0) * info.time_base - info.start)
                if diagnostics.strict:
                    break
        yield frame
    if concealed:
        frames_were = "frame was" if concealed == 1 else "frames were"
        diagnostics.damage(
            f"{concealed} damaged {frames_were} concealed by the decoder, the first at {first:.3f} s"
        )

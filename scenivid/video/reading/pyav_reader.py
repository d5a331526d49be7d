"""Reading through PyAV, which supports every format, bit depth and matrix, with exact timestamps."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Generator, Iterator

from av.container import InputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.pixels import Clip, StoredClip
from scenivid.video.container import decoder_options, open_container
from scenivid.video.info import VideoInfo
from scenivid.video.reading.clips import frames_to_clips, frames_to_stored_clips, supports_stored_clips
from scenivid.video.reading.decoding import decode, decoder_threads
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.interlace import deinterlace_frames
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.reading.timestamps.decoded import decode_timeline
from scenivid.video.reading.timestamps.timeline import Timeline, format_seconds


def pyav_reader(
    info: VideoInfo,
    timeline: Timeline,
    window: range,
    settings: ReadSettings,
    reason: str,
    initial: ReadDiagnostics | None = None,
    seeks: bool = False,
) -> VideoReader:
    """Read the frames `window` of `info.path`.

    Args:
        reason: why PyAV was chosen, for `VideoReader.decoder`.
        initial: the diagnostics from opening the file.
        seeks: whether the source supports exact seeking.
    """

    def frames(diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        return _deinterlaced_frames(info, timeline, window, settings, diagnostics)

    return reader_from_frames(frames, info, f"pyav ({reason})", len(window), initial, settings.strict, seeks)


def reader_from_frames(
    frames: Callable[[ReadDiagnostics], Iterator[VideoFrame]],
    info: VideoInfo,
    decoder: str,
    count: int | None,
    initial: ReadDiagnostics | None,
    strict: bool,
    seeks: bool = False,
) -> VideoReader:
    """Wrap a source of decoded frames in a `VideoReader`, which describes the other arguments."""

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        return frames_to_clips(frames(diagnostics), info, batch, diagnostics, reader.size)

    def produce_stored(batch: int, diagnostics: ReadDiagnostics) -> Generator[StoredClip, None, None]:
        return frames_to_stored_clips(frames(diagnostics), info, batch, diagnostics)

    stored = produce_stored if supports_stored_clips(info) else None
    reader = VideoReader(info, decoder, count, produce, initial, strict, stored, seeks)
    return reader


def pyav_clips(
    info: VideoInfo,
    timeline: Timeline,
    window: range,
    settings: ReadSettings,
    batch: int,
    diagnostics: ReadDiagnostics,
) -> Generator[Clip, None, None]:
    """Open `info.path`, yield its clips, close it; for the arguments see `pyav_reader`."""
    yield from frames_to_clips(
        _deinterlaced_frames(info, timeline, window, settings, diagnostics), info, batch, diagnostics
    )


def _deinterlaced_frames(
    info: VideoInfo, timeline: Timeline, window: range, settings: ReadSettings, diagnostics: ReadDiagnostics
) -> Iterator[VideoFrame]:
    frames = report_concealed(_timed_frames(info, timeline, window, settings, diagnostics), info, diagnostics)
    return deinterlace_frames(frames, diagnostics, settings.deinterlace == "auto")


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


def _timed_frames(
    info: VideoInfo, timeline: Timeline, window: range, settings: ReadSettings, diagnostics: ReadDiagnostics
) -> Iterator[VideoFrame]:
    """The frames of the window, in order, with their times."""
    index = window.start
    if not timeline.from_decoding:
        index = yield from _decode_by_pts(info, timeline, window, settings)
        if index >= window.stop:
            return
        # A frame is missing. A full decode shows whether it is lost or only had a wrong timestamp.
        actual = decode_timeline(info.path, info.stream_index, info.rate_hz, timeline.clock)
        if len(actual) == len(timeline):
            yield from _decode_by_index(info, timeline, range(index, window.stop), settings)
            return
        lost = max(1, len(timeline) - len(actual))
        at = format_seconds(timeline.seconds(index))
        text = f"frame {index + 1} of {len(timeline)} (at {at} s) can't be decoded"
        _report_lost(info, text, index, at, lost, settings, diagnostics)
        first = bisect_right(actual.pts, timeline.pts[index - 1]) if index > window.start else window.start
        last = bisect_right(actual.pts, timeline.pts[window.stop - 1])
        yield from _decode_by_index(info, actual, range(first, last), settings)
        return
    count = 0
    for frame in _decode_by_index(info, timeline, window, settings):
        count += 1
        yield frame
    if count < len(window):
        at = format_seconds(timeline.seconds(window.start + count))
        text = f"frame {window.start + count + 1} of {len(timeline)} (at {at} s) can't be decoded"
        _report_lost(info, text, window.start + count, at, len(window) - count, settings, diagnostics)


def _report_lost(
    info: VideoInfo,
    text: str,
    index: int,
    at: str,
    lost: int,
    settings: ReadSettings,
    diagnostics: ReadDiagnostics,
) -> None:
    if settings.on_error == "stop":
        raise InputError(
            f"{info.path}: damaged: {text}; the {index} before it can"
            f" (add --duration {at}, or pass over it with --on-error skip)"
        )
    diagnostics.damage(text + (f", and {lost - 1} more" if lost > 1 else ""), lost)


def _decode_by_pts(
    info: VideoInfo, timeline: Timeline, window: range, settings: ReadSettings
) -> Generator[VideoFrame, None, int]:
    """Yield frames while they match the timeline; return the index of the first missing one, or the end."""
    first, last = timeline.pts[window.start], timeline.pts[window.stop - 1]
    packet_times = set(timeline.pts)
    seek = len(timeline.keys_before(first)) > 1 and not timeline.clock.discontinuities
    index = window.start if seek else 0
    with open_container(info.path, skip_decode=True) as container:
        stream = _prepare_stream(container, info, settings)
        if len(window) == 1:
            stream.codec_context.thread_type = "SLICE"  # frame threads would decode those after it too
        if seek:
            decoded = _seek_and_decode(container, stream, info, timeline, first)
        else:
            decoded = decode(container, stream, info.path, timeline.clock, lambda: None)
        for frame in decoded:
            if frame.pts is None or frame.pts < first:
                continue
            index = max(index, window.start)
            if frame.pts > timeline.pts[index] and frame.pts in packet_times:
                return index  # one before it was lost
            frame.pts = timeline.pts[index]
            yield frame
            index += 1
            if index == window.stop or frame.pts >= last:
                return window.stop
    return max(index, window.start)


def _decode_by_index(
    info: VideoInfo, timeline: Timeline, window: range, settings: ReadSettings
) -> Iterator[VideoFrame]:
    """Decode from the start, and give each frame the timestamp of its index in the timeline."""
    if not window:
        return
    with open_container(info.path) as container:
        stream = _prepare_stream(container, info, settings)
        # The same packets fail as when they were counted.
        decoded = decode(container, stream, info.path, timeline.clock, lambda: None)
        for index, frame in enumerate(decoded):
            if index >= window.start:
                frame.pts = timeline.pts[index]
                if not frame.duration:
                    frame.duration = timeline.durations[index]
                yield frame
            if index + 1 >= window.stop:
                return


def _prepare_stream(container: InputContainer, info: VideoInfo, settings: ReadSettings) -> VideoStream:
    stream = container.streams[info.stream_index]
    assert isinstance(stream, VideoStream)
    stream.codec_context.thread_type = "AUTO"
    stream.codec_context.thread_count = decoder_threads()
    stream.codec_context.options = decoder_options(stream, settings.max_pixels)
    return stream


def _seek_and_decode(
    container: InputContainer, stream: VideoStream, info: VideoInfo, timeline: Timeline, first: int
) -> Iterator[VideoFrame]:
    """Decode from a keyframe at or before the timestamp `first`."""
    keys = timeline.keys_before(first)
    # Demuxers seek by dts, which may lead into the next GOP: then start earlier.
    for key in (keys[-1], keys[max(0, len(keys) - 4)], keys[0]):
        container.seek(key, stream=stream)
        frames = decode(container, stream, info.path, timeline.clock, lambda: None)
        head = next(frames, None)
        if head is not None and head.pts is not None and head.pts <= first:
            yield head
            yield from frames
            return

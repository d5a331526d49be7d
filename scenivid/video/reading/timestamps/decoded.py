"""Finding frame times by decoding a whole stream, and estimating how many frames are missing."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from fractions import Fraction
from functools import partial
from math import ceil
from pathlib import Path

import av
from av.container import InputContainer
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.machine.paths import cached_by_file
from scenivid.video.container import open_container, packets_of
from scenivid.video.rationals import to_fraction
from scenivid.video.reading.decoding import decode
from scenivid.video.reading.integrity.result import ContainerIntegrity
from scenivid.video.reading.timestamps.clock import StreamClock
from scenivid.video.reading.timestamps.presentation import FrameTimestamps, count_outliers, presentation_times
from scenivid.video.reading.timestamps.timeline import Timeline

# In these containers FFmpeg's parser splits these codecs, so that each packet is one frame.
_PARSED = {"mpeg1video", "mpeg2video"}
_MPEG_STREAMS = {"mpegts", "mpeg", "mpegvideo"}

_SEQUENCE_HEADER = b"\0\0\1\xb3"
"""The MPEG-1/2 start code that precedes an independently decodable frame."""
_MIN_MPEG4_FRAME_BYTES = 20
"""A smaller packet may be the placeholder of a frame that was packed with its neighbour."""
_MAX_MISSING_AT_END = 50
"""More missing frames at the end of a transport stream indicate a clock change instead."""
_TOLERANCE_S = Fraction(1)
"""Timestamp errors up to this are not counted as invalid."""
_FRAME_PER_PACKET = {"theora", "wmv1", "wmv2", "msmpeg4v2", "msmpeg4v3", "h263", "flv1", "cinepak", "qtrle"}
"""Further codecs for which a packet without a frame indicates damage."""


def announced_end(container: InputContainer, stream: VideoStream) -> Fraction | None:
    """The video's duration in seconds according to its header; None if FFmpeg only estimates it."""
    if not container.format.name.startswith(("matroska,", "flv", "avi", "asf")) or not container.duration:
        return None
    if container.format.name.startswith("avi") and stream.duration and stream.time_base:
        return stream.duration * stream.time_base  # of the video, not of the audio
    length = Fraction(container.duration, av.time_base)
    if container.format.name.startswith("matroska,"):  # counts from zero, not from the first frame
        length -= max(Fraction(0), (stream.start_time or 0) * (stream.time_base or Fraction(0)))
    return length


def max_duration(container: InputContainer, stream: VideoStream) -> Fraction | None:
    """An upper bound on the video's duration in seconds, if the header gives one."""
    if container.format.name.startswith("mov,"):  # of all that is stored: edit lists may show less
        return (stream.duration or 0) * (stream.time_base or Fraction(0)) or None
    return announced_end(container, stream)


def count_missing_frames(
    path: Path, stream_index: int, integrity: ContainerIntegrity, timeline: Timeline
) -> int:
    """Count the frames that the container lists or has packets for, but that decoding didn't produce."""
    decoded = len(timeline) + len(timeline.failures)
    with open_container(path) as container:
        stream = container.streams[stream_index]
        assert stream.codec_context is not None
        kind, codec = container.format.name, stream.codec_context.codec.canonical_name
        indexed = integrity.frames or 0
        if kind.startswith(("avi", "mov,")):
            indexed = max(indexed, len(stream.index_entries))
        frame_per_packet = codec in _FRAME_PER_PACKET
        parsed = codec in _PARSED and kind in _MPEG_STREAMS and not timeline.clock.discontinuities
        is_mov = kind.startswith("mov,")  # packed AVIs count frames that share a packet
        packed = codec == "mpeg4"
        if not (indexed or frame_per_packet or is_mov or parsed or packed):
            return 0
        packets = nonempty = 0
        times: list[tuple[int, int]] = []
        discarded: list[tuple[int, int]] = []
        first_key_pts = None
        try:
            for packet in packets_of(container, stream):
                packets += packet.size > 0
                if packed and (nonempty or packet.is_keyframe):
                    nonempty += packet.size >= _MIN_MPEG4_FRAME_BYTES
                if packet.size and packet.pts is not None and packet.is_discard:
                    discarded.append((len(times), packet.pts))
                elif packet.size and packet.pts is not None:
                    times.append((packet.pts, packet.duration or 0))
                    if first_key_pts is None and (
                        packet.is_keyframe or bytes(packet).startswith(_SEQUENCE_HEADER)
                    ):
                        first_key_pts = packet.pts
        except (av.FFmpegError, OSError):
            return 0
        missing = max(0, indexed - packets, _count_missing_at_end(times, stream.duration) if is_mov else 0)
        if parsed and times and kind == "mpegts":  # FFmpeg derives the duration from the last timestamp
            at_end = _count_missing_at_end(times, stream.duration)
            missing = max(missing, at_end if at_end <= _MAX_MISSING_AT_END else 0)
        if parsed and first_key_pts is not None:
            missing = max(missing, _count_undecoded(times, first_key_pts, timeline))
        if is_mov:
            missing += count_wrongly_discarded(times, discarded, ceil(1 / (stream.time_base or 1)))
        if packed:  # a packet holds one frame or two, if it isn't empty
            missing = max(missing, nonempty - decoded)
        return missing + (max(0, packets - decoded) if frame_per_packet else 0)


def count_wrongly_discarded(
    times: Sequence[tuple[int, int]], discarded: Sequence[tuple[int, int]], limit: int
) -> int:
    """Count the packets that an edit list discards only because their timestamps are corrupt.

    Args:
        times: presentation time and duration of each packet that is shown, in decoding order.
        discarded: for each discarded packet, the number of shown ones before it, and its timestamp.
        limit: the ticks by which a valid timestamp may exceed the last shown one.
    """
    last = max((time for time, _ in times), default=0)
    return sum(before < len(times) and time > last + limit for before, time in discarded)


def _count_undecoded(times: list[tuple[int, int]], first_key_pts: int, timeline: Timeline) -> int:
    """Count the packets from the first keyframe on that produced neither a frame nor an error."""
    decoded = set(timeline.pts)
    stored = {time for time, _ in times}
    if not decoded <= stored or len(stored) < len(times):  # the frames' times aren't their packets'
        return 0
    return max(0, sum(time >= first_key_pts for time in stored - decoded) - len(timeline.failures))


def _count_missing_at_end(times: list[tuple[int, int]], length: int | None) -> int:
    """Count the frames missing between a track's last packet and the end that its header states.

    Args:
        times: presentation time and duration of each packet, in the track's ticks.
        length: of the track, in its ticks.
    """
    step = max((duration for _, duration in times), default=0)
    if not length or not step:
        return 0
    end = max(time + (duration or step) for time, duration in times) - min(times)[0]
    return max(0, round((length - end) / step))


@partial(cached_by_file, max_size=16)
def decode_timeline(path: Path, stream_index: int, rate_hz: Fraction, clock: StreamClock) -> Timeline:
    """Decode the whole stream to find its frames and their times."""
    stamps: list[FrameTimestamps] = []
    failures: list[int] = []
    with open_container(path) as container:
        stream = container.streams[stream_index]
        assert isinstance(stream, VideoStream)
        stream.codec_context.thread_type = "AUTO"
        time_base = to_fraction(stream.time_base or Fraction(1, 1_000_000))
        max_length = max_duration(container, stream)
        stream.codec_context.options = {"skip_loop_filter": "all"}  # the pixels don't matter here
        frames = decode(container, stream, path, clock, lambda: failures.append(len(stamps)))
        for frame in frames:
            stamps.append(FrameTimestamps(frame.pts, frame.dts, frame.duration))
    if not stamps:
        raise InputError(f"{path}: damaged, no frame can be decoded")
    step = max(1, round(1 / (rate_hz * time_base)))
    times = presentation_times(
        stamps, step, None if max_length is None else ceil((max_length + _TOLERANCE_S) / time_base)
    )
    outliers = count_outliers(stamps, times, max(8 * step, ceil(_TOLERANCE_S / time_base)))
    steps = [after - before for before, after in itertools.pairwise(times)]
    last = stamps[-1].duration or (steps[-1] if steps else step)
    return Timeline(
        time_base=time_base,
        pts=tuple(times),
        durations=(*steps, last),
        from_decoding=True,
        clock=clock,
        failures=tuple(failures),
        invalid_timestamps=outliers,
    )

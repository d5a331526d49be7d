"""Reading the timestamps of all frames: from the packets if they are reliable, and otherwise by decoding."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from math import ceil
from pathlib import Path

import av
from av.container import InputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.video.container import open_container, packets_of
from scenivid.video.headers.nal import is_seek_point
from scenivid.video.rationals import to_fraction
from scenivid.video.reading.decoding import decode
from scenivid.video.reading.integrity.check import check_integrity
from scenivid.video.reading.integrity.result import ContainerIntegrity
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous, scan_clock
from scenivid.video.reading.timestamps.decoded import (
    announced_end,
    count_missing_frames,
    count_wrongly_discarded,
    decode_timeline,
    max_duration,
)
from scenivid.video.reading.timestamps.timeline import Timeline
from scenivid.video.writing.encoding.codecs import ALL_CODECS

_ONE_TO_ONE = {*ALL_CODECS, "vvc", "mjpeg", "dnxhd", "png"}
"""Codecs in which each packet is one frame. In others (hidden VP8 frames, packed MPEG-4 B-frames,
dropped frames) a packet without a frame is no damage, and its time may be another frame's."""
_TRUSTED = (
    "mov,",
    "matroska,",
    "mpegts",
    "gif",
    "apng",
    "mxf",
    "ivf",
    "yuv4mpegpipe",
    "nut",
    "jpegxl",
    "webp",
)
"""Containers with reliable presentation times."""
_DISCONTINUITY_BYTES = 188 * 64
"""Damaged packets are normal within this distance of a discontinuity."""
_MAX_REORDERING = 40
"""The most frames by which display order and decoding order may differ; codecs allow 32."""
_FIELD_CODECS = {"h264", "hevc", "vvc"}
"""Codecs whose two fields may come in two packets."""


def _has_reliable_packets(container: InputContainer, stream: VideoStream, first_frame: VideoFrame) -> bool:
    """Whether each packet is one frame and carries its time."""
    codec = stream.codec_context.codec.canonical_name
    if codec not in _ONE_TO_ONE or not container.format.name.startswith(_TRUSTED):
        return False
    return not (first_frame.interlaced_frame and codec in _FIELD_CODECS)


def _timeline_from_packets(
    container: InputContainer,
    stream: VideoStream,
    path: Path,
    clock: StreamClock,
    integrity: ContainerIntegrity,
) -> Timeline | None:
    """Read the frames' timestamps from the packets, without decoding; None if they are implausible."""
    shown: list[tuple[int, int]] = []
    keys: list[int] = []
    corrupt: list[int] = []
    packets = 0
    hidden: list[tuple[int, int]] = []
    ordered = True
    truncated = open_gops = failed = has_keyframe_flags = False
    try:
        for packet in make_continuous(packets_of(container, stream), clock):
            if not packet.size:
                continue
            if packet.pts is None:
                return None
            packets += 1
            truncated = packet.is_corrupt  # matters for the last packet only
            if truncated and not clock.near_discontinuity(packet.pos, _DISCONTINUITY_BYTES):
                corrupt.append(packet.pts)
            ordered = ordered and (not shown or packet.pts > shown[-1][0])
            has_keyframe_flags = has_keyframe_flags or packet.is_keyframe
            if is_seek_point(stream.codec_context, packet):
                keys.append(packet.pts)
            open_gops = open_gops or (bool(keys) and packet.pts < keys[-1])
            if packet.is_discard:
                hidden.append((len(shown), packet.pts))
            else:
                shown.append((packet.pts, packet.duration or 0))
    except (av.FFmpegError, OSError) as exc:
        if not shown:
            raise InputError(f"{path}: can't be read beyond packet {packets} ({exc.strerror})") from exc
        failed = True
    if has_keyframe_flags and not keys:
        return None  # it begins at a recovery point, and only decoding tells which frame is the first
    cut_packet = None
    if truncated and shown:
        cut_packet, _ = shown.pop()
        corrupt = corrupt[:-1]
    # The index of an MP4 is known before the data are read.
    entries = max(len(stream.index_entries), integrity.frames or 0)
    tick = to_fraction(stream.time_base or Fraction(1, 1_000_000))
    max_length = max_duration(container, stream)
    limits = ceil(1 / tick), None if max_length is None else ceil(max_length / tick)
    if shown and _has_implausible_times([time for time, _ in shown], keys, *limits):
        return None
    if not shown or (ordered and stream.codec_context.has_b_frames and len(shown) > 2):
        return None  # increasing despite B-frames, so these are decoding times
    lost = count_wrongly_discarded(shown, hidden, limits[0])
    shown.sort()
    if any(first[0] == second[0] for first, second in itertools.pairwise(shown)):
        return None
    return Timeline(
        time_base=tick,
        pts=tuple(time for time, _ in shown),
        durations=tuple(length for _, length in shown),
        keys=tuple(sorted(keys)),
        open_gops=open_gops,
        incomplete=failed or truncated or entries > packets or not integrity.complete,
        announced=entries - len(hidden) + lost if entries > packets or lost else None,
        clock=clock,
        integrity=integrity,
        corrupt=tuple(corrupt),
        cut_packet=cut_packet,
    )


def _has_implausible_times(times: list[int], keys: list[int], limit: int, max_length: int | None) -> bool:
    """Whether a timestamp is far from its neighbours in decoding order, or far beyond the end.

    Args:
        times: of each packet, in decoding order.
        keys: those of keyframes, in that order.
        limit: the tolerance in ticks.
        max_length: the upper bound on the duration in ticks, if known.
    """
    if max_length is not None and max(times) - min(times) > max_length + limit:
        return True
    order = sorted(range(len(times)), key=times.__getitem__)
    if any(abs(rank - index) > _MAX_REORDERING for rank, index in enumerate(order)):
        return True
    remaining_keys = iter([*keys, None])
    key, next_key, last = None, next(remaining_keys), times[0]
    for time in times:
        if time == next_key:
            key, next_key = time, next(remaining_keys)
            if last > time + limit:  # a frame before a keyframe is shown before it
                return True
        elif key is not None and time < key - limit:
            return True
        last = max(last, time)
    return False


def _drop_undecodable_start(timeline: Timeline, path: Path, stream_index: int) -> Timeline:
    """Drop the frames before the first keyframe that depend on data that was cut off.

    Leading pictures may or may not refer to frames before their keyframe: only decoding tells.
    """
    key = timeline.keys[0]
    with open_container(path) as container:
        stream = container.streams[stream_index]
        assert isinstance(stream, VideoStream)
        frames: Iterator[VideoFrame] = decode(container, stream, path, timeline.clock)
        early = {frame.pts for frame in itertools.takewhile(lambda frame: (frame.pts or 0) < key, frames)}
    kept = [index for index, time in enumerate(timeline.pts) if time >= key or time in early]
    if not kept:
        return decode_timeline(path, stream_index, Fraction(25), timeline.clock)
    return replace(
        timeline,
        pts=tuple(timeline.pts[index] for index in kept),
        durations=tuple(timeline.durations[index] for index in kept),
    )


def read_timeline(path: Path, stream_index: int, first_frame: VideoFrame, rate_hz: Fraction) -> Timeline:
    """Determine the presentation time of each frame of a stream.

    Args:
        rate_hz: the nominal frame rate, for frames without timestamps.

    Raises:
        InputError: the data can't be read.
    """
    with open_container(path, skip_decode=True) as container:
        clock = scan_clock(container, stream_index)
    integrity = check_integrity(path)
    with open_container(path, skip_decode=True) as container:
        stream = container.streams[stream_index]
        assert isinstance(stream, VideoStream)
        timeline = None
        if _has_reliable_packets(container, stream, first_frame):
            timeline = _timeline_from_packets(container, stream, path, clock, integrity)
        end = announced_end(container, stream)
    if timeline is None:
        timeline = decode_timeline(path, stream_index, rate_hz, clock)
        missing = count_missing_frames(path, stream_index, integrity, timeline)
        announced = len(timeline) + len(timeline.failures) + missing if missing else None
        timeline = replace(
            timeline, integrity=integrity, incomplete=not integrity.complete, announced=announced
        )
    timeline = replace(timeline, announced_end=end)
    if timeline.keys and timeline.pts[0] < timeline.keys[0]:
        return _drop_undecodable_start(timeline, path, stream_index)
    return timeline

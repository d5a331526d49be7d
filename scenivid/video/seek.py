"""Reading one frame of a long video quickly, by seeking instead of scanning the whole file."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from math import ceil

import av
from av.container import InputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.machine.times import ROUNDING_S, FrameStarts
from scenivid.pixels import Clip
from scenivid.video.container import decoder_of, decoder_options, open_container, packets_of
from scenivid.video.headers.heif import is_grid
from scenivid.video.headers.nal import is_seek_point
from scenivid.video.info import VideoInfo
from scenivid.video.reading.clips import frames_to_clips
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.settings import MAX_PIXELS

_INDEXED = ("mov", "matroska")
"""Containers that store the exact time of each frame and the positions of keyframes."""
_DISPOSABLE = ("h264", "mpeg2video", "mpeg4")
"""Codecs that reliably mark non-reference frames."""


def seek_frame(info: VideoInfo, at: Fraction) -> Clip | None:
    """Read the frame at `at` seconds into the video, exactly as `open_video` would.

    `info` comes from `probe`. Returns None if seeking is not reliable (other containers, interlaced or
    damaged frames, intra refresh, the end of the video); use `open_video` then.
    """
    if info.names or info.frames == 1 or not info.container.startswith(_INDEXED) or is_grid(info.path):
        return None
    target_pts = round(info.start / info.time_base) + ceil(max(at - ROUNDING_S, Fraction(0)) / info.time_base)
    try:
        with open_container(info.path) as container:
            stream = container.streams[info.stream_index]
            assert isinstance(stream, VideoStream)
            stream.codec_context.thread_type = "AUTO"
            stream.codec_context.options = decoder_options(stream, MAX_PIXELS)
            if at > 0:
                container.seek(target_pts, stream=stream)
            frame = _find_frame(info, at, target_pts, _decode_towards(container, stream, target_pts))
    except (av.FFmpegError, OSError):
        return None
    if frame is None:
        return None
    return next(frames_to_clips(iter((frame,)), info, 1, ReadDiagnostics(info.path)))


def _find_frame(
    info: VideoInfo, at: Fraction, target_pts: int, frames: Iterator[VideoFrame]
) -> VideoFrame | None:
    """The frame at `at` among those from `target_pts` on; None if decoding started too late."""
    near: list[VideoFrame] = []
    times: list[Fraction] = []
    for index, frame in enumerate(frames):
        if frame.pts is None or frame.is_corrupt or frame.interlaced_frame:
            return None
        if frame.pts < target_pts:
            continue
        times.append(frame.pts * info.time_base - info.start)
        near.append(frame)
        if index == 0 and times[0] > at + ROUNDING_S:
            return None
        if times[-1] >= at:
            return near[FrameStarts(len(times), times.__getitem__).frame_at(at)]
    return None


def _decode_towards(container: InputContainer, stream: VideoStream, target_pts: int) -> Iterator[VideoFrame]:
    """Decode from the current position, skipping non-reference frames before `target_pts`."""
    decoder = decoder_of(stream)
    can_skip = decoder.name in _DISPOSABLE
    for index, packet in enumerate(packets_of(container, stream)):
        if index == 0 and not is_seek_point(decoder, packet):
            return
        if not packet.size and packet.pts is not None:
            continue  # an empty sample; the decoder would take it for the end
        if can_skip:
            early = packet.pts is not None and packet.pts < target_pts
            decoder.skip_frame = "NONREF" if early else "DEFAULT"
        yield from decoder.decode(packet)

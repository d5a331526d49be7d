"""Building a `VideoInfo` from a container and its first decoded frame."""

from __future__ import annotations

import struct
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
from av.container import InputContainer
from av.packet import Packet
from av.sidedata.sidedata import Type
from av.video.codeccontext import VideoCodecContext
from av.video.format import VideoFormat
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.video.colour_tags import color_info, component_bits, has_alpha
from scenivid.video.container import decoder_of, packets_of
from scenivid.video.headers.nal import is_idr
from scenivid.video.info import AudioInfo, ColorInfo, VideoInfo
from scenivid.video.rationals import to_fraction
from scenivid.video.side_data import SideData, frame_side_data, read_side_data


def first_frame(container: InputContainer, stream: VideoStream, path: Path) -> VideoFrame:
    """Decode the first frame. The container and the decoder can't be used for further frames afterwards.

    Raises:
        InputError: there is none, or it is damaged.
    """
    stream.codec_context.thread_type = "SLICE"  # frame threading would delay the first frame
    decoder = decoder_of(stream)
    error: av.FFmpegError | OSError | None = None
    packets = 0
    try:
        for packet in packets_of(container, stream):
            packets += packet.size > 0
            try:
                for frame in decoder.decode(packet) or _flush_idr_frame(decoder, packet):
                    return frame
            except av.FFmpegError as exc:
                error = exc
    except (av.FFmpegError, OSError) as exc:
        error = error or exc
    if error is not None:
        raise InputError(f"{path}: damaged, no frame can be decoded ({error.strerror})") from error
    if packets:
        raise InputError(
            f"{path}: none of its {packets} packets decodes to a frame; it may be damaged or incomplete"
        )
    raise InputError(f"{path}: its video stream contains no frames")


def _flush_idr_frame(decoder: VideoCodecContext, packet: Packet[VideoStream]) -> list[VideoFrame]:
    """If `packet` is an IDR frame, flush it from the decoder, which would wait for more packets.

    Decoding those packets takes a tenth of a second at 3840×2160.
    """
    if not is_idr(decoder, packet):
        return []
    if frames := decoder.decode(None):
        return frames
    decoder.flush_buffers()
    return decoder.decode(packet)


_WITHOUT_SIDE_DATA = ("png", "apng")
"""Codecs whose side data must not be read: PyAV 18 frees the name of their colour profile twice."""
_MICROSECOND = Fraction(1, 1_000_000)
_CHROMA = {(1, 1): "444", (2, 1): "422", (2, 2): "420", (1, 2): "440", (4, 1): "411", (4, 4): "420"}


def describe(
    container: InputContainer, stream: VideoStream, frame: VideoFrame, path: Path, tone_map: str = "auto"
) -> VideoInfo:
    """Describe a video stream from its container and its first decoded frame.

    Raises:
        InputError: the video is rotated by an angle that isn't a multiple of 90 degrees.
    """
    pixel_format = frame.format
    color = color_info(frame)
    if _is_dolby_vision_5(stream, frame, color):
        color = replace(color, remarks=(*color.remarks, _DOLBY_VISION_5))
    codec = stream.codec_context.codec.canonical_name
    if color.hdr:
        if tone_map == "auto":
            is_hlg_video = color.transfer == "arib-std-b67" and codec not in _WITHOUT_SIDE_DATA
            tone_map = "phone" if is_hlg_video and _has_phone_metadata(container, frame) else "standard"
        color = replace(color, tone_map=tone_map)
    rotation, _ = orientation(frame, path, codec)
    unswapped = rotation in (0, 180)
    aspect = to_fraction(stream.sample_aspect_ratio or 1)
    if aspect <= 0:
        aspect = Fraction(1)
    time_base = to_fraction(stream.time_base or frame.time_base or _MICROSECOND)
    duration = None
    if stream.duration:
        duration = stream.duration * time_base
    elif container.duration:
        duration = container.duration * _MICROSECOND
        if "matroska" in container.format.name:  # counts from zero, not from the first frame
            duration -= max(0, container.start_time or 0) * _MICROSECOND
    return VideoInfo(
        path=path,
        width=frame.width if unswapped else frame.height,
        height=frame.height if unswapped else frame.width,
        rotation=rotation,
        sample_aspect=aspect if unswapped else 1 / aspect,
        rate_hz=to_fraction(stream.average_rate or stream.guessed_rate or 25),
        frames=stream.frames or None,
        duration=duration,
        start=(frame.pts or 0) * time_base,
        time_base=time_base,
        bit_depth=next(depth for depth in (8, 10, 12, 16) if component_bits(pixel_format) <= depth),
        chroma=_chroma_format(pixel_format),
        codec=codec,
        container=container.format.name,
        stream_index=stream.index,
        color=color,
        audio=tuple(
            AudioInfo(
                codec=track.codec_context.codec.canonical_name,
                channels=track.codec_context.channels,
                sample_rate_hz=track.codec_context.sample_rate or 0,
                language=None if track.language == "und" else track.language,
            )
            for track in container.streams.audio
            if track.codec_context is not None
        ),
        subtitles=len(container.streams.subtitles),
        alpha=_has_transparency(frame),
        side_data=SideData() if codec in _WITHOUT_SIDE_DATA else read_side_data(frame),
    )


def orientation(frame: VideoFrame, path: Path, codec: str) -> tuple[int, bool]:
    """Read how to display `frame` upright: an optional horizontal mirroring, then a clockwise rotation.

    Returns:
        Degrees clockwise (0, 90, 180, 270), and whether to mirror first.

    Raises:
        InputError: any other angle.
    """
    side_data = None if codec in _WITHOUT_SIDE_DATA else frame_side_data(frame)
    if side_data is None:
        return round(-frame.rotation) % 360 // 90 * 90, False
    data = side_data.get(Type.DISPLAYMATRIX)
    if data is None:
        return 0, False
    # x' = a·x + c·y, y' = b·x + d·y, in 16.16 fixed point, rows (a b u)(c d v)(x y w).
    a, b, _, c, d = struct.unpack_from("=5i", bytes(data))
    signs = tuple((value > 0) - (value < 0) for value in (a, b, c, d))
    result = _ORIENTATIONS.get(signs)
    if result is None:
        raise InputError(f"{path}: its display matrix is neither a rotation by 90° steps nor a mirror image")
    return result


_ORIENTATIONS = {
    (1, 0, 0, 1): (0, False),
    (0, 1, -1, 0): (90, False),
    (-1, 0, 0, -1): (180, False),
    (0, -1, 1, 0): (270, False),
    (-1, 0, 0, 1): (0, True),
    (0, -1, -1, 0): (90, True),
    (1, 0, 0, -1): (180, True),
    (0, 1, 1, 0): (270, True),
    (0, 0, 0, 0): (0, False),
}


_DOLBY_VISION = (Type.DOVI_METADATA, Type.DOVI_RPU_BUFFER)
_DOLBY_VISION_5 = (
    "Dolby Vision profile 5 has no HDR10 or SDR base layer, so its colours would be green and violet; "
    "convert it to HDR10 or SDR first"
)


def _is_dolby_vision_5(stream: VideoStream, frame: VideoFrame, color: ColorInfo) -> bool:
    """Whether the video is Dolby Vision profile 5, whose IPT colour space has no colour tag."""
    if color.tagged or color.hdr:
        return False
    side_data = frame_side_data(frame) or {}
    has_metadata = any(side_data.get(kind) for kind in _DOLBY_VISION)
    return has_metadata or stream.codec_context.codec_tag in {"dvh1", "dvhe", "dav1"}


def _has_phone_metadata(container: InputContainer, frame: VideoFrame) -> bool:
    """Whether HLG has Dolby Vision (profile 8.4), an ambient viewing environment, or a phone maker's tags."""
    side_data = frame_side_data(frame) or {}
    tags = {name.lower(): value for name, value in container.metadata.items()}
    return (
        any(side_data.get(kind) for kind in (*_DOLBY_VISION, Type.AMBIENT_VIEWING_ENVIRONMENT))
        or "Apple" in (tags.get("com.apple.quicktime.make"), tags.get("make"))
        or any(name.startswith("com.android.") for name in tags)
    )


def _has_transparency(frame: VideoFrame) -> bool:
    """Whether the video has alpha. With a palette or BGRA, the first frame must actually use it."""
    if not has_alpha(frame.format):
        return False
    if not frame.format.has_palette and frame.format.name not in {"bgra", "rgb32", "rgb32_1"}:
        return True
    return bool((frame.reformat(format="rgba").to_ndarray()[..., 3] < 255).any())


def _chroma_format(pixel_format: VideoFormat) -> str:
    if pixel_format.is_rgb or pixel_format.has_palette:
        return "rgb"
    if sum(not part.is_alpha for part in pixel_format.components) == 1:
        return "gray"
    # Sizes divisible by every subsampling factor in use.
    across, down = 64 // pixel_format.chroma_width(64), 64 // pixel_format.chroma_height(64)
    return _CHROMA.get((across, down), "420")

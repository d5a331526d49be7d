"""Writing HDR10, 360° and 3D side data to the header of the video track.

FFmpeg's muxers take it from a stream field that PyAV fills only when it copies a stream from another file. So
we build a minimal Matroska file with the side data (RFC 9559), and copy its stream.
"""

from __future__ import annotations

import io
import os
import struct
from fractions import Fraction

import av
from av.container import OutputContainer
from av.video.stream import VideoStream

from scenivid.video.formats import ContainerFormat
from scenivid.video.headers.ebml import element
from scenivid.video.side_data import HdrLevels, SideData, SphericalMapping
from scenivid.video.writing.encoding.codecs import Codec
from scenivid.video.writing.video_track.segments import AddVideoStream

_STEREO = {
    ("side by side", False): 1, ("top and bottom", True): 2, ("top and bottom", False): 3,
    ("checkerboard", True): 4, ("checkerboard", False): 5, ("rows", True): 6, ("rows", False): 7,
    ("columns", True): 8, ("columns", False): 9, ("side by side", True): 11,
}  # fmt: skip
"""Matroska's StereoMode for each layout and for whether the right eye comes first."""

# Matroska's ProjectionType values.
_EQUIRECTANGULAR = 1
_CUBEMAP = 2

_COPIED = (
    "width", "height", "pix_fmt", "sample_aspect_ratio", "colorspace", "color_range", "color_primaries",
    "color_trc", "extradata", "codec_tag", "profile", "framerate", "bits_per_coded_sample",
)  # fmt: skip


def supported_side_data(side_data: SideData, container: ContainerFormat) -> SideData:
    """The part of `side_data` that the container can store."""
    sphere, stereo = side_data.sphere, side_data.stereo
    if "360°" not in container.side_data or (sphere is not None and _projection_elements(sphere) is None):
        sphere = None
    packed = container.muxer != "mp4" or (
        stereo is not None and stereo[0] in ("side by side", "top and bottom")
    )
    if "3D" not in container.side_data or stereo not in _STEREO or not packed:
        stereo = None
    return SideData(side_data.levels if "levels of HDR10" in container.side_data else None, sphere, stereo)


def add_stream_with_side_data(
    output: OutputContainer,
    add_encoder: AddVideoStream,
    codec: Codec,
    side_data: SideData,
    rate_hz: Fraction | None = None,
) -> VideoStream:
    """Add a video stream with `side_data` and another rate than the encoder's, or else the encoder's own."""
    if side_data == SideData() and rate_hz is None:
        return add_encoder(output)
    header = io.BytesIO(_matroska_template(codec, side_data))
    with av.open(os.devnull, "w", format=output.format.name) as null_output, av.open(header) as source:
        encoder = add_encoder(null_output).codec_context
        stream = output.add_stream_from_template(source.streams.video[0], opaque=True)
        assert isinstance(stream, VideoStream)
        for name in _COPIED:
            if (value := getattr(encoder, name)) is not None:
                setattr(stream.codec_context, name, value)
        if rate_hz is not None:
            stream.codec_context.framerate = rate_hz
        stream.time_base = encoder.time_base
    return stream


def _matroska_template(codec: Codec, side_data: SideData) -> bytes:
    """A Matroska file with one track and an empty cluster, without which FFmpeg doesn't open it."""
    video = element(0xB0, 16) + element(0xBA, 16)
    if side_data.stereo is not None:
        video += element(0x53B8, _STEREO[side_data.stereo])
    if side_data.levels is not None:
        video += element(0x55B0, _colour_elements(side_data.levels))
    if side_data.sphere is not None:
        video += element(0x7670, _projection_elements(side_data.sphere) or b"")
    track = element(0xD7, 1) + element(0x73C5, 1) + element(0x83, 1) + element(0x86, codec.matroska)
    tracks = element(0x1549A966, element(0x2AD7B1, 10**6)) + element(
        0x1654AE6B, element(0xAE, track + element(0xE0, video))
    )
    packets = element(0x1F43B675, element(0xE7, 0))
    return element(0x1A45DFA3, element(0x4282, b"matroska")) + element(0x18538067, tracks + packets)


def _colour_elements(levels: HdrLevels) -> bytes:
    max_cll, max_fall = levels.content
    display = b"".join(_float_element(0x55D1 + index, value) for index, value in enumerate(levels.primaries))
    darkest, brightest = levels.luminance
    if brightest:
        display += _float_element(0x55D9, brightest) + _float_element(0x55DA, darkest)
    content = element(0x55BC, max_cll) + element(0x55BD, max_fall) if max_cll or max_fall else b""
    return content + (element(0x55D0, display) if display else b"")


def _projection_elements(sphere: SphericalMapping) -> bytes | None:
    """Matroska's description of a projection; None if it doesn't support this one."""
    left, top, right, bottom = sphere.bounds
    if sphere.projection == "half":  # the front half of a sphere
        left = right = 2**30
    if sphere.projection in ("equirectangular", "tile", "half"):
        kind, private = _EQUIRECTANGULAR, struct.pack(">5I", 0, top, bottom, left, right)
    elif sphere.projection == "cubemap":
        kind, private = _CUBEMAP, struct.pack(">3I", 0, 0, sphere.padding)
    else:
        return None
    pose = b"".join(_float_element(0x7673 + index, angle) for index, angle in enumerate(sphere.turned))
    return element(0x7671, kind) + element(0x7672, private) + pose


def _float_element(element_id: int, value: float) -> bytes:
    return element(element_id, struct.pack(">d", value))

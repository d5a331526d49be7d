"""The picture's track with marks of HDR10, 360° and 3D in the container's header.

FFmpeg's muxers take them from a place in the track that PyAV fills only when it copies a track of another
file. So a header with these marks is written here, as Matroska has them (RFC 9559), and a track of it copied.
"""

from __future__ import annotations

import io
import os
import struct
from collections.abc import Callable

import av
from av.container import OutputContainer
from av.video.stream import VideoStream

from scenivid.video.formats import ContainerFormat
from scenivid.video.headers.ebml import encode_element
from scenivid.video.side_data import HdrLevels, SideData, SphericalMapping
from scenivid.video.writing.encoding.codecs import Codec

_STEREO = {
    ("side by side", False): 1, ("top and bottom", True): 2, ("top and bottom", False): 3,
    ("checkerboard", True): 4, ("checkerboard", False): 5, ("rows", True): 6, ("rows", False): 7,
    ("columns", True): 8, ("columns", False): 9, ("side by side", True): 11,
}  # fmt: skip
"""Matroska's numbers for how the two eyes' pictures lie in a frame, and whether the right one comes first."""
_FULL, _CUBE = 1, 2
"""Matroska's numbers of the projections that it knows."""
_COPIED = (
    "width", "height", "pix_fmt", "sample_aspect_ratio", "colorspace", "color_range", "color_primaries",
    "color_trc", "extradata", "codec_tag", "profile", "framerate",
)  # fmt: skip


def supported_side_data(marks: SideData, container: ContainerFormat) -> SideData:
    """Those that have a place in a container."""
    sphere, stereo = marks.sphere, marks.stereo
    if "360°" not in container.side_data or (sphere is not None and _projection(sphere) is None):
        sphere = None
    packed = container.muxer != "mp4" or (
        stereo is not None and stereo[0] in ("side by side", "top and bottom")
    )
    if "3D" not in container.side_data or stereo not in _STEREO or not packed:
        stereo = None
    return SideData(marks.levels if "levels of HDR10" in container.side_data else None, sphere, stereo)


def omitted_side_data_notes(marks: SideData, kept: SideData, container: ContainerFormat) -> list[str]:
    """A note about all that is left out."""
    names = marks.without(kept)
    return [f"side data omitted: {', '.join(names)} can't be stored in {container.suffix}"] if names else []


def add_stream_with_side_data(
    output: OutputContainer,
    add_encoder: Callable[[OutputContainer], VideoStream],
    codec: Codec,
    marks: SideData,
) -> VideoStream:
    """Add a track with `marks`; without any, it is the encoder's own."""
    if marks == SideData():
        return add_encoder(output)
    header = io.BytesIO(_header(codec, marks))
    with av.open(os.devnull, "w", format=output.format.name) as elsewhere, av.open(header) as source:
        encoder = add_encoder(elsewhere).codec_context
        stream = output.add_stream_from_template(source.streams.video[0], opaque=True)
        assert isinstance(stream, VideoStream)
        for name in _COPIED:
            if (value := getattr(encoder, name)) is not None:
                setattr(stream.codec_context, name, value)
        stream.time_base = encoder.time_base
    return stream


def _header(codec: Codec, marks: SideData) -> bytes:
    """A Matroska file with one track and a place for packets, without which FFmpeg reads none."""
    video = encode_element(0xB0, 16) + encode_element(0xBA, 16)
    if marks.stereo is not None:
        video += encode_element(0x53B8, _STEREO[marks.stereo])
    if marks.levels is not None:
        video += encode_element(0x55B0, _colour(marks.levels))
    if marks.sphere is not None:
        video += encode_element(0x7670, _projection(marks.sphere) or b"")
    track = (
        encode_element(0xD7, 1)
        + encode_element(0x73C5, 1)
        + encode_element(0x83, 1)
        + encode_element(0x86, codec.matroska)
    )
    tracks = encode_element(0x1549A966, encode_element(0x2AD7B1, 10**6)) + encode_element(
        0x1654AE6B, encode_element(0xAE, track + encode_element(0xE0, video))
    )
    packets = encode_element(0x1F43B675, encode_element(0xE7, 0))
    return encode_element(0x1A45DFA3, encode_element(0x4282, b"matroska")) + encode_element(
        0x18538067, tracks + packets
    )


def _colour(levels: HdrLevels) -> bytes:
    most, mean = levels.content
    display = b"".join(_real(0x55D1 + place, value) for place, value in enumerate(levels.primaries))
    darkest, brightest = levels.luminance
    if brightest:
        display += _real(0x55D9, brightest) + _real(0x55DA, darkest)
    content = encode_element(0x55BC, most) + encode_element(0x55BD, mean) if most or mean else b""
    return content + (encode_element(0x55D0, display) if display else b"")


def _projection(sphere: SphericalMapping) -> bytes | None:
    """Matroska's description of a sphere; None where it has none."""
    left, top, right, bottom = sphere.bounds
    if sphere.projection == "half":  # the front half of a sphere
        left = right = 2**30
    if sphere.projection in ("equirectangular", "tile", "half"):
        kind, private = _FULL, struct.pack(">5I", 0, top, bottom, left, right)
    elif sphere.projection == "cubemap":
        kind, private = _CUBE, struct.pack(">3I", 0, 0, sphere.padding)
    else:
        return None
    turned = b"".join(_real(0x7673 + place, angle) for place, angle in enumerate(sphere.turned))
    return encode_element(0x7671, kind) + encode_element(0x7672, private) + turned


def _real(number: int, value: float) -> bytes:
    return encode_element(number, struct.pack(">d", value))

"""Reads the four-character format of each track of an MP4 or MOV file.

PyAV doesn't expose it for tracks that FFmpeg has no decoder for.
"""

from __future__ import annotations

from pathlib import Path

from scenivid.video.reading.integrity.mov import child_boxes, read_moov

SPATIAL_AUDIO = b"apac"
"""Apple Positional Audio Codec, which recent iPhones record in addition to a stereo track."""
APPLE_METADATA = b"mebx"
GOPRO_METADATA = b"gpmd"


def read_sample_formats(path: Path) -> dict[int, bytes]:
    """Return the format of each track's first sample description, by track ID (`Stream.id`)."""
    with path.open("rb") as file:
        tracks = [box.body for box in child_boxes(read_moov(file)) if box.name == b"trak"]
    # The format follows the version, the entry count and the entry's size (ISO/IEC 14496-12, 8.5.2).
    return {_track_id(track): _find(track, b"mdia", b"minf", b"stbl", b"stsd")[12:16] for track in tracks}


def _track_id(track: bytes) -> int:
    header = _find(track, b"tkhd")
    has_64_bit_times = header[:1] == b"\x01"
    return int.from_bytes(header[20:24] if has_64_bit_times else header[12:16])


def _find(body: bytes, *names: bytes) -> bytes:
    """The body of a nested box; empty if it is missing."""
    for name in names:
        body = next((box.body for box in child_boxes(body) if box.name == name), b"")
    return body

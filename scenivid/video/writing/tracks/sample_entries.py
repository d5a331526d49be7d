"""Reads the sample description of each track of an MP4 or MOV file.

PyAV doesn't expose the format of tracks that FFmpeg has no decoder for, or the boxes of spatial audio.
"""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from scenivid.video.headers.boxes import child_boxes, find_box, read_moov

SPATIAL_AUDIO = b"apac"
"""Apple Positional Audio Codec, which recent iPhones record in addition to a stereo track."""
APPLE_METADATA = b"mebx"
GOPRO_METADATA = b"gpmd"


@dataclass(frozen=True)
class SampleEntry:
    """The first sample description of a track (ISO/IEC 14496-12, 8.5.2)."""

    format: bytes = b""
    """Its four-character code."""
    body: bytes = b""

    @property
    def timecode_rate_hz(self) -> Fraction | None:
        """The rate of a timecode track (QuickTime File Format Specification); None if it has none."""
        timescale, frame_duration = int.from_bytes(self.body[16:20]), int.from_bytes(self.body[20:24])
        return Fraction(timescale, frame_duration) if self.format == b"tmcd" and frame_duration else None

    def box(self, name: bytes) -> bytes:
        """The body of a child box, or nothing. It is searched for, since the fields before it vary."""
        start = self.body.find(name) - 4  # its size comes first
        return find_box(self.body[start:], name) if start >= 0 else b""


def read_sample_entries(path: Path) -> dict[int, SampleEntry]:
    """Return the sample description of each track, by track ID (`Stream.id`)."""
    with path.open("rb") as file:
        tracks = [box.body for box in child_boxes(read_moov(file)) if box.name == b"trak"]
    tables = {_track_id(track): find_box(track, b"mdia", b"minf", b"stbl", b"stsd") for track in tracks}
    # The format follows the version, the entry count and the entry's size.
    return {track_id: SampleEntry(table[12:16], table[16:]) for track_id, table in tables.items()}


def _track_id(track: bytes) -> int:
    header = find_box(track, b"tkhd")
    has_64_bit_times = header[:1] == b"\x01"
    return int.from_bytes(header[20:24] if has_64_bit_times else header[12:16])

"""The chunks of WebP files: adding metadata to a still image, and assembling an animation."""

from __future__ import annotations

from collections.abc import Iterator

MAX_SIDE = 16383
"""In pixels; width and height are stored in 14 bits."""

# Feature flags of the VP8X chunk.
_ICC = 0x20
_ALPHA = 0x10
_EXIF = 0x08
_ANIMATED = 0x02

_REPLACE = 0x02
"""Flag of a frame that replaces the one before instead of being blended with it."""
_MAX_DURATION_MS = 2**24 - 1
"""A frame's duration is stored in 24 bits."""


def animation_header(width: int, height: int, alpha: bool, plays: int = 0) -> bytes:
    """The header of an animation, with the file size left at 0; `plays` is 0 for an endless loop."""
    parameters = bytes(4) + min(plays, 2**16 - 1).to_bytes(2, "little")  # follows the background colour
    features = _vp8x_chunk(_ANIMATED | alpha * _ALPHA, width, height)
    return b"RIFF\0\0\0\0WEBP" + features + chunk(b"ANIM", parameters)


def size_field(length: int) -> bytes:
    """Encode the RIFF size field, which is at byte 4 of a WebP file of `length` bytes."""
    return (length - 8).to_bytes(4, "little")


def animation_frame(still: bytes, width: int, height: int, milliseconds: int) -> bytes:
    """Convert a still WebP file to a frame chunk of an animation."""
    bitstream = b"".join(
        chunk(name, body) for name, body in chunks(still) if name in (b"ALPH", b"VP8 ", b"VP8L")
    )
    numbers = (0, 0, width - 1, height - 1, min(milliseconds, _MAX_DURATION_MS))
    geometry = b"".join(number.to_bytes(3, "little") for number in numbers)
    return chunk(b"ANMF", geometry + bytes([_REPLACE]) + bitstream)


def add_metadata(still: bytes, profile: bytes, exif: bytes) -> bytes:
    """Add a colour profile and EXIF data, either of which may be empty, to a still WebP file."""
    by_name = dict(chunks(still))
    if b"VP8X" in by_name:
        extended = by_name[b"VP8X"]
        width, height = (1 + int.from_bytes(extended[pos : pos + 3], "little") for pos in (4, 7))
        alpha = bool(extended[0] & _ALPHA)
    elif b"VP8L" in by_name:
        bits = int.from_bytes(by_name[b"VP8L"][1:5], "little")
        width, height, alpha = 1 + (bits & 0x3FFF), 1 + (bits >> 14 & 0x3FFF), bool(bits >> 28 & 1)
    else:
        bitstream = by_name[b"VP8 "]
        width, height = (int.from_bytes(bitstream[pos : pos + 2], "little") & 0x3FFF for pos in (6, 8))
        alpha = False
    flags = _ICC * bool(profile) | alpha * _ALPHA | _EXIF * bool(exif)
    body = _vp8x_chunk(flags, width, height)
    body += chunk(b"ICCP", profile) if profile else b""
    body += b"".join(chunk(name, content) for name, content in chunks(still) if name != b"VP8X")
    body += chunk(b"EXIF", exif) if exif else b""
    return b"RIFF" + size_field(12 + len(body)) + b"WEBP" + body


def chunks(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Name and content of each chunk of a WebP file."""
    pos = 12
    while pos + 8 <= len(data):
        size = int.from_bytes(data[pos + 4 : pos + 8], "little")
        yield data[pos : pos + 4], data[pos + 8 : pos + 8 + size]
        pos += 8 + size + size % 2


def chunk(name: bytes, body: bytes) -> bytes:
    """Encode a RIFF chunk: its name, its size and its body, padded to an even length."""
    return name + len(body).to_bytes(4, "little") + body + bytes(len(body) % 2)


def _vp8x_chunk(flags: int, width: int, height: int) -> bytes:
    sides = b"".join((side - 1).to_bytes(3, "little") for side in (width, height))
    return chunk(b"VP8X", bytes([flags, 0, 0, 0]) + sides)

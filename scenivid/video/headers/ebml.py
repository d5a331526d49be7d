"""EBML, the binary format of Matroska and WebM (RFC 8794): each element has an ID, a size and a body."""

from __future__ import annotations

from typing import BinaryIO

# The defaults of RFC 8794.
_MAX_ID_BYTES = 4
_MAX_SIZE_BYTES = 8


def read_element_header(file: BinaryIO) -> tuple[int, int | None] | None:
    """Read an element's ID and body size (None if unknown), and stop at its body; None if invalid."""
    element_id = _read_vint(file, _MAX_ID_BYTES)
    length = None if element_id is None else _read_vint(file, _MAX_SIZE_BYTES)
    if element_id is None or length is None:
        return None
    mask = (1 << 7 * len(length)) - 1
    size = int.from_bytes(length, "big") & mask
    return int.from_bytes(element_id, "big"), None if size == mask else size


def element(element_id: int, body: bytes | int, width: int | None = None) -> bytes:
    """Encode an element.

    Args:
        body: an integer is stored in as few bytes as possible.
        width: bytes of the size field; None for the minimum.
    """
    if isinstance(body, int):
        body = body.to_bytes(max(1, (body.bit_length() + 7) // 8), "big")
    while width is None or len(body) >= (1 << 7 * width) - 1:
        width = 1 if width is None else width + 1
    length = (len(body) | 1 << 7 * width).to_bytes(width, "big")
    return element_id.to_bytes((element_id.bit_length() + 7) // 8, "big") + length + body


def _read_vint(file: BinaryIO, max_bytes: int) -> bytes | None:
    """Read a variable-length integer, including the marker bits that give its length."""
    first = file.read(1)
    width = 9 - first[0].bit_length() if first else 9
    if width > max_bytes:
        return None
    rest = file.read(width - 1)
    return first + rest if len(rest) == width - 1 else None

"""The skeleton of an MPEG program stream (MPG, VOB): packs, and in them packets of a length."""

from __future__ import annotations

from typing import BinaryIO

from scenivid.video.reading.integrity.result import ContainerIntegrity

PACK_START = b"\0\0\1\xba"
"""First bytes of each pack."""
_END = 0xB9
"""Stream ID of the end code (ISO/IEC 13818-1)."""
_FARTHEST = 2**20
"""Bytes before the end in which the last pack must begin: packs are at most 0.7 s apart."""


def check_program_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Whether the last packets are whole; only frames tell about those before."""
    file.seek(max(0, length - _FARTHEST))
    data = file.read()
    at = data.rfind(PACK_START)
    while at >= 0 and data[at : at + 3] == PACK_START[:3] and at + 3 < len(data):
        kind = data[at + 3]
        if kind == _END:
            at += 4
        elif kind != PACK_START[3]:
            at += 6 + int.from_bytes(data[at + 4 : at + 6], "big")
        elif data[at + 4 : at + 5] < b"\x40":  # MPEG-1
            at += 12
        else:
            at += 14 + (int.from_bytes(data[at + 13 : at + 14], "big") & 7)
    return ContainerIntegrity(closed=at <= len(data))

"""The skeleton of an MPEG transport stream: packets of one size, each with its mark."""

from __future__ import annotations

from collections import Counter
from typing import BinaryIO

import numpy as np
import numpy.typing as npt

from scenivid.video.reading.integrity.result import ContainerIntegrity

_MARK = 0x47
"""First byte of every packet (ISO/IEC 13818-1)."""
_PIECE = 40_000
"""Packets read at a time."""
_BEGINS, _SCRAMBLED, _ADAPTED, _PAYLOAD = 0x40, 0xC0, 0x20, 0x10
"""Flags of a packet: a frame begins in it; it is scrambled; it has an adaptation field; it has a payload."""


def check_transport_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Find packets without a sync byte between intact ones, and frames that don't begin as they should."""
    head = file.read(400)
    size = 188 if head[188:189] == b"G" else 192
    file.seek(0)
    whole, unmarked = True, False
    begun: Counter[int] = Counter()
    spoilt: Counter[int] = Counter()
    while rows := file.read(size * _PIECE):
        packets = np.frombuffer(rows, np.uint8)
        packets = packets[: len(packets) // size * size].reshape(-1, size)[:, size - 188 :]
        marked = packets[:, 0] == _MARK
        if (unmarked and marked.any()) or (np.diff(marked.astype(np.int8)) > 0).any():
            whole = False
        unmarked = unmarked or not marked.all()
        for pid, good in _beginnings(packets[marked & (packets[:, 1] & _BEGINS > 0)]):
            (begun if good else spoilt)[pid] += 1
    # Tables begin otherwise; a track in which hardly anything begins as it should is none.
    if any(spoilt[pid] and begun[pid] > spoilt[pid] for pid in begun):
        whole = False
    return ContainerIntegrity(whole=whole, closed=length % size == 0)


def _beginnings(packets: npt.NDArray[np.uint8]) -> list[tuple[int, bool]]:
    """Track number of each packet that says that something begins, and whether it does."""
    found = []
    for packet in packets:
        flags = int(packet[3])
        if flags & _SCRAMBLED or not flags & _PAYLOAD:
            continue
        at = 4 + (1 + int(packet[4]) if flags & _ADAPTED else 0)
        pid = (int(packet[1]) & 0x1F) << 8 | int(packet[2])
        found.append((pid, packet[at : at + 3].tobytes() == b"\0\0\1"))
    return found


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

"""The structural checks of MPEG transport streams and program streams (MPG, VOB)."""

from __future__ import annotations

from collections import Counter
from typing import BinaryIO

import numpy as np
import numpy.typing as npt

from scenivid.video.reading.integrity.result import ContainerIntegrity

_SYNC_BYTE = 0x47
"""First byte of every packet (ISO/IEC 13818-1)."""
_PACKETS_PER_READ = 40_000
_UNIT_START, _SCRAMBLED, _ADAPTED, _PAYLOAD = 0x40, 0xC0, 0x20, 0x10
"""Packet flags: payload unit start, scrambling, adaptation field, payload."""


def check_transport_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Find packets without a sync byte between intact ones, and frames without a start code."""
    head = file.read(400)
    size = 188 if head[188:189] == b"G" else 192
    file.seek(0)
    intact, lost_sync = True, False
    valid_starts: Counter[int] = Counter()
    invalid_starts: Counter[int] = Counter()
    while chunk := file.read(size * _PACKETS_PER_READ):
        packets = np.frombuffer(chunk, np.uint8)
        packets = packets[: len(packets) // size * size].reshape(-1, size)[:, size - 188 :]
        synced = packets[:, 0] == _SYNC_BYTE
        if (lost_sync and synced.any()) or (np.diff(synced.astype(np.int8)) > 0).any():
            intact = False
        lost_sync = lost_sync or not synced.all()
        for pid, valid in _unit_starts(packets[synced & (packets[:, 1] & _UNIT_START > 0)]):
            (valid_starts if valid else invalid_starts)[pid] += 1
    # PSI tables have no start code, so a PID with mostly invalid starts is not a media track.
    if any(invalid_starts[pid] and valid_starts[pid] > invalid_starts[pid] for pid in valid_starts):
        intact = False
    return ContainerIntegrity(intact=intact, closed=length % size == 0)


def _unit_starts(packets: npt.NDArray[np.uint8]) -> list[tuple[int, bool]]:
    """The PID of each of these unit-start packets, and whether its payload has a start code."""
    starts = []
    for packet in packets:
        flags = int(packet[3])
        if flags & _SCRAMBLED or not flags & _PAYLOAD:
            continue
        pos = 4 + (1 + int(packet[4]) if flags & _ADAPTED else 0)
        pid = (int(packet[1]) & 0x1F) << 8 | int(packet[2])
        starts.append((pid, packet[pos : pos + 3].tobytes() == b"\0\0\1"))
    return starts


PACK_START = b"\0\0\1\xba"
"""First bytes of each pack."""
_END = 0xB9
"""Stream ID of the end code (ISO/IEC 13818-1)."""
_TAIL_BYTES = 2**20
"""The last pack must start this close to the end, since packs are at most 0.7 s apart."""


def check_program_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check that the last packets are complete; earlier damage shows only when decoding."""
    file.seek(max(0, length - _TAIL_BYTES))
    data = file.read()
    pos = data.rfind(PACK_START)
    while pos >= 0 and data[pos : pos + 3] == PACK_START[:3] and pos + 3 < len(data):
        kind = data[pos + 3]
        if kind == _END:
            pos += 4
        elif kind != PACK_START[3]:
            pos += 6 + int.from_bytes(data[pos + 4 : pos + 6], "big")
        elif data[pos + 4 : pos + 5] < b"\x40":  # MPEG-1
            pos += 12
        else:
            pos += 14 + (int.from_bytes(data[pos + 13 : pos + 14], "big") & 7)
    return ContainerIntegrity(closed=pos <= len(data))

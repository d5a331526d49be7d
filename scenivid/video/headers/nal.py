"""The NAL units of H.264 and H.265 packets, which tell keyframes apart (section 7.3 of both standards)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from av.codec.context import CodecContext
from av.packet import Packet

_LENGTH_SIZE_BYTE = {"h264": 4, "hevc": 21}
"""The byte of the extradata that gives the size of NAL length fields (ISO 14496-15)."""
_IDR_SYNTAX = {"h264": (0, 31, 5), "hevc": (1, 63, 20)}
"""Shift, mask and value of the NAL unit type of IDR frames without leading pictures (table 7-1)."""
_START_CODE = re.compile(b"\0\0\1")
_HEAD_BYTES = 8
"""Enough of a unit for its type, and for that of its slice."""
_H264_TYPE_MASK = 31
_H264_OTHER_SLICE = 1
"""The NAL unit type of the slices of frames other than IDR."""
_H264_INTRA_SLICES = (2, 4, 7, 9)
"""The values of slice_type for I and SI (table 7-6)."""


def is_idr(codec: CodecContext, packet: Packet[Any]) -> bool:
    """Whether the packet is an IDR frame without leading pictures, in MP4's or Matroska's framing."""
    if not _length_size(codec):
        return False
    shift, mask, idr_type = _IDR_SYNTAX[codec.name]
    return any(head[0] >> shift & mask == idr_type for head in _unit_heads(codec, packet))


def is_seek_point(codec: CodecContext, packet: Packet[Any]) -> bool:
    """Whether decoding from this packet gives the same frames as decoding from the beginning.

    With H.264's intra refresh, containers also flag recovery points as keyframes. Those are predicted, and
    even the frames after the announced recovery can differ.
    """
    if not packet.is_keyframe or codec.name != "h264":
        return packet.is_keyframe
    slices = (head for head in _unit_heads(codec, packet) if head[0] & _H264_TYPE_MASK == _H264_OTHER_SLICE)
    return all(_slice_type(head) in _H264_INTRA_SLICES for head in slices)


def with_start_codes(codec: CodecContext, packet: Packet[Any]) -> bytes:
    """The data of a demuxed packet as encoders produce it: a start code replaces each length field."""
    data = bytes(packet)
    if not (size := _length_size(codec)):
        return data
    return b"".join(b"\0\0\0\1" + data[unit] for unit in _find_units(data, size))


def _length_size(codec: CodecContext) -> int:
    """The size of the length field before each unit; 0 if there are start codes, or no NAL units."""
    header = codec.extradata or b""
    at = _LENGTH_SIZE_BYTE.get(codec.name, len(header))
    return (header[at] & 3) + 1 if at < len(header) and header[0] == 1 else 0


def _unit_heads(codec: CodecContext, packet: Packet[Any]) -> Iterator[bytes]:
    """Yield the first bytes of each unit."""
    data = memoryview(packet)
    if not (size := _length_size(codec)):
        starts = (code.end() for code in _START_CODE.finditer(data[:-1]))
        yield from (bytes(data[start : start + _HEAD_BYTES]) for start in starts)
        return
    yield from (bytes(data[unit.start : unit.start + _HEAD_BYTES]) for unit in _find_units(data, size))


def _find_units(data: bytes | memoryview, length_size: int) -> Iterator[slice]:
    start = length_size
    while start < len(data):
        stop = start + int.from_bytes(data[start - length_size : start], "big")
        yield slice(start, stop)
        start = stop + length_size


def _slice_type(head: bytes) -> int:
    """The second Exp-Golomb code of an H.264 slice header, after first_mb_in_slice; -1 if it is damaged."""
    bits = "".join(f"{byte:08b}" for byte in head[1:])
    bits = bits[2 * bits.find("1") + 1 :]
    return int(bits[: 2 * bits.find("1") + 1], 2) - 1 if "1" in bits else -1

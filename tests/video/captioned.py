"""Clips with closed captions inside the video stream, as broadcasts and DVDs have them."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import av
from make_clips import write_clip

from scenivid.machine.cores import keep_priority
from scenivid.video.writing.encoding.frames import quiet_encoders

FRAMES = 60
Word = bytes
"""Two characters, or a command."""
PADDING = b"\0\0"
_LOAD, _ROW, _SHOW, _CLEAR = b"\x14\x20", b"\x14\x70", b"\x14\x2f", b"\x14\x2c"
"""Commands of CTA-608: prepare a caption, in the last row, show it, take it away."""


def words(*captions: tuple[int, int, str], second: bool = False) -> list[Word]:
    """What one field says in each frame: captions from one frame to another; the `second` has its own."""
    said = [PADDING] * FRAMES
    for first, last, text in captions:
        pairs = [text[at : at + 2].ljust(2, "\0").encode() for at in range(0, len(text), 2)]
        load = [_LOAD, _ROW, *pairs, _SHOW]
        said[first - len(load) + 1 : first + 1] = load
        said[last] = _CLEAR
    return [b"\x15" + word[1:] if second and word[:1] == b"\x14" else word for word in said]


def captioned(
    path: Path, fields: Sequence[Sequence[Word]], codec: str = "libx264", disc: bool = False
) -> Path:
    """Sixty frames at 25 a second with captions in one field or two; a `disc` has them once a group."""
    plain = path.with_name(f"plain{'.mpg' if codec == 'mpeg2video' else '.mp4'}")
    with quiet_encoders(), keep_priority():  # SVT-AV1's log level and priority would stay for later tests
        write_clip(plain, ticks=range(FRAMES), codec=codec, options={"bf": "0", "g": "15"}, matrix=1)
    with av.open(str(plain)) as source, av.open(str(path), "w") as output:
        track = output.add_stream_from_template(source.streams.video[0], opaque=True)
        for number, old in enumerate(packet for packet in source.demux() if packet.size):
            packet: av.Packet[Any] = av.Packet(_with_words(bytes(old), number, fields, codec, disc))
            packet.pts, packet.dts, packet.time_base = old.pts, old.dts, old.time_base
            packet.duration, packet.is_keyframe, packet.stream = old.duration, old.is_keyframe, track
            output.mux(packet)
    return path


def _with_words(data: bytes, number: int, fields: Sequence[Sequence[Word]], codec: str, disc: bool) -> bytes:
    if disc and number % 15:
        return data
    if disc:
        both = [*fields, [PADDING] * FRAMES][:2]
        pairs = [bytes([0xFF - one]) + _odd(both[one][number + at]) for at in range(15) for one in (0, 1)]
        body = b"CC\x01\xf8" + bytes([0x80 | 15 << 1]) + b"".join(pairs)
    else:
        triples = [bytes([0xFC | one]) + _odd(said[number]) for one, said in enumerate(fields)]
        body = b"GA94\x03" + bytes([0x40 | len(triples), 0xFF]) + b"".join(triples) + b"\xff"
    if codec == "mpeg2video":  # before the first slice
        return data.replace(b"\0\0\1\1", b"\0\0\1\xb2" + body + b"\0\0\1\1", 1)
    message = b"\xb5\0\x31" + body
    if codec == "libsvtav1":  # a metadata OBU
        return b"\x2a" + bytes([len(message) + 2]) + b"\x04" + message + b"\x80" + data
    unit = (
        (b"\x06" if codec == "libx264" else b"\x4e\x01") + b"\x04" + bytes([len(message)]) + message + b"\x80"
    )
    return len(unit).to_bytes(4, "big") + unit + data


def _odd(word: Word) -> bytes:
    """Each byte with a parity bit that makes the number of its ones odd."""
    return bytes(byte | (0 if byte.bit_count() % 2 else 0x80) for byte in word)

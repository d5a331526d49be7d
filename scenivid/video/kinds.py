"""What a file is, by its content: cameras and players have names of their own for common formats."""

from __future__ import annotations

from pathlib import Path
from typing import Literal, NamedTuple

from scenivid.errors import InputError
from scenivid.video.container import open_container, video_stream
from scenivid.video.formats import ANIMATED_CODECS
from scenivid.video.open import probe

_HEAD = 512
"""Bytes at the beginning of a file by which its kind is recognised."""
_SIGNED = (b"\xff\xd8\xff", b"\x89PNG", b"GIF8", b"\x1a\x45\xdf\xa3", b"FLV\x01", b"OggS", b"\0\0\1\xba")
"""First bytes of picture and video files, damaged ones included; MP4, AVI and WebP have theirs further on."""


class FileKind(NamedTuple):
    """What a file is."""

    category: Literal["video", "picture", "moving picture", "other"]
    why: str = ""
    """For other files: what they are instead."""


def detect_kind(path: Path) -> FileKind:
    """The kind of a file by its content, even if that is damaged.

    Raises:
        OSError: it can't be read.
    """
    with path.open("rb") as file:
        head = file.read(_HEAD)
    if is_text(head):
        return FileKind("other", "an empty file" if not head else "text")
    signed = head.startswith(_SIGNED) or head[4:8] == b"ftyp" or head[8:12] in (b"AVI ", b"WEBP")
    damaged = FileKind("picture" if head.startswith(_SIGNED[:2]) else "video")
    nothing = FileKind("other", "neither a video nor an image")
    try:
        container = open_container(path)
    except InputError:
        return damaged if signed else nothing
    with container:
        try:
            video_stream(container, path)
        except InputError:
            kinds = {stream.type for stream in container.streams}
            return FileKind("other", "audio only") if "audio" in kinds else nothing
    try:
        info = probe(path)
    except InputError:
        return damaged if signed else nothing
    if info.codec in ANIMATED_CODECS:
        return FileKind("moving picture")
    still = info.container.endswith("_pipe") or info.container in ("image2", "frames") or info.frames == 1
    return FileKind("picture" if still else "video")


def is_text(head: bytes) -> bool:
    """Whether `head` is the beginning of a text file; an empty file counts as one."""
    return all(byte >= 32 or byte in b"\t\n\r\f" for byte in head) and b"\xff" not in head

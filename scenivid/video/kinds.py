"""Detecting the kind of a file from its content, since cameras and players use many different suffixes."""

from __future__ import annotations

from pathlib import Path
from typing import Literal, NamedTuple

from scenivid.errors import InputError
from scenivid.video.container import open_container, video_stream
from scenivid.video.formats import ANIMATED_CODECS
from scenivid.video.open import probe

_HEADER_BYTES = 512
_SIGNATURES = (b"\xff\xd8\xff", b"\x89PNG", b"GIF8", b"\x1a\x45\xdf\xa3", b"FLV\x01", b"OggS", b"\0\0\1\xba")
"""First bytes of image and video files; MP4, AVI and WebP have their signatures at an offset."""


class FileKind(NamedTuple):
    """Whether a file is a video, an image, an animated image or something else."""

    category: Literal["video", "image", "animated image", "other"]
    why: str = ""
    """For the category 'other': what the file is instead, in words for the user."""


def detect_kind(path: Path) -> FileKind:
    """Classify a file by its content, even if it is damaged.

    Raises:
        OSError: it can't be read.
    """
    with path.open("rb") as file:
        head = file.read(_HEADER_BYTES)
    if is_text(head):
        return FileKind("other", "an empty file" if not head else "text")
    has_signature = head.startswith(_SIGNATURES) or head[4:8] == b"ftyp" or head[8:12] in (b"AVI ", b"WEBP")
    kind_if_damaged = FileKind("image" if head.startswith(_SIGNATURES[:2]) else "video")
    unrecognised = FileKind("other", "neither a video nor an image")
    try:
        container = open_container(path)
    except InputError:
        return kind_if_damaged if has_signature else unrecognised
    with container:
        try:
            video_stream(container, path)
        except InputError:
            kinds = {stream.type for stream in container.streams}
            return FileKind("other", "audio only") if "audio" in kinds else unrecognised
    try:
        info = probe(path)
    except InputError:
        return kind_if_damaged if has_signature else unrecognised
    if info.codec in ANIMATED_CODECS:
        return FileKind("animated image")
    still = info.container.endswith("_pipe") or info.container in ("image2", "frames") or info.frames == 1
    return FileKind("image" if still else "video")


def is_text(head: bytes) -> bool:
    """Whether `head` is the beginning of a text file; an empty file counts as one."""
    return all(byte >= 32 or byte in b"\t\n\r\f" for byte in head) and b"\xff" not in head

"""Copying the ICC profile and EXIF data of photographs to PNG, JPEG and WebP."""

from __future__ import annotations

import contextlib
import zlib
from dataclasses import dataclass
from pathlib import Path

from PIL import ExifTags

from scenivid.machine import atomic
from scenivid.video.formats import JPEG
from scenivid.video.headers import webp
from scenivid.video.patterns import is_numbered
from scenivid.video.reading.images.profiles import DECODE_ERRORS, quiet_open, read_profile
from scenivid.video.writing.location import has_position, remove_position

_AUTO_ROTATED = {"JPEG", "MPO"}
"""Formats whose EXIF orientation the reader has already applied."""
_STORAGE_TAGS = {*range(254, 260), 262, 266, 273, *range(277, 280), 284, 317, *range(320, 326), 330,
                 338, 339, 347, *range(529, 533), 700, 34377, 34675}  # fmt: skip
"""TIFF tags that describe how pixels are stored, and the profile, which is copied separately."""
_SEGMENT_BYTES = 65000
"""Bytes of a profile in one segment of a JPEG, which holds at most 65,533."""


@dataclass(frozen=True)
class ImageTags:
    """The metadata of an image; fields are empty if the source lacks them."""

    profile: bytes = b""
    """ICC profile of RGB colours."""
    exif: bytes = b""
    """EXIF data, from the TIFF header on."""
    located: bool = False
    """Whether `exif` holds a GPS position."""


def read_tags(path: Path, strip_location: bool) -> ImageTags:
    """Read an image's metadata. Unreadable data and profiles that are not for RGB are left out."""
    profile = read_profile(path)
    with contextlib.suppress(*DECODE_ERRORS), quiet_open(path) as image:
        exif = image.getexif()
        if image.format in _AUTO_ROTATED and ExifTags.Base.Orientation in exif:
            exif[ExifTags.Base.Orientation] = 1
        for tag in _STORAGE_TAGS.intersection(exif):
            del exif[tag]
        if strip_location:
            remove_position(exif)
        body = exif.tobytes().removeprefix(b"Exif\0\0") if exif else b""
        return ImageTags(profile, body, has_position(exif))
    return ImageTags(profile)


def erase_location(path: Path) -> None:
    """Remove the location from a file that `add_tags` has made, without encoding its pixels again."""
    stripped = read_tags(path, strip_location=True).exif
    if stripped == read_tags(path, strip_location=False).exif:
        return
    with quiet_open(path) as image:
        before = image.info["exif"].removeprefix(b"Exif\0\0")
    after = stripped.ljust(len(before), b"\0")  # so that the file's size fields stay valid
    if path.suffix.lower() == ".png":
        before, after = _png_chunk(b"eXIf", before), _png_chunk(b"eXIf", after)
    atomic.write_file(path, path.read_bytes().replace(before, after))


def keeps_profiles(source: Path, output: Path) -> bool:
    """Whether `output` can embed the colour profiles of its source images."""
    if output.is_dir() or not output.suffix:
        return True
    return (source.is_file() or is_numbered(output)) and output.suffix.lower() in {".png", ".webp", *JPEG}


def add_tags(data: bytes, suffix: str, tags: ImageTags) -> bytes | None:
    """Insert the tags into the image file `data`; None if its format doesn't support them."""
    if suffix == ".png":
        chunks = b""
        if tags.profile:
            chunks += _png_chunk(b"iCCP", b"icc\0\0" + zlib.compress(tags.profile))
        if tags.exif:
            chunks += _png_chunk(b"eXIf", tags.exif)
        return data[:33] + chunks + data[33:]  # after the signature and the header
    if suffix in JPEG:
        segments = b""
        if tags.exif and len(tags.exif) <= _SEGMENT_BYTES:
            segments += _jpeg_segment(0xE1, b"Exif\0\0" + tags.exif)
        parts = [
            tags.profile[pos : pos + _SEGMENT_BYTES] for pos in range(0, len(tags.profile), _SEGMENT_BYTES)
        ]
        for number, part in enumerate(parts, 1):
            segments += _jpeg_segment(0xE2, b"ICC_PROFILE\0" + bytes((number, len(parts))) + part)
        return data[:2] + segments + data[2:]
    if suffix == ".webp":
        return webp.add_metadata(data, tags.profile, tags.exif) if data else data
    return None


def _png_chunk(name: bytes, body: bytes) -> bytes:
    return len(body).to_bytes(4, "big") + name + body + zlib.crc32(name + body).to_bytes(4, "big")


def _jpeg_segment(marker: int, body: bytes) -> bytes:
    return bytes((0xFF, marker)) + (len(body) + 2).to_bytes(2, "big") + body

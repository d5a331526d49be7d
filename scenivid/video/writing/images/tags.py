"""Metadata of photographs: colour profile and camera data, kept in PNG, JPEG and WebP."""

from __future__ import annotations

import contextlib
import zlib
from dataclasses import dataclass
from pathlib import Path

from PIL import ExifTags, Image, UnidentifiedImageError

from scenivid.video.formats import JPEG
from scenivid.video.headers import webp
from scenivid.video.patterns import is_numbered
from scenivid.video.reading.images.profiles import quiet_open, read_profile
from scenivid.video.writing.location import has_position, remove_position

_TURNED = {"JPEG", "MPO"}
"""Pictures that the reader has turned upright already."""
_UNREADABLE = (OSError, ValueError, SyntaxError, UnidentifiedImageError, Image.DecompressionBombError)
_STORAGE = {*range(254, 260), 262, 266, 273, *range(277, 280), 284, 317, *range(320, 326), 330, 338, 339, 347,
            *range(529, 533), 700, 34377, 34675}  # fmt: skip
"""TIFF tags that describe the storage of pixels, not the picture; and the profile, which is kept
separately."""
_SEGMENT = 65000
"""Bytes of a profile in one segment of a JPEG, which holds at most 65,533."""


@dataclass(frozen=True)
class ImageTags:
    """Both empty where the source has none."""

    profile: bytes = b""
    """ICC profile of RGB colours."""
    exif: bytes = b""
    """EXIF data, from the TIFF header on."""
    located: bool = False
    """Whether `exif` holds a GPS position."""


def read_tags(path: Path, strip_location: bool = False) -> ImageTags:
    """The tags of a picture; none where it can't be read, no profile of other colours than RGB."""
    profile = read_profile(path)
    with contextlib.suppress(*_UNREADABLE), quiet_open(path) as image:
        exif = image.getexif()
        if image.format in _TURNED and ExifTags.Base.Orientation in exif:
            exif[ExifTags.Base.Orientation] = 1
        for tag in _STORAGE.intersection(exif):
            del exif[tag]
        if strip_location:
            remove_position(exif)
        body = exif.tobytes().removeprefix(b"Exif\0\0") if exif else b""
        return ImageTags(profile, body, has_position(exif))
    return ImageTags(profile)


def keeps_profiles(source: Path, output: Path) -> bool:
    """Whether `output` gets the colour profiles of the stills that it is made of."""
    if output.is_dir() or not output.suffix:
        return True
    return (source.is_file() or is_numbered(output)) and output.suffix.lower() in {".png", ".webp", *JPEG}


def add_tags(data: bytes, suffix: str, tags: ImageTags) -> bytes | None:
    """The image file `data` with the tags in it; None where its format has no place for them."""
    if suffix == ".png":
        chunks = b""
        if tags.profile:
            chunks += _chunk(b"iCCP", b"icc\0\0" + zlib.compress(tags.profile))
        if tags.exif:
            chunks += _chunk(b"eXIf", tags.exif)
        return data[:33] + chunks + data[33:]  # after the signature and the header
    if suffix in JPEG:
        segments = b""
        if tags.exif and len(tags.exif) <= _SEGMENT:
            segments += _segment(0xE1, b"Exif\0\0" + tags.exif)
        pieces = [tags.profile[at : at + _SEGMENT] for at in range(0, len(tags.profile), _SEGMENT)]
        for number, piece in enumerate(pieces, 1):
            segments += _segment(0xE2, b"ICC_PROFILE\0" + bytes((number, len(pieces))) + piece)
        return data[:2] + segments + data[2:]
    if suffix == ".webp":
        return webp.add_metadata(data, tags.profile, tags.exif) if data else data
    return None


def _chunk(name: bytes, body: bytes) -> bytes:
    return len(body).to_bytes(4, "big") + name + body + zlib.crc32(name + body).to_bytes(4, "big")


def _segment(marker: int, body: bytes) -> bytes:
    return bytes((0xFF, marker)) + (len(body) + 2).to_bytes(2, "big") + body

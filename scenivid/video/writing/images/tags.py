"""Copying the ICC profile and EXIF data of photographs to PNG, JPEG and WebP."""

from __future__ import annotations

import contextlib
import zlib
from dataclasses import dataclass
from pathlib import Path

from PIL import ExifTags, Image

from scenivid.machine import atomic
from scenivid.video.formats import JPEG
from scenivid.video.headers import webp
from scenivid.video.patterns import is_numbered
from scenivid.video.reading.images.profiles import DECODE_ERRORS, quiet_open, read_profile
from scenivid.video.writing.privacy.guard import Guard, Privacy
from scenivid.video.writing.privacy.risks import exif_directories, exif_risks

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


def read_tags(path: Path, guard: Guard) -> ImageTags:
    """Read an image's metadata. Unreadable data and profiles that are not for RGB are left out."""
    profile = read_profile(path)
    with contextlib.suppress(*DECODE_ERRORS), quiet_open(path) as image:
        exif = image.getexif()
        if image.format in _AUTO_ROTATED and ExifTags.Base.Orientation in exif:
            exif[ExifTags.Base.Orientation] = 1
        for tag in _STORAGE_TAGS.intersection(exif):
            del exif[tag]
        _remove_private_tags(exif, guard)
        body = exif.tobytes().removeprefix(b"Exif\0\0") if exif else b""
        return ImageTags(profile, body)
    return ImageTags(profile)


def _remove_private_tags(exif: Image.Exif, guard: Guard) -> None:
    directories = exif_directories(exif)
    for tag, risk in exif_risks(exif).items():
        if guard.admits(f"EXIF {ExifTags.TAGS.get(tag, 'vendor data')}", risk):
            continue
        if tag == ExifTags.IFD.GPSInfo:  # Pillow would write the directory that it has read
            exif.get_ifd(tag).clear()
        for directory in directories:
            directory.pop(tag, None)


def erase_private_tags(path: Path, guard: Guard) -> None:
    """Remove what the guard doesn't admit from a file that `add_tags` has made, without encoding it again."""
    stripped = read_tags(path, guard).exif
    if stripped == read_tags(path, Guard(Privacy(strip_location=False, keep_cover=True))).exif:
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

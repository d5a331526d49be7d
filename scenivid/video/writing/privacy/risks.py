"""What a text, a tag, an attachment or an image's metadata may reveal. Only known kinds can be harmless."""

from __future__ import annotations

import codecs
import contextlib
import io
import re
from collections.abc import Mapping, Sequence
from enum import Flag, auto

from PIL import ExifTags, Image, JpegImagePlugin, PngImagePlugin

from scenivid.video.reading.images.profiles import DECODE_ERRORS
from scenivid.video.writing.privacy.positions import has_precise_decimals, reads_as_position


class Risk(Flag):
    """The reasons not to copy something."""

    NONE = 0
    POSITION = auto()
    """It reads as a position."""
    UNREADABLE = auto()
    """It can't be checked for a position."""
    IMAGE = auto()
    """It is an image, or may contain one."""
    OPAQUE = UNREADABLE | IMAGE


_CONTROL = re.compile(r"[\x00-\x08\x0b\x0e-\x19\x1c-\x1f]")
"""Characters that no text has. Form feeds, the escapes of ISO 2022 and the end mark of DOS are allowed."""
_LINK = re.compile(r"https?://\S{1,200}")
_CODE = re.compile(
    r"(?<![a-z\d])(?=[a-z]*+\d)[a-z\d]{20,}|\b(?=[\d ]{0,45}[a-f])(?:[\da-f]{2} ){15}[\da-f]{2}\b",
    re.IGNORECASE | re.ASCII,
)
"""Hexadecimal or Base64 data that is long enough for a position."""
_ENCODED_FILE = re.compile(r"(?=[A-Za-z+/]{0,59}[0-9])[A-Za-z0-9+/]{60}")
"""A line of such data."""
_IDENTIFIER = re.compile(r"[0-9a-f]{32}", re.IGNORECASE)
_LOCATION_NAME = re.compile(
    r"location|gps|gnss|latitude|longitude|coordinate|iso6709"
    r"|(?<![a-z])(?:geo(?!m)|(?:xyz|loci|lat|lon|lng|utm|mgrs)(?![a-z]))",
    re.IGNORECASE,
)
"""Names of tags: QuickTime's and Android's `location`, Matroska's RECORDING_LOCATION, ExifTool's GPS*."""
_DETAILED_NUMBER = re.compile(r"(?<!\d\d:\d)\d[.,]\d\d|(?<![.\d])\d{5}|\d ?°")
"""What may be half of a position, unlike the fraction of a second in a time."""

_FONT_SIGNATURES = (b"\0\1\0\0", b"OTTO", b"true\0", b"ttcf", b"wOFF", b"wOF2")
_FONTS_AND_TEXTS = (".ttf", ".otf", ".ttc", ".woff", ".woff2", ".txt", ".md", ".nfo", ".srt", ".vtt")
_FIT_SIGNATURE = b".FIT"
"""At offset 8 of the logs of sports watches and bicycle computers."""

_EXIF_DIRECTORIES = (ExifTags.IFD.Exif, ExifTags.IFD.Interop)
_EXIF_UTF16 = range(ExifTags.Base.XPTitle, ExifTags.Base.XPSubject + 1)
_EXIF_CODE_BYTES = 4
"""Binary values up to this length are versions and flags."""
_PLAIN_JPEG_SEGMENTS = (b"JFIF\0", b"ICC_PROFILE\0", b"Adobe", b"Exif\0")
_PNG_END = b"IEND\xaeB`\x82"


def decode_text(data: bytes) -> str:
    """Decode UTF-8, or UTF-16 with a byte order mark. Other encodings keep at least their digits."""
    is_utf16 = data.startswith((codecs.BOM_UTF16_BE, codecs.BOM_UTF16_LE))
    try:
        return data.decode("utf-16" if is_utf16 else "utf-8").rstrip("\0")
    except UnicodeDecodeError:
        return data.decode("cp1252", errors="replace").rstrip("\0")


def text_risk(text: str) -> Risk:
    """The risk of something that claims to be text."""
    words = _LINK.sub("", text)
    if _CONTROL.search(text) or _ENCODED_FILE.search(words):
        return Risk.OPAQUE
    if reads_as_position(text):
        return Risk.POSITION
    return Risk.UNREADABLE if _CODE.search(words) else Risk.NONE


def tag_risks(tags: Sequence[tuple[str, str]]) -> list[Risk]:
    """The risk of each name and value. A position may be divided among several tags."""
    texts = [decode_text(text.encode(errors="surrogateescape")) for _, text in tags]
    risks = [_tag_risk(name, text) for (name, _), text in zip(tags, texts, strict=True)]
    rest = [index for index, risk in enumerate(risks) if not risk and _DETAILED_NUMBER.search(texts[index])]
    if reads_as_position("\n".join(texts[index] for index in rest)):
        for index in rest:
            risks[index] = Risk.POSITION
    return risks


def _tag_risk(name: str, text: str) -> Risk:
    # QuickTime's names of handlers begin with their length.
    text = text[1:] if name.lower() == "handler_name" and _CONTROL.match(text) else text
    risk = Risk.NONE if _IDENTIFIER.fullmatch(text) else text_risk(text)
    return risk | Risk.POSITION if _LOCATION_NAME.search(name) or reads_as_position(name) else risk


def attachment_risk(tags: Mapping[str, str], data: bytes) -> Risk:
    """The risk of an attached file. Fonts and plain text are understood, if name and content agree."""
    name = tags.get("filename", "")
    risk = Risk.POSITION if reads_as_position(name) else Risk.NONE
    if data.startswith(_FONT_SIGNATURES) and _is_font_name(name, tags.get("mimetype", "")):
        strings = data.replace(b"\0", b"").decode("latin-1")  # its names are UTF-16
        return Risk.POSITION if has_precise_decimals(strings) else risk
    if data[8:12] == _FIT_SIGNATURE:
        return Risk.POSITION
    if tags.get("mimetype", "").startswith(("image/", "video/")):
        return Risk.OPAQUE
    risk |= text_risk(decode_text(data))
    return risk if name.lower().endswith(_FONTS_AND_TEXTS) else risk | Risk.UNREADABLE


def _is_font_name(name: str, mimetype: str) -> bool:
    return name.lower().endswith(_FONTS_AND_TEXTS) or "font" in mimetype or "opentype" in mimetype


def exif_directories(exif: Image.Exif) -> list[Image.Exif | dict[int, object]]:
    """The directories of EXIF data that Pillow writes, except that of GPS."""
    directories: list[Image.Exif | dict[int, object]] = [exif]
    for pointer in _EXIF_DIRECTORIES:
        if pointer in directories[-1]:
            directories.append(exif.get_ifd(pointer))
    return directories


def exif_risks(exif: Image.Exif) -> dict[int, Risk]:
    """The risk of each tag that has one. Only standard tags with numbers or text are understood."""
    risks, texts = {}, {}
    for directory in exif_directories(exif):
        for tag, value in directory.items():
            if tag == ExifTags.IFD.GPSInfo:  # cameras without a fix write it with a version only
                is_empty = exif.get_ifd(tag).keys() <= {ExifTags.GPS.GPSVersionID}
                risks[tag] = Risk.NONE if is_empty else Risk.POSITION
            elif (text := _exif_text(tag, value)) is not None:
                texts[tag] = text
            elif isinstance(value, bytes) and len(value) > _EXIF_CODE_BYTES:
                risks[tag] = Risk.OPAQUE  # a maker note, for example, often has a preview
            elif tag not in ExifTags.TAGS:
                risks[tag] = Risk.OPAQUE if isinstance(value, tuple) else Risk.UNREADABLE
    risks |= zip(texts, tag_risks([("", text) for text in texts.values()]), strict=True)
    return {tag: risk for tag, risk in risks.items() if risk}


def _exif_text(tag: int, value: object) -> str | None:
    if isinstance(value, str):  # Pillow decodes it as Latin-1
        return decode_text(value.encode("latin-1", errors="replace"))
    if tag in _EXIF_UTF16 and isinstance(value, bytes | tuple):
        return bytes(value).decode("utf-16-le", errors="replace")
    if tag == ExifTags.Base.UserComment and isinstance(value, bytes):
        # The name of the encoding comes first. Without its zeros, UTF-16 has ASCII digits in either order.
        return decode_text(value.replace(b"\0", b"").removeprefix(b"ASCII").removeprefix(b"UNICODE"))
    return None


def image_risk(data: bytes) -> Risk:
    """The risk of the metadata of an image file, apart from its pixels. JPEG and PNG are understood."""
    with contextlib.suppress(*DECODE_ERRORS), Image.open(io.BytesIO(data)) as image:
        risk = Risk.NONE
        for found in exif_risks(image.getexif()).values():
            risk |= found
        if isinstance(image, JpegImagePlugin.JpegImageFile):
            texts = [
                decode_text(body) for _, body in image.applist if not body.startswith(_PLAIN_JPEG_SEGMENTS)
            ]
            is_whole = data.rstrip(b"\0").endswith(b"\xff\xd9") and data.count(b"\xff\xd8\xff") == 1
        elif isinstance(image, PngImagePlugin.PngImageFile):
            texts = [f"{name}: {text}" for name, text in image.text.items()]
            is_whole = data.endswith(_PNG_END) and not image.private_chunks
        else:
            return risk | Risk.UNREADABLE
        return risk | text_risk("\n".join(texts)) | (Risk.NONE if is_whole else Risk.UNREADABLE)
    return Risk.UNREADABLE

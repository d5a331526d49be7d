"""Finds the recording location in a source's metadata, so that a result can report it or leave it out."""

from __future__ import annotations

import contextlib
import io
import logging
import re
from collections.abc import Container, Iterable, Mapping
from itertools import islice
from pathlib import Path

from av.error import FFmpegError
from av.stream import Stream
from PIL import ExifTags, Image

from scenivid.video.container import open_container, packets_of
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.reading.images.profiles import DECODE_ERRORS
from scenivid.video.writing.tracks.sample_entries import GOPRO_METADATA, read_sample_entries

LOCATION_NOTE = "the result keeps the GPS location of its source: pass --strip-location before you share it"
TIMED_METADATA_NOTE = (
    "the result keeps a timed metadata track, which may hold GPS positions: "
    "pass --strip-location before you share it"
)
_PRIVACY_NOTES = (LOCATION_NOTE, TIMED_METADATA_NOTE)

_NAME = re.compile(
    r"location|gps|latitude|longitude|iso6709|(?<![a-z])(?:xyz|loci|geo(?![m]))", re.IGNORECASE
)
"""Names of tags: QuickTime's and Android's `location`, Matroska's RECORDING_LOCATION, ExifTool's GPS*."""
_POSITION = re.compile(
    r"[+-]\d{2,6}\.\d+[+-]\d{3,7}\.\d+"  # ISO 6709
    r"|\bGPS\s*[(:]\s*[NSEW+-]?\d|GPS(?:Latitude|Coordinates)|\blat(?:itude)?\W{1,4}\d+\.\d"  # drones, XMP
    r"|G[PN](?:RMC|GGA),"  # NMEA sentences of dashcams
    r"|\b[NS]:? ?\d+\.\d{3,}\W+[EW]:? ?\d+\.\d{3}|\d\.\d{3,}\W{0,2}[NS]\W+\d+\.\d{3,}\W{0,2}[EW]\b",
    re.IGNORECASE,
)
_TRACK_FILES = (".gpx", ".kml", ".kmz", ".nmea", ".fit", ".tcx", ".geojson", ".xmp")
_PACKETS_SEARCHED = 50
"""Subtitles that are searched for a position; telemetry has the field in every one."""
_VENDOR_BLOCKS = (ExifTags.Base.MakerNote, ExifTags.Base.IPTCNAA)
"""EXIF blocks in vendors' own formats, where some cameras store coordinates or a town's name."""
_log = logging.getLogger(__name__)


def put_location_first(notes: Iterable[str]) -> list[str]:
    """Move the notes on a kept location to the front, since the user may have to act on them."""
    return sorted(notes, key=lambda note: note not in _PRIVACY_NOTES)


def log_kept_location(output: Path, notes: Container[str]) -> None:
    """Warn if `notes` mention a kept location, for callers in Python, who may never read them."""
    for note in _PRIVACY_NOTES:
        if note in notes:
            _log.warning("%s: %s", output, note.replace("--strip-location", "strip_location=True"))


def without_location(metadata: Mapping[str, str]) -> dict[str, str]:
    """The tags of a file or a track, except those that say where it was recorded."""
    return {
        name: text for name, text in metadata.items() if not (_NAME.search(name) or _POSITION.search(text))
    }


def has_location(metadata: Mapping[str, str]) -> bool:
    """Whether one of these tags says where the file was recorded."""
    return len(without_location(metadata)) < len(metadata)


def reveals_location(path: Path) -> bool:
    """Whether a finished video, image or folder of images says where it was recorded."""
    if path.is_dir():
        return any(is_geotagged(file.read_bytes()) for file in path.iterdir() if file.is_file())
    if path.suffix.lower() in STILL_SUFFIXES:
        return is_geotagged(path.read_bytes())
    with open_container(path, skip_decode=True) as file:
        if has_location(file.metadata):
            return True
        if any(entry.format == GOPRO_METADATA for entry in read_sample_entries(path).values()):
            return True
        return any(has_location(stream.metadata) or is_gps_log(path, stream) for stream in file.streams)


def is_gps_log(path: Path, stream: Stream) -> bool:
    """Whether a subtitle track or an attachment of the file at `path` lists positions."""
    if stream.type == "attachment":
        return stream.metadata.get("filename", "").lower().endswith(_TRACK_FILES)
    if stream.type != "subtitle":
        return False
    with open_container(path, skip_decode=True) as source, contextlib.suppress(FFmpegError, OSError):
        packets = islice(packets_of(source, [source.streams[stream.index]]), _PACKETS_SEARCHED)
        return any(_POSITION.search(bytes(packet).decode(errors="replace")) for packet in packets)
    return False


def is_geotagged(data: bytes) -> bool:
    """Whether the bytes of an image file hold a position, as EXIF or XMP."""
    with contextlib.suppress(*DECODE_ERRORS), Image.open(io.BytesIO(data)) as image:
        return b"GPSLatitude" in data or has_position(image.getexif())
    return False


def has_position(exif: Image.Exif) -> bool:
    """Whether EXIF data hold coordinates; cameras without a GPS fix write the block with a version only."""
    gps = exif.get_ifd(ExifTags.IFD.GPSInfo)
    return ExifTags.GPS.GPSLatitude in gps or ExifTags.GPS.GPSDestLatitude in gps


def remove_position(exif: Image.Exif) -> None:
    """Delete everything from EXIF data that may say where the photograph was taken."""
    if ExifTags.IFD.GPSInfo in exif:
        exif.get_ifd(ExifTags.IFD.GPSInfo).clear()
        del exif[ExifTags.IFD.GPSInfo]
    for block in (exif, exif.get_ifd(ExifTags.IFD.Exif)) if ExifTags.IFD.Exif in exif else (exif,):
        for tag, value in list(block.items()):
            text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
            if tag in _VENDOR_BLOCKS or _POSITION.search(text):
                del block[tag]

"""Reporting that a finished result says where it was recorded."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Container, Iterable
from pathlib import Path

from av.stream import AttachmentStream

from scenivid.video.container import open_container
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.reading.images.profiles import DECODE_ERRORS, quiet_open
from scenivid.video.writing.privacy.guard import LOCATION_NOTE, UNREADABLE_NOTE
from scenivid.video.writing.privacy.risks import Risk, attachment_risk, exif_risks, tag_risks
from scenivid.video.writing.privacy.subtitles import read_subtitle_risks
from scenivid.video.writing.tracks.sample_entries import GOPRO_METADATA, read_sample_entries

_PRIVACY_NOTES = (LOCATION_NOTE, UNREADABLE_NOTE)
_log = logging.getLogger(__name__)


def put_location_first(notes: Iterable[str]) -> list[str]:
    """Move the notes on a kept location to the front, since the user may have to act on them."""
    return sorted(notes, key=lambda note: note not in _PRIVACY_NOTES)


def log_kept_location(output: Path, notes: Container[str]) -> None:
    """Warn if `notes` mention a kept location, for callers in Python, who may never read them."""
    for note in _PRIVACY_NOTES:
        if note in notes:
            _log.warning("%s: %s", output, note.replace("--strip-location", "strip_location=True"))


def reveals_location(path: Path) -> bool:
    """Whether a finished video, image or folder of images says where it was recorded."""
    if path.is_dir():
        return any(_is_geotagged(file) for file in path.iterdir() if file.is_file())
    if path.suffix.lower() in STILL_SUFFIXES:
        return _is_geotagged(path)
    if any(entry.format == GOPRO_METADATA for entry in read_sample_entries(path).values()):
        return True
    risks = list(read_subtitle_risks(path).values())
    with open_container(path, skip_decode=True) as file:
        chapters = [tag for chapter in file.chapters() for tag in chapter["metadata"].items()]
        risks += tag_risks(list(file.metadata.items())) + tag_risks(chapters)
        for stream in file.streams:
            risks += tag_risks(list(stream.metadata.items()))
            if isinstance(stream, AttachmentStream):
                risks.append(attachment_risk(stream.metadata, stream.data))
    return any(Risk.POSITION in risk for risk in risks)


def _is_geotagged(path: Path) -> bool:
    with contextlib.suppress(*DECODE_ERRORS), quiet_open(path) as image:
        return any(Risk.POSITION in risk for risk in exif_risks(image.getexif()).values())
    return False

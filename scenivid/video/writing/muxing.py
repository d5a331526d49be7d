"""Muxing encoded video packets with the other tracks, and verifying the finished file.

The file is patched where FFmpeg's muxer falls short:
- It writes cover art only to MP4. For MOV we add it where iTunes puts it and FFmpeg finds it, in
  moov/udta/meta/ilst/covr (QuickTime File Format Specification, "Movie Atoms" and "User Data Atoms").
- For Matroska, it takes the pixel aspect ratio from a stream field that PyAV doesn't expose. So the track's
  name is padded with spaces, which two display size elements replace afterwards (RFC 8794 and RFC 9559).
"""

from __future__ import annotations

import contextlib
import io
import math
import re
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.error import FFmpegError
from av.packet import Packet

from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.video.container import TEXT_ERRORS, skip_decode_options
from scenivid.video.formats import MATROSKA, MAX_TIMESCALE, ContainerFormat
from scenivid.video.headers.animation import set_last_apng_delay
from scenivid.video.headers.boxes import child_boxes, find_moov
from scenivid.video.headers.ebml import element, read_element_header
from scenivid.video.info import VideoInfo
from scenivid.video.writing.images.image_writer import pixel_aspect_notes
from scenivid.video.writing.interface import Publish
from scenivid.video.writing.tracks.copied import TrimRange
from scenivid.video.writing.tracks.tracks import SourceTracks
from scenivid.video.writing.video_track.segments import AddVideoStream

_MOV_TAGS = {"title", "artist", "album", "date", "comment", "genre", "copyright", "location", "creation_time"}
_MAX_PLAYS = 2**16 - 1
"""The limit of FFmpeg's GIF and APNG muxers."""

_PNG = b"\x89PNG"

# Well-known types of metadata values (QuickTime File Format Specification).
_JPEG_KIND = 13
_PNG_KIND = 14

_VEXU = re.compile(rb"vexu(?=\0\0\0.(?:proj|eyes))", re.DOTALL)

# IDs of Matroska elements (RFC 9559).
_SEGMENT = 0x18538067
_CLUSTER = 0x1F43B675
_TRACKS = 0x1654AE6B
_TRACK_ENTRY = 0xAE
_VIDEO = 0xE0
_PIXEL_WIDTH = 0xB0
_PIXEL_HEIGHT = 0xBA
_DISPLAY_WIDTH = 0x54B0
_DISPLAY_HEIGHT = 0x54BA
_DISPLAY_UNIT = 0x54B2
_NAME = 0x536E
_VOID = 0xEC
_CRC = 0xBF

_NAME_PADDING = " " * 12
"""Appended to the video track's name, to make room for the display size."""
_HEADER_BYTES = 1 << 20
"""Bytes at the beginning of a Matroska file in which its tracks are described."""


class Muxer:
    """Writes one output file under a temporary name."""

    def __init__(
        self,
        target: Path,
        info: VideoInfo,
        container: ContainerFormat,
        unit: Fraction,
        tracks: SourceTracks,
        window: TrimRange,
        add_video: AddVideoStream,
        folder: Path,
    ) -> None:
        """Write the header.

        Args:
            unit: the time base of the video packets, in seconds.
            tracks: the source's other tracks.
            window: the part of the source that is written, as far as it is known before the first frame.
            folder: for the temporary file; it must be on the same file system as `target`.

        Raises:
            OutputError: the file can't be created, or the muxer or the encoder fails.
        """
        self._target, self._info, self._container, self._tracks = target, info, container, tracks
        self.notes: list[str] = []
        self._unit = unit
        self._last_duration: int | None = None
        """Duration of the last packet, in ticks; None before the first."""
        self._part = atomic.create_temp_file(folder / target.name)
        self._spatial = container.muxer == "mp4" and bool(info.side_data.sphere or info.side_data.stereo)
        options = self._options()
        try:
            with atomic.output_errors(target):
                name = atomic.ffmpeg_url(self._part)
                self._output = av.open(
                    name, "w", format=container.muxer, container_options=options, **TEXT_ERRORS
                )
                self.video_stream = tracks.add_streams(self._output, add_video, window)
                if container.muxer in MATROSKA and info.sample_aspect != 1:
                    metadata = self.video_stream.metadata
                    metadata["title"] = metadata.get("title", "") + _NAME_PADDING
                self._output.start_encoding()
        except BaseException:
            atomic.discard(self._part)
            raise

    def mux(self, packets: Iterable[Packet[Any]]) -> None:
        """Write encoded packets to the output file.

        Raises:
            OutputError: the disk is full, or the container refuses.
        """
        with atomic.output_errors(self._target):
            for packet in packets:
                self._last_duration = packet.duration or 0
                self._output.mux(packet)

    def finish(self, frames: int, publish: Publish) -> None:
        """Close the file, verify its frame count, and hand it to `publish`.

        Raises:
            OutputError: writing fails, or the file has the wrong number of frames.
        """
        with atomic.output_errors(self._target):
            self._output.close()
            if self._container.muxer == "apng":
                set_last_apng_delay(self._part, round((self._last_duration or 0) * self._unit * 1000))
            if self._spatial:
                remove_vexu_box(self._part)
            self._store_pixel_aspect()
            cover = self._tracks.cover
            if cover is not None and not add_cover(self._part, cover):
                self.notes.append(f"1 cover image omitted: can't be stored in {self._container.suffix}")
        with (
            atomic.output_errors(self._target),
            av.open(
                atomic.ffmpeg_url(self._part), options=skip_decode_options(self._part), **TEXT_ERRORS
            ) as finished,
        ):
            displayed = count_displayed_frames(finished)
        if displayed != frames:
            raise OutputError(
                f"{self._target} was not written: it would show {displayed} of {frames} frames "
                f"({self._container.suffix} can't store their timestamps; try .mkv)"
            )
        publish(self._part)

    def abandon(self) -> None:
        """Remove the file, unless it is finished."""
        if self._last_duration is not None:
            atomic.discard(self._part)  # closing then has no file to rewrite for +faststart; Windows refuses
        with contextlib.suppress(OSError, FFmpegError):
            self._output.close()
        atomic.discard(self._part)

    def _options(self) -> dict[str, str]:
        """Muxer options that preserve timestamps and metadata."""
        muxer, plays = self._container.muxer, min(self._info.plays, _MAX_PLAYS)
        if muxer in MATROSKA:
            # Otherwise a track that begins before zero (AAC priming) would push all others later.
            # Without bitexact, the file contains a random ID and the output is not reproducible.
            return {"avoid_negative_ts": "disabled", "fflags": "+bitexact"}
        if muxer == "apng":
            return {"plays": str(plays)}
        if muxer == "gif":
            return {"loop": str({0: 0, 1: -1}.get(plays, plays - 1))}  # repeats: 0 is for ever, -1 never
        # The mov family stores an offset as an empty edit, in units of the movie (1 ms by default).
        units = self._unit.denominator
        for other in self._tracks.offset_units:
            common = math.lcm(units, other)
            units = common if common <= MAX_TIMESCALE else units
        # The index comes first, so that a player needn't wait for it, unless it must grow to take a cover.
        flags = "+faststart" if self._tracks.cover is None else ""
        # Most players read only the standard metadata atoms, but those can't store other tags.
        flags += "" if _MOV_TAGS.issuperset(map(str.lower, self._tracks.metadata)) else "+use_metadata_tags"
        options = {
            "video_track_timescale": str(self._unit.denominator),
            "movie_timescale": str(units * max(1, math.ceil(1000 / units))),
        }
        if self._spatial:  # FFmpeg writes 360° and 3D to MP4 only in this mode
            options["strict"] = "unofficial"
        return options | ({"movflags": flags} if flags else {})

    def _store_pixel_aspect(self) -> None:
        aspect = self._info.sample_aspect
        if aspect == 1 or self._container.exact_end:  # the mov muxer takes it from the encoder
            return
        if self._container.muxer not in MATROSKA or not set_pixel_aspect(self._part, aspect):
            self.notes += pixel_aspect_notes(self._info, self._container.suffix)


def count_displayed_frames(container: av.container.InputContainer) -> int:
    """Count the video packets that have data and a timestamp and that no edit list discards."""
    stream = container.streams.video[0]
    index = stream.index_entries
    if "mov" in container.format.name and len(index):  # complete, and read without the data
        return sum(not entry.is_discard for entry in index)
    return sum(
        packet.size > 0 and packet.pts is not None and not packet.is_discard
        for packet in container.demux(stream)
    )


def add_cover(path: Path, image: bytes) -> bool:
    """Add a JPEG or PNG cover to a finished file whose index comes last.

    Returns:
        False if the index is not last; the file is then unchanged.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        pos, size = find_moov(file)
        if not size or pos + size != path.stat().st_size:
            return False
        file.seek(pos)
        moov = file.read(size)
        file.seek(pos)
        file.write(_with_cover(moov, image))
        return True


def remove_vexu_box(path: Path) -> None:
    """Disable the extra 3D box that FFmpeg writes for Apple's players: it omits the frame packing.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        pos, size = find_moov(file)
        file.seek(pos)
        if match := _VEXU.search(file.read(size)):
            file.seek(pos + match.start())
            file.write(b"free")


def _with_cover(moov: bytes, image: bytes) -> bytes:
    kind = _PNG_KIND if image.startswith(_PNG) else _JPEG_KIND
    data = _atom(b"data", kind.to_bytes(4, "big") + bytes(4) + image)
    handler = _atom(b"hdlr", bytes(8) + b"mdirappl" + bytes(9))
    meta = _atom(b"meta", bytes(4) + handler + _atom(b"ilst", _atom(b"covr", data)))
    boxes = list(child_boxes(moov[8:]))
    kept = b"".join(_atom(box.name, box.body) for box in boxes if box.name != b"udta")
    user_data = b"".join(box.body for box in boxes if box.name == b"udta")
    return _atom(b"moov", kept + _atom(b"udta", user_data + meta))


def _atom(name: bytes, body: bytes) -> bytes:
    return (8 + len(body)).to_bytes(4, "big") + name + body


@dataclass(frozen=True)
class _Element:
    id: int
    start: int
    body: int
    end: int


def set_pixel_aspect(path: Path, aspect: Fraction) -> bool:
    """Set the pixel aspect ratio of the first video track of a finished Matroska file.

    Returns:
        False if the header has too little padding; the file is then unchanged.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        data = file.read(_HEADER_BYTES)
        segment = _child(data, _Element(0, 0, 0, len(data)), _SEGMENT)
        tracks = _child(data, segment, _TRACKS) if segment else None
        if tracks is None or tracks.end > len(data):
            return False
        parts, done = [], False
        for part in _elements(data, tracks.body, tracks.end):
            if part.id == _CRC:
                continue
            video = _child(data, part, _VIDEO) if part.id == _TRACK_ENTRY and not done else None
            entry = None if video is None else _with_display_size(data, part, video, aspect)
            done = done or entry is not None
            parts.append(data[part.start : part.end] if entry is None else entry)
        if not done:
            return False
        body = b"".join(parts)
        if len(body) < tracks.end - tracks.body:  # there was a checksum
            body = element(_CRC, zlib.crc32(body).to_bytes(4, "little")) + body
        assert len(body) == tracks.end - tracks.body
        file.seek(tracks.body)
        file.write(body)
    return True


def _with_display_size(data: bytes, entry: _Element, video: _Element, aspect: Fraction) -> bytes | None:
    """Rewrite a track entry with a display size, at the same length; None if that is impossible."""
    sizes = {part.id: part for part in _elements(data, video.body, video.end)}
    width, height = (
        int.from_bytes(data[sizes[key].body : sizes[key].end], "big") for key in (_PIXEL_WIDTH, _PIXEL_HEIGHT)
    )
    display_aspect = Fraction(width, height) * aspect
    # Integers in exactly this ratio, so nothing is rounded.
    multiple = math.ceil(Fraction(height, display_aspect.denominator))
    display = element(_DISPLAY_WIDTH, display_aspect.numerator * multiple)
    display += element(_DISPLAY_HEIGHT, display_aspect.denominator * multiple)
    kept = b"".join(
        data[part.start : part.end]
        for part in sizes.values()
        if part.id not in {_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT, _VOID}
    )
    parts = []
    for part in _elements(data, entry.body, entry.end):
        if part.id == _VIDEO:
            parts.append(element(_VIDEO, kept + display))
        elif part.id == _NAME:
            name = data[part.body : part.end].rstrip()
            parts.append(element(_NAME, name) if name else b"")
        elif part.id != _VOID:
            parts.append(data[part.start : part.end])
    body = b"".join(parts)
    total = entry.end - entry.start
    for length in range(8, 0, -1):
        spare = total - 1 - length - len(body)
        if len(body) + spare >= (1 << 7 * length) - 1 or not (spare == 0 or 2 <= spare < 128):
            continue
        padding = element(_VOID, bytes(spare - 2)) if spare else b""
        return element(_TRACK_ENTRY, body + padding, length)
    return None


def _elements(data: bytes, begin: int, end: int) -> Iterator[_Element]:
    file, pos = io.BytesIO(data), begin
    while pos < end:
        file.seek(pos)
        head = read_element_header(file)
        if head is None:
            return
        element_id, size = head
        after = end if size is None else file.tell() + size
        yield _Element(element_id, pos, file.tell(), after)
        if element_id == _CLUSTER:
            return
        pos = after


def _child(data: bytes, parent: _Element, element_id: int) -> _Element | None:
    children = _elements(data, parent.body, min(parent.end, len(data)))
    return next((part for part in children if part.id == element_id), None)

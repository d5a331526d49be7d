"""Muxing encoded video packets with the other tracks, and verifying the finished file.

The index of a QuickTime or MP4 file is patched where FFmpeg's muxer falls short.
FFmpeg writes cover art only to MP4. For MOV we add it where iTunes puts it and FFmpeg finds it, in
moov/udta/meta/ilst/covr. Format: QuickTime File Format Specification, "Movie Atoms" and "User Data Atoms".
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.error import FFmpegError
from av.packet import Packet

from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.video.container import TEXT_ERRORS, skip_decode_options
from scenivid.video.formats import MATROSKA, ContainerFormat, mux_options
from scenivid.video.headers.animation import set_last_apng_delay
from scenivid.video.info import VideoInfo
from scenivid.video.reading.integrity.mov import child_boxes, find_moov
from scenivid.video.writing.container.matroska import set_pixel_aspect
from scenivid.video.writing.tracks.copied import TrimRange
from scenivid.video.writing.tracks.tracks import SourceTracks
from scenivid.video.writing.video_track.track import AddVideoStream

_PNG = b"\x89PNG"
_JPEG_KIND, _PNG_KIND = 13, 14
"""Well-known types of metadata values (QuickTime File Format Specification)."""

_VEXU = re.compile(rb"vexu(?=\0\0\0.(?:proj|eyes))", re.DOTALL)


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
            tracks: the other tracks; `finish` and `abandon` close them.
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
        index_last = tracks.cover is not None  # the cover is added to the index, which must be able to grow
        self._spatial = spatial = container.muxer == "mp4" and bool(
            info.side_data.sphere or info.side_data.stereo
        )
        options = mux_options(
            container, unit, tracks.offset_units, tracks.metadata, not index_last, info.plays, spatial
        )
        try:
            with atomic.output_errors(target):
                name = atomic.ffmpeg_url(self._part)
                self._output = av.open(
                    name, "w", format=container.muxer, container_options=options, **TEXT_ERRORS
                )
                tracks.add_before(self._output)
                self.video_stream = add_video(self._output)
                tracks.add_after(self._output, window)
                self._output.start_encoding()
        except BaseException:
            atomic.discard(self._part)
            raise

    def begin(self, begin: Fraction | None) -> None:
        """Start reading the source's other tracks at `begin` seconds (None: the start); write any cover."""
        self.mux(self._tracks.begin(begin))

    def mux(self, packets: Iterable[Packet[Any]]) -> None:
        """Write encoded packets to the output file.

        Raises:
            OutputError: the disk is full, or the container refuses.
        """
        with atomic.output_errors(self._target):
            for packet in packets:
                self._last_duration = packet.duration or 0
                self._output.mux(packet)

    def copy(self, until: Fraction | None, window: TrimRange) -> None:
        """Write the other tracks' packets up to `until` seconds of the source, or all of them for None."""
        self.mux(self._tracks.packets(until, window))

    def finish(self, frames: int, overwrite: bool) -> None:
        """Close the file, verify its frame count, and rename it to the target.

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
        self.notes += self._tracks.notes
        self._tracks.close()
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
        atomic.publish(self._part, self._target, overwrite)

    def abandon(self) -> None:
        """Remove the unfinished file."""
        if self._last_duration is not None:
            atomic.discard(self._part)  # closing then has no file to rewrite for +faststart; Windows refuses
        with contextlib.suppress(OSError, FFmpegError):
            self._output.close()
        atomic.discard(self._part)
        self._tracks.close()

    def _store_pixel_aspect(self) -> None:
        aspect = self._info.sample_aspect
        if aspect == 1 or self._container.exact_end:  # the mov muxer takes it from the encoder
            return
        if self._container.muxer not in MATROSKA or not set_pixel_aspect(self._part, aspect):
            self.notes.append(
                f"the pixel aspect ratio {aspect.numerator}:{aspect.denominator} can't be stored in "
                f"{self._container.suffix}"
            )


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

"""Frames as a plain stream, for pipes: Y4M (which may also be a file), or pictures one after the other."""

from __future__ import annotations

import sys
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import IO

import numpy as np
from av.video.format import VideoFormat

from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic
from scenivid.pixels import Clip, StoredClip
from scenivid.video.colour_tags import component_bits, output_tags
from scenivid.video.info import VideoInfo
from scenivid.video.rgb import plane_view
from scenivid.video.writing.encoding.encoders import Encoding
from scenivid.video.writing.encoding.frames import FrameConverter, stored_frames, stored_layout
from scenivid.video.writing.images.image_writer import encode_image, frames_only_notes, pixel_aspect_notes
from scenivid.video.writing.interface import VideoWriter

STREAMS = ("y4m", "png", "ppm", "jpeg")
"""What can be written to a pipe."""
_DEEP = {"png", "ppm"}
_Y4M = {"420": "420mpeg2", "422": "422", "444": "444"}
_LIMIT = Fraction(1, 2)
"""Share of a frame's duration by which frames may be off their rate before the user is told."""


Bytes = bytes | memoryview


class FileSink:
    """A file, which gets its name when it is complete."""

    def __init__(self, target: Path, overwrite: bool) -> None:
        """Raises OutputError where it can't be made."""
        self.name = str(target)
        self._target, self._overwrite = target, overwrite
        self._part = atomic.create_temp_file(target)
        with atomic.output_errors(target):
            self._file = self._part.open("wb")

    def write(self, data: Bytes) -> None:
        """Append; see `Sink.write`."""
        with atomic.output_errors(self._target):
            self._file.write(data)

    def flush(self) -> None:
        """A file is complete at its end."""

    def finish(self) -> None:
        """Give the file its name."""
        with atomic.output_errors(self._target):
            self._file.close()
        atomic.publish(self._part, self._target, self._overwrite)

    def abandon(self) -> None:
        """Remove the file, unless it is finished."""
        with suppress(OSError):  # a full disk, of which `write` has told
            self._file.close()
        atomic.discard(self._part)


class StandardOutput:
    """The standard output; what was written is gone."""

    name = "the standard output"

    def __init__(self) -> None:
        """Raises ConfigError where it is a terminal, or where there is none."""
        if sys.stdout is None or sys.__stdout__ is None:
            raise ConfigError("standard output is not available: name a file")
        if sys.stdout.isatty():
            raise ConfigError("the standard output is a terminal: pipe it into a program, or name a file")
        self._file: IO[bytes] = sys.stdout.buffer

    def write(self, data: Bytes) -> None:
        """Append; see `Sink.write`."""
        self._guarded(data)

    def flush(self) -> None:
        """Hand over what was written, so that whoever reads can show it."""
        self._guarded(None)

    def finish(self) -> None:
        """Hand over the rest."""
        self._guarded(None)

    def abandon(self) -> None:
        """Do nothing: what was written can't be taken back."""

    def _guarded(self, data: Bytes | None) -> None:
        try:
            if data is not None:
                self._file.write(data)
            else:
                self._file.flush()
        except BrokenPipeError:
            raise
        except OSError as exc:
            raise OutputError(f"{self.name} can't be written: {exc.strerror or exc}") from exc


Sink = FileSink | StandardOutput


class _Streamed(VideoWriter):
    """What writers of streams share."""

    def __init__(self, sink: Sink, info: VideoInfo, why: str) -> None:
        self._sink, self._info = sink, info
        self.notes = frames_only_notes(info, why)
        self._count, self._uneven = 0, False
        self._first = info.start

    def _see(self, clip: Clip | StoredClip) -> None:
        """Notice frames that don't come at the rate that the stream gives them."""
        for pts in clip.pts:
            if self._count == 0:
                self._first = pts
            off = pts - self._first - self._count / self._info.rate_hz
            self._uneven = self._uneven or abs(off) * self._info.rate_hz > _LIMIT
            self._count += 1

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is not None:
                return
            if not self._count:
                raise OutputError(f"{self._sink.name} can't be written: the source has no frames")
            self._sink.finish()
            if self._uneven:
                rate = f"{float(self._info.rate_hz):g}"
                self.notes.append(
                    f"the source has a variable frame rate: the stream is written at a constant {rate} "
                    "frames per second"
                )
        finally:
            self._sink.abandon()


class Y4mWriter(_Streamed):
    """YUV4MPEG2: uncompressed, in the source's own matrix, which has no place in it; see `VideoWriter`."""

    encoder = "y4m"

    def __init__(self, sink: Sink, info: VideoInfo, encoding: Encoding) -> None:
        """`encoding`: what is stored, 'y4m' of `encoding_for`."""
        super().__init__(sink, info, "Y4M stores only video")
        self.notes += encoding.notes
        tags = output_tags(replace(info.color, tagged=True), encoding.pix_fmt)
        self.depth = encoding.depth
        self.stored = stored_layout(encoding, tags)
        self._frames, self._tags = FrameConverter(encoding, tags), tags
        rate, aspect = info.rate_hz.limit_denominator(2**31 - 1), info.sample_aspect
        layout = VideoFormat(encoding.pix_fmt)
        depth = component_bits(layout)
        chroma = _Y4M[encoding.pix_fmt[3:6]] if depth == 8 else f"{encoding.pix_fmt[3:6]}p{depth}"
        full = "FULL" if tags.color_range == 2 else "LIMITED"
        sink.write(
            f"YUV4MPEG2 W{info.width} H{info.height} F{rate.numerator}:{rate.denominator} Ip"
            f" A{aspect.numerator}:{aspect.denominator} C{chroma} XCOLORRANGE={full}\n".encode()
        )

    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames; see `VideoWriter.write`."""
        if isinstance(clip, StoredClip):
            frames = stored_frames(clip, self._tags)
        else:
            frames = self._frames(clip.array, clip.opacity)
        self._see(clip)
        for frame in frames:
            self._sink.write(b"FRAME\n")
            for plane in frame.planes:
                samples = plane_view(plane, np.uint16 if component_bits(frame.format) > 8 else np.uint8)
                self._sink.write(np.ascontiguousarray(samples).data.cast("B"))
            self._sink.flush()


class ImageStreamWriter(_Streamed):
    """PNG, PPM or JPEG files one after the other, as `ffmpeg -f image2pipe` takes them; see `VideoWriter`."""

    def __init__(self, sink: Sink, info: VideoInfo, kind: str) -> None:
        """`kind`: 'png', 'ppm' or 'jpeg'."""
        super().__init__(sink, info, "an image stream stores only images")
        deep = info.bit_depth > 8 and not info.color.hdr and kind in _DEEP
        self.depth = np.uint16 if deep else np.uint8
        self.encoder = kind
        if info.bit_depth > 8 and not deep and not info.color.hdr:
            self.notes.append(f"{kind} stores 8 bits")
        self.notes += pixel_aspect_notes(info, f".{kind}")
        if info.alpha and kind != "png":
            self.notes.append(f"{kind} can't store transparency: the frames were composited over black")

    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames; see `VideoWriter.write`."""
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth:
            raise ValueError(f"expected RGB of {self.depth.__name__}")
        self._see(clip)
        opacity = [None] * len(clip) if clip.opacity is None else clip.opacity
        for pixels, alpha in zip(clip.array, opacity, strict=True):
            self._sink.write(encode_image(pixels, alpha, f".{self.encoder}", shape=self._info.sample_aspect))
            self._sink.flush()


def check_stream(kind: str | None) -> str:
    """The kind of stream, by default Y4M; raises ConfigError that lists those there are."""
    if kind is None:
        return STREAMS[0]
    if kind not in STREAMS:
        raise ConfigError(f"a stream must be one of {', '.join(STREAMS)}, got {kind!r}")
    return kind

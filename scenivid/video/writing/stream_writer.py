"""Writing frames as a byte stream, to a pipe or a file: Y4M, or concatenated images."""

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
from scenivid.machine.streams import normalize_stream
from scenivid.notes import Note
from scenivid.pixels import Clip, StoredClip
from scenivid.video.colour_tags import component_bits, output_tags
from scenivid.video.info import VideoInfo
from scenivid.video.rgb import plane_view
from scenivid.video.writing.encoding.encoders import Encoding
from scenivid.video.writing.encoding.frames import FrameConverter, stored_layout
from scenivid.video.writing.images.image_writer import encode_image, frames_only_notes, pixel_aspect_notes
from scenivid.video.writing.interface import Publish, VideoWriter

STREAMS = ("y4m", "png", "ppm", "jpeg")
"""The values of `--stream`."""
_SUPPORTS_16BIT = {"png", "ppm"}
_Y4M_CHROMA = {"420": "420mpeg2", "422": "422", "444": "444"}
_MAX_DRIFT_FRAMES = Fraction(1, 2)
"""The user gets a note if a frame is further than this from its time at a constant frame rate."""


Bytes = bytes | memoryview


class FileSink:
    """Writes a file under a temporary name, and renames it in `finish`."""

    def __init__(self, target: Path, publish: Publish) -> None:
        """Raises OutputError if the file can't be created."""
        self.name = str(target)
        self._target, self._publish = target, publish
        self._part = atomic.create_temp_file(target)
        with atomic.output_errors(target):
            self._file = self._part.open("wb")

    def write(self, *chunks: Bytes) -> None:
        with atomic.output_errors(self._target):
            self._file.writelines(chunks)

    def seek(self, offset: int) -> None:
        with atomic.output_errors(self._target):
            self._file.seek(offset)

    def finish(self) -> None:
        with atomic.output_errors(self._target):
            self._file.close()
        self._publish(self._part)

    def abandon(self) -> None:
        """Remove the file, unless it is finished."""
        with suppress(OSError):  # a full disk, which `write` has reported
            self._file.close()
        atomic.discard(self._part)


class StandardOutput:
    """Writes to the standard output; raises BrokenPipeError when its reader has gone."""

    name = "the standard output"

    def __init__(self) -> None:
        """Raises ConfigError where it is a terminal, or where there is none."""
        if sys.stdout is None or sys.__stdout__ is None:
            raise ConfigError("standard output is not available: name a file")
        normalize_stream(sys.stdout)
        if sys.stdout.isatty():
            raise ConfigError("the standard output is a terminal: pipe it into a program, or name a file")
        self._file: IO[bytes] = sys.stdout.buffer

    def finish(self) -> None:
        """Do nothing: each write is flushed."""

    def abandon(self) -> None:
        """Do nothing: what was written can't be taken back."""

    def write(self, *chunks: Bytes) -> None:
        try:
            self._file.writelines(chunks)
            self._file.flush()
        except BrokenPipeError:
            raise
        except OSError as exc:
            raise OutputError(f"{self.name} can't be written: {exc.strerror or exc}") from exc


Sink = FileSink | StandardOutput


class _StreamWriter(VideoWriter):
    """The base class of writers that send frames to a file or the standard output as a byte stream."""

    def __init__(self, sink: Sink, info: VideoInfo, reason: str) -> None:
        self._sink, self._info = sink, info
        self.notes = frames_only_notes(info, reason)
        self._count, self._variable_rate = 0, False
        self._first = info.start

    def _check_timing(self, clip: Clip | StoredClip) -> None:
        """Count the frames, and detect a variable frame rate, which a stream can't represent."""
        for pts in clip.pts:
            if self._count == 0:
                self._first = pts
            drift = pts - self._first - self._count / self._info.rate_hz
            self._variable_rate = self._variable_rate or abs(drift) * self._info.rate_hz > _MAX_DRIFT_FRAMES
            self._count += 1

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is not None:
                return
            if not self._count:
                raise OutputError(f"{self._sink.name} can't be written: the source has no frames")
            self._sink.finish()
            if self._variable_rate:
                rate = f"{float(self._info.rate_hz):g}"
                self.notes.append(
                    f"the source has a variable frame rate: the stream is written at a constant {rate} "
                    "frames per second"
                )
        finally:
            self._sink.abandon()


class Y4mWriter(_StreamWriter):
    """Writes uncompressed YUV4MPEG2. It uses the source's colour matrix, which the format can't record."""

    encoder = "y4m"

    def __init__(self, sink: Sink, info: VideoInfo, encoding: Encoding) -> None:
        super().__init__(sink, info, "Y4M stores only video")
        self.notes += encoding.notes
        tags = output_tags(replace(info.color, tagged=True), encoding.pix_fmt)
        self.depth = encoding.depth
        self.stored = stored_layout(encoding, tags)
        self._convert = FrameConverter(encoding, tags)
        rate, aspect = info.rate_hz.limit_denominator(2**31 - 1), info.sample_aspect
        pixel_format = VideoFormat(encoding.pix_fmt)
        depth = component_bits(pixel_format)
        chroma = _Y4M_CHROMA[encoding.pix_fmt[3:6]] if depth == 8 else f"{encoding.pix_fmt[3:6]}p{depth}"
        color_range = "FULL" if tags.color_range == 2 else "LIMITED"
        sink.write(
            f"YUV4MPEG2 W{info.width} H{info.height} F{rate.numerator}:{rate.denominator} Ip"
            f" A{aspect.numerator}:{aspect.denominator} C{chroma} XCOLORRANGE={color_range}\n".encode()
        )

    def write(self, clip: Clip | StoredClip) -> None:
        self._check_timing(clip)
        for frame in self._convert.clip_frames(clip):
            dtype = np.uint16 if component_bits(frame.format) > 8 else np.uint8
            planes = (np.ascontiguousarray(plane_view(plane, dtype)) for plane in frame.planes)
            self._sink.write(b"FRAME\n", *(plane.data.cast("B") for plane in planes))


class ImageStreamWriter(_StreamWriter):
    """Writes concatenated PNG, PPM or JPEG files, as `ffmpeg -f image2pipe` reads them."""

    def __init__(self, sink: Sink, info: VideoInfo, kind: str) -> None:
        super().__init__(sink, info, "an image stream stores only images")
        deep = info.bit_depth > 8 and not info.color.hdr and kind in _SUPPORTS_16BIT
        self.depth = np.uint16 if deep else np.uint8
        self.encoder = kind
        if info.bit_depth > 8 and not deep and not info.color.hdr:
            self.notes.append(f"{kind} stores 8 bits")
        self.notes += pixel_aspect_notes(info, f".{kind}")
        if info.alpha and kind != "png":
            self.notes.append(f"{kind} {Note.TRANSPARENCY_LOST}")

    def write(self, clip: Clip | StoredClip) -> None:
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth:
            raise ValueError(f"expected RGB of {self.depth.__name__}")
        self._check_timing(clip)
        opacity = [None] * len(clip) if clip.opacity is None else clip.opacity
        for pixels, alpha in zip(clip.array, opacity, strict=True):
            self._sink.write(encode_image(pixels, alpha, f".{self.encoder}", aspect=self._info.sample_aspect))

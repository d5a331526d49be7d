"""Moving WebP pictures: each frame encoded by itself and written at once, so that memory stays bounded."""

from __future__ import annotations

import os
from fractions import Fraction
from pathlib import Path
from types import TracebackType

import numpy as np

from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic
from scenivid.pixels import Clip, StoredClip
from scenivid.video.headers import webp
from scenivid.video.info import VideoInfo
from scenivid.video.writing.images.image_writer import encode_image, frames_only_notes, pixel_aspect_notes
from scenivid.video.writing.interface import VideoWriter
from scenivid.video.writing.video_track.ticks import TickCounter

MILLISECOND = Fraction(1, 1000)
_CRF = 10.0
"""Default quality, as 100 minus the quality of libwebp."""
_LARGEST = 2**32 - 2
"""Bytes of a file, at most: its size is stored in 32 bits."""


class WebpWriter(VideoWriter):
    """Writes frames with their transparency and their times, in milliseconds; see `VideoWriter`."""

    def __init__(self, target: Path, info: VideoInfo, crf: float | None, overwrite: bool) -> None:
        """
        Args:
            target: the file.
            info: of the source.
            crf: 0 is lossless, 100 the smallest; None for 10.
            overwrite: replace what is there.

        Raises:
            OutputError: the picture is too large for WebP, or the place refuses.
        """
        if max(info.width, info.height) > webp.MAX_SIDE:
            raise OutputError(
                f"{target}: WebP allows at most {webp.MAX_SIDE} pixels per side, but the source is "
                f"{info.width}x{info.height}; use .apng"
            )
        if crf is not None and not 0 <= crf <= 100:
            raise ConfigError(f"--crf {crf:g} is outside 0..100, the range of webp")
        self.depth = np.uint8
        self.encoder = "webp"
        self.notes = frames_only_notes(info, ".webp stores only an animated image") + pixel_aspect_notes(
            info, ".webp"
        )
        if info.bit_depth > 8 and not info.color.hdr:
            self.notes.append(".webp stores 8 bits")
        self._target, self._info, self._overwrite = target, info, overwrite
        self._quality = 101 if crf == 0 else round(100 - (_CRF if crf is None else crf))  # 101 is lossless
        self._ticks = TickCounter(MILLISECOND, None, Fraction(0), info.rate_hz)
        self._held: tuple[bytes, int] | None = None
        self._part = atomic.create_temp_file(target)
        try:
            with atomic.output_errors(target):
                self._file = self._part.open("wb")
                self._file.write(webp.animation_header(info.width, info.height, info.alpha, info.plays))
        except BaseException:
            atomic.discard(self._part)
            raise

    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames; see `VideoWriter.write`."""
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth:
            raise ValueError("expected RGB of uint8")
        opacity = [None] * len(clip) if clip.opacity is None else clip.opacity
        lengths = clip.durations or (None,) * len(clip)
        for pixels, alpha, pts, length in zip(clip.array, opacity, clip.pts, lengths, strict=True):
            tick = self._ticks.add(pts, length)
            self._flush()
            self._held = encode_image(pixels, alpha, ".webp", self._quality), tick

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            if kind is None:
                self._finish()
        finally:
            self._file.close()
            atomic.discard(self._part)

    def _finish(self) -> None:
        self._flush()
        if not self._ticks.count:
            raise OutputError(f"{self._target} can't be written: the source has no frames")
        if not self._ticks.exact:
            self.notes.append(".webp has a time base of 1 ms: timestamps are rounded to it")
        with atomic.output_errors(self._target):
            length = self._file.seek(0, os.SEEK_END)
            self._file.seek(4)
            self._file.write(webp.size_field(length))
            self._file.close()
        atomic.publish(self._part, self._target, self._overwrite)

    def _flush(self) -> None:
        """Write the frame that is held back: its length is known once the next one has come."""
        if self._held is None:
            return
        still, tick = self._held
        self._held = None
        data = webp.animation_frame(still, self._info.width, self._info.height, self._ticks.take_length(tick))
        with atomic.output_errors(self._target):
            self._file.write(data)
            if self._file.tell() > _LARGEST:
                raise OutputError(f"{self._target}: a WebP file is limited to 4 GB; use .apng, or a video")

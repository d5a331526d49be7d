"""Writing animated images: the frame rate limit for GIF, APNG and WebP, and the WebP writer.

Browsers, and FFmpeg for GIF, show a frame of 10 ms or less for 100 ms, so a fast video would play in slow
motion.
"""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.errors import ConfigError, OutputError
from scenivid.notes import Note
from scenivid.pixels import Clip, StoredClip
from scenivid.video.headers import webp
from scenivid.video.info import VideoInfo
from scenivid.video.writing.images.image_writer import encode_image, frames_only_notes, pixel_aspect_notes
from scenivid.video.writing.interface import Publish, VideoWriter
from scenivid.video.writing.stream_writer import FileSink
from scenivid.video.writing.video_track.track import TickCounter

_TOO_SHORT = Fraction(1, 100)
"""Browsers don't honour frame durations of this many seconds or fewer."""
_JITTER = Fraction(9, 10)
"""This fraction of the minimum duration is accepted too, since phone videos have uneven timestamps."""


class AnimationWriter(VideoWriter):
    """Wraps a writer and drops frames that would be too short; the others are extended to fill the gaps."""

    def __init__(self, writer: VideoWriter, suffix: str, tick: Fraction, rate_hz: Fraction) -> None:
        """`tick` is the format's time base in seconds, and `rate_hz` is the source's frame rate."""
        self.encoder, self.notes, self.depth = writer.encoder, writer.notes, writer.depth
        self._writer, self._suffix, self._tick = writer, suffix, tick
        self._shortest = _TOO_SHORT + tick
        self._default_duration = 1 / rate_hz if rate_hz > 0 else self._shortest
        self._pending: list[Clip] = []
        """The last two frames that were chosen: the very last may turn out too short."""
        self._first = self._end = Fraction(0)
        self._received = self._written = 0

    def write(self, clip: Clip | StoredClip) -> None:
        if isinstance(clip, StoredClip):
            raise ValueError("expected RGB")
        for index, pts in enumerate(clip.pts):
            if not self._received:
                self._first = pts
            self._received += 1
            self._end = pts + ((clip.durations[index] if clip.durations else None) or self._default_duration)
            if not self._pending or self._is_long_enough(self._pending[-1].pts[0], pts):
                self._pending.append(clip.part(index, index + 1))
            if len(self._pending) > 2:
                self._write_oldest(self._pending[1].pts[0])

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        if kind is not None:
            self._writer.__exit__(kind, *details)
            return
        with self._writer:
            if len(self._pending) == 2 and not self._is_long_enough(self._pending[1].pts[0], self._end):
                self._pending.pop()
            if len(self._pending) == 2:
                self._write_oldest(self._pending[1].pts[0])
            if self._pending:
                self._write_oldest(self._end)
        if self._written < self._received:
            self.notes.append(
                f"{self._received - self._written} of {self._received} frames omitted to keep the speed: "
                f"browsers slow down {self._suffix} frames shorter than {self._shortest * 1000} ms"
            )

    def _stored_duration(self, begin: Fraction, end: Fraction) -> Fraction:
        """Return the seconds between two times after both are rounded to the output's time base."""
        ticks = round((end - self._first) / self._tick) - round((begin - self._first) / self._tick)
        return ticks * self._tick

    def _is_long_enough(self, begin: Fraction, end: Fraction) -> bool:
        return self._stored_duration(begin, end) >= self._shortest and end - begin >= _JITTER * self._shortest

    def _write_oldest(self, until: Fraction) -> None:
        frame = self._pending.pop(0)
        duration = max(self._stored_duration(frame.pts[0], until), self._shortest)
        self._writer.write(Clip(frame.array, frame.pts, (duration,), frame.opacity))
        self._written += 1


MILLISECOND = Fraction(1, 1000)
_DEFAULT_CRF = 10.0
"""Default quality, as 100 minus the quality of libwebp."""
_MAX_FILE_BYTES = 2**32 - 2
"""The file size is stored in 32 bits."""


class WebpWriter(VideoWriter):
    """Writes an animated WebP. Each frame is encoded and written by itself, so memory stays bounded.

    It is used inside an `AnimationWriter`, which gives every frame its final duration.
    """

    def __init__(self, target: Path, info: VideoInfo, crf: float | None, publish: Publish) -> None:
        """`crf` ranges from 0 (lossless) to 100 (smallest), and is 10 if None.

        Raises:
            OutputError: the frames are too large for WebP, or the file can't be created.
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
        self.notes = frames_only_notes(info, ".webp stores only an animated image")
        self.notes += pixel_aspect_notes(info, ".webp")
        if info.bit_depth > 8 and not info.color.hdr:
            self.notes.append(".webp stores 8 bits")
        self._target, self._info = target, info
        crf = _DEFAULT_CRF if crf is None else crf
        self._quality = 101 if crf == 0 else round(100 - crf)  # 101 is lossless
        self._ticks = TickCounter(MILLISECOND, None, Fraction(0), info.rate_hz)
        header = webp.animation_header(info.width, info.height, info.alpha, info.plays)
        self._file, self._file_bytes = FileSink(target, publish), len(header)
        self._file.write(header)

    def write(self, clip: Clip | StoredClip) -> None:
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth:
            raise ValueError("expected RGB of uint8")
        opacity = [None] * len(clip) if clip.opacity is None else clip.opacity
        durations = clip.durations or (None,) * len(clip)
        for pixels, alpha, pts, duration in zip(clip.array, opacity, clip.pts, durations, strict=True):
            milliseconds = self._ticks.take_length(self._ticks.add(pts, duration))
            still = encode_image(pixels, alpha, ".webp", self._quality)
            data = webp.animation_frame(still, self._info.width, self._info.height, milliseconds)
            self._file.write(data)
            self._file_bytes += len(data)
            if self._file_bytes > _MAX_FILE_BYTES:
                raise OutputError(f"{self._target}: a WebP file is limited to 4 GB; use .apng, or a video")

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is None:
                self._finish()
        finally:
            self._file.abandon()

    def _finish(self) -> None:
        if not self._ticks.count:
            raise OutputError(f"{self._target} can't be written: the source has no frames")
        if not self._ticks.exact:
            self.notes.append(f".webp {Note.TIMESTAMPS_ROUNDED} 1 ms: timestamps are rounded to it")
        self._file.seek(4)
        self._file.write(webp.size_field(self._file_bytes))
        self._file.finish()

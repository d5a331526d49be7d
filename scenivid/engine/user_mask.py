"""The layer of `--mask`: a user's matte, read from an image, an image sequence or a video."""

from __future__ import annotations

from contextlib import closing
from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.engine.painted_film.reading import Film, number_at
from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.scene import Scene
from scenivid.stages.plane_tools import resized
from scenivid.stages.planes import Plane
from scenivid.video.container import is_pipe
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_ASPECT = 0.02
"""Relative difference in aspect ratio up to which a mask is stretched to fit."""
_RATE = 0.002
"""Relative difference up to which two frame rates count as one, such as 29.97 and 30."""
_MARGIN = 0.02
"""Distance from black and from white that compression noise explains."""


class UserMask:
    """Keeps the source where the mask is black or transparent. The file is open only while frames pass."""

    def __init__(
        self, path: Path, size: tuple[int, int], source: VideoReader | None, rate_hz: Fraction
    ) -> None:
        """Check that the mask fits the source.

        Args:
            size: height and width of the frames.
            source: its reader; None for frames that come from no file.
            rate_hz: the frame rate of such frames.

        Raises:
            InputError: the mask can't be read, or its shape or length doesn't fit.
        """
        if is_pipe(path):
            raise InputError("--mask can't be a pipe; save the mask to a file")
        self._path, self._source = path, source
        self._rate_hz = rate_hz if source is None else source.info.rate_hz
        self._film: Film | None = None
        self._last: tuple[int, Plane] | None = None
        with closing(Film(path, ReadSettings())) as film:
            info, self._frames = film.reader.info, film.reader.frames
            self._cutout = _is_cutout(film.frame(0))
        # A sequence has no frame rate of its own, and neither has a source that is one.
        timed = not info.names and not (source is not None and source.info.names)
        self._by_time = timed and (source is None or abs(info.rate_hz / self._rate_hz - 1) > _RATE)
        self._mask_rate_hz = info.rate_hz
        width, height, pixel = source.info.shape if source else (size[1], size[0], 1)
        stored, shown = width / height, width / height * float(pixel)
        if min(abs(info.width / info.height / aspect - 1) for aspect in (stored, shown)) > _ASPECT:
            raise InputError(
                f"the mask {path} has {info.width}x{info.height} pixels and the input {width}x{height}; "
                "export the mask with the input's aspect ratio"
            )

    def check(self, start: Fraction | None) -> None:
        """Raise InputError if the mask ends before the part of the source that begins at `start`."""
        source = self._source
        if source is not None and source.seconds is not None and source.frames:
            first = int(np.searchsorted(source.seconds, float(start or 0) - 1e-6))
            last = min(first + source.frames, len(source.seconds)) - 1
            self._number(source.info.start + Fraction(float(source.seconds[last])))

    def __call__(self, scene: Scene) -> None:
        number = self._number(scene.time_s)
        if self._last is None or self._last[0] != number:
            if self._film is None or number < self._film.number:
                self.close()
                self._film = Film(self._path, ReadSettings())
            frame = self._film.frame(number)
            if self._film.number != number:
                raise self._too_short(self._film.number + 1, number)
            self._last = number, resized(self._kept(frame), scene.result.size)
        scene.result.mix(scene.source, self._last[1])

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: frames are found by their time."""

    def close(self) -> None:
        """Close the file; the next frame opens it again."""
        if self._film is not None:
            self._film.close()
            self._film = None

    def _number(self, time_s: Fraction) -> int:
        """The mask's frame for the source's frame at that time."""
        if self._frames == 1:
            return 0
        source = self._source
        elapsed_s = time_s if source is None else time_s - source.info.start
        if self._by_time:
            number = int(elapsed_s * self._mask_rate_hz + Fraction(1, 100))
        elif source is not None and source.seconds is not None:
            number = number_at(source, time_s)
        else:
            number = round(elapsed_s * self._rate_hz)
        if self._frames is not None and number >= self._frames:
            raise self._too_short(self._frames, number)
        return number

    def _too_short(self, frames: int, number: int) -> InputError:
        return InputError(
            f"the mask {self._path} has {frames} frames, but {number + 1} are needed; export it from the "
            "input's first frame to its last, or use a single image"
        )

    def _kept(self, frame: Clip) -> Plane:
        """Share of the source, [h, w]."""
        values = Canvas.of(frame).luma
        if frame.opacity is not None:
            opacity = frame.opacity[0, 0] * np.float32(1 / np.iinfo(frame.opacity.dtype).max)
            values = opacity if self._cutout or _is_cutout(frame) else values * opacity
        return np.asarray(np.clip((1 - _MARGIN - values) / (1 - 2 * _MARGIN), 0, 1), np.float32)


def _is_cutout(frame: Clip) -> bool:
    """Whether the alpha channel is the matte. Many editors also give opaque images one."""
    return frame.opacity is not None and bool(frame.opacity.min() < np.iinfo(frame.opacity.dtype).max / 2)

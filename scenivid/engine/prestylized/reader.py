"""The painted film of a run, read beside its source."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from fractions import Fraction
from pathlib import Path
from typing import Literal

import cv2
import numpy as np

from scenivid.engine.prestylized.matching import (
    MAX_MISSING_FRAMES,
    FrameTimes,
    match_frames,
    sequence_positions,
)
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError
from scenivid.pixels import Clip, PlanarImage
from scenivid.video.info import VideoInfo
from scenivid.video.patterns import check_output
from scenivid.video.random_access import IndexedReader, frame_index_at
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.rgb import over_black
from scenivid.video.tonemap import as_sdr
from scenivid.video.writing.writer import is_standard_output

_SPARSE = 16
"""At least one frame in so many must be painted, where file names number them."""
_STRETCHED = 0.08, 0.01
"""Relative differences of aspect ratio: above the first a film is refused, above the second the user is
told."""


class PrestylizedReader:
    """Frames painted elsewhere, found for those of a source. One thread at a time."""

    def __init__(self, path: Path, source: VideoReader, settings: StylizeSettings) -> None:
        """Open it and match the frames.

        Args:
            source: whose frames it shows; not read.
            settings: say which part of the source is made, and how films are read.

        Raises:
            InputError: it can't be read, ends long before the source, or has another shape.
            ConfigError: a rate for a pipe, whose frames are taken one by one.
        """
        how = ReadSettings(settings.max_pixels, settings.deinterlace, settings.on_error, settings.strict)
        self._path, self._source = path, source
        self._film = IndexedReader(path, how)
        try:
            self.notes = [f"{path.name}: {note}" for note in self._film.reader.notes]
            """Remarks for the user, in sentences."""
            self.notes += _compared(path, self._film.reader.info, source.info)
            films = frames_of(source), frames_of(self._film.reader, settings.painted_fps, sparse=_SPARSE)
            self._match = None
            if films[0] is not None and films[1] is not None:
                self._match = match_frames(films[0], *part_of(films[0], settings), films[1])
                self.notes += self._match.notes
            elif settings.painted_fps is not None:
                raise ConfigError("--painted-fps needs a file: frames from a pipe are matched one by one")
        except BaseException:
            self._film.close()
            raise

    @property
    def short_side(self) -> int:
        """Shorter side of the painted frames, in pixels."""
        info = self._film.reader.info
        return min(info.width, info.height)

    @property
    def key_frames(self) -> int | Literal["auto"]:
        """Value for the setting `key_frames`: 'auto' if some frames have no painting of their own, else 1."""
        return 1 if self._match is None or self._match.own.all() else "auto"

    def own(self, pts: Fraction) -> bool:
        """Whether the source's frame that is shown at a time has a painting of its own."""
        return self._match is None or bool(self._match.own[self._index(pts)])

    def picture(self, number: int, pts: Fraction, size: tuple[int, int], cut: bool = False) -> PlanarImage:
        """The painted frame for a frame of the source; ask in the order of the film.

        Args:
            number: of the source's frame in the part that is made.
            pts: its time.
            size: height and width wanted.
            cut: it begins a shot, which the painting before it doesn't show.

        Returns:
            RGB in [0, 1], [3, *size], the caller's.

        Raises:
            InputError: it can't be decoded, or a pipe has ended long before the source.
        """
        if self._match is not None:
            index = self._index(pts)
            number = int(self._match.indices[index]) + (cut and not self._match.own[index])
        clip = self._film.frame(number)
        if self._match is None and number > self._film.number + MAX_MISSING_FRAMES:
            name = "the standard input" if str(self._path) == "-" else self._path
            raise InputError(
                f"{name} ended after {self._film.number + 1} stylized frames, but the source is longer: "
                "stylize the rest, or stop at its end with --duration"
            )
        return sized(clip, self._film.reader.info, size)

    def _index(self, pts: Fraction) -> int:
        """Number of a frame in the part that is made."""
        assert self._match is not None
        index = frame_index_at(self._source, pts) - self._match.first
        return min(max(index, 0), len(self._match.indices) - 1)

    def close(self) -> None:
        """Let go of the film; safe to call twice."""
        self._film.close()


@contextmanager
def open_prestylized(
    settings: StylizeSettings, source: VideoReader, output: Path | None = None
) -> Iterator[PrestylizedReader | None]:
    """The painted film of a run, if it has one.

    Args:
        output: where the result goes, if into a file.

    Raises:
        InputError, ConfigError: as `PrestylizedReader`.
        OutputError: the output would replace it.
    """
    if settings.painted_film is None:
        yield None
        return
    if output is not None and not is_standard_output(output):
        check_output(output, settings.painted_film, overwrite=True)
    with closing(PrestylizedReader(settings.painted_film, source, settings)) as painting:
        yield painting


def frames_of(reader: VideoReader, rate_hz: Fraction | None = None, sparse: int = 2) -> FrameTimes | None:
    """What is known of a film's frames; None for a pipe.

    Args:
        rate_hz: theirs, whatever the film says.
        sparse: see `sequence_positions`.
    """
    info, seconds = reader.info, reader.seconds
    if seconds is None:
        return None
    name = info.path.name or str(info.path)
    places = sequence_positions(info.names, sparse) if len(info.names) > 1 else np.arange(len(seconds))
    if rate_hz is not None:
        rate = float(rate_hz)
        return FrameTimes(name, places / rate, float(places[-1] + 1) / rate, places)
    length = float(info.duration or 0) or float(seconds[-1]) + 1 / float(info.rate_hz)
    return FrameTimes(name, seconds, length, places, timed=not info.names)


def part_of(source: FrameTimes, settings: StylizeSettings) -> tuple[int, int]:
    """First and last frame (exclusive) of the part that is made; it has some, or the source wouldn't open."""
    begin = float(settings.start or 0) - 1e-6
    first, stop = int(np.searchsorted(source.seconds, begin)), len(source.seconds)
    if settings.duration is not None:
        stop = int(np.searchsorted(source.seconds, begin + float(settings.duration)))
    return min(first, stop - 1), stop


def sized(clip: Clip, info: VideoInfo, size: tuple[int, int]) -> PlanarImage:
    """A frame as SDR in [0, 1], [3, *size]."""
    clip = as_sdr(clip, info)
    pixels = clip.array if clip.opacity is None else over_black(clip.array, clip.opacity)
    picture = np.empty((3, *size), np.float32)
    for plane, out in zip(pixels[0], picture, strict=True):
        if plane.shape != size:
            how = cv2.INTER_AREA if plane.shape[0] > size[0] else cv2.INTER_CUBIC
            plane = cv2.resize(plane, (size[1], size[0]), interpolation=how)
        np.multiply(plane, np.float32(1 / np.iinfo(pixels.dtype).max), out=out)
    return picture


def _compared(path: Path, painted: VideoInfo, source: VideoInfo) -> list[str]:
    """What there is to tell of the shapes of two films.

    Raises:
        InputError: they differ, as stored and as shown.
    """
    shape = Fraction(painted.width, painted.height)
    stored = Fraction(source.width, source.height)
    shapes = stored, stored * source.sample_aspect / painted.sample_aspect
    ratio = min((float(shape / other) for other in shapes), key=lambda ratio: abs(ratio - 1))
    sizes = f"{path.name} is {painted.width}x{painted.height}, the source {source.width}x{source.height}"
    if abs(ratio - 1) > _STRETCHED[0]:
        raise InputError(
            f"{sizes}: the aspect ratios differ; stylize whole frames, or crop the source the same way first"
        )
    return (
        [f"{sizes}: it is stretched to the source's aspect ratio"] if abs(ratio - 1) > _STRETCHED[1] else []
    )

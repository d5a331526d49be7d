"""Reads a video that another program has stylized, in step with its source."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.prestylized.matching import MAX_MISSING_FRAMES, FrameTimes, match_frames
from scenivid.engine.run_settings import PrestylizedSource, RunSettings
from scenivid.errors import ConfigError, InputError
from scenivid.pixels import Clip, PlanarImage
from scenivid.video.info import VideoInfo
from scenivid.video.patterns import check_output
from scenivid.video.random_access import IndexedReader, frame_index_at
from scenivid.video.reading.reader import VideoReader
from scenivid.video.rgb import over_black
from scenivid.video.sequences import sequence_positions
from scenivid.video.tonemap import as_sdr
from scenivid.video.writing.writer import is_standard_output

MAX_STEP = 16
"""In a numbered image sequence with gaps, at least one frame in this many must be stylized."""
_MAX_STRETCH = 0.08
"""Relative difference in aspect ratio above which a video is refused."""
_NOTED_STRETCH = 0.01
"""Relative difference in aspect ratio above which a note is given."""


class PrestylizedReader:
    """Provides the stylized frame for each frame of a source. It is not thread-safe."""

    def __init__(self, stylized: PrestylizedSource, source: VideoReader, settings: RunSettings) -> None:
        """Open the stylized video and match its frames with those of `source`, which is not read.

        Raises:
            InputError: the video can't be read, ends long before the source, or has another aspect ratio.
            ConfigError: a frame rate is given for a pipe, whose frames are matched one by one.
        """
        path = stylized.path
        self._path, self._source = path, source
        self._video = IndexedReader(path, replace(settings.reading, rate_hz=None).for_result_of(source.info))
        try:
            reader = self._video.reader
            self.notes = [f"{path.name}: {note}" for note in reader.notes]
            self.notes += check_aspect_ratio(path, reader.info, source.info)
            source_times = frame_times(source)
            times = frame_times(reader, stylized.rate_hz, MAX_STEP)
            self._match = None
            if source_times is not None and times is not None:
                first, stop = source_times.frame_range(settings.start, settings.duration)
                self._match = match_frames(source_times, first, stop, times)
                self.notes += self._match.notes
            elif stylized.rate_hz is not None:
                raise ConfigError("--painted-fps needs a file: frames from a pipe are matched one by one")
        except BaseException:
            self._video.close()
            raise

    @property
    def short_side(self) -> int:
        """Shorter side of the stylized frames, in pixels."""
        return min(self._video.reader.info.width, self._video.reader.info.height)

    @property
    def has_gaps(self) -> bool:
        """Whether some source frames have no stylized frame, and must be interpolated."""
        return self._match is not None and not self._match.is_new.all()

    def has_own_frame(self, pts: Fraction) -> bool:
        """Whether the source frame at `pts` has a stylized frame of its own, rather than a repeated one."""
        return self._match is None or bool(self._match.is_new[self._index(pts)])

    def stylized_frame(
        self, number: int, pts: Fraction, size: tuple[int, int], cut: bool = False
    ) -> PlanarImage:
        """Return the stylized frame for a source frame. Frames must be requested in order.

        Args:
            number, pts: the source frame's number within the processed range, and its time.
            size: height and width of the result.
            cut: whether the frame begins a shot, so that an earlier stylized frame must not be repeated.

        Returns:
            A new array of RGB in [0, 1], [3, *size].

        Raises:
            InputError: the frame can't be decoded, or a pipe has ended long before the source.
        """
        if self._match is not None:
            index = self._index(pts)
            number = int(self._match.indices[index]) + (cut and not self._match.is_new[index])
        clip = self._video.frame(number)
        if self._match is None and number > self._video.number + MAX_MISSING_FRAMES:
            name = "the standard input" if str(self._path) == "-" else self._path
            raise InputError(
                f"{name} ended after {self._video.number + 1} stylized frames, but the source is longer: "
                "stylize the rest, or stop at its end with --duration"
            )
        return to_sdr_image(clip, self._video.reader.info, size)

    def _index(self, pts: Fraction) -> int:
        """Return the number of the source frame at `pts` within the processed range."""
        assert self._match is not None
        index = frame_index_at(self._source, pts) - self._match.first
        return min(max(index, 0), len(self._match.indices) - 1)

    def close(self) -> None:
        self._video.close()


@contextmanager
def open_prestylized(
    settings: RunSettings, source: VideoReader, output: Path | None = None
) -> Iterator[PrestylizedReader | None]:
    """Open the video that another program has stylized, or yield None if the settings name none.

    Raises:
        InputError, ConfigError: see `PrestylizedReader`.
        OutputError: writing the run's `output` would overwrite the stylized video.
    """
    if not isinstance(settings.source, PrestylizedSource):
        yield None
        return
    if output is not None and not is_standard_output(output):
        check_output(output, settings.source.path, overwrite=True)
    with closing(PrestylizedReader(settings.source, source, settings)) as reader:
        yield reader


def frame_times(reader: VideoReader, rate_hz: Fraction | None = None, max_step: int = 2) -> FrameTimes | None:
    """Return the timing of a video's frames, or None for a pipe.

    Args:
        rate_hz: a frame rate that overrides the video's own timestamps.
        max_step: file numbers count as frame positions if they rise by at most this much on average.
    """
    info, seconds = reader.info, reader.seconds
    if seconds is None:
        return None
    name = info.path.name or str(info.path)
    positions = sequence_positions(info.names, max_step) if len(info.names) > 1 else np.arange(len(seconds))
    if rate_hz is not None:
        rate = float(rate_hz)
        return FrameTimes(name, positions / rate, float(positions[-1] + 1) / rate, positions)
    duration_s = float(info.duration or 0) or float(seconds[-1]) + 1 / float(info.rate_hz)
    return FrameTimes(name, seconds, duration_s, positions, timed=not info.names)


def to_sdr_image(clip: Clip, info: VideoInfo, size: tuple[int, int]) -> PlanarImage:
    """Convert the clip's first frame to opaque SDR RGB in [0, 1], resized to [3, *size]."""
    clip = as_sdr(clip, info)
    pixels = clip.array if clip.opacity is None else over_black(clip.array, clip.opacity)
    image = np.empty((3, *size), np.float32)
    for plane, out in zip(pixels[0], image, strict=True):
        if plane.shape != size:
            method = cv2.INTER_AREA if plane.shape[0] > size[0] else cv2.INTER_CUBIC
            plane = cv2.resize(plane, (size[1], size[0]), interpolation=method)
        np.multiply(plane, np.float32(1 / np.iinfo(pixels.dtype).max), out=out)
    return image


def check_aspect_ratio(path: Path, stylized: VideoInfo, source: VideoInfo) -> list[str]:
    """Return a note if the stylized video must be stretched a little, and raise `InputError` if too much.

    It may match the source either as stored or as displayed.
    """
    aspect, stored = Fraction(stylized.width, stylized.height), Fraction(source.width, source.height)
    displayed = stored * source.sample_aspect / stylized.sample_aspect
    stretch = min(abs(float(aspect / target) - 1) for target in (stored, displayed))
    sizes = f"{path.name} is {stylized.width}x{stylized.height}, the source {source.width}x{source.height}"
    if stretch > _MAX_STRETCH:
        raise InputError(
            f"{sizes}: the aspect ratios differ; stylize whole frames, or crop the source the same way first"
        )
    return [f"{sizes}: it is stretched to the source's aspect ratio"] if stretch > _NOTED_STRETCH else []

"""Reads a video that another program has stylized, in step with its source."""

from __future__ import annotations

import filecmp
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from fractions import Fraction
from functools import partial
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.prestylized.agreement import PairingJudge
from scenivid.engine.prestylized.matching import MAX_MISSING_FRAMES, FrameMatch, match_frames
from scenivid.engine.prestylized.screening import FrameWindow, Screen
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.style_source import PrestylizedSource, find_style_source
from scenivid.errors import ConfigError, InputError
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Clip, PlanarImage
from scenivid.video.info import VideoInfo
from scenivid.video.pairing import frame_times
from scenivid.video.patterns import check_output
from scenivid.video.random_access import IndexedReader, frame_index_at
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.rgb import over_black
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

    def __init__(
        self,
        stylized: PrestylizedSource,
        source: VideoReader,
        settings: StylizeSettings,
        notes: list[str] | None = None,
        reading: ReadSettings | None = None,
    ) -> None:
        """Open the stylized video and match its frames with those of `source`, which is not read.

        Args:
            notes: receives messages for the user, also while frames are read.
            reading: replaces that of the settings.

        Raises:
            InputError: the video can't be read, ends long before the source, or has another aspect ratio.
            ConfigError: a frame rate is given for a pipe, whose frames are matched one by one.
        """
        path = stylized.path
        self._path, self._source = path, source
        self._reading = replace(reading or settings.reading, rate_hz=None).for_result_of(source.info)
        self._video = IndexedReader(path, self._reading)
        self._source_copy: IndexedReader | None = None
        self._cuts = SourceAnalysis(source, reading or settings.reading, settings.lut).cuts
        self._position = 0
        self._has_noted_failure = False
        self.notes = [] if notes is None else notes
        try:
            reader = self._video.reader
            self.notes += [f"{path.name}: {note}" for note in reader.notes]
            self.notes += check_aspect_ratio(path, reader.info, source.info)
            self._match = self._match_frames(stylized.rate_hz, settings)
        except BaseException:
            self._video.close()
            raise
        self._keys = np.flatnonzero(self._match.is_new if self._match else [])
        """The source frames that have a stylized one. The positions of `Screen` are indices into this."""
        self._frames = FrameWindow(self._read_stylized, len(self._keys))
        self._screen = Screen(FrameWindow(self._read_source, len(self._keys)), self._frames, self._has_cut)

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

    def keep_size(self, settings: StylizeSettings) -> StylizeSettings:
        """Return settings with the stylized video's size, if that is larger and no size is chosen."""
        stylized, source = self._video.reader.info, self._source.info
        is_larger = stylized.width > source.width and stylized.height > source.height
        if not is_larger or settings.size is not None or settings.quality == "draft":
            return settings
        box = f"{stylized.width}x{stylized.height}"
        return replace(settings, size=box if source.sample_aspect == 1 else f"{self.short_side}p")

    def unscreened_frame(self, number: int, pts: Fraction, size: tuple[int, int]) -> PlanarImage:
        """As `stylized_frame`, which must not be used as well, but a failed frame is returned as it is."""
        number = number if self._match is None else int(self._match.indices[self._index(pts)])
        return to_sdr_image(self._video.frame(number), self._video.reader.info, size)

    def stylized_frame(
        self, number: int, pts: Fraction, size: tuple[int, int], cut: bool = False
    ) -> tuple[PlanarImage, bool]:
        """Return the stylized frame for a source frame. Frames must be requested in order.

        Args:
            number, pts: the source frame's number within the processed range, and its time.
            size: height and width of the result.
            cut: whether the frame begins a shot, so that an earlier stylized frame must not be repeated.

        Returns:
            A new array of RGB in [0, 1], [3, *size], and whether it begins a shot or another style.

        Raises:
            InputError: the frame can't be decoded, or a pipe has ended long before the source.
        """
        if self._match is None:  # a source from a pipe can't be read twice, so nothing is screened
            image = self.unscreened_frame(number, pts, size)
        else:
            # At a cut, the next stylized frame stands in for a missing one, and elsewhere the previous one.
            number = self._index(pts)
            position = np.searchsorted(self._keys, number) - (not (cut or self._match.is_new[number]))
            self._position = int(np.clip(position, self._position, len(self._keys) - 1))
            image, cut = self._screen_frame(self._position, size, cut)
        if self._video.reader.seconds is None or self._match is None:
            self._check_length(number)
        return image, cut

    def _screen_frame(self, position: int, size: tuple[int, int], cut: bool) -> tuple[PlanarImage, bool]:
        convert = partial(to_sdr_image, info=self._video.reader.info, size=size)
        if self._screen.check(position):
            return convert(self._frames.clip(position)), cut or self._screen.changes_style(position)
        if not self._has_noted_failure:
            self._has_noted_failure = True
            self.notes.append(
                f"{self._path.name} has blank or failed frames, such as frame {self._keys[position]}: they "
                "count as missing, and are interpolated where a good frame is near"
            )
        if not (neighbours := self._screen.find_neighbours(position)):
            return convert(self._frames.clip(position)), True
        return self._screen.interpolate(position, neighbours, convert), cut or neighbours[0] > position

    def _match_frames(self, rate_hz: Fraction | None, settings: StylizeSettings) -> FrameMatch | None:
        """Return None if the source is a pipe."""
        reader = self._video.reader
        source_times, times = frame_times(self._source), frame_times(reader, rate_hz, MAX_STEP)
        if rate_hz is not None and (source_times is None or times is None):
            raise ConfigError("--painted-fps needs a file: frames from a pipe are matched one by one")
        if source_times is None:
            return None
        first, stop = source_times.frame_range(settings.start, settings.duration)
        if times is None:
            return FrameMatch(first, np.arange(stop - first), np.ones(stop - first, bool), (), False)
        judge = PairingJudge(self._source.info, reader.info, self._reading) if rate_hz is None else None
        match = match_frames(source_times, first, stop, times, judge)
        self.notes += match.notes
        return match

    def _read_stylized(self, position: int) -> Clip:
        assert self._match is not None
        return self._video.frame(int(self._match.indices[self._keys[position]]))

    def _read_source(self, position: int) -> Clip:
        """Read a source frame once more, as 8-bit SDR at the size of the flow."""
        assert self._match is not None
        info = self._source.info
        self._source_copy = self._source_copy or IndexedReader(info.path, self._reading)
        clip = self._source_copy.frame(self._match.first + int(self._keys[position]))
        image = to_sdr_image(clip, info, working_size(info.height, info.width, Dis.long_side))
        return Clip(np.rint(255 * image[None]).astype(np.uint8), clip.pts)

    def _has_cut(self, earlier: int, later: int) -> bool:
        assert self._match is not None
        first, last = self._match.first + self._keys[[earlier, later]]
        return any(map(self._cuts.detects, range(first + 1, last + 1)))

    def _check_length(self, number: int) -> None:
        if number > self._video.number + MAX_MISSING_FRAMES:
            name = "the standard input" if str(self._path) == "-" else self._path
            raise InputError(
                f"{name} ended after {self._video.number + 1} stylized frames, but the source is longer: "
                "stylize the rest, or stop at its end with --duration"
            )

    def _index(self, pts: Fraction) -> int:
        """Return the number of the source frame at `pts` within the processed range."""
        assert self._match is not None
        index = frame_index_at(self._source, pts) - self._match.first
        return min(max(index, 0), len(self._match.indices) - 1)

    def close(self) -> None:
        self._video.close()
        self._cuts.close()
        if self._source_copy is not None:
            self._source_copy.close()


def is_same_video(first: Path, second: Path) -> bool:
    """Whether two paths name one video, or are files with the same bytes."""
    if first.is_file() and second.is_file():
        return first.samefile(second) or filecmp.cmp(first, second, shallow=False)
    return first.resolve() == second.resolve()


def has_own_flicker(settings: StylizeSettings, source: Path) -> bool:
    """Whether a run does nothing but deflicker a video that is its own source."""
    is_plain = not settings.effects and settings.like is None
    stylized = find_style_source(settings)
    return is_plain and isinstance(stylized, PrestylizedSource) and is_same_video(source, stylized.path)


@contextmanager
def open_prestylized(
    settings: StylizeSettings,
    source: VideoReader,
    output: Path | None = None,
    notes: list[str] | None = None,
    reading: ReadSettings | None = None,
) -> Iterator[PrestylizedReader | None]:
    """Open the video that another program has stylized, or yield None if the settings name none.

    Raises:
        InputError, ConfigError: see `PrestylizedReader`.
        OutputError: writing the run's `output` would overwrite the stylized video.
    """
    if not isinstance(stylized := find_style_source(settings), PrestylizedSource):
        yield None
        return
    if output is not None and not is_standard_output(output):
        check_output(output, stylized.path, overwrite=True)
    with closing(PrestylizedReader(stylized, source, settings, notes, reading)) as reader:
        yield reader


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

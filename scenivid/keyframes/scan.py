"""An overview of a film: small pictures, evenly spaced, each with its time and shot."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.keyframes.frame import squared
from scenivid.keyframes.stations import FrameSampler
from scenivid.stages.analyse.cuts import BgrThumbnail, CutDetector, thumbnail
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.container import is_pipe
from scenivid.video.open import open_video

MOST = 160
"""Pictures that are kept, at most: beyond, every second one is dropped."""
SIDE = 128
"""Longer side of a small picture, in pixels."""

Progress = Callable[[int, int | None], None]


@dataclass(frozen=True, eq=False)
class ScanThumbnail:
    """One frame of a film, shrunk."""

    time: Fraction
    """Seconds after the film's first frame."""
    shot: int
    """Counted from 0."""
    small: BgrThumbnail
    """Blue, green and red, [h, w, 3]."""


@dataclass(frozen=True, eq=False)
class VideoScan:
    """The overview of a film."""

    glances: tuple[ScanThumbnail, ...]
    begins: tuple[Fraction, ...]
    """When each shot begins."""
    end: Fraction
    """When the last frame begins."""
    width: int
    """Width of the film's frames, in pixels."""
    height: int
    aspect: Fraction
    """Width over height of a pixel."""
    start: Fraction
    """When the film's first frame is shown, by its own clock."""
    times: Sequence[float]
    """When each frame that was read begins, in seconds after the video's first frame."""
    rate_hz: Fraction
    """Frames per second, by which frames outside the part that was read are counted."""
    names: tuple[str, ...]
    """File names of an image sequence; empty for a video file."""

    @property
    def numbers(self) -> range:
        """Those of the frames that were read, counted from 0."""
        first = round(self.times[0] * self.rate_hz)
        return range(first, first + len(self.times))

    def number_at(self, time: Fraction) -> int:
        """The number of the frame that begins at a time."""
        if not self.glances[0].time <= time <= self.end:
            return round(time * self.rate_hz)
        return self.numbers[bisect_left(self.times, float(time))]

    def time_of(self, number: int) -> Fraction:
        """When a frame begins, or would begin."""
        return (
            Fraction(self.times[self.numbers.index(number)])
            if number in self.numbers
            else number / self.rate_hz
        )

    def shot_at(self, time: Fraction) -> int:
        """The shot that is seen at a time."""
        return max(0, sum(begin <= time for begin in self.begins) - 1)

    def span(self, shot: int) -> tuple[Fraction, Fraction]:
        """When a shot begins and ends."""
        return self.begins[shot], self.begins[shot + 1] if shot + 1 < len(self.begins) else self.end


def scan_video(
    source: Path,
    look: StylizeSettings,
    progress: Progress | None = None,
    stations: FrameSampler | None = None,
) -> VideoScan:
    """Look through a film, or the part of it that `look` asks for.

    Args:
        stations: look at each frame, too.

    Raises:
        InputError: it can't be read.
        ConfigError: it is a pipe, which can be read only once.
    """
    if str(source) == "-" or is_pipe(source):
        raise ConfigError(f"{source}: keyframes need a video that can be read twice: give a file, not a pipe")
    cuts, kept, begins, every, number = CutDetector(), list[ScanThumbnail](), list[Fraction](), 1, 0
    with open_video(source, look.decoder, look.start, look.duration, look.reading) as reader:
        grade, info = ColourConversion(reader.info, lut=look.lut), reader.info
        time, times = Fraction(0), array("d")
        for clip in reader.clips(1):
            pixels = grade.before(clip).array[0]
            small = thumbnail(pixels)
            time = clip.pts[0] - info.start
            times.append(float(time))
            if cuts.is_cut(small):
                begins.append(time)
            if stations is not None:
                stations.look(pixels, small, clip.pts[0], len(begins) - 1)
            if number % every == 0:
                kept.append(ScanThumbnail(time, len(begins) - 1, _smaller(small, info.sample_aspect)))
            if len(kept) > MOST:
                kept, every = kept[::2], 2 * every
            number += 1
            if progress is not None:
                progress(number, info.frames)
    shape = info.width, info.height, info.sample_aspect
    return VideoScan(tuple(kept), tuple(begins), time, *shape, info.start, times, info.rate_hz, info.names)


def _smaller(image: NDArray[np.uint8], aspect: Fraction) -> BgrThumbnail:
    """With square pixels."""
    height, width = squared(image.shape[0], image.shape[1], aspect)
    scale = min(1.0, SIDE / max(height, width))
    size = max(1, round(width * scale)), max(1, round(height * scale))
    return np.asarray(cv2.resize(image, size, interpolation=cv2.INTER_AREA), np.uint8)

"""Splits a video into shots, and finds the sharpest frame and the black bars of each."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.imaging.letterbox import BarDetector, rgb_luma_sampler
from scenivid.pixels import to_float, to_pixels
from scenivid.training.prepare.crops import Image, analysis_copy, luma
from scenivid.training.prepare.quality import blur_score
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_SHOT_MARGIN = 3
"""Frames at both ends of a shot that aren't used: a dissolve may still show the other shot."""
_READING = ReadSettings(on_error="skip")
_BATCH = 4
"""Frames decoded at a time."""


@dataclass(frozen=True)
class ShotResumePoint:
    """The position in a video at which an interrupted `train data` run resumes shot detection."""

    frame: int
    """Number of the first frame that hasn't been used."""
    read_from: int
    """Number of the earlier frame at which reading restarts."""
    seconds: Fraction
    """Time of that frame, in seconds since the video's first frame."""


@dataclass(frozen=True, eq=False)
class ScoredFrame:
    """A frame with its blur, 0 (sharp) to 1. Frames are numbered from 0, and times count from the first."""

    number: int
    seconds: float
    image: Image
    """RGB, [H, W, 3]."""
    blur: float


@dataclass(frozen=True, eq=False)
class DetectedShot:
    """A shot, represented by its sharpest frame."""

    first: int
    last: int
    best: ScoredFrame
    bars: BarDetector
    resume: ShotResumePoint
    """Where the next shot begins."""


def open_skipping_errors(path: Path, start: Fraction | None = None) -> VideoReader:
    """Open a video so that damaged frames are skipped."""
    return open_video(path, start=start or None, how=_READING)


def detect_shots(
    reader: VideoReader,
    resume: ShotResumePoint | None = None,
    every_s: float = 0.0,
    stop: Callable[[], bool] = lambda: False,
) -> Generator[DetectedShot, None, None]:
    """Yield the shots in order, keeping only a few frames in memory.

    Args:
        reader: opened at `resume`; the caller closes it.
        resume: None starts at the beginning.
        every_s: a shot longer than this counts as several; 0 = never.
        stop: polled at each frame; if it returns True, the unfinished shot is discarded.

    Raises:
        InputError: the video is damaged beyond reading.
    """
    cuts = SourceAnalysis(reader, _READING).watch()
    shot: _OpenShot | None = None
    first = resume.frame if resume is not None else 0
    for number, seconds, image in numbered_frames(reader, resume):
        if stop():
            return
        if number < first:
            continue
        is_long = shot is not None and 0 < every_s <= seconds - shot.seconds
        if shot is not None and (is_long or cuts.begins_shot(reader.info.start + seconds)):
            yield shot.finish()
            shot = None
        if shot is None:
            shot = _OpenShot(number, seconds)
        shot.add(number, seconds, image, analysis_copy(image, float(reader.info.sample_aspect)))
    if shot is not None:
        yield shot.finish()


def numbered_frames(
    reader: VideoReader, resume: ShotResumePoint | None = None
) -> Iterator[tuple[int, Fraction, Image]]:
    """Yield the number, the seconds since the first frame, and the RGB [H, W, 3] of every frame."""
    number = resume.read_from if resume is not None else 0
    for clip in reader.sdr_clips(_BATCH):
        pixels = clip.pixels if clip.pixels.dtype is torch.uint8 else to_pixels(to_float(clip.pixels))
        for frame, pts in zip(pixels, clip.pts, strict=True):
            yield number, pts - reader.info.start, np.ascontiguousarray(frame.permute(1, 2, 0).numpy())
            number += 1


class _OpenShot:
    """Collects the frames of the current shot, keeping only the candidates for the sharpest."""

    def __init__(self, first: int, seconds: Fraction) -> None:
        self.first, self.seconds = first, seconds
        self._last = first, seconds
        self._best: ScoredFrame | None = None
        self._early: ScoredFrame | None = None
        """The sharpest of the first frames, for a shot that is too short to have a middle."""
        self._waiting: deque[ScoredFrame] = deque()
        self._bars = BarDetector()

    def add(self, number: int, seconds: Fraction, image: Image, small: Image) -> None:
        self._bars = self._bars.after(rgb_luma_sampler(image.transpose(2, 0, 1)), cut=False)
        frame = ScoredFrame(number, float(seconds), image, blur_score(luma(small)))
        self._last = number, seconds
        if number < self.first + 2 * _SHOT_MARGIN + 1:
            self._early = _sharper(self._early, frame)
        if number >= self.first + _SHOT_MARGIN:
            self._waiting.append(frame)
            if len(self._waiting) > _SHOT_MARGIN:
                self._best = _sharper(self._best, self._waiting.popleft())

    def finish(self) -> DetectedShot:
        """Close the shot, which must have at least one frame."""
        best = self._best or self._early
        assert best is not None
        last, seconds = self._last
        return DetectedShot(self.first, last, best, self._bars, ShotResumePoint(last + 1, last, seconds))


def _sharper(best: ScoredFrame | None, frame: ScoredFrame) -> ScoredFrame:
    return frame if best is None or frame.blur < best.blur else best

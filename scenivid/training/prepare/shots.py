"""A film, shot by shot: the sharpest frame of each, and what its bars look like."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch

from scenivid.pixels import Clip, to_float, to_pixels
from scenivid.stages.analyse.cuts import THUMBNAIL_SIDE, CutDetector
from scenivid.training.prepare.bars import LineProfile, line_profile
from scenivid.training.prepare.crops import Image, analysis_copy, luma, resize_area
from scenivid.training.prepare.quality import blur_score
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_SHOT_MARGIN = 3
"""Frames at both ends of a shot that aren't used: a dissolve may still show the other shot."""
_RESUME_OVERLAP = 8
"""Frames read again when a film is resumed, so that the cut detector finds the same cuts."""
_BATCH = 4
"""Frames decoded at a time."""


@dataclass(frozen=True)
class ShotResumePoint:
    """Where to resume a film."""

    frame: int
    """Number of the first frame that hasn't been used."""
    again: int
    """Number of the frame from which to read."""
    seconds: Fraction
    """Time of that frame, in seconds after the film's first."""


@dataclass(frozen=True, eq=False)
class ScoredFrame:
    """One frame."""

    number: int
    """Number of the frame, from 0."""
    seconds: float
    """After the film's first."""
    image: Image
    """RGB, [H, W, 3]."""
    soft: float
    """How blurred it is, 0..1."""


@dataclass(frozen=True, eq=False)
class DetectedShot:
    """A shot, represented by its sharpest frame."""

    first: int
    last: int
    best: ScoredFrame
    dark: LineProfile
    then: ShotResumePoint
    """Where the next shot begins."""


def open_skipping_errors(path: Path, start: Fraction | None = None) -> VideoReader:
    """Open a film so that damaged frames are skipped."""
    return open_video(path, start=start or None, how=ReadSettings(on_error="skip"))


def detect_shots(
    reader: VideoReader,
    after: ShotResumePoint | None = None,
    every_s: float = 0.0,
    stop: Callable[[], bool] = lambda: False,
) -> Generator[DetectedShot, None, None]:
    """Find the shots, one after the other, without holding more than a few frames.

    Args:
        reader: opened at `after`, closed by whoever opened it.
        after: where to go on; None: at the beginning.
        every_s: a shot longer than this counts as several; 0 = never.
        stop: asked at each frame; then no more comes, nor the shot at hand.

    Raises:
        InputError: damage that ends the film.
    """
    cuts = CutDetector()
    begun: _OpenShot | None = None
    times: deque[tuple[int, Fraction]] = deque(maxlen=_RESUME_OVERLAP + 1)
    first = after.frame if after is not None else 0
    for number, seconds, image in numbered_frames(reader, after):
        if stop():
            return
        times.append((number, seconds))
        small = analysis_copy(image, float(reader.info.sample_aspect))
        cut = cuts.cuts(_thumbnail(small))[0]
        if number < first:
            continue
        if begun is not None and (cut or (every_s and seconds - begun.seconds >= every_s)):
            yield begun.ended(ShotResumePoint(number, *times[0]))
            begun = None
        if begun is None:
            begun = _OpenShot(number, seconds)
        begun.add(number, seconds, image, small)
    if begun is not None:
        number, seconds = times[-1]
        yield begun.ended(ShotResumePoint(number + 1, *times[0]))


def numbered_frames(
    reader: VideoReader, after: ShotResumePoint | None = None
) -> Iterator[tuple[int, Fraction, Image]]:
    """Number, seconds after the film's first frame, and RGB [H, W, 3], of every frame."""
    number = after.again if after is not None else 0
    base: Fraction | None = None
    for clip in reader.sdr_clips(_BATCH):
        for image, pts in zip(_images(clip), clip.pts, strict=True):
            if base is None:
                base = pts - (after.seconds if after is not None else 0)
            yield number, pts - base, image
            number += 1


def _images(clip: Clip) -> Iterator[Image]:
    pixels = clip.pixels if clip.pixels.dtype is torch.uint8 else to_pixels(to_float(clip.pixels))
    for frame in pixels:
        yield np.ascontiguousarray(frame.permute(1, 2, 0).numpy())


class _OpenShot:
    """A shot that hasn't ended yet."""

    def __init__(self, first: int, seconds: Fraction) -> None:
        self.first, self.seconds, self.last = first, seconds, first
        self._best: ScoredFrame | None = None
        self._early: ScoredFrame | None = None
        """The best near the beginning, should the shot have no middle."""
        self._waiting: deque[ScoredFrame] = deque()
        self._dark: LineProfile | None = None

    def add(self, number: int, seconds: Fraction, image: Image, small: Image) -> None:
        """Take the next frame in."""
        grey = luma(small)
        self._dark = line_profile(grey) if self._dark is None else self._dark.with_frame(grey)
        frame = ScoredFrame(number, float(seconds), image, blur_score(grey))
        self.last = number
        if number < self.first + 2 * _SHOT_MARGIN + 1:
            self._early = _sharper(self._early, frame)
        if number >= self.first + _SHOT_MARGIN:
            self._waiting.append(frame)
            if len(self._waiting) > _SHOT_MARGIN:
                self._best = _sharper(self._best, self._waiting.popleft())

    def ended(self, then: ShotResumePoint) -> DetectedShot:
        """The shot, which has at least one frame."""
        best = self._best or self._early
        assert best is not None and self._dark is not None
        return DetectedShot(self.first, self.last, best, self._dark, then)


def _sharper(one: ScoredFrame | None, other: ScoredFrame) -> ScoredFrame:
    return other if one is None or other.soft < one.soft else one


def _thumbnail(small: Image) -> Clip:
    """What the cut detector compares."""
    scale = min(1.0, THUMBNAIL_SIDE / max(small.shape[:2]))
    size = (max(8, round(small.shape[1] * scale)), max(8, round(small.shape[0] * scale)))
    image = resize_area(small, size)
    return Clip(torch.from_numpy(image).permute(2, 0, 1)[None], (Fraction(0),))

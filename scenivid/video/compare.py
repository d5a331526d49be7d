"""Two videos in one, every frame of both, through our own readers and writer: side by side, or in a wipe."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.machine import atomic
from scenivid.pixels import Clip, Pixels, convert_depth
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.rgb import over_black
from scenivid.video.writing.writer import WriterSettings, open_writer

_BATCH = 4
"""Frames decoded at a time."""
_SAME = Fraction(1, 500)
"""Seconds within which two frames count as simultaneous: containers round to milliseconds."""


_ROUND_S = 4.0
"""Seconds in which the line goes from one video to the other and back, about."""
_REST, _SWEEP = 0.15, 0.3
"""Shares of a round for which the line rests at the start, and which it takes to cross the picture."""
_LARGEST_UPRIGHT = 1080
"""Width of an upright film, in pixels, at most: that of phones."""


def compare(
    first: Path,
    second: Path,
    output: Path,
    *,
    stacked: bool = False,
    wipe: bool = False,
    upright: bool = False,
    start: Fraction | None = None,
    duration: Fraction | None = None,
    overwrite: bool = False,
    progress: Callable[[int, int | None], None] | None = None,
    strip_location: bool = False,
) -> list[str]:
    """Write `first` and `second` into one video, scaled to the size of `first`.

    Every frame of both is shown at its time, counted from the first frame; HDR is tone-mapped as it is
    for styles. The output ends with the shorter one and has the sound of `first`.

    Args:
        first: on the left, or above.
        second: on the right, or below.
        output: where it goes.
        stacked: one above the other instead of side by side.
        wipe: one picture, in which a line wipes from `first` to `second` and back.
        upright: 4 to 5, for phones; what doesn't fit is cut off at the edges.
        start: seconds of `first` that are left out, as `second` was made from what follows.
        duration: seconds that are shown, at most.
        overwrite: replace an output that exists.
        progress: called with frames done and expected.
        strip_location: leave out the GPS location of `first`.

    Returns:
        What could not be kept, in sentences.

    Raises:
        InputError: one of the inputs is no video.
        OutputError: the output exists, is one of the inputs, or can't be written.
    """
    with (
        open_video(first, start=start, duration=duration) as one,
        open_video(second, duration=duration) as other,
    ):
        atomic.check_output(output, second, overwrite)
        info = one.info
        lengths = [
            float(length) for length in (duration, info.duration, other.info.duration) if length is not None
        ]
        layout = _Layout.of(info.height, info.width, stacked, wipe, upright, min(lengths, default=_ROUND_S))
        joined = replace(
            info,
            width=layout.width,
            height=layout.height,
            bit_depth=8,
            chroma="420",
            frames=None,
            names=(),
            alpha=False,
        )
        wanted = WriterSettings(overwrite=overwrite, strip_location=strip_location)
        with open_writer(output, joined, wanted, start=start, duration=duration) as writer:
            for count, (time, length, pictures) in enumerate(_together(_shown(one), _shown(other)), 1):
                pixels = layout.joined(pictures, float(time))[None]
                writer.write(Clip(pixels, (info.start + time,), (length,)))
                if progress is not None:
                    progress(count, one.frames)
    return writer.notes


@dataclass(frozen=True)
class _Layout:
    """Where the two pictures go. Sides are even, for players: a row or column less is no loss to look at."""

    part_height: int
    """Of one picture, in pixels."""
    part_width: int
    axis: int | None
    """1: one above the other; 2: side by side; None: a wipe."""
    round_s: float
    """Seconds of a wipe and back."""

    @classmethod
    def of(
        cls, height: int, width: int, stacked: bool, wipe: bool, upright: bool, length_s: float
    ) -> _Layout:
        """For a first video of this size; `length_s`: how long the film will be."""
        axis = None if wipe else 1 if stacked else 2
        if upright:
            axis = None if wipe else 1 if width >= height else 2
            whole = min(_LARGEST_UPRIGHT, width if axis != 2 else 2 * width)
            height, width = whole * 5 // 4, whole
            height, width = (
                height // (2 if axis == 1 else 1),
                width // (2 if axis == 2 else 1),
            )
        rounds = max(1, round(length_s / _ROUND_S))
        return cls(height - height % 2, width - width % 2, axis, length_s / rounds)

    @property
    def height(self) -> int:
        """Of the whole."""
        return self.part_height * (2 if self.axis == 1 else 1)

    @property
    def width(self) -> int:
        """Of the whole."""
        return self.part_width * (2 if self.axis == 2 else 1)

    def joined(self, pictures: tuple[Pixels, Pixels], time_s: float) -> Pixels:
        """Both in one, as they are `time_s` after the beginning."""
        one, other = (_fitted(picture, self.part_height, self.part_width) for picture in pictures)
        if self.axis is not None:
            return np.concatenate((one, other), axis=self.axis)
        edge = round(self.part_width * _line(time_s / self.round_s % 1))
        whole = np.concatenate((one[:, :, :edge], other[:, :, edge:]), axis=2)
        if 0 < edge < self.part_width:
            half = max(1, self.part_width // 400)
            whole[:, :, max(0, edge - half) : edge + half] = 255
        return whole


def _line(share: float) -> float:
    """Where the line stands in a round, from 1, all of the first video, to 0, all of the second."""
    back = 1 - _REST / 2 - _SWEEP / 2  # from here on it returns, quicker
    if share > back:
        return _eased((share - back) / (1 - back))
    return 1 - _eased((share - _REST) / _SWEEP)


def _eased(share: float) -> float:
    share = min(1.0, max(0.0, share))
    return share * share * (3 - 2 * share)


@dataclass(frozen=True, eq=False)
class _Frame:
    time: Fraction
    """Seconds after the first."""
    end: Fraction
    picture: Pixels
    """uint8, [3, H, W], transparency laid on black."""


def _shown(reader: VideoReader) -> Iterator[_Frame]:
    """The frames of one video as they look on a screen."""
    start: Fraction | None = None
    usual = 1 / reader.info.rate_hz if reader.info.rate_hz > 0 else Fraction(1, 25)
    for clip in reader.sdr_clips(_BATCH):
        pixels = clip.array if clip.opacity is None else over_black(clip.array, clip.opacity)
        lengths = clip.durations or (None,) * len(clip)
        for picture, pts, length in zip(convert_depth(pixels, np.uint8), clip.pts, lengths, strict=True):
            start = pts if start is None else start
            yield _Frame(pts - start, pts - start + (length or usual), picture)


def _together(
    one: Iterator[_Frame], other: Iterator[_Frame]
) -> Iterator[tuple[Fraction, Fraction, tuple[Pixels, Pixels]]]:
    """Each moment at which either changes: when, for how long at least, and both pictures."""
    sides = [one, other]
    now = [next(side, None) for side in sides]
    coming = [next(side, None) for side in sides]
    time = Fraction(0)
    while now[0] is not None and now[1] is not None:
        due = [frame.time for frame in coming if frame is not None]
        following = min(due, default=None)
        ends = [shown.end for shown, after in zip(now, coming, strict=True) if shown and after is None]
        end = min([*ends, *([] if following is None else [following])])
        yield time, max(end - time, _SAME), (now[0].picture, now[1].picture)
        if following is None or any(last <= following + _SAME for last in ends):
            return
        for index, frame in enumerate(coming):
            if frame is not None and frame.time <= following + _SAME:
                now[index], coming[index] = frame, next(sides[index], None)
        time = following


def _fitted(picture: Pixels, height: int, width: int) -> Pixels:
    """The picture at this size: scaled, and cut off at the edges where its shape is another."""
    if 0 <= picture.shape[1] - height <= 1 and 0 <= picture.shape[2] - width <= 1:
        return picture[:, :height, :width]
    scale = max(height / picture.shape[1], width / picture.shape[2])
    rows, columns = (
        min(have, round(want / scale)) for have, want in zip(picture.shape[1:], (height, width), strict=True)
    )
    top, left = (picture.shape[1] - rows) // 2, (picture.shape[2] - columns) // 2
    seen = picture[:, top : top + rows, left : left + columns]
    how = cv2.INTER_AREA if rows > height else cv2.INTER_CUBIC
    return np.stack([cv2.resize(plane, (width, height), interpolation=how) for plane in seen])

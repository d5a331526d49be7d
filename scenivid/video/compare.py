"""Before/after comparison videos: side by side, stacked or with a wipe."""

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
_TOLERANCE_S = Fraction(1, 500)
"""Seconds within which two frames count as simultaneous: containers round to milliseconds."""


_WIPE_PERIOD_S = 4.0
"""Approximate time in which the wipe moves from one video to the other and back."""
_REST, _SWEEP = 0.15, 0.3
"""Fractions of a period for which the wipe rests at the start, and which it takes to cross the frame."""
_MAX_VERTICAL_WIDTH = 1080
"""In pixels; the usual width of phone videos."""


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
    for styles. The output ends with the shorter one and has the audio of `first`.

    Args:
        first: on the left, or above.
        second: on the right, or below.
        stacked: one above the other instead of side by side.
        wipe: show one frame, in which a line wipes from `first` to `second` and back.
        upright: crop to a vertical 4:5 frame, for phones.
        start: seconds of `first` to skip, because `second` was made from what follows.
        duration: maximum length in seconds.
        overwrite: replace an output that exists.
        progress: called with frames done and expected.
        strip_location: leave out the GPS location of `first`.

    Returns:
        Notes for the user about anything that could not be preserved.

    Raises:
        InputError: one of the inputs is not a video.
        OutputError: the output exists, is one of the inputs, or can't be written.
    """
    with (
        open_video(first, start=start, duration=duration) as reader_a,
        open_video(second, duration=duration) as reader_b,
    ):
        atomic.check_output(output, second, overwrite)
        info = reader_a.info
        lengths = [
            length for length in (duration, info.duration, reader_b.info.duration) if length is not None
        ]
        length_s = float(min(lengths)) if lengths else _WIPE_PERIOD_S
        layout = _Layout.of(info.height, info.width, stacked, wipe, upright, length_s)
        output_info = replace(
            info,
            width=layout.width,
            height=layout.height,
            bit_depth=8,
            chroma="420",
            frames=None,
            names=(),
            alpha=False,
        )
        settings = WriterSettings(overwrite=overwrite, strip_location=strip_location)
        with open_writer(output, output_info, settings, start=start, duration=duration) as writer:
            pairs = _synchronize(_display_frames(reader_a), _display_frames(reader_b))
            for count, (time, length, images) in enumerate(pairs, 1):
                pixels = layout.combine(images, float(time))[None]
                writer.write(Clip(pixels, (info.start + time,), (length,)))
                if progress is not None:
                    progress(count, reader_a.frames)
    return writer.notes


@dataclass(frozen=True)
class _Layout:
    """The arrangement of the two videos. Sizes are rounded down to even numbers, which players need."""

    part_height: int
    """Height of each video, in pixels."""
    part_width: int
    axis: int | None
    """1: one above the other; 2: side by side; None: a wipe."""
    period_s: float
    """Duration of one wipe and its return."""

    @classmethod
    def of(
        cls, height: int, width: int, stacked: bool, wipe: bool, upright: bool, length_s: float
    ) -> _Layout:
        """Choose the layout for a first video of this size and an output of `length_s` seconds."""
        axis = None if wipe else 1 if stacked else 2
        if upright:
            axis = None if wipe else 1 if width >= height else 2
            total_width = min(_MAX_VERTICAL_WIDTH, width if axis != 2 else 2 * width)
            height = total_width * 5 // 4 // (2 if axis == 1 else 1)
            width = total_width // (2 if axis == 2 else 1)
        periods = max(1, round(length_s / _WIPE_PERIOD_S))
        return cls(height - height % 2, width - width % 2, axis, length_s / periods)

    @property
    def height(self) -> int:
        return self.part_height * (2 if self.axis == 1 else 1)

    @property
    def width(self) -> int:
        return self.part_width * (2 if self.axis == 2 else 1)

    def combine(self, images: tuple[Pixels, Pixels], time_s: float) -> Pixels:
        """Combine both images into the output frame at `time_s`."""
        first, second = (_crop_to_fill(image, self.part_height, self.part_width) for image in images)
        if self.axis is not None:
            return np.concatenate((first, second), axis=self.axis)
        edge = round(self.part_width * _wipe_position(time_s / self.period_s % 1))
        combined = np.concatenate((first[:, :, :edge], second[:, :, edge:]), axis=2)
        if 0 < edge < self.part_width:
            half = max(1, self.part_width // 400)
            combined[:, :, max(0, edge - half) : edge + half] = 255
        return combined


def _wipe_position(phase: float) -> float:
    """Position of the wipe at this phase of its period: 1 shows only the first video, 0 only the second."""
    return_phase = 1 - _REST / 2 - _SWEEP / 2  # from here on it returns, quicker
    if phase > return_phase:
        return _smoothstep((phase - return_phase) / (1 - return_phase))
    return 1 - _smoothstep((phase - _REST) / _SWEEP)


def _smoothstep(phase: float) -> float:
    phase = min(1.0, max(0.0, phase))
    return phase * phase * (3 - 2 * phase)


@dataclass(frozen=True, eq=False)
class _Frame:
    time: Fraction
    """Seconds after the first frame."""
    end: Fraction
    image: Pixels
    """uint8, [3, H, W], composited over black."""


def _display_frames(reader: VideoReader) -> Iterator[_Frame]:
    """Yield the frames of a video as opaque 8-bit SDR."""
    start: Fraction | None = None
    default_duration = 1 / reader.info.rate_hz if reader.info.rate_hz > 0 else Fraction(1, 25)
    for clip in reader.sdr_clips(_BATCH):
        pixels = clip.array if clip.opacity is None else over_black(clip.array, clip.opacity)
        lengths = clip.durations or (None,) * len(clip)
        for image, pts, length in zip(convert_depth(pixels, np.uint8), clip.pts, lengths, strict=True):
            start = pts if start is None else start
            yield _Frame(pts - start, pts - start + (length or default_duration), image)


def _synchronize(
    first: Iterator[_Frame], second: Iterator[_Frame]
) -> Iterator[tuple[Fraction, Fraction, tuple[Pixels, Pixels]]]:
    """Yield time, minimum duration and both images whenever either video changes its frame."""
    sides = [first, second]
    current = [next(side, None) for side in sides]
    upcoming = [next(side, None) for side in sides]
    time = Fraction(0)
    while current[0] is not None and current[1] is not None:
        due = [frame.time for frame in upcoming if frame is not None]
        following = min(due, default=None)
        ends = [now.end for now, after in zip(current, upcoming, strict=True) if now and after is None]
        end = min([*ends, *([] if following is None else [following])])
        yield time, max(end - time, _TOLERANCE_S), (current[0].image, current[1].image)
        if following is None or any(last <= following + _TOLERANCE_S for last in ends):
            return
        for index, frame in enumerate(upcoming):
            if frame is not None and frame.time <= following + _TOLERANCE_S:
                current[index], upcoming[index] = frame, next(sides[index], None)
        time = following


def _crop_to_fill(image: Pixels, height: int, width: int) -> Pixels:
    """Scale an image to cover this size, and crop it to its centre."""
    if 0 <= image.shape[1] - height <= 1 and 0 <= image.shape[2] - width <= 1:
        return image[:, :height, :width]
    scale = max(height / image.shape[1], width / image.shape[2])
    rows, columns = min(image.shape[1], round(height / scale)), min(image.shape[2], round(width / scale))
    top, left = (image.shape[1] - rows) // 2, (image.shape[2] - columns) // 2
    cropped = image[:, top : top + rows, left : left + columns]
    interpolation = cv2.INTER_AREA if rows > height else cv2.INTER_CUBIC
    return np.stack([cv2.resize(plane, (width, height), interpolation=interpolation) for plane in cropped])

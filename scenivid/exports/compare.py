"""Before/after comparison videos: side by side, stacked or with a wipe, and cropped to a shape."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from scenivid.errors import ConfigError
from scenivid.exports.frame_pairs import open_pair, synchronize
from scenivid.exports.labels import TEXTS, add_label
from scenivid.exports.publishing import publish_export
from scenivid.imaging.jit.kernels import ease
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.machine import atomic
from scenivid.machine.times import Time
from scenivid.pixels import Clip, Pixels
from scenivid.video.patterns import is_image_file
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.writing.location import put_location_first
from scenivid.video.writing.video_track.segments import WorkDirectory
from scenivid.video.writing.writer import WriterSettings, open_writer


class Framing(NamedTuple):
    """Where a crop lies, in fractions of the frame's width and height."""

    x: float
    y: float
    min_width: float = 0.0
    """A crop that would be narrower shows this width, with blurred bars above and below."""


Point = tuple[float, float]
"""x and y as fractions of the frame's width and height."""
Focus = Callable[[float], Point | Framing]
"""From seconds after the first frame to the point on which a crop is centred."""
CENTRE: Point = 0.5, 0.5
SHAPES = {"9:16": (9, 16), "4:5": (4, 5), "1:1": (1, 1), "source": None}
"""Width to height. With 'source', nothing is cropped."""
_WIPE_PERIOD_S = 4.0
"""Approximate time in which the wipe moves from one video to the other and back."""
_REST = 0.15
"""Fraction of a period for which the wipe rests at the start."""
_SWEEP = 0.3
"""Fraction of a period that the wipe takes to cross the frame."""
_MAX_WIDTH = 1080
"""In pixels; the usual width of phone videos."""
_BAR_PIXELS = 24
"""Side to which the image behind blurred bars is reduced."""
_BAR_BRIGHTNESS = 0.6
"""Factor that sets the bars apart from the image."""


def compare(
    first: Path,
    second: Path,
    output: Path,
    *,
    stacked: bool = False,
    wipe: bool = False,
    vertical: bool = False,
    start: Time | None = None,
    duration: Time | None = None,
    end: Time | None = None,
    overwrite: bool = False,
    progress: Callable[[int, int | None], None] | None = None,
    strip_location: bool = True,
    shape: str | None = None,
    alone: bool = False,
    labels: bool = False,
    find_focus: Callable[[VideoReader], Focus] | None = None,
    position: float = 0.5,
    fps: Fraction | None = None,
    language: str = "en",
    full_width: bool = False,
    audio: str = "auto",
    tone_map: str = "auto",
    order: str = "auto",
) -> list[str]:
    """Write `first` and `second` into one video, scaled to the size of `first`.

    The output covers the time that both have in common (see `align`), shows every frame of both, and has the
    audio of `first`. A still image is held. HDR is tone-mapped as it is for styles.

    Args:
        first: on the left, or above.
        second: on the right, or below.
        stacked: one above the other instead of side by side.
        wipe: show one frame, in which a line wipes from `first` to `second` and back.
        vertical: crop to a vertical 4:5 frame, for phones.
        start: the part of `first` to skip; None finds where `second` begins.
        duration: maximum length.
        end: the time of `first` before which to stop, in place of `duration`.
        overwrite: replace an output that exists.
        progress: called with frames done and expected.
        strip_location: leave out the GPS location of `first`.
        shape: one of `SHAPES`, which replaces `vertical`. A wipe then ends on `second`. Two videos are
            arranged so that the least is cropped, unless they are `stacked`.
        alone: show only `second`.
        labels: write "Before" on `first`, and "After" on `second`.
        find_focus: called with the reader of `first` if frames are cropped.
        position: of the crop without `find_focus`, from 0 (left or top) to 1 (right or bottom).
        fps: frame rate of image sequences; by default, they follow the other input.
        language: of the labels: en, de, es, ja or zh.
        full_width: make a cropped `shape` 1080 pixels wide, even from a smaller source.
        audio: 'auto' or 'copy', as in `WriterSettings`.
        tone_map: the curve from HDR to SDR, as in `ReadSettings`.
        order: of image sequences, likewise.

    Returns:
        Notes for the user about the alignment, and about anything that could not be preserved.

    Raises:
        ConfigError: the shape or the language is unknown, or `fps` is given without an image sequence.
        InputError: one of the inputs is not a video.
        OutputError: the output exists, is one of the inputs, or can't be written.
    """
    if shape is not None and shape not in SHAPES:
        raise ConfigError(f"shape must be one of {', '.join(SHAPES)}, got {shape!r}")
    if language not in TEXTS:
        raise ConfigError(f"language must be one of {', '.join(TEXTS)}, got {language!r}")
    atomic.check_output(output, second, overwrite)
    is_image = is_image_file(output) and not (wipe and output.suffix.lower() == ".webp")
    animate = bool(wipe or shape or duration or end) and not is_image
    reading = ReadSettings(tone_map=tone_map, order=order)

    def write(work: WorkDirectory | None) -> tuple[int, list[str]]:
        with open_pair(first, second, (start, duration, end), fps, animate, reading) as inputs:
            info = inputs.info
            length_s = float(info.duration or _WIPE_PERIOD_S)
            aspects = [float(one.info.sample_aspect) if shape else 1.0 for one in inputs.readers]
            size = info.height, round(info.width * aspects[0])
            layout = _Layout.of(*size, stacked, wipe or alone, vertical, shape, full_width)
            output_info = replace(
                info,
                width=layout.width,
                height=layout.height,
                bit_depth=8,
                chroma="420",
                frames=info.frames if is_image else None,
                names=(),
                alpha=False,
                sample_aspect=Fraction(1) if shape else info.sample_aspect,
            )
            settings = WriterSettings(overwrite=overwrite, strip_location=strip_location, audio=audio)
            with open_writer(
                output, output_info, settings, start=inputs.start, duration=inputs.duration, work=work
            ) as writer:
                ratio = layout.part_width * size[0] / (layout.part_height * size[1])
                focus = find_focus(inputs.readers[0]) if find_focus and abs(ratio - 1) > 0.02 else None
                sweep, origin = _single_wipe if shape else _repeated_wipe, None
                for count, (time, length, images) in enumerate(synchronize(*inputs.frames), 1):
                    origin = time if origin is None else origin
                    edge = 0.5 if info.frames == 1 else sweep(float(time - origin), length_s)
                    hidden = int(alone or (wipe and edge == 0))
                    shown = list(zip(images, aspects, strict=True))[hidden:]
                    parts = [
                        _crop_to_fill(*one, layout, focus(float(time)) if focus else position)
                        for one in shown
                    ]
                    if labels:
                        parts = [
                            add_label(part, side == 1, language) for side, part in enumerate(parts, hidden)
                        ]
                    # The writer trims the other tracks to these timestamps, which must be those of `first`.
                    writer.write(Clip(layout.combine(parts, edge)[None], (info.start + time,), (length,)))
                    if progress is not None:
                        progress(count, info.frames and max(count, info.frames))
        return count, put_location_first([*inputs.notes, *writer.notes])

    framing = stacked, wipe, vertical, shape, alone, bool(find_focus), position, full_width
    options = framing, (start, duration, end), fps, reading, labels, language, strip_location, audio
    return publish_export((first, second), output, options, overwrite, write)


def compare_frames(
    first: Pixels, second: Pixels, shape: str, show: str, focus: Point | Framing | float, language: str
) -> Pixels:
    """Arrange two images with square pixels, [3, H, W], as `compare` does for a `shape`.

    Args:
        show: 'wipe', which is half done, 'both', or 'result'.
        focus: the centre of the crop, or its `position`.
    """
    _, height, width = first.shape
    layout = _Layout.of(height, width, False, show != "both", False, shape)
    before, after = (_crop_to_fill(image, 1.0, layout, focus) for image in (first, second))
    if show == "result":
        return after
    return layout.combine([add_label(before, False, language), add_label(after, True, language)], 0.5)


@dataclass(frozen=True)
class _Layout:
    """The arrangement of the two videos. The whole has even sides, which players need."""

    part_height: int
    """Height of each video, in pixels."""
    part_width: int
    axis: int | None
    """1: one above the other; 2: side by side; None: a wipe, or one video."""

    @classmethod
    def of(
        cls,
        height: int,
        width: int,
        stacked: bool,
        single: bool,
        vertical: bool,
        shape: str | None,
        full_width: bool = False,
    ) -> _Layout:
        """Choose the layout for a first video of this size; `single` is for one image instead of two."""
        axis = None if single else 1 if stacked else 2
        if shape and (sides := SHAPES[shape]):
            across, down = sides
            total_width = _MAX_WIDTH if full_width else min(_MAX_WIDTH, height, width)
            unit = 2 * max(1, total_width // (2 * across))
            # Stacked parts are twice as wide as the shape, and those side by side half as wide.
            axis = 1 if axis and width * down >= 0.98 * height * across else axis
            return cls(unit * down // (2 if axis == 1 else 1), unit * across // (2 if axis == 2 else 1), axis)
        if shape:
            axis = 1 if axis and width > height else axis
        elif vertical:
            axis = None if single else 1 if width >= height else 2
            total_width = min(_MAX_WIDTH, width if axis != 2 else 2 * width)
            height = total_width * 5 // 4 // (2 if axis == 1 else 1)
            width = total_width // (2 if axis == 2 else 1)
        return cls(height - height % 2, width - width % 2, axis)

    @property
    def height(self) -> int:
        return self.part_height * (2 if self.axis == 1 else 1)

    @property
    def width(self) -> int:
        return self.part_width * (2 if self.axis == 2 else 1)

    def combine(self, parts: list[Pixels], position: float) -> Pixels:
        """Combine the parts into a frame. A wipe shows the first up to `position`, a share of the width."""
        if self.axis is not None or len(parts) == 1:
            return np.concatenate(parts, axis=self.axis or 1)
        (first, second), edge = parts, round(self.part_width * position)
        combined = np.concatenate((first[:, :, :edge], second[:, :, edge:]), axis=2)
        if 0 < edge < self.part_width:
            half = max(1, self.part_width // 400)
            combined[:, :, max(0, edge - half) : edge + half] = 255
        return combined


def _single_wipe(time_s: float, length_s: float) -> float:
    """Position of a wipe that reveals the second video once, at the start."""
    unit_s = min(1.0, max(length_s, 0.1) / 4)
    return 1 - ease(ramp(time_s / unit_s, 0.8, 2.0))


def _repeated_wipe(time_s: float, length_s: float) -> float:
    """Position of a wipe that returns, so that the video loops: 1 shows the first video, 0 the second."""
    phase = time_s * max(1, round(length_s / _WIPE_PERIOD_S)) / (length_s or 1) % 1
    return_phase = 1 - _REST / 2 - _SWEEP / 2  # from here on it returns, quicker
    if phase > return_phase:
        return ease(ramp(phase, return_phase, 1))
    return 1 - ease(ramp(phase, _REST, _REST + _SWEEP))


def _crop_to_fill(
    image: Pixels, pixel_aspect: float, layout: _Layout, focus: Point | Framing | float
) -> Pixels:
    """Scale an image to cover a part of the layout, and crop it around a point or at a position."""
    size = np.array([layout.part_width, layout.part_height])
    sides = np.array(image.shape[:0:-1])
    if pixel_aspect == 1 and np.isin(sides - size, (0, 1)).all():
        return image[:, : size[1], : size[0]]
    ratio = size[0] * sides[1] / (size[1] * sides[0] * pixel_aspect)
    extent = sides * np.minimum((ratio, 1 / ratio), 1)
    if isinstance(focus, Framing):
        width = min(focus.min_width, 1) * sides[0]
        bar = int(size[1] * (1 - extent[0] / max(width, extent[0])) / 2)
        rows = size[1] - 2 * bar  # with unequal bars, the image would jitter during a zoom
        focus = focus.x, focus.y
        if rows < size[1]:
            wide = _crop_to_fill(image, pixel_aspect, replace(layout, part_height=rows), focus)
            return _with_blurred_bars(wide, layout.part_height)
    corner = focus * sides - extent / 2 if isinstance(focus, tuple) else focus * (sides - extent)
    corner = np.clip(corner, 0, sides - extent)
    if (extent > 1.3 * size).any():
        (left, top), (columns, rows) = corner.astype(int), np.ceil(extent - 0.01).astype(int)
        planes = image[:, top : top + rows, left : left + columns]
        return np.stack([cv.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in planes])
    # A crop that moves by whole pixels would judder once it is enlarged.
    matrix = np.column_stack([np.diag(extent / size), corner + extent / size / 2 - 0.5])
    how = {"flags": cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, "borderMode": cv2.BORDER_REPLICATE}
    return np.stack([cv.warpAffine(plane, matrix, size, **how) for plane in image])


def _with_blurred_bars(image: Pixels, height: int) -> Pixels:
    """Centre an image in front of a blurred and stretched copy of that height."""
    _, rows, width = image.shape
    padded = np.empty((3, height, width), image.dtype)
    for plane, out in zip(image, padded, strict=True):
        small = cv.resize(plane, (_BAR_PIXELS, _BAR_PIXELS), interpolation=cv2.INTER_AREA)
        out[:] = cv.resize(cv.GaussianBlur(small * np.float32(_BAR_BRIGHTNESS), (0, 0), 2), (width, height))
    top = (height - rows) // 2
    padded[:, top : top + rows] = image
    return padded

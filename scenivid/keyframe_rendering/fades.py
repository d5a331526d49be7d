"""Finds where a video fades to or from black or white, so that the painting fades with it.

A fade is undone in the source before it is tracked or redrawn, and then applied to the result.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import cv
from scenivid.pixels import Bitmap

_ENTRY = "fades"
_ROW = np.dtype([("time_s", "f8"), ("level", "f4"), ("colour", "u1"), ("number", "i4")])
_CELLS = (12, 8)
"""Columns and rows of the grey cells by which frames are compared."""
_MIN_STEP = 0.002
"""Fraction by which each frame of a fade loses contrast, at least."""
_MIN_FRAMES = 3
_DEEP = 0.6
"""Level below which a loss of contrast is a fade. A camera's exposure changes less."""
_MAX_TINT = 40
"""Distance, in 8-bit levels, of the colour that a fade approaches from black or white."""
_SAME_SCENE = 0.7
"""Correlation of a fade's first frame with its middle one. A pan to a dark wall has less."""
_BLANK = 2.0
"""Contrast, in 8-bit levels, below which a frame shows nothing."""
_MIN_UNDONE = 0.04
"""Lowest level by which a frame is divided."""
_PAINTED_LEVEL = 0.85
"""A keyframe below this level shows the fade's light as its painter wanted it."""
_SAME_TIME_S = 1e-4


@dataclass(frozen=True)
class Fade:
    """How far one frame has faded."""

    level: float
    """The contrast that remains, 0 to 1."""
    colour: int
    """0 for black, or 255 for white."""

    def undo(self, image: Bitmap) -> Bitmap:
        """Restore the contrast of an RGB frame."""
        gain = 1 / max(self.level, _MIN_UNDONE)
        return np.asarray(cv.addWeighted(image, gain, image, 0, self.colour * (1 - gain)))

    def apply(self, image: Bitmap) -> Bitmap:
        """Fade an RGB or premultiplied RGBA image."""
        alpha = image[..., 3:] / np.float32(255) if image.shape[2] == 4 else 1
        result = image.copy()
        result[..., :3] = np.rint(
            np.float32(self.level) * image[..., :3] + (1 - self.level) * self.colour * alpha
        )
        return result


@dataclass(frozen=True, eq=False)
class Fades:
    """The faded frames of a video."""

    rows: NDArray[Any]
    """Of `_ROW`, in order of time. Frames of one fade have the same number."""

    @classmethod
    def detect(cls, times_s: NDArray[np.float64], cells: Bitmap) -> Fades:
        """Examine each frame's presentation time and `fade_cells`."""
        rows = np.zeros(len(times_s), _ROW)
        rows["time_s"], rows["level"] = times_s, 1
        values = cells.reshape(len(cells), -1).astype(np.float32)
        for order in (np.arange(len(rows)), np.arange(len(rows))[::-1]):
            for start, levels, colour in _find_fade_outs(values[order]):
                frames = order[start : start + len(levels)]
                for frame, level in zip(frames, levels, strict=True):
                    if level < rows["level"][frame]:
                        rows[frame] = times_s[frame], level, colour, frames[0]
        return cls(rows[rows["level"] < 1])

    @classmethod
    def read(cls, entries: Mapping[str, NDArray[Any]]) -> Fades:
        """Read them from a tracking index. Those of earlier releases have none."""
        return cls(entries.get(_ENTRY, np.zeros(0, _ROW)))

    def as_entries(self) -> Iterator[tuple[str, NDArray[Any]]]:
        if len(self.rows):
            yield _ENTRY, self.rows

    def at(self, time_s: float) -> Fade | None:
        """Return the fade of the frame at a presentation time, if it has one."""
        rows = self._rows_at([time_s])
        return Fade(float(rows["level"][0]), int(rows["colour"][0])) if len(rows) else None

    def without(self, key_times_s: Sequence[float]) -> Fades:
        """Leave out the fades within which a frame has been painted."""
        painted = self._rows_at(key_times_s)
        return Fades(
            self.rows[~np.isin(self.rows["number"], painted["number"][painted["level"] < _PAINTED_LEVEL])]
        )

    def identify(self, times_s: Sequence[float] | NDArray[np.float64]) -> list[bytes]:
        """Return what a cache key needs for these frames; nothing unless one has faded."""
        rows = self._rows_at(times_s)
        return [rows.tobytes()] if len(rows) else []

    def _rows_at(self, times_s: Sequence[float] | NDArray[np.float64]) -> NDArray[Any]:
        first, end = (
            np.searchsorted(self.rows["time_s"], np.add(times_s, side * _SAME_TIME_S)) for side in (-1, 1)
        )
        return self.rows[first[first < end]]


def fade_cells(thumbnail: Bitmap) -> Bitmap:
    """Reduce a frame, [h, w, 3], to what `Fades.detect` needs."""
    return np.asarray(cv2.resize(thumbnail, _CELLS, interpolation=cv2.INTER_AREA).mean(2).round(), np.uint8)


def _find_fade_outs(cells: NDArray[np.float32]) -> Iterator[tuple[int, NDArray[np.float32], int]]:
    """Yield each fade-out's first frame, its levels from there on, and its colour; `cells` is [frames, n]."""
    contrast = cells.std(1)
    start = 0
    while start < len(cells) - 1:
        end = start
        while end + 1 < len(cells) and contrast[end + 1] < (1 - _MIN_STEP) * contrast[end]:
            end += 1
        if (
            end - start >= _MIN_FRAMES
            and contrast[end] < _DEEP * contrast[start]
            and contrast[start] > 4 * _BLANK
        ):
            level = contrast[end] / contrast[start]
            tint = (cells[end].mean() - level * cells[start].mean()) / (1 - level)
            colour = 255 * int(tint > 127)
            middle = start + int(np.abs(contrast[start:end] - (contrast[start] + contrast[end]) / 2).argmin())
            if (
                abs(tint - colour) < _MAX_TINT
                and middle > start
                and _correlate(cells[start], cells[middle]) > _SAME_SCENE
            ):
                # It lasts while the frames stay blank, or show the same scene as dimly.
                while end + 1 < len(cells) and contrast[end + 1] < _DEEP * contrast[start]:
                    if contrast[end + 1] > _BLANK and _correlate(cells[end], cells[end + 1]) < _SAME_SCENE:
                        break
                    end += 1
                # The distance from the colour is a steadier measure than the contrast, which motion changes.
                distance = np.abs(cells[start : end + 1].mean(1) - colour)
                yield start, (distance / max(distance[0], 1)).clip(0, 1), colour
        start = end + 1 if end == start else end


def _correlate(first: NDArray[np.float32], second: NDArray[np.float32]) -> float:
    first, second = first - first.mean(), second - second.mean()
    return float(first @ second / (np.sqrt((first @ first) * (second @ second)) + 1e-6))

"""Detection of letterbox bars and margins: black or white borders that are not part of the image.

Bars have one level, end at a straight edge, and come in pairs of about equal width, unless they are very
thin. Subtitles inside a bar don't end it. Bars are detected in the first frame of a shot that shows their
edge. Later, they narrow when the image enters them, and widen only as an empty, black pair.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import astuple, dataclass
from math import ceil, floor

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_709
from scenivid.pixels import Pixels

_BLACK = 32
"""Luma up to which a bar is black."""
_WHITE = 224
"""Luma from which a margin is white."""
_NOISE = 12
"""Deviation from a bar's level that compression and scanning can cause."""
_STRAY = 0.02
"""Fraction of a line's pixels that may deviate by more than `_NOISE` in an empty bar."""
_LIT = 0.5
"""Fraction of deviating pixels from which a line is part of the image. Subtitles mostly cover less."""
_ENTERED = 0.25
"""The same fraction for a bar that has already been detected."""
_MAX_WIDTH = 0.4
"""Widest bar, as a fraction of the side. A vertical video in a 16:9 frame has 0.34."""
_MAX_UNPAIRED = 0.01
"""Widest bar without an opposite one, as a fraction of the side."""
_UNEVEN = 0.12
"""Largest difference between opposite bars, as a fraction of the wider one."""
_SMEARED = 4
"""Lines over which an edge may spread."""
_SAMPLES = 480
"""Approximate number of pixels that are sampled in a line."""
_MIN_SIDE = 48
"""Frames with a shorter side than this, in pixels, never have bars."""
INNER = 2
"""Lines next to a bar that scaling may have darkened."""


@dataclass(frozen=True)
class Bars:
    """The widths of a frame's bars in pixels; all are 0 if it has none."""

    top: int = 0
    bottom: int = 0
    left: int = 0
    right: int = 0

    def __bool__(self) -> bool:
        return any(astuple(self))

    def lacks(self, other: Bars) -> bool:
        """Whether one of the other bars is missing from these."""
        return any(theirs and not own for own, theirs in zip(astuple(self), astuple(other), strict=True))

    def content(self, size: tuple[int, int], of: tuple[int, int] | None = None) -> tuple[slice, slice]:
        """Rows and columns that surely show the image.

        Args:
            size: height and width of the frame.
            of: height and width of a resized copy, if the slices are wanted for that.
        """
        copy = of or size
        return (
            _within(self.top, self.bottom, size[0], copy[0]),
            _within(self.left, self.right, size[1], copy[1]),
        )


def _within(first: int, last: int, length: int, copy: int) -> slice:
    begin, end = (width and width + INNER for width in (first, last))
    return slice(ceil(begin * copy / length), floor((length - end) * copy / length))


@dataclass(frozen=True)
class LumaSampler:
    """Computes parts of a frame's luma on demand."""

    size: tuple[int, int]
    """Height and width."""
    part: Callable[[slice, slice], NDArray[np.uint8]]
    """Returns the luma of the given rows and columns, 0 (black) to 255 (white)."""


def rgb_luma_sampler(planes: Pixels) -> LumaSampler:
    """A sampler for integer RGB, [3, H, W]."""
    weights = np.array(LUMA_709) * (255 / np.iinfo(planes.dtype).max)

    def part(rows: slice, columns: slice) -> NDArray[np.uint8]:
        red, green, blue = (
            plane[rows, columns] * np.float32(w) for plane, w in zip(planes, weights, strict=True)
        )
        luma: NDArray[np.float32] = np.rint(red + green + blue)
        return luma.astype(np.uint8)

    return LumaSampler((planes.shape[1], planes.shape[2]), part)


@dataclass(frozen=True)
class BarDetector:
    """The state of bar detection after some frames of a video."""

    bars: Bars = Bars()
    """The bars of the last frame."""
    settled: bool = False
    """Whether an edge, or the image itself, has been seen at the border since the shot began."""
    last_seen: Bars = Bars()
    """The last bars that were detected. In dark frames, they are assumed to persist."""

    def after(self, luma: LumaSampler, cut: bool) -> BarDetector:
        """The state after one more frame; `cut` says whether it begins a shot."""
        if cut or not self.settled:
            found = _detect(luma)
            if found is not None:
                return BarDetector(found, True, found)
            dark = self.last_seen if _are_empty(self.last_seen, luma) else Bars()
            return BarDetector(dark, False, dark)
        bars = self.bars
        if not _bars_persist(bars, luma):
            bars = Bars(*map(min, astuple(bars), astuple(_detect(luma) or Bars())))
        bars = _widen(bars, luma)
        return BarDetector(bars, True, bars)

    def narrowed_to(self, bars: Bars) -> BarDetector:
        """The state in which the last frame has only these bars. The others don't return in dark frames."""
        return self if bars == self.bars else BarDetector(bars, self.settled, bars)

    def as_array(self) -> NDArray[np.int64]:
        """The state as integers, for saving."""
        return np.array([*astuple(self.bars), self.settled, *astuple(self.last_seen)])

    @classmethod
    def of_array(cls, numbers: NDArray[np.int64]) -> BarDetector:
        """The inverse of `as_array`."""
        values = numbers.tolist()
        return cls(Bars(*values[:4]), bool(values[4]), Bars(*values[5:]))


def detect_bars(luma: LumaSampler) -> Bars:
    """The bars or margins of a single image."""
    return BarDetector().after(luma, True).bars


def _detect(luma: LumaSampler) -> Bars | None:
    """The bars of one frame; None if its border is too dark to tell."""
    height, width = luma.size
    if min(height, width) < _MIN_SIDE:
        return Bars()
    beside = _pair(luma, 1, slice(0, height))
    left, right = beside or (0, 0)
    above = _pair(luma, 0, slice(left, width - right))
    if above is not None and any(above) and beside != (0, 0):  # between bars, more is lit of each column
        beside = _pair(luma, 1, slice(above[0], height - above[1]))
    if (above is None or beside is None) and not any((*(above or ()), *(beside or ()))):
        return None
    return Bars(*(above or (0, 0)), *(beside or (0, 0)))


def _widen(bars: Bars, luma: LumaSampler) -> Bars:
    """Add bars that have appeared or grown during a shot.

    Every frame is a new chance of a false detection, so this is stricter than at a cut: opposite bars must
    both grow, and be black and empty. A mistake then affects only areas that are black anyway.
    """
    pairs = [(bars.top, bars.bottom), (bars.left, bars.right)]
    axes = [axis for axis, pair in enumerate(pairs) if _is_black_beyond(luma, axis, pair)]
    if not axes or not (found := _detect(luma)) or not _are_empty(found, luma):
        return bars
    for axis in axes:
        first, last = (found.top, found.bottom) if axis == 0 else (found.left, found.right)
        if first > pairs[axis][0] and last > pairs[axis][1]:
            pairs[axis] = first, last
    return Bars(*pairs[0], *pairs[1])


def _is_black_beyond(luma: LumaSampler, axis: int, widths: tuple[int, int]) -> bool:
    """Whether the image's first and last line between two bars are mostly black."""
    ends = widths[0], luma.size[axis] - widths[1] - 1
    whole = slice(0, luma.size[1 - axis])
    lines = (_lines(luma, axis, slice(end, end + 1), whole) for end in ends)
    return all((line > _BLACK).mean() <= _ENTERED for line in lines)


def _pair(luma: LumaSampler, axis: int, across: slice) -> tuple[int, int] | None:
    """Widths of the bars at both ends of an axis; None where no edge is seen.

    Args:
        axis: 0 for rows, 1 for columns.
        across: part of the other axis that is looked at.
    """
    length = luma.size[axis]
    deep = round(_MAX_WIDTH * length)
    step = max(1, (across.stop - across.start) // _SAMPLES)
    others = slice(across.start, across.stop, step)
    found: list[tuple[int | None, bool]] = []
    for lines in (slice(0, deep), slice(length - deep, length)):
        first = lines.start if lines.start == 0 else length - 1
        if not _uniform(_lines(luma, axis, slice(first, first + 1), others)):
            found.append((0, True))
            continue
        part = _lines(luma, axis, lines, others)
        found.append(_edge(part if first == 0 else part[::-1]))
    (one, one_clean), (two, two_clean) = found
    alone = _MAX_UNPAIRED * length
    if one is None or two is None:
        return (0, 0) if 0 in (one, two) else None
    if max(one, two) > alone:
        partners = abs(one - two) <= max(2, _UNEVEN * max(one, two))
        if not (partners and (one_clean or two_clean)):
            one, two = (width if width <= alone else 0 for width in (one, two))
    return one, two


def _lines(luma: LumaSampler, axis: int, lines: slice, across: slice) -> NDArray[np.uint8]:
    """Rows for axis 0, and transposed columns for axis 1."""
    return luma.part(lines, across) if axis == 0 else luma.part(across, lines).T


def _uniform(line: NDArray[np.uint8]) -> bool:
    """Whether a line is evenly black or white."""
    level = np.median(line)
    return bool((level <= _BLACK or level >= _WHITE) and _deviating(line, level)[0] <= _STRAY)


def _deviating(lines: NDArray[np.uint8], level: np.floating) -> NDArray[np.float64]:
    """The fraction of each line's pixels that deviate from a level."""
    low, high = max(0, int(level) - _NOISE), min(255, int(level) + _NOISE)
    return np.asarray(((lines < low) | (lines > high)).mean(axis=1))


def _edge(lines: NDArray[np.uint8]) -> tuple[int | None, bool]:
    """The width of the bar at the start of `lines` (None without a sharp edge), and whether it is empty."""
    other = _deviating(lines, np.median(lines[0]))
    lit = np.flatnonzero(sliding_window_view(other, _SMEARED).min(axis=1) >= _LIT)
    if not len(lit):
        return None, True
    width = first = int(lit[0])
    while first - width < _SMEARED and other[width - 1] > _STRAY:
        width -= 1
    inner = lines[min(first + 1, len(lines) - 1)].astype(np.int16)
    if other[width - 1] > _STRAY or (abs(inner - lines[width - 1]) > _NOISE).mean() < _LIT:
        return None, True
    return width, bool((other[:width] <= _STRAY).all())


def _strips(bars: Bars, size: tuple[int, int]) -> list[tuple[int, slice, int]]:
    """Axis and lines of each bar, and its line next to the image."""
    height, width = size
    strips = [
        (0, slice(0, bars.top), max(0, bars.top - _SMEARED)),
        (0, slice(height - bars.bottom, height), min(height - 1, height - bars.bottom + _SMEARED - 1)),
        (1, slice(0, bars.left), max(0, bars.left - _SMEARED)),
        (1, slice(width - bars.right, width), min(width - 1, width - bars.right + _SMEARED - 1)),
    ]
    return [strip for strip in strips if strip[1].stop > strip[1].start]


def _are_empty(bars: Bars, luma: LumaSampler) -> bool:
    """Whether the bars contain nothing, not even subtitles."""
    for axis, lines, _ in _strips(bars, luma.size):
        length = luma.size[1 - axis]
        part = _lines(luma, axis, lines, slice(0, length, max(1, length // _SAMPLES)))
        if not _uniform(part.reshape(1, -1)):
            return False
    return True


def _bars_persist(bars: Bars, luma: LumaSampler) -> bool:
    """Whether the image still ends at these bars, judged by their outermost and innermost lines.

    A subtitle across the edge of one bar doesn't end them, or they would switch with every subtitle.
    """
    entered = 0
    for axis, lines, inner in _strips(bars, luma.size):
        whole = slice(0, luma.size[1 - axis])
        outer = lines.start if lines.start == 0 else lines.stop - 1
        border = _lines(luma, axis, slice(outer, outer + 1), whole)
        level = np.median(border)
        beside = _lines(luma, axis, slice(inner, inner + 1), whole)
        covered = _deviating(beside, level)[0]
        if _deviating(border, level)[0] > _ENTERED or covered >= _LIT:
            return False
        if covered > _ENTERED:
            entered += 1
    return entered <= 1

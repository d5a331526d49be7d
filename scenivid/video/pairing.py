"""The ways in which the frames of two versions of a video can correspond.

Other programs often write all frames at another frame rate, or drop some frames and keep the duration. So
frames correspond by their time, by their order, or by the numbers in their file names. `compare`,
`deflicker` and `eval flicker` all choose among these pairings by the lengths, and then by the images.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from scenivid.machine.times import FrameStarts
from scenivid.video.reading.reader import VideoReader
from scenivid.video.sequences import sequence_positions

Edges = NDArray[np.float64]
"""The start of each frame, and the end of the last."""


@dataclass(frozen=True, eq=False)
class FrameTimes:
    """The timing of a video's frames, as far as it is known without decoding them."""

    name: str
    seconds: NDArray[np.float64]
    """Start time of each frame, relative to the first."""
    duration_s: float
    positions: NDArray[np.int64]
    """Position of each frame, from 0. Numbers that are missing from an image sequence leave gaps."""
    timed: bool = True
    """Whether the video has timestamps of its own; an image sequence has none."""

    @cached_property
    def time_edges(self) -> Edges:
        return np.append(self.seconds, self.duration_s)

    @cached_property
    def position_edges(self) -> Edges:
        return np.append(self.positions, self.positions[-1] + 1.0)

    @property
    def starts(self) -> FrameStarts:
        return FrameStarts(len(self.seconds), self.seconds.item)

    def frame_range(self, start: Fraction | None, duration: Fraction | None) -> tuple[int, int]:
        """Return the first frame and the end (exclusive) of the range that `--start` and `--duration` select.

        The range isn't empty, or the source could not have been opened.
        """
        frames = self.starts.window(start, duration)
        return min(frames.start, frames.stop - 1), frames.stop

    def trim(self, first: int, stop: int) -> FrameTimes:
        """Return the frames in `range(first, stop)`, with times and positions that start at 0."""
        end = self.duration_s if stop == len(self.seconds) else float(self.seconds[stop])
        start = float(self.seconds[first])
        positions = self.positions[first:stop] - self.positions[first]
        return FrameTimes(self.name, self.seconds[first:stop] - start, end - start, positions, self.timed)

    def at_rate(self, rate_hz: float) -> FrameTimes:
        """Return the same frames at a constant rate."""
        duration_s = float(self.positions[-1] + 1) / rate_hz
        return FrameTimes(self.name, self.positions / rate_hz, duration_s, self.positions)

    def advance(self, frames: int) -> FrameTimes:
        """Return the same frames, but beginning this many frames before the time 0."""
        shift_s = frames * self.duration_s / float(self.positions[-1] + 1)
        seconds, positions = self.seconds - shift_s, self.positions - frames
        return FrameTimes(self.name, seconds, self.duration_s - shift_s, positions, self.timed)


@dataclass(frozen=True, eq=False)
class Pairing:
    """An assumption about how a stylized video relates to its source."""

    source: FrameTimes
    stylized: FrameTimes
    by_time: bool
    shift: float = 0.0
    """Where the stylized video begins, in the unit of `edges`; negative if it begins before the source."""

    @property
    def edges(self) -> tuple[Edges, Edges]:
        """Those of the source and of the stylized video, without the shift, in seconds or in frames."""
        if self.by_time:
            return self.source.time_edges, self.stylized.time_edges
        return self.source.position_edges, self.stylized.position_edges

    @property
    def length_ratio(self) -> float:
        """The stylized video's duration or frame count, divided by the source's."""
        source, stylized = self.edges
        return float(stylized[-1]) / max(float(source[-1]), 1e-3)

    @property
    def overlap(self) -> float:
        """The common part, as a fraction of the shorter video."""
        source, stylized = (float(edges[-1]) for edges in self.edges)
        return (min(source, self.shift + stylized) - max(self.shift, 0)) / min(source, stylized)

    @property
    def overhang(self) -> float:
        """How far the stylized video reaches past the source's end, in the longer of their usual frames."""
        source, stylized = self.edges
        frame = max(float(np.median(np.diff(edges))) for edges in self.edges)
        return float(self.shift + stylized[-1] - source[-1]) / max(frame, 1e-6)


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
    duration_s = float(info.duration or 0) or float(seconds[-1]) + 1 / float(info.rate_hz)
    times = FrameTimes(name, seconds, duration_s, positions, timed=not info.names)
    return times if rate_hz is None else times.at_rate(float(rate_hz))


def list_pairings(source: FrameTimes, stylized: FrameTimes) -> list[Pairing]:
    """The pairings in which both videos begin together: by position, by time, and by order alone."""
    pairings = [Pairing(source, stylized, by_time=False)]
    if stylized.timed:
        pairings.append(Pairing(source, stylized, by_time=True))
    order = np.arange(len(stylized.seconds))
    if not np.array_equal(stylized.positions, order):  # file numbers may count something other than frames
        pairings.append(Pairing(source, replace(stylized, positions=order), by_time=False))
    return pairings


def nearest(edges: Edges, values: Edges) -> NDArray[np.intp]:
    """The index of the edge that is closest to each value."""
    return np.searchsorted((edges[1:] + edges[:-1]) / 2, values)

"""Popping and lag: content that changes when it shouldn't, and content that doesn't when it should.

Both compare a pixel with the range of a 3×3 neighbourhood in the other frame. Unlike E_warp, they therefore
don't punish a sharp line for a sub-pixel error of the flow. docs/metrics.md has the definitions.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import reduce

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.hotspots import FramePair, Hotspot, Mask, local_share, update_hotspot
from scenivid.evaluation.warping import Flow, Frames, PairFlow, to_bitmap
from scenivid.imaging.planes import Grey, cv
from scenivid.pixels import Bitmap

_POP_LEVELS = 8
"""8-bit levels outside the range from which a pixel pops: a step that is visible on a flat colour."""
_CHANGE_LEVELS = 48
"""8-bit levels outside the range from which the source has changed. Styles may omit fainter detail."""
_MIN_RESPONSE = 1 / 3
"""Fraction of the source's change that the output must show. It leaves room for styles of low contrast."""
_NEIGHBOURHOOD = np.ones((3, 3), np.uint8)


class Tally:
    """One video's popping or lag so far."""

    def __init__(self, worst: Hotspot | None = None) -> None:
        self.worst = worst
        """None if nothing was found, and for the source."""
        self._found = 0
        self.tested = 0
        """The number of pixels on which `mean` rests."""

    @property
    def mean(self) -> float:
        """The share of the tested pixels that were found, 0 to 1; 0 if none was tested."""
        return self._found / max(1, self.tested)

    @property
    def peak(self) -> float:
        """The share at the worst place and moment, 0 to 1."""
        return self.worst.share if self.worst else 0.0

    def add(self, found: Mask, tested: Mask) -> float:
        """Count the pixels of one pair of frames, and return the share that was found in it."""
        found_count = int(np.count_nonzero(found))
        tested_count = int(np.count_nonzero(tested))
        self._found += found_count
        self.tested += tested_count
        return found_count / max(1, tested_count)

    def merge(self, later: Tally) -> None:
        """Include the pairs that another tally has counted."""
        self._found += later._found
        self.tested += later.tested
        if later.peak > self.peak:
            self.worst = later.worst


class PoppingMeter:
    """Measures the popping and lag of V videos, of which the first is the source."""

    def __init__(self, videos: int) -> None:
        self.popping = [Tally() for _ in range(videos)]
        self.lag = [Tally() for _ in range(videos)]

    def branch(self) -> PoppingMeter:
        """An empty meter for another thread. It knows the hotspots so far, and pictures only worse ones."""
        meter = PoppingMeter(0)
        meter.popping = [Tally(one.worst) for one in self.popping]
        meter.lag = [Tally(one.worst) for one in self.lag]
        return meter

    def merge(self, later: PoppingMeter) -> None:
        """Include what a `branch` has measured."""
        for own, other in zip(self.popping + self.lag, later.popping + later.lag, strict=True):
            own.merge(other)

    def add(self, frame: int, before: Frames, now: Frames, pair: PairFlow) -> dict[str, NDArray[np.float64]]:
        """Measure two consecutive frames of each video, and return their 'popping' and 'lag', each [V].

        Args:
            frame: the number of `now`.
            pair: the source's flow from `before` to `now`.
        """
        targets, inside = _flow_targets(pair)
        valid = pair.visible & inside
        changes = [_compare(*frames, targets, valid) for frames in zip(before, now, strict=True)]
        source = changes[0]
        source_share = local_share(source.pops)
        changed = source.steps.max(0) > _CHANGE_LEVELS
        shares = [(self.popping[0].add(source.pops, valid), 0.0)]
        for change, popping, lag in zip(changes[1:], self.popping[1:], self.lag[1:], strict=True):
            lags = _find_lag(source, change)
            shares.append((popping.add(change.pops, valid), lag.add(lags, changed)))
            shown = source.frames, change.frames
            # Subtracting the source's share keeps a real event, such as a new subtitle, from being the worst.
            excess = local_share(change.pops) - source_share
            popping.worst = update_hotspot(popping.worst, frame, excess, change.pops, shown)
            lag.worst = update_hotspot(lag.worst, frame, local_share(lags), lags, shown)
        return dict(zip(("popping", "lag"), np.transpose(shares), strict=True))


@dataclass(frozen=True, eq=False)
class LocalRange:
    """An image, with the least and the greatest value of each pixel's neighbourhood; each [H, W, 3]."""

    image: Bitmap
    low: Bitmap
    high: Bitmap

    @classmethod
    def from_frame(cls, frame: Frames) -> LocalRange:
        return cls.from_image(to_bitmap(frame), len(_NEIGHBOURHOOD))

    @classmethod
    def from_image(cls, image: Bitmap, side: int) -> LocalRange:
        square = np.ones((side, side), np.uint8)
        return cls(image, cv.erode(image, square), cv.dilate(image, square))

    def sample(self, targets: Flow) -> LocalRange:
        parts = self.image, self.low, self.high
        return LocalRange(
            *(cv.remap(one, targets, None, cv2.INTER_NEAREST, None, cv2.BORDER_REPLICATE) for one in parts)
        )

    def distance_to(self, other: LocalRange) -> Grey:
        """Return how many levels each pixel lies outside the other's range, in its worst channel."""
        outside = cv2.max(cv2.subtract(self.image, other.high), cv2.subtract(other.low, self.image))
        return np.asarray(reduce(np.maximum, cv2.split(outside)))


@dataclass(frozen=True, eq=False)
class _Change:
    """How one video changes from a frame to the next."""

    frames: FramePair
    pops: Mask
    steps: NDArray[np.uint8]
    """Levels by which either frame lies outside the other's range, in place and along the flow, [2, H, W].

    Stale content may stand still or move with the scene, and the flow is often wrong where content changes.
    """


def _flow_targets(pair: PairFlow) -> tuple[Flow, Mask]:
    """Return the column and the row that the flow points to, and whether that is inside the frame."""
    height, width = pair.visible.shape
    x, y = cv.split(np.rint(pair.flow, dtype=np.float32))
    x += np.arange(width, dtype=np.float32)
    y += np.arange(height, dtype=np.float32)[:, None]
    return cv.merge([x, y]), (x >= 0) & (x < width) & (y >= 0) & (y < height)


def _compare(before: Frames, now: Frames, targets: Flow, valid: Mask) -> _Change:
    first = LocalRange.from_frame(before)
    second = LocalRange.from_frame(now)
    warped = second.sample(targets)
    vanished = first.distance_to(warped)
    in_place = np.maximum(first.distance_to(second), second.distance_to(first))
    along_flow = np.maximum(vanished, warped.distance_to(first))
    pops = (vanished > _POP_LEVELS) & valid
    return _Change((first.image, second.image), pops, np.stack([in_place, along_flow]))


def _find_lag(source: _Change, output: _Change) -> Mask:
    # A style may move an edge by a pixel, so a response next to the change counts.
    response = np.stack([cv2.dilate(step, _NEIGHBOURHOOD) for step in output.steps])
    lags = (source.steps > _CHANGE_LEVELS) & (response < np.float32(_MIN_RESPONSE) * source.steps)
    return np.asarray(lags.any(0))

"""Finds the groups of strokes in a matte, and where each was in the previous frame.

Lengths are in pixels of the overlay network's input, and differences of luma in 8-bit levels.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import box_blur, sobel_magnitude
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.motion.sampler import displace

_GROUP_REACH = np.ones((7, 15), np.uint8)
"""Joins the letters of a word, and takes in their fainter parts."""
_MARGIN = 8
"""The surroundings that are compared with a group."""
_FASTEST = 24
"""How far beyond those a group is followed in one frame."""
_SAME_LUMA = (40, 20)
_SAME_EDGES = (0.55, 0.35)
"""The difference in luma, and the relative one of the edges nearby, over which a pixel is unchanged."""
_EDGE_WINDOW = (9, 9)
_FAINTEST_EDGE = 3
"""Sobel response below which an area is plain."""
_NOISE = 4
"""Root mean square of the change up to which a group has stayed in place."""
_MOVES = 0.6
"""A motion explains a group if it leaves less than this share of its change."""

Window = tuple[slice, slice]


@dataclass(frozen=True, eq=False)
class Origin:
    """Where a group was in the previous frame."""

    window: Window
    offsets: tuple[Plane, Plane] | None = None
    """The flow from the window into that whole frame; None if the group has stayed in place."""
    is_rigid: bool = False
    """Whether it has moved as a whole, like a filmed sign. An animated caption grows or shrinks instead."""

    @classmethod
    def of(cls, luma: Grey, before: Grey, flow: Plane | None, window: Window, strokes: Plane) -> Origin:
        """`strokes` weighs the pixels of the window. Sharp ones decide, since a matte includes footage."""
        weights = strokes * np.square(sobel_magnitude(luma[window].astype(np.float32)))

        def measure_change(offsets: tuple[Plane, Plane] | None) -> float:
            change = cv.absdiff(luma[window], cls(window, offsets).fetch(before)).astype(np.float32)
            return math.sqrt(average(change * change, weights))

        if flow is None or (if_still := measure_change(None)) < _NOISE:
            return cls(window)
        offsets = _sample_offsets(window, flow, luma.shape)
        if measure_change(offsets) >= _MOVES * if_still:
            return cls(window)
        u, v = (np.full_like(one, average(one, weights)) for one in offsets)
        return cls(window, offsets, measure_change((u, v)) < _MOVES * if_still)

    @property
    def moves(self) -> bool:
        return self.offsets is not None

    def fetch(self, plane: Grey) -> Grey:
        """The group's window in a plane of the previous frame."""
        return plane[self.window] if self.offsets is None else displace(plane, self.offsets)

    def find_unchanged(self, luma: Grey, before: Grey) -> Plane:
        """1 where both have the same luma and the same edges nearby. White letters can vanish from white."""
        now, then = (one.astype(np.float32) for one in (luma[self.window], self.fetch(before)))
        total = box_blur(sobel_magnitude(now) + sobel_magnitude(then), _EDGE_WINDOW)
        changed = box_blur(sobel_magnitude(now - then), _EDGE_WINDOW) / (total + _FAINTEST_EDGE)
        return np.asarray(ramp(np.abs(now - then), *_SAME_LUMA) * ramp(changed, *_SAME_EDGES))

    def measure_growth(self, luma: Grey, before: Grey, strokes: Plane) -> float:
        """The factor by which the contrast of the strokes has grown."""
        now, then = (
            average(sobel_magnitude(one.astype(np.float32)), strokes) + _FAINTEST_EDGE
            for one in (luma[self.window], self.fetch(before))
        )
        return now / then


def find_groups(plane: Grey, level: float = 0) -> Iterator[tuple[Window, Plane]]:
    """Yield the window around each group of pixels above a level, and 1 on its strokes and between them."""
    joined = cv.dilate(cv.compare(plane, level, cv2.CMP_GT), _GROUP_REACH)
    for outline in cv.findContours(joined, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        left, top, across, down = cv.boundingRect(outline)
        rows, columns = _widen(np.s_[top : top + down, left : left + across], _MARGIN, plane.shape)
        group = np.zeros(plane[rows, columns].shape, np.float32)
        cv.drawContours(group, [outline], 0, 1, cv2.FILLED, offset=(-columns.start, -rows.start))
        yield (rows, columns), group


def follow_groups(
    plane: Grey, strokes: Grey, luma: Grey, before: Grey, flow: Plane | None
) -> Iterator[tuple[Origin, Plane]]:
    """Yield each group of a plane of the previous frame, with 1 on the pixels that it has in this one.

    `strokes` is the previous frame's probability.
    """
    for window, group in find_groups(plane):
        origin = Origin.of(luma, before, flow, window, group * strokes[window])
        if flow is not None and origin.moves:
            whole = np.zeros_like(plane)
            whole[window] = group
            wider = _widen(window, _FASTEST, plane.shape)
            origin = replace(origin, window=wider, offsets=_sample_offsets(wider, flow, plane.shape))
            group = origin.fetch(whole).astype(np.float32)
        yield origin, group


def average(values: Plane | Grey, weights: Plane | Grey) -> float:
    return float(np.vdot(values, weights) / (weights.sum() + 1e-6))


def _widen(window: Window, margin: int, size: tuple[int, ...]) -> Window:
    rows, columns = (
        slice(max(part.start - margin, 0), min(part.stop + margin, side))
        for part, side in zip(window, size, strict=True)
    )
    return rows, columns


def _sample_offsets(window: Window, flow: Plane, size: tuple[int, ...]) -> tuple[Plane, Plane]:
    """The flow from the pixels of a window to those of a whole frame of this height and width."""
    u, v = (
        _sample_window(flow[axis], window, size) * (size[side] / flow.shape[1 + side]) + window[side].start
        for axis, side in ((0, 1), (1, 0))
    )
    return u, v


def _sample_window(plane: Plane, window: Window, size: tuple[int, ...]) -> Plane:
    """The window of a plane that is enlarged to a height and width."""
    rows, columns = (
        (np.arange(part.start, part.stop, dtype=np.float32) + 0.5) * own / side - 0.5
        for part, own, side in zip(window, plane.shape, size, strict=True)
    )
    return np.asarray(
        cv.remap(plane, *np.meshgrid(columns, rows), cv2.INTER_LINEAR, None, cv2.BORDER_REPLICATE)
    )

"""The flicker ratio and trailing: how a result changes between frames, relative to its source.

Both compare small cells at the result's own contrast, so a fixed gain, blur or outline has no effect.
docs/metrics.md has the definitions. Energies are mean squares of 8-bit levels.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.blank_areas import backdrop_flow, camera_flow, find_blank
from scenivid.evaluation.hotspots import FramePair, Hotspot, Mask, update_hotspot, window_side
from scenivid.evaluation.lockstep import CELL, FrameSet
from scenivid.evaluation.popping import Tally
from scenivid.evaluation.warping import Flow, resize_flow, stays_inside
from scenivid.imaging.planes import Plane, cv
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_NEIGHBOURS = (3, 3)
"""Cells over which energies are averaged."""
_CHANNEL_MEAN = np.full((1, 3), 1 / 3)
_BLANK_VARIANCE = 4.0
"""Keeps the contrast gain of a blank frame finite."""
_MAX_RATIO = 100.0
"""Limits a cell's flicker ratio, so that a few cells can't decide the mean."""
FLICKER_LIMIT = 2.0
"""Flicker ratio above which a cell, or on average a video, flickers; see `verdict`."""
_SOURCE_CHANGE = 6.0**2
"""Coarse change of a cell of the source that a result must follow."""
WHITE_LEVEL = 235
"""Level from which a cell may contain clipped pixels."""
_EXPOSURE_SLACK = 2
"""Factor by which a cell may exceed the change of the exposure, which darker clipped cells understate."""
_MIN_RESPONSE = 0.5**2
"""Fraction of that change below which the result trails."""
_MIN_CHANGED_CELLS = 100
"""Cells on which a figure for trailing must rest."""


@dataclass(frozen=True)
class _Scale:
    """How the videos are compared at one scale."""

    flat_gradient: float
    """Gradient energy below which a cell of the source says nothing about the local gain."""
    max_gain: float
    """Of the local gain, relative to the frame's."""
    noise: float
    """Change that a codec may add, at the source's contrast."""
    slip: float
    """Squared error of the flow, in pixels or cells."""
    rounding: float
    """Change that 8 bits add at any contrast."""


_FINE = _Scale(flat_gradient=1, max_gain=1000, noise=2, slip=0.05, rounding=0.5)
"""Pixels. A line that is drawn on a flat source may have almost any gain, since the flow is unknown there."""
_COARSE = _Scale(flat_gradient=2, max_gain=4, noise=0.5, slip=0.001, rounding=0.1)
"""The means of cells. Their low gain keeps added texture from hiding pumping."""


@dataclass(frozen=True, eq=False)
class _Energies:
    """One video at one scale. Each plane has a value for each cell."""

    compensated: Plane
    """The change to the next frame along the flow, in place or with the camera, whichever is least."""
    unsteady: Plane
    """The same, or its difference from the previous change if that is less: a steady change is drift."""
    gradient: Plane
    """The product of both frames' gradients, to which fresh grain adds nothing."""


@dataclass(frozen=True, eq=False)
class CellChanges:
    """How V videos, of which the first is the source, change from one frame to the next."""

    frame: int
    """The number of the second frame."""
    ratios: NDArray[np.float32]
    """The flicker ratio of each cell at both scales, [V, 2, h, w]."""
    changed: Mask
    """The cells where the source changes plainly."""
    trails: Sequence[Mask]
    """For each video, those of them where it doesn't follow."""
    shown: tuple[FramePair, FramePair]
    """The frames of the source and of the last video."""
    size: tuple[int, ...]
    """Height and width of the measured frames, to which hotspots refer."""


class StabilityMeter:
    """Accumulates the `CellChanges` of V videos, and finds the last video's hotspots."""

    def __init__(self, videos: int) -> None:
        self.worst_flicker: Hotspot | None = None
        self.worst_trailing: Hotspot | None = None
        self._ratio_sums = np.zeros((videos, 2))
        self._pairs = 0
        self._trailing = [Tally() for _ in range(videos)]

    @property
    def flicker(self) -> list[float | None]:
        """Each video's mean flicker ratio, at the scale where that is higher."""
        return [float(sums.max()) / self._pairs if self._pairs else None for sums in self._ratio_sums]

    @property
    def trailing(self) -> list[float | None]:
        """Each video's share of the changed cells in which it trails."""
        return [one.mean if one.tested >= _MIN_CHANGED_CELLS else None for one in self._trailing]

    def add(self, changes: CellChanges) -> None:
        self._ratio_sums += changes.ratios.mean((2, 3))
        self._pairs += 1
        for tally, trails in zip(self._trailing, changes.trails, strict=True):
            tally.add(trails, changes.changed)
        ratio, trails = changes.ratios[-1].max(0), changes.trails[-1]
        unexplained = np.maximum(1 - 1 / ratio, 0)
        self.worst_flicker = _update(self.worst_flicker, unexplained, ratio > FLICKER_LIMIT, changes)
        self.worst_trailing = _update(self.worst_trailing, trails.astype(np.float32), trails, changes)


def compare_cells(earlier: FrameSet, previous: FrameSet, current: FrameSet, flow: Flow) -> CellChanges:
    """Measure three consecutive frames. `flow` is the source's from `previous` to `current`, at any size."""
    flow = resize_flow(flow, previous.reduced[0].shape[:2])
    source, seconds = previous.reduced[0], current.time_s - previous.time_s
    camera, is_blank = camera_flow(flow, source), find_blank(source)[..., None]
    videos = []
    for triple in zip(earlier.reduced, previous.reduced, current.reduced, strict=True):
        backdrop = backdrop_flow(camera, source, triple[1], triple[2], seconds)
        videos.append(_measure_scales(triple, flow, np.where(is_blank, backdrop, camera), is_blank))
    source_fine, source_coarse = videos[0]
    responses = list(map(_measure_response, previous.reduced, current.reduced))
    changed = responses[0] > _SOURCE_CHANGE
    ratios, trails = [], []
    for (fine, coarse), response, gain in zip(videos, responses, contrast_gains(previous), strict=True):
        ratios.append(
            [_ratio(source_fine, fine, gain**2, _FINE), _ratio(source_coarse, coarse, gain**2, _COARSE)]
        )
        # A style need not follow detail that it doesn't draw.
        least_gain = np.minimum(gain**2, _local_gain(source_coarse, coarse, gain**2, _COARSE))
        trails.append(changed & (response < _MIN_RESPONSE * least_gain * responses[0]))
    shown = (previous.reduced[0], current.reduced[0]), (previous.reduced[-1], current.reduced[-1])
    return CellChanges(current.index, np.array(ratios), changed, trails, shown, current.frames.shape[2:])


def contrast_gains(frames: FrameSet) -> list[float]:
    """The standard deviation of each video's coarse image, divided by the source's."""
    variances = [
        np.square(cv2.meanStdDev(_coarsen(image))[1]).mean() + _BLANK_VARIANCE for image in frames.reduced
    ]
    return [float(np.sqrt(variance / variances[0])) for variance in variances]


def change_without_exposure(before: Plane, after: Plane) -> Plane:
    """The part of the change between two images, [h, w, 3] in levels, that their exposure can't explain.

    The exposure may change for the whole frame, or in bands along its longer side. A cell with clipped
    highlights shows only a part of that change, so any part of it is accepted.
    """
    change = after - before
    is_unclipped = np.maximum(before, after) < WHITE_LEVEL
    lowest = highest = np.zeros_like(change)
    long_axis = int(before.shape[1] >= before.shape[0])
    for axes, slack in ((0, 1), _EXPOSURE_SLACK), (long_axis, 1):
        moved, light = (np.sum(one, axes, keepdims=True, where=is_unclipped) for one in (change, before))
        explained = before * (slack * moved / (light + 1))
        lowest, highest = np.minimum(lowest, explained), np.maximum(highest, explained)
    return np.asarray(change - np.clip(change, lowest, highest))


def _update(worst: Hotspot | None, values: Plane, found: Mask, changes: CellChanges) -> Hotspot | None:
    """Like `update_hotspot`, for the values of cells."""
    side = window_side(found) | 1
    shares = cv.blur(values, (side, side), borderType=cv2.BORDER_CONSTANT)
    if not found.any() or (worst and shares.max() <= worst.share):
        return worst
    shares = shares.repeat(CELL, 0).repeat(CELL, 1)
    found = found.repeat(CELL, 0).repeat(CELL, 1)
    spot = update_hotspot(None, changes.frame, shares, found, changes.shown)
    return spot and spot.rescale(found.shape, changes.size)


def _measure_scales(
    frames: Sequence[Bitmap], flow: Flow, camera: Flow, is_blank: Mask
) -> tuple[_Energies, _Energies]:
    first, second, third = (frame.astype(np.float32) for frame in frames)
    # Where paint leaves the frame, a blank source has no change that would excuse it.
    leaves = is_blank & ~stays_inside(camera)[..., None]
    with_camera = np.where(leaves, second, displace(third, camera))
    images = displace(first, -flow), second, displace(third, flow), third, with_camera
    coarse = [_coarsen(image) for image in images]
    return _measure_energies(images, CELL), _measure_energies(coarse, 1)


def _measure_energies(images: Sequence[Plane], cell: int) -> _Energies:
    before, image, after, *alternatives = images
    pool = partial(_pool, cell=cell)
    step = after - image
    compensated = np.minimum.reduce([pool(np.square(one - image)) for one in (after, *alternatives)])
    unsteady = np.minimum(compensated, pool(np.square(step - image + before)))
    across, down = (
        cv.Sobel(image, -1, *axis, ksize=1) * cv.Sobel(after, -1, *axis, ksize=1) for axis in ((1, 0), (0, 1))
    )
    # Central differences span two pixels.
    return _Energies(compensated, unsteady, np.maximum(pool(across + down) / 4, 0))


def _measure_response(first: Bitmap, second: Bitmap) -> Plane:
    """The coarse change in place, without that of the exposure: removing a source's pumping isn't lag."""
    return _pool(np.square(change_without_exposure(_coarsen(first), _coarsen(second))))


def _pool(products: Plane, cell: int = 1) -> Plane:
    return np.asarray(cv.blur(cv.transform(_average_cells(products, cell), _CHANNEL_MEAN), _NEIGHBOURS))


def _local_gain(source: _Energies, result: _Energies, gain: float, scale: _Scale) -> Plane:
    """The ratio of the gradient energies. It tends to the frame's `gain` in flat cells."""
    return (result.gradient + gain * scale.flat_gradient) / (source.gradient + scale.flat_gradient)


def _ratio(source: _Energies, result: _Energies, gain: float, scale: _Scale) -> Plane:
    expected = (
        np.clip(_local_gain(source, result, gain, scale), gain, scale.max_gain * gain) * source.compensated
    )
    tolerance = gain * scale.noise + scale.slip * result.gradient + scale.rounding
    # A steady change is excused only down to the expected one, so that a copy of the source has a ratio of 1.
    change = np.minimum(result.compensated, np.maximum(result.unsteady, expected))
    return np.asarray(np.minimum((change + tolerance) / (expected + tolerance), _MAX_RATIO))


def _coarsen(image: NDArray[np.generic]) -> Plane:
    return np.asarray(cv.GaussianBlur(_average_cells(image, CELL), _NEIGHBOURS, 0), np.float32)


def _average_cells(image: NDArray[np.generic], cell: int) -> Plane:
    for _ in range(cell.bit_length() - 1):  # OpenCV vectorizes only halving
        image = cv.resize(image, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_LINEAR)
    return np.asarray(image, np.float32)

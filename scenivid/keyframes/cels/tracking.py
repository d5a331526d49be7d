"""Makes a keyframe's figure follow the filmed one from frame to frame.

Its lattice first moves with the optical flow. Its filmed image is then warped by the lattice and registered
with the frame, which removes the drift, and restores the drawing when its pose returns.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.filters import fast_blur, ramp
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.cels.figures import Figure
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.lattice import Material
from scenivid.keyframes.cels.matching import displace, measure_mismatch, measure_texture, register
from scenivid.keyframes.frame import resize_image
from scenivid.motion.dis import Effort
from scenivid.pixels import Bitmap
from scenivid.stages.propagate.cels.mesh import Points, Size, Texture, mix, sample_inside

COARSE = 4
"""Factor by which the masks of a `Pose` are smaller than the planning size."""
_SEARCH_PX = 24
"""Margin of the rectangle in which a figure is registered."""
_MATERIAL = Material(stiffness=0.22, head_stiffness=2.0)
_MATCH_LEVELS = 14.0
"""Mismatch, in 8-bit levels, at which a pixel counts as half wrong."""
_UNMATCHED_WEIGHT = 0.03
"""Weight of the flow where the figure doesn't look like the frame, or isn't in the matte."""
_HEAD_WEIGHT = 2.0
"""Additional weight of errors in a head."""
_CONTINUED_ERROR = 0.6
"""Error of a visible pixel that lay beyond the keyframe's border."""
_REGISTRATION_S = 0.1
"""Time between registrations of a figure that is trusted."""
_MATCHED = (0.7, 0.45)
"""A ramp of the fraction of a figure that matches the frame, over which its silhouette begins to count."""
_ASTRAY = (0.06, 0.18)
"""The same for the fraction that has left the matte."""
_IN_MATTE = 0.3
"""Fraction of a figure that the matte must cover, to be that figure's."""
_SILHOUETTE_SIGMA = 5.0
_SILHOUETTE_WEIGHT = 0.8
_SEEDING_STEPS = 3
"""Registrations that fit a figure to a frame far from its own."""


@dataclass(frozen=True, eq=False)
class Pose:
    """A figure in one frame. The masks are `COARSE`, and 0 to 255."""

    vertices: Points
    coverage: Bitmap
    """Where its filmed image lies."""
    matched: Bitmap
    """Where that looks like the frame."""
    error: float
    """The area that doesn't, in pixels of the planning size."""


def track_figure(
    footage: Footage, figure: Figure, frames: Iterable[int], vertices: Points
) -> Iterator[tuple[int, Pose]]:
    """Follow a figure through adjacent frames; `vertices` are its position in the first one."""
    numbers = list(frames)
    placed = _Placed(footage, figure, vertices, numbers[0])
    yield numbers[0], placed.pose()
    step = footage.count_frames(_REGISTRATION_S)
    pending: list[tuple[int, Pose]] = []
    for previous, number in pairwise(numbers):
        placed = _Placed(footage, figure, placed.follow_flow(previous, number), number)
        if len(pending) + 1 < step and number != numbers[-1] and not placed.doubt:
            pending.append((number, placed.pose()))
            continue
        correction = placed.register() - placed.vertices
        placed = _Placed(footage, figure, placed.vertices + correction, number)
        for index, (skipped, pose) in enumerate(pending, 1):
            yield (
                skipped,
                replace(pose, vertices=pose.vertices + np.float32(index / (len(pending) + 1)) * correction),
            )
        pending.clear()
        yield number, placed.pose()


def seed_figure(footage: Footage, figure: Figure, number: int, centre: Points) -> Pose:
    """Fit a figure to any frame of its shot, near a position."""
    rows, columns = np.nonzero((figure.masks[..., 0] > 127) & (figure.masks[..., 3] == 0))
    vertices = (
        figure.lattice.rest
        + centre
        - figure.cel.paint.box[0]
        - np.array([columns.mean(), rows.mean()], np.float32)
    )
    for _ in range(_SEEDING_STEPS):
        vertices = _Placed(footage, figure, vertices, number).register()
    return _Placed(footage, figure, vertices, number).pose()


def surround(vertices: Points, size: Size, margin: int = _SEARCH_PX) -> tuple[tuple[slice, slice], Points]:
    """Return the rows and columns of a frame around some vertices, which are never empty, and their box."""
    limits = np.array(size[::-1])
    low = np.floor(vertices.min(0) - margin).clip(0, np.maximum(limits - margin, 0)).astype(int)
    high = np.ceil(vertices.max(0) + margin).clip(np.minimum(low + margin, limits), limits).astype(int)
    return np.s_[low[1] : high[1], low[0] : high[0]], np.array([low, high], np.float32)


class _Placed:
    """A figure's filmed image, laid over the rectangle of a frame around it."""

    def __init__(self, footage: Footage, figure: Figure, vertices: Points, number: int) -> None:
        self.vertices = vertices
        self._footage = footage
        self._lattice = figure.lattice
        self._window, self._box = surround(vertices, footage.size)
        self._image = np.ascontiguousarray(footage.image(number)[self._window])
        self._subjects = footage.subjects(number)[self._window]
        pixels = figure.cel.map_to(vertices, Texture(self._image, self._box))
        masks = (plane * np.float32(1 / 255) for plane in cv.split(sample_inside(figure.masks, pixels)))
        self._filmed, margin, self._head, self._beyond = masks
        self._expected = mix(self._image, sample_inside(figure.source, pixels), margin * (1 - self._beyond))
        self._inner = fast_blur(self._filmed * (1 - self._beyond), 1.0) ** 2
        self._match = self._compare(self._image)
        matched, in_matte = (
            float((one * self._inner).sum() / (self._inner.sum() + 1))
            for one in (self._match, self._subjects)
        )
        self._has_matte = min(in_matte, figure.in_matte) > _IN_MATTE
        astray = ramp(figure.in_matte - in_matte, *_ASTRAY) * self._has_matte
        self.doubt = max(ramp(matched, *_MATCHED), astray)
        """0 if the figure lies on the filmed one, and 1 if it has lost it."""

    def pose(self) -> Pose:
        errors = np.maximum(
            (1 - self._match) * (1 + _HEAD_WEIGHT * self._head), _CONTINUED_ERROR * self._beyond
        )
        coverage, matched = (
            self._coarsen(self._filmed * (1 - self._beyond)),
            self._coarsen(self._inner * self._match),
        )
        return Pose(self.vertices, coverage, matched, float((errors * self._filmed).sum()))

    def follow_flow(self, number: int, neighbour: int) -> Points:
        """Return the vertices in an adjacent frame."""
        flow, weight = (one[self._window] for one in self._footage.checked_flow(number, neighbour))
        on_figure = np.maximum(
            np.maximum(self._subjects, self._match * np.float32(1 - self.doubt)), _UNMATCHED_WEIGHT
        )
        return self._fit(flow, weight * self._inner * on_figure)

    def register(self) -> Points:
        """Return vertices that fit the frame better; if in doubt, those that fit its silhouette."""
        flow = register(self._expected, self._image)
        match = fast_blur(self._compare(displace(self._image, flow)), 2.0)
        weight = measure_texture(self._expected) * self._inner * match * match
        if self.doubt and self._has_matte:
            ours, theirs = (
                cv.cvtColor(
                    cv.convertScaleAbs(fast_blur(mask, _SILHOUETTE_SIGMA), alpha=255), cv2.COLOR_GRAY2RGB
                )
                for mask in (self._filmed, self._subjects)
            )
            pull = np.float32(self.doubt * _SILHOUETTE_WEIGHT) * measure_texture(ours) * self._inner
            flow += (register(ours, theirs, Effort.ROUGH) - flow) * (
                pull / (pull + weight + np.float32(1e-6))
            )[..., None]
            weight += pull
        return self._fit(flow, weight)

    def _fit(self, flow: Points, weight: Plane) -> Points:
        targets, weights = self._lattice.gather(self.vertices, Texture(flow, self._box), weight)
        # The flow can't follow what leaves the frame.
        weights *= ((targets > 0) & (targets < self._footage.size[::-1])).all(1)
        return self._lattice.fit(self.vertices, targets, weights, _MATERIAL)

    def _compare(self, image: Bitmap) -> Plane:
        return np.asarray(
            1 / (1 + np.square(measure_mismatch(image, self._expected) / np.float32(_MATCH_LEVELS)))
        )

    def _coarsen(self, plane: Plane) -> Bitmap:
        whole = np.zeros(self._footage.size, np.uint8)
        whole[self._window] = cv.convertScaleAbs(plane, alpha=255)
        return resize_image(whole, coarse_size(self._footage.size))


def coarse_size(size: Size) -> Size:
    return max(1, size[0] // COARSE), max(1, size[1] // COARSE)

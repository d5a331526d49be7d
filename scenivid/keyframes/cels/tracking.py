"""Makes a keyframe's figure follow the filmed one from frame to frame.

Its lattice is fitted to the `Trajectories` of its pixels in the *examined* frames, and interpolated between
them. If that loses the figure, the lattice is registered with the frame and with the matte's silhouette.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.mesh import Points, Size, Texture, mix, sample_inside
from scenivid.keyframes.cels.figures import Figure
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.lattice import Lattice, Material
from scenivid.keyframes.cels.masks import find_centre
from scenivid.keyframes.cels.matching import measure_match, measure_texture, register
from scenivid.keyframes.cels.trajectories import Trajectories
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.step_cache import Arrays
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

COARSE = 4
"""Factor by which the masks of a `Pose` are smaller than the planning size."""
_SEARCH_PX = 24
"""Margin of the rectangle in which a figure is registered."""
_MATERIAL = Material(stiffness=0.25, head_stiffness=4.0, outliers_px=(10.0, 6.0))
"""A softer face would follow the jaw, which the face mesh already moves."""
_HEAD_WEIGHT = 2.0
"""Additional weight of errors in a head."""
_CONTINUED_ERROR = 0.6
"""Error of a visible pixel that lay beyond the keyframe's border."""
_EXAMINED_S = 0.1
"""Time between the examined frames."""
_MATCHED = (0.7, 0.45)
"""A ramp of the fraction of a figure that matches the frame, over which its silhouette begins to count."""
_ASTRAY = (0.04, 0.12)
"""The same for the fraction that has left the matte."""
_IN_MATTE = 0.3
"""Fraction of a figure that the matte must cover, to be that figure's."""
_WHOLE_MATTE = (0.6, 0.9)
"""A ramp of the matte's area, as a fraction of the figure's, over which it counts as its silhouette."""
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


@dataclass(frozen=True, eq=False)
class Track:
    """A figure through an interval."""

    figure: Figure
    poses: dict[int, Pose]
    """In each examined frame."""
    vertices: dict[int, Points]
    """In every frame."""


def list_examined(footage: Footage, frames: range) -> list[int]:
    """Return the frames of an interval in which figures are compared with the footage; both ends are."""
    return sorted({*frames[:: footage.count_frames(_EXAMINED_S)], frames[-1]})


def track_figure(footage: Footage, figure: Figure, frames: range, start: int, vertices: Points) -> Track:
    """Follow a figure from its `vertices` in an examined frame to both ends of an interval."""
    examined = list_examined(footage, frames)

    def compute() -> Arrays:
        track = _follow(footage, figure, examined, start, vertices)
        poses = zip(*(vars(track.poses[number]).values() for number in examined), strict=True)
        return [np.array([track.vertices[number] for number in frames]), *map(np.array, poses)]

    key = "track", frames, start, vertices, *figure.identity
    path, *poses = footage.cache.get(key, compute)
    return Track(
        figure, dict(zip(examined, map(Pose, *poses), strict=True)), dict(zip(frames, path, strict=True))
    )


def _follow(footage: Footage, figure: Figure, examined: list[int], start: int, vertices: Points) -> Track:
    track = Track(figure, {start: _Placed(footage, figure, vertices, start).pose()}, {start: vertices})
    for direction in (1, -1):
        if steps := list(pairwise(examined[examined.index(start) :: direction])):
            trajectories = Trajectories(footage, figure)
            for first, last in steps:
                _extend(track, footage, trajectories, range(first, last + direction, direction))
    return track


def seed_figure(footage: Footage, figure: Figure, number: int, centre: Points) -> Pose:
    """Fit a figure to any frame of its shot, near a position."""

    def compute() -> Arrays:
        own_centre = find_centre((figure.masks[..., 0] > 127) & (figure.masks[..., 3] == 0))
        vertices = figure.lattice.rest + centre - figure.cel.paint.box[0] - own_centre
        for _ in range(_SEEDING_STEPS):
            vertices = _Placed(footage, figure, vertices, number).register()
        return [vertices]

    (vertices,) = footage.cache.get(("seed", number, centre, *figure.identity), compute)
    return _Placed(footage, figure, vertices, number).pose()


def surround(vertices: Points, size: Size, margin: int = _SEARCH_PX) -> tuple[tuple[slice, slice], Points]:
    """Return the rows and columns of a frame around some vertices, which are never empty, and their box."""
    limits = np.array(size[::-1])
    low = np.floor(vertices.min(0) - margin).clip(0, np.maximum(limits - margin, 0)).astype(int)
    high = np.ceil(vertices.max(0) + margin).clip(np.minimum(low + margin, limits), limits).astype(int)
    return np.s_[low[1] : high[1], low[0] : high[0]], np.array([low, high], np.float32)


def _extend(track: Track, footage: Footage, trajectories: Trajectories, frames: range) -> None:
    """Continue a track from one examined frame to the next."""
    figure, before = track.figure, track.vertices[frames[0]]
    targets = trajectories.advance(before, frames)
    vertices = _fit(figure.lattice, before, targets.points, targets.weights, footage.size)
    placed = _Placed(footage, figure, vertices, frames[-1])
    if placed.doubt:
        trajectories.forget()
        vertices = placed.register()
        placed = _Placed(footage, figure, vertices, frames[-1])
    track.poses[frames[-1]] = placed.pose()
    # The shape is interpolated, but the position follows the camera's shake.
    deformation = vertices - before - targets.path[-1]
    for index, shift in enumerate(targets.path, 1):
        track.vertices[frames[index]] = before + shift + np.float32(index / len(targets.path)) * deformation


def _fit(lattice: Lattice, vertices: Points, targets: Points, weights: Plane, size: Size) -> Points:
    is_inside = ((targets > 0) & (targets < size[::-1])).all(1)  # the flow can't follow what leaves the frame
    return lattice.fit(vertices, targets, weights * is_inside, _MATERIAL)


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
        self._inner = gaussian_blur(self._filmed * (1 - self._beyond), 1.0) ** 2
        self._match = measure_match(self._image, self._expected)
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

    def register(self) -> Points:
        """Return vertices that fit the frame better; if in doubt, those that fit its silhouette."""
        flow = register(self._expected, self._image)
        match = gaussian_blur(measure_match(displace(self._image, flow), self._expected), 2.0)
        weight = measure_texture(self._expected) * self._inner * match * match
        if self.doubt and self._has_matte:
            ours, theirs = (
                cv.cvtColor(
                    cv.convertScaleAbs(gaussian_blur(mask, _SILHOUETTE_SIGMA), alpha=255), cv2.COLOR_GRAY2RGB
                )
                for mask in (self._filmed, self._subjects)
            )
            # A matte that has missed a part of the figure would shrink it.
            wholeness = ramp(float(self._subjects.sum() / (self._filmed.sum() + 1)), *_WHOLE_MATTE)
            pull = (
                np.float32(self.doubt * wholeness * _SILHOUETTE_WEIGHT) * measure_texture(ours) * self._inner
            )
            flow += (register(ours, theirs, Effort.ROUGH) - flow) * (
                pull / (pull + weight + np.float32(1e-6))
            )[..., None]
            weight += pull
        targets, weights = self._lattice.gather(self.vertices, Texture(flow, self._box), weight)
        return _fit(self._lattice, self.vertices, targets, weights, self._footage.size)

    def _coarsen(self, plane: Plane) -> Bitmap:
        whole = np.zeros(self._footage.size, np.uint8)
        whole[self._window] = cv.convertScaleAbs(plane, alpha=255)
        return resize_image(whole, coarse_size(self._footage.size))


def coarse_size(size: Size) -> Size:
    return max(1, size[0] // COARSE), max(1, size[1] // COARSE)

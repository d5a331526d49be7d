"""The landmarks of one hand, and the shape around them. Lengths are in palms, from the wrist to a knuckle."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.imaging.geometry import Array, View, invert, map_points
from scenivid.imaging.jit.kernels import clamp, kernel
from scenivid.imaging.planes import Plane
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head

WRIST = 0
KNUCKLES = [5, 9, 13, 17]
FINGERS = np.array([[1, 2, 3, 4], *(range(knuckle, knuckle + 4) for knuckle in KNUCKLES)])
"""The landmarks of each from its base to its tip, beginning with the thumb."""
FINGER_RADIUS = 0.1
_TAPER = np.array([1.15, 1.05, 0.95, 0.85])
"""A factor of that at each landmark of a finger."""
_THICKNESS = np.array([1.25, 1.0, 1.02, 0.97, 0.88])
"""The same for each finger."""
_PALM_RADII = (0.27, 0.13)
"""Of the bones from the wrist to each knuckle."""
_FOREARM = 1.2


@dataclass(frozen=True, eq=False)
class Hand:
    """One hand in one frame."""

    points: Array
    """MediaPipe's 21 landmarks, in pixels of the frame, [21, 3]. The depth grows away from the camera."""
    shown: Fader = Fader()
    """Whether the landmarks are trusted."""

    @cached_property
    def palm(self) -> float:
        """In pixels. The depth keeps it from shrinking when the hand points at the camera."""
        return float(np.linalg.norm(self.points[KNUCKLES] - self.points[WRIST], axis=1).mean())

    def touches(self, head: Head) -> bool:
        """Whether it reaches the grid of a head."""
        pixels = head.grid.to_pixels(head.to_head(self.points[:, :2]))
        return bool(((pixels > 0) & (pixels < head.grid.view.size[::-1])).all(1).any())

    def measure_fingers(self, grid: View) -> Array:
        """The signed distance from each finger's edge, positive inside, in pixels of a grid, [5, h, w]."""
        points, palm = self._project(grid)
        radii = palm * FINGER_RADIUS * np.outer(_THICKNESS, _TAPER)
        joints = np.dstack([points[FINGERS], radii])
        return np.array([_measure_bones(one[:-1], one[1:], grid.size) for one in joints])

    def measure_palm(self, grid: View) -> Array:
        """The same for the palm, [h, w]."""
        points, palm = self._project(grid)
        thick, thin = np.multiply(palm, _PALM_RADII)
        ends = np.array([(*one, thin) for one in points[[FINGERS[0, 1], *KNUCKLES]]])
        wrists = np.tile((*points[WRIST], thick), (len(ends), 1))
        return _measure_bones(wrists, ends, grid.size)

    def measure_forearm(self, grid: View) -> Array:
        """The same for a forearm that continues the palm's direction, which is only a guess."""
        points, palm = self._project(grid)
        wrist = np.append(points[WRIST], palm * _PALM_RADII[0])
        elbow = wrist + np.append(_FOREARM * (points[WRIST] - points[KNUCKLES].mean(0)), 0)
        return _measure_bones(wrist[None], elbow[None], grid.size)

    def _project(self, grid: View) -> tuple[Array, float]:
        return map_points(invert(grid.matrix), self.points[:, :2]), self.palm / grid.scale


def _measure_bones(starts: Array, ends: Array, size: tuple[int, int]) -> Plane:
    """The signed distance from a union of tapered capsules, whose ends are x, y and a radius, [n, 3]."""
    distances = np.full(size, -np.inf, np.float32)
    _add_capsules(distances, np.hstack([starts, ends - starts]).astype(np.float32))
    return distances


@kernel
def _add_capsules(distances: Plane, capsules: Plane) -> None:
    height, width = distances.shape
    for left, top, radius, across, down, growth in capsules:
        squared_length = across * across + down * down + np.float32(1e-6)
        for row in range(height):
            y = np.float32(row) - top
            for column in range(width):
                x = np.float32(column) - left
                share = clamp((x * across + y * down) / squared_length, np.float32(0), np.float32(1))
                distance = np.sqrt((x - share * across) ** 2 + (y - share * down) ** 2)
                distances[row, column] = max(distances[row, column], radius + share * growth - distance)

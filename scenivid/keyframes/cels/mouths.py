"""Sees a mouth open without the face mesh: as a new, dark shape in a face that is otherwise unchanged.

Lengths are fractions of the face's size, which is the root of its area.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.mesh import Points, sample
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframes.cels.masks import find_centre, split_areas
from scenivid.keyframes.cels.matching import measure_difference, squared_length
from scenivid.pixels import Bitmap

_MIN_FACE_PX = 500
"""Area of the smallest face, at the planning size."""
_BELOW_CENTRE = 0.3
"""Where a mouth is if the parser sees none."""
_SAMPLES = 48
"""Across a face."""
_SEARCH = 4
"""Samples by which a lattice may miss its face."""
_AROUND = np.dstack(np.meshgrid(np.arange(-22, 23), np.arange(-28, 17))).astype(np.float32) / _SAMPLES
"""The samples around a mouth, from the eyes to the chin."""
_INNER = np.s_[_SEARCH:-_SEARCH, _SEARCH:-_SEARCH]
_ZONE = squared_length(_AROUND[_INNER] / (0.3, 0.2)) < 1
"""Where it can open."""
_DARKER = 0.7
_MIN_LEVELS = 8
"""An opening is darker than the keyframe's darkest pixel nearby, by this factor and these 8-bit levels."""
_MIN_OPENING = 0.04
"""The share of the zone that it covers."""
_MAX_CHANGED = 0.08
_CHANGED_LEVELS = 20
"""The share of the rest that may differ by that much. More is a turn of the head, or a hand."""


@dataclass(frozen=True, eq=False)
class Mouth:
    """A mouth in a keyframe. Positions are at the planning size."""

    filmed: Points
    painted: Points
    face_px: float
    image: Bitmap
    """The samples around the filmed one."""

    @classmethod
    def of(cls, row: Points, frame: Bitmap) -> Mouth:
        """From a row of `locate_mouths`."""
        return cls(row[:2], row[2:4], row[4], sample(frame, row[:2] - 0.5 + row[4] * _AROUND[_INNER]))

    def measure_opening(self, frame: Bitmap, rest: Points, vertices: Points) -> Points | None:
        """Return an ellipse of `Placement.mouths`, given the figure's lattice; None if it hasn't opened."""
        weights = np.exp(-4 * squared_length(rest - self.filmed) / self.face_px**2)[:, None]
        offsets = np.column_stack([(rest - self.filmed) / self.face_px, np.ones(len(rest))])
        matrix = np.linalg.lstsq(weights * offsets, weights * (vertices - 0.5))[0]
        around = sample(frame, cv.transform(_AROUND, matrix.T))
        above = np.flatnonzero(_ZONE.any(1))[0]
        errors = cv.matchTemplate(around[: above + 2 * _SEARCH], self.image[:above], cv2.TM_SQDIFF)
        left, top = cv.minMaxLoc(errors)[2]
        now = np.ascontiguousarray(around[top : top + _ZONE.shape[0], left : left + _ZONE.shape[1]])
        if (measure_difference(now, self.image)[~_ZONE] > _CHANGED_LEVELS).mean() > _MAX_CHANGED:
            return None
        dark = _ZONE & (
            to_grey(now) < _DARKER * cv.erode(to_grey(self.image), square_kernel(1)) - _MIN_LEVELS
        )
        if dark.sum() < _MIN_OPENING * _ZONE.sum():
            return None
        points = self.face_px * _AROUND[_INNER][dark]
        radii = np.minimum(2 * points.std(0), np.ptp(points, axis=0) / 2)
        return np.array([self.painted + points.mean(0), radii], np.float32)


def locate_mouths(faces: Mask, filmed: Plane, painted: Plane) -> Points:
    """Return, for each face, its mouth in the frame and in the painting, and its size in pixels, [n, 5].

    Args:
        filmed, painted: the parser's probability of a mouth.
    """
    rows = []
    for face in split_areas(faces, _MIN_FACE_PX):
        side = np.sqrt(face.sum())
        places = [find_centre(face) + np.array([0, _BELOW_CENTRE * side])]
        for lips in face & (filmed > 0.3), face & (painted > 0.3):
            places.append(find_centre(max(split_areas(lips), key=np.sum)) if lips.any() else places[-1])
        rows.append([*np.ravel(places[1:]) + 0.5, side])
    return np.array(rows, np.float32).reshape(-1, 5)

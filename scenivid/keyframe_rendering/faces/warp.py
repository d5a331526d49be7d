"""Maps a face in any pose to its painting, with thin-plate splines through landmarks (Bookstein 1989).

The painting's own landmarks move as the filmed ones do, so it keeps its proportions. One spline holds the
upper lip and another the lower lip, which lets the mouth open without stretching either.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.geometry import Array, curve
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.faces.mouth import INNER_LIPS
from scenivid.keyframe_rendering.faces.painting import PaintedFace
from scenivid.keyframe_rendering.faces.patch import Patch, blend
from scenivid.keyframe_rendering.faces.pose import GRID, Pose
from scenivid.perception.faces.face import (
    BROW_BOTTOMS,
    BROW_TOPS,
    EYE_CORNERS,
    LIP_BOTTOM,
    LIP_TOP,
    OVAL,
)

# Mesh points. They are sparse, so that strokes bend but don't wrinkle, and none is hidden in a moderate turn.
_SKIN = [151, 9, 168, 195, 4, 2, 98, 327, 50, 280, 69, 299, 199, 214, 434]
_OUTER_LIPS = np.array([LIP_TOP, LIP_BOTTOM])[:, 3:8:2]
_UNDER_EYE = (0, 0.2)  # from its middle: a point that keeps a rising cheek from denting a large eye
_FROWN = np.array([0.07, 0.0, -0.035])
"""How far a frown lowers a brow, from the nose outwards. Paint has no furrows to show it."""

# The regularization of a landmark: how far the spline may miss it in order to stay smooth.
_TIGHT = 0.002
_LOOSE = 0.04
_IGNORED = 1e4
_CHEEK_BLEND = 1.5  # beside the mouth, the height over which the splines blend, per distance from a corner


@dataclass(frozen=True, eq=False)
class Shape:
    """The landmarks that steer a painting, in head coordinates."""

    outline: Array
    skin: Array
    lips: Array
    outer_lips: Array
    """Of the upper and the lower lip, [2, n, 2]."""

    @classmethod
    def of(cls, painted: PaintedFace, pose: Pose) -> Shape:
        """The shape of a painted face in a pose."""
        key = painted.pose.face
        offsets = painted.mesh - key.mesh
        mesh = pose.face.mesh + offsets
        brows = mesh[BROW_TOPS + BROW_BOTTOMS][:, ::2]
        if not any(painted.bare_eyes):
            brows[..., 1] += (pose.frown - painted.pose.frown) * _FROWN
        corners = mesh[EYE_CORNERS]
        lips = painted.mouth.move(pose)
        thickness = pose.face.mesh[_OUTER_LIPS] - pose.face.mesh[INNER_LIPS[:, 3:8:2]]
        return cls(
            outline=pose.face.outline + offsets[OVAL],
            skin=np.vstack([mesh[_SKIN], *brows, *corners, corners.mean(1) + _UNDER_EYE]),
            lips=lips,
            outer_lips=lips[:, 3:8:2] + painted.mouth.scale * thickness,
        )

    @classmethod
    def average(cls, shapes: list[Shape], weights: list[float]) -> Shape:
        """The shape through which several paintings dissolve into each other without double lines."""
        parts = zip(*(vars(shape).values() for shape in shapes), strict=True)
        return cls(*(np.average(part, 0, weights) for part in parts))

    @property
    def groups(self) -> list[Array]:
        """The outline, the skin, the mouth's corners, and each lip's two edges."""
        corners = self.lips[0, [0, -1]]
        return [self.outline, self.skin, corners, *self.lips[:, 1:-1:2], *self.outer_lips]


@dataclass(frozen=True, eq=False)
class MeshWarp:
    """The position in the painting of each point of `GRID`, in pixels, [h, w, 2]."""

    upper: Array
    """Valid above the line between the lips."""
    lower: Array
    seam: Array
    """That line."""

    @classmethod
    def fit(cls, painted: PaintedFace, shape: Shape) -> MeshWarp:
        points = np.vstack(shape.groups)
        origins = np.vstack(Shape.of(painted, painted.pose).groups)
        count = len(points)
        system = np.zeros((count + 3, count + 3))
        system[:count] = _evaluate_basis(points, points)
        system[count:, :count] = system[:count, count:].T
        shifts = np.vstack([origins - points, np.zeros((3, 2))])
        basis = _evaluate_basis(GRID.points.reshape(-1, 2), points)
        sheets = []
        for lips in ((_TIGHT, _IGNORED, _LOOSE, _IGNORED), (_IGNORED, _TIGHT, _IGNORED, _LOOSE)):
            slack = np.repeat([_LOOSE, _LOOSE, _TIGHT, *lips, 0], [*map(len, shape.groups), 3])
            weights = np.linalg.solve(system + np.diag(slack), shifts).astype(np.float32)
            moved = GRID.points + (basis @ weights).reshape(GRID.points.shape)
            sheets.append(cv.transform(moved, painted.pose.face.matrix))
        return cls(sheets[0], sheets[1], curve(shape.lips.mean(0)))

    @cached_property
    def on_grid(self) -> Array:
        """Both splines joined, without a sharp edge between the lips."""
        return blend(self.upper, self.lower, self._below(*cv2.split(GRID.points)))

    def on_patch(self, patch: Patch, correction: Array) -> Array:
        """The position in the painting of each pixel of a patch, plus a correction on `GRID`."""
        positions = patch.from_grid(self.on_grid + correction)
        if mouth := Patch.around(self.seam, 2 / GRID.unit, patch.from_head, patch.view.size):
            upper, lower = (mouth.from_grid(sheet + correction) for sheet in (self.upper, self.lower))
            positions[mouth.window] = blend(upper, lower, self._below(mouth.x, mouth.y))
        return positions

    def _below(self, x: Array, y: Array) -> Array:
        across = np.maximum.accumulate(self.seam[:, 0])
        beside = np.maximum(across[0] - x, x - across[-1]).clip(1e-6)
        return np.asarray(
            (0.5 + (y - np.interp(x, across, self.seam[:, 1])) / (_CHEEK_BLEND * beside)).clip(0, 1)
        )


def _evaluate_basis(points: Array, centres: Array) -> Array:
    """r² log r² for each point and centre, followed by 1, x and y: [points, centres + 3]."""
    points = points.astype(np.float32)
    centres = centres.astype(np.float32)
    affine = np.column_stack([np.ones(len(points), np.float32), points])
    squares = affine @ np.vstack([(centres**2).sum(1), -2 * centres.T])
    squares += (points**2).sum(1, keepdims=True)
    np.maximum(squares, 1e-9, out=squares)
    squares *= np.log(squares)
    return np.hstack([squares, affine])

"""A square lattice over a figure, which deforms as rigidly as possible.

The energy is that of Sorkine and Alexa (2007), with neighbouring rotations coupled so that limbs resist
bending (Levi and Gotsman 2015). Sýkora et al. (2009) register drawings with such a lattice.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import product
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.mesh import Points, Texture, Triangles, sample_inside, triangulate
from scenivid.keyframes.cels.masks import find_nearest, grow
from scenivid.keyframes.cels.matching import squared_length

_CELLS_ACROSS = 16
"""Cells along the side of a square that has the figure's area."""
_CELL_PX = (5, 12)
"""Limits of a cell's side."""
_ROTATION_COUPLING = 0.7
"""Weight of each neighbour's rotation in a vertex's own."""
_SWEEPS = 36
_SWEEPS_PER_ROTATION = 3
_OVERRELAXATION = 1.6
_RIGID_PRIOR = 0.01
"""The squared mean weight of the targets at which half of their rotation and scale is believed."""
_SCALE_DECAY = 0.2
_WEAK = 0.05
"""Mean weight of the targets below which that decay applies."""
_STEPS = [step for step in product((-1, 0, 1), repeat=2) if any(step)]


@dataclass(frozen=True)
class Material:
    """How readily a lattice follows its targets."""

    stiffness: float
    """The weight of an edge's shape, compared with a target of weight 1."""
    head_stiffness: float
    """The same in a face, where any distortion shows."""
    outliers_px: tuple[float, ...] = (8.0, 4.0)
    """For each reweighting, the distance at which a target has half its weight."""


@dataclass(frozen=True, eq=False)
class Lattice:
    """The mesh of a cel."""

    rest: Points
    """The vertices in the keyframe, [n, 2]."""
    triangles: Triangles
    neighbours: NDArray[np.int32]
    """The vertices that share a cell with each one, or -1, [n, 8]."""
    heads: Plane
    """How far each vertex lies on a head, 0 to 1, [n]."""
    cell_px: int

    @classmethod
    def cover(cls, figure: Texture, head: Plane) -> Lattice:
        """Build the lattice of a boolean mask at the planning size; `head`, 0 to 1, has the mask's size."""
        cell = int(np.clip(np.sqrt(figure.image.sum()) / _CELLS_ACROSS, *_CELL_PX))
        rows, columns = (-(-side // cell) for side in figure.size)
        padded = np.zeros((rows * cell, columns * cell), np.bool_)
        padded[: figure.size[0], : figure.size[1]] = grow(figure.image, 1.5)
        cells = np.asarray(padded.reshape(rows, cell, columns, cell).any((1, 3)))
        used, corners = np.unique(triangulate(cells), return_inverse=True)
        y, x = np.divmod(used, columns + 1)
        numbers = np.full((rows + 3, columns + 3), -1, np.int32)
        numbers[y + 1, x + 1] = np.arange(len(used))
        around = np.pad(cells, 1)
        neighbours = []
        for dy, dx in _STEPS:
            sides = product(*((0, 1) if step == 0 else (max(step, 0),) for step in (dy, dx)))
            is_linked = np.any([around[y + down, x + across] for down, across in sides], axis=0)
            neighbours.append(np.where(is_linked, numbers[y + 1 + dy, x + 1 + dx], -1))
        local = (cell * np.column_stack([x, y])).astype(np.float32)
        heads = sample_inside(cv.blur(head, (cell, cell)), local[None])[0]
        triangles = corners.reshape(-1, 3).astype(np.int32)
        return cls(local + figure.box[0], triangles, np.stack(neighbours, 1), heads, cell)

    def interpolate(self, values: Points, target: Texture) -> Points:
        """Interpolate positions of the vertices at each pixel of the rectangle that the lattice covers."""
        columns, rows = np.rint((self.rest - target.box[0]) / self.cell_px).astype(int).T
        empty = np.ones([-(-side // self.cell_px) + 1 for side in target.size], np.uint8)
        empty[rows, columns] = 0
        # Nodes outside the lattice move like the nearest vertex. Both are numbered row by row.
        nearest = find_nearest(empty == 0)
        nodes = np.moveaxis(np.indices(empty.shape, np.float32)[::-1], 0, 2) * self.cell_px + target.box[0]
        to_nodes = np.array([(1, 0, 0.5), (0, 1, 0.5)]) / self.cell_px
        grid = nodes + (values - self.rest)[nearest]
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        return np.asarray(cv.warpAffine(grid, to_nodes, target.size[::-1], flags=flags))

    def gather(self, vertices: Points, flow: Texture, weight: Plane) -> tuple[Points, Plane]:
        """Return where a flow moves the vertices, and their weights: its weighted mean around each."""
        planes = cv.merge([flow.image[..., 0] * weight, flow.image[..., 1] * weight, weight])
        side = self.cell_px | 1
        planes = cv.blur(planes, (side, side), borderType=cv2.BORDER_CONSTANT)
        sums = sample_inside(planes, flow.locate(vertices)[None])[0].clip((-np.inf, -np.inf, 0))
        return vertices + sums[:, :2] / (sums[:, 2:] + 1e-6), sums[:, 2].astype(np.float32)

    def fit(self, start: Points, targets: Points, weights: Plane, material: Material) -> Points:
        """Move the vertices towards their targets."""
        stiffness = material.stiffness + (material.head_stiffness - material.stiffness) * self.heads
        if weights.sum() < 0.5:
            return start
        vertices = _move_rigidly(start, targets, weights)
        for outlier_px in material.outliers_px:
            robust = weights / (1 + squared_length(targets - vertices) / outlier_px**2)
            vertices = _move_rigidly(vertices, targets, robust)
            arrays = (np.ascontiguousarray(one, np.float32) for one in (targets, robust, stiffness))
            # Without evidence for it, a figure slowly returns to its painted size.
            _, scale = _fit_similarity(self.rest, vertices, np.ones_like(weights), 0.0)
            scale **= 1 - _SCALE_DECAY / (1 + (robust.mean() / _WEAK) ** 2)
            _relax(vertices, self.rest * np.float32(scale), self.neighbours, *arrays)
        return vertices

    def measure_strain(self, vertices: Points) -> float:
        """How much edges are stretched or squeezed beyond a common scale, as a root mean square."""
        corners = self.triangles[::2]  # one triangle of each cell
        now, before = (one[corners[:, 1:]] - one[corners[:, :1]] for one in (vertices, self.rest))
        return float(np.std(np.log(squared_length(now) / squared_length(before) + 1e-6))) / 2


def _fit_similarity(points: Points, targets: Points, weights: Plane, prior: float) -> tuple[Plane, float]:
    """The rotation, [2, 2], and the scale from some points to their targets, about their weighted centres.

    A turning body narrows along one axis only, so the scale is what both axes of the affine fit have in
    common.

    Args:
        prior: the weight of no change, compared with 1 for points that are spread over the whole figure.
    """
    moments = np.zeros((2, 4))
    _sum_moments(
        moments, prior, *(np.ascontiguousarray(one, np.float32) for one in (points, targets, weights))
    )
    (a, b), (c, d) = cv.solve(moments[:, :2], moments[:, 2:])[1].tolist()
    # A 2 × 2 matrix is a rotation plus a reflection, and their scales give its singular values.
    turned, mirrored = math.hypot(a + d, b - c) / 2, math.hypot(a - d, b + c) / 2
    angle = math.atan2(b - c, a + d) if turned > mirrored else 0.0
    rotation = np.array([(math.cos(angle), math.sin(angle)), (-math.sin(angle), math.cos(angle))], np.float32)
    return rotation, min(max(1.0, abs(turned - mirrored)), turned + mirrored)


@kernel
def _sum_moments(
    moments: NDArray[np.float64], prior: float, points: Points, targets: Points, weights: Plane
) -> None:
    """The weighted covariances of the points with themselves and with their targets, damped by the prior."""
    total = weights.sum()
    damping = prior * (points[:, 0].var() + points[:, 1].var()) / 2 + 1e-6
    for row in range(2):
        ours = weights * (points[:, row] - (weights * points[:, row]).sum() / total)
        for column in range(4):
            theirs = points[:, column] if column < 2 else targets[:, column - 2]
            moments[row, column] = (ours * (theirs - theirs[0])).sum() / total + damping * (column % 2 == row)


def _move_rigidly(vertices: Points, targets: Points, weights: NDArray[Any]) -> Points:
    """Move a whole figure towards its targets, which relaxation alone would be slow to do."""
    # A few weak targets close together say little about the rotation and the scale of a large figure.
    rotation, scale = _fit_similarity(
        vertices, targets, weights, _RIGID_PRIOR / (float(weights.mean()) + 1e-3) ** 2
    )
    centre, goal = (weights @ one / weights.sum() for one in (vertices, targets))
    return np.ascontiguousarray((vertices - centre) @ rotation * scale + goal, np.float32)


@kernel
def _relax(
    vertices: Points,
    rest: Points,
    neighbours: NDArray[np.int32],
    targets: Points,
    weights: Plane,
    stiffness: Plane,
) -> None:
    """Alternate between fitting each vertex's rotation, and Gauss-Seidel sweeps over the positions."""
    count = len(vertices)
    own = np.zeros((count, 2), np.float32)
    turns = np.zeros((count, 2), np.float32)  # cosine and sine
    for sweep in range(_SWEEPS):
        if sweep % _SWEEPS_PER_ROTATION == 0:
            for i in range(count):
                own[i, 0] = 0.0
                own[i, 1] = 0.0
                for j in neighbours[i]:
                    if j >= 0:
                        rx = rest[i, 0] - rest[j, 0]
                        ry = rest[i, 1] - rest[j, 1]
                        x = vertices[i, 0] - vertices[j, 0]
                        y = vertices[i, 1] - vertices[j, 1]
                        own[i, 0] += rx * x + ry * y
                        own[i, 1] += rx * y - ry * x
            for i in range(count):
                cosine = own[i, 0]
                sine = own[i, 1]
                for j in neighbours[i]:
                    if j >= 0:
                        cosine += _ROTATION_COUPLING * own[j, 0]
                        sine += _ROTATION_COUPLING * own[j, 1]
                length = np.sqrt(cosine * cosine + sine * sine) + 1e-9
                turns[i, 0] = cosine / length
                turns[i, 1] = sine / length
        for step in range(count):
            i = step if sweep % 2 else count - 1 - step
            total = weights[i] + 1e-9
            x = total * targets[i, 0]
            y = total * targets[i, 1]
            for j in neighbours[i]:
                if j >= 0:
                    edge = min(stiffness[i], stiffness[j])
                    cosine = 0.5 * (turns[i, 0] + turns[j, 0])
                    sine = 0.5 * (turns[i, 1] + turns[j, 1])
                    norm = 1.0 / (np.sqrt(cosine * cosine + sine * sine) + 1e-6)
                    rx = (rest[i, 0] - rest[j, 0]) * norm
                    ry = (rest[i, 1] - rest[j, 1]) * norm
                    x += edge * (vertices[j, 0] + cosine * rx - sine * ry)
                    y += edge * (vertices[j, 1] + sine * rx + cosine * ry)
                    total += edge
            vertices[i, 0] += _OVERRELAXATION * (x / total - vertices[i, 0])
            vertices[i, 1] += _OVERRELAXATION * (y / total - vertices[i, 1])

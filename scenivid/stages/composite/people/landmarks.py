"""Finding faces in a frame, and placing and filtering their landmarks."""

from __future__ import annotations

from functools import cache

import cv2
import numpy as np

from scenivid.perception.people import EYE_SIDE, FACE_SIDE, MESH_SIDE, PeopleModels
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.people.face import EYE_CORNERS, RIGID, Face
from scenivid.stages.composite.people.geometry import Array, View

_SMALLEST_TILE = 720
"""Tiles get no smaller than half of this, in pixels. The detector sees faces of a twentieth of a tile."""
_LEVELS = 3
"""Sizes of tiles at most; it bounds the search in very large frames."""


@cache
def search_tiles(size: tuple[int, int], pixels: int = FACE_SIDE, levels: int = _LEVELS) -> tuple[View, ...]:
    """The whole frame, then overlapping squares of decreasing size."""
    height, width = size
    side = float(max(size))
    tiles = [View.square(np.array([width - 1, height - 1]) / 2, side, pixels)]
    for level in range(1, levels):
        if side <= (_SMALLEST_TILE if level > 1 else _SMALLEST_TILE / 2):
            break
        side *= 0.58
        xs, ys = (_tile_centres(length, side) for length in (width, height))
        tiles += [View.square(np.array([x, y]), side, pixels) for y in ys for x in xs]
    return tuple(tiles)


def tiles_due(size: tuple[int, int], frames: int) -> list[View]:
    """The tiles to search `frames` frames into a shot: all at first, then one in every third frame."""
    whole, *parts = search_tiles(size)
    if frames == 0:
        return [whole, *parts]
    if frames % 3:
        return []
    turn, kind = divmod(frames // 3, 3)
    return [parts[(2 * turn + kind) % len(parts)] if kind and parts else whole]


def _tile_centres(length: int, side: float) -> Array:
    count = int(np.ceil((length - 1.05 * side) / (0.85 * side))) + 1
    return np.linspace(side / 2, length - side / 2, count) if count > 1 else np.array([length / 2])


def detect(models: PeopleModels, source: Canvas, tiles: list[View]) -> list[tuple[View, float]]:
    """For each face in the tiles, the view that the mesh model wants and the detector's score; best first."""
    found = []
    for tile in tiles:
        for x, y, width, roll, score in models.faces(tile.read(source, cv2.BORDER_CONSTANT)):
            found.append((score, tile.to_frame(np.array([x, y])), width * tile.scale * FACE_SIDE, roll))
    kept: list[tuple[float, Array, float, float]] = []
    for one in sorted(found, key=lambda one: -one[0]):
        if all(np.linalg.norm(one[1] - other[1]) > 0.5 * max(one[2], other[2]) for other in kept):
            kept.append(one)
    return [(View.square(centre, 1.5 * width, MESH_SIDE, roll), score) for score, centre, width, roll in kept]


def mesh_view(face: Face, shift: Array | float = 0.0) -> View:
    """The view that the mesh model wants, for a face that has moved by `shift` pixels since."""
    low, high = face.mesh.min(0), face.mesh.max(0)
    centre = face.matrix @ [*(low + high) / 2, 1] + shift
    return View.square(centre, 1.5 * face.unit * (high - low).max(), MESH_SIDE, face.roll)


def locate(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
    """The mesh in pixels of the frame, and the logit of there being a face in the view."""
    points, presence = models.mesh(view.read(source))
    return np.column_stack([view.to_frame(points[:, :2]), points[:, 2] * view.scale * MESH_SIDE]), presence


def with_eyes(models: PeopleModels, source: Canvas, points: Array) -> Face:
    """The face with this mesh, its eyelids and irises placed by the iris model."""
    eyes = []
    for side, (outer, inner) in enumerate(points[EYE_CORNERS]):
        across = (inner - outer) * (-1 if side else 1)
        roll, width = np.arctan2(across[1], across[0]), float(np.linalg.norm(across))
        view = View.square((outer + inner)[:2] / 2, 2.3 * width, EYE_SIDE, roll, mirror=bool(side))
        eyes.append(view.to_frame(models.eye(view.read(source))))
    return Face(points, np.array(eyes))


def steadied_mesh(before: Face, points: Array) -> Array:
    """Filter a mesh: changes as small as the model's noise are damped, and larger ones pass without lag.

    The head's rigid motion is filtered first, from many points, so that it doesn't count as expression.
    """
    noise = 0.012 * before.unit + 0.25
    old, new = before.points[RIGID], points[RIGID]
    old_centre, new_centre = old.mean(0), new.mean(0)
    left, stretch, right = np.linalg.svd((old - old_centre).T @ (new - new_centre))
    linear = left @ right * stretch.sum() / ((old - old_centre) ** 2).sum()
    moved = (before.points - old_centre) @ linear + new_centre
    motion, expression = moved - before.points, points - moved
    travelled = np.sqrt((motion[RIGID, :2] ** 2).sum(1).mean())
    # Neighbours share their gain, which keeps a line's shape while it moves.
    near = before.mesh.astype(np.float32) / 0.3
    squares = (near**2).sum(1)
    weights = np.maximum(1 - squares[:, None] - squares + 2 * near @ near.T, 0)
    changed = np.sqrt(weights @ (expression[:, :2] ** 2).sum(1).astype(np.float32) / weights.sum(1))
    return np.asarray(
        before.points + motion * gain(travelled, noise) + expression * gain(changed, noise)[:, None]
    )


def steadied_eyes(before: Face, face: Face) -> Face:
    """Filter eyelids and irises relative to the corners of the eyes, which are filtered with the mesh."""
    noise = 0.009 * before.unit + 0.15
    corners = [one.points[EYE_CORNERS, :2].mean(1, keepdims=True) for one in (before, face)]
    carried = before.eyes - corners[0] + corners[1]
    change = face.eyes - carried
    distance = np.linalg.norm(change, axis=2)
    distance[:, :16] = distance[:, 10:15].mean(1, keepdims=True)
    return Face(face.points, carried + change * gain(distance, noise)[..., None])


def gain(change: Array, noise: float) -> Array:
    """The fraction of a change to follow. As in the One Euro filter, it grows with the speed."""
    ratio = (change / noise) ** 4
    return np.asarray(0.06 + 0.94 * ratio / (1 + ratio))

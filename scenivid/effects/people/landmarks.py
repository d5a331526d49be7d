"""Finding faces in a frame, and placing and filtering their landmarks."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.face import EYE_CORNERS, EYE_RINGS, RIGID, Face
from scenivid.effects.people.geometry import Array, View, compose
from scenivid.effects.people.history import Warp
from scenivid.imaging.filters import ramps
from scenivid.perception.people import EYE_SIDE, FACE_SIDE, MESH_SIDE, PeopleModels

_SEARCH_INTERVAL = 2
"""Frames between two runs of the detector."""
_SMALL_TILE = 0.42
"""Side of the tiles in which small faces are looked for, as a fraction of the frame's longer side."""
_IRISES = 468, 473
_SKULL = [6, 168, 197, 5, 4, 98, 327, 33, 133, 263, 362, 9, 105, 334, 117, 346, 50, 280]
"""Mesh points at which the flow is that of the skull."""


def tiles_due(size: tuple[int, int], frames: int) -> list[View]:
    """Where to look for faces, `frames` into a shot of this height and width: everywhere, then in turns."""
    turn, waiting = divmod(frames, _SEARCH_INTERVAL)
    if waiting:
        return []
    middle, longer = np.array(size[::-1]) / 2, max(size)
    # The detector finds faces within about 45° of upright, and misses one that fills its input.
    whole, *others = (View.square(middle, longer, FACE_SIDE, quarter * np.pi / 2) for quarter in range(4))
    others.append(View.square(middle, 2 * longer, FACE_SIDE))
    side = _SMALL_TILE * longer
    if side > FACE_SIDE:
        rows, columns = (np.linspace(side / 2, one - side / 2, int(1.1 * one / side) + 1) for one in size)
        others += [View.square(np.array([x, y]), side, FACE_SIDE) for y in rows for x in columns]
    if turn == 0:
        return [whole, *others]
    return [others[(turn - turn // 3) % len(others)] if turn % 3 else whole]


def detect(models: PeopleModels, source: Canvas, tiles: list[View]) -> list[View]:
    """For each face in the tiles, the view that the mesh model wants; best first.

    A face that is seen in several orientations is listed in each.
    """
    found = []
    for tile in tiles:
        for x, y, width, roll, score in models.faces(tile.read(source, cv2.BORDER_CONSTANT)):
            turned = np.arctan2(tile.matrix[1, 0], tile.matrix[0, 0])
            centre = tile.to_frame(np.array([x, y]))
            # An upright face is far more likely than the same score in a turned tile.
            found.append((score - 0.08 * abs(turned), centre, width * tile.scale * FACE_SIDE, roll + turned))
    kept: list[tuple[float, Array, float, float]] = []
    for one in sorted(found, key=lambda one: -one[0]):
        alike = (other for other in kept if np.cos(one[3] - other[3]) > 0.3)
        if all(np.linalg.norm(one[1] - other[1]) > 0.5 * max(one[2], other[2]) for other in alike):
            kept.append(one)
    return [View.square(centre, 1.5 * width, MESH_SIDE, roll) for _, centre, width, roll in kept]


def mesh_view(face: Face) -> View:
    """The view that the mesh model wants."""
    low, high = face.mesh.min(0), face.mesh.max(0)
    centre = face.matrix @ [*(low + high) / 2, 1]
    return View.square(centre, 1.5 * face.unit * (high - low).max(), MESH_SIDE, face.roll)


def locate(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
    """The mesh in pixels of the frame, and the logit of there being a face in the view."""
    resized = View.over((0, 0, *view.size), (models.mesh_side,) * 2)
    points, presence = models.mesh(View(compose(view.matrix, resized.matrix), resized.size).read(source))
    return np.column_stack([view.to_frame(points[:, :2]), points[:, 2] * view.scale * MESH_SIDE]), presence


def with_eyes(models: PeopleModels, source: Canvas, points: Array) -> Face:
    """The face with this mesh, and with the iris model's eyes if the mesh has no irises."""
    if len(points) > _IRISES[0]:
        return Face(points[: _IRISES[0]], points[np.column_stack([EYE_RINGS, _IRISES]), :2])
    eyes = []
    for side, (outer, inner) in enumerate(points[EYE_CORNERS]):
        across = (inner - outer) * (-1 if side else 1)
        roll, width = np.arctan2(across[1], across[0]), float(np.linalg.norm(across))
        view = View.square((outer + inner)[:2] / 2, 2.3 * width, EYE_SIDE, roll, mirror=bool(side))
        eyes.append(view.to_frame(models.eye(view.read(source))))
    return Face(points, np.array(eyes))


def advance(face: Face, warp: Warp) -> Face:
    """The face of the previous frame, moved along the optical flow."""
    points, centre = face.points[:, :2], face.points[_SKULL, :2].mean(0)
    # At the silhouette, the flow is mixed with that of the background.
    inner = (
        points
        + 0.1 * (centre - points) * ramps(np.linalg.norm(face.mesh - (0, 0.6), axis=1), 0.7, 1.1)[:, None]
    )
    shifts = warp.advance(inner) - inner
    spread = [np.linalg.norm(one - one.mean(0)) for one in (points[_SKULL], (points + shifts)[_SKULL])]
    moved = np.column_stack([points + shifts, face.points[:, 2] * spread[1] / spread[0]])
    return Face(moved, face.eyes + shifts[EYE_CORNERS].mean(1, keepdims=True))


def filter_mesh(before: Face, points: Array) -> Array:
    """Filter a mesh against its prediction: differences as small as the model's noise are damped.

    The head's rigid motion is filtered first, from many points, so that it doesn't count as expression.
    """
    noise = 0.028 * before.unit + 0.25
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
        before.points + motion * gain(travelled, 1.5 * noise) + expression * gain(changed, noise)[:, None]
    )


def filter_eyes(before: Face, face: Face) -> Face:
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

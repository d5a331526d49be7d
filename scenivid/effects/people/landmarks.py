"""Finding faces in a frame, and placing and filtering their landmarks."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.face import EYE_CORNERS, EYE_RINGS, Face
from scenivid.effects.people.geometry import Array, View, compose, follow_share
from scenivid.effects.people.history import Warp
from scenivid.imaging.filters import ramps
from scenivid.perception.people import EYE_SIDE, FACE_SIDE, MESH_SIDE, PeopleModels

_SEARCH_INTERVAL = 2
"""Frames between two runs of the detector."""
_SMALL_TILE = 0.42
"""Side of the tiles in which small faces are looked for, as a fraction of the frame's longer side."""
_OVERLAP, _VIEW_SIDE, _EYE_VIEW = 1.1, 1.5, 2.3  # of tiles; the models' crops, in widths of a face and an eye
_TURN_PENALTY = 0.08  # per radian: an upright face is far more likely than the same score in a turned tile
_SAME_ROLL = 0.3  # the cosine above which two detections have the same orientation
_MIDDLE, _RIM, _INSET = (0, 0.6), (0.7, 1.1), 0.04  # the flow of points this far out is read farther in
_NOISE_PX, _POSE_NOISE, _POINT_NOISE = 0.25, 0.03, 0.016  # the mesh's jitter: pixels plus head units
_DRIFT_RATE = 0.08  # keeps the flow's errors from adding up
_CORNER_RATE = 0.1  # the mesh lowers the corners of the eyes in a blink, which would shake the whole drawing
_NEIGHBOURS = 0.3  # head units within which points share their gain, which keeps a line's shape
_IRISES = 468, 473  # their centres in a mesh that has them
_FALSE_GAP = 0.2, -0.05  # a ramp of `Face.openings` by which the iris model's lids, which never meet, close
_SKULL = [6, 168, 197, 195, 4, 143, 372, 127, 356, 9, 151, 116, 345, 109, 338]  # expressions spare these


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
        rows, columns = (
            np.linspace(side / 2, one - side / 2, int(_OVERLAP * one / side) + 1) for one in size
        )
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
            rank = score - _TURN_PENALTY * abs(turned)
            found.append((rank, centre, width * tile.scale * FACE_SIDE, roll + turned))
    kept: list[tuple[float, Array, float, float]] = []
    for one in sorted(found, key=lambda one: -one[0]):
        alike = (other for other in kept if np.cos(one[3] - other[3]) > _SAME_ROLL)
        if all(np.linalg.norm(one[1] - other[1]) > 0.5 * max(one[2], other[2]) for other in alike):
            kept.append(one)
    return [View.square(centre, _VIEW_SIDE * width, MESH_SIDE, roll) for _, centre, width, roll in kept]


def mesh_view(face: Face) -> View:
    """The view that the mesh model wants."""
    low, high = face.mesh.min(0), face.mesh.max(0)
    centre = face.matrix @ [*(low + high) / 2, 1]
    return View.square(centre, _VIEW_SIDE * face.unit * (high - low).max(), MESH_SIDE, face.roll)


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
        view = View.square((outer + inner)[:2] / 2, _EYE_VIEW * width, EYE_SIDE, roll, mirror=bool(side))
        eyes.append(view.to_frame(models.eye(view.read(source))))
    lids = np.array(eyes)
    shut = ramps(Face(points, lids).openings, *_FALSE_GAP)
    lids[:, 9:16] += (lids[:, 1:8] - lids[:, 9:16]) * shut[:, None, None]
    return Face(points, lids)


def advance(face: Face, warp: Warp) -> Face:
    """The face of the previous frame, moved along the optical flow."""
    points, centre = face.points[:, :2], face.points[_SKULL, :2].mean(0)
    # At the silhouette, the flow is mixed with that of the background.
    inner = points + _INSET * (centre - points) * ramps(np.hypot(*(face.mesh - _MIDDLE).T), *_RIM)[:, None]
    shifts = warp.advance(inner) - inner
    # Lids and irises drag the flow along, but the corners of the eyes stay on the skull.
    basis = np.column_stack([face.points - face.points.mean(0), np.ones(len(points))])
    rigid = basis @ np.linalg.lstsq(basis[_SKULL], shifts[_SKULL], rcond=None)[0]
    shifts[EYE_CORNERS] = rigid[EYE_CORNERS]
    spread = [np.linalg.norm(one - one.mean(0)) for one in (points[_SKULL], (points + shifts)[_SKULL])]
    return Face(np.column_stack([points + shifts, face.points[:, 2] * spread[1] / spread[0]]), face.eyes)


def filter_face(before: Face, seen: Face) -> Face:
    """Filter a mesh against its prediction: differences as small as the model's noise are ignored.

    The head's rigid motion is filtered first, from many points, so that it doesn't count as expression.
    """
    old, new = before.points[_SKULL], seen.points[_SKULL]
    old_centre, new_centre = old.mean(0), new.mean(0)
    left, stretch, right = np.linalg.svd((old - old_centre).T @ (new - new_centre))
    linear = left @ right * stretch.sum() / ((old - old_centre) ** 2).sum()
    moved = (before.points - old_centre) @ linear + new_centre
    motion, expression = moved - before.points, seen.points - moved
    travelled = np.sqrt((motion[_SKULL, :2] ** 2).sum(1).mean())
    near = before.mesh.astype(np.float32) / _NEIGHBOURS
    squares = (near**2).sum(1)
    weights = np.maximum(1 - squares[:, None] - squares + 2 * near @ near.T, 0)
    changed = np.sqrt(weights @ (expression[:, :2] ** 2).sum(1).astype(np.float32) / weights.sum(1))
    points = before.points + motion * follow_share(travelled, _POSE_NOISE * before.unit + _NOISE_PX)
    shares = follow_share(changed, _POINT_NOISE * before.unit + _NOISE_PX)
    shares = np.maximum(shares, _DRIFT_RATE)
    shares[EYE_CORNERS] *= _CORNER_RATE
    points += expression * shares[:, None]
    return Face(points, seen.eyes)  # the drawing takes only ratios from the lids, and filters those

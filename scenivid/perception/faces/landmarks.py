"""Placing the landmarks of a face, moving them along the optical flow, and filtering them."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, follow_share, map_points
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import EYE_CORNERS, EYE_RINGS, Face
from scenivid.perception.faces.grid_flow import GridFlow
from scenivid.perception.faces.head import brighten
from scenivid.perception.people import EYE_SIDE, MESH_SIDE, PeopleModels

_VIEW_SIDE = 1.5  # the mesh model's crop, in sizes of the face
_EYE_VIEW = 2.3  # the iris model's crop, in widths of the eye
_OFF_CENTRE = 0.06  # the share of its side by which a crop may miss the face before the mesh is placed again
_ABSENT = -5.0  # the mesh model's logit below which another attempt is useless
_ATTEMPTS = 3
_IRISES = (468, 473)  # their centres in a mesh that has them
_FALSE_GAP = (0.2, -0.05)  # a ramp of `Face.openings` by which the iris model's lids, which never meet, close

_MIDDLE = (0, 0.6)  # of a face, in head coordinates
_RIM = (0.7, 1.1)  # a ramp of the distance from there
_INSET = 0.04  # the share of that distance by which the flow of the rim is read farther in
_NOISE_PX = 0.25  # the mesh's jitter at any size
_POSE_NOISE = 0.03  # further jitter of the whole head, in head units
_POINT_NOISE = 0.016  # the same for single points
_DRIFT_RATE = 0.08  # the least weight of a new mesh; it keeps the flow's errors from adding up
_CORNER_RATE = 0.1  # the mesh lowers the corners of the eyes in a blink, which would shake the whole drawing
_NEIGHBOURS = 0.3  # head units within which points share their gain, which keeps a line's shape
_SKULL = [6, 168, 197, 195, 4, 143, 372, 127, 356, 9, 151, 116, 345, 109, 338]  # expressions spare these


def mesh_view(face: Face) -> View:
    """The view that the mesh model wants."""
    low = face.mesh.min(0)
    high = face.mesh.max(0)
    centre = face.matrix @ [*(low + high) / 2, 1]
    return View.square(centre, _VIEW_SIDE * face.unit * (high - low).max(), MESH_SIDE, face.roll)


def locate(models: PeopleModels, source: Canvas, view: View, precise: bool = False) -> tuple[Array, float]:
    """The mesh in pixels of the frame, and the logit of there being a face in the view.

    Args:
        precise: use Face Landmarker if it is installed. It is slower, and loses a turned face sooner.
    """
    side = models.mesh_side if precise else MESH_SIDE
    resized = View.over((0, 0, *view.size), (side, side))
    image = resized.then(view.matrix).read(source)
    points, presence = models.mesh(brighten(image))
    return np.column_stack([view.to_frame(points[:, :2]), points[:, 2] * view.scale * MESH_SIDE]), presence


def settle(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
    """`locate`, repeated while the face turns out to be off the centre of the view."""
    for _ in range(_ATTEMPTS):
        points, presence = locate(models, source, view)
        face = with_mesh_eyes(points)
        if presence < _ABSENT or is_centred(face, view):
            break
        view = mesh_view(face)
    return points, presence


def is_centred(face: Face, view: View) -> bool:
    """Whether a view is near enough to `mesh_view` for accurate landmarks."""
    corners = np.array([[0.25, 0.25], [0.75, 0.75]])
    offset = abs(mesh_view(face).to_frame(corners) - view.to_frame(corners)).max()
    return bool(offset < _OFF_CENTRE * view.scale * MESH_SIDE)


def with_mesh_eyes(points: Array) -> Face:
    """The face with this mesh and the mesh's own rough eyelids. It looks straight ahead."""
    lids = points[EYE_RINGS, :2]
    return Face(points, np.concatenate([lids, lids.mean(1, keepdims=True)], 1))


def with_eyes(models: PeopleModels, source: Canvas, points: Array) -> Face:
    """The face with this mesh, and with the iris model's eyes if the mesh has no irises."""
    if len(points) > _IRISES[0]:
        return Face(points[: _IRISES[0]], points[np.column_stack([EYE_RINGS, _IRISES]), :2])
    eyes = []
    for side, (outer, inner) in enumerate(points[EYE_CORNERS]):
        across = (inner - outer) * (-1 if side else 1)
        roll = np.arctan2(across[1], across[0])
        width = float(np.linalg.norm(across))
        view = View.square((outer + inner)[:2] / 2, _EYE_VIEW * width, EYE_SIDE, roll, mirror=bool(side))
        eyes.append(view.to_frame(models.eye(view.read(source))))
    lids = np.array(eyes)
    shut = ramp(Face(points, lids).openings, *_FALSE_GAP)
    lids[:, 9:16] += (lids[:, 1:8] - lids[:, 9:16]) * shut[:, None, None]
    return Face(points, lids)


def advance(face: Face, warp: GridFlow) -> Face:
    """The face of the previous frame, moved along the optical flow."""
    points = face.points[:, :2]
    centre = face.points[_SKULL, :2].mean(0)
    # At the silhouette, the flow is mixed with that of the background.
    inner = points + _INSET * (centre - points) * ramp(np.hypot(*(face.mesh - _MIDDLE).T), *_RIM)[:, None]
    shifts = warp.advance(inner) - inner
    # Lids and irises drag the flow along, but the corners of the eyes stay on the skull.
    basis = np.column_stack([face.points - face.points.mean(0), np.ones(len(points))])
    rigid = basis @ np.linalg.lstsq(basis[_SKULL], shifts[_SKULL], rcond=None)[0]
    shifts[EYE_CORNERS] = rigid[EYE_CORNERS]
    spread = [np.linalg.norm(one - one.mean(0)) for one in (points[_SKULL], (points + shifts)[_SKULL])]
    depths = face.points[:, 2] * spread[1] / spread[0]
    eyes = face.eyes + shifts[EYE_CORNERS].mean(1, keepdims=True)
    return Face(np.column_stack([points + shifts, depths]), eyes)


def advance_rigidly(face: Face, warp: GridFlow) -> Face:
    """`advance` without a change of shape, which would add up while no landmarks correct it."""
    inner = (face.points[_SKULL, :2] + face.centre) / 2
    shift = np.median(warp.advance(inner) - inner, axis=0)
    return transform(face, np.column_stack([np.eye(2), shift]))


def transform(face: Face, similarity: Array) -> Face:
    """The face shifted, turned and scaled by an affine map of the frame."""
    depths = face.points[:, 2] * np.hypot(*similarity[0, :2])
    points = np.column_stack([map_points(similarity, face.points[:, :2]), depths])
    return Face(points, map_points(similarity, face.eyes))


def filter_face(before: Face, seen: Face) -> Face:
    """Filter a mesh against its prediction: differences as small as the model's noise are ignored.

    The head's rigid motion is filtered first, from many points, so that it doesn't count as expression.
    """
    old = before.points[_SKULL]
    new = seen.points[_SKULL]
    old_centre = old.mean(0)
    new_centre = new.mean(0)
    left, stretch, right = np.linalg.svd((old - old_centre).T @ (new - new_centre))
    linear = left @ right * stretch.sum() / ((old - old_centre) ** 2).sum()
    moved = (before.points - old_centre) @ linear + new_centre
    motion = moved - before.points
    expression = seen.points - moved
    travelled = np.sqrt((motion[_SKULL, :2] ** 2).sum(1).mean())
    near = before.mesh.astype(np.float32) / _NEIGHBOURS
    squares = (near**2).sum(1)
    ones = np.ones_like(squares)
    # 1 - |p - q|² for all pairs of points, as one product.
    weights = np.column_stack([2 * near, 1 - squares, -ones]) @ np.vstack([near.T, ones, squares])
    weights.clip(0, np.inf, out=weights)  # twice as fast as `np.maximum`
    changed = np.sqrt(weights @ (expression[:, :2] ** 2).sum(1).astype(np.float32) / (weights @ ones))
    points = before.points + motion * follow_share(travelled, _POSE_NOISE * before.unit + _NOISE_PX)
    shares = follow_share(changed, _POINT_NOISE * before.unit + _NOISE_PX)
    shares = np.maximum(shares, _DRIFT_RATE)
    shares[EYE_CORNERS] *= _CORNER_RATE
    points += expression * shares[:, None]
    return Face(points, seen.eyes)  # the drawing takes only ratios from the lids, and filters those

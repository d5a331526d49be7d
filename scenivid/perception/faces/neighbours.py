"""Keeps a neighbour's face out of a head's crop, since the parser labels all faces alike.

Lengths are in head units, and a pair of thresholds is a ramp.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from scenivid.imaging.filters import gaussian_blur, gradient_magnitude
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import BROWS, CROWN, JAW, LIPS, OUTWARDS, Face
from scenivid.perception.faces.head import FINE, Head, parser_view, regrid
from scenivid.perception.people_parser import BROW, EYE, FACE, FACIAL_HAIR, GLASSES, MOUTH, SHUT_EYE, SKIN

_OWN_MARGIN = 0.25  # how far a face may reach beyond its mesh
_SCALP = (0, -1.0)  # and above it
_NECK = (0, 0.8)  # how far the parser may extend it downwards
_BACK = (-1.5, 0)  # and backwards, for each radian of yaw
_CORE = [*LIPS, 5, 152]  # mesh points around the part that is certainly its own
_BROW_MARGIN = 0.1  # brows and glasses that the parser sees this near to the mesh's brows are its own too
_SURE = 0.7  # the probability of a face, or of those
_NO_FACE = (0.5, 0.15)  # the same, over which a path ends
_GRADUAL = 0.8  # the slope of log brightness that shading causes; a contour causes more
_DISTINCT = 0.15  # the least contour, in log brightness, that separates two faces
_IMPASSABLE = 10.0
_COVERED_BROW = 0.5  # its share behind a neighbour
_AROUND_EYE = (0.55, 0.4)  # the distance within which that neighbour's nose may then lie
_HIDES_EYE = 0.6  # the yaw from which the face's own nose lies there


def exclude_neighbours(head: Head, has_mesh: bool, others: Sequence[Face]) -> Array:
    """`Head.parts` with intruding faces as plain skin. A head without a mesh needs those of `others`."""
    if has_mesh:
        theirs = _add_covered_eyes(head, _trace_neighbours(head)) * find_own_zone(head)
    else:
        theirs = head.grid.zone(*(head.to_head(other.points[:, :2]) for other in others))
    if not theirs.any():
        return head.parts
    theirs = regrid(theirs, head.grid.view, parser_view(head.parts.shape[1]), np.eye(2, 3))
    own = head.parts.copy()
    own[SKIN] += theirs * own[FACE]
    own[[FACE, EYE, SHUT_EYE, BROW, MOUTH]] *= 1 - theirs
    return own


def find_own_zone(head: Head) -> Array:
    """1 where the face of a head with a mesh may lie."""
    mesh = head.face.mesh
    return head.grid.zone(mesh, np.vstack([mesh[CROWN], mesh[CROWN] + _SCALP]), margin=_OWN_MARGIN)


def _trace_neighbours(head: Head) -> Array:
    """1 where fewer contours lie on the way to a face beyond the mesh than on the way to the mesh's core."""
    grid = head.grid
    mesh = head.face.mesh
    skull = np.vstack([mesh, mesh[CROWN] + _SCALP, mesh[JAW] + _NECK])
    own = grid.zone(np.vstack([skull, skull + np.multiply(_BACK, head.face.yaw)]), margin=_OWN_MARGIN)
    beyond = head.plane(FACE) * (1 - own) > _SURE
    if not beyond.any():
        return np.zeros_like(own)
    brows = head.plane(BROW, GLASSES) * grid.zone(*mesh[BROWS], margin=_BROW_MARGIN)
    core = grid.zone(mesh[_CORE]) + brows > _SURE
    contours = (gradient_magnitude(head.brightness) * grid.unit - _GRADUAL).clip(0)
    barriers = _IMPASSABLE * ramp(head.plane(FACE, FACIAL_HAIR, GLASSES, SKIN), *_NO_FACE)
    to_core, to_beyond = (np.float32(_IMPASSABLE) * ~seeds for seeds in (core, beyond))
    for distances in to_core, to_beyond:
        shorten_distances(distances, (contours + barriers) / np.float32(grid.unit), 1.0)
    return gaussian_blur(np.asarray(to_beyond + _DISTINCT < to_core, np.float32), FINE)


def _add_covered_eyes(head: Head, theirs: Array) -> Array:
    """Add an eye whose brow is covered. A nose has its own contour, and its nostril passes for an eye."""
    face = head.face
    for brow, lids, outwards in zip(face.brows, face.lids, OUTWARDS, strict=True):
        if outwards * face.yaw < _HIDES_EYE and head.at(theirs, brow).mean() > _COVERED_BROW:
            theirs = np.maximum(theirs, ramp(head.grid.distances(lids.mean(0), (1, 1)), *_AROUND_EYE))
    return theirs

"""The line of the jaw: where it was filmed, and where anime's proportions put it.

The line is redrawn only in front of the neck; elsewhere, the style's contour stays. The finished face is then
tapered by a warp, wherever the person's own neck, hair or clothes can stretch to fill the gap. The background
doesn't move. Lengths are in head units.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.distance import detail_of, distance_of
from scenivid.imaging.filters import gaussian_blur, gradient_magnitude
from scenivid.imaging.geometry import Array, follow_share, invert, lerp, profile, warp_affine
from scenivid.imaging.jit.kernels import ease
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import COARSE_GRID, FINE, Head, map_to_crop, regrid
from scenivid.perception.faces.traits import FaceTraits
from scenivid.perception.faces.visibility import Visibility, erasure_of
from scenivid.perception.labels.label_map import Label, LabelMap

_TAPER = (0, 0.05, 0.13, 0.2, 0.21, 0.16, 0.09, 0.16, 0.21, 0.2, 0.13, 0.05, 0)
"""How far the line moves inwards, ear to ear."""
_MILDER = 0.5  # the share of that which an old or a square face is spared
_CLOSE_UP = 0.6  # the share that a close-up gets, where the stretching of hair would show
_FRONTAL = (0.7, 0.25)  # a ramp of the yaw; a turned chin is a part of the silhouette
_CENTRE = [234, 454]  # mesh points between which lies the point that the jaw moves towards
_SQUEEZED = 0.7  # how far the warp reaches inside the new line
_STRETCHED = 0.22  # how far it reaches outside the filmed one
_PINNED = (0.7, 0.25)  # a ramp of the distance from a thin object
_WARP_GRID = replace(COARSE_GRID, unit=12)  # the warp is smooth

_REACH = 0.09  # the usual error of the mesh's jaw
_STEPS = np.linspace(-1, 1, 15)[:, None]  # where the edge is looked for, in that reach
_FAINT_EDGE = 0.9  # a gradient that doesn't move the line, in log brightness per head unit
_BEYOND = 0.14  # how far outside the jaw the neck is looked for
_NECK = (0.4, 0.8)  # a ramp of its label there
_FAR_SIDE = 0.05  # from the chin, at 0, to the ear, at 1
_HIDES_FAR_SIDE = (0.4, 0.65)  # a ramp of the yaw; that part of the jaw then lies behind the face
_BEHIND = np.array([0.1, _STRETCHED])[:, None, None]  # where the background is looked for, outside the jaw
_NO_BACKGROUND = (0.6, 0.3)  # a ramp of its probability there
_ROOM_SIGMA = 9.0  # points of `Face.contour` over which the taper sets in
_ROOM = (0.45, 1.0)  # a ramp of the share of those points that have no background
_SMOOTHING = 3.0  # a blur along the line that removes kinks, in points
_SLACK = 0.015  # a change of the offsets that is only noise
_SLOW = 0.15  # the share of the way to its measurement that the line covers in a frame
_ROOM_RATE = 0.05  # the same for `Jaw.room`, which changes the shape of the face


@dataclass(frozen=True, eq=False)
class Jaw:
    """What the source shows at each point of `Face.jaw`."""

    offsets: Array
    """To the filmed edge, where the style may have a line too, [n, 2]."""
    neck: Array
    """1 where the neck lies behind the jaw, and 0 where the jaw is the silhouette, [n, 1]."""
    room: Array
    """1 at the points of `Face.contour` that have no background behind them, on either side, [m, 1]."""
    pinned: Array
    """1 around captions and straws, which must not bend, on the grid of the warp."""

    def approach(self, target: Jaw) -> Jaw:
        """The jaw one frame nearer to a measured one. It isn't measured in every frame, and must not jump."""
        return Jaw(
            offsets=lerp(self.offsets, target.offsets, _SLOW),
            neck=lerp(self.neck, target.neck, _SLOW),
            room=lerp(self.room, target.room, _ROOM_RATE),
            pinned=np.maximum(lerp(self.pinned, target.pinned, _SLOW), target.pinned),
        )


def measure_jaw(head: Head, labels: LabelMap, before: Jaw | None, stubble: float) -> Jaw:
    """The strongest edge near the mesh's jaw. A polynomial fit keeps the line smooth.

    Args:
        stubble: 1 if any facial hair below the jaw lies on the neck, and 0 if it hangs in front of it.
    """
    jaw = head.face.jaw
    inwards = _inward_normals(jaw)
    slopes = gradient_magnitude(gaussian_blur(head.brightness, FINE)) * head.grid.unit
    edges = head.at(slopes, jaw + _REACH * _STEPS[..., None] * inwards) + _FAINT_EDGE
    weights = edges**4 * (1 - _STEPS**2)
    along = np.linspace(-1, 1, len(jaw))
    fit = np.polyfit(along, (_STEPS * weights).sum(0) / weights.sum(0), 4, w=edges.max(0))
    offsets = _REACH * inwards * np.polyval(fit, along).clip(-1, 1)[:, None]
    outside = jaw + offsets - _BEYOND * inwards
    skin = head.at(labels[Label.NECK, Label.FACE] + stubble * labels[Label.FACIAL_HAIR], outside)
    is_far = np.sign(head.face.yaw) * along > _FAR_SIDE
    in_view = 1 - is_far * ramp(abs(head.face.yaw), *_HIDES_FAR_SIDE)
    neck = (in_view * ramp(skin, *_NECK))[:, None].astype(np.float32)
    neck = gaussian_blur(neck, _SMOOTHING)
    room = _measure_room(head, labels)
    pinned = _find_pinned(regrid(head.thin_objects, head.grid.view, _WARP_GRID.view, None) > 0)
    if before is None:
        return Jaw(offsets, neck, room, pinned)
    share = follow_share(abs(offsets - before.offsets).max(), _SLACK)
    return Jaw(lerp(before.offsets, offsets, share), neck, room, pinned)


def pin_jaw(jaw: Jaw, head: Head, cover: Array) -> Jaw:
    """The jaw whose taper bends nothing on `cover`, a plane of the whole frame."""
    view = _WARP_GRID.view
    to_cover = invert(map_to_crop(head.face, view, head.frame.size, cover.shape))
    pinned = _find_pinned(warp_affine(cover, to_cover, view.size) > 0.5)
    return replace(jaw, pinned=np.maximum(jaw.pinned, pinned))


def jaw_opacity(visibility: Visibility) -> float:
    """How far the drawn jaw replaces the style's."""
    return min(erasure_of(visibility.form), erasure_of(visibility.mouth))


def taper_jaw(cel: Cel, face: Face, jaw: Jaw, traits: FaceTraits, strength: float) -> None:
    """Warp a cel in head coordinates. `strength` goes from the filmed jaw, 0, to anime's, 1."""
    amount = strength * (1 - _MILDER * max(traits.age, traits.square_jaw)) * ramp(abs(face.yaw), *_FRONTAL)
    if not (amount := amount * detail_of(cel) * float(lerp(_CLOSE_UP, 1, distance_of(cel)))):
        return
    centre = face.mesh[_CENTRE].mean(0).astype(np.float32)
    filmed = face.contour - centre
    angles, radii = _to_polar(filmed)
    # A chin that rose between unchanged cheeks would make the face square, so the mean counts too.
    depths = amount * jaw.room * np.sqrt(jaw.room.mean()) * profile(_TAPER, len(filmed))
    tapered = _make_convex(filmed * (1 - depths / radii[:, None]))
    depths = (radii - np.interp(angles, *_to_polar(tapered))).clip(0, depths[:, 0])

    outwards = _WARP_GRID.points - centre
    angle, radius = _to_polar(outwards)
    depth = np.interp(angle, angles, depths)
    beyond = radius - np.interp(angle, angles, radii) + depth
    share = np.minimum(1 + beyond / _SQUEEZED, 1 - beyond / (depth + _STRETCHED)).clip(0)
    shifts = outwards.transpose(2, 0, 1) * (depth * ease(share) * (1 - jaw.pinned) / radius * _WARP_GRID.unit)
    cel.through(_WARP_GRID.view.matrix).warp(shifts.astype(np.float32))


def _measure_room(head: Head, labels: LabelMap) -> Array:
    contour = head.face.contour
    behind = contour - _BEHIND * _inward_normals(contour)
    rigid = head.at(labels[Label.BACKGROUND], behind).max(0)
    free = ramp(np.maximum(rigid, rigid[::-1]), *_NO_BACKGROUND)
    return ramp(gaussian_blur(free[:, None], _ROOM_SIGMA), *_ROOM)


def _find_pinned(is_rigid: Array) -> Array:
    distance = cv.distanceTransform((~is_rigid).view(np.uint8), cv2.DIST_L2, 3)
    return np.asarray(ramp(distance / _WARP_GRID.unit, *_PINNED))


def _to_polar(points: Array) -> tuple[Array, Array]:
    """The angle from straight down towards the right, and a radius that is never 0."""
    x = points[..., 0]
    y = points[..., 1]
    return np.arctan2(x, y), np.sqrt(x * x + y * y) + 1e-6


def _make_convex(jaw: Array) -> Array:
    """Bridge the line's dents, which would look like jowls."""
    steps = np.arange(len(jaw))
    hull = np.union1d(cv.convexHull(jaw.astype(np.float32), returnPoints=False), steps[[0, -1]])
    return np.column_stack([np.interp(steps, hull, axis[hull]) for axis in jaw.T])


def _inward_normals(jaw: Array) -> Array:
    normals = np.gradient(jaw, axis=0)[:, ::-1] * (1, -1)
    return np.asarray(normals / (np.linalg.norm(normals, axis=1, keepdims=True) + 1e-6))

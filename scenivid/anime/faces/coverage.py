"""How much of each head is redrawn. The rest keeps its filmed features; see `drawing.likeness`."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.anime.faces.cast import Cast
from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import Array, View, compose, invert, warp_affine
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.visibility import erasure_of
from scenivid.perception.labels.label_map import Label
from scenivid.perception.labels.labeller import paste_crop
from scenivid.perception.matte import Matte

_LEGIBLE = (32, 48)
"""A ramp of `Face.unit`. On a smaller face, neither the pen nor a trace resolves lips, rims or an ear."""
_HEAD = (3.2, 2.2)
"""The distance from the middle of a face, in head units, over which a pixel belongs to its head."""
_BEYOND_FACE = 0.25
"""Head units by which the matte's face may exceed the label map's."""
_SURE = (0.4, 0.8)
"""A ramp of `Label.OWN_SKIN`."""
_UNTRACKED_SIGMA = 2.0
_UNTRACKED = (0.05, 0.25)
"""A blur of `Matte.faces` in its pixels, and a ramp that widens the result to the chin and the ears."""
_DISC_PX = 32
_DISC_UNITS = 7.0
"""The side of the square on which those distances are tabulated, in pixels and in head units."""
_RADIUS = (
    np.hypot(*(np.indices((_DISC_PX, _DISC_PX), np.float32) - (_DISC_PX - 1) / 2)) * _DISC_UNITS / _DISC_PX
)


def traced_share(seen: Observation) -> float:
    """How far lines are traced other than those of the eyes, the brows and the mouth, 0..1."""
    return max(redrawn_share(seen), ramp(seen.track.face.unit, *_LEGIBLE))


def redrawn_share(seen: Observation) -> float:
    """How far the skin is painted flat, 0..1."""
    return erasure_of(seen.visibility.drawn)


def map_heads(cast: Cast, tracked_size: tuple[int, int], matte: Matte) -> Array:
    """The planes of `Heads`, [4, *matte.size], for people who were tracked at another height and width."""
    size = matte.size
    to_frame = View.over((0, 0, *tracked_size[::-1]), size).matrix
    doubtful, redrawn, skin, kept, faces = np.zeros((5, *size), np.float32)
    for person, seen in cast.people.with_faces:
        face = seen.track.face
        disc = View.square(face.centre, _DISC_UNITS * face.unit, _DISC_PX)
        to_disc = compose(invert(disc.matrix), to_frame)
        # Outside the disc, a border of zeros is far faster than a repeated one.
        radius = _DISC_UNITS + warp_affine(_RADIUS - _DISC_UNITS, to_disc, size, cv2.BORDER_CONSTANT)
        head = ramp(radius, *_HEAD)
        if cast.is_kept(person.number):
            np.maximum(kept, head, out=kept)
            continue
        share = redrawn_share(seen)
        np.maximum(doubtful, (seen.visibility.skin.level - share) * head, out=doubtful)
        np.maximum(redrawn, share * head, out=redrawn)
        own = cast.labels.maps[seen.track.number]
        own_face = cv.dilate(own[Label.FACE, Label.FACIAL_HAIR], square_kernel(_BEYOND_FACE * own.grid.unit))
        paste_crop(faces, share * own_face, seen, own.grid.view, tracked_size)
        paste_crop(skin, share * ramp(own[Label.OWN_SKIN], *_SURE), seen, own.grid.view, tracked_size)
    if matte.faces is not None:
        others = gaussian_blur(matte.faces * (1 - faces) * (1 - kept), _UNTRACKED_SIGMA)
        np.maximum(doubtful, ramp(others, *_UNTRACKED), out=doubtful)
    return np.stack([np.minimum(doubtful, 1 - faces), redrawn, skin, np.minimum(kept, 1 - faces)])

"""Tells a bare chest, or arms in front of it, from a shirt in the colour of skin."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import cv2
import numpy as np

from scenivid.imaging.colour import OPPONENTS
from scenivid.imaging.fields import average_areas
from scenivid.imaging.filters import gaussian_blur, gradient_magnitude, square_kernel
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace, Person

_GRID_STEP = 3
"""Pixels of the matte for each pixel that is judged."""
_TORSO_BELOW = 5.6
_TORSO_RADII = (3.2, 3.7)
"""A rounded rectangle below the middle of a face, in head units."""
_NECK_BELOW = 0.9
_NECK_RADII = (1.9, 2.3)
"""The same within which a head's crop is trusted. Nearer to its border, it misses hands."""
_EDGE = (1.05, 0.85)
"""In the radii of any of them."""
_BROAD_SIGMA = 0.9
_BROAD = (0.2, 0.38)
"""A blur in head units, and the skin that remains of an area that is broader than a hand."""
_BARE = (0.7, 0.95)
"""A ramp of the matte's skin in such an area. A shirt that is painted as skin looks like a bare chest."""
_SAME_COLOUR = (0.3, 0.15)
"""The difference from that area's colour, in log RGB, over which clothes come to match it."""
_ONE_GARMENT = (0.07, 0.16)
"""The share of the torso that such clothes cover. From there on, the area is a part of them."""
_SHADING = np.diag([0.15, 1, 1]).astype(np.float32) @ OPPONENTS
"""From log RGB to hues, which a shadow changes little. The next differences are in those."""
_FACE_HUE = 0.06
"""The difference from the face within which skin is real. A shirt may well pass `rate_skin_colour`."""
_GRADUAL = 0.025
"""The change from pixel to pixel that light causes on a body. A collar or a hem causes more."""
_CONTINUED = (0.12, 0.05)
"""The sum of the larger changes on the way from real skin, over which more skin comes to continue it."""
_NO_SKIN = (0.5, 0.25)
"""A ramp of the matte's skin, at which that way ends."""
_GAP = 0.45
"""Half the width of a gap that it may cross, in head units. The parser takes a necklace for a collar."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""


def check_torsos(matte: Matte, persons: Sequence[Person], colours: Iterable[Array], image: Plane) -> Plane:
    """The matte's skin without broad, doubtful areas on the torsos, unless they continue real skin.

    Args:
        colours: the filmed RGB of the faces.
        image: RGB at the size of the matte, [3, h, w].
    """
    size = matte.size[0] // _GRID_STEP, matte.size[1] // _GRID_STEP
    skin, clothes = (resize(one, size) for one in (matte.skin, matte.clothes))
    levels = np.log(average_areas(image, size) + np.float32(_FLARE))
    doubtful, dressed = np.zeros((2, *size), np.float32)
    for person in persons:
        torso = person.presence * _shape_box(person.place, _TORSO_BELOW, _TORSO_RADII, size)
        broad = torso * ramp(gaussian_blur(skin, _BROAD_SIGMA * person.place.unit[1] * size[0]), *_BROAD)
        colour = np.average(levels, (1, 2), broad * skin + 1e-9, keepdims=True)
        matching = clothes * ramp(abs(levels - colour).max(0), *_SAME_COLOUR)
        np.maximum(doubtful, broad, out=doubtful)
        np.maximum(
            dressed, broad * ramp(np.average(matching, weights=torso + 1e-9), *_ONE_GARMENT), out=dressed
        )
    gap = square_kernel(_GAP * size[0] * max(one.place.unit[1] for one in persons))
    bridged = np.minimum(cv.morphologyEx(skin, cv2.MORPH_CLOSE, gap), skin + clothes.clip(0))
    continued = _follow_skin(skin, bridged, levels, colours)
    unproven = 1 - cv.dilate(continued, square_kernel(1))
    certain = lerp(matte.skin, ramp(matte.skin, *_BARE), resize(unproven * doubtful, matte.size))
    added = resize(continued * (bridged - skin), matte.size)
    return np.asarray(
        np.minimum(certain * (1 - resize(unproven * dressed, matte.size)) + added, matte.people)
    )


def map_necks(persons: Sequence[Person], size: tuple[int, int]) -> Plane:
    """1 around each face and its neck."""
    boxes = [one.presence * _shape_box(one.place, _NECK_BELOW, _NECK_RADII, size) for one in persons]
    return np.asarray(np.max(boxes, 0))


def _follow_skin(skin: Plane, possible: Plane, levels: Plane, colours: Iterable[Array]) -> Plane:
    """1 on the skin that has the hue of a face, and on `possible` skin that continues it without an edge."""
    hues = np.tensordot(_SHADING, levels, 1)
    faces = [(_SHADING @ np.log(one + _FLARE))[:, None, None] for one in colours]
    unlike = np.min([np.linalg.norm(hues - face, axis=0) for face in faces], 0)
    absent = ramp(possible, *_NO_SKIN)
    distances = np.asarray((unlike - _FACE_HUE).clip(0) + ramp(skin, *_BARE[::-1]), np.float32)
    edges = np.linalg.norm([gradient_magnitude(plane) for plane in hues], axis=0)
    shorten_distances(distances, np.asarray((edges - _GRADUAL).clip(0) + absent, np.float32), 1.0)
    return np.asarray(ramp(distances, *_CONTINUED))


def _shape_box(head: HeadPlace, below: float, radii: tuple[float, float], size: tuple[int, ...]) -> Plane:
    middle = head.centre + head.unit * (0, below)
    x, y = (
        ((np.arange(side) + 0.5) / side - centre) / radius
        for side, centre, radius in zip(size[::-1], middle, head.unit * radii, strict=True)
    )
    return np.asarray(ramp(np.sqrt(np.sqrt(np.add.outer(y**4, x**4, dtype=np.float32))), *_EDGE))

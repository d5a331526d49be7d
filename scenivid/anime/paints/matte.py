"""Corrects the skin and the hair in a frame's matte with what is known about the tracked people."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import View, lerp, warp_affine
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.head import map_to_crop, parser_view
from scenivid.perception.faces.headwear import HEADWEAR_VIEW
from scenivid.perception.faces.observation import Observation
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import BACKGROUND, FACE, SKIN
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace

_CERTAIN = (0.6, 0.95)
"""A ramp of the parser's probability. The matte's own borders stay, since they follow every frame."""
_BACKGROUND_LEAD = (0.15, 0.35)
"""A ramp of the background's probability minus the skin's. A neck in deep shadow is taken for clothes."""
_NO_SKIN = (0.3, 0.15)
"""A ramp of the skin's probability."""
_TORSO_BELOW = 5.6
_TORSO_RADII = (3.2, 3.7)
"""A rounded rectangle below the middle of a face, in head units."""
_NECK_BELOW = 0.9
_NECK_RADII = (1.1, 2.3)
"""The same for the face with the neck, which may lie in a deep shadow."""
_NEAR_NECK_RADII = (1.9, 2.3)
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
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""


def doubt_torsos(matte: Matte, people: People, image: Plane) -> Matte:
    """The matte without broad areas of doubtful skin on the torsos. `image` is small, RGB, [3, h, w]."""
    size = image.shape[1:]
    skin, clothes = (resize(one, size) for one in (matte.skin, matte.clothes))
    levels = np.log(image + np.float32(_FLARE))
    doubtful, dressed = np.zeros((2, *size), np.float32)
    for person in people.persons:
        torso = person.presence * _shape_box(person.place, _TORSO_BELOW, _TORSO_RADII, size)
        broad = torso * ramp(gaussian_blur(skin, _BROAD_SIGMA * person.place.unit[1] * size[0]), *_BROAD)
        colour = np.average(levels, (1, 2), broad * skin + 1e-9, keepdims=True)
        matching = clothes * ramp(abs(levels - colour).max(0), *_SAME_COLOUR)
        np.maximum(doubtful, broad, out=doubtful)
        np.maximum(
            dressed, broad * ramp(np.average(matching, weights=torso + 1e-9), *_ONE_GARMENT), out=dressed
        )
    certain = lerp(matte.skin, ramp(matte.skin, *_BARE), resize(doubtful, matte.size))
    return replace(matte, skin=certain * (1 - resize(dressed, matte.size)))


def add_faces(matte: Matte, people: People, size: tuple[int, int]) -> Matte:
    """The matte with skin on each face and no hair on its hat. The parser has seen both far larger in a crop.

    Args:
        size: the height and width at which the people were tracked.
    """
    faces = _map_crops(matte, people, size, lambda seen: ramp(seen.parts[FACE], *_CERTAIN))
    hats = _map_crops(matte, people, size, _read_hat, HEADWEAR_VIEW)
    subjects, everyone, skin = (np.maximum(one, faces) for one in (matte.subjects, matte.people, matte.skin))
    hair = np.minimum(matte.hair, 1 - np.maximum(faces, hats))
    return replace(matte, subjects=subjects, people=everyone, skin=skin, hair=hair)


def find_surroundings(matte: Matte, people: People, size: tuple[int, int]) -> Plane:
    """1 near a chin where the head's crop shows background instead of skin. `size` is as in `add_faces`."""
    lead = _map_crops(matte, people, size, lambda seen: seen.parts[BACKGROUND] - seen.parts[SKIN])
    return np.asarray(ramp(lead, *_BACKGROUND_LEAD) * _map_necks(matte, people, _NEAR_NECK_RADII))


def remove_skin(matte: Matte, people: People, size: tuple[int, int], share: Plane) -> Matte:
    """The matte without a share of its skin, [h, w], except on heads and necks that their crops may show."""
    absent = _map_crops(matte, people, size, lambda seen: ramp(seen.parts[[SKIN, FACE]].sum(0), *_NO_SKIN))
    spared = _map_necks(matte, people, _NECK_RADII) * (1 - absent)
    return replace(matte, skin=matte.skin * (1 - share * (1 - spared)))


def _read_hat(seen: Observation) -> Plane | None:
    return seen.headwear.covered if seen.headwear else None


def _map_necks(matte: Matte, people: People, radii: tuple[float, float]) -> Plane:
    boxes = (one.presence * _shape_box(one.place, _NECK_BELOW, radii, matte.size) for one in people.persons)
    return np.asarray(np.max([np.zeros_like(matte.skin), *boxes], 0))


def _map_crops(
    matte: Matte,
    people: People,
    size: tuple[int, int],
    read: Callable[[Observation], Plane | None],
    crop: View | None = None,
) -> Plane:
    """The maximum of a plane of each head's crop, which is the parser's by default, at the matte's size."""
    result = np.zeros_like(matte.skin)
    for _, seen in people.with_faces:
        if (level := seen.visibility.skin.level) and (plane := read(seen)) is not None:
            plane = np.pad(level * plane[1:-1, 1:-1], 1)
            to_plane = map_to_crop(seen.track.face, crop or parser_view(len(plane)), size, matte.size)
            np.maximum(result, warp_affine(plane, to_plane, matte.size, cv2.BORDER_CONSTANT), out=result)
    return result


def _shape_box(head: HeadPlace, below: float, radii: tuple[float, float], size: tuple[int, ...]) -> Plane:
    middle = head.centre + head.unit * (0, below)
    x, y = (
        ((np.arange(side) + 0.5) / side - centre) / radius
        for side, centre, radius in zip(size[::-1], middle, head.unit * radii, strict=True)
    )
    return np.asarray(ramp(np.sqrt(np.sqrt(np.add.outer(y**4, x**4, dtype=np.float32))), *_EDGE))

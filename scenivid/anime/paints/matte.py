"""Corrects the skin in a frame's matte with what is known about the tracked people."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import View, compose, invert, lerp, warp_affine
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.head import parser_view
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import FACE
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace

_CERTAIN = (0.6, 0.95)
"""A ramp of the parser's probability. The matte's own borders stay, since they follow every frame."""
_TORSO_BELOW = 5.6
_TORSO_RADII = (3.2, 3.7)
"""A rounded rectangle below the middle of a face, in head units."""
_NECK_BELOW = 0.9
_NECK_RADII = (1.1, 2.3)
"""The same for the face with the neck, which may lie in a deep shadow."""
_EDGE = (1.05, 0.85)
"""In the radii of either."""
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
    """The matte with skin on each face, which the parser has seen far larger than in the whole frame.

    Args:
        size: the height and width at which the people were tracked.
    """
    to_frame = View.over((0, 0, *size[::-1]), matte.size).matrix
    faces = np.zeros_like(matte.skin)
    for _, seen in people.with_faces:
        if level := seen.visibility.skin.level:
            plane = np.pad(level * ramp(seen.parts[FACE, 1:-1, 1:-1], *_CERTAIN), 1)
            to_plane = invert(compose(seen.track.face.matrix, parser_view(len(plane)).matrix))
            face = warp_affine(plane, compose(to_plane, to_frame), matte.size, cv2.BORDER_CONSTANT)
            np.maximum(faces, face, out=faces)
    subjects, everyone, skin = (np.maximum(one, faces) for one in (matte.subjects, matte.people, matte.skin))
    return replace(
        matte, subjects=subjects, people=everyone, skin=skin, hair=np.minimum(matte.hair, 1 - faces)
    )


def remove_skin(matte: Matte, people: People, share: Plane) -> Matte:
    """The matte without a share of its skin, [h, w], except on heads and necks."""
    for person in people.persons:
        share = share * (1 - person.presence * _shape_box(person.place, _NECK_BELOW, _NECK_RADII, matte.size))
    return replace(matte, skin=matte.skin * (1 - share))


def _shape_box(head: HeadPlace, below: float, radii: tuple[float, float], size: tuple[int, ...]) -> Plane:
    middle = head.centre + head.unit * (0, below)
    x, y = (
        ((np.arange(side) + 0.5) / side - centre) / radius
        for side, centre, radius in zip(size[::-1], middle, head.unit * radii, strict=True)
    )
    return np.asarray(ramp(np.sqrt(np.sqrt(np.add.outer(y**4, x**4, dtype=np.float32))), *_EDGE))

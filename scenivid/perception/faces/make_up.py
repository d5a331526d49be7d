"""Finds bold face paint and make-up: patches whose hue no light or shadow would give to the skin around them.

Lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from collections.abc import Iterator

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.windows import find_window
from scenivid.perception.faces.face import BROWS
from scenivid.perception.faces.head import FINE, FINE_GRID, LIP_MARGIN, Head
from scenivid.perception.people_parser import FACE

_BOLD = (0.2, 0.5)  # the difference in hue from skin in any light, in the units of `Head.relative`
_VIVID = (0.25, 0.5)  # the same from grey; the sheen of the sky is paler than paint
_EYE_SHADOW = (0.14, 0.28)  # as `_BOLD`, on the lids
_UPPER_LIDS = [[27, 29, 30, 223, 224], [257, 259, 260, 443, 444]]  # mesh points
_SATURATIONS = (-0.2, 1.7)  # how far highlights and shadows multiply the skin's own hue
_SUNLIT = (0.3, 0.1)  # its log brightness; a brighter patch is the light of another lamp
_SHADED = (-1.4, -1.0)  # the same; a darker one is a shadow
_SKIN = (0.3, 0.7)  # the parser's probability
_NOSTRILS = [4, 49, 98, 2, 327, 279]  # mesh points around them, where the skin glows red
_MARGIN = 0.12  # within the silhouette, which the surroundings tint
_RING_PX = (1, 4)  # the distances from a patch between which the skin around it is measured
_SURROUND_PX = 8  # around the skin; it holds that ring and the blur of a patch
_SHARP_EDGE = (0.38, 0.3)  # the tint there, divided by the patch's; paint ends, while coloured light fades
_SPECK_PX = (12, 24)  # the area of a patch, in pixels of the grid
_MOST_PATCHES = 12  # the largest are drawn


def find_make_up(head: Head) -> Array:
    """Above one half on face paint, on the grid of a head with a mesh. A small face shows none."""
    if head.grid != FINE_GRID:
        return np.zeros(head.grid.view.size, np.float32)
    face = head.face
    sockets = np.hstack([face.lids, face.mesh[BROWS]])  # eye shadow is drawn with the eyes
    features = head.lip_zone + head.grid.zone(*sockets, face.mesh[_NOSTRILS], margin=LIP_MARGIN)
    skin = head.plane(FACE) * head.grid.zone(face.outline, margin=-_MARGIN) - features
    window = find_window(skin > _SKIN[0], _SURROUND_PX)
    brightness = head.brightness[window]
    lit = ramp(brightness, *_SUNLIT) * ramp(brightness, *_SHADED)
    tint = measure_tint(head.relative[window], -head.white)
    tinted = gaussian_blur(ramp(tint, *_BOLD) * ramp(skin[window], *_SKIN) * lit, FINE)
    paint = np.zeros(skin.shape, np.float32)
    for inside in _list_patches(tinted):
        near, around = (cv.dilate(inside.view(np.uint8), square_kernel(radius)) for radius in _RING_PX)
        sharpness = ramp(np.median(tint[around > near]) / tint[inside].mean(), *_SHARP_EDGE)
        paint[window] = np.maximum(paint[window], tinted * near * sharpness)
    return paint


def measure_eye_shadow(head: Head) -> tuple[float, Array]:
    """How clearly both upper lids are coloured, 0..1, and their RGB divided by the skin's."""
    points = head.face.mesh[_UPPER_LIDS]
    tint = measure_tint(head.at(head.relative, points), -head.white).mean(1).min()
    return ramp(tint, *_EYE_SHADOW) * float(head.probability(FACE, points).min()), head.colours(points).mean(
        (0, 1)
    )


def split_patches(make_up: Array, colours: Array) -> Iterator[tuple[Array, Array, float]]:
    """For each patch of `find_make_up`: its plane, its mean of `colours`, and an opacity, low on specks."""
    for inside in _list_patches(make_up):
        yield (
            make_up * cv.dilate(inside.view(np.uint8), square_kernel(2)),
            colours[inside].mean(0),
            ramp(inside.sum(), *_SPECK_PX),
        )


def _list_patches(plane: Array) -> list[Array]:
    """Boolean masks of the largest regions above one half."""
    if plane.max() <= 0.5:
        return []
    _, patches, stats, _ = cv.connectedComponentsWithStats((plane > 0.5).view(np.uint8))
    return [
        patches == 1 + index
        for index in np.argsort(-stats[1:, cv2.CC_STAT_AREA], kind="stable")[:_MOST_PATCHES]
    ]


def measure_tint(relative: Array, skin: Array) -> Array:
    """How far the hue of values of `Head.relative` lies from that of the skin in any light.

    Args:
        skin: its colour minus white, in the same units.
    """
    _, own_red, own_yellow = skin.tolist()
    _, red, yellow = cv.split(relative)
    along = (red * own_red + yellow * own_yellow) / (own_red**2 + own_yellow**2 + 1e-3)
    along = (along + 1).clip(*_SATURATIONS) - 1
    from_skin = (red - along * own_red) ** 2 + (yellow - along * own_yellow) ** 2
    from_grey = (red + own_red) ** 2 + (yellow + own_yellow) ** 2
    return np.asarray(np.sqrt(from_skin) * ramp(np.sqrt(from_grey), *_VIVID))

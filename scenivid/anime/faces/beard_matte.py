"""Where a beard lies on a head grid. A head without landmarks has only this for the shape of its beard.

Lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

import numpy as np

from scenivid.anime.faces.attire import Attire
from scenivid.anime.faces.zones import BORDER, find_visible, locate_mouth
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import blur_within, square_kernel
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.facial_hair import FacialHair
from scenivid.perception.faces.head import Head, measure_difference
from scenivid.perception.faces.skin_colour import IN_GAMUT
from scenivid.perception.labels.label_map import Label, LabelMap

# The places of each cut, as x and y from the middle of the mouth. They hold at any yaw.
_UPPER_EDGE = (0, 0.35, 0.55, 1.3), (0.24, 0.22, -0.05, -0.7)  # of a full beard
_MOUSTACHE = (-0.17, 0.45, 0.13)  # the y of its middle, and its radii
_GOATEE = (0.58, 0.42, 0.4)
_SOFT_EDGE = (-0.06, 0.06)
_ROUND_EDGE = (1.2, 0.8)  # in those radii

_BEARD_FROM = (0.05, 0.25)  # the y below which facial hair may grow
_SIGMA = 0.11  # a blur that joins its patches
_LIKENESS = (0.2, 0.95)  # a pixel's difference from the skin, divided by that of the beard
_NEARER = (0.2, 0.4)  # the same divided by the sum of its differences from both
_GAMUT = np.array([2.4, 0.6, 0.5], np.float32)  # how far light and shadow move a beard's `Head.relative`

# The shares of labels.
_POSSIBLE = (0.08, 0.3)
_SHOWS = (0.2, 0.6)
_HAIRY = (0.12, 0.72)


def find_beard(
    head: Head, labels: LabelMap, hair: FacialHair, attire: Attire, form: float, reach: Array
) -> tuple[Array, Array]:
    """`SkinMatte.beard` and `SkinMatte.whiskers`.

    The parser misses the beard of a small, turned or covered head. A known one is therefore also found by
    its place and its colour, and a chosen one by its place alone.

    Args:
        form: how far the face is drawn on landmarks.
        reach: how far filmed hair may be painted over outside those, at each pixel.
    """
    grid = head.grid
    own = head.to_relative(hair.colour * (head.skin @ LUMA))
    from_skin, from_hair = (measure_difference(head.relative - one, _GAMUT) for one in (0, own))
    visible = find_visible(head, labels)
    lips = cv.dilate(labels[Label.MOUTH], square_kernel(BORDER * grid.unit / 2))

    def outline(plane: Array) -> Array:
        smooth = blur_within(plane, visible, _SIGMA * grid.unit)
        return np.asarray(ramp(smooth, *_HAIRY) * ramp(visible - lips, *_SHOWS))

    hairy = labels[Label.BEARD] * ramp(from_skin / (np.linalg.norm(own / _GAMUT).item() + 1e-3), *_LIKENESS)
    if attire.role.facial_hair and attire.cut is None:
        akin = ramp(from_skin / (from_skin + from_hair + 1e-3), *_NEARER) * ramp(from_hair, *IN_GAMUT)
        hairy = np.maximum(hairy, akin * _place_cut(head, labels, hair.cut))
    beard = outline(hairy)
    marked = ramp(beard, *_POSSIBLE) * ramp(from_hair, *IN_GAMUT)
    if attire.cut not in (None, "none") and form < 1:
        beard = outline(_place_cut(head, labels, attire.cut))
        marked = np.maximum(marked, ramp(beard, *_SHOWS))
    lower_face = grid.zone(head.face.outline) * ramp(grid.points[..., 1], *_BEARD_FROM)
    return beard, np.minimum(form * lower_face + reach * marked, ramp(visible, *_SHOWS))


def _place_cut(head: Head, labels: LabelMap, cut: str | None) -> Array:
    """1 where a cut usually lies."""
    grid = head.grid
    mouth = locate_mouth(head, labels)

    def place_oval(y: float, *radii: float) -> Array:
        return ramp(grid.distances(np.add(mouth, (0, y)), np.array(radii)), *_ROUND_EDGE)

    moustache = place_oval(*_MOUSTACHE)
    if cut == "moustache":
        return moustache
    if cut == "goatee":
        return np.maximum(moustache, place_oval(*_GOATEE))
    edge = mouth[1] + np.interp(abs(grid.points[:1, :, 0] - mouth[0]), *_UPPER_EDGE)
    below_edge = ramp((grid.points[..., 1] - edge).astype(np.float32), *_SOFT_EDGE)
    return np.asarray(np.maximum(moustache, below_edge))

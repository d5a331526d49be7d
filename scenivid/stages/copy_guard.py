"""The guard for filmed pixels. Unless an option asks for more, only these pass from a source to its result:

- Lettering, which consists of even areas and sharp edges, as letters, their boxes and flat logos do.
- A picture within an overlay, such as an emoji, once it has been searched for faces as it looks now.
- The fine detail of print on a cel, after the same search; see `stages.overlays.prints`.

Everything that has shading counts as a picture. A bar that contains one is part of the frame.
`stages.bars` copies the bars that `limit_bars` leaves. `stages.overlays.copying` copies the overlays, except
near the faces of `search_overlays` and those of the frame. Differences of luma are in 8-bit levels.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import astuple, dataclass
from itertools import pairwise, product
from math import ceil
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import fill_outlines, square_kernel
from scenivid.imaging.letterbox import Bars, LumaSampler
from scenivid.imaging.planes import Grey, cv
from scenivid.imaging.windows import find_window
from scenivid.perception.person import HeadPlace

_SURROUNDINGS = square_kernel(6)
_SHARP = 0.4
"""An edge is sharp if it covers this share of the range of luma in those surroundings within three pixels."""
_RINGING = 0.04
"""The share of that range by which compression disturbs an even area."""
_PICTURE_SIDE = 13
"""Of the smallest picture, in pixels."""

_BAR_SIDE = 720
"""Bars are examined at every n-th pixel, which leaves the frame's shorter side at least this long.
A small picture shows its shading only at the full size, so they are examined at that too."""
_RIM_RADII = (3, 12)
_COMPLETE = 0.75
"""There, an edge also passes if this share of the range within the larger radius lies within the smaller."""
_GLANCE = 4
"""Every n-th of those pixels shows where a bar isn't empty."""
_BAR_NOISE = 6
"""The difference from a bar's level up to which a pixel belongs to the bar."""
_MOST_SHADED = 0.49
"""The share of the smallest picture that the soft rims of letters can cover."""

_MOST_UNSEARCHED = 0.35
"""The same in an overlay. It is lower, because a needless search costs only time."""
_CHANGED = 12
"""The difference from its last search from which a pixel counts as new."""
_SCALES = (_PICTURE_SIDE, 3 * _PICTURE_SIDE, 9 * _PICTURE_SIDE)
"""The least thickness of an overlay that is searched at each scale, in pixels of its matte."""
_LARGEST_CELL = 5.0
_TILE_MARGIN = 2.4
"""The side of the cell that a tile is to search, and by how much the tile is larger, in that thickness."""
_SPECK = 5
"""The side up to which what is found of a picture is noise. A face gives more."""
_MOST_MISSES = 8
"""The number of searches that must miss a face before it is forgotten."""


@dataclass(frozen=True, eq=False)
class Tile:
    """A square of the displayed frame."""

    centre: NDArray[np.float64]
    """In fractions of the frame's width and height, [2]."""
    side: float
    """As a fraction of its height."""


FaceFinder = Callable[[Sequence[Tile]], list[HeadPlace]]
"""Finds the faces in these tiles of a frame."""


@dataclass(frozen=True, eq=False)
class OverlaySearch:
    """What is known about the faces in a frame's overlays."""

    searched: Grey
    """1 where they have been searched."""
    luma: Grey
    """The frame as it looked when each of those pixels was last searched."""
    faces: tuple[HeadPlace, ...] = ()
    misses: tuple[int, ...] = ()
    """For each face, the searches since one found it."""
    has_new_face: bool = False
    """Whether one of them has appeared in this frame."""


def limit_bars(bars: Bars, luma: LumaSampler) -> Bars:
    """The bars that may be copied. One that contains a picture gets the width 0."""
    height, width = luma.size
    rows, columns = range(height), range(width)
    strips = (
        (rows[: bars.top], columns, np.s_[0]),
        (rows[height - bars.bottom :], columns, np.s_[-1]),
        (rows, columns[: bars.left], np.s_[:, 0]),
        (rows, columns[width - bars.right :], np.s_[:, -1]),
    )
    return Bars(*(side * _may_pass(luma, *strip) for side, strip in zip(astuple(bars), strips, strict=True)))


def search_overlays(
    before: OverlaySearch | None, opacity: Grey, luma: Grey, find: FaceFinder
) -> OverlaySearch:
    """Search the overlays of a frame wherever they are new or have changed since `before`."""
    enclosed = fill_outlines((opacity > 0).view(np.uint8))
    before = before or OverlaySearch(np.zeros_like(enclosed), luma)
    due = _find_unsearched(before, enclosed, luma)
    tiles = [tile for scale in _SCALES for tile in _lay_tiles(due, enclosed, scale)] if due.any() else []
    covered = cv.dilate(due, square_kernel(_PICTURE_SIDE)) if tiles else due
    found = [face for face in find(tiles) if _lies_in(face, enclosed)] if tiles else []
    known = [(face, 0) for face in found]
    for face, misses in zip(before.faces, before.misses, strict=True):
        is_found = any(face.distance(other) < 1 for other in found)
        if not is_found and misses < _MOST_MISSES and _lies_in(face, enclosed):
            known.append((face, misses + _lies_in(face, covered)))
    return OverlaySearch(
        enclosed & (covered | before.searched),
        cv.copyTo(luma, covered, before.luma.copy()) if tiles else before.luma,
        tuple(face for face, _ in known),
        tuple(misses for _, misses in known),
        any(all(face.distance(other) > 2 for other in before.faces) for face in found),
    )


def _may_pass(luma: LumaSampler, rows: range, columns: range, border: Any) -> bool:
    """Whether a bar is empty or shows only lettering. `border` is the index of its outermost line."""
    if min(len(rows), len(columns)) < _PICTURE_SIDE:
        return True
    step = max(min(luma.size) // _BAR_SIDE, 1)
    stride = _GLANCE * step
    glance = _read(luma, rows[::stride], columns[::stride])
    level = float(np.median(glance[border]))
    marked = cv.absdiff(glance, level) > _BAR_NOISE
    if not marked.any():
        return True
    down, across = (slice(stride * one.start, stride * one.stop) for one in find_window(marked, 2))
    part = _read(luma, rows[down], columns[across])
    counts = cv.absdiff(part, level) > _BAR_NOISE
    if _find_pictures(part[::step, ::step], counts[::step, ::step], _MOST_SHADED).any():
        return False
    return step == 1 or not _find_pictures(part, counts & ~_find_rims(part), _MOST_SHADED).any()


def _find_rims(luma: Grey) -> NDArray[np.bool_]:
    """The soft edges of enlarged letters."""
    near, far = (cv.morphologyEx(luma, cv2.MORPH_GRADIENT, square_kernel(one)) for one in _RIM_RADII)
    return np.asarray(near >= cv.convertScaleAbs(far, alpha=_COMPLETE))


def _read(luma: LumaSampler, rows: range, columns: range) -> Grey:
    return luma.part(*(slice(one.start, one.stop, one.step) for one in (rows, columns)))


def _find_pictures(luma: Grey, counts: NDArray[np.bool_], most_shaded: float) -> NDArray[np.bool_]:
    """The middle of each small square in which more than this share counts, and is neither even nor sharp."""
    nearby = cv.morphologyEx(luma, cv2.MORPH_GRADIENT, _SURROUNDINGS)
    edges = cv.morphologyEx(luma, cv2.MORPH_GRADIENT, square_kernel(1))
    slopes = cv.morphologyEx(cv.GaussianBlur(luma, (3, 3), 0), cv2.MORPH_GRADIENT, square_kernel(1))
    is_even = slopes <= cv.convertScaleAbs(nearby, alpha=_RINGING, beta=1)
    is_sharp = edges >= cv.convertScaleAbs(nearby, alpha=_SHARP)
    is_shaded = counts & ~(is_even | is_sharp)
    shaded = cv.boxFilter(is_shaded.view(np.uint8), -1, (_PICTURE_SIDE, _PICTURE_SIDE), normalize=False)
    return np.asarray(shaded > int(most_shaded * _PICTURE_SIDE**2))


def _find_unsearched(before: OverlaySearch, enclosed: Grey, luma: Grey) -> Grey:
    """1 in the pictures of the overlays that are new, or have changed since they were searched."""
    due = np.zeros_like(enclosed)
    thick = _erode(enclosed, _PICTURE_SIDE)
    window = find_window(thick, _PICTURE_SIDE)  # thin lettering is never marked as searched, and stays new
    is_new = (cv.absdiff(luma[window], before.luma[window]) > _CHANGED) | (before.searched[window] == 0)
    pictures = _find_pictures(luma[window], is_new & (enclosed[window] > 0), _MOST_UNSEARCHED)
    due[window] = _erode(pictures & thick[window], _SPECK)
    return due


def _lay_tiles(unsearched: Grey, enclosed: Grey, thickness: int) -> Iterator[Tile]:
    """Cover the unsearched pixels where the overlays are at least this thick."""
    step = _LARGEST_CELL * thickness
    due = unsearched.copy()
    window = find_window(due, thickness)
    due[window] &= _erode(enclosed[window], thickness)
    if not due.any():
        return
    groups = cv.dilate(due, np.ones((thickness, thickness), np.uint8))
    for outline in cv.findContours(groups, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        left, top, across, down = cv.boundingRect(outline)
        rows = np.linspace(top, top + down, ceil(down / step) + 1).astype(int)
        columns = np.linspace(left, left + across, ceil(across / step) + 1).astype(int)
        for (y0, y1), (x0, x1) in product(pairwise(rows), pairwise(columns)):
            if due[y0:y1, x0:x1].any():
                centre = np.array([x0 + x1, y0 + y1]) / 2 / due.shape[::-1]
                yield Tile(centre, (max(x1 - x0, y1 - y0) + _TILE_MARGIN * thickness) / len(due))


def _erode(mask: Grey, side: int) -> Grey:
    return np.asarray(cv.erode(mask, np.ones((side, side), np.uint8)))


def _lies_in(face: HeadPlace, mask: Grey) -> bool:
    """Whether a mask has a pixel within half a head unit of the middle of a face."""
    size = mask.shape[::-1]
    left, top = np.floor((face.centre - face.unit / 2) * size).clip(0).astype(int)
    right, bottom = np.ceil((face.centre + face.unit / 2) * size).clip(0).astype(int)
    return bool(mask[top:bottom, left:right].any())

"""Recognizes a redrawn sheet by its content, and cuts out its panels.

Each way to divide the image is scored by how much its parts resemble frames of the video. Our own layouts
need no visible gutters. Even grids and the visible gutters are tried too, in case the panels have moved.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise, product

import numpy as np

from scenivid.keyframes.borders import Box, cover_gutters, crop, find_content
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.search import FrameSearch
from scenivid.keyframes.sheets.gutters import cut_at_gutters
from scenivid.keyframes.sheets.layout import MAX_PANELS, lay_out
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

_SIDE = 768
"""Longer side at which a sheet is examined, in pixels."""
_MIN_PANEL_PX = 48
_MAX_GRID = 3
"""Rows and columns of an even grid."""
_MAX_STRETCH = 1.35
"""Factor by which the aspect ratio of its panels may differ from the video's."""
_OWN_LAYOUT = 1.2
"""Factor by which another grid must score higher than our layout, and cropped panels than whole ones."""
_MIN_SCORE = 0.16
"""The least mean `FrameSearch.score` of panels. Loose drawings reach 0.35, and wrong divisions 0.13."""
_SINGLE_SCORE = 0.6
"""The score from which the whole image is one frame, and no division is tried."""
_MIN_MOVE = 0.005
"""Fraction of the longer side from which a panel's edge has moved: half a gutter, which an outline fills."""
_MAX_MOVE = 0.1
"""The fraction beyond which it belongs to another layout."""


@dataclass(frozen=True, eq=False)
class Panel:
    """A part of a sheet."""

    number: int
    """Counted from 1, row by row."""
    image: Bitmap
    is_own: bool
    """Whether the sheet has one of our layouts, though its gutters may have moved."""
    is_in_place: bool
    """Whether it lies where we had put it, so that it covers exactly its frame."""


@dataclass(frozen=True, eq=False)
class _Division:
    boxes: Sequence[Box]
    is_own: bool
    has_moved: bool = False


def find_panels(image: Bitmap, search: FrameSearch) -> list[Panel]:
    """Return the panels of an RGB image, without empty ones; none if it isn't a sheet of this video."""
    small = resize_image(image, working_size(image.shape[0], image.shape[1], _SIDE))
    if (whole := float(search.score_placed(small).max())) > _SINGLE_SCORE:
        return []
    visible = cut_at_gutters(small)
    divisions = [_follow_gutters(small, own, visible, search) for own in _list_own(small, search.aspect)]
    divisions += _list_grids(small, search.aspect)
    if all(_has_aspect(x1 - x0, y1 - y0, search.aspect) for x0, y0, x1, y1 in visible):
        divisions.append(_Division(visible, is_own=False))
    scores = {division: _score(small, division, search) for division in divisions}
    best = max(scores, key=lambda one: scores[one] * (_OWN_LAYOUT if one.is_own else 1))
    if scores[best] < max(whole, _MIN_SCORE):
        return []
    if not best.is_own:
        best = _follow_gutters(small, best, visible, search)
    panels = _cut(image, replace(best, boxes=_scale(best.boxes, small.shape, image.shape)))
    return _undo_stretch(panels, search) if best.has_moved else panels


def _undo_stretch(panels: list[Panel], search: FrameSearch) -> list[Panel]:
    """Give panels the video's shape, unless they were cropped. One decision keeps the figures' size even."""
    stretched = sum(search.score(panel.image).max() for panel in panels)
    if sum(search.score_placed(panel.image).max() for panel in panels) > _OWN_LAYOUT * stretched:
        return panels
    return [
        replace(one, image=resize_image(one.image, (len(one.image), round(len(one.image) * search.aspect))))
        for one in panels
    ]


def _score(image: Bitmap, division: _Division, search: FrameSearch) -> float:
    panels = _cut(image, division)
    return float(np.mean([search.score(panel.image).max() for panel in panels])) if panels[1:] else 0.0


def _follow_gutters(
    image: Bitmap, division: _Division, visible: Sequence[Box], search: FrameSearch
) -> _Division:
    """Move a division's boxes to the visible panels, if those are the same ones in other places."""
    if not 1 < len(visible) <= len(division.boxes):
        return division
    outwards = np.subtract(visible, division.boxes[: len(visible)]) * (-1, -1, 1, 1) / max(image.shape)
    if not _MIN_MOVE < np.abs(outwards).max() < _MAX_MOVE:
        return division
    moved = replace(division, boxes=visible, has_moved=True)
    # Panels also seem to have shrunk if their sky or their letterbox has the gutters' colour.
    if outwards.max() > _MIN_MOVE or _score(image, moved, search) > _score(image, division, search):
        return moved
    return division


def _has_aspect(width: float, height: float, aspect: float) -> bool:
    return 1 / _MAX_STRETCH <= width / height / aspect <= _MAX_STRETCH


def _cut(image: Bitmap, division: _Division) -> list[Panel]:
    parts = [crop(image, box) for box in division.boxes]
    if any(min(part.shape[:2]) < _MIN_PANEL_PX for part in parts):
        return []
    return [
        Panel(number, part, division.is_own, division.is_own and not division.has_moved)
        for number, part in enumerate(map(cover_gutters, parts), 1)
        if find_content(part)
    ]


def _list_own(image: Bitmap, aspect: float) -> Iterator[_Division]:
    """Our layouts, stretched to the image."""
    layouts = [lay_out(count, aspect) for count in range(2, MAX_PANELS + 1)]
    for layout in dict.fromkeys(layouts):
        yield _Division(_scale(layout.boxes, layout.size, image.shape), is_own=True)


def _list_grids(image: Bitmap, aspect: float) -> Iterator[_Division]:
    """Even grids within the image's margins, whose cells have about the video's aspect ratio."""
    if (content := find_content(image)) is None:
        return
    left, top, right, bottom = content
    for rows, columns in product(range(1, _MAX_GRID + 1), repeat=2):
        width, height = (right - left) / columns, (bottom - top) / rows
        if not _has_aspect(width, height, aspect) or height < _MIN_PANEL_PX:
            continue
        down = pairwise(np.linspace(top, bottom, rows + 1).round().astype(int).tolist())
        across = pairwise(np.linspace(left, right, columns + 1).round().astype(int).tolist())
        cells = [(x0, y0, x1, y1) for (y0, y1), (x0, x1) in product(down, across)]
        yield _Division(cells, is_own=False)
        yield _Division([_trim(image, cell) for cell in cells], is_own=False)


def _trim(image: Bitmap, cell: Box) -> Box:
    """Remove a cell's share of the gutters."""
    if (content := find_content(crop(image, cell))) is None:
        return cell
    left, top, right, bottom = content
    return cell[0] + left, cell[1] + top, cell[0] + right, cell[1] + bottom


def _scale(boxes: Sequence[Box], before: tuple[int, ...], after: tuple[int, ...]) -> list[Box]:
    """Convert boxes between images of two shapes."""
    factors = np.tile(np.divide(after[1::-1], before[1::-1]), 2)
    return [tuple(box) for box in np.rint(factors * boxes).astype(int).tolist()]

"""Finds the surveyed faces that a dissolve has mixed. They would join two people, or add a third."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from typing import Protocol, TypeVar

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.identity import are_strangers
from scenivid.perception.person import HeadPlace

_REACH_S = 2.5
"""Time on either side of a view within which the ends of its dissolve lie."""
_REACH = 3.0
"""Head units around the face in which the frames are compared, and in which the other faces lie."""
_SHARES = (0.1, 0.9)
"""Of the second person in a mixed view."""
_RESIDUAL = 0.55
"""Its distance from the best mixture, divided by that from the nearer end. Without a dissolve, it is 0.9."""


class _View(Protocol):
    """The fields of `survey.FaceView` that are compared."""

    @property
    def time_s(self) -> float: ...
    @property
    def place(self) -> HeadPlace: ...
    @property
    def appearance(self) -> Appearance: ...
    @property
    def setting(self) -> Plane: ...


_V = TypeVar("_V", bound=_View)


def drop_mixed_views(views: Sequence[_V]) -> list[_V]:
    """The views that show one person."""
    return [view for view in views if not _is_mixed(view, views)]


def _is_mixed(view: _View, views: Sequence[_View]) -> bool:
    near = [
        one
        for one in views
        if abs(one.time_s - view.time_s) < _REACH_S and view.place.distance(one.place) < _REACH
    ]
    earlier = [one for one in near if one.time_s < view.time_s]
    later = [one for one in near if one.time_s > view.time_s]
    return any(
        _lies_between(view, first, last) and are_strangers(first.appearance, last.appearance)
        for first, last in product(earlier, later)
    )


def _lies_between(view: _View, first: _View, last: _View) -> bool:
    """Whether the frame around a face is a weighted mean of two others."""
    size = np.array(view.setting.shape[:0:-1])
    reach = _REACH * view.place.unit
    left, top = np.floor(size * (view.place.centre - reach).clip(0)).astype(int)
    right, bottom = np.ceil(size * (view.place.centre + reach)).astype(int)
    start, middle, end = (one.setting[:, top:bottom, left:right].ravel() for one in (first, view, last))
    share = (middle - start) @ (end - start) / ((end - start) @ (end - start) + 1e-9)
    residual, *to_ends = (np.linalg.norm(middle - one) for one in (start + share * (end - start), start, end))
    return bool(_SHARES[0] < share < _SHARES[1] and residual < _RESIDUAL * min(to_ends))

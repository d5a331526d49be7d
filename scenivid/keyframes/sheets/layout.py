"""Where the panels of a sheet lie. Sheets that people have saved are read by this, so it must not change."""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import product

from scenivid.keyframes.borders import Box

MAX_PANELS = 6
"""More would leave too few pixels for a face."""
_SIZES = (1024, 1536), (1536, 1024), (1280, 1280)
"""Heights and widths with the aspect ratios that image editors commonly return, and about equal areas."""
_GUTTER_PX = 16


@dataclass(frozen=True)
class SheetLayout:
    """A grid of panels in the middle of a sheet."""

    size: tuple[int, int]
    """The sheet's height and width."""
    boxes: tuple[Box, ...]
    """All cells, row by row. The last ones may stay empty."""

    @property
    def panel_size(self) -> tuple[int, int]:
        left, top, right, bottom = self.boxes[0]
        return bottom - top, right - left


def lay_out(count: int, aspect: float) -> SheetLayout:
    """Return the layout with the largest panels, for frames whose width is `aspect` times their height."""
    layouts = (
        _lay_out_grid(size, math.ceil(count / columns), columns, aspect)
        for size, columns in product(_SIZES, range(1, count + 1))
    )
    return max(layouts, key=lambda layout: math.prod(layout.panel_size))


def _lay_out_grid(size: tuple[int, int], rows: int, columns: int, aspect: float) -> SheetLayout:
    room_down = (size[0] - _GUTTER_PX) / rows - _GUTTER_PX
    room_across = (size[1] - _GUTTER_PX) / columns - _GUTTER_PX
    height = max(1, int(min(room_down, room_across / aspect)))
    width = max(1, round(height * aspect))
    corners = product(_spread(rows, height, size[0]), _spread(columns, width, size[1]))
    return SheetLayout(size, tuple((left, top, left + width, top + height) for top, left in corners))


def _spread(count: int, length: int, side: int) -> range:
    """Where the panels begin along one side of the sheet."""
    step = length + _GUTTER_PX
    first = (side + _GUTTER_PX - count * step) // 2
    return range(first, first + count * step, step)

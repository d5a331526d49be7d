"""Limits work to the part of a frame that a matte covers, for NumPy arrays.

Tensors always get the whole frame, since finding that part would wait for the device.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, cast

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.fields import Field
from scenivid.imaging.trees import Tree, map_leaves

_COVERED = 1e-3
"""The level from which a matte counts."""
_ALIGNMENT = 4
"""A window consists of cells of this side, so that its halves and quarters lie on those of the frame."""
_SMALLEST = 48
"""Side of the window of an empty matte. It is large enough for every filter."""
_LARGEST_SHARE = 0.75
"""Share of the frame above which copying a window costs more than it saves."""


def find_window(marked: NDArray[Any], margin: int = 0) -> tuple[slice, slice]:
    """Return the rows and columns within `margin` of the bounding box of a plane's nonzero pixels.

    Args:
        marked: boolean or uint8, [H, W]. If it is all zero, the box is empty and lies at the top left.
    """
    left, top, width, height = cv2.boundingRect(marked.view(np.uint8))
    rows = slice(max(top - margin, 0), top + height + margin)
    columns = slice(max(left - margin, 0), left + width + margin)
    return rows, columns


@dataclass(frozen=True)
class FieldWindow:
    """A rectangle in fields of the height and width `size`, or of half or twice that."""

    size: tuple[int, ...]
    spans: tuple[range, ...] | None = None
    """Its rows and columns; None for the whole frame."""

    @classmethod
    def around(cls, matte: Field, margin: int) -> FieldWindow:
        """The window that reaches `margin` pixels beyond a matte of one channel."""
        size = tuple(matte.shape[-2:])
        plane: Any = matte[0]
        if not isinstance(plane, np.ndarray):
            return cls(size)
        left, top, width, height = cv2.boundingRect((plane > _COVERED).view(np.uint8))
        rows = _align(top - margin, top + height + margin, size[0])
        columns = _align(left - margin, left + width + margin, size[1])
        return cls(size, (rows, columns) if len(rows) * len(columns) < _LARGEST_SHARE * plane.size else None)

    def for_double(self, field: Field) -> FieldWindow:
        """The window for use on a field of twice the size too. An odd side needs the whole frame."""
        if self.spans is None or all(side % 2 == 0 for side in field.shape[-2:]):
            return self
        return FieldWindow(self.size)

    def crop(self, fields: Tree) -> Tree:
        """Copy the window from each field. Numbers stay as they are."""
        if self.spans is None:
            return fields
        return map_leaves(lambda one: one[self._index(one)].copy() if np.ndim(one) else one, fields)

    def paste(self, field: Field, outside: Field | float) -> Field:
        """Return `field` in the window and `outside` elsewhere. A number stands for a field of `size`."""
        if self.spans is None:
            return field
        whole: Any = np.full(getattr(outside, "shape", (1, *self.size)), outside, np.float32)
        whole[self._index(whole)] = field
        return cast(Field, whole)

    def _index(self, field: Field) -> tuple[slice, ...]:
        assert self.spans is not None
        index = [slice(None)]
        for span, side, own in zip(self.spans, self.size, field.shape[-2:], strict=True):
            index.append(slice(span.start * own // side, span.stop * own // side))
        return tuple(index)


def _align(start: int, stop: int, side: int) -> range:
    if side % _ALIGNMENT:  # no part of this side has its quarters on those of the frame
        return range(side)
    stop = min(max(stop + -stop % _ALIGNMENT, _SMALLEST), side)
    return range(max(min(start - start % _ALIGNMENT, stop - _SMALLEST), 0), stop)

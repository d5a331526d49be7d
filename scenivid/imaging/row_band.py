"""Limits work to some rows of a frame whose planes have different resolutions."""

from __future__ import annotations

from dataclasses import dataclass
from math import gcd
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.canvas import Canvas

_HALVED = 8
"""The factor by which chroma subsampling and `resize` may reduce a frame's height through halving."""
_LEAST_GAP = 0.15
"""The share of the height from which leaving out a gap saves more than another band costs."""
_MARGIN_BLOCKS = 5
"""More than two bands can add to their rows."""


@dataclass(frozen=True)
class RowBand:
    """The blocks from `start` to `stop`, of a frame that is divided into `count` equal blocks of rows.

    A block has whole rows in a mask and in the frame, so resizing a band gives what resizing all rows would.
    """

    start: int
    stop: int
    count: int

    @classmethod
    def around(cls, mask: NDArray[Any], height: int) -> RowBand:
        """The rows of a frame of this height that a mask reaches. The mask, [h, w], must not be all 0."""
        return cls._spanning(np.flatnonzero(mask.any(1)), len(mask), height)

    @classmethod
    def around_each(cls, mask: NDArray[Any], height: int) -> list[RowBand]:
        """The same in bands that don't overlap, and that leave out the wide gaps between a mask's parts."""
        rows = np.flatnonzero(mask.any(1))
        block = len(mask) // _count_blocks(len(mask), height)
        gaps = np.flatnonzero(np.diff(rows) > max(_LEAST_GAP * len(mask), _MARGIN_BLOCKS * block))
        return [cls._spanning(part, len(mask), height) for part in np.split(rows, gaps + 1)]

    @classmethod
    def _spanning(cls, rows: NDArray[Any], mask_height: int, height: int) -> RowBand:
        count = _count_blocks(mask_height, height)
        block = mask_height // count
        # Interpolation spreads a row into its neighbours.
        start = max(int(rows[0] - 1) // block, 0)
        stop = int(rows[-1] + 1) // block + 1
        if count % 2 and (stop - start) % 2 == 0:  # `resize` could halve this band more often than the frame
            stop += 1
        return cls(start, min(stop, count), count)

    def rows(self, height: int) -> slice:
        """The band in a plane of this height."""
        return slice(self.start * height // self.count, self.stop * height // self.count)

    def crop(self, planes: NDArray[Any]) -> NDArray[Any]:
        """A view of the band in [..., h, w]."""
        return planes[..., self.rows(planes.shape[-2]), :]

    def crop_canvas(self, canvas: Canvas) -> Canvas:
        """The same for a canvas without alpha."""
        return Canvas(self.crop(canvas.luma), self.crop(canvas.chroma), canvas.matrix)


def _count_blocks(mask_height: int, height: int) -> int:
    return gcd(mask_height, height // gcd(height, _HALVED))

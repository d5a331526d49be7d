"""A frame and its painting."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.pixels import Bitmap


@dataclass(frozen=True, eq=False)
class AlignedPair:
    """A frame and its painting: RGB, [H, W, 3] both, place by place the same."""

    before: Bitmap
    after: Bitmap

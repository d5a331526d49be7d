"""The worst place and moment of a per-pixel metric, with a picture of it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.pixels import Bitmap

Mask = NDArray[np.bool_]
"""[H, W]."""
FramePair = tuple[Bitmap, Bitmap]
"""An earlier and a later frame, as uint8 RGB, [H, W, 3]."""

_WINDOW = 1 / 10
"""Side of the window, as a fraction of the frame's shorter side: about a face in a wide shot."""
_CROP_WINDOWS = 3
"""Side of the picture's crops, in windows, so that the place can be recognized."""
_PANEL_SIDE = 240
"""Side of each crop in the picture, in pixels."""
_MARK_RGB = (255, 0, 160)
"""Magenta, which is rare in footage."""


@dataclass(frozen=True)
class Hotspot:
    """The square window, in one pair of frames, where a metric is highest."""

    share: float
    """Fraction of the window's pixels, 0 to 1; for flicker, of their change."""
    frame: int
    """Number of the pair's second frame, counted from 0."""
    x: int
    """The window's centre, in pixels of the frames as they were measured."""
    y: int
    side: int
    picture: Bitmap = field(repr=False, compare=False)
    """uint8 RGB. The source is above the output: both frames, then the first with the found pixels marked."""
    gap: int = 1
    """Frames from the pair's first to its second."""

    def rescale(self, size: tuple[int, ...], new_size: tuple[int, ...]) -> Hotspot:
        """Return the same window in frames of another height and width."""
        down, across = np.divide(new_size, size)
        return replace(self, x=int(self.x * across), y=int(self.y * down), side=round(self.side * down))

    def describe(self) -> str:
        """Say how much, where and when."""
        return (
            f"{self.share:.1%} in the {self.side}×{self.side} pixels around x={self.x}, y={self.y}, "
            f"from frame {self.frame - self.gap} to {self.frame}"
        )

    def to_dict(self) -> dict[str, float]:
        """Return all but the picture, for JSON."""
        return {name: value for name, value in vars(self).items() if name != "picture"}


def local_share(found: Mask) -> NDArray[np.float32]:
    """Return the share of found pixels in the window around each pixel, [H, W]."""
    side = window_side(found)
    shares = cv2.boxFilter(found.view(np.uint8), cv2.CV_32F, (side, side), borderType=cv2.BORDER_CONSTANT)
    return np.asarray(shares, np.float32)


def update_hotspot(
    worst: Hotspot | None,
    frame: int,
    shares: NDArray[np.float32],
    found: Mask,
    videos: tuple[FramePair, FramePair],
) -> Hotspot | None:
    """Return the hotspot of this pair of frames if it exceeds `worst`, and otherwise `worst`.

    Args:
        shares: the metric in the window around each pixel, [H, W].
        videos: the frames of the source and of the output.
    """
    share = float(shares.max())
    if share <= (worst.share if worst else 0):
        return worst
    # Many windows tie around a small fault; the innermost of them is centred on it.
    ties = np.pad(shares == share, 1).view(np.uint8)
    x, y = cv2.minMaxLoc(cv2.distanceTransform(ties, cv2.DIST_L1, 3)[1:-1, 1:-1])[3]
    return Hotspot(share, frame, x, y, window_side(found), _draw_picture(x, y, found, videos))


def window_side(found: Mask) -> int:
    """The side of a hotspot's window, in the pixels of this mask."""
    return max(1, round(_WINDOW * int(min(found.shape))))


def _draw_picture(x: int, y: int, found: Mask, videos: tuple[FramePair, FramePair]) -> Bitmap:
    height, width = found.shape
    side = _CROP_WINDOWS * window_side(found)
    top = max(0, min(y - side // 2, height - side))
    left = max(0, min(x - side // 2, width - side))
    crop = np.s_[top : top + side, left : left + side]
    rows = []
    for before, now in videos:
        marked = before[crop].copy()
        marked[found[crop]] = _MARK_RGB
        rows.append(np.hstack([before[crop], now[crop], marked]))
    method = cv2.INTER_NEAREST if side < _PANEL_SIDE else cv2.INTER_AREA
    return np.asarray(cv2.resize(np.vstack(rows), (3 * _PANEL_SIDE, 2 * _PANEL_SIDE), interpolation=method))

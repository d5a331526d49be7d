"""Where patterns lie on a frame, and how they follow the scene from one frame to the next.

Regular patterns follow the camera as a rigid sheet, since any distortion or cross-fade would make moiré.
Noise follows the optical flow. It has two sets of texture coordinates, which are cross-faded and renewed in
turn as they become distorted (Neyret 2003, "Advected Textures"), so its grain keeps its size in any shot.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.textures.history import TextureMotion
from scenivid.imaging.filters import gaussian_blur, smoothstep
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.sampler import ALONG_FLOW

_SLIP = 0.3, 0.7
"""Distortion at which coordinates begin to slip, and at which they slip freely."""
_STRAIN = 0.32
"""Distortion that a set of coordinates accumulates between its renewal and its full weight."""
_FASTEST = 1 / 24
"""Largest progress of a cross-fade per frame."""
_MARGIN = 32
"""Pixels by which local motion usually differs from the camera's, at most."""


@dataclass(frozen=True, eq=False)
class Anchor:
    """The position of patterns, in units of the frame's width. A shot begins with the default."""

    shift: tuple[float, float] = (0.0, 0.0)
    """What the camera's motion adds to the x and y of texture coordinates."""
    drifts: tuple[Plane, ...] = ()
    """What local motion adds to that, [h, w, 2]: the set that fades out and the one that fades in."""
    fade: float = 0.0
    """Weight of the second of `drifts`, 0..1."""

    def moved(self, motion: TextureMotion) -> Anchor:
        """The anchor one frame later."""
        width = motion.flow.shape[1]
        x, y = (before + now / width for before, now in zip(self.shift, motion.pan, strict=True))
        flow = resize(motion.flow, tuple(-(-side // 4) for side in motion.flow.shape[:2]))
        along, own = (
            flow * np.float32(flow.shape[1] / width),
            (flow - np.array(motion.pan, np.float32)) / width,
        )
        drifts = [
            _relax(cv.remap(drift, along, None, ALONG_FLOW, borderMode=cv2.BORDER_REPLICATE) + own)
            for drift in self.drifts or (np.zeros_like(flow),) * 2
        ]
        strain = float(np.quantile(_strain(drifts[1]), 0.9))
        fade = min(max(self.fade, strain / _STRAIN), self.fade + _FASTEST)
        if fade >= 1:
            # With the median as its offset, the new set matches the old one on the background.
            renewed = np.full_like(flow, np.median(drifts[1], axis=(0, 1)))
            return Anchor((x, y), (drifts[1], renewed), 0.0)
        return Anchor((x, y), tuple(drifts), fade)

    def rigid(self, tile: Grey, size: tuple[int, int]) -> Grey:
        """A square tile, repeated over a frame of this height and width, as the camera has moved it."""
        side = len(tile)
        x, y = (shift * size[1] % side + (side - 1) / 2 for shift in self.shift)
        tile = cv.getRectSubPix(tile_over(tile, (2 * side + 1, 2 * side + 1)), (side, side), (x, y))
        return tile_over(tile, size)

    def advected(self, tile: Grey, size: tuple[int, int]) -> Grey:
        """A square tile of noise, [n, n] or [n, n, c], repeated over a frame as the scene has moved it."""
        if not self.drifts:
            return tile_over(tile, size)
        # Sampling is far faster inside an image than across its border, so the tile is repeated first.
        start = np.array(
            [(shift * size[1] - _MARGIN) % len(tile) + _MARGIN for shift in self.shift], np.float32
        )
        across, down = (
            len(tile) * math.ceil((side + _MARGIN + at) / len(tile))
            for side, at in zip(size[::-1], start, strict=True)
        )
        sheet = tile_over(tile, (down, across))
        old, new = (
            cv.remap(
                sheet,
                resize_linear(drift * size[1] + start, size),
                None,
                ALONG_FLOW,
                borderMode=cv2.BORDER_WRAP,
            )
            for drift in self.drifts
        )
        return np.asarray(cv.addWeighted(old, 1 - self.fade, new, self.fade, 0), np.uint8)


def tile_over(tile: Grey, size: tuple[int, int]) -> Grey:
    """A tile, repeated to fill this height and width."""
    tile = tile[: size[0], : size[1]]
    below, beside = size[0] - tile.shape[0], size[1] - tile.shape[1]
    return np.asarray(cv.copyMakeBorder(tile, 0, below, 0, beside, cv2.BORDER_WRAP), np.uint8)


def _strain(drift: Plane) -> Plane:
    """How much a set of coordinates is stretched or sheared at each place, [h, w]; 0 is not at all."""
    slopes = (cv.Sobel(drift, -1, *axis, scale=drift.shape[1] / 8) for axis in ((1, 0), (0, 1)))
    return np.asarray(np.sqrt(np.add(*cv.split(sum(slope * slope for slope in slopes)))))


def _relax(drift: Plane) -> Plane:
    """Let coordinates slip where they would draw the noise out into streaks, as beside a moving object."""
    for _ in range(3):
        slip = smoothstep(cv.dilate(_strain(drift), None), *_SLIP)
        drift = drift + cv.merge([slip, slip]) * (gaussian_blur(drift, 2) - drift)
    return drift

"""Where patterns lie on a frame, and how they follow the scene from one frame to the next.

Regular patterns follow the camera as a rigid sheet, since any distortion or cross-fade would make moiré.
Noise follows the optical flow. It has two sets of texture coordinates, which are cross-faded and renewed in
turn as they become distorted (Neyret 2003, "Advected Textures"), so its grain keeps its size in any shot.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.textures.history import TextureMotion
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.jit.kernels import kernel, lerp, lerp4
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.imaging.rows import resized_row, resizer, sample_position
from scenivid.motion.sampler import displace

_SLIP = 0.3, 0.7
"""Distortion at which coordinates begin to slip, and at which they slip freely."""
_STRAIN = 0.32
"""Distortion that a set of coordinates accumulates between its renewal and its full weight."""
_FASTEST = 1 / 24
"""Largest progress of a cross-fade per frame."""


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
        along = flow * np.float32(flow.shape[1] / width)
        own = (flow - np.array(motion.pan, np.float32)) / width
        drifts = [_relax(displace(drift, along) + own) for drift in self.drifts or (np.zeros_like(flow),) * 2]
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

    def advected(self, tile: Plane, size: tuple[int, int]) -> Plane:
        """A `patterns.noise_tile`, repeated over a frame as the scene has moved it, [4, *size]."""
        side = len(tile) - 1
        start = np.array([shift * size[1] % side for shift in self.shift], np.float32)
        drifts = self.drifts or (np.zeros((1, 1, 2), np.float32),) * 2
        offsets = np.concatenate([np.moveaxis(drift * size[1] + start, 2, 0) for drift in drifts])
        return _advect(tile.ravel(), side, np.ascontiguousarray(offsets, np.float32), float(self.fade), *size)


@kernel
def _advect(tile: Plane, side: int, offsets: Plane, fade: float, height: int, width: int) -> Plane:
    """Sample a periodic tile at two sets of coordinates, whose offsets are [4, h, w], and cross-fade them."""
    out, resized = np.empty((4, height, width), np.float32), resizer(offsets, height, width)
    corners, shares = np.empty((2, width), np.int32), np.empty((4, width), np.float32)
    period, stride = np.float32(side), 4 * (side + 1)
    for y in range(height):
        offset = resized_row(resized, y)
        for layer in range(2):
            for x in range(width):
                u = offset[2 * layer, x] + np.float32(np.int32(x))
                v = offset[2 * layer + 1, x] + np.float32(y)
                left, shares[2 * layer, x] = sample_position(u - period * np.floor(u / period), side + 1)
                top, shares[2 * layer + 1, x] = sample_position(v - period * np.floor(v / period), side + 1)
                corners[layer, x] = top * stride + 4 * left
        for x in range(width):
            old = lerp4(tile, corners[0, x], ((4, shares[0, x]), (stride, shares[1, x])))
            new = lerp4(tile, corners[1, x], ((4, shares[2, x]), (stride, shares[3, x])))
            for c in range(4):
                out[c, y, x] = lerp(old[c], new[c], fade)
    return out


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

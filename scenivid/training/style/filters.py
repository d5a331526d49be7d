"""Edge-aware and flow-based filters on float32 RGB in [0, 1], [H, W, 3]. Lengths are in pixels."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Array = NDArray[np.float32]
Pixels = NDArray[np.uint8]
_RINGS = (0.0, 1), (0.3, 8), (0.62, 8), (0.95, 16)
"""Where `kuwahara` samples its disc: radius, and places on that circle."""
_SECTORS = 8


@dataclass(frozen=True, eq=False)
class Orientation:
    """Local edge orientation, from the smoothed structure tensor."""

    tangent: Array
    """Unit vectors (x, y) along edges, [H, W, 2]; their sign means nothing."""
    coherence: Array
    """0 where all directions are alike, 1 at a straight edge, [H, W]."""

    @property
    def normal(self) -> Array:
        return self.tangent[..., ::-1] * np.array([1, -1], np.float32)


def orientation(rgb: Array, sigma: float) -> Orientation:
    """The orientation of what lies within about `sigma`."""
    soft = blur(rgb, 0.8)
    x, y = cv2.Scharr(soft, -1, 1, 0, scale=1 / 32), cv2.Scharr(soft, -1, 0, 1, scale=1 / 32)
    xx, xy, yy = (blur(luma(product), sigma) for product in (x * x, x * y, y * y))
    angle = 0.5 * np.arctan2(2 * xy, xx - yy)
    return Orientation(
        np.dstack([-np.sin(angle), np.cos(angle)]), np.hypot(xx - yy, 2 * xy) / (xx + yy + 1e-7)
    )


def from_pixels(pixels: Pixels) -> Array:
    """8-bit values as float32 in [0, 1], contiguous."""
    return np.asarray(np.ascontiguousarray(pixels, np.float32) / 255, np.float32)


def blur(image: NDArray[Any], sigma: float) -> Array:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), sigma), np.float32)


def luma(rgb: Array) -> Array:
    return np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.float32)


def warp(image: Array, offset: NDArray[Any], interpolation: int = cv2.INTER_LINEAR) -> Array:
    """Each pixel from where `offset`, [H, W, 2], points."""
    flags = interpolation | cv2.WARP_RELATIVE_MAP
    return np.asarray(cv2.remap(image, offset, None, flags, borderMode=cv2.BORDER_REFLECT), np.float32)


def blur_along(image: Array, tangent: Array, sigma: float) -> Array:
    """Line integral convolution: a Gaussian along the curves that `tangent` gives."""
    total, weights, stride = image.copy(), 1.0, max(1, sigma / 2.5)
    for first in (tangent, -tangent):
        offset, direction = np.zeros_like(tangent), first
        for step in range(1, int(2 * sigma / stride) + 1):
            offset += stride * direction
            weight = float(np.exp(-0.5 * (step * stride / sigma) ** 2))
            total += weight * warp(image, offset)
            weights += weight
            ahead = warp(tangent, offset, cv2.INTER_NEAREST)
            direction = ahead * np.sign((ahead * direction) @ np.ones(2, np.float32))[..., None]
    return total / weights


def domain_transform(rgb: Array, guide: Array, sigma: float, tolerance: float) -> Array:
    """A blur that stops at the guide's edges: the recursive filter of Gastal and Oliveira 2011."""
    distances = [
        1 + sigma / tolerance * np.abs(np.diff(turned, axis=0)).mean(2, keepdims=True)
        for turned in (guide, guide.transpose(1, 0, 2).copy())
    ]
    rgb = rgb.copy()
    for share in (0.873, 0.436, 0.218):  # each a half of the last; their squares add up to 1
        for distance in distances:
            feedback = np.exp(-(2**0.5) / (share * sigma) * distance)
            for row in range(1, len(rgb)):
                rgb[row] += feedback[row - 1] * (rgb[row - 1] - rgb[row])
            for row in reversed(range(len(rgb) - 1)):
                rgb[row] += feedback[row] * (rgb[row + 1] - rgb[row])
            rgb = rgb.transpose(1, 0, 2).copy()
    return rgb


def kuwahara(rgb: Array, radius: float) -> Array:
    """Patches of one colour: each pixel takes the mean of the most even sectors of an ellipse that lies along
    the form (Kyprianidis et al. 2009, anisotropic Kuwahara filtering)."""
    forms = orientation(rgb, radius / 2)
    stretch = 1 + 0.8 * forms.coherence[..., None]
    along, across = radius * stretch * forms.tangent, radius / stretch * forms.normal
    rgb = blur(rgb, radius / 10)
    moments = np.dstack([rgb, luma(rgb * rgb)])
    far, angle = np.array(
        [(far, 2 * np.pi * at / count) for far, count in _RINGS for at in range(count)], np.float32
    ).T
    places = zip(far * np.cos(angle), far * np.sin(angle), strict=True)
    samples = np.stack([warp(moments, x * along + y * across) for x, y in places])
    aside = angle - np.linspace(0, 2 * np.pi, _SECTORS, endpoint=False, dtype=np.float32)[:, None]
    weights = np.where(far > 0, np.exp(5 * (np.cos(aside) - 1) - far**2), 0.3)
    sectors = np.tensordot(weights / weights.sum(1, keepdims=True), samples, 1)
    variance = np.stack([(one[..., 3] - luma(one * one)).clip(0) + 1e-5 for one in sectors])
    even = np.square(np.square(variance.min(0) / variance))
    return np.ascontiguousarray(np.einsum("shwc,shw->hwc", sectors, even / even.sum(0))[..., :3])


def shock(rgb: Array, sigma: float, reach: float) -> Array:
    """Slopes become steps with smooth outlines: each pixel takes the colour `reach` farther from the
    slope's middle (after Weickert 2003, coherence-enhancing shock filters)."""
    forms = orientation(rgb, 1.5 * sigma)
    rgb, normal = blur_along(rgb, forms.tangent, 0.9 * sigma), forms.normal
    soft = blur(rgb, 0.7 * sigma)
    ahead, behind = warp(soft, sigma * normal), warp(soft, -sigma * normal)
    slope, bend = ahead - behind, 2 * soft - ahead - behind
    side = np.tanh(8 * luma(bend * slope) / (luma(slope * slope) + 4e-5))
    return warp(rgb, reach * blur(side[..., None] * normal, 0.7))

"""Edge-aware and flow-based filters on float32 RGB in [0, 1], [H, W, 3]. Lengths are in pixels."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.recursive import recursive_blur

Array = NDArray[np.float32]
Pixels = NDArray[np.uint8]
_RINGS = (0.0, 1), (0.3, 8), (0.62, 8), (0.95, 16)
"""Where `kuwahara` samples its disc: the radius of each ring, and its number of samples."""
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
    """Estimate the edge orientation in a neighbourhood of about `sigma`."""
    soft = blur(rgb, 0.8)
    x, y = cv2.Scharr(soft, -1, 1, 0, scale=1 / 32), cv2.Scharr(soft, -1, 0, 1, scale=1 / 32)
    xx, xy, yy = (blur(luma(product), sigma) for product in (x * x, x * y, y * y))
    angle = 0.5 * np.arctan2(2 * xy, xx - yy)
    coherence = np.hypot(xx - yy, 2 * xy) / (xx + yy + 1e-7)
    return Orientation(np.dstack([-np.sin(angle), np.cos(angle)]), coherence)


def from_pixels(pixels: Pixels) -> Array:
    """8-bit values as float32 in [0, 1], contiguous."""
    return np.asarray(np.ascontiguousarray(pixels, np.float32) / 255, np.float32)


def blur(image: NDArray[Any], sigma: float) -> Array:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), sigma), np.float32)


def luma(rgb: Array) -> Array:
    return np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.float32)


def warp(image: Array, offset: NDArray[Any], interpolation: int = cv2.INTER_LINEAR) -> Array:
    """Fetch each pixel from where `offset`, [H, W, 2], points, relative to it."""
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
        1 + sigma / tolerance * np.abs(np.diff(guide, axis=axis, append=np.float32(0))).mean(2).T[None]
        for axis in (1, 0)
    ]
    planes = rgb.T  # so that columns are filtered before rows
    for factor in (0.873, 0.436, 0.218):  # each a half of the last; their squares add up to 1
        down, right = (np.exp(-(2**0.5) / (factor * sigma) * distance, order="C") for distance in distances)
        planes = recursive_blur(planes, down, right, sigma)
    return np.ascontiguousarray(planes.T)


def kuwahara(rgb: Array, radius: float) -> Array:
    """Anisotropic Kuwahara filter (Kyprianidis et al. 2009): each pixel takes the mean of the sectors of
    least variance in an ellipse that follows the edges. This gives patches of one colour."""
    edges = orientation(rgb, radius / 2)
    stretch = 1 + 0.8 * edges.coherence[..., None]
    along, across = radius * stretch * edges.tangent, radius / stretch * edges.normal
    rgb = blur(rgb, radius / 10)
    moments = np.dstack([rgb, luma(rgb * rgb)])
    polar = [(distance, 2 * np.pi * index / count) for distance, count in _RINGS for index in range(count)]
    distance, angle = np.array(polar, np.float32).T
    offsets = zip(distance * np.cos(angle), distance * np.sin(angle), strict=True)
    samples = np.stack([warp(moments, x * along + y * across) for x, y in offsets])
    sector_angle = angle - np.linspace(0, 2 * np.pi, _SECTORS, endpoint=False, dtype=np.float32)[:, None]
    weights = np.where(distance > 0, np.exp(5 * (np.cos(sector_angle) - 1) - distance**2), 0.3)
    sectors = np.tensordot(weights / weights.sum(1, keepdims=True), samples, 1)
    variance = np.stack([(sector[..., 3] - luma(sector * sector)).clip(0) + 1e-5 for sector in sectors])
    uniformity = np.square(np.square(variance.min(0) / variance))
    return np.ascontiguousarray(np.einsum("shwc,shw->hwc", sectors, uniformity / uniformity.sum(0))[..., :3])


def shock(rgb: Array, sigma: float, reach: float) -> Array:
    """Coherence-enhancing shock filter (after Weickert 2003): gradients become steps with smooth outlines, as
    each pixel takes the colour `reach` farther from the middle of its gradient."""
    edges = orientation(rgb, 1.5 * sigma)
    rgb, normal = blur_along(rgb, edges.tangent, 0.9 * sigma), edges.normal
    soft = blur(rgb, 0.7 * sigma)
    ahead, behind = warp(soft, sigma * normal), warp(soft, -sigma * normal)
    gradient, curvature = ahead - behind, 2 * soft - ahead - behind
    side = np.tanh(8 * luma(curvature * gradient) / (luma(gradient * gradient) + 4e-5))
    return warp(rgb, reach * blur(side[..., None] * normal, 0.7))

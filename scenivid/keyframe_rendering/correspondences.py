"""Dense correspondences from the pixels of a frame to positions in painted or synthesized keyframes.

Offsets are propagated from frame to frame instead of colours, so that paint is resampled only once. They are
discontinuous at object boundaries, and are never interpolated across one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

Mask = NDArray[np.bool_]
_MAX_INTERPOLATION_PX = 0.75
"""A bilinear offset that differs more than this from the nearest one has crossed an object boundary."""
_DISCONTINUITY_PX = 3.0
"""Difference between neighbouring offsets from which they belong to two objects, not to a stretched one."""
_MAP_WIDTH = 128
"""Scattered points are sampled in rows of this length, since OpenCV's maps have fewer than 32768 columns."""


@dataclass(frozen=True, eq=False)
class Correspondences:
    """The keyframe, and the position in it, from which each pixel of a frame takes its paint."""

    offset: Plane
    """(u, v) in pixels, from the pixel to its position in an exemplar of the frame's size, [2, h, w]."""
    index: NDArray[np.int16]
    """Index of the exemplar, [h, w]."""
    exact: Mask
    """Whether the exemplar shows the same point of the scene, rather than a similar one, [h, w]."""

    def replace_where(self, mask: Mask, other: Correspondences) -> Correspondences:
        """Return a copy that has the values of `other` where the mask is set."""
        return Correspondences(
            np.where(mask, other.offset, self.offset),
            np.where(mask, other.index, self.index),
            np.where(mask, other.exact, self.exact),
        )

    def used_indices(self) -> list[int]:
        """Return the indices of the keyframes that at least one pixel refers to, in ascending order."""
        low, high = int(self.index.min()), int(self.index.max())
        return [n for n in range(low, high + 1) if n in (low, high) or (self.index == n).any()]


def identity_map(size: tuple[int, ...], index: int) -> Correspondences:
    """Return the correspondences that map each pixel to the same position in keyframe `index`."""
    offset = np.zeros((2, *size), np.float32)
    return Correspondences(offset, np.full(size, index, np.int16), np.ones(size, np.bool_))


def compose(mapping: Correspondences, flow: Plane) -> Correspondences:
    """Return the correspondences of another frame, given its flow, [2, h, w], to the frame of `mapping`."""

    def nearest(plane: NDArray[Any]) -> NDArray[Any]:
        return warp(plane, flow, cv2.INTER_NEAREST)

    def interpolate(plane: Plane) -> Plane:
        linear, closest = warp(plane, flow), nearest(plane)
        return np.where(cv2.absdiff(linear, closest) > _MAX_INTERPOLATION_PX, closest, linear)

    offset = np.stack([interpolate(plane) for plane in mapping.offset])
    return Correspondences(offset + flow, nearest(mapping.index), nearest(mapping.exact.view(np.uint8)) > 0)


def compose_upsampled(mapping: Correspondences, flow: Plane) -> Correspondences:
    """Like `compose`, for a flow, [2, H, W], that may be larger than `mapping`; the result has its size.

    At an object boundary, a pixel joins the object with the largest weight among its four neighbours.
    """
    scales = _scale_factors(mapping, flow)
    rows, columns = (np.arange(0.5, side, dtype=np.float32) for side in flow.shape[1:])
    x = (flow[0] + columns) / scales[0] - np.float32(0.5)
    y = (flow[1] + rows[:, None]) / scales[1] - np.float32(0.5)

    def remap(plane: NDArray[Any], interpolation: int = cv2.INTER_NEAREST) -> NDArray[Any]:
        return np.asarray(cv.remap(plane, x, y, interpolation, borderMode=cv2.BORDER_REPLICATE))

    offset = np.stack([remap(plane, cv2.INTER_LINEAR) for plane in mapping.offset])
    offset *= scales
    offset += flow
    result = Correspondences(offset, remap(mapping.index), remap(mapping.exact.view(np.uint8)) > 0)
    _fill(result, remap(_boundaries(mapping).view(np.uint8)), mapping, flow, _sample_by_majority)
    return result


def compose_into(result: Correspondences, mask: Mask, mapping: Correspondences, flow: Plane) -> None:
    """Overwrite `result` with `compose_upsampled(mapping, flow)` where the mask is set."""
    _fill(result, mask, mapping, flow, _sample_mapping)


def warp(image: NDArray[Any], offset: Plane, interpolation: int = cv2.INTER_LINEAR) -> NDArray[Any]:
    """`displace` by offsets, [2, h, w]. The border is reflected, which continues a painting's texture."""
    return displace(image, (offset[0], offset[1]), interpolation, cv2.BORDER_REFLECT_101)


def sample_exemplars(
    images: Sequence[Bitmap] | Mapping[int, Bitmap],
    mapping: Correspondences,
    interpolation: int = cv2.INTER_LINEAR,
) -> Bitmap:
    """Assemble a frame by sampling each pixel from `images`, one per keyframe, where `mapping` points."""
    first, *others = mapping.used_indices()
    result = warp(images[first], mapping.offset, interpolation)
    for index in others:
        pixels = np.flatnonzero(mapping.index == index)
        y, x = np.divmod(pixels, mapping.index.shape[1])
        u, v = mapping.offset.reshape(2, -1).take(pixels, axis=1)
        result[y, x] = sample_points(images[index], x + u, y + v, interpolation)
    return np.asarray(result, np.uint8)


def sample_points(image: NDArray[Any], x: Plane, y: Plane, interpolation: int) -> NDArray[Any]:
    """Sample an image at n positions, with a reflected border; returns [n] or [n, channels]."""
    maps = [np.resize(axis.astype(np.float32), (-(-len(x) // _MAP_WIDTH), _MAP_WIDTH)) for axis in (x, y)]
    values = np.asarray(cv.remap(image, *maps, interpolation, borderMode=cv2.BORDER_REFLECT_101))
    return values.reshape(-1, *image.shape[2:])[: len(x)]


def in_bounds(offset: Plane) -> Mask:
    """Return where offsets, [2, h, w], point to a position inside the image."""
    height, width = offset.shape[1:]
    x = offset[0] + np.arange(width, dtype=np.float32)
    y = offset[1] + np.arange(height, dtype=np.float32)[:, None]
    return np.asarray((x > -0.5) & (y > -0.5) & (x < width - 0.5) & (y < height - 0.5))


def _fill(
    result: Correspondences,
    mask: NDArray[Any],
    mapping: Correspondences,
    flow: Plane,
    sample: Callable[[Correspondences, Plane, Plane], Correspondences],
) -> None:
    """Set the masked pixels of `result` to `sample(mapping, x, y)` at the positions that `flow` points to."""
    if not len(pixels := np.flatnonzero(mask)):
        return
    scales, vectors = _scale_factors(mapping, flow)[..., 0], flow.reshape(2, -1).take(pixels, axis=1)
    centres = np.stack(np.divmod(pixels, flow.shape[2])[::-1], dtype=np.float32) + np.float32(0.5)
    samples = sample(mapping, *((centres + vectors) / scales - np.float32(0.5)))
    for plane, values in zip(result.offset, samples.offset * scales + vectors, strict=True):
        plane.put(pixels, values)
    result.index.put(pixels, samples.index)
    result.exact.put(pixels, samples.exact)


def _sample_mapping(mapping: Correspondences, x: Plane, y: Plane) -> Correspondences:
    """Sample correspondences at n sub-pixel positions, bilinearly but never across an object boundary."""
    height, width = mapping.index.shape
    x, y = np.clip(x, 0, width - 1), np.clip(y, 0, height - 1)
    offset = np.stack([sample_points(plane, x, y, cv2.INTER_LINEAR) for plane in mapping.offset])
    nearest = np.rint(y).astype(np.intp) * width + np.rint(x).astype(np.intp)
    index, exact = mapping.index.take(nearest), mapping.exact.take(nearest)
    boundary = np.flatnonzero(_boundaries(mapping).take(nearest))
    voted = _sample_by_majority(mapping, x[boundary], y[boundary])
    offset[:, boundary], index[boundary], exact[boundary] = voted.offset, voted.index, voted.exact
    return Correspondences(offset, index, exact)


def _sample_by_majority(mapping: Correspondences, x: Plane, y: Plane) -> Correspondences:
    """Sample at n sub-pixel positions, using only the neighbours on the object with most bilinear weight."""
    height, width = mapping.index.shape
    x, y = np.clip(x, 0, width - 1), np.clip(y, 0, height - 1)
    left = np.minimum(np.floor(x), np.float32(width - 2))
    top = np.minimum(np.floor(y), np.float32(height - 2))
    corners = top.astype(np.intp) * width + left.astype(np.intp) + np.array([[0], [1], [width], [width + 1]])
    fx, fy, points = x - left, y - top, np.arange(len(y))
    weight = np.stack([(1 - fx) * (1 - fy), fx * (1 - fy), (1 - fx) * fy, fx * fy])
    offset, index = mapping.offset.reshape(2, -1).take(corners, axis=1), mapping.index.take(corners)

    def same_object(corner: NDArray[np.intp]) -> Mask:
        flat = corner * len(y) + points
        du, dv = (np.abs(axis - axis.take(flat)) for axis in offset)
        return np.asarray((np.maximum(du, dv) < _DISCONTINUITY_PX) & (index == index.take(flat)))

    nearest = weight.argmax(axis=0)
    with_nearest = same_object(nearest)
    runner_up = (weight * ~with_nearest).argmax(axis=0)
    chosen = np.where((weight * with_nearest).sum(axis=0) < 0.5, runner_up, nearest)
    weight *= same_object(chosen)
    mean = (offset * weight).sum(axis=1) / weight.sum(axis=0)
    exact = mapping.exact.take(corners[chosen, points])
    return Correspondences(mean.astype(np.float32), index[chosen, points], exact)


def _scale_factors(mapping: Correspondences, flow: Plane) -> Plane:
    """The width and height of `flow` divided by those of `mapping`, [2, 1, 1]."""
    height, width = mapping.index.shape
    return np.array([flow.shape[2] / width, flow.shape[1] / height], np.float32)[:, None, None]


def _boundaries(mapping: Correspondences) -> Mask:
    """Return where a 3 × 3 neighbourhood covers more than one object, or refers to several keyframes."""
    kernel = np.ones((3, 3), np.uint8)
    du, dv, di = (cv2.morphologyEx(p, cv2.MORPH_GRADIENT, kernel) for p in (*mapping.offset, mapping.index))
    return np.asarray((du > _DISCONTINUITY_PX) | (dv > _DISCONTINUITY_PX) | (di > 0))

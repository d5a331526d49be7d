"""Continues a painting into its holes with patches of itself.

From coarse to fine, each patch in a hole looks for the most similar one outside (PatchMatch, Barnes et al.
2009), and the hole becomes the mean of those matches (Wexler et al. 2007).
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import masked_mean, square_kernel
from scenivid.imaging.jit.kernels import clamp, helper, kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import halve
from scenivid.keyframe_rendering.cels.mesh import mix
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.masks import find_nearest, measure_depth
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

_Offsets = NDArray[np.int32]
_RADIUS = 4
"""Of a patch, in pixels of each level."""
_STRIDE = 3
"""Distance between the patches of a hole."""
_ROUNDS = (2, 3, 5)
"""Searches at each level, from the finest."""
_JUMPS_PX = np.array([48, 24, 12, 6, 3, 1])
"""The ranges of a patch's random tries in each search."""
_MAX_TINT = 14.0
"""The 8-bit levels by which a match may be tinted. Without that, a gradient would become blotches."""
_TINT_SHARE = 0.8
"""Of the mean difference. Far inside a hole, the tint thus fades from one search to the next."""
_KNOWN_WEIGHT = 4.0
"""Weight of a pixel outside the hole, compared with a filled one."""
_DISTANCE_COST = 3.0
"""Mean squared error that is added for each pixel of distance, since nearby paint is the likeliest."""
_SMOOTH_SIGMA = 2.0


def fill_smoothly(image: Bitmap, hole: Mask) -> Bitmap:
    """Fill the holes of an RGB image with the mean of their surroundings. The mask may be smaller."""
    small = resize_image(image, hole.shape).astype(np.float32)
    return _paste(
        image, cv.convertScaleAbs(masked_mean(small, (~hole).astype(np.float32), _SMOOTH_SIGMA)), hole
    )


def inpaint(image: Bitmap, hole: Mask) -> Bitmap:
    """Fill the holes of an RGB image with its own texture. The mask has the planning size's resolution."""
    if hole.all() or not hole.any():
        return image
    if not _find_sources(hole).any():
        return fill_smoothly(image, hole)
    _, offsets, tints = _complete(resize_image(image, hole.shape), hole, 0)
    return _paste(image, _average_matches(image, hole, offsets, tints), hole)


def _paste(image: Bitmap, fill: Bitmap, hole: Mask) -> Bitmap:
    return mix(image, *(cv.resize(one, image.shape[1::-1]) for one in (fill, hole.astype(np.float32))))


def _find_sources(hole: Mask) -> Bitmap:
    """1 at the centres of the patches that lie well outside the holes."""
    return np.asarray(cv.erode((~hole).view(np.uint8), square_kernel(_RADIUS + 1), borderValue=0))


def _find_targets(hole: Mask) -> Bitmap:
    """1 for the patches that reach into a hole."""
    return np.ascontiguousarray(cv.dilate(hole.view(np.uint8), square_kernel(_RADIUS))[::_STRIDE, ::_STRIDE])


def _complete(image: Bitmap, hole: Mask, level: int) -> tuple[Bitmap, _Offsets, Plane]:
    """The filled image, and each patch's offset (y, x) to its match and the tint of that."""
    sources, targets = _find_sources(hole), _find_targets(hole)
    coarse_hole = halve(255 * hole.view(np.uint8)) > 0
    if level + 1 < len(_ROUNDS) and measure_depth(hole).max() > _RADIUS and _find_sources(coarse_hole).any():
        coarse, offsets, _ = _complete(halve(image), coarse_hole, level + 1)
        image = _paste(image, coarse, hole)
        offsets = 2 * offsets.repeat(2, 0).repeat(2, 1)[: len(targets), : targets.shape[1]]
    else:
        image = fill_smoothly(image, hole)
        matches = np.argwhere(sources)[find_nearest(sources > 0)[::_STRIDE, ::_STRIDE]]
        offsets = matches - _STRIDE * np.moveaxis(np.indices(targets.shape), 0, 2)
    offsets = np.ascontiguousarray(offsets, np.int32)
    tints = np.zeros((*targets.shape, 3), np.float32)
    weights = np.where(hole, np.float32(1), np.float32(_KNOWN_WEIGHT))
    patches = np.argwhere(targets).astype(np.int32)
    rng = np.random.default_rng(0)
    for _ in range(_ROUNDS[level]):
        patches = np.ascontiguousarray(patches[::-1])
        jumps = np.rint(rng.uniform(-1, 1, (len(patches), len(_JUMPS_PX), 2)) * _JUMPS_PX[:, None])
        _search(image, weights, sources, patches, jumps.astype(np.int32), offsets, tints)
        image = _paste(image, _average_matches(image, hole, offsets, tints), hole)
    return image, offsets, tints


def _average_matches(image: Bitmap, hole: Mask, offsets: _Offsets, tints: Plane) -> Bitmap:
    result = np.array(image, order="C")
    near = cv.dilate(hole.view(np.uint8), square_kernel(1))
    _vote(np.ascontiguousarray(image), near, offsets, tints, result)
    return result


@helper
def _compare(image: Bitmap, weights: Plane, y: int, x: int, down: int, across: int, tint: Plane) -> float:
    """The mean squared error of a patch's match, after it has got the tint that is written to `tint`."""
    total = squares = red = green = blue = 0.0
    for row in range(max(y - _RADIUS, 0), min(y + _RADIUS + 1, image.shape[0])):
        first = max(x - _RADIUS, 0) + row % 2  # every second pixel is enough
        for column in range(first, min(x + _RADIUS + 1, image.shape[1]), 2):
            r = np.float32(image[row, column, 0]) - np.float32(image[row + down, column + across, 0])
            g = np.float32(image[row, column, 1]) - np.float32(image[row + down, column + across, 1])
            b = np.float32(image[row, column, 2]) - np.float32(image[row + down, column + across, 2])
            weight = weights[row, column]
            total += weight
            squares += weight * (r * r + g * g + b * b)
            red += weight * r
            green += weight * g
            blue += weight * b
    for channel, difference in enumerate((red, green, blue)):
        tint[channel] = clamp(_TINT_SHARE * difference / total, -_MAX_TINT, _MAX_TINT)
        squares -= tint[channel] * difference
    return squares / total + _DISTANCE_COST * (abs(down) + abs(across))


@kernel
def _search(
    image: Bitmap,
    weights: Plane,
    sources: Bitmap,
    patches: _Offsets,
    jumps: _Offsets,
    offsets: _Offsets,
    tints: Plane,
) -> None:
    """Let each patch try its own offset, those of its four neighbours, and random ones around the best."""
    steps = (0, 0), (-1, 0), (0, -1), (1, 0), (0, 1)
    tint = np.zeros(3, np.float32)
    for index in range(len(patches)):
        row = patches[index, 0]
        column = patches[index, 1]
        least = np.inf
        for attempt in range(len(steps) + jumps.shape[1]):
            step = steps[attempt if attempt < len(steps) else 0]
            other_row = min(max(row + step[0], 0), offsets.shape[0] - 1)
            other_column = min(max(column + step[1], 0), offsets.shape[1] - 1)
            down = offsets[other_row, other_column, 0]
            across = offsets[other_row, other_column, 1]
            if attempt >= len(steps):
                down += jumps[index, attempt - len(steps), 0]
                across += jumps[index, attempt - len(steps), 1]
            y = _STRIDE * row + down
            x = _STRIDE * column + across
            if not (0 <= y < sources.shape[0] and 0 <= x < sources.shape[1] and sources[y, x]):
                continue
            error = _compare(image, weights, y - down, x - across, down, across, tint)
            if error < least:
                least = error
                offsets[row, column, 0] = down
                offsets[row, column, 1] = across
                for channel in range(3):
                    tints[row, column, channel] = tint[channel]


@kernel
def _vote(image: Bitmap, hole: Bitmap, offsets: _Offsets, tints: Plane, result: Bitmap) -> None:
    """Give each pixel of a hole the bilinear mean of its four nearest patches' matches, at any resolution."""
    height, width = image.shape[:2]
    scale_y = height / hole.shape[0]
    scale_x = width / hole.shape[1]
    colour = np.zeros(3, np.float32)
    for y in range(height):
        for x in range(width):
            if not hole[int(y / scale_y), int(x / scale_x)]:
                continue
            down = y / (scale_y * _STRIDE)
            across = x / (scale_x * _STRIDE)
            colour[:] = 0.5
            for node_y in range(int(down), int(down) + 2):
                for node_x in range(int(across), int(across) + 2):
                    weight = (1 - abs(down - node_y)) * (1 - abs(across - node_x))
                    row = min(node_y, offsets.shape[0] - 1)
                    column = min(node_x, offsets.shape[1] - 1)
                    from_y = min(max(int(y + scale_y * offsets[row, column, 0] + 0.5), 0), height - 1)
                    from_x = min(max(int(x + scale_x * offsets[row, column, 1] + 0.5), 0), width - 1)
                    for channel in range(3):
                        colour[channel] += weight * (
                            image[from_y, from_x, channel] + tints[row, column, channel]
                        )
            for channel in range(3):
                result[y, x, channel] = int(clamp(colour[channel], 0.0, 255.0))

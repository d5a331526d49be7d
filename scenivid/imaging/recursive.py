"""An edge-aware blur of any range: the recursive filter of Gastal and Oliveira 2011.

Like `imaging.fields`, it accepts both NumPy arrays, [C, h, w], and tensors, [N, C, h, w].
"""

from __future__ import annotations

import math
from typing import Any

import numpy as np

from scenivid.imaging.fields import keeps_type
from scenivid.imaging.jit.kernels import helper, kernel, lerp
from scenivid.imaging.planes import Plane
from scenivid.machine.lazy import torch

_TAIL = 8
"""The parallel scan reaches this multiple of a filter's range, where its weight has fallen to 0.03 %."""
_LONGEST_SCAN = 512
"""The limit of that reach, in pixels."""
_ROWS = 4
"""Rows that are filtered side by side. Within one, each step would wait for the one before."""


@keeps_type
def recursive_blur(image: Any, down: Any, right: Any, reach: float) -> Any:
    """Filter in all four directions with out[i] = lerp(in[i], out[i − 1], link).

    Args:
        down, right: the link, 0..1, from each pixel to the next one below, and to the right, [1, h, w].
        reach: the distance, in pixels, over which the strongest links reduce a weight to 1 / e.
    """
    if not isinstance(image, np.ndarray):
        doublings = math.ceil(math.log2(min(_TAIL * reach, _LONGEST_SCAN)))
        transposed = _scan_both_ways(image, right, doublings).transpose(2, 3)
        return _scan_both_ways(transposed, down.transpose(2, 3), doublings).transpose(2, 3)
    assert image.shape[1:] == down.shape[1:] == right.shape[1:]
    return _filter(*(np.ascontiguousarray(one, np.float32) for one in (image, down[0], right[0])))


@kernel
def _filter(image: Plane, down: Plane, right: Plane) -> Plane:
    channels, height, width = image.shape
    out = np.empty((channels, height, width), np.float32)
    for top in range(0, height, _ROWS):
        for channel in range(channels):
            _filter_rows(image[channel], right, top, out[channel])
            for y in range(max(top, 1), min(top + _ROWS, height)):
                _pull(out[channel, y], out[channel, y - 1], down[y - 1])
    for y in range(height - 2, -1, -1):
        for channel in range(channels):
            _pull(out[channel, y], out[channel, y + 1], down[y])
    return out


@helper
def _pull(row: Plane, neighbour: Plane, links: Plane) -> None:
    for x in range(len(row)):
        row[x] = lerp(row[x], neighbour[x], links[x])


@helper
def _filter_rows(plane: Plane, links: Plane, top: int, out: Plane) -> None:
    """Filter `_ROWS` rows to the right and back. Beyond the bottom, the last row stands in for the others."""
    height, width = plane.shape
    rows = top, min(top + 1, height - 1), min(top + 2, height - 1), min(top + 3, height - 1)
    state = _column(plane, rows, 0)
    for x in range(width):
        state = _advance(_column(plane, rows, x), state, _column(links, rows, max(x - 1, 0)), out, rows, x)
    for x in range(width - 2, -1, -1):
        state = _advance(_column(out, rows, x), state, _column(links, rows, x), out, rows, x)


@helper
def _column(plane: Plane, rows: Any, x: int) -> Any:
    at = np.uintp(x)  # unsigned indices aren't checked for wrapping around
    return plane[rows[0], at], plane[rows[1], at], plane[rows[2], at], plane[rows[3], at]


@helper
def _advance(own: Any, state: Any, links: Any, out: Plane, rows: Any, x: int) -> Any:
    state = (
        lerp(own[0], state[0], links[0]),
        lerp(own[1], state[1], links[1]),
        lerp(own[2], state[2], links[2]),
        lerp(own[3], state[3], links[3]),
    )
    for index in range(_ROWS):
        out[rows[index], np.uintp(x)] = state[index]
    return state


def _scan_both_ways(image: Any, links: Any, doublings: int) -> Any:
    """The same recursion along rows, as a parallel scan (Hillis and Steele 1986).

    The image is padded once, and each step uses up some of the padding, so that a step is one operation.
    """
    pad = torch.nn.functional.pad
    margin = 2**doublings - 1
    # The product of the links from each pixel to the one at each distance to its right.
    products = {1: pad(links[..., :-1], (margin, margin))}
    for distance in (2**step for step in range(doublings - 1)):
        products[2 * distance] = products[distance][..., distance:] * products[distance][..., :-distance]

    image = pad(image.addcmul(image, products[1][..., margin - 1 : -margin], value=-1), (margin, 0))
    for distance, product in reversed(products.items()):
        used = margin + 1 - 2 * distance
        image = image[..., distance:].addcmul(image[..., :-distance], product[..., used:-margin])

    image = pad(image.addcmul(image, products[1][..., margin : 1 - margin], value=-1), (0, margin))
    for distance, product in reversed(products.items()):
        used = margin + 1 - 2 * distance
        image = image[..., :-distance].addcmul(image[..., distance:], product[..., margin : -used or None])
    return image

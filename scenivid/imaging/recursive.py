"""An edge-aware blur of any range: the recursive filter of Gastal and Oliveira 2011.

Like `imaging.fields`, it accepts both NumPy arrays, [C, h, w], and tensors, [N, C, h, w].
"""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.imaging.fields import keeps_type
from scenivid.imaging.planes import Plane, cv
from scenivid.machine.kernels import kernel, lerp
from scenivid.machine.lazy import torch

_DOUBLINGS = 9
"""Steps of the parallel scan. It reaches 512 pixels, where no filter of ours has any weight left."""


@keeps_type
def recursive_blur(image: Any, down: Any, right: Any) -> Any:
    """Filter in all four directions with out[i] = lerp(in[i], out[i − 1], link).

    Args:
        down, right: the link, 0..1, from each pixel to the next one below, [1, h − 1, w], and to the right,
            [1, h, w − 1].
    """
    if not isinstance(image, np.ndarray):
        transposed = _scan_both_ways(image, right).transpose(2, 3)
        return _scan_both_ways(transposed, down.transpose(2, 3)).transpose(2, 3)
    # Only a recursion down the columns can be vectorized.
    result, across = np.empty(image.shape, np.float32), np.ascontiguousarray(right[0].T)
    for index, plane in enumerate(image):
        transposed, out = cv.transpose(plane), result[index]
        _filter_columns(transposed, across)
        cv.transpose(transposed, out)
        _filter_columns(out, down[0])
    return result


@kernel
def _filter_columns(plane: Plane, links: Plane) -> None:
    count = len(links)
    for step in range(2 * count):
        y = step if step < count else 2 * count - 1 - step
        source, target = (plane[y], plane[y + 1]) if step < count else (plane[y + 1], plane[y])
        for x in range(len(target)):
            target[x] = lerp(target[x], source[x], links[y, x])


def _scan_both_ways(image: Any, links: Any) -> Any:
    """The same recursion along rows, as a parallel scan (Hillis and Steele 1986)."""
    pad = torch.nn.functional.pad
    for sign in (1, -1):
        feedback = pad(links, (1, 0)[::sign])
        image = image * (1 - feedback)
        for distance in (2**step for step in range(_DOUBLINGS)):
            part = slice(-distance) if sign > 0 else slice(distance, None)
            image = image + feedback * pad(image, (distance, 0)[::sign])[..., part]
            feedback = feedback * pad(feedback, (distance, 0)[::sign])[..., part]
    return image

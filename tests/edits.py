"""Synthetic shots to join with `transition_detection.xfade`. Frames are uint8 RGB, [h, w, 3]."""

import cv2
import numpy as np


def room(seed, tint=(1.0, 1.0, 1.0), size=(96, 240)):
    """A wall with furniture, in the light of `tint`; its green is never below its blue."""
    rng = np.random.default_rng(seed)
    image = np.full((*size, 3), rng.uniform(0.4, 0.6), np.float32)
    for _ in range(size[1] // 5):
        left, top = rng.integers(-10, size[1]), rng.integers(-10, size[0])
        right, bottom = left + rng.integers(6, 40), top + rng.integers(6, 40)
        image[max(top, 0) : max(bottom, 0), max(left, 0) : max(right, 0)] = np.sort(rng.uniform(0.1, 0.8, 3))[
            ::-1
        ]
    return np.uint8(255 * cv2.GaussianBlur(image, (0, 0), 0.7) * tint)


def pan(image, frames, width=160):
    """A slow pan over an image."""
    return [np.ascontiguousarray(image[:, step // 2 : step // 2 + width]) for step in range(frames)]

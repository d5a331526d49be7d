"""The camera's motion is separated from that of objects."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframes.tracker import camera_offsets

SIZE = (120, 180)
ALL = np.ones(SIZE, np.bool_)
ROWS, COLUMNS = np.indices(SIZE, np.float32)
ZOOM: Plane = np.stack([0.05 * COLUMNS + 3, 0.05 * ROWS - 2])


def test_a_moving_object_does_not_change_the_camera_motion() -> None:
    offset = ZOOM + np.random.default_rng(0).normal(0, 0.2, ZOOM.shape).astype(np.float32)
    offset[:, 30:100, 40:110] += 9
    fitted = camera_offsets(offset, ALL)
    assert fitted is not None and np.abs(fitted - ZOOM).max() < 0.5


def test_random_or_too_few_offsets_give_no_camera_motion() -> None:
    noise = np.random.default_rng(0).uniform(-40, 40, ZOOM.shape).astype(np.float32)
    assert camera_offsets(noise, ALL) is None
    assert camera_offsets(ZOOM, (ROWS < 8) & (COLUMNS < 60)) is None

"""The camera's motion is told from that of things."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframes.camera import camera_offsets

SIZE = (120, 180)
ALL = np.ones(SIZE, np.bool_)
ROWS, COLUMNS = np.indices(SIZE, np.float32)
ZOOM: Plane = np.stack([0.05 * COLUMNS + 3, 0.05 * ROWS - 2])


def test_a_thing_that_moves_by_itself_doesnt_change_the_cameras_motion() -> None:
    shift = ZOOM + np.random.default_rng(0).normal(0, 0.2, ZOOM.shape).astype(np.float32)
    shift[:, 30:100, 40:110] += 9
    found = camera_offsets(shift, ALL)
    assert found is not None and np.abs(found - ZOOM).max() < 0.5


def test_places_that_move_each_for_itself_or_are_too_few_tell_none() -> None:
    random = np.random.default_rng(0).uniform(-40, 40, ZOOM.shape).astype(np.float32)
    assert camera_offsets(random, ALL) is None
    assert camera_offsets(ZOOM, (ROWS < 8) & (COLUMNS < 60)) is None

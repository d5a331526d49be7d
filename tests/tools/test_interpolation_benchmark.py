"""The benchmark of frame interpolation records which frames the model ran on."""

from __future__ import annotations

import numpy as np
import pytest
import scenes
from benchmarks import interpolation

pytestmark = pytest.mark.torch


def test_the_inferred_frames_are_recorded() -> None:
    clip = (scenes.pan(5, 64, 96, step=1) * 255).permute(0, 2, 3, 1).numpy().astype(np.uint8)
    (full, all_frames), (interpolated, keys) = (
        interpolation.run(clip, "cel", interval) for interval in (1, "auto")
    )
    assert all_frames == [0, 1, 2, 3, 4] and keys == [0, 4]
    assert np.array_equal(full[0], interpolated[0]) and not np.array_equal(full[1], interpolated[1])

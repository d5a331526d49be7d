"""The kernel that samples a plate on the host, against PyTorch's sampling."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from scenivid.effects.sky.plates import TILE, Plate, window_of
from scenivid.effects.sky.pose import CameraPose
from scenivid.effects.sky.view import SkyView


@pytest.mark.parametrize(
    "pose",
    [CameraPose(), CameraPose(pan=0.3, roll=0.4, zoom=0.2), CameraPose(tilt=1.1), CameraPose(tilt=-0.3)],
)
@pytest.mark.parametrize(("size", "step"), [((150, 270), 2), ((151, 257), 1), ((2, 2), 2)])
def test_skipping_clear_cells_loses_no_cloud(pose, size, step):
    rng = np.random.default_rng(0)
    view = SkyView.of(pose, size, size[0])
    left, top, right, bottom = window_of(view, view.density)
    shape = bottom - top + TILE, right - left + TILE
    texels = rng.integers(1, 256, (*shape, 2), np.uint8) * (rng.random((*shape, 2)) < 5e-4)
    plate = Plate((left - TILE, top - TILE, right, bottom), view.density, texels)
    expected = replace(plate, texels=torch.from_numpy(texels)).sample(view, step)
    np.testing.assert_allclose(plate.sample(view, step), expected, atol=1e-3)

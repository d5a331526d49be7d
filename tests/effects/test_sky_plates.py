"""The host's sampling of a plate, against PyTorch's, and the clouds' colours, against a plain ramp."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from scenivid.effects.sky.painted import _add_clouds
from scenivid.effects.sky.plates import TILE, Plate, window_of
from scenivid.effects.sky.pose import CameraPose
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.placement import evaluate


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


@pytest.mark.parametrize("convert", [np.asarray, torch.from_numpy], ids=["array", "tensor"])
@pytest.mark.parametrize("count", [1, 2], ids=["luma", "chroma"])
def test_a_cloud_has_the_colour_of_its_tone_on_the_ramp(convert, count):
    rng = np.random.default_rng(0)
    tone, alpha = (1.2 * rng.random((2, 40, 70), np.float32) - 0.1).clip(0, 1)
    behind, ramps = rng.random((count, 40, 70), np.float32), rng.random((count, 5))
    stops = tuple(map(tuple, ramps.tolist()))
    result = evaluate(_add_clouds, convert(alpha), convert(tone * alpha), tuple(map(convert, behind)), stops)
    colours = np.array([np.interp(tone, np.linspace(0, 1, 5), ramp) for ramp in ramps])
    expected = behind + alpha * (colours - behind)
    np.testing.assert_allclose(np.asarray(result).reshape(expected.shape), expected, atol=1e-5)  # float32

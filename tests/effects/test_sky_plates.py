"""The kernel that draws clouds, against OpenCV's sampling and a plain colour ramp."""

import numpy as np
import pytest

from scenivid.effects.sky.plates import TILE, Plate, window_of
from scenivid.effects.sky.pose import CameraPose
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.resampling import resize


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
    specks = np.float32(rng.random(shape) < 5e-4)
    texels = np.dstack([specks * rng.random(shape, np.float32), specks])
    plate = Plate((left - TILE, top - TILE, right, bottom), view.density, texels)
    ramp = rng.random((3, 5), np.float32)
    chroma = np.ones((2, size[0] // step, size[1] // step), np.float32)
    sky = Canvas(np.ones(size, np.float32), chroma, RGB_MATRIX)
    plate.draw_clouds(sky, view, ramp)
    for plane, stops in zip((sky.luma, *sky.chroma), ramp, strict=True):
        tone, alpha = (resize(part, plane.shape) for part in plate.sample(view))
        colour = np.interp(tone / (alpha + 1e-9), np.linspace(0, 1, 5), stops)
        # OpenCV 4 rounds positions to a 32nd of a texel.
        np.testing.assert_allclose(plane, 1 - alpha + alpha * colour, atol=1 / 32)

"""The steps that run only around the subjects give the result of the whole frame."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.imaging.windows import FieldWindow


@pytest.mark.parametrize(("centre", "radius"), [((200, 120), 45), ((390, 230), 50), ((-9, -9), 1)])
@pytest.mark.parametrize("size", [(240, 400), (236, 400), (239, 399)])
def test_a_window_changes_no_pixel_visibly(size, centre, radius, monkeypatch):
    cells = np.random.default_rng(0).uniform(0.3, 0.6, (8, 60, 3)).astype(np.float32)
    figure = cv2.circle(np.zeros(size, np.float32), centre, radius, 1, -1)
    rgb = cv2.resize(cells, size[::-1]).transpose(2, 0, 1).copy() + 0.25 * figure
    line = cv2.ellipse(np.zeros(size, np.float32), centre, (radius, radius), 0, 0, 240, 1, 2)
    above = np.arange(size[0])[:, None] < centre[1]
    matte = np.stack([figure, figure * ~above, figure * above])
    light = meter(rgb).light

    def render():
        analysis = analyse(
            Drawing.from_rgb(np.concatenate([rgb, line[None]])),
            light,
            DrawingOptions(real_faces=True),
            matte,
            rgb[:1],
        )
        return draw(analysis, light, DrawingOptions(), size).to_rgb()

    assert FieldWindow.around(matte[:1, ::2, ::2], 20).spans is not None
    windowed = render()
    monkeypatch.setattr(FieldWindow, "around", lambda matte, margin: FieldWindow(matte.shape[1:]))
    assert np.abs(windowed - render()).max() < 2 / 255

"""A model that runs on bands gives the result of whole frames."""

import cv2
import numpy as np
import pytest

import scenivid
from scenivid import ModelCard, Stylizer
from scenivid.styles.bands import BandedStylizer, plan_bands


class Dilating(Stylizer):
    """Reaches as far as its context, less half of the cross-fade, and records the sizes that it is given."""

    card = ModelCard("dilating", "own")
    stateless = True

    def __init__(self, context):
        self.context = context
        self.sizes = []

    def paint(self, rgb, cut, state):
        self.sizes.append(rgb.shape[1:])
        return np.stack([cv2.dilate(plane, np.ones((2 * self.context - 15, 1))) for plane in rgb]), None

    def paint_planes(self, rgb, matrix):
        result, _ = self.paint(rgb, False, None)
        return result[0], result[1:, ::2, ::2], rgb[0]


@pytest.mark.parametrize("size", [(720, 1280), (1280, 720), (721, 1283), (1082, 1920)])
@pytest.mark.parametrize("context", [16, 32])
def test_bands_overlap_little_and_equal_the_whole_frame(size, context):
    image = np.random.default_rng(0).random((3, *size), np.float32)
    bands = plan_bands(size, context)
    model = Dilating(context)
    banded = BandedStylizer(model, bands)
    joined, _ = banded.paint(image, True, None)
    assert set(model.sizes) == {bands.size}
    assert len(model.sizes) * bands.size[0] < 1.2 * size[0]
    assert np.array_equal(joined, model.paint(image, True, None)[0])
    assert all(map(np.array_equal, banded.paint_planes(image, None), model.paint_planes(image, None)))


def test_a_run_with_effects_has_bands_unless_the_quality_is_best():
    model = Dilating(16)
    grey = np.full((540, 960, 3), 128, np.uint8)
    for quality in "standard", "best":
        list(scenivid.frames([grey], stylizer=model, quality=quality, glow=0.1))
    assert model.sizes == [(288, 960), (288, 960), (540, 960)]


def test_the_bands_of_the_default_style_have_no_visible_seam():
    image = cv2.resize(np.random.default_rng(0).integers(0, 255, (27, 48, 3), np.uint8), (960, 540))
    (banded,), (whole,) = (
        scenivid.frames([image], quality=quality, glow=0.1) for quality in ("standard", "best")
    )
    assert 0 < cv2.absdiff(banded.pixels, whole.pixels).mean((1, 2)).max() < 2

"""The shortcuts with which faces are drawn give the same result as masks of the whole face."""

import numpy as np
import pytest

from scenivid.anime.faces.cel import Cel, Mask
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.geometry import Array, ellipse, rotation
from scenivid.imaging.resampling import halve

SIDE = 96
TOLERANCE = 1e-4
"""The positions of the samples are float32, and an edge amplifies their rounding."""


def make_cel(roll: float = 0.0) -> Cel:
    random = np.random.default_rng(0)
    luma = random.random((SIDE, SIDE), np.float32)
    chroma = random.random((2, SIDE // 2, SIDE // 2), np.float32) - 0.5
    return Cel(Canvas(luma, chroma, RGB_MATRIX), np.column_stack([2.3 * rotation(roll), (40, 30)]))


def expand(mask: Mask) -> Array:
    frame = np.zeros((SIDE, SIDE), np.float32)
    frame[mask.window] = mask.values
    return frame


@pytest.mark.parametrize("roll", [0.0, 0.6, -2.5])
@pytest.mark.parametrize("radius", [1, 7, 40], ids=["inside", "on the edge", "beyond the grid"])
def test_a_stencil_clips_as_a_region_does(roll, radius):
    cel = make_cel(roll)
    distance = 7.3 - np.hypot(*(np.indices((15, 20), np.float32) - 7))
    shape = cel.shape(ellipse((7, 7), radius, radius))
    expected = expand(shape * cel.region(distance))
    assert expected.any()
    np.testing.assert_allclose(expand(shape * cel.region_stencil(distance)), expected, atol=TOLERANCE)


def test_nothing_is_painted_behind_an_empty_stencil():
    cel = make_cel()
    cel.behind(cel.image_stencil(np.zeros((9, 9), np.float32))).fill(ellipse((4, 4), 3, 3), (1, 1, 1))
    assert np.array_equal(cel.canvas.luma, make_cel().canvas.luma)


@pytest.mark.parametrize("start", [0, 7, 12, 27])
def test_trimming_keeps_the_coverage_and_whole_chroma_pixels(start):
    mask = Mask(4, 6, np.zeros((30, 30), np.float32))
    mask.values[start : start + 3, start : start + 4] = 1
    trimmed = mask.trim()
    assert trimmed.values.size < mask.values.size / 4
    assert not any(one % 2 for one in (trimmed.left, trimmed.top, *trimmed.values.shape))
    assert np.array_equal(expand(trimmed.scale(2)), expand(mask.scale(2)))


@pytest.mark.parametrize("shape", [(0, 0), (0, 6), (6, 0), (6, 6)])
def test_a_mask_without_coverage_is_trimmed_to_nothing(shape):
    assert not Mask(2, 2, np.zeros(shape, np.float32)).trim().values.size


def test_a_halved_cel_reads_the_halved_frame():
    cel = make_cel()
    mask = cel.halve().shape(ellipse((20, 4), 9, 5))
    np.testing.assert_allclose(cel.halve().read_luma(mask), halve(cel.canvas.luma)[mask.window], atol=1e-6)


@pytest.mark.parametrize("corner", [0, SIDE], ids=["inside", "one chroma pixel"])
def test_a_warp_fetches_only_from_within_the_frame(corner):
    canvas = make_cel().canvas
    canvas.luma[:] = 0.5
    canvas.chroma[:] = 0.25
    Cel(canvas, np.array([[1.0, 0, corner], [0, 1, corner]])).warp(np.full((2, 5, 5), 9.5, np.float32))
    np.testing.assert_allclose(canvas.luma, 0.5)
    np.testing.assert_allclose(canvas.chroma, 0.25)

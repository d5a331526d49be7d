"""Sampling along a field of offsets, against OpenCV."""

import cv2
import numpy as np
import pytest

from scenivid.imaging.displacement import sample_planes

MODES = {cv2.INTER_LINEAR: None, cv2.INTER_CUBIC: 0.75}


def noise(*shape):
    return np.random.default_rng(0).uniform(-1, 1, shape).astype(np.float32)


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("reach", [2, 70])
@pytest.mark.parametrize(
    ("source", "size"), [((1, 1), (1, 1)), ((5, 7), (5, 7)), ((9, 53), (9, 53)), ((4, 5), (6, 33))]
)
def test_any_offsets_are_sampled_as_opencv_does(mode, reach, source, size):
    planes = noise(3, *source)
    offsets = np.round(32 * reach * noise(2, *size)) / 32  # OpenCV may round positions to that
    xs, ys = offsets + np.indices(size, np.float32)[::-1]
    expected = [cv2.remap(plane, xs, ys, mode, borderMode=cv2.BORDER_REPLICATE) for plane in planes]
    np.testing.assert_allclose(sample_planes(planes, offsets, size, MODES[mode]), expected, atol=1e-5)


@pytest.mark.parametrize("columns", [3, 17, 40, 41, 90])
def test_offsets_are_resized_linearly(columns):
    planes, offsets = noise(1, 9, 50), noise(2, 4, columns)
    resized = np.stack([cv2.resize(part, (50, 9)) for part in offsets])
    found, expected = (sample_planes(planes, one, (9, 50)) for one in (offsets, resized))
    np.testing.assert_allclose(found, expected, atol=1e-4)


@pytest.mark.parametrize("cubic", [None, 0.75])
def test_still_pixels_are_copied_exactly_even_beside_offsets_that_are_not_finite(cubic):
    planes, offsets = noise(2, 3, 40), np.zeros((2, 3, 40), np.float32)
    offsets[..., :3] = np.nan, np.inf, -np.inf
    found = sample_planes(planes, offsets, (3, 40), cubic)
    assert np.isfinite(found).all()
    assert np.array_equal(found[..., 3:], planes[..., 3:])

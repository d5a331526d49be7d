"""Work on a band of rows gives the result of the whole frame."""

import numpy as np
import pytest

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand


def noise(*shape):
    return np.random.default_rng(0).random(shape, np.float32)


@pytest.mark.parametrize(("height", "mask_height"), [(1080, 720), (720, 720), (540, 216), (362, 217)])
@pytest.mark.parametrize("rows", [np.s_[:3], np.s_[160:176], np.s_[-1:]])
def test_a_mix_in_a_band_equals_that_of_the_frame(height, mask_height, rows):
    other = Canvas(noise(height, 8), noise(2, height // 2, 4), RGB_MATRIX)
    whole, banded = (Canvas(0 * other.luma, 0 * other.chroma, RGB_MATRIX) for _ in range(2))
    mask = np.zeros((mask_height, 8), np.float32)
    mask[rows] = 1
    whole.mix(other, mask)
    band = RowBand.around(mask, height)
    band.crop_canvas(banded).mix(band.crop_canvas(other), band.crop(mask))
    np.testing.assert_allclose(banded.luma, whole.luma, atol=1e-3)  # sampling positions are float32
    np.testing.assert_allclose(banded.chroma, whole.chroma, atol=1e-3)
    assert band.count == 1 or len(band.crop(mask)) < mask_height / 4


@pytest.mark.parametrize("height", [540, 720, 1080, 1350, 2160])
def test_the_upper_rows_are_reduced_alike_wherever_the_band_ends(height):
    plane = noise(height, 64)
    whole = resize(plane, (216, 4))
    for last in range(90, 130, 4):
        band = RowBand.around(np.arange(216)[:, None] < last, height)
        expected = band.crop(whole)
        np.testing.assert_allclose(resize(band.crop(plane), expected.shape), expected, atol=1e-3)


@pytest.mark.parametrize(("rows", "height"), [(960, 1024), (960, 1920), (540, 1080), (97, 97), (216, 720)])
def test_separate_bands_cover_each_marked_row_once(rows, height):
    rng = np.random.default_rng(rows)
    for _ in range(50):
        mask = np.zeros((rows, 1), bool)
        mask[rng.integers(0, rows, 4)] = True
        covered = np.zeros(rows, int)
        for band in RowBand.around_each(mask, height):
            covered[band.rows(rows)] += 1
        assert covered.max() == 1
        assert covered[mask[:, 0]].all()


def test_the_gap_between_a_logo_and_a_caption_is_left_out():
    mask = np.zeros((960, 1), bool)
    mask[40:80] = mask[800:860] = True
    assert sum(len(band.crop(mask)) for band in RowBand.around_each(mask, 1024)) < 200

"""The bounding box of a mask, as slices."""

import numpy as np
import pytest

from scenivid.imaging.windows import find_window


@pytest.mark.parametrize("dtype", [bool, np.uint8])
@pytest.mark.parametrize(("margin", "expected"), [(0, np.s_[1:4, 5:9]), (2, np.s_[0:6, 3:10])])
def test_a_window_holds_the_marks_and_as_much_margin_as_the_plane_has(dtype, margin, expected):
    marked = np.zeros((8, 10), dtype)
    marked[1, 8] = marked[3, 5] = 1
    numbers = np.arange(marked.size).reshape(marked.shape)
    assert np.array_equal(numbers[find_window(marked, margin)], numbers[expected])


def test_the_window_of_an_empty_plane_is_its_margin_in_the_corner():
    assert find_window(np.zeros((8, 10), bool), 3) == np.s_[0:3, 0:3]

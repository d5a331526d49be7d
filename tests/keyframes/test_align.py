"""A painting is put in its place on the frame; one that shows something else is told apart."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
from paintings import repainted, scene

from scenivid.keyframes.align import MIN_CORRELATION, align, aspect_ratios_match, crop_to_overlap
from scenivid.pixels import Bitmap

FRAME = scene(1, 320, 180)


def psnr(one: Bitmap, other: Bitmap) -> float:
    inner = (slice(4, -4), slice(4, -4))
    return float(10 * np.log10(255**2 / np.square(one[inner].astype(float) - other[inner]).mean()))


def test_a_painting_in_place_is_left_as_it_is() -> None:
    painted = repainted(FRAME)
    found = align(FRAME, painted)
    before, after, moved = crop_to_overlap(FRAME, painted, found)
    assert found.correlation > 0.6 and not moved
    assert np.array_equal(before, FRAME) and np.array_equal(after, painted)


@pytest.mark.parametrize(
    "change",
    [
        lambda one: one[9:-5, 12:-3],
        lambda one: cv2.resize(one[:, 25:-25], (540, 360)),
        lambda one: cv2.warpAffine(one, np.float32([[1.05, 0, -11], [0, 1.05, 3]]), (320, 180)),
    ],
    ids=["cut", "cut to 3:2 and enlarged", "zoomed and moved"],
)
def test_a_painting_that_was_moved_is_put_right(change) -> None:  # type: ignore[no-untyped-def]
    painted = np.ascontiguousarray(change(repainted(FRAME)))
    before, after, moved = crop_to_overlap(FRAME, painted, align(FRAME, painted))
    assert moved and before.shape == after.shape and before.size > 0.6 * FRAME.size
    naive = cv2.resize(painted, (320, 180))
    assert psnr(repainted(before), after) > 24 > psnr(repainted(FRAME), naive) + 4


def test_another_picture_does_not_fit() -> None:
    assert align(FRAME, repainted(scene(2, 320, 180))).correlation < MIN_CORRELATION
    assert not aspect_ratios_match(FRAME, FRAME[:, 60:-60])

"""A painting is registered to its frame, and one that shows another frame is rejected."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
from paintings import repainted, scene

import scenivid
from scenivid.keyframes.align import align, aspect_ratios_match, crop_to_overlap
from scenivid.pixels import Bitmap

FRAME = scene(1, 320, 180)
CITY = Path(__file__).parents[2] / "examples" / "clip.mp4"


def psnr(image: Bitmap, second: Bitmap) -> float:
    inner = (slice(4, -4), slice(4, -4))
    return float(10 * np.log10(255**2 / np.square(image[inner].astype(float) - second[inner]).mean()))


def test_an_aligned_painting_is_unchanged() -> None:
    painted = repainted(FRAME)
    alignment = align(FRAME, painted)
    before, after, box = crop_to_overlap(FRAME, painted, alignment.transform)
    assert alignment.correlation > 0.6 and not box
    assert np.array_equal(before, FRAME) and np.array_equal(after, painted)


@pytest.mark.parametrize(
    "change",
    [
        lambda image: image[9:-5, 12:-3],
        lambda image: cv2.resize(image[:, 25:-25], (540, 360)),
        lambda image: cv2.warpAffine(image, np.float32([[1.05, 0, -11], [0, 1.05, 3]]), (320, 180)),
    ],
    ids=["cut", "cut to 3:2 and enlarged", "zoomed and moved"],
)
def test_a_shifted_or_cropped_painting_is_aligned(change) -> None:  # type: ignore[no-untyped-def]
    painted = np.ascontiguousarray(change(repainted(FRAME)))
    before, after, box = crop_to_overlap(FRAME, painted, align(FRAME, painted).transform)
    assert box and before.shape == after.shape and before.size > 0.6 * FRAME.size
    naive = cv2.resize(painted, (320, 180))
    assert psnr(repainted(before), after) > 24 > psnr(repainted(FRAME), naive) + 4


@pytest.mark.slow
def test_clouds_in_a_blank_sky_do_not_displace_a_painting():
    def first_frame(**options):
        settings = scenivid.StylizeSettings(size="540p", duration=Fraction(1, 100), **options)
        (frame,) = scenivid.frames(CITY, settings)
        return frame.pixels

    alignment = align(first_frame(style="none"), first_frame(style="watercolor", sky="dusk"))
    assert alignment.confidence > 1
    assert np.allclose(alignment.transform, np.eye(2, 3), atol=0.01)


def test_another_image_does_not_match() -> None:
    assert align(FRAME, repainted(scene(2, 320, 180))).confidence < 1
    assert not aspect_ratios_match(FRAME, FRAME[:, 60:-60])


def test_a_displaced_figure_does_not_shift_the_whole_painting():
    painted = repainted(FRAME)
    painted[20:170, 90:230] = painted[24:174, 95:235]
    alignment = align(FRAME, painted)
    assert np.allclose(alignment.transform, np.eye(2, 3), atol=1e-3)


@pytest.mark.parametrize(
    "change",
    [
        lambda image: np.pad(image, ((70, 70), (0, 0), (0, 0))),
        lambda image: np.pad(image, ((70, 70), (0, 0), (0, 0)), "reflect"),
        lambda image: np.pad(image, ((20, 160), (20, 20), (0, 0)), constant_values=255),
        lambda image: cv2.resize(image, (400, 400)),
    ],
    ids=["padded", "outpainted", "padded off centre", "stretched"],
)
def test_a_square_image_that_holds_the_whole_frame_is_placed_on_all_of_it(change):
    painted = change(repainted(FRAME))
    alignment = align(FRAME, painted)
    _, after, _ = crop_to_overlap(FRAME, painted, alignment.transform)
    assert alignment.confidence > 1 and after.shape == FRAME.shape
    assert psnr(after, repainted(FRAME)) > 24

"""The rules of `train data` drop each kind of unusable image, and keep the others."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
from synthetic_shots import scene, title_card

from scenivid.errors import ConfigError
from scenivid.training.prepare.crops import (
    CropBox,
    Image,
    analysis_copy,
    crop_squares,
    find_content_box,
    luma,
)
from scenivid.training.prepare.filtering import (
    REASONS,
    DuplicateIndex,
    Reason,
    Rules,
    check_image,
    perceptual_hash,
)
from scenivid.training.prepare.quality import blur_score, find_text, flat_fraction


def reason(image: Image, rules: Rules | None = None, index: DuplicateIndex | None = None) -> Reason | None:
    small = analysis_copy(image)
    return check_image(small, min(image.shape[:2]), rules or Rules(), index or DuplicateIndex()).reason


def softened(image: Image, sigma: float) -> Image:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), sigma), np.uint8)


def test_a_sharp_image_is_kept() -> None:
    assert all(reason(scene(seed)) is None for seed in range(8))


def test_each_kind_is_found() -> None:
    good = scene(0)
    assert reason(good // 10) == "dark"
    assert reason(np.full_like(good, 128)) == "blank"
    assert reason(title_card()) == "text card"
    assert reason(255 - title_card()) == "text card"
    assert reason(softened(good, 5)) == "blurred"
    assert reason(good[:100]) == "small"
    assert set(REASONS) > {"dark", "blank", "text card", "blurred", "small"}


def test_rules_can_be_switched_off() -> None:
    assert reason(softened(scene(0), 5), Rules(blurriest=1.0)) is None
    assert reason(title_card(), Rules(text=False)) is None
    assert reason(scene(0)[:100], Rules(smallest=64)) is None


def test_more_blur_measures_as_more_blur() -> None:
    grey = luma(scene(1))
    result = [blur_score(grey), *(blur_score(luma(softened(scene(1), sigma))) for sigma in (1, 2, 4))]
    assert result == sorted(result) and result[0] < 0.35 < 0.6 < result[-1]


def test_a_sharp_subject_on_a_blurred_background_is_sharp() -> None:
    image = softened(scene(2), 6)
    image[60:180, 100:220] = scene(2)[60:180, 100:220]
    assert blur_score(luma(image)) < 0.5 < blur_score(luma(softened(scene(2), 6)))


def test_windows_and_leaves_are_no_letters() -> None:
    rng = np.random.default_rng(0)
    leaves = cv2.resize(
        rng.integers(0, 255, (120, 160), np.uint8), (320, 240), interpolation=cv2.INTER_LINEAR
    )
    assert find_text(np.asarray(leaves, np.uint8))[0] == 0
    assert find_text(luma(title_card()))[0] >= 2
    assert flat_fraction(luma(title_card())) > 0.7


@pytest.mark.parametrize("change", [lambda x: softened(x, 1), lambda x: x // 2 + 62, lambda x: x[4:-4, 5:-5]])
def test_a_near_duplicate_is_found(change: object) -> None:
    image, index = scene(3), DuplicateIndex()
    index.add(perceptual_hash(analysis_copy(image)), "first")
    other = change(image)  # type: ignore[operator]
    verdict = check_image(analysis_copy(other), 240, Rules(), index)
    assert verdict.reason == "near-duplicate" and verdict.detail == "of first"
    assert check_image(analysis_copy(other), 240, Rules(alike=None), index).kept


def test_other_images_and_other_lights_are_no_duplicates() -> None:
    index = DuplicateIndex()
    for seed in range(60):
        assert index.find_duplicate(perceptual_hash(scene(seed, (160, 120))), 8) is None
        index.add(perceptual_hash(scene(seed, (160, 120))), str(seed))
    night = (scene(7, (160, 120)) * np.array([0.35, 0.45, 0.7])).astype(np.uint8)
    assert index.find_duplicate(perceptual_hash(night), 8) is None
    assert index.find_duplicate(perceptual_hash(scene(7, (160, 120))), 0) == "7"


@pytest.mark.parametrize("height, bar", [(240, 30), (720, 91), (1080, 140)])
def test_bars_are_cut_to_the_pixel_or_two(height: int, bar: int) -> None:
    image = scene(6, (height * 4 // 3, height))
    image[:bar] = image[-bar:] = 3
    box = find_content_box(image)
    assert 0 <= box.top - bar <= 4 and 0 <= height - bar - (box.top + box.height) <= 4
    assert (box.left, box.width) == (0, image.shape[1])
    turned = np.ascontiguousarray(image.transpose(1, 0, 2))
    box = find_content_box(turned)
    assert 0 <= box.left - bar <= 4 and (box.top, box.height) == (0, turned.shape[0])


def test_a_dark_sky_is_no_bar() -> None:
    image = scene(8)
    image[:60] = 2  # a night sky has no partner at the bottom
    assert find_content_box(image) == CropBox(0, 0, 320, 240)
    fading = scene(8)
    fading[:60] = fading[-60:] = 0
    slope = np.abs(np.linspace(-1, 1, 240))[:, None, None]
    fading = (scene(8) * (1 - slope) ** 2 * 0.4).astype(np.uint8)
    assert find_content_box(fading) == CropBox(0, 0, 320, 240)


def test_bars_of_the_previous_shot_are_kept_in_the_dark() -> None:
    night = (scene(9) * 0.08).astype(np.uint8)
    night[:30] = night[-30:] = 0
    before = CropBox(0, 30, 320, 180)
    assert find_content_box(night, previous=before) == before
    bright = scene(9)
    assert find_content_box(bright, previous=before) == CropBox(0, 0, 320, 240)


def test_squares_are_left_middle_and_right() -> None:
    ramp = np.zeros((90, 160, 3), np.uint8)
    ramp[..., 0] = np.arange(160)
    crops = crop_squares(ramp, CropBox(0, 0, 160, 90), 3, 90)
    assert [square.shape for square in crops] == [(90, 90, 3)] * 3
    assert [int(square[45, 0, 0]) for square in crops] == [0, 35, 70]
    tall = crop_squares(np.ascontiguousarray(ramp.transpose(1, 0, 2)), CropBox(0, 0, 90, 160), 3, 45)
    assert [square.shape for square in tall] == [(45, 45, 3)] * 3


def test_squares_keep_the_aspect_also_of_non_square_pixels() -> None:
    image = np.full((240, 320, 3), 128, np.uint8)
    cv2.ellipse(image, (160, 120), (40, 80), 0, 0, 360, (255, 255, 255), -1)  # a circle, with pixels 2:1
    middle = luma(crop_squares(image, CropBox(0, 0, 320, 240), 3, 240, 2.0)[1]) > 200
    across, down = middle.any(axis=0).sum(), middle.any(axis=1).sum()
    assert abs(int(across) - int(down)) <= 2


def test_what_would_be_the_same_square_is_taken_once_and_nothing_is_enlarged() -> None:
    image = scene(0, (250, 240))
    assert [square.shape for square in crop_squares(image, CropBox(0, 0, 250, 240), 3, 320)] == [
        (240, 240, 3)
    ]
    assert crop_squares(scene(0), CropBox(0, 0, 320, 240), 0, 120)[0].shape == (120, 160, 3)


def test_invalid_rules_are_refused() -> None:
    for wrong in ({"alike": 40}, {"smallest": 3}, {"blurriest": 1.5}):
        with pytest.raises(ConfigError):
            Rules(**wrong)

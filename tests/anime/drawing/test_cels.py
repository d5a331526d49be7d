"""What a matte changes in a drawing, and what it must not."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.likeness import Heads
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.machine.lazy import torch

Y, X = np.indices((128, 256), np.float32)
FROM_LEFT, FROM_RIGHT = (np.hypot(X - centre, Y - 64) for centre in (64, 192))
RADIUS = 44


def stroke(distance):
    return np.exp(-0.5 * (distance / 0.9) ** 2)


def two_discs():
    """Equal discs on grey, each with an outline and a vertical line inside."""
    distance = np.minimum(FROM_LEFT, FROM_RIGHT)
    rgb = np.where(distance < RADIUS, np.float32([0.7, 0.3, 0.25])[:, None, None], 0.6)
    return np.float32([*rgb, stroke(distance - RADIUS) + stroke(X % 128 - 64) * (distance < 25)])


def matte_of(subject):
    return np.float32(
        [cv2.resize(np.float32(subject), (64, 32), interpolation=cv2.INTER_AREA), *np.zeros((2, 32, 64))]
    )


def layered(image, matte, source=None, real_faces=False, heads=None):
    light, options = meter(image[..., :3, :, :]).light, DrawingOptions(scale=1.0, real_faces=real_faces)
    return draw(
        analyse(Drawing.from_rgb(image), light, options, matte, source, heads), light, options, X.shape
    ).to_rgb()


def test_a_silhouette_is_bolder_than_inner_lines_and_a_missed_subject_keeps_its_outline():
    row = layered(two_discs(), matte_of(FROM_LEFT < RADIUS))[3, 64]
    silhouette, inner, missed = (row[x - 6 : x + 7].sum() for x in (20, 64, 148))
    assert silhouette > 1.4 * inner and inner > missed > 1.2


def test_a_gap_in_a_silhouette_is_closed():
    image = two_discs()
    image[3, 48:80] = 0
    line = layered(image, matte_of(FROM_LEFT < RADIUS))[3, 52:76]
    assert line[:, 14:28].max(1).min() > 0.5 and line[:, 142:156].max() < 0.1


def test_clothes_in_the_colour_of_the_skin_get_a_neckline():
    image = np.float32([level + 0 * X for level in (0.8, 0.6, 0.5, 0)])
    matte = matte_of(X >= 0)
    matte[1] = matte_of(Y < 64)[0]
    line = layered(image, matte)[3, :, 100:150]
    assert line[54:74].max(0).min() > 0.3 and line[:44].max() == line[84:].max() == 0


def test_the_border_of_a_wrong_matte_draws_no_line():
    image = np.float32([0.6 + 0 * X] * 3 + [0 * X])
    assert layered(image, matte_of(FROM_LEFT < RADIUS))[3].max() == 0


def test_a_face_that_the_parser_imagines_in_hair_gets_no_outline():
    image = np.float32([np.where(FROM_LEFT < RADIUS, 0.3, 0.4)] * 3 + [0 * X])
    matte = matte_of(X >= 0)
    matte[1] = matte_of(FROM_LEFT < RADIUS)[0]
    on_clothes = layered(image, matte)[3].sum()
    matte[2] = 1 - matte[1]
    assert layered(image, matte)[3].sum() < 0.1 * on_clothes


def test_a_real_face_keeps_a_feature_that_the_model_lost_and_has_less_ink_inside():
    image, matte = two_discs(), matte_of(FROM_LEFT < RADIUS)
    matte[1] = matte[0]
    source = Drawing.from_rgb(image).luma.copy()
    source[:, 50:53, 44:50] = 0.1
    drawn, real = (layered(image, matte, source, real_faces) for real_faces in (False, True))
    assert real[1, 51, 47] < drawn[1, 51, 47] - 0.1
    assert real[3, 64, 64] < 0.7 * drawn[3, 64, 64]
    assert real[3, 64, 20] == pytest.approx(drawn[3, 64, 20], abs=0.05)


def test_only_a_doubtful_head_keeps_a_lost_feature_and_its_silhouette_stays_bold():
    image, matte = two_discs(), matte_of(np.minimum(FROM_LEFT, FROM_RIGHT) < RADIUS)
    source = Drawing.from_rgb(image).luma.copy()
    source[:, 50:53, 44:50] = source[:, 50:53, 172:178] = 0.1
    left = matte_of(X < 128)[:1]
    plain, kept = (layered(image, matte, source, heads=one) for one in (None, Heads(left, 1 - left)))
    assert kept[1, 51, 47] < plain[1, 51, 47] - 0.1 and kept[3, 64, 64] < 0.3 * plain[3, 64, 64]
    assert kept[3, 64, 20] == pytest.approx(plain[3, 64, 20], abs=0.05)
    assert abs(kept - plain)[..., 136:].max() < 1e-4


def test_only_a_kept_face_gets_its_features_back_as_without_anime_faces():
    discs = np.minimum(FROM_LEFT, FROM_RIGHT) < RADIUS
    image, matte = two_discs(), matte_of(discs)
    matte[1] = matte[0]
    source = Drawing.from_rgb(image).luma.copy()
    source[:, 50:53, 44:50] = source[:, 50:53, 172:178] = 0.1
    left = matte_of(X < 128)[:1]
    drawn, kept = (
        layered(image, matte, source, heads=Heads(0 * left, 1 - left, kept=one)) for one in (None, left)
    )
    real = layered(image, matte, source, True)
    assert kept[1, 51, 47] < drawn[1, 51, 47] - 0.1
    assert abs(kept - real)[:, 40:88, 40:88].max() < 0.02 and abs(kept - drawn)[..., 150:].max() < 1e-4


def test_a_blurred_figure_has_ink_only_if_its_face_is_redrawn():
    image, matte = two_discs(), matte_of(FROM_RIGHT < RADIUS)
    source = np.where(X < 128, image[1], cv2.GaussianBlur(image[1], (0, 0), 5))[None]
    nowhere = 0 * matte[:1]
    faint, bold = (layered(image, matte, source, heads=Heads(nowhere, nowhere + one)) for one in (0, 1))
    assert faint[3, 64, 236] < 0.25 and bold[3, 64, 236] > 0.9


def test_a_matte_that_is_too_large_leaves_no_halo():
    exact, large = (layered(two_discs(), matte_of(RADIUS + excess > FROM_LEFT)) for excess in (0, 4))
    assert np.abs(large - exact)[:3, FROM_LEFT > RADIUS + 3].max() < 0.03


def test_the_background_has_no_lines_on_blur_unless_all_is_blurred():
    image, matte = two_discs(), matte_of(FROM_LEFT < RADIUS)
    sharp, soft = (cv2.GaussianBlur(image[1], (0, 0), sigma)[None] for sigma in (0.5, 5))
    lines = [
        layered(image, matte, source)[3, 64, 148] for source in (sharp, np.where(X < 128, sharp, soft), soft)
    ]
    assert lines[0] > 0.6 and lines[1] < 0.25 and lines[2] > 0.6


@pytest.mark.parametrize("seed", range(6))
def test_a_random_matte_erases_nothing(seed):
    rng, image = np.random.default_rng(seed), two_discs()
    image[:3, 58:70, 36:48], image[:3, 58:70, 206:218] = 0.08, 0.95  # these have no outline
    result = layered(image, rng.random((3, 2 + 5 * seed, 4 + 10 * seed), np.float32))
    assert result[3][abs(FROM_LEFT - RADIUS) < 0.4].min() > 0.5
    assert result[0, 64, 42] < 0.2 and result[1, 64, 212] > 0.85
    assert np.abs(result - image)[:3].mean() < 0.08


def test_the_background_drops_a_line_that_cuts_a_corner():
    square = np.maximum(abs(X - 64), abs(Y - 64)) < 30
    rounded = np.hypot((abs(X - 64) - 22).clip(0), (abs(Y - 64) - 22).clip(0)) - 8
    image = np.float32([np.where(square, 0.3, 0.7)] * 3 + [stroke(rounded)])
    line = layered(image, matte_of(X < 0))[3]
    assert line[64, 90:98].max() > 0.6 and line[90:94, 90:94].max() < 0.4


def test_faint_stripes_become_strands_only_in_hair():
    image = np.float32([0.25 + 0.012 * np.cos(X * np.pi / 10)] * 3 + [0 * X])
    matte = matte_of(X >= 0)
    matte[2, :, :32] = 1
    line = layered(image, matte)[3]
    assert line[:, 30:91:20].min() > 0.4
    assert line[:, 40:81:20].max() == line[:, 140:].max() == 0


def test_even_hair_has_no_strands():
    grain = np.random.default_rng(0).normal(0.25, 0.002, X.shape)
    matte = matte_of(X >= 0)
    matte[2] = 1
    assert layered(np.float32([grain] * 3 + [0 * X]), matte)[3].max() < 0.05


def test_dark_skin_keeps_its_lit_side():
    image = np.float32([0.14 + 0.12 * np.exp(-(((X - 200) / 25) ** 2))] * 3 + [0 * X])
    matte = matte_of(X >= 0)
    matte[1] = 1
    row = layered(image, matte)[0, 64]
    assert row[200] - row[150] > 0.04


@pytest.mark.torch
def test_a_batch_of_tensors_is_drawn_like_its_arrays():
    images = np.stack([two_discs(), two_discs() * (0.5 + X / 512)])
    mattes = np.stack([matte_of(FROM_LEFT < RADIUS), matte_of(FROM_RIGHT < RADIUS)])
    mattes[:, 2, :16] = mattes[:, 0, :16]
    arguments = images, mattes, images[:, 1:2]
    difference = np.abs(layered(*map(torch.from_numpy, arguments)).numpy() - list(map(layered, *arguments)))
    assert difference.mean() < 1e-4 and np.quantile(difference, 0.999) < 0.01


def cloth(luma):
    """A cel of this luma with one line, in a lit frame."""
    image = np.float32([*[np.where(X < 128, luma, 0.7)] * 3, stroke(X - 40)])
    return layered(image, matte_of(X < 128))[:, 64]


def test_black_cloth_is_dark_but_leaves_room_for_its_lines():
    _, green, _, line = cloth(0.04 + 0 * X)
    assert 0.06 < green[20] < 0.12 and line[38:43].max() > 0.7


def test_a_faint_fold_of_white_cloth_keeps_its_contrast():
    green = cloth(0.86 - 0.05 * np.exp(-np.square((X - 85) / 8)))[1]
    assert green[62] - green[85] > 0.04

"""Flat colours between lines: what is flattened, what must survive, and stability over time."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.history import compare, history_weight, stabilize
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw

SKIN = np.float32([0.85, 0.64, 0.52])[:, None, None]


def drawing(colours):
    """A surface of 96×160 pixels within an outline."""
    image = np.zeros((4, 96, 160), np.float32)
    image[:3] = colours
    cv2.rectangle(image[3], (6, 6), (153, 89), 1, 2)
    return image


def cylinder():
    return drawing(SKIN * np.interp(np.arange(160), (70, 160), (1, 0.55)))


def flat(image, amount=1.0):
    return next(still_video([image], amount))


def still_video(images, amount=1.0):
    options, last = DrawingOptions(amount), None
    light = meter(images[0][:3].clip(0, 1), automatic=False).light  # the images have no levels to undo
    for image in images:
        frame = analyse(Drawing.from_rgb(image), light, options)
        if last:
            continuity = compare(frame.image.lightness, last.image.lightness, last.image.lightness)
            frame = replace(
                frame, surfaces=stabilize(frame.surfaces, last.surfaces, last.surfaces, continuity)
            )
        last = frame
        yield draw(frame, light, options, image.shape[1:]).to_rgb()


def test_a_gradient_becomes_a_lit_tone_and_a_crisp_cooler_shadow():
    source, result = (image[:3, 48, 14:146] for image in (cylinder(), flat(cylinder())))
    before, after = (-np.diff(row.mean(0))[60:] for row in (source, result))
    assert after.max() > 4 * before.max() and np.median(after) < 0.5 * np.median(before)
    lit, shadow = result[:, 10], result[:, -5]
    assert shadow[2] / shadow[1] > lit[2] / lit[1] + 0.02


def test_no_colour_crosses_a_line():
    image = drawing(0.75)
    image[:3, :, 80:], image[3, :, 79:82] = 0.68, 1
    assert np.abs(flat(image) - image)[:3, 20:70, [70, 90]].max() < 0.01


@pytest.mark.parametrize("colour", [(0.2, 0.15, 0.1), (1, 1, 1), (0.5, 0.75, 0.6), (0.6, 0.68, 0.9)])
@pytest.mark.parametrize("side", [3, 30])
def test_an_object_without_an_outline_keeps_its_contrast(colour, side):
    image = drawing(SKIN)
    image[:3, 30:60, 60 : 60 + side] = np.float32(colour)[:, None, None]
    before, after = (
        np.linalg.norm(one[:3, 45, 60 + side // 2] - one[:3, 45, 40]) for one in (image, flat(image))
    )
    assert after > 0.75 * before


def test_black_clothes_are_lifted_in_daylight_but_pupils_stay_black():
    image = drawing(SKIN)
    image[:3, 20:80, 20:70] = image[:3, 40:50, 110:120] = 0.02
    clothes, pupil = flat(image)[1, 45, [45, 115]]
    assert clothes > 0.08 and pupil < 0.04


def test_a_faint_pattern_on_white_survives():
    image = drawing(0.88)
    image[:3, 30:60, 60:80] = 0.85
    inside, outside = flat(image)[1, 45, [70, 45]]
    assert outside - inside > 0.02


def test_a_blank_wall_keeps_its_gradient():
    image = cylinder()
    image[3] = 0
    before, after = (np.abs(np.diff(one[1, 48])).max() for one in (image, flat(image)))
    assert after < 1.3 * before


def test_black_and_white_footage_stays_neutral():
    assert np.ptp(flat(drawing(0.6 * cylinder()[1]))[:3], axis=0).max() < 1e-4


def test_an_amount_of_zero_keeps_the_colours():
    assert np.abs(flat(cylinder(), 0.0) - cylinder())[:3].max() < 1e-5


def test_the_history_keeps_shadows_from_crawling():
    noise = np.random.default_rng(0).normal(0, 0.008, (12, 12, 20))
    images = [drawing(cylinder()[:3] + cv2.resize(one, (160, 96))) for one in noise]
    steady, alone = (
        np.square(np.diff(list(video), axis=0)).mean() for video in (still_video(images), map(flat, images))
    )
    assert steady < 0.35 * alone


def test_a_fade_does_not_lag_and_a_repeated_frame_repeats():
    images = [drawing(level) for level in (*np.linspace(0.9, 0.7, 12), 0.7)]
    *_, last, repeated = still_video(images)
    assert np.abs(last - flat(images[-1]))[:3].max() < 0.005 and np.array_equal(last, repeated)


def test_a_caption_shows_at_once_and_changes_nothing_else():
    captioned = cylinder()
    captioned[:3, 64:] = 0.05
    before, after = still_video([cylinder(), captioned])
    assert np.abs(after - before)[:3, :40].mean() < 0.5 / 255 and after[:3, 70:].max() < 0.2


@pytest.mark.parametrize("size", [(1, 1), (2, 9), (9, 2), (33, 47)])
def test_any_size_gives_valid_colours(size):
    result = flat(np.random.default_rng(0).uniform(-0.1, 1.1, (4, *size)).astype(np.float32))
    assert result.shape == (4, *size) and result.dtype == np.float32 and np.isfinite(result).all()


def test_the_consistency_governs_the_weight_of_the_history():
    off, faint, usual, most = (history_weight(value / 0.7) for value in (0, 0.001, 0.7, 1))
    assert (off, usual) == (0, 0.95)
    assert faint < 0.05 and usual < most < 1
    still = np.full((1, 16, 16), 0.5, np.float32)
    assert np.asarray(compare(still, still, still, faint).keep) == pytest.approx(faint)

"""Automatic exposure and white balance, in one frame and over a shot."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.exposure import Adaptation, expose, meter
from scenivid.anime.drawing.tone import set_tone

DARK_SKIN = 0.36, 0.23, 0.17


def colour(rgb):
    return np.float32(rgb)[:, None, None]


def scene():
    """Dark skin before grey tiles, some of which are white."""
    tiles = np.random.default_rng(0).choice(np.float32([0.15, 0.3, 0.45, 0.92]), (1, 12, 20))
    image = np.kron(tiles, np.ones((3, 12, 12), np.float32))
    image[:, 36:108, 72:168] = colour(DARK_SKIN)
    return image


def correct(image):
    return expose(image, meter(image).light, 1.0)


def lights(images):
    state = Adaptation.begin(meter(images[0]))
    return [(state := state.update(meter(image), 1 / 24)).light for image in images]


def test_dark_skin_beside_something_white_is_not_underexposure():
    assert np.abs(correct(scene()) - scene()).max() < 1e-5


@pytest.mark.parametrize("light", [(0.42, 0.42, 0.42), (1, 0.86, 0.66)])
def test_underexposure_and_tungsten_are_partly_corrected_on_skin_too(light):
    filmed = scene() * colour(light)
    before, after = (np.abs(one[:, 72, 120] - DARK_SKIN).max() for one in (filmed, correct(filmed)))
    assert after < 0.75 * before


def test_a_portrait_without_whites_is_not_underexposure():
    unknown = np.zeros((1, 1, 1), np.float32)
    skins = [np.full((1, 4, 4), share, np.float32) for share in (0, 0.3)]
    gains = [meter(0.45 * scene(), skin=skin, headroom=unknown).light.gain.item() for skin in skins]
    assert gains[0] > 1.2 and gains[1] == 1


@pytest.mark.parametrize("headroom", [1.0, 1.15])
def test_a_face_of_a_known_tone_has_one_gain_at_any_size(headroom):
    for share in 0.01, 0.3:
        skin, limit = np.full((1, 4, 4), share, np.float32), np.full((1, 1, 1), headroom, np.float32)
        assert meter(0.45 * scene(), skin=skin, headroom=limit).light.gain.item() == pytest.approx(
            headroom, abs=0.01
        )


@pytest.mark.parametrize(("entered", "is_metered_again"), [(0.0, False), (1.0, True)])
def test_motion_changes_the_light_only_if_it_shows_something_new(entered, is_metered_again):
    first = meter(0.45 * scene())
    moved = np.roll(0.45 * scene(), 48, 2)
    moved[:, :40, :60] = 0.95  # somebody in white
    state = Adaptation.begin(first).follow(np.roll(first.thumbnail, 3, 2), 0 * first.thumbnail + entered)
    assert (state.update(meter(moved), 1.0).light.gain < first.light.gain) == is_metered_again


def test_night_stays_dark():
    assert np.allclose(correct(0.12 * scene()), 0.12 * scene())


def test_coloured_light_and_a_sunset_with_blue_shade_keep_their_colour():
    sunset = scene() * colour((1, 0.8, 0.5))
    sunset[:, :, :100] = scene()[:, :, :100] * colour((0.7, 0.75, 0.9))
    for image in sunset, scene() * colour((1, 0.5, 0.2)), scene() * colour((0.6, 0.3, 1)):
        assert meter(image).light.cooling.item() < 0.01


@pytest.mark.parametrize("underexposure", [0, 0.65, 2])
def test_whites_keep_their_detail_at_the_largest_gain(underexposure):
    faces = np.full((1, 1, 1), underexposure, np.float32)
    ramp = np.tile(np.linspace(0, 1, 256, dtype=np.float32), (3, 1, 1))
    result = expose(ramp, meter(np.minimum(0.45 * scene(), 0.3), faces).light, 1.0)
    assert result[0, 0, 50] > 1.5 * ramp[0, 0, 50] and result.max() <= 1 + 1e-6
    assert np.diff(result).min() > 0.2 / 255


@pytest.mark.parametrize("side", [-1, 1])
def test_the_light_comes_from_the_brighter_side(side):
    assert meter(scene() * np.linspace(0.3, 1, 240, dtype=np.float32)[::side]).light.side.item() == side


@pytest.mark.parametrize("level", [0, 1])
def test_a_caption_does_not_change_the_light(level):
    images = [0.5 * scene() + 0.002 * (number % 2) for number in range(40)]
    for image in images[5:]:
        image[:, 96:] = level
    first, *_, last = lights(images)
    assert (first.gain, first.key, first.daylight) == (last.gain, last.key, last.daylight)


@pytest.mark.parametrize(("scale", "thickness"), [(0.7, 2), (1.5, 5)])
def test_a_white_title_decides_neither_exposure_nor_white_balance(scale, thickness):
    dim = np.kron(scene() * colour((0.5, 0.44, 0.34)), np.ones((1, 2, 2), np.float32))
    letters = cv2.putText(np.zeros(dim.shape[1:], np.uint8), "My weekend", (60, 250), 0, scale, 1, thickness)
    plain, titled = (meter(image).light for image in (dim, np.maximum(dim, letters)))
    assert plain.gain.item() > 1.3 and plain.cooling.item() > 0.1
    assert titled.gain.item() == pytest.approx(plain.gain.item(), abs=0.05)
    assert titled.cooling.item() == pytest.approx(plain.cooling.item(), abs=0.02)


def test_exposure_follows_a_change_of_light_smoothly():
    images = [scene(), *(0.5 * scene() + 0.002 * (number % 2) for number in range(120))]
    gains = [light.gain.item() for light in lights(images)]
    assert np.diff(gains).max() < 0.015 and gains[-1] == pytest.approx(
        meter(images[-1]).light.gain.item(), abs=0.03
    )


def test_a_fade_to_black_ends_the_daylight_at_once():
    first, *_, last = lights([scene() * level for level in (1, 0.6, 0.3, 0)])
    assert first.daylight.item() == 1 and last.daylight.item() < 1e-4


def test_dim_faces_brighten_a_dull_frame_but_neither_a_bright_one_nor_the_night():
    underexposure = np.full((1, 1, 1), np.log(1.8), np.float32)
    dull = 0.5 * scene()
    dull[:, :40, :60] = 0.95  # a window, which satisfies the metering of the whites
    gains = [
        meter(image, underexposure=underexposure).light.gain.item() / meter(image).light.gain.item()
        for image in (dull, 0.3 + 0.7 * scene(), 0.12 * scene())
    ]
    assert gains[0] > 1.4 and gains[1:] == [1, 1]


def test_without_automatic_exposure_nothing_is_corrected():
    filmed = scene() * colour((0.5, 0.44, 0.34))
    light = meter(filmed, automatic=False).light
    assert np.allclose(set_tone(expose(filmed, light, 1.0), light.levels), filmed, atol=1e-4)


def test_a_portrait_in_bright_warm_light_is_not_brightened():
    image = np.float32([0.8, 0.5, 0.25])[:, None, None] * np.ones((160, 240), np.float32)
    gains = [meter(level * image + 0.05).light.gain.item() for level in (1, 0.5)]
    assert gains[0] == 1 and gains[1] > 1.2

"""Levels, local contrast, and the limits of colour."""

import cv2
import numpy as np
import pytest

from scenivid.anime.drawing.colours import Hue
from scenivid.anime.drawing.exposure import Adaptation, meter
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.lighting import relight
from scenivid.anime.drawing.tone import Levels, set_tone

SIZE = (144, 256)
ONLY_CONTRAST = Levels(*np.float32([1, 0, 3, 0]).reshape(4, 1, 1, 1))


def foliage(mean, contrast, width=SIZE[1]):
    shapes = cv2.GaussianBlur(np.random.default_rng(0).normal(size=(SIZE[0], width)), (0, 0), 3)
    return np.float32([0.95, 1.03, 0.85])[:, None, None] * np.float32(
        mean + contrast * shapes / shapes.std()
    ).clip(0, 0.97)


def overcast():
    image = foliage(0.25, 0.04)
    image[:, :30] = 0.85
    return image


def toned(image):
    return set_tone(image, meter(image).light.levels)


def light_patch(luma, blue, red, skin=0.0):
    """The luma and the hue of an even colour in the light of `overcast`."""
    one = np.ones((1, 32, 32), np.float32)
    layers = Layers(1.0, skin * one, skin * one, 0 * one)
    large = np.full((1, 64, 64), luma, np.float32)
    luma, hue = relight(large, Hue(blue * one, red * one), 0 * one, layers, meter(overcast()).light, 1.0)
    return luma.mean(), np.hypot(hue.blue, hue.red).mean()


def test_dull_ground_gains_light_and_contrast_and_the_sky_does_not_bleach():
    before, after = overcast()[1], toned(overcast())[1]
    assert after[50:].mean() > before[50:].mean() + 0.05
    assert after[50:].std() > 1.5 * before[50:].std()
    assert after[:15].mean() < 0.89


@pytest.mark.parametrize("mean", [0.06, 0.18])
def test_night_and_dusk_are_not_lifted(mean):
    assert toned(foliage(mean, 0.02)).mean() < 1.05 * mean


def test_the_levels_keep_black_and_white_and_merge_no_tones():
    ramp = np.linspace(0, 1, 256, dtype=np.float32)[None, None]
    for image in overcast(), foliage(0.8, 0.02), foliage(0.3, 0.01), foliage(0.4, 0.4):
        curve = meter(image).light.levels.apply(ramp).ravel()
        assert (curve[0], curve[-1]) == (0, 1) and np.diff(curve).min() > 0


@pytest.mark.parametrize(("block", "levels"), [(1, 4), (8, 0.6)])
def test_grain_and_compression_blocks_are_hardly_raised(block, levels):
    noise = np.random.default_rng(0).normal(0.4, levels / 255, (1, SIZE[0] // block, SIZE[1] // block))
    image = np.kron(noise, np.ones((3, block, block))).astype(np.float32)
    assert set_tone(image, ONLY_CONTRAST).std() < 1.2 * image.std()


def test_a_faint_wire_gains_contrast():
    image = np.full((3, *SIZE), 0.6, np.float32)
    image[:, 72] -= 0.08
    result = set_tone(image, ONLY_CONTRAST)
    assert (result[:, 60] - result[:, 72]).mean() > 0.13


def test_a_roof_before_the_sky_gets_no_halo():
    image = np.full((3, *SIZE), 0.8, np.float32)
    image[:, 72:] = 0.2
    assert np.abs(set_tone(image, ONLY_CONTRAST) - image)[:, :68].max() < 2 / 255


def test_subjects_keep_their_local_contrast():
    image = foliage(0.4, 0.05)
    assert np.allclose(set_tone(image, ONLY_CONTRAST, np.ones((1, 8, 8), np.float32)), image, atol=1e-4)


def test_the_tone_does_not_pump_in_a_pan_from_shade_to_sun():
    street = np.concatenate([foliage(0.3, 0.1), foliage(0.7, 0.1)], 2)
    readings = [meter(street[..., left : left + SIZE[1]].copy()) for left in range(0, SIZE[1], 8)]
    state = Adaptation.begin(readings[0])
    greys = [
        (state := state.update(one, 1 / 24)).light.levels.apply(np.float32(0.5)).item() for one in readings
    ]
    assert np.abs(np.diff(greys)).max() < 1.5 / 255


def test_the_levels_are_undone_on_dark_skin():
    lifted = meter(overcast()).light.levels.apply(np.float32(0.28)).item()
    assert lifted > 0.35
    assert light_patch(lifted, -0.08, 0.1, skin=1.0)[0] == pytest.approx(0.28, abs=0.025)


def test_muted_colours_gain_saturation_and_vivid_ones_keep_theirs():
    neon_grass, pale_grass, red_sign, snow = (
        light_patch(*colour)[1]
        for colour in ((0.6, -0.35, -0.25), (0.6, -0.08, -0.04), (0.5, -0.1, 0.4), (0.9, 0.03, -0.03))
    )
    assert neon_grass == pytest.approx(np.hypot(0.35, 0.25), rel=0.03)
    assert red_sign == pytest.approx(np.hypot(0.1, 0.4), rel=0.07)
    assert pale_grass > np.hypot(0.08, 0.04)
    assert snow < 0.035


def test_black_stays_black_in_a_lit_scene():
    levels = meter(foliage(0.4, 0.15)).light.levels
    black, midtone = (levels.apply(np.float32(luma)).item() for luma in (0.1, 0.4))
    assert black == pytest.approx(0.1, abs=0.02) and midtone > 0.45


def test_a_dim_room_keeps_its_open_shade():
    room = foliage(0.17, 0.08)
    room[:, 20:40, 20:60] = 0.9
    assert toned(room)[:, 60:].mean() > 1.2 * room[:, 60:].mean()

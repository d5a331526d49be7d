"""What becomes of the things that the sky's segmenter doubts."""

import cv2
import numpy as np
import pytest
from landscapes import blue_sky, by_colour, canvas

from scenivid.effects.scene import Scene
from scenivid.effects.sky.matte import sky_matte
from scenivid.effects.sky.poles import find_poles
from scenivid.effects.sky.presence import observe
from scenivid.perception.sky import SkyDetection

SIZE = 360, 640
WHITE = np.float32([0.9, 0.9, 0.92])


def ellipse(centre, axes, angle=0, blur=0.6):
    shape = cv2.ellipse(np.zeros(SIZE, np.float32), centre, axes, angle, 0, 360, 1, -1)
    return cv2.GaussianBlur(shape, (0, 0), blur)


def landscape_under(is_cloudy):
    """The image, and its probability of sky."""
    rgb, is_sky = blue_sky(*SIZE)
    probability = cv2.resize(by_colour(rgb).sky, SIZE[::-1])
    y, x = np.indices(SIZE)
    clouds = np.clip(0.5 + np.sin(x / 14) * np.sin(y / 9), 0, 1) * is_sky * is_cloudy
    return (rgb + clouds[..., None] * (WHITE - rgb)).astype(np.float32), probability


def alpha_of(rgb, probability):
    scene = Scene(canvas(rgb), canvas(rgb))
    presence = observe(None, scene, lambda _: SkyDetection(probability, True), 0.0)
    alpha = sky_matte(scene, presence.shown).alphas[0]
    return np.pad(alpha, ((0, SIZE[0] - len(alpha)), (0, 0)))


def test_a_doubted_cloud_on_the_skyline_is_sky_in_the_first_frame():
    rgb, probability = landscape_under(is_cloudy=True)
    probability *= 1 - 0.7 * ellipse((300, 180), (70, 45), blur=8)
    assert alpha_of(rgb, probability)[140:170, 250:350].min() > 0.95


@pytest.mark.parametrize(("is_cloudy", "chance"), [(True, 0.0), (False, 0.3)])
def test_a_white_wall_stays_if_it_is_ruled_out_or_the_sky_has_no_clouds(is_cloudy, chance):
    rgb, probability = landscape_under(is_cloudy)
    rgb[110:200, 240:360], probability[110:200, 240:360] = WHITE, chance
    assert alpha_of(rgb, probability)[120:190, 250:350].max() < 0.05


@pytest.mark.parametrize("is_cloudy", [True, False])
@pytest.mark.parametrize("angle", [10, 40, 130])
def test_a_pale_wing_stays_whole_although_the_segmenter_sees_only_its_root(is_cloudy, angle):
    rgb, probability = landscape_under(is_cloudy)
    wing = ellipse((300, 90), (80, 8), angle)
    rgb += wing[..., None] * (np.float32([0.5, 0.56, 0.62]) - rgb)
    root = 300 + round(50 * np.cos(np.radians(angle))), 90 + round(50 * np.sin(np.radians(angle)))
    probability -= 0.2 * ellipse((300, 90), (84, 10), angle, 2) + 0.5 * ellipse(root, (14, 8), angle, 3)
    alpha = alpha_of(rgb, probability)
    assert alpha[wing > 0.99].mean() < 0.05
    nearby = np.s_[:170, 150:450]
    assert alpha[nearby][ellipse((300, 90), (92, 18), angle)[nearby] == 0].mean() > 0.99


def test_a_small_white_bird_among_clouds_is_no_cloud():
    rgb, probability = landscape_under(is_cloudy=True)
    bird = ellipse((330, 99), (12, 6))
    rgb += ellipse((330, 99), (30, 20), blur=4)[..., None] * (np.float32([0.25, 0.5, 0.9]) - rgb)
    rgb += bird[..., None] * (WHITE - rgb)
    probability *= 1 - 0.8 * ellipse((330, 99), (14, 8), blur=2)
    assert alpha_of(rgb, probability)[bird > 0.99].mean() < 0.05


def test_a_cloud_that_enters_the_frame_is_no_pole():
    luma = np.full((120, 384), 0.5, np.float32)
    luma[20:80, -5:] = luma[20:80, 200:205] = 0.9
    poles = find_poles(luma, np.ones_like(luma), 384)
    assert poles[:, -10:].max() == 0 and poles[30:70, 202].min() > 0.9

"""What stays in front of the new sky."""

import cv2
import numpy as np
import pytest
from landscapes import blue_sky, by_colour, canvas, drawn, landscape

from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.effects.sky.matte import sky_matte


def test_poles_and_white_titles_stay_in_front_of_the_sky():
    rgb = landscape(360, 640) * 0.9
    rgb[:250, 500:510] = 0.72
    letters = cv2.putText(
        np.zeros((360, 640), np.uint8), "HELLO", (60, 80), cv2.FONT_HERSHEY_SIMPLEX, 1.2, 255, 3
    )
    rgb[cv2.dilate(letters, None) > 0], rgb[letters > 128] = 0.4, 1
    night, _ = drawn(Sky("night", lambda _: by_colour(landscape(360, 640))), rgb)
    stroke = cv2.erode(letters, None) > 128
    assert min(np.median(night[stroke][:, 0]), np.median(night[20:100, 505, 0])) > 1.5 * np.median(
        night[20:100, 400, 0]
    )


@pytest.mark.parametrize("colour", [(1, 0.85, 0), (1, 0.35, 0.65), (0.08, 0.2, 0.7), (1, 1, 1)])
def test_titles_and_logos_of_any_colour_stay_but_a_cloud_goes(colour):
    rgb, _ = blue_sky()
    probability = by_colour(rgb).sky
    title, cloud = np.zeros((2, 360, 640), np.uint8)
    cv2.putText(title, "Summer", (40, 70), cv2.FONT_HERSHEY_SIMPLEX, 1.5, 255, 4, cv2.LINE_AA)
    cv2.circle(title, (560, 60), 30, 255, -1, cv2.LINE_AA)
    cv2.ellipse(cloud, (380, 110), (60, 22), 0, 0, 360, 255, -1)
    for mask, paint in ((cv2.GaussianBlur(cloud, (0, 0), 1.5), 0.95), (title, np.float32(colour))):
        rgb += mask[..., None] / np.float32(255) * (paint - rgb)
    alpha = sky_matte(canvas(rgb), cv2.resize(rgb, (160, 90), None, 0, 0, 3), probability).alphas[0][:150]
    assert alpha[title[:150] == 255].mean() < 0.03
    assert alpha[:, 300:460].min() > 0.9 and alpha[title[:150] == 0].mean() > 0.99


def test_a_narrow_gap_between_two_towers_is_sky():
    rgb = landscape(360, 640)
    rgb[90:220, 280:314] = rgb[90:220, 326:360] = 0.25
    small = cv2.resize(rgb, (320, 180), interpolation=cv2.INTER_AREA)
    alpha = sky_matte(canvas(rgb), small, cv2.resize(by_colour(rgb).sky, (320, 180))).alphas[0]
    assert alpha[100:180, 318:322].mean() > 0.9 and alpha[100:180, 285:310].max() < 0.1


def test_the_matte_keeps_a_wire_that_the_segmenter_misses_and_leaves_no_fringe():
    rgb = landscape(540, 960)
    rgb[100] = 0.2
    scene = Scene(canvas(rgb), canvas(rgb))
    probability = cv2.resize(by_colour(scene.small)[0], scene.small.shape[1::-1])
    assert probability[50].min() > 0.95
    alpha = sky_matte(scene.source, scene.small, probability).alphas[0]
    assert alpha[100].max() < 0.2
    assert alpha[104:250].min() > 0.99
    night, _ = drawn(Sky("night", by_colour), rgb)
    true = np.clip((rgb[..., 2] - 0.25) / 0.69, 0, 1)
    mixed = (true > 0.1) & (true < 0.9) & (np.arange(540) > 200)[:, None]
    above = np.roll(night, 3, axis=0)
    assert (night[mixed].mean(axis=1) - above[mixed].mean(axis=1)).max() < 0.1


def test_faint_specks_go_but_a_bird_and_an_equally_faint_wire_stay():
    rgb, _ = blue_sky()
    probability = cv2.resize(by_colour(rgb).sky, (320, 180))
    for part in (np.s_[40, 100:106], np.s_[100, :]):
        rgb[part] *= 0.75
    rgb[40:42, 400:406] = 0.05
    alpha = sky_matte(canvas(rgb), cv2.resize(rgb, (320, 180), None, 0, 0, 3), probability).alphas[0]
    assert alpha[30:50, 90:120].min() > 0.99
    assert alpha[100].max() < 0.9 and alpha[40:42, 400:406].max() < 0.3


@pytest.mark.parametrize(("exposure", "stays"), [(0.3, True), (1.0, False)])
def test_a_soft_light_glows_in_a_dark_sky_but_is_a_cloud_by_day(exposure, stays):
    plain, _ = blue_sky()
    spot = cv2.GaussianBlur(cv2.circle(np.zeros((360, 640), np.float32), (300, 80), 7, 1, -1), (0, 0), 3)
    with_spot, without = (
        drawn(
            Sky("night", lambda _: by_colour(plain), variation=1),
            exposure * plain + share * (1 - exposure * plain),
        )[0]
        for share in (spot[..., None], 0)
    )
    assert (with_spot[80, 300, 0] > without[80, 300, 0] + 0.4) == stays


@pytest.mark.parametrize(("doubt", "is_open"), [(0.025, True), (0.0, False)])
def test_the_sky_shows_through_twigs_unless_the_segmenter_rules_it_out(doubt, is_open):
    rgb, _ = blue_sky()
    probability = cv2.resize(by_colour(rgb).sky, (320, 180))
    probability[50:, 100:140] = doubt
    rgb[88:200:6, 200:280] = rgb[88:200, 200:280:6] = 0.1
    alpha = sky_matte(canvas(rgb), cv2.resize(rgb, (320, 180), None, 0, 0, 3), probability).alphas[0]
    assert (alpha[133, 227] > 0.5) == is_open and alpha[130, 227] < 0.1

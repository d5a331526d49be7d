"""What stays in front of the new sky."""

import cv2
import numpy as np
import pytest
from landscapes import as_bytes, blue_sky, by_colour, canvas, draw_layer, landscape

from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.effects.sky.matte import sky_matte
from scenivid.perception.overlays import overlay_network
from scenivid.perception.sky import SkyDetection
from scenivid.stages.overlays.tracking import track_overlays


def overlays_of(rgb):
    probability = overlay_network()(np.moveaxis(rgb, 2, 0)).overlays
    return track_overlays(None, as_bytes(rgb[..., 1]), probability, None).overlays.opacity


def matte_of(rgb, probability, stylized=None, overlays=None):
    scene = Scene(canvas(rgb), canvas(rgb if stylized is None else stylized), overlays=overlays)
    return sky_matte(scene, cv2.resize(probability, scene.small.shape[1::-1])).alphas[0]


@pytest.mark.parametrize("seed", range(4))
def test_outlines_and_a_band_between_them_stay_although_the_segmenter_is_sure_of_sky(seed):
    rgb, rng = landscape(360, 640), np.random.default_rng(seed)
    centre, radius = (int(rng.integers(100, 540)), 90), int(rng.integers(30, 70))
    outer, band = (cv2.circle(np.zeros((360, 640)), centre, radius, 1, width) > 0 for width in (10, 6))
    stylized = rgb.copy()
    stylized[outer], stylized[band] = 0.15, (0.85, 0.8, 0.7)
    alpha = matte_of(rgb, by_colour(rgb).sky, stylized)[:180]
    assert alpha[(outer & ~band)[:180]].max() < 0.1 and alpha[band[:180]].mean() < 0.2
    assert alpha[~outer[:180]].mean() > 0.98


def test_a_pole_keeps_its_outline_among_clouds_of_high_contrast():
    rgb = landscape(360, 640)
    probability = by_colour(rgb).sky
    rgb[:170] *= 0.7 + 0.3 * np.sin(np.arange(170) / 8)[:, None, None]
    cv2.line(rgb, (300, 230), (320, 40), (1, 1, 1), 2)
    outline = cv2.line(np.zeros((360, 640)), (306, 230), (326, 40), 1, 1) > 0
    stylized = np.where(outline[..., None], np.float32(0.05), rgb)
    assert matte_of(rgb, probability, stylized)[60:150][outline[60:150]].mean() < 0.1


def test_an_outlined_balloon_keeps_its_colour_although_the_segmenter_is_sure_of_sky():
    rgb = landscape(360, 640)
    stylized = cv2.circle(cv2.circle(rgb.copy(), (300, 90), 40, (0.9, 0.7, 0.7), -1), (300, 90), 40, 0, 2)
    assert matte_of(rgb, by_colour(rgb).sky, stylized)[66:114, 276:324].max() < 0.1


@pytest.mark.parametrize("texture", [0, 0.3])
def test_a_style_that_is_all_flat_or_all_texture_gets_its_sky(texture):
    rgb, noise = landscape(180, 320), np.random.default_rng(0).random((180, 320, 1))
    alpha = matte_of(rgb, by_colour(rgb).sky, np.full(3, 0.5) + texture * noise)
    assert alpha[:80].mean() > 0.98 and not alpha[115:].any()


def test_an_outline_on_the_skys_side_of_the_border_stays_whole_and_has_no_fringe():
    rgb = landscape(360, 640)
    rgb[60:250, 200:400] = 0.5, 0.4, 0.3
    line = cv2.GaussianBlur(cv2.rectangle(np.zeros((360, 640)), (198, 58), (401, 250), 1, 2), (0, 0), 0.7)
    scene = Scene(canvas(rgb), canvas(rgb * (1 - 0.9 * line[..., None])))
    Sky("night", by_colour)(scene)
    across = np.median(scene.result.luma[70:170, 185:200], axis=0)
    assert across.max() < across[0] + 0.02 and across[-2] < 0.5 * across[0]


@pytest.mark.parametrize("mistake", [np.s_[15:25, 40:60], np.s_[28:38, 45:55]])
def test_a_pale_tower_stays_whole_if_the_segmenter_takes_a_part_of_it_for_sky(mistake):
    rgb = landscape(360, 640)
    probability = by_colour(rgb).sky
    rgb[60:230, 160:240], probability[15:, 40:60] = (0.78, 0.82, 0.9), 0.05
    probability[mistake] = 0.9
    alpha = matte_of(rgb, probability)
    assert alpha[64:180, 164:236].max() < 0.1 and alpha[:150, 250:].min() > 0.95


def test_poles_and_white_titles_stay_in_front_of_the_sky():
    rgb = landscape(360, 640) * 0.9
    rgb[:250, 500:510] = 0.72
    letters = cv2.putText(
        np.zeros((360, 640), np.uint8), "HELLO", (60, 80), cv2.FONT_HERSHEY_SIMPLEX, 1.2, 255, 3
    )
    rgb[cv2.dilate(letters, None) > 0], rgb[letters > 128] = 0.4, 1
    night, _ = draw_layer(Sky("night", lambda _: by_colour(landscape(360, 640))), rgb, overlays_of(rgb))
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
    alpha = matte_of(rgb, probability, overlays=overlays_of(rgb))[:150]
    assert alpha[title[:150] == 255].mean() < 0.03
    assert alpha[:, 300:460].min() > 0.9 and alpha[title[:150] == 0].mean() > 0.99


def test_an_overlay_is_cut_from_its_wider_matte_without_a_halo():
    rgb, _ = blue_sky()
    probability = by_colour(rgb).sky
    title = cv2.putText(np.zeros((360, 640), np.uint8), "Summer", (40, 70), 0, 1.5, 255, 5)
    rgb += cv2.GaussianBlur(title, (0, 0), 1.2)[..., None] / np.float32(255) * 0.08  # as soft as a cloud
    strokes, near = (grow(title, np.ones((5, 5)))[:150] > 0 for grow in (cv2.erode, cv2.dilate))
    overlays = cv2.resize(cv2.dilate(title, np.ones((15, 15))), (320, 180))
    alpha = matte_of(rgb, probability, overlays=overlays)[:150]
    assert alpha[strokes].mean() < 0.03 and alpha[~near].min() > 0.95
    assert matte_of(rgb, probability)[:150][strokes].mean() > 0.9


def test_a_white_bird_stays_although_it_is_no_overlay():
    rgb, _ = blue_sky()
    probability = by_colour(rgb).sky
    wings = np.array([(286, 60), (294, 65), (300, 74), (306, 65), (314, 60)])
    bird = cv2.polylines(np.zeros((360, 640), np.uint8), [wings], False, 1, 3) > 0
    rgb[bird] = 1
    assert matte_of(rgb, probability)[:150][bird[:150]].mean() < 0.03


def test_a_narrow_gap_between_two_towers_is_sky():
    rgb = landscape(360, 640)
    rgb[90:220, 280:314] = rgb[90:220, 326:360] = 0.25
    alpha = matte_of(rgb, by_colour(rgb).sky)
    assert alpha[100:180, 318:322].mean() > 0.9 and alpha[100:180, 285:310].max() < 0.1


def test_the_matte_keeps_a_wire_that_the_segmenter_misses_and_leaves_no_fringe():
    rgb = landscape(540, 960)
    rgb[100] = 0.2
    scene = Scene(canvas(rgb), canvas(rgb))
    probability = cv2.resize(by_colour(scene.small)[0], scene.small.shape[1::-1])
    assert probability[50].min() > 0.95
    alpha = matte_of(rgb, probability)
    assert alpha[100].max() < 0.2
    assert alpha[104:250].min() > 0.99
    night, _ = draw_layer(Sky("night", by_colour), rgb)
    true = np.clip((rgb[..., 2] - 0.25) / 0.69, 0, 1)
    mixed = (true > 0.1) & (true < 0.9) & (np.arange(540) > 200)[:, None]
    above = np.roll(night, 3, axis=0)
    assert (night[mixed].mean(axis=1) - above[mixed].mean(axis=1)).max() < 0.1


def test_a_wire_stays_among_clouds_of_high_contrast():
    rgb = landscape(360, 640)
    probability = by_colour(rgb).sky
    rgb[:170] *= 0.7 + 0.3 * np.sin(np.arange(170) / 8)[:, None, None]
    wire = cv2.line(np.zeros((360, 640)), (0, 40), (640, 110), 1, 1) > 0
    rgb[wire] = 0.05
    assert matte_of(rgb, probability)[:150][wire[:150]].mean() < 0.2


def test_auto_leaves_no_halo_of_old_sky_between_twigs():
    rgb = landscape(360, 640)
    found = by_colour(rgb)
    found.sky[10:45, 50:70] = 0.5
    rgb[40:180, 200:280] -= 0.04
    rgb[40:180, 200:280:16] = 0.1
    with_twigs = draw_layer(Sky("auto", lambda _: found, variation=1), rgb)[0]
    without = draw_layer(Sky("auto", by_colour, variation=1), landscape(360, 640))[0]
    gaps = np.s_[50:100, 208:270:16]
    assert np.abs(with_twigs - without)[gaps].mean() < 0.5 * np.abs(rgb - without)[gaps].mean()
    assert with_twigs[50:100, 232].mean() < 0.3


def test_a_bird_and_a_faint_wire_stay():
    rgb, _ = blue_sky()
    probability = cv2.resize(by_colour(rgb).sky, (320, 180))
    rgb[100] *= 0.75
    rgb[40:42, 400:406] = 0.05
    alpha = matte_of(rgb, probability)
    assert alpha[100].max() < 0.9 and alpha[40:42, 400:406].max() < 0.3


@pytest.mark.parametrize(("exposure", "stays"), [(0.3, True), (1.0, False)])
def test_a_soft_light_glows_in_a_dark_sky_but_is_a_cloud_by_day(exposure, stays):
    plain, _ = blue_sky()
    spot = cv2.GaussianBlur(cv2.circle(np.zeros((360, 640), np.float32), (300, 80), 7, 1, -1), (0, 0), 3)
    with_spot, without = (
        draw_layer(
            Sky("night", lambda _: by_colour(plain), variation=1),
            exposure * plain + share * (1 - exposure * plain),
        )[0]
        for share in (spot[..., None], 0)
    )
    assert (with_spot[80, 300, 0] > without[80, 300, 0] + 0.4) == stays


@pytest.mark.parametrize("white", [0.85, 0.95, 1.0])
@pytest.mark.parametrize(("radius", "blur"), [(5, 3), (7, 3), (12, 4), (20, 6), (30, 12)])
def test_a_round_cloud_is_neither_the_sun_nor_the_moon(radius, blur, white):
    rgb, is_sky = blue_sky()
    cloud = cv2.circle(np.zeros((360, 640), np.float32), (300, 80), radius, 1, -1)
    rgb += cv2.GaussianBlur(cloud, (0, 0), blur)[..., None] * (white - rgb)
    sky = Sky("day", lambda _: SkyDetection(np.float32(is_sky), True))
    draw_layer(sky, rgb)
    assert sky.state().disc is None


@pytest.mark.parametrize(("chance", "is_open"), [(0.85, True), (0.0, False)])
def test_the_sky_shows_through_twigs_unless_the_segmenter_rules_it_out(chance, is_open):
    rgb, _ = blue_sky()
    probability = cv2.resize(by_colour(rgb).sky, (320, 180))
    probability[50:, 100:140] = chance
    rgb[88:200:6, 200:280] = rgb[88:200, 200:280:6] = 0.1
    alpha = matte_of(rgb, probability)
    assert (alpha[133, 227] > 0.5) == is_open and alpha[130, 227] < 0.1

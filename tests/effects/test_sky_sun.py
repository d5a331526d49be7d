"""There is one sun, which follows the filmed one and stands out from the painted sky."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import blue_sky, canvas, draw_layer

from scenivid.effects.scene import Scene
from scenivid.effects.sky.discs import find_disc
from scenivid.effects.sky.layer import Sky
from scenivid.engine.resume.states import load_states, save_states
from scenivid.imaging.colour import luma_of
from scenivid.perception.sky import SkyDetection

RATE = 12
HILLS, IS_SKY = blue_sky(180, 320)
OPEN_SKY = cv2.erode(np.uint8(IS_SKY), None, iterations=3) > 0
ROWS, COLUMNS = np.mgrid[:180, :320]
COLOURS = {
    "clipped": ((255, 235, 170), (255, 135, 60), (150, 125, 115)),
    "pale": ((255, 235, 190), (255, 200, 120), (235, 185, 140)),
    "nearly white": ((255, 250, 235), (255, 220, 160), (250, 205, 160)),
    "hazy": ((238, 222, 195), (230, 150, 80), (190, 140, 120)),
    "dim": ((225, 205, 180), (215, 160, 110), (170, 150, 140)),
}
"""Of the sun, its glow and the sky."""
NOWHERE = -999, 0


def distances(place):
    return np.hypot(COLUMNS - place[0], ROWS - place[1])


def sunset(place, radius=6, colours="clipped"):
    sun, glow, sky = np.float32(COLOURS[colours]) / 255
    beyond = distances(place)[..., None] - radius
    sky = sky + (glow - sky) * np.exp(-beyond.clip(0) / 24)
    return np.float32(np.where(IS_SKY[..., None], sky + (sun - sky) * (0.5 - beyond).clip(0, 1), HILLS))


def new_sky(hour="auto", is_sky=IS_SKY):
    return Sky(hour, lambda _: SkyDetection(np.float32(is_sky), True), drift=0.0, is_eager=True)


def draw(sky, frames, first=0):
    results = []
    for number, rgb in enumerate(frames, first):
        scene = Scene(canvas(rgb), canvas(rgb), number == 0, Fraction(number, RATE), number)
        sky(scene)
        results.append(scene.result.read())
    return results


def find_suns(rgb):
    """The centres of the white areas, which no painted cloud of a dusk is."""
    return cv2.connectedComponentsWithStats(np.uint8(rgb.min(2) > 0.85))[3][1:]


@pytest.mark.parametrize("step", [(0, 0), (0.5, 0.2), (3, 1), (-9, 2), (24, -1)])
def test_one_sun_follows_the_filmed_one_at_any_speed(step):
    places = [np.array([160, 40]) + np.multiply(step, index - 5) for index in range(10)]
    for place, rgb in zip(places, draw(new_sky("dusk"), map(sunset, places)), strict=True):
        (sun,) = find_suns(rgb)
        assert np.hypot(*(sun - place)) < 3.5  # about half its radius


def test_a_fast_sun_keeps_its_course_and_sets_behind_the_hills():
    places = [(100 + 2 * index, 60 + 4 * index) for index in range(18)]
    results = draw(new_sky("dusk"), map(sunset, places))
    for place, rgb in zip(places, results, strict=True):
        assert all(np.hypot(*(sun - place)) < 9 for sun in find_suns(rgb))
    assert not len(find_suns(results[-1]))


def test_a_moving_sun_is_drawn_alike_after_a_resume(tmp_path):
    frames = [sunset((60 + 5 * index, 40)) for index in range(8)]
    frames[5][:, 70:100] = 0.1
    sky, resumed = new_sky(), new_sky()
    draw(sky, frames[:5])
    save_states(sky.state(), tmp_path / "states")
    resumed.restore(load_states(tmp_path / "states"))
    assert np.array_equal(draw(sky, frames[5:], 5), draw(resumed, frames[5:], 5))


@pytest.mark.parametrize("radius", [3, 6, 14])
def test_the_glow_is_not_traced_as_a_cloud_that_would_stay_behind(radius):
    sky = new_sky()
    draw(sky, [sunset((60, 30), radius)])
    assert sky.state().layout.traced == ()


@pytest.mark.parametrize("hour", ["auto", "day", "dusk"])
@pytest.mark.parametrize("radius", [2.5, 6, 14])
@pytest.mark.parametrize("colours", COLOURS)
def test_a_low_sun_is_20_levels_brighter_than_the_sky_around_it(colours, radius, hour):
    place = 200, 82 - radius
    luma = 255 * luma_of(draw_layer(new_sky(hour), sunset(place, radius, colours))[0])
    radii = distances(place) / radius
    assert luma[radii < 0.6].min() >= luma[(radii > 1.6) & (radii < 5) & OPEN_SKY].max() + 20


@pytest.mark.parametrize(("index", "gone_from"), [(0, 4), (6, 7)])
def test_a_sun_that_one_frame_shows_is_not_kept(index, gone_from):
    frames = [sunset((160, 40) if number == index else NOWHERE) for number in range(10)]
    frames[index] = np.where(distances((160, 40))[..., None] < 8, frames[index], frames[-1])
    for rgb in draw(new_sky("dusk"), frames)[gone_from:]:
        assert luma_of(rgb)[40, 160] < luma_of(rgb)[40, 170:190].max() + 0.03


def test_a_pale_wall_that_hides_the_sun_is_not_painted_over():
    is_wall = (abs(COLUMNS - 160) < 20) & (ROWS > 20)
    sky = new_sky(is_sky=IS_SKY & ~is_wall)
    frames = [sunset((100 + 6 * index, 45)) for index in range(11)]
    for rgb in frames:
        rgb[is_wall] = 0.6, 0.7, 0.8
    assert abs(draw(sky, frames)[-1] - frames[-1])[35:55, 150:170].max() < 0.03


@pytest.mark.parametrize(("radius", "blur"), [(2, 2), (4, 3), (6, 2), (8, 5)])
def test_at_sunset_a_soft_round_spot_is_the_sun_only_if_it_has_a_glow(radius, blur):
    cloud = np.where(distances((160, 45))[..., None] < radius, np.float32([0.93, 0.85, 0.7]), sunset(NOWHERE))
    for rgb, is_sun in (cloud, False), (sunset((160, 45), radius, "hazy"), True):
        disc = find_disc(cv2.GaussianBlur(rgb, (0, 0), blur), np.float32(IS_SKY))
        assert (disc is not None) == is_sun


def test_a_sun_that_enters_the_frame_appears_within_a_second():
    places = [(6 * index - 12, 40) for index in range(RATE)]
    (sun,) = find_suns(draw(new_sky("dusk"), map(sunset, places))[-1])
    assert np.hypot(*(sun - places[-1])) < 3.5

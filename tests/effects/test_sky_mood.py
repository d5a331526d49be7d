"""`--sky auto` keeps the hour and the weather."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import by_colour, canvas, draw_layer, landscape

from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.engine.resume.states import load_states, save_states

HILLS = landscape(180, 320)
FOUND = by_colour(HILLS)
IS_SKY = HILLS[..., 2:] > 0.5
FOG = cv2.GaussianBlur(HILLS, (0, 0), 25)


def auto(found=FOUND, **options):
    return Sky("auto", lambda _: found, **options)


def is_kept(layer, rgb):
    return np.array_equal(draw_layer(layer, rgb)[0], canvas(rgb).read())


def test_the_ground_keeps_its_own_light():
    change = np.abs(draw_layer(auto(), HILLS)[0] - canvas(HILLS).read())
    assert change[115:].max() < 0.002 and change[:80].mean() > 0.03


@pytest.mark.parametrize("colour", [(0.36, 0.37, 0.4), (0.25, 0.35, 0.65), (0.5, 0.35, 0.4)])
def test_a_dim_sky_is_painted_in_its_own_lightness_and_colour(colour):
    sky = draw_layer(auto(), np.where(IS_SKY, np.float32(colour), HILLS))[0][:80]
    assert sky.mean((0, 1)) == pytest.approx(colour, abs=0.06)
    assert np.ptp(sky[..., 1]) > 0.04


def test_fog_is_kept_unless_detection_is_eager():
    assert is_kept(auto(), FOG) and not is_kept(auto(is_eager=True), FOG)


def test_a_storm_is_kept():
    clouds = 0.4 + 0.15 * np.sin(np.arange(320, dtype=np.float32) / 20)[:, None]
    assert is_kept(auto(), np.where(IS_SKY, clouds, HILLS))


@pytest.mark.parametrize("rest", [0.0, 0.6])
def test_a_sky_that_is_found_in_part_is_kept(rest):
    sky = FOUND.sky.copy()
    sky[12:] *= rest
    assert is_kept(auto(FOUND._replace(sky=sky)), HILLS)


@pytest.mark.parametrize(("first", "later"), [(HILLS, FOG), (FOG, HILLS)], ids=["fog comes", "fog lifts"])
def test_the_decision_changes_once_and_slowly_also_after_a_resume(tmp_path, first, later):
    layer, resumed = auto(), auto()
    start, _ = layer.follow(Scene(canvas(first), canvas(first)))
    save_states(start, tmp_path / "states")
    resumed.restore(load_states(tmp_path / "states"))
    scenes = (Scene(canvas(later), canvas(later), cut=False, time_s=Fraction(n, 4)) for n in range(1, 48))
    changes = [abs(resumed.follow(scene)[0].painted - start.painted) for scene in scenes]
    assert changes[3] == 0 and changes[-1] == 1
    assert 0 <= np.diff(changes).min() <= np.diff(changes).max() < 0.2

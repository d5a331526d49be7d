"""The new sky's reflection in water."""

import itertools
from dataclasses import replace

import numpy as np
import pytest
from landscapes import blue_sky, by_colour, canvas, draw_layer, stylize_frames
from PIL import Image

from scenivid.effects import layers
from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.effects.sky.matte import sky_matte
from scenivid.effects.sky.presence import observe
from scenivid.effects.sky.water import find_mirror, whole_water
from scenivid.imaging.row_band import RowBand
from scenivid.perception.sky import SkyDetection


def lake(certainty):
    """A landscape above its reflection, and a segmenter that finds the water with this probability."""
    upper, _ = blue_sky(120, 320)
    water = np.vstack([np.zeros((30, 80)), np.full((30, 80), certainty)]).astype(np.float32)

    def segment(image):
        sky = np.vstack([by_colour(image[: len(image) // 2]).sky, np.zeros((30, 80), np.float32)])
        return SkyDetection(sky, True, water)

    return np.vstack([upper, upper[::-1] * np.float32(0.6)]), segment


@pytest.mark.parametrize(("certainty", "mirrors"), [(0.97, True), (0.7, False)])
def test_water_mirrors_the_new_sky_unless_it_is_in_doubt(certainty, mirrors):
    rgb, segment = lake(certainty)
    red = draw_layer(Sky("dusk", segment, variation=3), rgb)[0][..., 0]
    sky, water = (part - part.mean(1, keepdims=True) for part in (red[10:45], red[::-1][10:45]))
    assert ((sky * water).sum() > 0.3 * (sky * sky).sum()) == mirrors


def test_a_reflection_fades_in_when_water_is_found_during_a_shot(monkeypatch):
    (rgb, wet), (_, dry), calls = lake(0.97), lake(0), itertools.count()
    monkeypatch.setattr(layers, "sky_segmenter", lambda: lambda image: (wet if next(calls) else dry)(image))
    red = stylize_frames([rgb] * 30, sky="dusk", sky_drift=0)[:, 200:, :, 0].mean(axis=(1, 2))
    assert np.abs(np.diff(red)).max() < 0.25 * abs(red[-1] - red[0])


def test_water_that_is_found_only_in_part_mirrors_nowhere():
    rgb, water = np.full((120, 160, 3), 0.9, np.float32), np.zeros((120, 160), np.float32)
    rgb[60:], water[60:] = (0.2, 0.5, 0.6), 0.98
    water[80:90, 40:60] = 0.2
    assert whole_water(water, rgb)[62:].min() > 0.95
    water[:, 80:] *= 0.3
    assert whole_water(water, rgb) is None


def test_a_line_on_the_water_shows_through_the_reflection():
    rgb, segment = lake(0.97)
    scene = Scene(canvas(rgb), canvas(rgb))
    scene.result.luma[200:230, 100] = 0.05
    Sky("day", segment)(scene)
    assert (scene.result.luma[200:230, 100] < scene.result.luma[200:230, 102] - 0.12).all()


def test_surf_that_passes_for_sky_is_not_painted_as_sky():
    rgb, segment = lake(0.97)
    sky, _, water = segment(rgb)
    sky[45:55, 20:50], water[45:55, 20:50] = 1, 0
    presence = observe(None, Scene(canvas(rgb), canvas(rgb)), lambda _: SkyDetection(sky, True, water), 0)
    assert presence.shown[130:].max() < 0.1 and presence.shown[:30].min() > 0.9


def test_the_reflection_fades_where_the_water_turns_black():
    rgb, segment = lake(0.97)
    rgb[210:] *= 0.06
    result, _ = draw_layer(Sky("day", segment), rgb)
    assert result[-4:].mean() < 0.1 < result[190:200].mean() / 2


def test_the_reflection_stays_still_when_the_matte_ends_in_another_row(monkeypatch):
    def shortened(scene, probability):
        matte = sky_matte(scene, probability)
        fine, coarse = matte.alphas
        return replace(matte, alphas=(fine[: -8 * scene.result.step], coarse[:-8]))

    rgb, segment = lake(0.97)
    rgb[120:] = rgb[-1]  # bright water up to the shore
    monkeypatch.setattr("scenivid.effects.sky.layer.relight", lambda *_: None)
    whole, _ = draw_layer(Sky("day", segment), rgb)
    monkeypatch.setattr("scenivid.effects.sky.layer.sky_matte", shortened)
    short, _ = draw_layer(Sky("day", segment), rgb)
    assert np.abs(whole - short)[125:].max() < 1 / 255 < np.abs(whole - rgb)[125:].mean()


def test_the_last_row_of_an_image_leaves_no_streaks_in_the_water(tmp_path):
    stripes = np.full((128, 256, 3), 100, np.uint8)
    stripes[:, np.arange(256) % 32 < 16] = 255
    Image.fromarray(stripes).save(tmp_path / "sky.png")
    rgb, segment = lake(0.97)
    rgb[120:] = rgb[-1]
    rgb[40:120] = rgb[119].mean(0)  # a high bank
    contrast = draw_layer(Sky(tmp_path / "sky.png", segment), rgb)[0].mean(2).std(1)
    assert contrast[135] < 0.1 * contrast[225]


def test_the_sky_is_painted_only_as_far_down_as_it_is_mirrored(monkeypatch):
    bands = []

    def with_all_rows(*arguments):
        mirror = find_mirror(*arguments)
        bands.append(mirror.sky_band)
        return replace(mirror, sky_band=RowBand(0, 1, 1))

    rgb, segment = lake(0.97)
    short, _ = draw_layer(Sky("day", segment), rgb)
    monkeypatch.setattr("scenivid.effects.sky.layer.find_mirror", with_all_rows)
    whole, _ = draw_layer(Sky("day", segment), rgb)
    assert np.abs(whole - short).max() < 0.5 / 255 and bands[0].stop < 0.7 * bands[0].count

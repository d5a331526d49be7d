"""Properties that every colour grade must have."""

from __future__ import annotations

from functools import partial

import numpy as np
import pytest

from scenivid.errors import ConfigError
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.styles.card import read_card
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.colour_lut import bake_lut
from scenivid.styles.legacy.abstraction.look import ColourLook, coloured
from scenivid.styles.legacy.grade import Grade
from scenivid.styles.paths import built_in_dir, earlier_versions_dir

pytestmark = pytest.mark.torch
LOOKS = {
    name: ColourLook(**read_card(earlier_versions_dir() / f"{name}-4.safetensors").params["look"])
    for name in ("aozora", "cel", "gouache")
}


@pytest.fixture(params=["today", "fourth"], scope="module")
def looks(request):
    if request.param == "fourth":
        return {name: partial(coloured, look=grade) for name, grade in LOOKS.items()}
    return {name: load_checkpoint(built_in_dir() / f"{name}.safetensors")[0].params.look for name in LOOKS}


@pytest.fixture(params=sorted(LOOKS))
def grade(request, looks):
    return looks[request.param]


def greys(*lights):
    return np.broadcast_to(np.float32(lights), (3, 1, len(lights)))


def test_a_neutral_grade_leaves_an_image_unchanged():
    random = np.random.default_rng(0).random((3, 20, 30), np.float32)
    assert np.abs(coloured(random, ColourLook()) - random).max() < 0.01
    assert np.abs(Grade(curve=(0, 0.8, 1)).attenuate(0)(random) - random).max() < 0.01


def test_black_stays_black_and_rises_smoothly(grade):
    lights = np.arange(64, dtype=np.float32) / 255
    styled = grade(greys(*lights))
    assert styled[..., 0].max() < 1e-6
    assert np.abs(np.diff(styled)).max() < 5 / 255
    assert np.abs(styled - styled.mean(0))[..., :10].max() < 2 / 255  # credits on black stay grey


def test_shadows_are_lifted_and_white_stays_white(grade):
    dark, white = grade(greys(0.15, 1.0))[:, 0].T
    assert dark.mean() > 0.17
    assert white.min() > 0.85


def test_lightness_is_monotonic(grade):
    light = rgb_to_oklab(grade(greys(*np.linspace(0, 1, 200))))[0, 0]
    assert np.diff(light).min() > -0.002


def test_strong_colours_keep_their_hue(grade):
    colours = {
        "red": (0.8, 0.1, 0.1),
        "yellow": (0.95, 0.8, 0.1),
        "blue": (0.1, 0.2, 0.8),
        "pink": (0.9, 0.2, 0.6),
    }
    before = np.float32(list(colours.values())).T[:, None]
    hues = []
    for rgb in (before, grade(before)):
        _, a, b = rgb_to_oklab(rgb)
        hues.append(np.degrees(np.arctan2(b, a)))
    turned = np.abs((hues[1] - hues[0] + 180) % 360 - 180)[0]
    assert dict(zip(colours, turned.round(), strict=True)) == pytest.approx(dict.fromkeys(colours, 0), abs=12)


def test_the_lut_matches_the_grade(grade):
    table = bake_lut(grade)
    assert table.shape == (33, 33, 33, 3) and table.min() >= 0 and table.max() <= 1
    assert np.allclose(table[8, 16, 24], grade(np.float32([[[24]], [[16]], [[8]]]) / 32)[:, 0, 0])


def test_grades_differ_from_each_other(looks):
    """Greens and skies differ visibly between styles. Greys and skin are meant to stay as they are."""
    colours = np.float32([(0.15, 0.25, 0.1), (0.25, 0.4, 0.2), (0.55, 0.7, 0.9), (0.4, 0.5, 0.6)]).T[:, None]
    styled = {name: rgb_to_oklab(grade(colours)) for name, grade in looks.items()}
    for one, two in (("aozora", "cel"), ("aozora", "gouache"), ("cel", "gouache")):
        assert np.sqrt(np.square(styled[one] - styled[two]).sum(0)).mean() > 0.025


def test_invalid_values_are_refused():
    with pytest.raises(ConfigError, match="look"):
        ColourLook(limit=0)
    for wrong in ({"gain": (1, 2)}, {"curve": (0, float("nan"))}, {"limit": (0,) * 8}, {"strength": 2}):
        with pytest.raises(ConfigError, match="grade"):
            Grade(**wrong)

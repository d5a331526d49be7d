"""The built-in styles keep skin tones, darkness, neutral greys and highlights, and still have a palette."""

import itertools
import math

import cv2
import numpy as np
import pytest

from scenivid import StylizeSettings, frames
from scenivid.engine.resume.fingerprint import Fingerprint, weights_digest
from scenivid.engine.resume.migration import migrate_fingerprint, model_version_of
from scenivid.errors import ConfigError
from scenivid.styles.colour_lut import apply_to_planes, bake_lut, pack_lut
from scenivid.styles.legacy.grade import Grade
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.pyramid.params import PyramidParams
from scenivid.styles.zoo import card_of, find

STYLES = "aozora", "cel", "gouache", "ink"
SKIN = (242, 207, 181), (198, 140, 105), (141, 92, 64), (99, 66, 54), (73, 46, 36), (60, 50, 43)


@pytest.fixture(params=STYLES, scope="module")
def graded(request):
    """A function that looks colours, [N, 3] in 0..255, up in the style's LUT."""
    table = pack_lut(bake_lut(PyramidParams(**card_of(request.param).params).look))

    def lookup(colours):
        planes = np.zeros((4, 1, len(colours)), np.float32)
        planes[:3, 0] = np.transpose(colours) / 255
        apply_to_planes(table, planes)
        return 255 * planes[:3, 0].T

    return lookup


def lch(colours):
    """CIELAB lightness, chroma and hue in degrees."""
    light, a, b = cv2.cvtColor(np.float32(colours)[None] / 255, cv2.COLOR_RGB2Lab)[0].T
    return light, np.hypot(a, b), np.degrees(np.arctan2(b, a))


def test_every_skin_tone_keeps_its_lightness_and_hue(graded):
    light, chroma, hue = np.float32(
        list(itertools.product(range(15, 86, 5), (9, 16, 26), range(20, 76, 5)))
    ).T
    lab = np.stack([light, chroma * np.cos(np.radians(hue)), chroma * np.sin(np.radians(hue))], 1)
    skin = 255 * cv2.cvtColor(lab[None], cv2.COLOR_Lab2RGB)[0]
    before, after = lch(skin), lch(graded(skin))
    # Faces may change by 8 in all; the network's local contrast needs the rest.
    assert np.abs(after[0] - before[0]).max() < 4.5
    assert np.abs(after[2] - before[2]).max() < 7  # mostly from rounding blue in dark, dull colours
    assert 0.85 < (after[1] / before[1]).min() < (after[1] / before[1]).max() < 1.7


@pytest.mark.parametrize("style", STYLES)
def test_skin_and_dark_eyes_survive_the_whole_pipeline(style):
    image = np.repeat(np.uint8(SKIN)[None], 96, 0).repeat(96, 1)
    for x in range(48, image.shape[1], 96):
        cv2.circle(image, (x, 20), 7, (28, 20, 16), -1)
    ((pixels, _),) = frames([image], StylizeSettings(style=style))
    before, after = lch(SKIN), lch(pixels[68, 48::96])
    assert np.abs(after[0] - before[0]).max() < 8 and np.abs(after[2] - before[2]).max() < 8
    eyes = pixels[20, 48::96].astype(int)
    assert lch(eyes)[0].max() < 16 and (eyes[:, 0] >= eyes[:, 2]).all()


def test_greys_stay_neutral_and_fades_start_smoothly(graded):
    levels = np.arange(256)
    greys = graded(levels[:, None].repeat(3, 1))
    assert np.ptp(greys, axis=1).max() < 1.5  # the LUT takes the nearest of 129 values of blue
    assert np.abs(greys.mean(1) - levels)[:6].max() < 2
    assert 0 < np.diff(greys.mean(1)).min() < np.diff(greys.mean(1)).max() < 2


def test_dusk_stays_dark(graded):
    dusk = np.array([(30, 45, 85), (45, 50, 70), (70, 60, 90), (25, 38, 28), (110, 70, 55), (40, 40, 42)])
    assert graded(dusk).mean() < 1.3 * dusk.mean()


def test_saturated_yellow_stays_yellow(graded):
    ((red, green, blue),) = graded([(255, 218, 3)])
    assert red > 248 and abs(green - 218) < 10 and blue < 35


def test_bright_scenes_keep_their_contrast(graded):
    for tint in ((1, 1, 1), (1, 0.95, 0.85), (0.88, 0.94, 1)):
        bright = np.outer((200, 225, 250), tint)
        before, after = lch(bright)[0], lch(graded(bright))[0]
        assert (after - before).max() < 4 and (np.diff(after) / np.diff(before)).min() > 0.7


def test_skies_brighten_and_foliage_is_cool_in_the_shade(graded):
    colours = [(105, 130, 165), (40, 58, 30)]
    before, after = lch(colours), lch(graded(colours))
    assert after[0][0] > before[0][0] + 6 and after[1][0] > 1.15 * before[1][0]
    assert after[2][1] > before[2][1] + 15


@pytest.mark.parametrize(
    ("style", "digest"),
    [
        ("aozora", "a5b97b92555991d8ad38"),
        ("cel", "649fc079befbddb09233"),
        ("gouache", "348e8605bbca4e17d3f7"),
    ],
)
def test_model_version_5_is_the_released_file(style, digest):
    """Interrupted runs find their model by this digest."""
    stored = migrate_fingerprint(vars(Fingerprint("", "", {"network": digest})))
    assert model_version_of(style, [stored]) == f"{style}-5"
    assert isinstance(PyramidParams(**card_of(f"{style}-5").params).look, Grade)


def test_a_default_palette_changes_almost_nothing_and_strength_0_nothing():
    image = np.random.default_rng(0).random((3, 20, 30), np.float32)
    assert np.abs(Palette()(image) - image).max() < 0.03
    assert np.array_equal(Palette(curve=(0, 0.8, 1)).attenuate(0)(image), image)


@pytest.mark.parametrize(
    "wrong", [{"gain": (1, 2)}, {"curve": (0, np.nan)}, {"limit": (0,) * 10}, {"strength": 2}]
)
def test_invalid_values_are_refused(wrong):
    with pytest.raises(ConfigError, match="colour grade"):
        Palette(**wrong)


@pytest.mark.parametrize(
    ("style", "digest"),
    [
        ("cel", "458c63e11390a00f566a"),
        ("aozora", "7051f25271cfade073d3"),
        ("gouache", "c73328a6d1fa20e23ab7"),
    ],
)
def test_a_built_in_model_keeps_its_digest_and_its_card_states_its_lineage(style, digest):
    card = card_of(style)
    text = find(style).with_suffix(".md").read_text(encoding="utf-8").replace("`", "")
    count = sum(math.prod(shape) for shape in PyramidParams(**card.params).shapes().values())
    stored, current = (Fingerprint("", "", {"network": one}) for one in (digest, weights_digest(style)))
    assert not migrate_fingerprint(vars(stored)).differences(current)
    assert card.recipe in text and f"{count:,} parameters" in card.notes
    figures = {name: value for name, value in card.figures.items() if value is not None}
    assert figures.pop("E_warp method").endswith(" docs/benchmarks.md")
    assert figures and all(f"| {name} | {value} |" in text for name, value in figures.items())

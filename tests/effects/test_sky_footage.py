"""The painted sky keeps the footage's hour through a fade, its sun and moon, and the motion of its clouds."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from landscapes import as_bytes, blue_sky, by_colour, draw_layer, stylize_frames

import scenivid
from scenivid.effects import layers
from scenivid.effects.sky.discs import find_disc
from scenivid.effects.sky.layer import Sky
from scenivid.effects.sky.wind import Wind
from scenivid.engine.resume.states import load_states, save_states
from scenivid.perception.sky import SkyDetection

RATE = 24
SIZE = 180, 320
CLEAR, IS_SKY = blue_sky(*SIZE)
TOP = np.s_[:80]
PAINTED = {"sky": "auto", "sky_detect": "eager"}
"""Over dark hills, `auto` alone would take white clouds for a storm, and keep them."""
PLACE = 220, 40
ROWS, COLUMNS = np.mgrid[: SIZE[0], : SIZE[1]]
RADII = np.hypot(COLUMNS - PLACE[0], ROWS - PLACE[1])


def above_hills(rgb):
    return SkyDetection(cv2.resize(np.float32(IS_SKY), rgb.shape[1::-1]), bool(rgb.max() > 0.02))


@pytest.fixture(autouse=True)
def known_sky(monkeypatch):
    monkeypatch.setattr(layers, "sky_segmenter", lambda: above_hills)


def add(rgb, cover, colour):
    return np.float32(rgb + (cover * IS_SKY)[..., None] * (np.float32(colour) - rgb))


def cloudy(shift=0):
    noise = cv2.resize(np.random.default_rng(3).random((12, 20)), SIZE[::-1], interpolation=cv2.INTER_CUBIC)
    return add(CLEAR, np.roll((4 * noise - 2.4).clip(0, 1), shift, 1), (0.95, 0.95, 0.97))


def stylize_file(path, frames, **options):
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", RATE, width=SIZE[1], height=SIZE[0], pix_fmt="bgr0")
        for rgb in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(as_bytes(rgb), "rgb24")))
        file.mux(stream.encode())
    return np.array([pixels for pixels, _ in scenivid.frames(path, style="none", **options)]) / 255


@pytest.mark.parametrize(
    ("gains", "start"),
    [
        ([*np.linspace(0, 1, 13), *[1] * 14], 0),
        ([*np.linspace(0, 1, 13), *[1] * 14], 3),
        ([1, 1, *np.linspace(1, 0, 17)], 0),
    ],
    ids=["in", "from its middle", "out"],
)
def test_a_fade_dims_one_sky(tmp_path, gains, start):
    frames = [gain * cloudy() for gain in gains]
    result = stylize_file(tmp_path / "in.mkv", frames, **PAINTED, start=Fraction(start, RATE))[:, TOP]
    lit = result[gains[start:].index(1)]
    assert abs(lit - cloudy()[TOP]).mean() > 0.03
    for frame, gain in zip(result, gains[start:], strict=True):
        shown = frame.mean() / lit.mean()
        assert gain - 0.05 < shown < 1.15 * gain + 0.03
        # The matte keeps a few of these unreal clouds, in a hundredth of the sky.
        assert np.quantile(abs(frame - shown * lit), 0.98) < 15 / 255


def test_from_a_pipe_the_filmed_sky_stays_until_the_light_has_settled():
    frames = [gain * cloudy() for gain in (*np.linspace(0, 1, 10), *[1] * 24)]
    changes = abs(stylize_frames(frames, **PAINTED) - frames)[:, TOP].mean((1, 2, 3))
    assert changes[:10].max() < 0.01 and changes[-1] > 0.03


def test_a_shot_that_stays_dark_is_a_night_from_its_first_frame(tmp_path):
    result = stylize_file(tmp_path / "in.mkv", [0.2 * CLEAR] * 8, sky="auto")
    assert result[:, TOP].max((1, 2, 3)).min() > 0.4  # stars


def test_a_dusk_still_turns_to_night(tmp_path):
    frames = [gain * CLEAR[::2, ::2] for gain in (*np.linspace(1, 0.2, 16), *[0.2] * 28)]
    result = stylize_frames(frames, sky="auto", fps=4)[:, :40]
    assert result[-1].max() > 0.4 > np.quantile(result[-1], 0.9)


def sunset():
    rgb = add(CLEAR, 1.0, (0.85, 0.55, 0.4))
    return add(rgb, np.exp(-(RADII - 5).clip(0) / 5), (1, 0.97, 0.8))


def moonlit(rgb, colour):
    return add(rgb, (7.5 - RADII).clip(0, 1), colour)


@pytest.mark.parametrize(
    "rgb",
    [sunset(), moonlit(CLEAR, (0.6, 0.72, 0.95)), moonlit(0.2 * CLEAR, (1, 1, 0.9))],
    ids=["sun", "moon by day", "moon at night"],
)
def test_a_filmed_sun_or_moon_stays_in_its_place_also_after_a_resume(rgb, tmp_path):
    sky = Sky("auto", above_hills)
    luma = draw_layer(sky, rgb)[0].mean(2)
    assert luma[RADII < 4].std() < 0.02
    assert luma[RADII < 4].mean() > np.median(luma[(RADII > 30) & (RADII < 36)]) + 20 / 255
    save_states(sky.state(), tmp_path / "states")
    centre = load_states(tmp_path / "states").disc.shown.centre.ravel() * SIZE[1]
    assert centre == pytest.approx(np.subtract(PLACE, (159.5, 89.5)), abs=1.5)


def count_moons(rgb):
    bright = np.uint8(draw_layer(Sky("night", above_hills), rgb)[0][TOP].min(2) > 0.7)
    return int((cv2.connectedComponentsWithStats(bright)[2][1:, cv2.CC_STAT_AREA] > 12).sum())


def test_a_night_has_one_moon_whether_the_filmed_one_is_full_a_crescent_or_missing():
    night = 0.2 * CLEAR
    crescent = (9 - RADII).clip(0, 1) * (np.hypot(COLUMNS - PLACE[0] - 5, ROWS - PLACE[1]) > 8)
    skies = night, moonlit(night, (1, 1, 0.9)), add(night, crescent, (1, 1, 0.9))
    assert list(map(count_moons, skies)) == [1, 1, 1]


def test_clouds_and_a_row_of_lamps_are_no_disc():
    lamps = np.max([(4 - np.hypot(COLUMNS - x, ROWS - 60)).clip(0, 1) for x in (80, 160, 240)], 0)
    for rgb in cloudy(), add(0.2 * CLEAR, lamps, (1, 1, 0.9)):
        assert find_disc(rgb, by_colour(CLEAR).sky.repeat(4, 0).repeat(4, 1)) is None


def test_a_branch_stays_in_front_of_the_sun():
    rgb = sunset()
    rgb[:, PLACE[0] + 3 : PLACE[0] + 5] = 0.05
    assert draw_layer(Sky("auto", above_hills), rgb)[0][PLACE[1], PLACE[0] + 3 : PLACE[0] + 5].max() < 0.3


@pytest.mark.parametrize(
    ("step", "options", "moved"), [(3, {}, 21), (-2, {}, -14), (0, {}, 0), (3, {"sky_drift": 1.0}, 0)]
)
def test_painted_clouds_move_with_the_filmed_ones_unless_a_drift_is_given(step, options, moved):
    """The first of the eight steps is only measured."""
    result = stylize_frames([cloudy(step * index) for index in range(9)], **PAINTED, **options)
    assert abs(result[0] - cloudy())[TOP].mean() > 0.03
    (across, _), _ = cv2.phaseCorrelate(result[0, :70, :, 0], result[-1, :70, :, 0])
    assert across == pytest.approx(moved, rel=0.15, abs=1)  # the corners of soft clouds are vague


def test_erratic_measurements_leave_the_wind_as_it_is():
    wind = Wind(-1.0)
    for drift in -0.003, -0.04, None, -0.04, -0.02, 0.001:
        wind = wind.follow(drift, 0.1)
    assert (wind.speed, wind.blown_s) == pytest.approx((-1, -0.6))

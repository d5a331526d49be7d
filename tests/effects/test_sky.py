"""What the sky and glow layers draw."""

import itertools
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from landscapes import as_bytes, blue_sky, by_colour, canvas, draw_layer, landscape, stylize_frames

import scenivid
from scenivid.effects import layers
from scenivid.effects.light import Glow
from scenivid.effects.scene import Scene
from scenivid.effects.sky.arrangements import ARRANGEMENTS
from scenivid.effects.sky.clouds import Cloud
from scenivid.effects.sky.daylight import hour_of
from scenivid.effects.sky.layer import NO_SKY, Sky
from scenivid.effects.sky.layout import KINDS, SkyLayout, clouds_in, compose
from scenivid.effects.sky.painted import PaintedSky, _drift
from scenivid.effects.sky.palettes import HOURS, PALETTES
from scenivid.effects.sky.pose import CameraPose
from scenivid.effects.sky.sprites import paint_cloud
from scenivid.effects.sky.view import SkyView
from scenivid.engine.resume.states import load_states, save_states
from scenivid.errors import InputError
from scenivid.perception.sky import SkyDetection

HILLS = landscape(180, 320)
SKINS = [(0.3, 0.19, 0.13), (0.55, 0.37, 0.26), (0.93, 0.76, 0.66)]


def test_the_hours_differ_and_the_ground_follows():
    day, dusk, night = (draw_layer(Sky(hour, by_colour), HILLS)[0] for hour in ("day", "dusk", "night"))
    red, _, blue = np.median(day[:20], axis=(0, 1))
    assert blue > red + 0.3
    red, _, blue = dusk[60:80].mean(axis=(0, 1))
    assert red > blue + 0.1
    assert night[:80].mean() < 0.5 * day[:80].mean()
    assert night[130:].mean() < 0.5 * day[130:].mean()
    assert 1 < day[140:].mean() / HILLS[140:].mean() < 1.5  # dull ground gets sunshine


@pytest.mark.parametrize(
    ("colour", "ground", "hour"),
    [
        ((0.1, 0.25, 0.6), 0.8, "day"),
        ((0.1, 0.25, 0.6), 0.2, "blue hour"),
        ((0.97, 0.97, 0.97), 0.8, "day"),
        ((0.7, 0.7, 0.72), 0.6, "overcast"),
        ((0.9, 0.55, 0.3), 0.3, "dusk"),
        ((0.95, 0.8, 0.55), 0.7, "golden hour"),
        ((0.85, 0.72, 0.85), 0.4, "dawn"),
        ((0.05, 0.2, 0.3), 0.45, "night"),
        ((0.5, 0.56, 0.66), 0.35, "overcast"),
        ((0.03, 0.05, 0.12), 0.1, "night"),
    ],
)
def test_auto_reads_the_time_of_day(colour, ground, hour):
    assert hour_of(np.array([colour], np.float32), ground) == hour


@pytest.mark.parametrize(("ground", "hour"), [(0.4, "dusk"), (0.7, "golden hour")])
def test_a_narrow_glow_under_a_blue_sky_is_a_low_sun(ground, hour):
    assert hour_of(np.float32([(0.3, 0.42, 0.6)] * 9 + [(0.95, 0.65, 0.35)]), ground) == hour


def test_a_cloud_is_painted_where_the_source_has_one_also_after_a_resume(tmp_path):
    rgb, _ = blue_sky()
    cloud = cv2.ellipse(np.zeros(rgb.shape[:2], np.float32), (160, 90), (90, 38), 0, 0, 360, 1, -1)
    rgb += cv2.GaussianBlur(cloud, (0, 0), 5)[..., None] * (0.92 - rgb)
    first, resumed = Sky("day", by_colour), Sky("day", by_colour)
    draw_layer(first, rgb)
    save_states(first.state(), tmp_path / "states")
    resumed.restore(load_states(tmp_path / "states"))
    scene = Scene(canvas(rgb), canvas(rgb), cut=False)
    resumed(scene)
    red = scene.result.read()[..., 0]
    assert np.median(red[cloud > 0]) > np.median(red[:, ::-1][cloud > 0]) + 0.25


def test_the_glow_of_the_sun_is_not_traced_as_a_cloud():
    rgb, sky = blue_sky(180, 320)
    y, x = np.mgrid[:180, :320]
    rgb += np.float32(0.5 * np.exp(-np.hypot(x - 80, y - 30) / 70))[..., None] * (1 - rgb)
    assert compose(rgb, sky.astype(np.float32), Fraction(0)).traced == ()


def test_seeds_give_other_compositions(segmenter):
    sky = (HILLS[..., 2] > 0.8).astype(np.float32)
    assert {compose(HILLS, sky, Fraction(0), "dusk", seed).kind for seed in range(1, 30)} == set(KINDS[:5])
    first, again, other = (stylize_frames([HILLS], sky="day", sky_seed=seed) for seed in (1, 1, 2))
    assert np.array_equal(first, again) and np.abs(first - other).mean() > 0.003


def test_low_clouds_drift_faster_than_high_ones_and_a_drift_of_zero_stops_them(segmenter):
    sky, view = PaintedSky(), SkyView.of(CameraPose(horizon=0.1), (180, 320), 180)
    clouds = tuple(Cloud(kind, 1, 0, -0.1, 0.3, 0.1) for kind in ("cumulus", "cirrus"))
    layout, shifts = SkyLayout(8, 0.1, 0.3, 1.0, 0.2, 1.0, "clear", traced=clouds), []
    for layer in ("high", "low"):
        views = view, _drift(view, layer, 10.0 * layout.wind)
        start, later = (sky._sample(layout, layer, one, canvas(HILLS))[1] for one in views)
        shifts.append(cv2.phaseCorrelate(start, later)[0][0])
    assert shifts == pytest.approx([3.8, 11.2], abs=1)
    moving, still = (stylize_frames([HILLS] * 3, sky="night", sky_drift=drift) for drift in (20, 0))
    assert np.abs(moving[2] - moving[0]).max() > 0.02 and np.array_equal(still[2], still[0])


def test_no_two_arrangements_look_alike():
    view, like, day = (
        SkyView.of(CameraPose(horizon=0.1), (90, 160), 60),
        canvas(HILLS[::2, ::2]),
        np.eye(7)[0],
    )
    layouts = [
        SkyLayout(seed, 0.1, 0.35, 1.0, 0.2, 0.5, kind, rays=1.2)
        for kind, ways in ARRANGEMENTS.items()
        for seed in range(len(ways))
    ]
    skies = [PaintedSky().render(layout, np.float32(day), view, like).luma for layout in layouts]
    assert min((np.abs(one - other) > 0.04).mean() for one, other in itertools.combinations(skies, 2)) > 0.08


def test_clouds_of_the_first_row_stay_when_the_camera_looks_far_above_it():
    layout = SkyLayout(2, 0.1, 0.5, 1.0, 0.2, 0.5, "clear", rays=1.25)
    assert "rays" in {cloud.kind for cloud in clouds_in(layout, (-0.5, -1.3, 0.5, -0.9), 6, high=True)}


def test_the_painted_sky_has_the_hue_of_the_source():
    rgb, sky = blue_sky(180, 320)
    greens = []
    for colour in ((0.2, 0.65, 0.8), (0.3, 0.35, 0.9)):
        rgb[sky] = colour
        hue, _ = compose(rgb, sky.astype(np.float32), Fraction(0)).tint
        greens.append(PALETTES[0].tinted(hue, 0).air[3, 1])
    assert greens[0] > PALETTES[0].air[3, 1] > greens[1]


def test_eager_detection_accepts_a_doubtful_sky_but_not_a_frame_without_any():
    for probability, is_replaced in ((0.45, True), (0.01, False)):
        layer = Sky(
            "night",
            lambda rgb, most=probability: SkyDetection(most * by_colour(rgb).sky, False),
            is_eager=True,
        )
        assert draw_layer(layer, HILLS)[1] == ([] if is_replaced else [NO_SKY])
    assert draw_layer(Sky("night", lambda rgb: SkyDetection(0.45 * by_colour(rgb).sky, False)), HILLS)[1] == [
        NO_SKY
    ]


def test_the_sky_is_looked_for_inside_black_bars(monkeypatch):
    shapes = []
    monkeypatch.setattr(
        layers, "sky_segmenter", lambda: lambda rgb: shapes.append(rgb.shape) or by_colour(rgb)
    )
    frame = stylize_frames([np.pad(HILLS, ((100, 100), (0, 0), (0, 0)))], sky="night")[0]
    assert shapes[0][0] == pytest.approx(180, abs=4) and frame[105:140].mean() < 0.5 and not frame[:90].any()


@pytest.mark.parametrize("side", [-1, 1])
def test_the_sun_is_on_the_brighter_side_and_the_main_cloud_where_the_sky_is_open(side):
    rgb = HILLS * (0.9 + 0.1 * side * np.linspace(-1, 1, 320, dtype=np.float32))[:, None]
    sky = (HILLS[..., 2] > 0.8) * (side * np.linspace(-1, 1, 320) > 0.2)
    layout = compose(rgb, sky.astype(np.float32), Fraction(0))
    assert layout.sun * side > 0
    assert layout.tower * side > 0.1


def test_each_shot_has_its_own_sky():
    sky = (HILLS[..., 2] > 0.8).astype(np.float32)
    assert len({compose(HILLS, sky, Fraction(time)).seed for time in (0, 0, 2, 5)}) == 3


@pytest.mark.parametrize("rise", [0, -0.05])
@pytest.mark.parametrize("kind", ["cumulus", "stratus", "band", "cirrus", "mackerel", "rays"])
def test_a_cloud_keeps_its_shape_at_any_resolution_and_stays_within_its_bounds(kind, rise):
    cloud = Cloud(kind, 3, 0, 0, 0.3, 0.12, rise=rise)
    small, large = (paint_cloud(cloud, (60 * scale, 120 * scale), 1)[1] for scale in (1, 4))
    assert large.max() > 0.3
    assert np.abs(cv2.resize(large, (120, 60), interpolation=cv2.INTER_AREA) - small).mean() < 0.04
    assert max(large[0].max(), large[-1].max(), large[:, 0].max(), large[:, -1].max()) < 0.02


def test_without_a_sky_the_frame_is_kept_and_a_note_says_so():
    ground = HILLS[120:]
    result, notes = draw_layer(Sky("day", by_colour), ground)
    assert np.array_equal(as_bytes(result), as_bytes(ground))
    assert notes == [NO_SKY]


@pytest.mark.parametrize("hour", ["day", "dusk", "night"])
def test_light_changes_every_skin_tone_by_the_same_factor(hour):
    gains = []
    for skin in SKINS:
        rgb = HILLS.copy()
        rgb[70:150, 130:190] = skin
        gains.append(draw_layer(Sky(hour, lambda _: by_colour(HILLS)), rgb)[0][120, 160] / skin)
    assert np.ptp(gains, axis=0).max() < 0.04
    assert hour != "day" or np.abs(np.array(gains) - 1).max() < 0.02


def test_glow_spreads_highlights_and_leaves_even_areas_alone():
    rgb = np.full((90, 160, 3), 0.2, np.float32)
    rgb[30:60, 20:50] = 1
    weak, strong = (draw_layer(Glow(strength), rgb)[0] for strength in (0.4, 1.0))
    assert strong[45, 52, 0] > weak[45, 52, 0] > 0.22
    assert np.abs(strong[:, 110:] - 0.2).max() < 0.003


def test_a_sky_that_comes_into_view_fades_in(segmenter):
    tall = landscape(400, 160, skyline=0.4)
    tops = [*range(190, 100, -6), *[100] * 16]
    corner = stylize_frames((tall[top : top + 90] for top in tops), sky="night")[:, :5, :, 0].mean(
        axis=(1, 2)
    )[9:]
    assert corner[0] > 0.3
    assert corner[-1] < 0.2
    assert np.abs(np.diff(corner)).max() < 0.06


def test_the_sky_fades_to_black_with_the_footage(segmenter):
    levels = np.linspace(1, 0, 12)
    means = stylize_frames((HILLS[::2, ::2] * level for level in levels), sky="day").mean(axis=(1, 2, 3))
    assert np.diff(means).max() < 0.01
    assert means[-1] < 0.01


def test_sensor_noise_does_not_move_the_sky_or_its_matte(segmenter):
    noise = np.random.default_rng(0)
    frames = stylize_frames(
        (HILLS + noise.normal(0, 0.008, HILLS.shape) for _ in range(8)), sky="day", sky_drift=0
    )
    assert np.abs(np.diff(frames[:, :85], axis=0)).mean() < 0.001


def test_the_users_painting_is_shown_upright(tmp_path):
    painting = np.zeros((200, 400, 3), np.uint8)
    painting[:, :200, 2], painting[:, 200:, 0], painting[150:, :, 1] = 255, 255, 255
    cv2.imwrite(str(tmp_path / "sky.png"), painting)
    result, _ = draw_layer(Sky(tmp_path / "sky.png", by_colour), HILLS)
    assert result[10, 40] == pytest.approx((1, 0, 0), abs=0.02)
    assert result[10, 280] == pytest.approx((0, 0, 1), abs=0.02)
    assert result[84, 40] == pytest.approx((1, 1, 0), abs=0.02)


@pytest.mark.parametrize(
    ("shape", "message"),
    [
        (None, "keep, auto, day"),
        ((), "damaged"),
        ((16, 32, 3), "at least 256x128"),
        ((900, 260, 3), "between 1:2 and 12:1"),
        ((200, 400, 4), "transparent"),
    ],
)
def test_an_unusable_sky_file_is_refused_before_any_work(clip, tmp_path, segmenter, shape, message):
    file = tmp_path / "sky.png"
    if shape is not None:
        file.write_bytes(
            cv2.imencode(".png", np.full(shape, 99, np.uint8))[1].tobytes() if shape else b"\x89PNG"
        )
    before = set(tmp_path.iterdir())
    with pytest.raises(InputError, match=message):
        scenivid.stylize(clip, tmp_path / "out.mp4", scenivid.StylizeSettings(style="none", sky=str(file)))
    assert set(tmp_path.iterdir()) == before


def test_the_example_clips_grey_sky_turns_blue_with_the_built_in_segmenter():
    with av.open(Path(__file__).parents[2] / "examples" / "clip.mp4") as file:
        rgb = next(file.decode(video=0)).to_ndarray(format="rgb24", width=320, height=180) / 255
    top = stylize_frames([rgb], sky="day")[0, :25]
    assert np.median(rgb[:25, :, 2] - rgb[:25, :, 0]) < 0.15
    assert np.median(top[..., 2] - top[..., 0]) > 0.4


@pytest.mark.parametrize("size", [(1, 1), (2, 2), (9, 17), (3, 700), (700, 5), (111, 63)])
@pytest.mark.parametrize("share", [0.5, 1.0])
def test_frames_of_any_shape_get_a_sky(monkeypatch, size, share):
    def upper(rgb):
        sky = (np.linspace(0, 1, 16)[:, None] <= share) * np.ones((16, 16), np.float32)
        return SkyDetection(sky, True, 1 - sky)

    monkeypatch.setattr(layers, "sky_segmenter", lambda: upper)
    frames = stylize_frames([np.full((*size, 3), 0.9)] * 2, sky="night", glow=1.0)
    assert frames.shape == (2, *size, 3)
    assert frames[:, 0].mean() < 0.6


@pytest.mark.parametrize(
    "pose",
    [
        CameraPose(tilt=1.57),
        CameraPose(pan=40, roll=2),
        CameraPose(zoom=1.5),
        CameraPose(zoom=-0.7, tilt=-0.4),
    ],
)
def test_the_sky_is_the_same_whatever_was_painted_before(pose):
    layout, hours, like = (
        SkyLayout(1, 0.05, 0.3, 1.0, 0.2, 1.0),
        np.eye(len(HOURS), dtype=np.float32)[2],
        canvas(HILLS[:54, :96]),
    )
    used = PaintedSky()
    for nudge in (0.4, 0.05):
        used.render(layout, hours, SkyView.of(replace(pose, pan=pose.pan + nudge), like.size, 54), like)
    fresh, again = (
        sky.render(layout, hours, SkyView.of(pose, like.size, 54), like) for sky in (PaintedSky(), used)
    )
    assert np.array_equal(fresh.luma, again.luma)
    assert np.array_equal(fresh.chroma, again.chroma)
    assert 0.03 < fresh.luma.mean() < 0.7


def test_a_passer_by_is_kept_and_leaves_no_trail_of_old_sky(segmenter):
    figure = cv2.resize(np.random.default_rng(0).random((20, 8, 3), np.float32) * 0.4, (60, 150))

    def frame(left):
        rgb = HILLS.copy()
        rgb[30:, left : left + 60] = figure
        return rgb

    frames = stylize_frames(map(frame, range(20, 200, 20)), sky="night", sky_drift=0)
    assert np.abs(frames[-1, 40:80, 100:165] - frames[0, 40:80, 100:165]).mean() < 0.02
    assert frames[-1, 40:80, 190:230, 2].mean() < 0.25


@pytest.mark.parametrize(("sure", "doubted"), [(False, 0.0), (True, 0.4)])
def test_a_sky_stays_whole_while_the_segmenter_doubts_a_part(monkeypatch, sure, doubted):
    calls = []

    def wavering(rgb):
        probability = by_colour(rgb).sky
        calls.append(rgb)
        if len(calls) > 1:
            probability[:, :20] *= doubted
        return SkyDetection(probability, sure or len(calls) == 1)

    monkeypatch.setattr(layers, "sky_segmenter", lambda: wavering)
    frames = stylize_frames([HILLS[::2, ::2]] * 24, sky="night", sky_drift=0)
    assert len(calls) > 2
    assert np.abs(frames[-1, :40] - frames[0, :40]).max() < 0.02


@pytest.mark.parametrize("has_sky", [True, False])
def test_one_wrong_detection_shows_no_sky(monkeypatch, has_sky):
    rgb, calls = HILLS.copy(), itertools.count()
    rgb[128:168, 100:180] = rgb[0, 0]

    def segment(_):
        if next(calls) == 1:
            return by_colour(rgb)
        return SkyDetection(by_colour(HILLS).sky * has_sky, has_sky)

    monkeypatch.setattr(layers, "sky_segmenter", lambda: segment)
    patch = stylize_frames([rgb] * 20, sky="night", sky_drift=0)[:, 132:164, 104:176]
    assert next(calls) > 2 and np.abs(patch - patch[0]).max() < 0.03


def test_auto_keeps_the_warmth_and_the_colourfulness_of_the_footage():
    rgb, sky = blue_sky(180, 320)

    def blueness(colour, hour="auto"):
        rgb[sky] = colour
        top = draw_layer(Sky(hour, lambda _: by_colour(HILLS)), rgb)[0][:80]
        return np.median(top[..., 2] - top[..., 0])

    cream = 0.95, 0.91, 0.84
    assert blueness(cream) < 0 < blueness((0.85, 0.88, 0.93)) < 0.3 < blueness((0.25, 0.5, 0.9))
    assert blueness(cream, "day") > 0.2


def test_auto_adds_no_colour_to_black_and_white_footage():
    result, _ = draw_layer(Sky("auto", lambda _: by_colour(HILLS)), HILLS[..., [1, 1, 1]])
    assert np.ptp(result, axis=2).max() < 0.01 < result[:80].std()


def test_a_sky_that_is_held_through_doubt_does_not_cover_what_enters_it(monkeypatch):
    results = itertools.chain([by_colour(HILLS)], itertools.repeat(SkyDetection(0 * HILLS[..., 0], False)))
    monkeypatch.setattr(layers, "sky_segmenter", lambda: lambda _: next(results))
    frames = np.array([HILLS] * 16)
    for index, rgb in enumerate(frames):
        rgb[:70, : 4 * index] = 0.8, 0.1, 0.1
    first, *_, last = stylize_frames(frames, sky="day", sky_drift=0)
    assert last[5:65, :52, 2].mean() < 0.3 and np.abs(last - first)[:80, 100:].mean() < 0.02

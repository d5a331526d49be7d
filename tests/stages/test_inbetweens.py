"""Which frames a drawing with layers skips, and how their inbetweens look."""

import re
from dataclasses import replace
from fractions import Fraction
from functools import partial
from itertools import compress
from unittest.mock import Mock, patch

import cv2
import numpy as np
import pytest
from shots_clip import check_resumed_and_split_runs, make_video

from scenivid import StylizeSettings
from scenivid.engine import session
from scenivid.engine.schedule import _DRAWING_RATES
from scenivid.motion.dis import Dis, Effort
from scenivid.perception.overlays import overlay_network
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.analyse.stage import Analyse, Schedule
from scenivid.stages.formats import FrameFormat
from scenivid.stages.frame import Frame
from scenivid.stages.interpolate.inbetween import draw_inbetweens
from scenivid.stages.interpolate.stage import FillGaps
from scenivid.stages.overlays.stage import FindOverlays
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths, ShotTracker

SIZE = 144, 256
HAND = (255, 150, 60)
STANDARD, DRAFT = _DRAWING_RATES["standard"], _DRAWING_RATES["draft"]
RATES_HZ = [Fraction(24000, 1001), 25, 30, 50, 60, 120]
UNEVEN_MS = [0, 8, 16, 80, 90, 100, 133, 141, 200, 208, 216, 224, 232]


def pan(offsets, seed=0):
    cells = np.random.default_rng(seed).uniform(50, 170, (18, 40, 3))
    scene = np.uint8(cv2.resize(cells, (320, SIZE[0]), interpolation=cv2.INTER_CUBIC))
    return [scene[:, x : x + SIZE[1]].copy() for x in offsets]


def with_ball(images, colour=(255, 255, 255)):
    return [cv2.circle(one, (20 + 35 * n, 70), 5, colour, -1) for n, one in enumerate(images)]


def with_crumb(images):
    """A small thing that jumps, so that the flow loses it. Its colours are always nearby."""
    for number, image in enumerate(images):
        left = 20 + 7 * number
        image[40:60] = 110
        image[49:52, left : left + 3] = 200
        image[42:44] = 200
    return images


def with_ripples(images):
    """A patch whose pattern is new in each frame, within the same range of colours."""
    rng = np.random.default_rng(0)
    for image in images:
        image[20:50, 20:50] = rng.choice([60, 160], (15, 15, 1)).repeat(2, 0).repeat(2, 1)
    return images


def list_times(rate_hz, count):
    if rate_hz == "variable":
        return [Fraction(time_ms, 1000) for time_ms in UNEVEN_MS[:count]]
    return [Fraction(number) / rate_hz for number in range(count)]


def run(images, drawings=None, rate_hz=24, lengths=None, alpha=None, rates=STANDARD):
    """Return D for each drawn frame and a dot for each inbetween, and the results. The style is a lookup."""
    backend = PlaneBackend(FrameFormat(SIZE, SIZE), ShotTracker(lengths))
    reader = ContentReader(SIZE, overlay_network())
    analyse = Analyse(backend, Schedule("inbetweens", rates=rates), Dis(), Effort.SHARP, reader=reader)
    find_overlays = FindOverlays(reader)
    fill = FillGaps("interpolate", partial(draw_inbetweens, Dis(Effort.SHARP)))
    pattern = ""
    done = []
    *times, end_s = list_times(rate_hz, len(images) + 1)
    durations = np.diff([*times, end_s])
    for number, pair in enumerate(zip(images, drawings or images, strict=True)):
        timing = (times[number],), (durations[number],)
        source, drawing = (Clip(one.transpose(2, 0, 1)[None].copy(), *timing, alpha) for one in pair)
        frame = find_overlays(analyse(Frame(source, number)))
        pattern += "." if frame.skipped else "D"
        done += fill(frame if frame.skipped else replace(frame, result=drawing))
    done += fill.flush()
    assert [frame.result.pts[0] for frame in done] == times
    return pattern, np.float32([frame.result.array[0].transpose(1, 2, 0) for frame in done])


@pytest.mark.parametrize(
    ("rate_hz", "calm", "busy", "draft"),
    [
        (10, "DDDDDD", "DDDDDD", "DDDDDD"),
        (Fraction(24000, 1001), "D..D..", "D.D.D.", "D.D.D."),
        (30, "D...D.", "D.D.D.", "D..D.."),
        (60, "D...D.", "D..D..", "D...D."),
    ],
)
def test_the_frame_rate_and_the_motion_decide_what_is_drawn(rate_hz, calm, busy, draft):
    assert run(pan(range(6)), rate_hz=rate_hz)[0] == calm
    assert run(with_crumb(pan([0] * 6)), rate_hz=rate_hz)[0] == busy
    assert run(with_ball(pan(range(6)), HAND), rate_hz=rate_hz)[0] == "DDDDDD"
    assert run(with_ripples(pan([0] * 6)), rate_hz=rate_hz, rates=DRAFT)[0] == draft


@pytest.mark.parametrize("rate_hz", [15, *RATES_HZ, "variable"], ids=str)
def test_nothing_in_busy_footage_lags_by_more_than_a_24th_of_a_second(rate_hz):
    pattern, _ = run(with_crumb(pan([0] * 12)), rate_hz=rate_hz)
    times = list_times(rate_hz, 13)
    gaps = [found.span() for found in re.finditer(r"\.+", pattern)]
    assert gaps or rate_hz == 15
    for first, following in gaps:
        age_s = times[following - 1] - times[first - 1]
        delay_s = times[following] - times[first]
        assert max(age_s, delay_s) <= Fraction(1001, 24000)


@pytest.mark.parametrize("rate_hz", [24, 30, 60, 120, "variable"])
@pytest.mark.parametrize("rates", [STANDARD, DRAFT], ids=["standard", "draft"])
@pytest.mark.parametrize(("radius", "is_inverted"), [(2, False), (10, False), (5, True)])
def test_a_lamp_is_lit_in_exactly_the_frames_of_its_source(radius, is_inverted, rates, rate_hz):
    is_lit = [(number in (1, 5, 6)) != is_inverted for number in range(9)]
    images = with_crumb(pan([0] * 9))
    for image in compress(images, is_lit):
        cv2.circle(image, (180, 100), radius, (255, 250, 240), -1)
    pattern, results = run(images, rate_hz=rate_hz, rates=rates)
    assert "." in pattern
    assert list(results[:, 100, 180].min(1) > 220) == is_lit


def test_a_faint_flash_is_drawn_in_quiet_footage():
    images = pan(range(3))
    images[1][60:80, 100:120] += 25
    assert run(images, rate_hz=60)[0].startswith("DD")


def test_a_mouth_that_opens_at_once_is_drawn_although_it_has_no_skin_and_no_new_colour():
    images = pan([0] * 2)
    for image, opening in zip(images, (1, 6), strict=True):
        cv2.circle(image, (128, 72), 30, (225, 220, 200), -1)
        cv2.ellipse(image, (128, 80), (9, opening), 0, 0, 360, (40, 20, 20), -1)
    images[1][80:85, 124:132] = (200, 120, 130)
    assert run(images, rate_hz=30)[0] == "DD"


@pytest.mark.parametrize("offsets", [(0, 4, 5), (0, -4, 0)], ids=["slowing", "shaking"])
def test_a_leaf_that_moves_against_its_background_is_where_its_source_is(offsets):
    images = pan([0] * 3)
    leaf = pan([0], seed=1)[0][:60, :16] // 2 + 150
    for image, offset in zip(images, offsets, strict=True):
        image[40:100, 120 + offset : 136 + offset] = leaf
    images = [cv2.GaussianBlur(one, (0, 0), 1) for one in images]
    pattern, results = run(images, rates=DRAFT)
    error, error_if_held = (np.abs(one - images[1])[62:100, 110:146].mean() for one in results[1::-1])
    assert pattern.startswith("D.")
    assert error < 0.3 * error_if_held


def test_busy_footage_is_drawn_where_its_caption_appears_changes_or_vanishes():
    images = with_crumb(pan([0] * 7))
    for image, text in zip(images, ["", "We leave", "We leave", "We leave", "at dawn", "", ""], strict=True):
        cv2.putText(image, text, (60, 125), 0, 0.9, (255,) * 3, 2)
    assert run(images, rate_hz=30)[0] == "DD.DDD."


def test_a_sharp_animation_is_drawn_although_it_is_no_caption():
    images = with_crumb(pan([0] * 4))
    images[1][100:130, 100:160] = 255 * (np.indices((30, 60)).sum(0) // 3 % 2)[..., None]
    with patch("scenivid.stages.analyse.overlay_watch._OVERLAY", 2):
        assert run(images, rate_hz=30)[0].startswith("DD")


def test_a_faint_change_is_drawn_only_beside_a_caption():
    patterns = []
    for rows in np.s_[96:101], np.s_[10:15]:
        images = pan([0] * 2)
        images[1][rows, 100:140] += 20
        for image in images:
            cv2.putText(image, "We leave", (60, 130), 0, 0.9, (255,) * 3, 2)
        patterns.append(run(images, rate_hz=30)[0])
    assert patterns == ["DD", "D."]


def test_drawings_reuse_the_overlays_of_a_caption_that_stays_and_find_a_new_one_at_once():
    images = with_ball(pan([0] * 7), HAND)
    for image, text in zip(images, ["We leave"] * 5 + ["at dawn"] * 2, strict=True):
        image[:100] = cv2.blur(image[:100], (5, 5))
        cv2.putText(image, text, (60, 125), 0, 0.9, (255,) * 3, 2)
    network = Mock(wraps=overlay_network())
    reader = ContentReader(SIZE, network)
    backend = PlaneBackend(FrameFormat(SIZE, SIZE), ShotTracker())
    schedule = Schedule("inbetweens", rates=replace(STANDARD, max_lag_s=1 / 60))
    analyse, find_overlays = (
        Analyse(backend, schedule, Dis(), Effort.SHARP, reader=reader),
        FindOverlays(reader),
    )
    calls = []
    for number, image in enumerate(images):
        source = Clip(image.transpose(2, 0, 1)[None].copy(), (Fraction(number, 24),))
        frame = find_overlays(analyse(Frame(source, number)))
        calls.append(network.call_count)
        assert not frame.skipped and frame.own_overlays.opacity[image.min(2) == 255].mean() > 250
    assert calls == [1, 1, 1, 1, 2, 3, 3]


def test_inbetweens_follow_a_shaking_camera_up_to_the_edges():
    images = pan([0, 4, 2, 6])
    pattern, results = run(images)
    errors = np.abs(results - images)[1:3]
    assert pattern == "D..D"
    assert errors.mean() < 1 and errors[:, :, -2:].mean() < 3


def test_a_fast_pan_is_drawn():
    assert run(pan([0, 8, 16]))[0] == "DDD"


def test_a_painted_cloud_moves_steadily_over_a_blank_sky():
    images = pan(range(4))
    for image in images:
        image[:90] = 150
    drawings = [cv2.circle(one.copy(), (100 + 2 * n, 40), 14, (250,) * 3, -1) for n, one in enumerate(images)]
    pattern, results = run(images, drawings)
    centres = [np.nonzero(one[:80, :, 0] > 200)[1].mean() for one in results]
    assert pattern == "D..D"
    assert centres == pytest.approx([100, 102, 104, 106], abs=0.5)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("upright", [False, True], ids=["horizon", "wall"])
def test_a_painted_cloud_does_not_slide_along_a_featureless_edge(upright, seed):
    rng = np.random.default_rng(seed)
    rows, columns = np.indices(SIZE)
    across = columns - 70 if upright else rows
    haze = np.interp(across, [55, 75], [190, 110])
    images = pan([0] * 7)
    drawings = []
    for image in images:
        sky = haze + cv2.GaussianBlur(rng.normal(0, 6, SIZE), (0, 0), 3)
        image[across < 110] = sky[across < 110, None]
        drawings.append(cv2.circle(image.copy(), (110, 40), 14, (250,) * 3, -1))
    pattern, results = run(images, drawings)
    centres = [np.argwhere(one[..., 0] > 220).mean(0) for one in results]
    assert pattern == "D..D..D"
    assert np.abs(np.subtract(centres, (40, 110))).max() < 0.3


@pytest.mark.parametrize("rate_hz", [30, "variable"])
def test_a_tone_changes_evenly_in_time(rate_hz):
    images = pan(range(5))
    times = np.float32(list_times(rate_hz, 5))
    _, results = run(images, [*images[:4], images[4] + 18], rate_hz)
    assert (results - images).mean((1, 2, 3)) == pytest.approx(18 * times / times[-1], abs=1)


def test_a_ball_that_the_flow_loses_is_neither_erased_nor_doubled():
    _, results = run(with_ball(pan(range(5))), rate_hz=60, rates=DRAFT)
    areas = (results.min(3) > 200).sum((1, 2))
    assert areas == pytest.approx([areas[0]] * 5, rel=0.3)


def test_a_crumb_that_the_flow_loses_is_held_whole():
    pattern, results = run(with_crumb(pan([0] * 5)), rate_hz=60)
    areas = (results[:, 46:56].min(3) > 155).sum((1, 2))
    assert pattern == "D..D."
    assert areas == pytest.approx([9] * 5, abs=3)


def test_a_leg_that_the_flow_follows_is_not_held():
    legs = (
        cv2.line(one, (x, 40), (x, 100), (20,) * 3, 8)
        for x, one in zip((100, 103, 106), pan([0] * 3), strict=True)
    )
    images = [cv2.GaussianBlur(one, (0, 0), 1) for one in legs]
    pattern, results = run(images, rate_hz=15)
    assert pattern == "D.D"
    assert np.abs(results[1] - images[1])[40:100, 88:118].mean() < 5


def test_a_drawn_eye_stays_whole_until_it_is_drawn_closed():
    images = pan([0] * 3)
    for number, image in enumerate(images):
        image[-1] += number  # or the frames would be repeats
    skin = np.full_like(images[0], 190)
    opened = cv2.ellipse(skin.copy(), (128, 72), (20, 10), 0, 0, 360, (20,) * 3, -1)
    closed = cv2.ellipse(skin.copy(), (128, 72), (20, 4), 0, 180, 360, (20,) * 3, 2)
    pattern, results = run(images, [opened, opened, closed], rate_hz=15)
    eye = opened < 100
    assert pattern == "D.D"
    assert ((results[1] < 100) != eye).sum() / eye.sum() < 0.1


def test_a_new_digit_shows_neither_early_nor_late():
    images = pan([0] * 4)
    for number, (image, text) in enumerate(zip(images, ["36", "36", "50", "50"], strict=True)):
        image[-1] += number  # or the frames would be repeats
        image[40:90, 80:150] = 30
        cv2.putText(image, text, (100, 70), 0, 0.5, (200,) * 3)
    faint = [one // 4 for one in images]
    pattern, results = run(images, faint)
    assert pattern == "D.D."
    assert np.abs(results - faint)[:, 50:80, 90:140].max() <= 4


@pytest.mark.parametrize("rates", [STANDARD, DRAFT])
@pytest.mark.parametrize(("step", "scale"), [(1, 0.4), (4, 0.4), (2, 0.9)])
def test_a_caption_stays_still_over_a_pan(rates, step, scale):
    images = pan(range(0, 5 * step, step))
    for image in images:
        cv2.putText(image, "We leave at dawn", (20, 120), 0, scale, (255,) * 3)
    pattern, results = run(images, rate_hz=60, rates=rates)
    letters = np.min(images, 3) > 200
    assert "." in pattern or rates is STANDARD
    assert ((results.min(3) > 200) != letters).sum() < 0.1 * letters.sum()


def test_a_repeated_frame_repeats_its_drawing():
    images = pan([0, 0, 2, 2])
    pattern, results = run(images, [one + 5 * n for n, one in enumerate(images)])
    assert pattern == "D..D"
    assert np.array_equal(results[::2], results[1::2])


def test_a_frame_that_is_repeated_with_a_codecs_noise_is_not_late():
    images = with_crumb(pan([0, 0]))
    noise = np.random.default_rng(0).integers(0, 3, images[1].shape, np.uint8)
    pattern, results = run([*images, images[1] + noise], rate_hz=30)
    assert pattern == "D.D"
    assert np.array_equal(results[1], results[2])


def test_nothing_of_the_next_shot_shows_before_a_cut():
    first = pan(range(2))
    pattern, results = run(first + pan(range(2), seed=1), rate_hz=60)
    assert pattern == "D.D."
    assert np.array_equal(results[:2], run(first, rate_hz=60)[1])


def test_both_sides_of_a_segment_boundary_and_all_transparent_frames_are_drawn():
    assert run(pan(range(7)), lengths=SegmentLengths(5))[0] == "D..DDD."
    assert run(pan(range(3)), alpha=np.zeros((1, 1, *SIZE), np.uint8))[0] == "DDD"


@pytest.mark.slow
def test_a_run_has_inbetweens_and_the_same_bytes_after_a_resume_and_with_workers(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    draw = Mock(wraps=draw_inbetweens)
    monkeypatch.setattr("scenivid.engine.stage_list.draw_inbetweens", draw)
    settings = StylizeSettings(style="ink", layers="on", quality="draft", device="cpu")
    check_resumed_and_split_runs(make_video(tmp_path / "in.mp4", size=(256, 144), shots=3), settings)
    assert draw.called

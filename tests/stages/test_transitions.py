"""What counts as a gradual change of shot, and when its handover begins and ends."""

import cv2
import numpy as np
import pytest
from edits import pan, room
from landscapes import as_bytes, landscape
from transition_detection import RATE, TRANSITIONS, follow, read_clip, xfade

from scenivid.motion.handover import Handover
from scenivid.stages.analyse.shot_end import ShotEnd
from scenivid.stages.analyse.transitions import TransitionDetector

OUTSIDE = as_bytes(landscape(96, 240))


def lit(frames, levels):
    return [cv2.convertScaleAbs(frame, alpha=level) for frame, level in zip(frames, levels, strict=True)]


@pytest.mark.parametrize("transition", TRANSITIONS)
def test_a_transition_is_handed_over_and_ends_in_a_new_shot(transition):
    length = np.random.default_rng(TRANSITIONS.index(transition)).choice([12, 18, 24, 36])
    end = 12 + length
    handovers, begins = follow(xfade(pan(OUTSIDE, end), pan(room(1), length + 30), transition, length))
    assert set(handovers[:12]) == {Handover()}
    assert handovers[end].content == handovers[end].light > 0
    assert end - length / 4 <= begins[-1] <= end + RATE / 4  # a circle leaves only corners by then
    assert handovers[-1].content == handovers[-1].light == 0


def test_a_dissolve_between_shots_of_the_same_colours_is_found():
    first = room(2)[:, :160]
    _, begins = follow(xfade([first] * 24, [first[::-1, ::-1]] * 36, "fade", 12))
    assert begins and 18 <= begins[-1] <= 30


def test_a_whip_pan_is_a_transition():
    strip = np.hstack([OUTSIDE, room(3, size=(96, 480))])
    lefts = [0] * 12 + [10, 40, 110, 200, 290, 360, 390] + [400] * 20
    blurs = np.abs(np.gradient(lefts)).astype(int) + 1
    frames = [
        cv2.blur(strip, (blur, 1))[:, left : left + 160] for left, blur in zip(lefts, blurs, strict=True)
    ]
    _, begins = follow([np.ascontiguousarray(frame) for frame in frames])
    assert begins and 15 <= begins[-1] <= 25


@pytest.mark.parametrize("step", [2, 5])
def test_a_tilt_from_the_ground_to_the_sky_is_one_shot(step):
    tall = as_bytes(landscape(400, 160, skyline=0.4))
    tops = [190] * 8 + [*range(190, 100, -step)] + [100] * 12
    assert set(follow([tall[top : top + 90] for top in tops])[0]) == {Handover()}


@pytest.mark.parametrize("levels", [(0.4, 1.0), (1.0, 0.4)], ids=["on", "off"])
def test_a_lamp_hands_over_the_light_and_nothing_else(levels):
    handovers, begins = follow(lit(pan(room(4), 36), [levels[0]] * 12 + [levels[1]] * 24))
    assert not begins and not any(one.content for one in handovers)
    assert handovers[20].light == 1 and handovers[-1].light == 0


def test_exposure_does_not_undo_a_fade_to_black():
    levels = [1.0] * 12 + list(np.linspace(1, 0, 24))
    handovers, _ = follow(lit(pan(room(5), 36), levels))
    assert not any(one.light for one, level in zip(handovers, levels, strict=True) if level > 0.3)


def test_a_flash_begins_no_shot():
    frames = pan(room(6), 36)
    frames[12:14] = [np.full_like(frames[0], 255)] * 2
    assert follow(frames)[1] == []


@pytest.mark.parametrize("flash", [[1.3], [2, 1.4], [50, 50, 50]])
def test_flash_after_flash_starts_no_handover(flash):
    levels = [1] * 4 + [*flash, 1, 1] * 4
    handovers, _ = follow(lit(pan(room(6), len(levels)), levels))
    assert handovers == [Handover(flash=level > 1) for level in levels]


def test_a_caption_a_passer_by_and_a_cut_start_no_handover():
    frames = pan(room(7), 48) + pan(OUTSIDE, 12)
    for number, frame in enumerate(frames[:48]):
        frame[80:, 20:140] = 255 * (number > 10)
        frame[10:, 4 * number : 4 * number + 30] = 20, 40, 160
    handovers, begins = follow(frames)
    assert set(handovers) == {Handover()} and begins == [48]


def test_the_state_does_not_grow():
    detector = TransitionDetector()
    for number, frame in enumerate(pan(room(8), 120)):
        detector = detector.after(frame, 0.0, number == 0)  # timestamps that don't advance
    assert len(detector.samples) + len(detector.recent) <= 11


def test_a_shot_goes_on_after_a_long_flash_only_if_its_scene_returns():
    before = pan(room(9), 8)
    for after, expected in (before, False), (pan(OUTSIDE, 8), True):
        shot = ShotEnd(before[0])
        frames = [*before[1:], *[np.full_like(before[0], 255)] * 6, *[after[-1]] * 6]
        endings = [shot.check(frame, number / RATE, number == 14) for number, frame in enumerate(frames, 1)]
        assert not any(endings[:13]) and any(endings) == expected


@pytest.mark.slow
@pytest.mark.parametrize("name", ["snowboard-follow", "street-scooter", "magician-holding-cloth"])
def test_the_most_restless_single_shots_have_no_handover(shared, name):
    assert set(follow(*read_clip(shared("clips") / f"{name}.mp4"))[0]) == {Handover()}

"""An unsure decision of the matte stands until the footage changes, but no plain mistake does."""

import cv2
import numpy as np
import pytest

from scenivid.engine.resume.states import load_states, save_states
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.matte.tracking import INTERVAL, advance, start, update

SIZE = 72, 128
ROOM = cv2.resize(np.random.default_rng(0).uniform(0.2, 0.6, (12, 22, 3)).astype(np.float32), SIZE[::-1])
JACKET = np.s_[20:50, 40:80]
INSIDE = np.s_[30:40, 52:68]
WAVERING = [0.2] * 12 + [0.8] * 20


def follow(probabilities, change=lambda image, _: image, shake=0.0, holds=True, track=None):
    """Return the jacket's matte in each frame, and the last track."""
    levels, before = [], np.zeros(2)
    for number, probability in enumerate(probabilities):
        offset = shake * np.sin(number * np.array([0.3, 0.2]))
        observed = np.zeros((*SIZE, 4), np.float32)
        observed[JACKET][..., :2] = probability
        move = np.column_stack([np.eye(2), offset])
        image, observed = (
            np.array(cv2.split(cv2.warpAffine(one, move, SIZE[::-1], borderMode=cv2.BORDER_REFLECT)))
            for one in (change(ROOM.copy(), number), observed)
        )
        if track is None:
            track = start(image, observed, holds)
        else:
            track = advance(
                track,
                image,
                PlaneMotion(np.full((*SIZE, 2), before - offset, np.float32), np.ones(SIZE, np.float32)),
            )
            track = update(track, observed if track.needs_observation(INTERVAL) else None, INTERVAL)
        before = offset
        levels.append(track.matte.subjects[INSIDE].mean())
    return np.array(levels), track


def cover(frames):
    def change(image, number):
        if number in frames:
            image[JACKET] = 0.9, 0.1, 0.1
        return image

    return change


@pytest.mark.parametrize("shake", [0, 3.3])
@pytest.mark.parametrize("ramp", [0, 0.01])
def test_wavering_is_ignored_despite_a_shaking_camera_and_a_change_of_exposure(shake, ramp):
    held, free = (
        follow(WAVERING, lambda image, n: image * (1 + ramp * n), shake, holds)[0] for holds in (True, False)
    )
    assert np.ptp(held) < 0.02 and np.ptp(free) > 0.7


def test_what_an_arm_uncovers_returns_as_it_was():
    levels, _ = follow([0.2] * 12 + [1] * 16 + [0.8] * 16, cover(range(12, 28)))
    assert levels[26] > 0.95 and levels[-1] == pytest.approx(levels[0], abs=0.02)


def test_changed_footage_is_decided_again():
    assert follow(WAVERING, cover(range(12, 99)))[0][-1] > 0.9


@pytest.mark.parametrize("probability", [0.8, 1])
def test_a_still_person_whom_the_first_frame_missed_is_found_at_the_next_observation(probability):
    assert follow([0] + [probability] * INTERVAL)[0][-1] > 0.9


def test_a_certain_observation_counts_at_any_time():
    assert follow([0.2] * 16 + [1] * 16)[0][-1] > 0.9


@pytest.mark.parametrize("frames", [range(12), ()], ids=["visible", "camouflaged"])
def test_somebody_who_leaves_leaves_no_silhouette(frames):
    assert follow([1] * 12 + [0] * 20, cover(frames))[0][-1] < 0.01


@pytest.mark.parametrize(
    "change",
    [
        lambda image, n: image * min(n / 16, 1),
        lambda image, n: cv2.blur(image, (13, 13)) if n < 12 else image,
    ],
    ids=["fade", "blur"],
)
def test_an_unclear_beginning_does_not_decide_the_shot(change):
    assert follow(WAVERING, change)[0][-1] > 0.9


def test_a_restored_track_gives_the_same_bytes(tmp_path):
    _, track = follow(WAVERING[:14])
    save_states(track, tmp_path / "state")
    np.testing.assert_array_equal(
        *(follow(WAVERING[14:], track=one)[0] for one in (track, load_states(tmp_path / "state")))
    )

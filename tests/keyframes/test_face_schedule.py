"""The choice of a keyframe for each frame of a face's track."""

from dataclasses import make_dataclass
from types import SimpleNamespace

import numpy as np

from scenivid.keyframe_rendering.faces.pose import SUMMARY
from scenivid.keyframes.faces.capture import anticipate_speech
from scenivid.keyframes.faces.schedule import find_unpainted_turn, schedule_keyframes
from scenivid.perception.faces.fader import HANDOVER_S

RATE_HZ = 25
LARGEST_STEP = 1 / RATE_HZ / HANDOVER_S + 1e-6


def track(yaws):
    return np.array(
        [(n / RATE_HZ, 0, (np.sin(yaw), 0, np.cos(yaw)), True) for n, yaw in enumerate(yaws)], SUMMARY
    )


def test_the_keyframe_nearest_in_pose_is_used_even_if_another_is_nearer_in_time():
    weights = schedule_keyframes(track([0] * 25 + [0.5] * 25 + [0] * 25), [0, 40])
    assert weights[[0, 40, 70]].tolist() == [[1, 0], [0, 1], [1, 0]]
    assert np.allclose(weights.sum(1), 1)
    assert abs(np.diff(weights, axis=0)).max() <= LARGEST_STEP


def test_a_head_that_wavers_between_two_keyframes_switches_once():
    wavering = 0.25 + 0.05 * np.sin(np.arange(100) / 2)
    weights = schedule_keyframes(track([0, *wavering, 0.5]), [0, 101])
    assert (np.diff(weights[:, 1]) >= 0).all()


def test_neighbouring_keyframes_each_show_as_painted():
    assert np.array_equal(schedule_keyframes(track([0] * 9), [3, 4, 5])[3:6], np.eye(3))


def test_the_handover_ends_before_the_mesh_is_lost():
    rows = track([0] * 60)
    rows["is_placed"][[*range(20, 30), *range(33, 40)]] = False
    weights = schedule_keyframes(rows, [0])[:, 0]
    assert weights[0] == weights[-1] == 1
    assert not weights[20:40].any()
    assert abs(np.diff(weights)).max() <= LARGEST_STEP
    assert find_unpainted_turn(rows, [0]) is None


def test_lips_part_early_only_if_an_opening_follows():
    Pose = make_dataclass("Pose", ["time_s", "person", "face", "parted", "teeth"])
    gaps = [0.06, 0.06, 0.0, 0.05, 0.08, 0.2]
    poses = [Pose(n / 24, 0, SimpleNamespace(gap=gap), gap > 0.1, 0.0) for n, gap in enumerate(gaps)]
    assert [pose.parted for pose in anticipate_speech(poses)] == [False] * 3 + [True] * 3

"""The painted sky is fixed to the world: it follows rotation and zoom, and nothing else."""

import cv2
import numpy as np
import pytest
from landscapes import as_bytes, landscape

from scenivid.effects.sky.layout import SkyLayout, clouds_in
from scenivid.effects.sky.pose import CameraPose, image_points
from scenivid.effects.sky.tracking import start_tracking, track
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser

HEIGHT, WIDTH, STEPS = 360, 640, 10
WORLD = landscape(800, 1400)
HORIZON = 0.55 * 800 - 400


def shift(x, y):
    return np.array([[1, 0, x], [0, 1, y], [0, 0, 1.0]])


def turned(focal, *angles):
    lens = np.diag([focal, focal, 1.0])
    return lens @ cv2.Rodrigues(np.array(angles, float))[0] @ np.linalg.inv(lens)


MOVES = {
    "tripod": lambda t: np.eye(3),
    "sliding crop": lambda t: shift(140 * t, -24 * t),
    "pan": lambda t: turned(560, 0, 0.22 * t, 0),
    "wide pan": lambda t: turned(360, 0, 0.25 * t, 0),
    "tilt and roll": lambda t: turned(560, 0.06 * t, 0, 0.1 * t),
    "zoom": lambda t: np.diag([1 - 0.2 * t, 1 - 0.2 * t, 1]),
}


def followed(frames, horizon):
    tracking, noise, analyser = None, np.random.default_rng(0), MotionAnalyser(HEIGHT, WIDTH)
    for rgb in frames:
        valid = np.pad(np.ones(rgb[8:-8, 8:-8].shape[:2], np.uint8), 8)
        grey = as_bytes(rgb[..., 1] + noise.normal(0, 0.006, rgb.shape[:2]))
        sky = (rgb[..., 2] > 0.8).astype(np.float32)
        motion = analyser.step(Planes(grey / np.float32(255), np.zeros((2, *grey.shape), np.float32)))
        tracking = (
            start_tracking(grey, horizon, valid)
            if tracking is None
            else track(tracking, grey, sky, valid, motion)
        )
    return tracking.pose


def seen(move):
    view = shift(699.5, 399.5) @ move @ shift(0.5 - WIDTH / 2, 0.5 - HEIGHT / 2)
    return cv2.warpPerspective(WORLD, view, (WIDTH, HEIGHT), flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP)


def slip_px(pose, move):
    points = image_points(np.array([[40.0, 320, 480, 40, 480], [20, 20, 20, 140, 140]]), (HEIGHT, WIDTH))
    true = move @ np.vstack([points * WIDTH, np.ones(5)])
    found = pose.on_canvas(points)[0] * WIDTH + [[0], [HORIZON]]
    return np.hypot(*(found - true[:2] / true[2])).max()


@pytest.mark.parametrize("name", MOVES)
def test_a_sky_without_texture_follows_the_scenery(name):
    pose = followed((seen(MOVES[name](step / STEPS)) for step in range(STEPS + 1)), HORIZON / WIDTH)
    assert slip_px(pose, MOVES[name](1)) < 1.33  # 2 px at 540p


@pytest.mark.parametrize("name", ["tripod", "pan", "zoom"])
def test_a_person_in_front_does_not_drag_the_sky(name):
    person = cv2.resize(np.random.default_rng(1).random((30, 18, 3), np.float32) * 0.7, (180, 300))

    def frame(step):
        rgb = seen(MOVES[name](step / STEPS))
        rgb[60:, 160 + 6 * step : 340 + 6 * step] = person
        return rgb

    assert slip_px(followed(map(frame, range(STEPS + 1)), HORIZON / WIDTH), MOVES[name](1)) < 1.33


def test_a_passing_sign_before_a_blank_horizon_does_not_drag_the_sky():
    sign = cv2.resize(np.random.default_rng(1).random((10, 10, 3), np.float32) * 0.7, (70, 70))

    def frame(step):
        rgb = seen(np.eye(3))
        rgb[:200], rgb[200:290] = 0.9, 0.5
        rgb[140:210, 540 - 5 * step : 610 - 5 * step] = sign
        return rgb

    assert slip_px(followed(map(frame, range(STEPS + 1)), HORIZON / WIDTH), np.eye(3)) < 1.33


def test_walking_forward_is_no_zoom():
    first, (y, x) = seen(np.eye(3)), np.mgrid[:HEIGHT, :WIDTH].astype(np.float32)
    horizon = HEIGHT / 2 + HORIZON
    growth = 0.01 + 0.4 * np.clip((y - horizon) / 140, 0, 1)
    scales = (1 + growth * step / STEPS for step in range(STEPS + 1))
    frames = (
        cv2.remap(first, 320 + (x - 320) / s, horizon + (y - horizon) / s, cv2.INTER_LINEAR) for s in scales
    )
    assert abs(followed(frames, HORIZON / WIDTH).zoom) < 0.01  # the ground grew by up to 40 %


def test_a_full_turn_is_tracked_as_one():
    panorama, focal, steps = landscape(360, 1760, skyline=0.5), 280, 90
    y, x = np.mgrid[:180, :320].astype(np.float32) - np.float32([[[89.5]], [[159.5]]])
    across, down = np.arctan2(x, focal) * 1760 / (2 * np.pi), 180 + focal * y / np.hypot(x, focal)
    frames = (
        cv2.remap(panorama, (across + 1760 * step / steps).astype("f4"), down, 1, borderMode=cv2.BORDER_WRAP)
        for step in range(steps + 1)
    )
    pose = followed(frames, 0.0)
    assert pose.pan * np.sqrt(pose.wide) == pytest.approx(2 * np.pi, rel=0.02)
    assert abs(pose.tilt) < 0.01
    assert abs(pose.roll) < 0.02


@pytest.mark.parametrize("horizon", [0.0, 0.25])
def test_the_canvas_has_no_seam_and_repeats_after_a_full_turn(horizon):
    points = np.array([[-0.4, 0.0, 0.4], [-0.2, -0.1, 0.0]])
    poses = [CameraPose(pan=pan, horizon=horizon) for pan in np.linspace(0, 2 * np.pi, 400)]
    path = np.array([pose.on_canvas(points)[0] for pose in poses])
    assert np.abs(np.diff(path, axis=0)).max() < 0.04
    turn = poses[0].turn
    assert path[-1] == pytest.approx(path[0] + [[turn], [0]])
    layout = SkyLayout(1, horizon, 0.3, 1.0, 0.2, 1.0)
    first, again = (list(clouds_in(layout, (x - 0.5, -0.4, x + 0.5, 0), turn, False)) for x in (0, turn))
    assert [cloud.seed for cloud in first] == [cloud.seed for cloud in again] != []

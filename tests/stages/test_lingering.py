"""A faded title leaves nothing, a found person is drawn soon, and a cut keeps a face's tone."""

from pathlib import Path

import cv2
import numpy as np
import pytest

import scenivid
from scenivid.motion.ghosts import find_ghosts
from scenivid.perception import people_parser

SKY = np.linspace((120, 160, 220), (220, 200, 180), 96)[:, None].repeat(160, 1)
TITLE = cv2.putText(np.zeros((96, 160), np.uint8), "TRIP", (20, 60), 0, 1.5, 1, 4)[..., None]


@pytest.fixture(scope="module")
def portrait():
    demo = Path(__file__).parents[2] / "examples" / "demo.mp4"
    return next(iter(scenivid.frames(demo, style="none", start=1.25, duration=0.1))).pixels


def draw(frames, style="scene"):
    settings = scenivid.StylizeSettings(style, device="cpu", inference_size="full")
    with scenivid.FrameStylizer(settings, *frames[0].shape[1::-1]) as stylize:
        return np.float32([stylize(np.uint8(frame)).copy() for frame in frames])


@pytest.mark.parametrize("style", ["scene", "aozora"])
@pytest.mark.parametrize("length", [5, 14])
def test_a_title_that_fades_out_leaves_no_ghost_in_identical_frames(style, length):
    drawn = draw([SKY * (1 - opacity * TITLE) for opacity in (*np.linspace(0.8, 0, length), 0, 0)], style)
    contrasts = ((drawn - drawn.mean(2, keepdims=True)) * TITLE).sum((1, 2, 3))
    assert abs(contrasts[-1] / contrasts[0]) < 0.01


def test_grain_blur_and_misalignment_are_no_ghosts():
    rng = np.random.default_rng(0)
    scene = cv2.GaussianBlur(rng.random((96, 160), np.float32), (0, 0), 1.5)
    grainy = [scene + 0.03 * rng.standard_normal(scene.shape, np.float32) for _ in range(2)]
    for frame, mean in grainy, (cv2.blur(scene, (3, 3)), scene), (scene, np.roll(scene, 1, 1)):
        assert find_ghosts(frame[None], mean[None], mean[None], 1 / 255).max() == 0


def test_a_person_whom_the_first_frame_missed_is_a_cel_after_twelve_frames(portrait, monkeypatch):
    small = cv2.resize(portrait, (256, 144), interpolation=cv2.INTER_AREA)
    frames = np.random.default_rng(0).normal(small, 1, (12, *small.shape)).clip(0, 255)
    expected = draw(frames)
    parser, weights = people_parser.people_parser(True), iter([0, 0])
    monkeypatch.setattr(people_parser, "people_parser", lambda _: lambda rgb: parser(rgb) * next(weights, 1))
    errors = np.square(draw(frames) - expected).mean((1, 2, 3))
    assert errors[-1] < 0.25 * errors[0]


def test_a_dim_face_keeps_its_tone_in_a_close_up(portrait):
    parser = people_parser.people_parser()
    wide = cv2.resize(portrait, (512, 288))
    face = cv2.resize(parser(wide / np.float32(255))[people_parser.FACE], (512, 288))
    centre = np.argwhere(face > 0.9).mean(0)[::-1]
    close = [cv2.resize(cv2.getRectSubPix(one, (200, 112), centre), (512, 288)) for one in (wide, face)]
    tones = [
        np.median(cv2.cvtColor(draw([0.45 * image])[0] / 255, cv2.COLOR_RGB2Lab)[mask > 0.9, 0])
        for image, mask in ((wide, face), close)
    ]
    assert np.ptp(tones) < 5

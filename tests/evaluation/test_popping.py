"""Popping and lag on synthetic drawings with known faults, measured with the estimated flow."""

import json

import cv2
import numpy as np
import pytest
from shot_flicker import measure_frames

from scenivid.cli import main
from scenivid.evaluation.popping import PoppingMeter
from scenivid.evaluation.warping import PairFlow

FRAMES = 6
EVENT = 3
"""The frame in which each fault happens."""
SCALE = 4
"""Scenes are drawn this much larger, so that they can move by fractions of a pixel."""
PAN = (5, 2)
"""Motion in pixels of the scene: 1.25 and 0.5 pixels of a frame."""
X, Y = 600, 360
"""Where faults are in the scene."""


def photograph():
    noise = np.random.default_rng(0).uniform(70, 150, (30, 40, 3))
    return cv2.resize(noise, (1000, 760), interpolation=cv2.INTER_CUBIC).astype(np.uint8)


def drawing():
    scene = np.full_like(photograph(), 210)
    for x, y, radius in np.random.default_rng(1).integers(30, (400, 700, 120), (14, 3)).tolist():
        cv2.circle(scene, (x, y), radius, (20, 20, 30), 2 * SCALE + 1)
    return scene


def film(scenes, step=PAN):
    views = [scene[t * step[1] :, t * step[0] :][:720, :960] for t, scene in enumerate(scenes)]
    return [cv2.resize(view, (240, 180), interpolation=cv2.INTER_AREA) for view in views]


def switch(before, after, at=EVENT):
    return [before] * at + [after] * (FRAMES - at)


def digit(text):
    return cv2.putText(photograph(), text, (X - 25, Y + 25), cv2.FONT_HERSHEY_SIMPLEX, 2.5, (255,) * 3, 10)


def measure(source, output):
    frames = np.stack([source, output], 1).transpose(0, 1, 4, 2, 3).astype(np.float32, order="C") / 255
    return measure_frames(frames, 2)[1]


def assert_at_the_fault(hotspot):
    assert hotspot.frame == EVENT
    assert (hotspot.x, hotspot.y) == pytest.approx((X / SCALE, Y / SCALE), abs=hotspot.side / 2)


def test_a_rigidly_moving_drawing_does_not_pop_although_its_warping_error_is_high():
    result = measure(film([photograph()] * FRAMES), film([drawing()] * FRAMES))
    assert result.e_warp_over_source > 10
    # Only the slivers between crossing lines change their level as they move over the pixel grid.
    assert result.popping.mean < 5e-4 and result.popping.peak < 0.03
    assert result.lag.worst is None


def test_a_blinking_stroke_is_found():
    scenes = [cv2.line(drawing(), (X - 30, Y), (X + 30, Y), (20, 20, 30), SCALE)] * FRAMES
    scenes[EVENT] = drawing()
    result = measure(film([photograph()] * FRAMES), film(scenes))
    assert_at_the_fault(result.popping.worst)
    assert result.popping.peak > 0.04  # 15 pixels of a window of 18×18


def test_a_switched_face_is_found_beside_a_larger_change_of_the_source():
    def face(skin, eye_radius):
        scene = cv2.circle(drawing(), (X, Y), 36, skin, -1)
        for side in (-15, 15):
            cv2.circle(scene, (X + side, Y - 8), eye_radius, (30, 30, 60), -1)
        return scene

    source = film([photograph()] * FRAMES)
    output = film(switch(face((230, 190, 160), 4), face((245, 205, 180), 10)))
    assert measure(source, output).popping.mean < 0.002
    for frame in (source[-1], output[-1]):
        frame[130:170, 180:220] += 40
    result = measure(source, output)
    assert_at_the_fault(result.popping.worst)
    assert result.popping.peak > 0.4


@pytest.mark.parametrize("step", [(0, 0), PAN])
def test_a_stale_digit_is_found_and_a_prompt_one_of_less_contrast_is_not(step):
    source = film(switch(digit("1"), digit("0")), step)
    stale = measure(source, film([digit("1")] * FRAMES, step))
    assert_at_the_fault(stale.lag.worst)
    assert stale.lag.peak > 0.1
    assert measure(source, [255 - frame // 2 for frame in source]).lag.worst is None


def test_a_frozen_video_lags_wherever_the_source_changes():
    source = film([np.minimum(drawing(), photograph() + 80)] * FRAMES, (8, 0))
    assert measure(source, source[:1] * FRAMES).lag.mean > 0.95


def test_popping_follows_its_definition():
    random = np.random.default_rng(0)
    before, now = random.integers(100, 160, (2, 3, 20, 24))
    pair = PairFlow(random.uniform(-3, 3, (20, 24, 2)).astype(np.float32), random.random((20, 24)) < 0.8)
    pops = []
    for y, x in np.argwhere(pair.visible):
        u, v = np.rint(pair.flow[y, x]).astype(int) + np.array([x, y])
        if 0 <= u < 24 and 0 <= v < 20:
            near = now[:, max(0, v - 1) : v + 2, max(0, u - 1) : u + 2]
            pixel = before[:, y, x]
            pops.append(any(pixel > near.max((1, 2)) + 8) or any(pixel < near.min((1, 2)) - 8))
    shares = PoppingMeter(1).add(1, np.float32(before[None] / 255), np.float32(now[None] / 255), pair)
    assert 0 < shares["popping"][0] == pytest.approx(np.mean(pops))


def test_the_command_reports_a_late_digit_as_lag_and_then_as_popping(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr("scenivid.evaluation.flicker.find_spec", lambda _: None)  # no perceptual metrics
    words = ["eval", "flicker", "--json", "--device", "cpu", "--report", str(tmp_path)]
    for name, at in ("source", EVENT), ("styled", EVENT + 2):
        (tmp_path / name).mkdir()
        for index, frame in enumerate(film(switch(digit("1"), digit("0"), at), (0, 0))):
            close_up = frame[60:120, 110:190].repeat(3, 0).repeat(3, 1)  # enough pixels for a mean lag
            cv2.imwrite(str(tmp_path / name / f"{index}.png"), close_up)
        words += [f"--{name}", str(tmp_path / name)]
    with pytest.raises(SystemExit, match="0"):
        main(words)
    printed = capsys.readouterr()
    data = json.loads(printed.out)
    assert {name: spot["frame"] for name, spot in data["hotspots"].items()} == {
        "lag": 3,
        "trailing": 3,
        "popping": 5,
        "flicker": 5,
    }
    assert data["lag"] > 0.9 and data["lag_worst"] == data["hotspots"]["lag"]["share"]
    assert data["curves"]["popping"]["output"][-1] > data["popping"] > 0
    page = (tmp_path / "flicker.html").read_text("utf-8")
    for name in "popping", "lag":
        assert f"worst {name}:" in printed.err and f'alt="worst {name}"' in page

"""Whole videos, rendered from file to file with the real models, match their references and don't flicker.

After an intended change, renew the references with `make references`, and look at them. They are adapted from
examples/demo.mp4, and have its credits and its licence.
"""

import os
from pathlib import Path

import cv2
import numpy as np
import pytest
from footage import demo_frames, encode, paint, read_frames
from PIL import Image
from shot_flicker import measure_frames

from scenivid.weights.wheel import FACES

REFERENCES = Path(__file__).with_name("references")
SHOTS = 3
SHOT_FRAMES = 12
COMPARED = [4, 11]
"""The frames of each shot that the references hold."""
GRAIN = 3
"""In 8-bit levels. Two shots are moving photographs, which would hardly flicker without it."""
BLOCK = 16, 16
LIMITS = {"anime": (8, 0.25), "scene": (8, 0.1), "aozora": (5, 0.04), "painted": (8, 0.2)}
"""The mean difference in the worst block, in 8-bit levels, and the popping, in percent.

JPEG and another processor's rounding give a difference of 2. Without deflickering or the history of surfaces,
it is at least 10, and without faces, paints or the sky at least 27.
The popping is 0.233, 0.087, 0.023 and 0.168. The source's is 0.356.
"""
needs_faces = pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    shots = np.split(np.stack(demo_frames()), SHOTS)
    frames = np.concatenate([shot[:SHOT_FRAMES] for shot in shots])
    grain = np.random.default_rng(0).normal(0, GRAIN, (*frames.shape[:3], 1))
    path = tmp_path_factory.mktemp("reference") / "in.mp4"
    options = "-sws_flags bitexact+accurate_rnd -pix_fmt yuv420p -crf 0 -preset ultrafast"
    return encode(np.uint8((frames + grain).clip(0, 255)), path, options)


def keyframes(frames, folder):
    for shot, frame in enumerate(frames[::SHOT_FRAMES]):
        Image.fromarray(paint(frame)).save(path := folder / f"key-{shot}.png")
        yield f"{path}@{shot * SHOT_FRAMES / 24}"


@pytest.mark.parametrize(
    "name",
    [pytest.param("anime", marks=needs_faces), "scene", "aozora", pytest.param("painted", marks=needs_faces)],
)
def test_a_video_matches_its_reference_and_hardly_pops(name, source, run_in_base, tmp_path):
    filmed = read_frames(source)
    options = {"painted": list(keyframes(filmed, tmp_path))} if name == "painted" else {"style": name}
    error, _ = run_in_base("stylize", source, tmp_path / "out.mp4", options | {"precision": "fp32", "crf": 0})
    assert error is None, error
    frames = read_frames(tmp_path / "out.mp4")
    assert frames.shape == filmed.shape

    sheet = np.vstack([np.hstack(shot[COMPARED]) for shot in np.split(frames, SHOTS)])
    reference = REFERENCES / f"{name}.jpg"
    if os.environ.get("SCENIVID_RENEW_REFERENCES"):
        Image.fromarray(sheet).save(reference, quality=95, subsampling=0)
    Image.fromarray(sheet).save(tmp_path / "sheet.png")
    difference = cv2.absdiff(sheet, cv2.imread(str(reference), cv2.IMREAD_COLOR_RGB)).mean(2)
    _, worst, _, place = cv2.minMaxLoc(cv2.blur(difference, BLOCK))
    pairs = np.moveaxis(np.stack([filmed, frames], 1), 4, 2) / np.float32(255)
    popping = 100 * np.mean([measure_frames(shot, 2)[1].popping.mean for shot in np.split(pairs, SHOTS)])
    most_difference, most_popping = LIMITS[name]
    assert worst < most_difference, f"compare {tmp_path / 'sheet.png'} with {reference} at {place}"
    assert popping < most_popping


@needs_faces
@pytest.mark.parametrize("character", [[], ["skin=#8D5A3C,hair=teal"]])
def test_the_frames_after_flashes_look_like_those_before(character, run_in_base, tmp_path):
    portrait = cv2.resize(demo_frames()[30][:, 80:350], (160, 160), interpolation=cv2.INTER_AREA)
    gains = np.array([1, 1, 1, 2, 1, 1, 2, 1.5, 1, 1])
    frames = [cv2.convertScaleAbs(portrait, alpha=0.55 * gain) for gain in gains]
    source = encode(frames, tmp_path / "in.mkv", "-c:v ffv1")
    error, steps = run_in_base("frames", source, tmp_path / "out", {"style": "anime", "character": character})
    assert error is None and "paints" in steps
    drawn = read_frames(tmp_path / "out")[gains == 1]
    for part in drawn, drawn[:, 45:80, 65:95]:  # the frame, and the face
        assert np.ptp(np.median(part, (1, 2)), axis=0).max() <= 3

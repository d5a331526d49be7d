"""A face that returns from a brief cutaway is its person's character at once."""

import numpy as np
import pytest
from actors import Actor, Studio
from test_cast_runs import NO_MODELS, SETTINGS
from test_composited_runs import write
from test_people import drawn, has_eyes, people
from test_people_runs import PORTRAITS

from scenivid.engine import stylize
from scenivid.video.open import open_video
from scenivid.weights.wheel import FACES

pytestmark = pytest.mark.torch

SHOT_FRAMES = 6
FACE = np.s_[:, 120:220, 120:200]


@pytest.mark.parametrize("level", [0, 255], ids=["black", "white"])
@pytest.mark.parametrize("length", [1, 3])
def test_a_face_is_drawn_at_once_after_blank_frames_that_are_no_cut(monkeypatch, level, length):
    studio = Studio(monkeypatch)
    layer = people(studio)
    for _ in range(3):
        before = drawn(layer, studio, Actor())
    for _ in range(length):
        layer(studio.scene(retouch=lambda image: np.full_like(image, level)))
    for _ in range(3):
        after = drawn(layer, studio, Actor())
        assert has_eyes(after, Actor())
        assert abs(after - before).mean() < 0.005  # a filmed face differs ten times as much


@pytest.mark.slow
@pytest.mark.skipif(not FACES.is_cached, reason=NO_MODELS)
def test_a_portrait_looks_the_same_after_each_cutaway_to_another_person(tmp_path, monkeypatch):
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    main, other = map(np.ascontiguousarray, np.hsplit(PORTRAITS, 2))
    frames = [main] * SHOT_FRAMES
    for length in 1, 2, 3, 4:
        frames += [other] * length + [main] * SHOT_FRAMES
    stylize(write(tmp_path / "in.mkv", frames, 25), tmp_path / "out.mkv", SETTINGS)
    with open_video(tmp_path / "out.mkv") as reader:
        results = [clip.array[0][FACE].astype(int) for clip in reader.clips(1)]
    returned = [result for result, frame in zip(results, frames, strict=True) if frame is main]
    assert max(abs(result - results[0]).mean() for result in returned) < 2  # 8-bit levels

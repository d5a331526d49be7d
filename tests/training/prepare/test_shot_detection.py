"""Shot detection: where shots begin, which frame represents each, and resuming in the middle of a video."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from synthetic_shots import add_bars, scene, shot, title_card, write_video

from scenivid.training.prepare.shots import DetectedShot, detect_shots, open_skipping_errors

pytestmark = pytest.mark.torch


@pytest.fixture(scope="module")
def video(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Four shots: the second is sharp only at its tenth frame, the third is short."""
    focus = shot(scene(2), 20, lambda index: 0.2 * abs(index - 10))
    parts = [shot(scene(1), 15), focus, shot(title_card(), 5), add_bars(shot(scene(4), 18), 30)]
    return write_video(
        tmp_path_factory.mktemp("video") / "video.mp4", [frame for part in parts for frame in part]
    )


def detect(video: Path, stop_after: int | None = None) -> list[DetectedShot]:
    with open_skipping_errors(video) as reader:
        shots = []
        for detected in detect_shots(reader):
            shots.append(detected)
            if len(shots) == stop_after:
                break
        return shots


def test_shots_are_found_with_their_sharpest_frame(video: Path) -> None:
    shots = detect(video)
    assert [(detected.first, detected.last) for detected in shots] == [(0, 14), (15, 34), (35, 39), (40, 57)]
    assert abs(shots[1].best.number - 25) <= 1
    assert all(detected.first <= detected.best.number <= detected.last for detected in shots)
    assert shots[0].best.number >= 3 and shots[3].best.number <= 54  # not where a dissolve would be
    assert shots[1].best.seconds == pytest.approx(shots[1].best.number / 25)


def test_a_video_resumes_at_any_shot_as_if_it_had_never_stopped(video: Path) -> None:
    all_shots = detect(video)
    for number in (1, 2, 3):
        resume = detect(video, number)[-1].resume
        with open_skipping_errors(video, resume.seconds) as reader:
            rest = list(detect_shots(reader, resume))
        assert len(rest) == len(all_shots) - number
        for detected, other in zip(rest, all_shots[number:], strict=True):
            assert (detected.first, detected.last, detected.best.number) == (
                other.first,
                other.last,
                other.best.number,
            )
            assert detected.best.seconds == other.best.seconds and detected.resume == other.resume
            assert np.array_equal(detected.best.image, other.best.image)


def test_long_shots_can_give_more_than_one_frame(video: Path) -> None:
    with open_skipping_errors(video) as reader:
        shots = list(detect_shots(reader, every_s=0.3))
    assert [(detected.first, detected.last) for detected in shots][:3] == [(0, 7), (8, 14), (15, 22)]


def test_stopping_discards_the_unfinished_shot(video: Path) -> None:
    calls: list[int] = []

    def stop() -> bool:
        calls.append(1)
        return len(calls) > 30

    with open_skipping_errors(video) as reader:
        assert [(detected.first, detected.last) for detected in detect_shots(reader, stop=stop)] == [(0, 14)]


def test_times_count_from_the_first_frame(tmp_path: Path) -> None:
    path = write_video(tmp_path / "a.mp4", shot(scene(1), 4))
    with open_skipping_errors(path) as reader:
        assert next(iter(detect_shots(reader))).resume.seconds == Fraction(3, 25)

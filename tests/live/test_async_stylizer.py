"""Live frames are warped from the last model output while the next one is computed."""

from __future__ import annotations

import threading
from collections.abc import Iterator

import numpy as np
import pytest
import scenes

from scenivid.engine import StylizeSettings
from scenivid.engine.stream import FrameStylizer
from scenivid.errors import InputError
from scenivid.live.async_stylizer import AsyncStylizer

pytestmark = pytest.mark.torch
HEIGHT, WIDTH = 96, 128


class Darker(FrameStylizer):
    """Half as bright, as soon as it may."""

    def __init__(self) -> None:
        super().__init__(StylizeSettings(style="none", device="cpu"), WIDTH, HEIGHT)
        self.calls = 0
        self.fails = False
        self.may = threading.Event()
        self.may.set()

    def __call__(self, pixels: np.ndarray) -> np.ndarray:
        self.calls += 1
        assert self.may.wait(20)
        if self.fails:
            raise InputError("no picture")
        return pixels // 2


@pytest.fixture
def following() -> Iterator[tuple[AsyncStylizer, Darker]]:
    style = Darker()
    follower = AsyncStylizer(style, WIDTH, HEIGHT)
    yield follower, style
    follower.close()


def shot(seed: int = 0) -> list[np.ndarray]:
    planar = scenes.pan(6, HEIGHT, WIDTH, 2, seed) * 200 + 20
    return list(planar.permute(0, 2, 3, 1).numpy().astype(np.uint8))


def test_warped_frames_resemble_the_models_output(following: tuple[AsyncStylizer, Darker]) -> None:
    for frame in shot():
        styled = following[0](frame)
        assert np.abs(styled[8:-8, 8:-8] - frame[8:-8, 8:-8] / 2).mean() < 3


def test_frames_continue_during_inference(following: tuple[AsyncStylizer, Darker]) -> None:
    follower, style = following
    first, *others = shot()
    follower(first)
    style.may.clear()
    for frame in others:
        assert np.abs(follower(frame)[8:-8, 8:-12] - frame[8:-8, 8:-12] / 2).mean() < 3
    style.may.set()
    follower.close()  # on a busy machine, the thread may not have begun yet
    assert style.calls == 2


def test_a_new_shot_and_unmatched_frames_wait_for_the_model(following: tuple[AsyncStylizer, Darker]) -> None:
    follower, style = following
    frame = shot()[0]
    follower(frame)
    other = np.random.default_rng(0).integers(0, 255, frame.shape, np.uint8)
    assert np.abs(follower(other) - other / 2.0).mean() < 8 and style.calls == 2


def test_an_error_of_the_model_reaches_the_caller(following: tuple[AsyncStylizer, Darker]) -> None:
    following[1].fails = True
    with pytest.raises(InputError, match="no picture"):
        following[0](shot()[0])

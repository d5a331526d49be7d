"""The renderer moves the strokes of keyframes to any frame, without fading them."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from scenes import pan, texture

from scenivid.errors import CheckpointError
from scenivid.keyframe_rendering.correspondences import (
    Correspondences,
    compose,
    compose_upsampled,
    identity_map,
    sample_exemplars,
)
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.keyframe_rendering.storage import TrackedFrame, save_interval

pytestmark = pytest.mark.torch
SIZE = (120, 200)
CAMERA = pan(8, *SIZE, 2).numpy()
FRAMES = [(frame.transpose(1, 2, 0) * 255).round().astype(np.uint8) for frame in CAMERA]


def painting(number: int) -> np.ndarray:
    """A frame with a dark square painted on it, whose left side is at 80 − 2 · number."""
    after = FRAMES[number].copy()
    after[40:70, 80 - 2 * number : 110 - 2 * number] //= 4
    return after


def tracked_frame(number: int, index: int = 0, shot: int = 0) -> TrackedFrame:
    """A tracked frame of a camera that moves two pixels per frame."""
    mapping = identity_map(SIZE, index)
    mapping.offset[0] = 2 * number
    return TrackedFrame(Fraction(number, 25), shot, FRAMES[number], mapping)


def relative_error(result: np.ndarray, number: int) -> float:
    """A result's error against the painting of that frame, divided by the unpainted frame's error."""
    expected = painting(number).transpose(2, 0, 1) / 255
    return float(
        np.abs(result - expected)[..., 20:170].mean() / np.abs(CAMERA[number] - expected)[..., 20:170].mean()
    )


def test_strokes_follow_the_scene_between_two_tracked_frames(tmp_path: Path) -> None:
    save_interval([painting(0)], [tracked_frame(6), tracked_frame(0)], file := tmp_path / "interval.npz")
    renderer = KeyframeRenderer(file)
    assert renderer.short_side == SIZE[0]
    assert (
        np.abs(renderer.render_planes(CAMERA[0], Fraction(0)) - painting(0).transpose(2, 0, 1) / 255).max()
        < 0.02
    )
    for number in (2, 3, 6):
        assert relative_error(renderer.render_planes(CAMERA[number], Fraction(number, 25)), number) < 0.15


def test_a_frame_from_elsewhere_is_recognised_by_what_it_shows(tmp_path: Path) -> None:
    other = (texture(*SIZE, 9)[0].numpy().transpose(1, 2, 0) * 255).astype(np.uint8)
    later = TrackedFrame(Fraction(9), 1, other, identity_map(SIZE, 1))
    save_interval(
        [painting(0), other], [tracked_frame(0), tracked_frame(6), later], file := tmp_path / "interval.npz"
    )
    assert relative_error(KeyframeRenderer(file).render_planes(CAMERA[1], Fraction(9)), 1) < 0.15


def test_a_missing_or_damaged_file_says_what_to_do(tmp_path: Path) -> None:
    (tmp_path / "interval.npz").write_bytes(b"PK nothing")
    for name in ("interval.npz", "none.npz"):
        with pytest.raises(CheckpointError, match=r"missing or damaged: give --painted again"):
            KeyframeRenderer(tmp_path / name)


def two_objects() -> Correspondences:
    """The left half refers to one exemplar, and the right half to another, with an offset of nine pixels."""
    offset = np.zeros((2, 20, 30), np.float32)
    offset[0, :, 15:] = 9
    return Correspondences(offset, np.repeat([0, 1], 15).astype(np.int16)[None].repeat(20, 0), offset[0] == 0)


def test_offsets_of_two_objects_are_never_mixed() -> None:
    still = np.zeros((2, 60, 90), np.float32)
    for other, scale in (
        (compose(two_objects(), still[:, :20, :30] + 0.4), 1),
        (compose_upsampled(two_objects(), still), 3),
    ):
        steps = other.offset[0] / scale - (0.4 if scale == 1 else 0)
        assert set(np.unique(steps.round(3))) == {0, 9} and set(np.unique(other.index)) == {0, 1}


def test_in_a_larger_frame_borders_move_by_its_own_pixels() -> None:
    for step in range(4):
        flow = np.zeros((2, 60, 90), np.float32)
        flow[0] = -step
        assert (compose_upsampled(two_objects(), flow).index.argmax(axis=1) == 45 + step).all()


def test_each_pixel_is_sampled_from_its_own_exemplar() -> None:
    dark, light = np.zeros((*SIZE, 3), np.uint8), np.full((*SIZE, 3), 200, np.uint8)
    mapping = identity_map(SIZE, 3)
    mapping.index[:, 100:] = 5
    result = sample_exemplars({3: dark, 5: light}, mapping)
    assert result[:, :100].max() == 0 and result[:, 100:].min() == 200

"""Strokes of painted frames appear in all others, where their pixels have moved to, as strong as ever."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from scenes import pan, texture

from scenivid.errors import CheckpointError
from scenivid.keyframes.rendering.correspondences import (
    Correspondences,
    compose,
    compose_upsampled,
    identity_map,
    sample_exemplars,
)
from scenivid.keyframes.rendering.renderer import KeyframeRenderer, TrackedFrame, save_interval

SIZE = (120, 200)
CAMERA = pan(8, *SIZE, 2).numpy()
FRAMES = [(frame.transpose(1, 2, 0) * 255).round().astype(np.uint8) for frame in CAMERA]


def painting(number: int) -> np.ndarray:
    """A frame with a dark square painted on it, whose left side is at 80 − 2 · number."""
    after = FRAMES[number].copy()
    after[40:70, 80 - 2 * number : 110 - 2 * number] //= 4
    return after


def station(number: int, key: int = 0, shot: int = 0) -> TrackedFrame:
    """A frame whose places are known, as the camera moves two pixels a frame."""
    places = identity_map(SIZE, key)
    places.shift[0] = 2 * number
    return TrackedFrame(Fraction(number, 25), shot, FRAMES[number], places)


def apart(made: np.ndarray, number: int) -> float:
    """How far a result is from the painting of that frame, over how far the bare frame is."""
    aim = painting(number).transpose(2, 0, 1) / 255
    return float(np.abs(made - aim)[..., 20:170].mean() / np.abs(CAMERA[number] - aim)[..., 20:170].mean())


def test_between_two_stations_strokes_lie_on_what_they_were_painted_on(tmp_path: Path) -> None:
    save_interval([painting(0)], [station(6), station(0)], file := tmp_path / "film.npz")
    film = KeyframeRenderer(file)
    assert film.short_side == SIZE[0]
    assert np.abs(film.painted(CAMERA[0], Fraction(0)) - painting(0).transpose(2, 0, 1) / 255).max() < 0.02
    for number in (2, 3, 6):
        assert apart(film.painted(CAMERA[number], Fraction(number, 25)), number) < 0.15


def test_a_frame_from_elsewhere_is_recognised_by_what_it_shows(tmp_path: Path) -> None:
    other = (texture(*SIZE, 9)[0].numpy().transpose(1, 2, 0) * 255).astype(np.uint8)
    later = TrackedFrame(Fraction(9), 1, other, identity_map(SIZE, 1))
    save_interval([painting(0), other], [station(0), station(6), later], file := tmp_path / "film.npz")
    assert apart(KeyframeRenderer(file).painted(CAMERA[1], Fraction(9)), 1) < 0.15


def test_a_file_of_an_earlier_version_opens(tmp_path: Path) -> None:
    known = np.ones(SIZE, np.bool_)
    np.savez(tmp_path / "keys.npz", before0=FRAMES[0], after0=painting(0), known0=known)
    for _ in range(2):
        assert apart(KeyframeRenderer(tmp_path / "keys.npz").painted(CAMERA[2], Fraction(7)), 2) < 0.15


def test_a_missing_or_damaged_file_says_what_to_do(tmp_path: Path) -> None:
    (tmp_path / "film.npz").write_bytes(b"PK nothing")
    for name in ("film.npz", "none.npz"):
        with pytest.raises(CheckpointError, match=r"missing or damaged: give --painted again"):
            KeyframeRenderer(tmp_path / name)


def two_things() -> Correspondences:
    """The left one is painted in one picture, the right one in another, nine pixels off."""
    shift = np.zeros((2, 20, 30), np.float32)
    shift[0, :, 15:] = 9
    return Correspondences(shift, np.repeat([0, 1], 15).astype(np.int16)[None].repeat(20, 0), shift[0] == 0)


def test_places_of_two_things_are_never_mixed() -> None:
    still = np.zeros((2, 60, 90), np.float32)
    for other, scale in (
        (compose(two_things(), still[:, :20, :30] + 0.4), 1),
        (compose_upsampled(two_things(), still), 3),
    ):
        steps = other.shift[0] / scale - (0.4 if scale == 1 else 0)
        assert set(np.unique(steps.round(3))) == {0, 9} and set(np.unique(other.key)) == {0, 1}


def test_in_a_larger_frame_borders_move_by_its_own_pixels() -> None:
    for step in range(4):
        way = np.zeros((2, 60, 90), np.float32)
        way[0] = -step
        assert (compose_upsampled(two_things(), way).key.argmax(axis=1) == 45 + step).all()


def test_paint_comes_from_the_painting_that_a_place_names() -> None:
    dark, light = np.zeros((*SIZE, 3), np.uint8), np.full((*SIZE, 3), 200, np.uint8)
    places = identity_map(SIZE, 3)
    places.key[:, 100:] = 5
    made = sample_exemplars({3: dark, 5: light}, places)
    assert made[:, :100].max() == 0 and made[:, 100:].min() == 200

"""Paintings are followed through a film: as strong as on the first day, with one origin for each place."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from paintings import scene

from scenivid.keyframes.pieces import PatchSource, guide_channels, match_patches
from scenivid.keyframes.propagate import IntervalPropagator, KeyframeInterval
from scenivid.keyframes.rendering.correspondences import sample_exemplars
from scenivid.keyframes.rendering.flow import fill_flat_areas, texture_confidence
from scenivid.keyframes.rendering.storage import TrackedFrame
from scenivid.keyframes.stations import FrameSampler
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

SIZE = (120, 180)
ALL = np.ones(SIZE, np.bool_)
WIDE = scene(1, 300, 140)


def view(number: int) -> Bitmap:
    """A camera moves three pixels a frame."""
    return np.ascontiguousarray(WIDE[: SIZE[0], 3 * number : 3 * number + SIZE[1]])


VIEWS = [view(number) for number in range(12)]


def strokes(picture: Bitmap) -> Bitmap:
    """A painting with fine marks all over."""
    marks = np.random.default_rng(0).integers(0, 120, (*picture.shape[:2], 1))
    return np.asarray(picture // 2 + cv2.GaussianBlur(marks.astype(np.uint8), (3, 3), 0)[..., None], np.uint8)


def strength(picture: Bitmap) -> float:
    """Energy above a blur."""
    grey = cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY).astype(np.float32)
    return float(np.square(grey - cv2.GaussianBlur(grey, (0, 0), 4)).mean())


def follow(
    folder: Path, keys: Sequence[int], frames: Sequence[Bitmap] = VIEWS
) -> tuple[dict[Fraction, TrackedFrame], list[Bitmap]]:
    """The stations from a keyframe to the end, or to a second one, and all paintings."""
    film = FrameSampler(folder)
    stops = [film.add(frame, Fraction(number, 10), 0) for number, frame in enumerate(frames)]
    follower = IntervalPropagator(
        film, KeyframeSynthesizer([ExamplePair(frames[key], strokes(frames[key]), ALL) for key in keys])
    )
    stretch = KeyframeInterval(tuple(stops[keys[0] : keys[1] + 1 if keys[1:] else None]), True, len(keys) > 1)
    stations = {one.time: one for one in follower.stations(stretch)}
    return stations, [one.paint for one in follower.artworks()]


def test_strokes_stay_as_strong_as_they_were_painted(tmp_path: Path) -> None:
    (found, paintings), painting = follow(tmp_path, [5]), strokes(view(5))
    assert len(found) == 7
    for time, station in found.items():
        place = int(10 * time)
        made = sample_exemplars(paintings, station.places, cv2.INTER_CUBIC)
        assert 0.8 < strength(made) / strength(painting) < 1.25
        left = 3 * (place - 5)
        own = slice(max(0, -left) + 6, SIZE[1] - max(0, left) - 6)
        assert np.median(np.abs(station.places.shift[0][10:-10, own] - left)) < 0.5


def test_what_comes_into_sight_is_drawn_in_the_manner_of_the_painting(tmp_path: Path) -> None:
    found, paintings = follow(tmp_path, [0])
    assert len(paintings) > 1
    made, new = sample_exemplars(paintings, found[Fraction(11, 10)].places), np.s_[6:-6, -30:-6]
    soft, aim = (cv2.GaussianBlur(one, (0, 0), 3).astype(int)[new] for one in (made, strokes(view(11))))
    assert np.abs(soft - aim).mean() < 0.5 * np.abs(aim - aim.mean(axis=(0, 1))).mean()


def test_a_painting_and_the_drawing_beside_it_meet_in_one_line(tmp_path: Path) -> None:
    found, _ = follow(tmp_path, [0])
    for station in found.values():
        painted = station.places.key[10:-10] == 0
        assert np.count_nonzero(np.diff(painted, axis=1), axis=1).mean() < 1.5


def test_a_painting_is_kept_up_to_its_border(tmp_path: Path) -> None:
    found, _ = follow(tmp_path, [0])
    for time, station in found.items():
        left = SIZE[1] - 3 * int(10 * time)
        assert (station.places.key[10:-10, : left - 2] == 0).mean() > 0.99


def test_strokes_lie_still_on_a_surface_that_shows_no_motion(tmp_path: Path) -> None:
    wide, random = WIDE.copy(), np.random.default_rng(0)
    wide[30:90, 60:150] = 120
    frames = [
        np.clip(
            wide[: SIZE[0], 3 * number : 3 * number + SIZE[1]] + random.normal(0, 1.5, (*SIZE, 1)), 0, 255
        ).astype(np.uint8)
        for number in range(8)
    ]
    found, _ = follow(tmp_path, [0], frames)
    for time, station in found.items():
        moved = 3 * int(10 * time)
        even = station.places.shift[:, 40:80, 70 - moved : 140 - moved]
        assert np.abs(even - np.array([moved, 0])[:, None, None]).mean() < 1.2


def test_strokes_stay_straight_on_a_wall_whose_compression_changes(tmp_path: Path) -> None:
    random, frames = np.random.default_rng(0), []
    for _ in range(10):
        blocks = random.normal(0, 3, (SIZE[0] // 8, SIZE[1] // 8 + 1, 1)).repeat(8, 0).repeat(8, 1)
        frame = VIEWS[0].astype(np.float32)
        frame[20:100, 40:150] = 120 + blocks[20:100, 40:150]
        frames.append(np.clip(frame, 0, 255).astype(np.uint8))
    found, _ = follow(tmp_path, [0], frames)
    assert max(np.abs(one.places.shift[:, 30:90, 50:140]).mean() for one in found.values()) < 1


def test_what_shows_no_motion_moves_with_the_rest_of_the_picture() -> None:
    picture = VIEWS[0].copy()
    picture[:, 30:] = 120
    way = np.random.default_rng(0).normal(0, 4, (2, *SIZE)).astype(np.float32)
    way[:, :, :50] = 5
    assert np.abs(fill_flat_areas(way, texture_confidence(picture)) - 5).max() < 0.5


def test_from_one_painting_to_the_next_each_place_changes_once(tmp_path: Path) -> None:
    found, _ = follow(tmp_path, [1, 10])
    keys = np.stack([found[Fraction(number, 10)].places.key for number in range(1, 11)])
    assert (keys[0] == 0).all() and (keys[-1] == 1).all() and 0.2 < keys[5].mean() < 0.8
    shares = keys.reshape(10, -1).mean(axis=1)
    assert (np.diff(shares) > -0.05).all() and np.diff(shares).max() < 0.4


def test_what_no_painting_shows_takes_pieces_that_look_alike() -> None:
    known, other = np.full((*SIZE, 3), 60, np.uint8), np.full((*SIZE, 3), 60, np.uint8)
    known[:, :90], other[40:90, 100:150] = (220, 40, 40), (220, 40, 40)
    places = match_patches(other, [PatchSource(0, guide_channels(known), ALL)], ALL)
    assert np.abs(sample_exemplars([known], places).astype(int) - other).mean() < 3 and not places.own.any()
